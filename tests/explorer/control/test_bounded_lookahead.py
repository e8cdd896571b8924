"""The limit on states also bounds the look-ahead of late timeouts."""

import pytest
from attrs import frozen

from everyway import Node, Outcome, Protocol, choice, durable, eventually, timeout
from everyway.explorer import Check, explore
from everyway.language.transition_system import MIN_LOOKAHEAD_EXPANSIONS


@frozen
class Counter(Node):
    count: int = durable(0)
    flag: bool = durable(False)
    has_expired: bool = durable(False)

    @choice
    def flip_or_count(self):
        return [self.become(flag=not self.flag), self.become(count=self.count + 1)]

    @timeout
    def expire(self):
        return self.become(has_expired=True)


class Endless(Protocol):
    def nodes(self):
        return {"C": Counter()}


@eventually
def expires(world):
    return world["C"].has_expired


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_lasso_beside_endless_states_is_left_undecided(engine):
    check = Check.of(Endless(), expires, max_states=50, engine=engine)
    [verdict] = explore(check).verdicts()
    assert verdict.outcome is Outcome.UNKNOWN
    assert check.system.handler_calls < 2 * MIN_LOOKAHEAD_EXPANSIONS
