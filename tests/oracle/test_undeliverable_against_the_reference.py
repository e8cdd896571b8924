"""A capped system has the behaviour of the plain one, and the same states on every engine."""

import random
from collections import Counter

import pytest
from testkit.automata import REPLY, automata
from testkit.random_cases import CAMPAIGN

from everyway.explorer import Check, Limits, explore
from everyway.language.semantics.configuration import UndeliverableCap
from everyway.language.semantics.undeliverable import relevant_state

SEEDS = [*range(8), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(8, 200))]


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


@pytest.mark.parametrize("seed", SEEDS)
def test_the_engines_agree_on_a_capped_system(seed):
    system = random_system(random.Random(seed)).replace(undeliverable_cap=UndeliverableCap())
    limits = Limits(max_states=1_200)
    tables = explore(Check(system, [], limits=limits))
    for engine in ("reference", "diagrams") if tables.is_complete else ():
        other = explore(Check(system.again(), [], limits=limits, engine=engine)).statistics
        assert (other.states, other.transitions) == (tables.statistics.states, tables.statistics.transitions)
