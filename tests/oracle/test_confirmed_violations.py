"""Random finite pipelines in which every relay withholds copies, against the same pipelines with every copy sent."""

import random
from collections import Counter
from itertools import product

import pytest
from attrs import frozen
from testkit.random_cases import CAMPAIGN
from testkit.stages import NAMES, Stage

from everyway import Protocol, always, eventually, eventually_always, possible, recoverable, timeout
from everyway.explorer import Check, Outcome
from everyway.explorer.portfolio import explore
from everyway.explorer.safeguards.copies import confirm
from everyway.explorer.safeguards.copies.node_by_node import is_locally_unreachable

SETTINGS = [{}, {"losses": 1}, {"crashes": "1:C"}, {"crashes": "1:D", "restarts": 1}, {"premature": 1}]
LAST_PHASE = 4


class TimedStage(Stage):
    @timeout
    def expire(self):
        return self.react("late")


@frozen
class Merging(Protocol):
    merges_copies = True
    rules: tuple

    def nodes(self):
        return {name: TimedStage(rules) for name, rules in zip(NAMES, self.rules, strict=True)}

    def is_final(self, world):
        return world["D"].phase > 1

    def promises(self):
        for phase in range(1, LAST_PHASE + 1):

            def is_there(world, phase=phase):
                return world["D"].phase == phase

            for kind in (possible, recoverable, eventually, eventually_always):
                yield kind(is_there, name=f"{kind.__name__} {phase}")
            yield always(lambda world, test=is_there: not test(world), name=f"avoids {phase}")
            yield always(is_there, when=is_over, name=f"ends in {phase}")


def is_over(world):
    return world["A"].phase == 3 and not world.in_flight()


def test_a_goal_that_is_locally_unreachable_is_never_reached():
    refuted = 0
    for seed in range(12):
        rng = random.Random(seed)
        goals = [
            possible(lambda world, at=at: (world["D"].phase, world.is_up("D")) == at, name=f"reaches {at}")
            for at in product(range(LAST_PHASE + 1), (True, False))
        ]
        exact = Check.of(random_protocol(rng), goals, copies=4, deadlock=False, **rng.choice(SETTINGS))
        [start] = exact.system.initial()
        for truth in explore(exact).verdicts():
            if is_locally_unreachable(exact.system, start, truth.property.predicate, lambda _: True):
                assert truth.outcome is Outcome.VIOLATED, (seed, truth)
                refuted += 1
    assert refuted


def random_protocol(rng):
    """A sends three requests, B and C relay them, and D is a random automaton that may also time out or circle."""

    def sends(receivers):
        return ((rng.choice(receivers), rng.choice([0, 0, 1])),)

    source = tuple((phase, None, phase + 1, sends("BBBC")) for phase in range(3))
    relays = [tuple((0, value, 0, sends(receivers)) for value in (0, 1)) for receivers in ("CDD", "D")]
    sink = tuple(
        (phase, trigger, rng.choice([phase + 1, phase + 1, rng.randrange(LAST_PHASE + 1)]), ())
        for phase in range(LAST_PHASE)
        for trigger, chance in ((0, 0.8), (1, 0.5), ("late", 0.3), (None, 0.1))
        if rng.random() < chance
    )
    return Merging((source, *relays, sink))


@pytest.mark.parametrize(
    "seeds", [range(8), pytest.param(range(8, 120), marks=CAMPAIGN)], ids=["few", "many"]
)
def test_a_confirmed_violation_also_occurs_with_every_copy_sent(seeds):
    counts = Counter()
    for seed in seeds:
        rng = random.Random(seed)
        protocol, options = (
            random_protocol(rng),
            {"network": rng.choice(["bag", "fifo"]), **rng.choice(SETTINGS)},
        )
        bounded, exact = (Check.of(protocol, copies=copies, **options) for copies in (1, 4))
        for found, truth in zip(explore(bounded).verdicts(), explore(exact).verdicts(), strict=True):
            if found.outcome is Outcome.VIOLATED:
                is_confirmed = confirm(bounded.system, found).outcome is Outcome.VIOLATED
                assert truth.outcome is Outcome.VIOLATED or not is_confirmed, (seed, found)
                counts[truth.outcome, is_confirmed] += 1
        assert not exact.system.applied_rules
    assert counts[Outcome.HOLDS, False], "no case had a false alarm to remove"
    assert counts[Outcome.VIOLATED, True] > counts[Outcome.VIOLATED, False]
