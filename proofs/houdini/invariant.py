"""The result of invariant inference: the remaining candidates, the dropped ones, and the goals that follow."""

from collections.abc import Mapping
from enum import Enum

from attrs import evolve, frozen

from everyway.proofs.induction.prover import Outcome
from everyway.proofs.language.specification import Action, Conjunct, Specification
from everyway.proofs.language.structure import Structure


class Stage(Enum):
    """The stage at which a candidate was dropped."""

    EXPLORED = "explored"
    """It is false in a reachable state."""
    INITIATION = "initiation"
    """It is false in some initial state."""
    CONSECUTION = "consecution"
    """Some step makes it false."""
    UNKNOWN = "unknown"
    """z3 could not decide it."""


@frozen(eq=False)
class Dropped:
    """A candidate that is not part of the invariant."""

    conjunct: Conjunct
    stage: Stage
    where: tuple[int, int] = (-1, -1)
    """For ``EXPLORED``: the index of the sample, and that of its first structure in which the candidate is false."""
    state: Structure | None = None
    """If z3 refuted it: the initial state or successor state in which it is false."""
    action: Action | None = None
    """The action that falsifies it, or for which z3 gave no answer."""
    why: str = ""
    """For ``UNKNOWN``: why z3 gave no answer."""


@frozen(eq=False)
class Invariant:
    """The candidates that form an inductive invariant, with statistics of the search."""

    specification: Specification
    kept: tuple[Conjunct, ...]
    """Their conjunction is inductive. Candidates that follow from the others come last."""
    dropped: tuple[Dropped, ...]
    trivial: int
    """The number of candidates that were omitted because they follow from the axioms alone."""
    goals: Mapping[str, Outcome]
    """Whether ``kept`` implies each goal. ``REFUTED`` means only that it does not, not that the goal is false."""
    needed: tuple[Conjunct, ...]
    """A subset of ``kept`` that is inductive and implies the proved goals."""
    candidates: int
    """The number of candidates examined, not counting clauses that a shorter clause subsumes."""
    structures: int
    """The number of explored structures on which they were evaluated."""
    silent: tuple[str, ...]
    """Relations that are empty in every explored structure, and are therefore omitted from the template."""
    queries: int
    """The number of z3 queries."""
    seconds: float

    @property
    def outcome(self) -> Outcome:
        """Proved if all goals are, refuted if the invariant does not imply some goal, and otherwise unknown."""
        found = set(self.goals.values())
        if Outcome.REFUTED in found:
            return Outcome.REFUTED
        return Outcome.UNKNOWN if Outcome.UNKNOWN in found else Outcome.PROVED

    @property
    def proves(self) -> Specification:
        """The specification with ``needed`` as its lemmas, ready for ``prove``."""
        return evolve(self.specification, lemmas=self.needed)
