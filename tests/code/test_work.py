"""Production code is slow, so its steps have their own price, and a search that claims nothing has a short audit."""

import pytest
from attrs import evolve, frozen
from shop import Shop
from testkit.planning import keep_stages, set_limits

from everyway import Faults, Outcome, Protocol, System, always, climb, possible
from everyway.api import recheck
from everyway.code import client, process, service
from everyway.code.clean_replay import CleanReplay
from everyway.explorer import Check, Exploration
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.work import WORK_AFTER_BUG, CodeLimit, Effort, WorkBudget
from everyway.explorer.automatic.frontier.dispatcher import Dispatcher
from everyway.explorer.control import prices
from everyway.explorer.decide import decide
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.safeguards import audit
from everyway.explorer.shrinking import steps
from everyway.explorer.shrinking.violations import ViolationTest
from everyway.explorer.verdict import Visit


async def sell(shop):
    return await shop.sell()


async def buy(agent, times):
    for _ in range(times):
        await agent.sell()


@frozen
class Sales(Protocol):
    times: int = 2

    def nodes(self):
        customers = {name: client(buy, agent="agent", times=self.times) for name in ("ann", "bob")}
        return {**customers, "agent": process(sell, shop="shop"), "shop": service(Shop)}


@always
def few_sold(world):
    return world["shop"].sold < 2


@always
def not_oversold(world):
    return world["shop"].sold <= 4


@possible
def sold(world):
    return world["shop"].sold > 0


def checker_of(*promises):
    return CachedChecker(Check.of(Sales(), promises, deadlock=False))


def test_local_states_are_counted_whatever_the_tables_hold():
    worlds = Exploration(System(Sales(times=1))).run().states
    local_states = {(position, node) for world in worlds for position, node in enumerate(world.states)}
    checker = CachedChecker(Check.of(Sales(times=1), [not_oversold], deadlock=False), tests_purity=False)
    first = checker.run(Faults(), max_work=10)
    assert checker.run(Faults(crashes=1), max_work=10).effort.code_states > len(local_states)
    assert first.effort.code_states == checker.run(Faults()).effort.code_states == len(local_states)


def test_each_fault_pays_for_its_own_local_states_once():
    budget, charged = WorkBudget(100, prices.CODE_FACTOR), []
    for config, states in [((0, 0), 100), ((1, 0), 300), ((0, 1), 150), ((1, 1), 360), ((1, 0), 300)]:
        before = budget.code_work
        budget.charge(Effort(code_states=states), (), config)
        charged.append(round((budget.code_work - before) * prices.CODE_FACTOR / prices.CODE_STATE))
    assert charged == [100, 200, 50, 10, 0]
    assert budget.used == prices.CHECK_MODEL
    assert budget.spent == pytest.approx(prices.CODE_FACTOR * prices.CHECK_MODEL + 360 * prices.CODE_STATE)
    assert budget.left == pytest.approx((100 - budget.spent) / prices.CODE_FACTOR)


def test_an_unfinished_search_pays_for_a_share_of_its_local_states_although_as_many_are_known():
    budget = WorkBudget(100, prices.CODE_FACTOR)
    budget.charge(Effort(code_states=100), (), (0,))
    budget.charge(Effort(code_states=100), (), (1,), is_cut=True)
    assert budget.code_work * prices.CODE_FACTOR == pytest.approx(125 * prices.CODE_STATE)
    assert budget.known_code_states((), (1,)) == 100


def test_a_check_that_runs_out_of_work_for_code_grants_no_pass(monkeypatch):
    monkeypatch.setattr(prices, "CODE_STATE", 1.0)
    checker = CachedChecker(Check.of(Sales(), [not_oversold], deadlock=False), tests_purity=False)
    limit = 1.0
    stopped = checker.run(Faults(), max_work=10, code_limit=CodeLimit(limit))
    assert (stopped.is_cut, stopped.is_complete, set(stopped.held)) == (True, False, set())
    cached = checker.run(Faults(), max_work=10, code_limit=CodeLimit(limit, known_states=1000))
    assert (cached.is_complete, set(cached.held)) == (True, {not_oversold.name})


def test_the_price_of_code_counts_against_the_budget(monkeypatch):
    monkeypatch.setattr(prices, "CODE_STATE", 2.0)
    found = climb(Sales(times=1), [not_oversold], max_work=20, quick=True, workers=1)
    assert (found.outcome, found.ended_by) == (Outcome.UNKNOWN, "max_work")
    assert 20 < found.code_work <= found.work


