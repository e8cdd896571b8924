"""The built-in theorems, under the names that the command line uses.

A theorem of kind "induction" is a ``Theory``. Any other kind names the command that proves it, which may be hidden and
have its own options: ``everyway prove cap --nodes 3`` runs ``everyway prove-cap --nodes 3``.
"""

import importlib
from collections.abc import Mapping
from typing import Any

from attrs import frozen

from everyway.support.errors import UsageError, did_you_mean
from everyway.support.spelling import find_variant, match_case

from .language import Theory


@frozen
class Theorem:
    """An entry of the catalogue."""

    kind: str
    """The proof method: "induction" or "synthesis"."""
    place: str
    """Where it is defined, as "module:name"."""
    sentence: str
    """The statement, in one sentence."""
    model: str = ""
    """The explored model of the same protocol, by its name in `everyway list`."""
    command: str = ""
    """The command that proves it; empty for induction."""

    def load(self) -> Any:
        """Import the module and return the object that ``place`` names."""
        module, _, name = self.place.partition(":")
        return getattr(importlib.import_module(module), name)

    def variants(self) -> tuple[str, ...]:
        """Return the names of its variants; only theories have any."""
        return tuple(self.load().variants()) if self.kind == "induction" else ()


def _inductive(place: str, sentence: str, model: str) -> Theorem:
    return Theorem("induction", f"everyway.proofs.theories.{place}", sentence, model)


THEOREMS: Mapping[str, Theorem] = {
    "2pc": _inductive("two_phase_commit:TwoPhaseCommit", "Nobody commits while another aborts.", "2pc"),
    "paxos": _inductive("paxos:Paxos", "No two different values are ever chosen.", "paxos"),
    "paxos-strict": _inductive(
        "paxos_strict:PaxosStrict", "Paxos with > in place of ≥ chooses nothing.", "paxos"
    ),
    "raft": _inductive("raft_election:RaftElection", "At most one leader is elected in a term.", "raft"),
    "split-brain": _inductive("split_brain:SplitBrain", "At most one side leads and commits.", "split-brain"),
    "register": _inductive("register:MajorityRegister", "A majority-quorum register is atomic.", "abd"),
    "outbox": _inductive("outbox:Outbox", "Nothing is lost, and nothing is done twice.", "outbox"),
    "cap": Theorem(
        "synthesis",
        "everyway.proofs.synthesis:prove_cap",
        "No strategy is consistent and available under partitions.",
        model="cap",
        command="prove-cap",
    ),
    "fencing": _inductive("fencing:Fencing", "No late write undoes a later one.", "lease-lock"),
}
"""All theorems, in the order in which ``everyway prove`` lists them."""


def theorem(name: str) -> Theorem:
    """Return the theorem with this name.

    Raises ``UsageError``, with a suggestion, if the name is unknown.
    """
    name = match_case(name, THEOREMS)
    if name not in THEOREMS:
        raise UsageError(
            f"unknown theorem '{name}'.{did_you_mean(name, THEOREMS)} `everyway prove` lists all {len(THEOREMS)}."
        )
    return THEOREMS[name]


def theory_variant(theory: type[Theory], variant: str, word: str) -> type[Theory]:
    """Return a variant of a theory, or the theory itself if ``variant`` is empty.

    Raises ``UsageError``, with a suggestion, if the variant is unknown. The message calls the theory ``word``.
    """
    if not variant:
        return theory
    return find_variant(variant, theory.variants(), word)
