"""The shortcuts of tolerant replay give the steps that the whole step function gives."""

import random

import pytest

from everyway.explorer import Check
from everyway.explorer.shrinking.replayer import _same_deliveries, _timeouts_without_lookahead
from everyway.language.action import Kind
from everyway.language.semantics.runs import is_local, similarity, steps_like, trigger_of

FAULTS = {"losses": 2, "duplicates": 2, "crashes": 2, "restarts": 1, "partitions": 1, "premature": 2}


def random_states(system):
    """Yield the states of some random runs, each with its steps."""
    rng = random.Random(0)
    for _ in range(8):
        state = next(system.initial())
        for _ in range(20):
            steps = list(system.steps_without_lookahead(state))
            if not steps:
                break
            yield state, steps
            mostly_ordinary = steps[:2]
            _, state = rng.choice(rng.choice([steps, mostly_ordinary]))


def most_similar(steps, wanted):
    same_handler = [step for step in steps if step[0].handler == wanted.handler]
    return max(same_handler, key=lambda step: similarity(step[0], wanted))


@pytest.mark.parametrize(
    ("model", "network"), [("2pc", "bag"), ("3pc", "fifo"), ("saga", "fifo"), ("outbox", "bag")]
)
def test_each_shortcut_agrees_with_the_step_function(model, network):
    system = Check.of(model, network=network, timeouts="late", **FAULTS).system
    actions = {}
    for state, steps in random_states(system):
        actions |= {trigger_of(action): action for action, _ in steps}
        for trigger, action in actions.items():
            expected = [step for step in steps if trigger_of(step[0]) == trigger]
            if action.kind is Kind.TIMEOUT:
                assert _timeouts_without_lookahead(system, state, action) == expected
            elif not is_local(system, action):
                assert steps_like(system, state, action) == expected
            elif deliveries := _same_deliveries(system, state, action):
                assert most_similar(deliveries, action) == most_similar(expected, action)
    assert {Kind.LOSS, Kind.CRASH, Kind.DELIVERY} <= {action.kind for action in actions.values()}