@pytest.mark.parametrize(
    ("promises", "is_full"), [([few_sold], False), ([few_sold, not_oversold], True), ([sold], True)]
)
def test_only_a_search_that_neither_passes_nor_claims_has_a_short_audit(promises, is_full, monkeypatch):
    monkeypatch.setattr(audit, "SHORT_WORK", 20)
    decision = decide(Check.of(Sales(times=1), promises, deadlock=False), PORTFOLIO)
    assert (decision.is_fully_audited, decision.audit.steps > 40) == (is_full, is_full)


def test_a_pass_after_a_short_audit_gets_the_full_one():
    checker = checker_of(few_sold, not_oversold)
    broken = checker.run(Faults(), skipped=frozenset([not_oversold.name]))
    assert (set(broken.broken), broken.effort.purity_cases, checker.sampled) == ({few_sold.name}, 0, set())
    assert checker.run(Faults(), skipped=frozenset([few_sold.name])).effort.purity_cases > 0
    assert checker.sampled == {(not_oversold.name, False)}


def test_a_history_is_replayed_in_a_fresh_interpreter_only_once(monkeypatch):
    requests, request_replay = [], CleanReplay._request_replay
    monkeypatch.setattr(
        CleanReplay,
        "_request_replay",
        lambda self, one: requests.append(one[:2]) or request_replay(self, one),
    )
    checker = CachedChecker(Check.of(Sales(times=1), [not_oversold], deadlock=False))
    checker.run(Faults())
    first = list(requests)
    checker.run(Faults())
    assert requests == first != []


def test_shrinking_ends_at_its_limit_on_work_with_a_real_run(monkeypatch):
    system = System(Sales())
    path = [Visit(None, next(iter(system.initial())))]
    while path[-1].state["shop"].sold < 4:
        path.append(Visit(*next(iter(system.steps(path[-1].state)))))
    shortest = steps.shrink_path(system, few_sold, tuple(path))
    monkeypatch.setattr(steps, "MAX_WORK_WITH_CODE", 1e-9)
    limited = steps.shrink_path(system, few_sold, tuple(path))
    assert len(shortest) <= len(limited) < len(path)
    assert limited == tuple(path[: len(limited)])  # only the first edit was tried, which cuts off the end
    assert ViolationTest(system, few_sold).is_violated(limited)


def test_a_command_is_not_tried_if_its_code_alone_takes_longer_than_the_limit():
    found = climb(Sales(times=1), [few_sold], max_work=10, quick=True, stop_at_bug=True, workers=1)
    [bug] = found.mistakes
    sampled = evolve(bug, verdict=evolve(bug.verdict, is_shortest=False))
    assert recheck.finding_again(found, sampled, float("inf")) is not None
    assert (
        recheck.finding_again(evolve(found, code_work=2 * recheck.RECHECK_WORK), sampled, float("inf"))
        is None
    )


def quick_checks(monkeypatch, promises, **options):
    """Run a quick search; return its result, and the stage, faults and task of each check."""
    checks, take_result = [], Dispatcher.take_result

    def record(self):
        task = self._running[0].job.task
        checks.append((self._plan.stage, {kind for kind, budget in task.faults if budget}, task))
        take_result(self)

    monkeypatch.setattr(Dispatcher, "take_result", record)
    return climb(Sales(times=1), promises, quick=True, workers=1, **options), checks


def test_the_samples_that_were_queued_before_a_bug_get_only_the_work_that_is_left_after_it(monkeypatch):
    keep_stages(monkeypatch, "single faults")
    all_up = always(lambda world: all(world.up), name="all up")
    found, checks = quick_checks(monkeypatch, [all_up, not_oversold], max_work=100, stop_at_bug=True)
    [limit] = [task.code_limit.max_work for _, faults, task in checks if "partitions" in faults]
    assert found.outcome is Outcome.VIOLATED
    assert limit <= WORK_AFTER_BUG


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize(("is_slow", "stage"), [(False, "pairs of faults"), (True, "more faults")])
def test_pairs_with_an_open_cell_of_slow_code_follow_the_table(is_slow, stage, monkeypatch):
    keep_stages(monkeypatch, "single faults", "pairs of faults", "the table", "more faults")
    set_limits(monkeypatch, SAMPLE_WIDTH=2, _has_slow_code=lambda *_: is_slow)
    found, checks = quick_checks(monkeypatch, [not_oversold], max_work=100)
    assert found.outcome is Outcome.HOLDS
    assert next(name for name, faults, _ in checks if faults >= {"losses", "partitions"}) == stage
