"""If retries pile up behind a partition, it heals at the bound. A client that gives up later must still stall."""

import math

import pytest
from attrs import evolve, frozen
from testkit.random_cases import CAMPAIGN, campaign_except
from testkit.unread_counters import is_unfollowed

from everyway import (
    Envelope,
    Fairness,
    Map,
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    check,
    climb,
    durable,
    eventually,
    on,
    timeout,
)
from everyway.explorer import Verdict, Waits
from everyway.explorer.safeguards.stalls import examination, long_partitions
from everyway.explorer.safeguards.stalls.goal_waits import Followed, GoalWaits
from everyway.explorer.verdict import EarlyHeal, weakest, with_early_heal
from everyway.language.semantics.bound import Bound
from everyway.reports.frontier_table import cell
from everyway.testing import AssumptionWarning, assert_holds, assert_survives

NEVER = 10**9
FINISHES = eventually(lambda world: world["client"].is_done, name="finishes")


class Attempt(Message):
    number: int


@frozen
class Client(Node):
    can_crash = False
    tries: int
    attempt: int = durable(0)
    is_done: bool = durable(False)

    @timeout
    def retry(self):
        if not self.is_done and self.attempt < self.tries:
            return self.become(attempt=self.attempt + 1).send("server", Attempt(self.attempt + 1))

    @on(Attempt)
    def finish(self, answer):
        if answer.number == self.attempt < self.tries:
            return self.become(is_done=True)


@frozen
class Server(Node):
    can_crash = False
    window: int

    @on(Attempt)
    def answer(self, attempt):
        if attempt.number <= self.window:
            return self.send("client", attempt)


@frozen
class Retries(Protocol):
    tries: int = NEVER
    window: int = NEVER
    fairness = Fairness(heals="weak")

    def nodes(self):
        return {"client": Client(self.tries), "server": Server(self.window)}


@pytest.fixture
def heals_first(monkeypatch):
    """Skip the search that would find the waits too many."""
    monkeypatch.setattr(examination, "HEAL_FIRST_WORK", math.inf)


@pytest.fixture
def short_partitions(monkeypatch):
    monkeypatch.setattr(long_partitions, "HELD_STEPS", (8,))


def verdict_on(model, fault="partitions", **options):
    return check(model, FINISHES, bound="client.attempt=4", **{fault: 1}, **options)["finishes"]


@pytest.mark.slow
def test_a_pass_says_when_the_partition_heals(heals_first):
    verdict = verdict_on(Retries())
    assert (verdict.outcome, verdict.waits) == (Outcome.HOLDS, Waits.LEVEL)
    assert verdict.early_heal == EarlyHeal(Bound.parse("client.attempt=4"))
    assert verdict.why == "the partition heals while client.attempt ≤ 4"


@pytest.mark.parametrize(
    ("model", "options"),
    [
        (Retries(tries=6), {}),
        (Retries(tries=100), {}),
        (Retries(tries=100), {"fault": "cuts", "network": "fifo"}),
        pytest.param(Retries(window=100), {}, marks=CAMPAIGN),
        pytest.param(Retries(tries=1_000), {}, marks=CAMPAIGN),
    ],
    ids=repr,
)
def test_a_design_that_fails_only_after_a_long_partition_stalls(heals_first, model, options):
    verdict = verdict_on(model, **options)
    assert verdict.has_stalled
    assert verdict.unconfirmed.verdict.path[-1].state["client"].attempt >= min(model.tries, model.window)


def test_a_long_partition_that_begins_after_a_handshake_stalls(heals_first):
    class Hello(Message): ...

    @frozen
    class Invited(Client):
        is_invited: bool = durable(False)

        @on(Hello)
        def join(self):
            return self.become(is_invited=True)

        @timeout
        def retry(self):
            return super().retry() if self.is_invited else None

    class Handshake(Retries):
        links = Map({("server", "client"): "at-least-once"})

        def nodes(self):
            return {"client": Invited(100), "server": Server(NEVER)}

        def in_flight(self):
            return [Envelope("server", "client", Hello())]

    assert verdict_on(Handshake()).has_stalled


@pytest.mark.slow
def test_the_run_after_a_long_partition_is_real(heals_first):
    report = check(Retries(tries=60), FINISHES, bound="client.attempt=2", partitions=1)
    assert len(report.unconfirmed_trace(report["finishes"]).steps) == 2 + 3 * 60


def test_a_long_partition_that_cannot_be_followed_allows_no_full_pass(monkeypatch, heals_first):
    monkeypatch.setattr(long_partitions, "REAL_RUN_WORK", 0)
    assert is_unfollowed(verdict_on(Retries()))


def test_a_partition_that_need_not_heal_is_not_healed(heals_first):
    assert verdict_on(Retries(), fairness="heals=none").has_stalled


