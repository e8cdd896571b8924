"""Neither time nor memory depends on the size of a parameter or of a fault budget."""

import math
import random

import pytest
from attrs import frozen

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    UsageError,
    always,
    choice,
    climb,
    durable,
    on,
    parameter,
)
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.planning.stages import samples
from everyway.explorer.automatic.frontier.results.undecided import why_undecided
from everyway.explorer.automatic.frontier.space.axes import ANY, MAX_INCREASE, MAX_LOWER_LEVELS
from everyway.explorer.automatic.frontier.space.budgets import CheckedBudget, Survival
from everyway.explorer.shrinking.bounds import Counterexample, describe_lower_bounds
from everyway.testing import assert_survives

LARGE = 10**9


class Grant(Message):
    lease_ms: int


@frozen
class Server(Node):
    lease_ms: int
    has_granted: bool = durable(False)

    @choice
    def grant(self):
        if not self.has_granted:
            return self.become(has_granted=True).send("client", Grant(self.lease_ms))


@frozen
class Client(Node):
    lease_ms: int = durable(0)

    @on(Grant)
    def take(self, grant):
        return self.become(lease_ms=grant.lease_ms)


@frozen
class Lease(Protocol):
    lease_ms: int = LARGE

    def nodes(self):
        return {"server": Server(self.lease_ms), "client": Client()}

    def promises(self):
        return [
            always(lambda world: world["server"].has_granted or not world["client"].lease_ms, name="granted")
        ]


@frozen
class Narrowed(Lease):
    lease_ms: int = parameter(LARGE, more="narrows")


SHORT = always(lambda world: world["client"].lease_ms < LARGE // 3, name="short")
LONG = always(lambda world: world["server"].lease_ms > LARGE // 3, name="long")


def search(model, promises=None, **options):
    return climb(model, promises, within=math.inf, max_work=2, workers=1, quick=True, **options)


@pytest.mark.parametrize(
    ("model", "faults"),
    [(Lease(), {}), (Lease(2**64), {}), (Narrowed(), {}), (Lease(), {"losses": LARGE, "crashes": LARGE})],
)
def test_a_right_design_passes(model, faults):
    assert search(model, **faults).outcome is Outcome.HOLDS


def test_a_bug_that_needs_the_large_value_is_shrunk():
    [found] = search(Lease(), SHORT, losses=LARGE).mistakes
    assert (found.combination.describe(), found.length) == ("no faults", 2)
    run = Counterexample(found.check.system, SHORT, found.verdict.path)
    assert describe_lower_bounds(run, lambda model, faults: Check.of(model, [SHORT], faults=faults)) == ""


def test_a_lifted_narrowing_is_not_minimised_one_value_at_a_time():
    [found] = search(Narrowed(), LONG, stop_at_bug=True).mistakes
    assert found.combination.parameters == {"lease_ms": 0}


def test_the_stages_ask_for_few_values_although_no_check_takes_work():
    unfinished = Climb(Lease(), CheckTemplate(None, ()))
    state = unfinished.plan.state

    def values(stage):
        return {state.space.level("lease_ms", request.config) for batch in stage(state) for request in batch}

    assert values(samples.sample_combinations) == {
        *range(MAX_LOWER_LEVELS),
        *range(LARGE, LARGE + MAX_INCREASE + 1),
    }
    assert why_undecided(unfinished, state.space.default) == "the search ended before a complete check"


def test_an_assertion_takes_a_large_budget_except_of_restarts():
    assert_survives(Lease(), losses=LARGE, crashes=LARGE)
    with pytest.raises(UsageError, match="1,000,000,000 are too many"):
        assert_survives(Lease(), crashes=LARGE, restarts=LARGE)


def test_testing_a_few_numbers_of_restarts_is_like_testing_all():
    rng = random.Random(0)

    def checked():
        counts = {"crashes": rng.choice([2, 3, ANY]), "restarts": rng.choice([0, 1, 2, 3, ANY])}
        positive = {kind: count for kind, count in counts.items() if count}
        return CheckedBudget(positive, {}, frozenset(kind for kind in counts if rng.random() < 0.2))

    for _ in range(1_000):
        checks = tuple(checked() for _ in range(rng.randrange(8)))
        survival = Survival(checks, restarts_repair=rng.random() < 0.7, is_exact=rng.random() < 0.2)
        crashes = rng.randrange(5)
        each = [survival.holds({"crashes": crashes, "restarts": count}) for count in range(crashes + 1)]
        assert survival.holds_with_any_restarts({"crashes": crashes}) == all(each)
