"""Metamorphic tests: changes to a model or to the search that must not change any verdict.

The audit is off, because in small models it repairs what a shortcut gets wrong. The models combine what the shortcuts
depend on: interchangeable nodes, retries whose messages seem dead at first, and promises about one named node.
"""

import itertools
import random

import attrs
import pytest
from attrs import frozen
from hypothesis import strategies as st
from testkit.random_cases import tried

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    always_eventually,
    choice,
    durable,
    eventually,
    eventually_always,
    every_step,
    leads_to,
    never,
    on,
    possible,
    recoverable,
    until,
)
from everyway.explorer import Check
from everyway.explorer.decide import AuditExtent, decide
from everyway.explorer.engines.dead_messages.search import DeadMessageSearch
from everyway.explorer.engines.tables.symmetry.permutations import NotSymmetricError, Permutations
from everyway.explorer.portfolio import engine_for
from everyway.invariants.machinery.property import no_deadlock


class Store(Message): ...


class Stored(Message): ...


@frozen
class Design:
    """The behaviour of a source that stores a value in some of several interchangeable vaults."""

    vaults: int = 2
    chosen: int = 1
    capacity: int = 1
    retries: bool = True
    answers_again: bool = False
    may_expire: bool = False
    fault: str = ""
    network: str = "bag"


@frozen
class Spelling:
    """What must not matter: the names of nodes and fields, and the order of their declarations."""

    source: str = "S"
    vaults: tuple[str, ...] = ("A", "B", "C")
    fields: tuple[str, ...] = ("count", "has_expired", "is_planned", "pending")
    order_seed: int = 0

    def ordered(self, declarations):
        return dict(random.Random(self.order_seed).sample(list(declarations.items()), len(declarations)))


def draw_design(rng):
    chosen = rng.choice([1, 1, 1, 2])
    return Design(
        vaults=rng.choice([2, 2, 3]),
        chosen=chosen,
        capacity=rng.choice([1, 2]) if chosen == 1 else 1,  # which keeps the state space small
        retries=rng.random() < 0.7,
        answers_again=rng.random() < 0.3,
        may_expire=rng.random() < 0.3,
        fault=rng.choice(["", "", "losses", "duplicates", "crashes"]),
        network=rng.choice(["bag", "bag", "set", "fifo"]),
    )


def draw_spelling(rng):
    source, *vaults = rng.sample(["A", "B", "S", "n2", "n10", "zeta"], 4)
    fields = rng.sample(["count", "pending", "a", "z", "phase", "term"], 4)
    return Spelling(source, tuple(vaults), tuple(fields), rng.randrange(1_000))


def protocol_of(design, spelling):
    count, has_expired, is_planned, pending = spelling.fields
    vaults = spelling.vaults[: design.vaults]

    def node_with(defaults):
        fields = {name: durable(value) for name, value in spelling.ordered(defaults).items()}
        return attrs.make_class("Fields", fields, bases=(Node,), frozen=True, slots=True)

    class Vault(node_with({count: 0, has_expired: False})):
        @on(Store)
        def store(self, message, sender):
            if getattr(self, count) < design.capacity:
                return self.become(**{count: getattr(self, count) + 1}).send(sender, Stored())
            return self.send(sender, Stored()) if design.answers_again else None

        @choice
        def expire(self):
            if design.may_expire and getattr(self, count) and not getattr(self, has_expired):
                return self.become(**{count: 0, has_expired: True})

    class Source(node_with({is_planned: False, pending: frozenset()})):
        @choice
        def plan(self):
            if not getattr(self, is_planned):
                for chosen in map(frozenset, itertools.combinations(vaults, design.chosen)):
                    step = self.become(**{is_planned: True, pending: chosen})
                    yield step if design.retries else step.send(chosen, Store())

        @choice
        def upload(self):
            if design.retries and getattr(self, pending):
                return self.send(getattr(self, pending), Store())

        @on(Stored)
        def note(self, message, sender):
            return self.become(**{pending: getattr(self, pending) - {sender}})

    class Backup(Protocol):
        network = design.network

        def nodes(self):
            return spelling.ordered({spelling.source: Source()} | {name: Vault() for name in vaults})

        def interchangeable(self):
            return [vaults]

    return Backup()


