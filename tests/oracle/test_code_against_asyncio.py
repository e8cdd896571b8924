"""Every outcome that a program has on a real event loop is among those that a check explores."""

import random
from unittest.mock import patch

import pytest
from async_programs import Requests, observed, random_script, run_for_real
from testkit.random_cases import CAMPAIGN

from everyway import Faults, Limits, System
from everyway.code.runtime.execution import ProcessRun
from everyway.explorer import Exploration

pytestmark = pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")


def scripts_of(seed, sizes):
    rng = random.Random(seed)
    return tuple(random_script(rng, size) for size in sizes)


def explored(scripts, timeouts="late", faults=Faults()):  # noqa: B008
    """Return the outcomes of a complete search, and its number of states."""
    found = Exploration(
        System(Requests(scripts), faults, timeouts=timeouts), limits=Limits(max_states=20_000)
    ).run()
    assert found.is_complete
    return set(map(observed, found.states)), len(found.states)


def seeds(quick, slow):
    return [*quick, *(pytest.param(seed, marks=CAMPAIGN) for seed in slow)]


@pytest.mark.parametrize("seed", seeds([6, 9], range(18, 33)))
def test_what_happens_on_a_real_loop_is_explored(seed):
    scripts, is_slow = scripts_of(seed, (2, 2)), seed % 4 == 3
    rng = random.Random(seed)
    real = {run_for_real(scripts, rng, is_slow=is_slow) for _ in range(80)}
    assert real <= explored(scripts, "early" if is_slow else "late")[0]


@pytest.mark.parametrize("seed", seeds([103], range(104, 109)))
def test_merging_histories_changes_no_outcome(seed):
    scripts, faults = scripts_of(seed, (2, 1)), Faults(premature=seed % 2)
    merged, few = explored(scripts, faults=faults)
    with patch.object(ProcessRun, "snapshot", lambda run: ((), frozenset({"anything"}))):
        separate, many = explored(scripts, faults=faults)
    assert merged == separate
    assert few < many
