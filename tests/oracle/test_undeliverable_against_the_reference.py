"""A capped system has the behaviour of the plain one, and the same states on every engine."""

import random
from collections import Counter

import pytest
from attrs import evolve, frozen
from testkit.automata import REPLY, Automata, X, Y, automata, in_phase
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN, SkippedCaseError, seeded

from everyway import Kind, Observer, Outcome, always, eventually, never, recoverable
from everyway.explorer import Check, Limits, explore
from everyway.explorer.growth import pile_up
from everyway.language.semantics.definition import UndeliverableCap
from everyway.language.semantics.undeliverable import relevant_state

SEEDS = [*range(8), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(8, 60))]


def random_system(rng):
    """A keeps sending in a loop of timeouts. Receivers only answer x, so few messages pile up at live nodes."""

    def sends(receivers, messages):
        return [f"{rng.choice(receivers)}!{rng.choice(messages)}" for _ in range(rng.randint(1, 2))]

    sender = [
        (0, "timeout", 1, *sends("BBC", "xxy")),
        (1, "timeout", 0),
        (rng.randrange(2), rng.choice(["timeout", "optional", "z"]), REPLY, *sends("B", "y")),
        (rng.randrange(2), rng.choice(["z", "suspicion", "restart"]), 2, *sends("BC", "xy")),
    ]
    receivers = [[(0, "x", rng.choice([1, REPLY]), "A!z")], []]
    faults = rng.choice([{}, {"losses": 1}, {"losses": 2}, {"duplicates": 1}, {"crashes": 2, "restarts": 1}])
    network = rng.choice(["bag", "bag", "fifo", "connection"])
    return automata(
        sender, *receivers, network=network, copies=rng.choice([None, 2]), **{"crashes": 1} | faults
    )


def steps_of(system, world):
    """Return the steps by what they do. The losses of different copies in a queue count as one."""
    return {
        (action.kind, action.node, action.envelope, action.sent, relevant_state(system, after)): after
        for action, after in system.steps_without_lookahead(world)
    }


@pytest.mark.parametrize("seed", SEEDS)
def test_both_systems_have_the_same_steps_along_random_runs(seed):
    rng = random.Random(seed)
    plain = random_system(rng)
    capped = plain.replace(undeliverable_cap=UndeliverableCap())
    for _ in range(6):
        [real] = [small] = list(plain.initial())
        for _ in range(40):
            real_steps, capped_steps = steps_of(plain, real), steps_of(capped, small)
            assert real_steps.keys() == capped_steps.keys()
            assert Counter(small.in_flight()) <= Counter(real.in_flight())
            if not real_steps:
                break
            weights = [
                20 if after.up[0] and after["A"].phase < 2 and after.left[0] == real.left[0] else 1
                for after in real_steps.values()
            ]
            [step] = rng.choices(list(real_steps), weights)
            real, small = real_steps[step], capped_steps[step]


@seeded(8, 60, batch=13)
def test_the_engines_agree_on_a_capped_system(seed):
    system = random_system(random.Random(seed)).replace(undeliverable_cap=UndeliverableCap())
    limits = Limits(max_states=1_200)
    tables = explore(Check(system, [], limits=limits))
    if not tables.is_complete:
        raise SkippedCaseError
    for engine in ("reference", "diagrams"):
        other = explore(Check(system.again(), [], limits=limits, engine=engine)).statistics
        assert (other.states, other.transitions) == (tables.statistics.states, tables.statistics.transitions)


@frozen
class Losses(Observer):
    count: int = 0

    def observe(self, event):
        return evolve(self, count=min(3, self.count + 1)) if event.action.kind is Kind.LOSS else self


class Observed(Automata):
    def observers(self):
        return {"losses": Losses()}


@pytest.mark.slow
@seeded(8, 60, batch=13, max_skipped=0.8)
def test_no_verdict_contradicts_a_partial_search_of_the_plain_system(seed, monkeypatch):
    monkeypatch.setattr(pile_up, "FIRST_INSPECTION_STATES", 50)
    rng = random.Random(seed)
    system = random_system(rng)
    counted = rng.choice([X, Y])
    promises = [
        never(in_phase("A", 2), name="safe"),
        eventually(lambda world: world["B"].phase == 1 or not world.is_up("A"), name="live"),
        recoverable(lambda world: world["B"].phase == 1 or not world.is_up("A"), name="recovers"),
        always(lambda world: len(world.in_flight(counted)) < 5, name="counts messages"),
        always(lambda world: world.observer("losses").count < 2, name="counts losses"),
    ]
    report = one_search(
        Observed(system.protocol.members),
        rng.sample(promises, 2),
        faults=system.faults,
        network="fifo" if system.network.is_ordered else "bag",  # a connection that can break has no cap
        copies=system.copy_bound,
        max_states=1_200,
    )
    if not report.statistics.is_capped:
        raise SkippedCaseError
    for verdict, plain in zip(report.verdicts, explore(report.check).verdicts(), strict=True):
        assert {verdict.outcome, plain.outcome} != {Outcome.HOLDS, Outcome.VIOLATED}
        if verdict.outcome is Outcome.VIOLATED:
            assert report.trace(verdict).is_violation  # this replays it in the plain system