KINDS = {
    "always": lambda due, goal: always(goal, when=due),
    "never": lambda due, goal: never(goal, when=due),
    "every_step": lambda due, goal: every_step(lambda old, _, new: goal(new) or not goal(old), name="stays"),
    "possible": lambda due, goal: possible(goal),
    "no_deadlock": lambda due, goal: no_deadlock(goal),
    "recoverable": lambda due, goal: recoverable(goal),
    "eventually": lambda due, goal: eventually(goal),
    "always_eventually": lambda due, goal: always_eventually(goal),
    "eventually_always": lambda due, goal: eventually_always(goal),
    "leads_to": leads_to,
    "until": lambda due, goal: until(lambda world: not due(world), goal),
}
OPTIONS = {
    "reduce": {"reduce": True},
    "no symmetry": {"symmetry": False},
    "depth first": {"search": "dfs"},
    "diagrams": {"engine": "diagrams"},
    "stop early": {"stop_when_decided": True},
    "spill": {"spill": True},
}
REFUSED_PAIRS = {
    ("reduce", "diagrams"),
    ("depth first", "diagrams"),
    ("depth first", "spill"),
    ("diagrams", "spill"),
}
PAIRS = [pair for pair in itertools.combinations(OPTIONS, 2) if pair not in REFUSED_PAIRS]
USUAL = Spelling()
SEEDS = st.integers(0, 2**32)


def outcome(design, kind, watched, spelling=USUAL, **options):
    """Decide one promise about the vaults at some positions. A second promise could switch a shortcut off."""
    count, _, is_planned, pending = spelling.fields

    def is_done(world):
        source = world[spelling.source]
        return getattr(source, is_planned) and not getattr(source, pending)

    def is_stored(world):
        return any(getattr(world[spelling.vaults[position]], count) for position in watched)

    faults = {design.fault: 1} if design.fault else {}
    check = Check.of(protocol_of(design, spelling), KINDS[kind](is_done, is_stored), **faults, **options)
    (verdict,) = decide(check, engine_for(check), audit_extent=AuditExtent.NONE).verdicts
    return verdict.outcome


def draw_case(seed, kind):
    """Return a generator for further choices, a design, and either its first vault or all."""
    rng = random.Random(f"{seed} {kind}")
    design = draw_design(rng)
    return rng, design, range(rng.choice([1, design.vaults]))


def mirrored_outcomes(design, kind, **options):
    return {outcome(design, kind, [position], **options) for position in range(design.vaults)}


@tried(1, 20, parts=4, seed=SEEDS)
def test_a_promise_has_the_same_verdict_for_each_twin(seed):
    for kind in KINDS:
        rng, design, _ = draw_case(seed, kind)
        expected = outcome(design, kind, [0], engine="reference")
        reduce = rng.random() < 0.8
        assert mirrored_outcomes(design, kind, reduce=reduce) == {expected}, (design, kind, reduce)


@tried(1, 20, seed=SEEDS)
def test_the_names_and_the_order_of_nodes_and_fields_change_no_verdict(seed):
    for kind in KINDS:
        rng, design, watched = draw_case(seed, kind)
        expected = outcome(design, kind, watched, engine="reference")
        for options in (OPTIONS["reduce"], rng.choice([{}, OPTIONS["diagrams"]])):
            spelling = draw_spelling(rng)
            assert outcome(design, kind, watched, spelling, **options) is expected, (
                design,
                kind,
                spelling,
                options,
            )


@tried(1, 40, parts=4, seed=SEEDS)
def test_no_pair_of_search_options_changes_a_verdict(tmp_path, seed):
    for kind in KINDS:
        rng, design, watched = draw_case(seed, kind)
        expected = outcome(design, kind, watched, engine="reference")
        for first, second in rng.sample(PAIRS, 2):
            options = OPTIONS[first] | OPTIONS[second]
            if "spill" in options:
                options["spill"] = tmp_path
            assert outcome(design, kind, watched, **options) is expected, (design, kind, watched, options)


@pytest.mark.parametrize("kind", ["eventually", "recoverable"])
def test_mirroring_detects_a_forgotten_asymmetry(monkeypatch, kind):
    """A search that discards the error is still right, unless the symmetry also forgets that it was refuted."""
    assert mirrored_outcomes(Design(), kind, reduce=True) == {Outcome.VIOLATED}
    search = DeadMessageSearch._search

    def discard_the_error(self):
        try:
            search(self)
        except NotSymmetricError:
            self._start_over()
            search(self)

    monkeypatch.setattr(DeadMessageSearch, "_search", discard_the_error)
    assert mirrored_outcomes(Design(), kind, reduce=True) == {Outcome.VIOLATED}
    monkeypatch.setattr(Permutations, "raise_if_refuted", lambda self: None)
    assert mirrored_outcomes(Design(), kind, reduce=True) == {Outcome.VIOLATED, Outcome.HOLDS}