@pytest.mark.parametrize("engine", campaign_except(["auto", "reference"], "auto"))
def test_waits_that_are_still_too_many_are_followed_from_a_smaller_bound(
    monkeypatch, heals_first, short_partitions, engine
):
    follow = GoalWaits.follow
    seen = []

    def follow_only_early_exits(waits, exits):
        seen.append({world["client"].attempt for world in exits})
        return Followed(Waits.UNFOLLOWED) if len(seen) == 1 else follow(waits, exits)

    monkeypatch.setattr(GoalWaits, "follow", follow_only_early_exits)
    assert (
        verdict_on(Retries(), engine=engine).why
        == "the partition heals while client.attempt ≤ 2, and later faults and waits are not followed"
    )
    assert seen == [{5}, {3}]


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_an_assertion_warns_of_the_smaller_bound(monkeypatch, heals_first, short_partitions, assertion):
    follow = GoalWaits.follow

    def follow_only_early_exits(waits, exits):
        is_late = any(world.is_partitioned and world["client"].attempt > 3 for world in exits)
        return Followed(Waits.UNFOLLOWED) if is_late else follow(waits, exits)

    monkeypatch.setattr(GoalWaits, "follow", follow_only_early_exits)
    with pytest.warns(AssumptionWarning) as warned:
        assertion(Retries(), FINISHES, bound="client.attempt=4", partitions=1)
    scope = (
        "assumes: the partition heals while client.attempt ≤ 2, and later faults and waits are not followed"
    )
    assert sum(str(warning.message).endswith(scope) for warning in warned) == 1


def test_a_smaller_bound_without_a_partition_allows_no_full_pass(monkeypatch, heals_first, short_partitions):
    monkeypatch.setattr(
        GoalWaits,
        "follow",
        lambda _, exits: Followed(Waits.UNFOLLOWED if exits[0]["client"].attempt else Waits.ENDED),
    )
    monkeypatch.setattr(examination, "NARROW_RISE", -1)
    assert is_unfollowed(verdict_on(Retries()))


def test_combined_passes_keep_the_narrowest_restriction_on_heals():
    passed = Verdict(FINISHES, Outcome.HOLDS)
    healed = with_early_heal(passed, EarlyHeal(Bound.parse("n=4")))
    narrowed = with_early_heal(passed, EarlyHeal(Bound.parse("n=2"), is_narrowed=True))
    level = evolve(passed, waits=Waits.LEVEL, followed_to=Bound.parse("n=64"))
    assert weakest([level, healed]).why == (
        "waits did not get longer when the bound was doubled to n ≤ 64; the partition heals while n ≤ 4"
    )
    assert weakest([healed, narrowed, level]).early_heal == narrowed.early_heal
    unfollowed = evolve(passed, why="too many", waits=Waits.UNFOLLOWED)
    assert weakest([healed, unfollowed]) == evolve(unfollowed, early_heal=healed.early_heal)


@pytest.mark.slow
@pytest.mark.campaign
def test_following_a_partition_does_not_lower_the_claim_about_safety():
    class WithoutParameters(Protocol):
        fairness = Retries.fairness

        def nodes(self):
            return Retries().nodes()

    is_asked = always(
        lambda world: world["client"].attempt > 0 or not world["client"].is_done, name="is asked"
    )
    found = climb(WithoutParameters(), [FINISHES, is_asked], quick=True, workers=1, within=math.inf)
    assert [(cell(one, "partitions").text, one.is_partial) for one in found.standings] == [("any", False)] * 2


@frozen
class BanningServer(Server):
    """Bans a client whose attempt is more than ``window`` older than the newest."""

    newest: int = durable(0)
    has_banned: bool = durable(False)

    @on(Attempt)
    def answer(self, attempt):
        if self.newest - attempt.number > self.window:
            return self.become(has_banned=True)
        if not self.has_banned:
            return self.become(newest=max(self.newest, attempt.number)).send("client", attempt)


class ReplayWindow(Retries):
    def nodes(self):
        return {"client": Client(NEVER), "server": BanningServer(self.window)}


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("window", [6, 100])
def test_a_backlog_is_also_delivered_out_of_order(heals_first, window):
    verdict = verdict_on(ReplayWindow(window=window))
    assert verdict.has_stalled
    assert verdict.unconfirmed.verdict.path[-1].state["server"].has_banned


def test_a_queue_keeps_the_order_of_its_backlog(heals_first, short_partitions):
    assert verdict_on(ReplayWindow(window=4), network="fifo").outcome is Outcome.HOLDS


@pytest.mark.slow
def test_a_loop_after_a_late_heal_is_shown_instead_of_a_wait_that_gets_longer(monkeypatch):
    monkeypatch.setattr(GoalWaits, "follow_briefly", lambda *_: Followed(Waits.GROWING, Bound.parse("n=8")))
    monkeypatch.setattr(GoalWaits, "endless_run", lambda *_: [])
    server = verdict_on(ReplayWindow(window=20)).unconfirmed.verdict.path[-1].state["server"]
    assert (server.has_banned, server.newest) == (True, 22)
