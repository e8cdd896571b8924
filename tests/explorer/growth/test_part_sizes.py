"""Measuring only what a step may have raised gives the same largest sizes as measuring everything."""

import random

import pytest

from everyway import Faults, System
from everyway.explorer.growth.sizes import PartSizes
from everyway.language.boundary import parts_of
from everyway.models.raft import Raft
from everyway.models.two_phase_commit import TwoPhaseCommit


@pytest.mark.parametrize("model", [Raft, TwoPhaseCommit])
@pytest.mark.parametrize("seed", range(3))
def test_the_largest_sizes_of_a_run_are_those_of_all_its_states(model, seed):
    system, rng = System(model(), Faults(crashes=1, restarts=1)), random.Random(seed)
    parts = parts_of(system)
    sizes, largest, expected = PartSizes(parts), {}, {}
    action, state = None, next(iter(system.initial()))
    for number in range(30):
        if number == 8:
            for name in parts.names():
                sizes.add_inner_parts(name, state)
        for name, size in sizes.after(action, state, largest, measures_messages=True).items():
            largest[name] = max(size, largest.get(name, size))
        expected = {name: max(parts.measure(name)(state), expected.get(name, 0)) for name in largest}
        assert largest == expected
        action, state = rng.choice(list(system.steps(state)) or [(action, state)])
    assert set(parts.names()) <= largest.keys()
    assert any(largest.values())
