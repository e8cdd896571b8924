"""``within=``: a promise is violated once its goal has been owed for that long, and a pass states the worst case."""

from datetime import timedelta
from fractions import Fraction

import pytest
from attrs import evolve, frozen
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN
from testkit.timed_designs import Beats, Failover, Payment, Ping, Ticker, Ticks, has_heard, model_of

from everyway import (
    Envelope,
    Fairness,
    ModelError,
    Node,
    Outcome,
    Protocol,
    System,
    Timing,
    UsageError,
    always,
    always_eventually,
    check,
    choice,
    climb,
    durable,
    eventually,
    eventually_always,
    every_step,
    leads_to,
    never,
    on,
    possible,
    probability,
    recoverable,
    simulate,
    timeout,
    until,
)
from everyway.explorer.engines.timed import runner
from everyway.testing import assert_holds

HOLDS, VIOLATED, UNKNOWN = Outcome.HOLDS, Outcome.VIOLATED, Outcome.UNKNOWN


def result(model, promise, **options):
    """Return the exact worst case in seconds if the promise holds, and otherwise the outcome."""
    [verdict] = one_search(model, promise, deadlock=False, **options).verdicts
    if verdict.outcome is not HOLDS:
        assert verdict.worst_case is None
        return verdict.outcome
    assert verdict.worst_case.is_exact
    return verdict.worst_case.seconds


def has_ticked(*counts):
    return lambda world: world["A"].ticks in counts


# When the goal is owed.


@pytest.mark.parametrize(
    ("kind", "predicates", "seconds"),
    [
        pytest.param(eventually, [has_ticked(9)], 9, id="from the start"),
        pytest.param(eventually, [has_ticked(2, 9)], 2, id="eventually waits once"),
        pytest.param(always_eventually, [has_ticked(2, 9)], 6, id="always_eventually waits again"),
        pytest.param(leads_to, [has_ticked(4), has_ticked(9)], 5, id="the wait outlasts the premise"),
        pytest.param(leads_to, [has_ticked(1, 3, 5), has_ticked(9)], 8, id="no further premise restarts it"),
        pytest.param(leads_to, [has_ticked(1, 5), has_ticked(2, 9)], 4, id="the second wait is the longest"),
    ],
)
def test_a_deadline_holds_only_if_it_is_longer_than_the_longest_wait(kind, predicates, seconds):
    just_enough = timedelta(seconds=seconds, milliseconds=1)
    assert result(Ticks(), kind(*predicates, within=just_enough, name="soon")) == seconds
    assert result(Ticks(), kind(*predicates, within=f"{seconds}s", name="soon")) is VIOLATED


def test_a_goal_that_is_true_with_its_premise_takes_no_time():
    assert result(Ticks(), leads_to(has_ticked(4), has_ticked(4), within="1ms", name="soon")) == 0


def test_each_deadline_of_a_check_has_its_own_verdict_and_worst_case():
    promises = [eventually(has_ticked(count), within="5s", name=f"tick {count}") for count in (2, 4, 6)]
    verdicts = one_search(Ticks(), [*promises, eventually(has_ticked(9), name="ends")]).verdicts
    found = [(one.outcome, one.worst_case and one.worst_case.seconds) for one in verdicts]
    assert found == [(HOLDS, 2), (HOLDS, 4), (VIOLATED, None), (HOLDS, None)]


def test_a_worst_case_that_is_not_exact_is_marked_as_an_upper_bound():
    exact = one_search(Ticks("10s")).verdicts[0].worst_case
    assert str(exact) == "takes at most 9 s"
    assert str(evolve(exact, is_exact=False)) == "takes at most 9 s (an upper bound)"


def test_time_goes_on_after_the_last_step():
    [verdict] = one_search(Ticks(), eventually(has_ticked(10), within="1h", name="soon")).verdicts
    assert (verdict.outcome, verdict.times[-1]) == (VIOLATED, 3600)


def test_a_premise_that_is_never_true_withholds_the_pass():
    promise = leads_to(has_ticked(10), has_ticked(11), within="1s", name="soon")
    searched = one_search(Ticks(), promise)
    assert searched.verdicts[0].outcome is HOLDS
    assert [notice.code for notice in searched.notices] == ["premise-never-true"]
    report = check(Ticks(), promise, strict=True)
    assert (report.verdicts[0].outcome, report.outcome) == (UNKNOWN, VIOLATED)
    assert report.verdicts[0].why.startswith("the premise of 'soon' was never true")


@frozen
class Chooser(Node):
    ticks: int = durable(0)

    @choice
    def tick(self):
        if not self.ticks:
            return self.become(ticks=1)


def test_no_fairness_makes_a_choice_meet_a_deadline():
    model = model_of(A=Chooser(), B=Ticker(last=1))
    promises = [eventually(has_ticked(1), name="ever"), eventually(has_ticked(1), within="1d", name="soon")]
    assert [one.outcome for one in one_search(model, promises, fairness="strong").verdicts] == [
        HOLDS,
        VIOLATED,
    ]


# Faults, delays and drift.


@pytest.mark.parametrize(
    ("options", "seconds"),
    [
        pytest.param({"timing": Timing("1..10ms")}, "2.01", id="delay"),
        pytest.param({"timing": Timing("1..10ms", drift="1%")}, "2.03", id="delay and drift"),
        pytest.param({"losses": 2}, "6", id="losses"),
        pytest.param({"cuts": 1, "timing": Timing(lasting={"cuts": "7s"})}, "10", id="cut"),
        pytest.param({"partitions": 1, "timing": Timing(lasting={"partitions": "7s"})}, "10", id="partition"),
        pytest.param(  # the pings at 2 to 8 s are dropped, and that at 10 s is lost
            {"crashes": "1:B", "losses": 1, "timing": Timing(lasting={"crashes": "7s"})},
            "12",
            id="crash and loss",
        ),
    ],
)
def test_the_wait_for_a_heartbeat_grows_with_faults_delays_and_drift(options, seconds):
    assert result(Beats("60s"), "soon", **options) == Fraction(seconds)
    assert result(Beats(f"{seconds}s"), "soon", **options) is VIOLATED


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"timing": Timing("any")}, id="delay"),
        pytest.param({"timing": Timing("any"), "reduce": True}, id="delay, reduced"),
        pytest.param({"crashes": 1, "restarts": 1, "fairness": Fairness(restarts="strong")}, id="crash"),
        pytest.param({"partitions": 1, "fairness": Fairness(heals="strong")}, id="partition"),
    ],
)
def test_a_delay_or_a_fault_without_a_maximum_misses_any_deadline(options):
    assert result(Beats("10s"), "soon", **options) is VIOLATED


@pytest.mark.parametrize(("drift", "seconds", "reduce"), [("0%", "165", True), ("1%", "166.65", False)])
def test_five_attempts_with_backoff_take_165_seconds(drift, seconds, reduce):
    options = {"losses": 5, "timing": Timing(drift=drift), "reduce": reduce}
    assert result(Payment("167s"), "in time", **options) == Fraction(seconds)
    assert result(Payment(f"{seconds}s"), "in time", **options) is VIOLATED


@pytest.mark.parametrize(
    ("timing", "milliseconds"),
    [(None, 16_000), pytest.param(Timing("1..10ms", drift="1%"), 16_180, marks=CAMPAIGN)],
)
def test_a_failover_takes_four_periods_of_renewal(timing, milliseconds):
    """A is granted the lease at 4 s, and crashes. B asks at 4, 8, 12 and 16 s."""
    options = {"crashes": 1, "timing": timing}
    assert result(Failover(f"{milliseconds + 1}ms"), "in time", **options) == Fraction(milliseconds, 1000)
    assert result(Failover(f"{milliseconds}ms"), "in time", **options) is VIOLATED


# Searches that end before the wait does.


@pytest.mark.parametrize(("last", "expected"), [(9, 9), (10, VIOLATED), (1000, VIOLATED)])
def test_a_wait_is_followed_beyond_the_bound(last, expected):
    promise = eventually(has_ticked(last), within="10s", name="soon")
    assert result(model_of(A=Ticker(last)), promise, bound={"A.ticks": 3}) == expected


class FencedTicks(Ticks):
    def within_boundary(self, world):
        return world["A"].ticks <= 3


def test_a_wait_that_the_boundary_cuts_off_is_undecided():
    assert result(FencedTicks(), "done") is UNKNOWN


@pytest.mark.parametrize("limit", [{"max_depth": 3}, {"max_states": 3}])
def test_a_wait_that_a_limit_cuts_off_is_undecided(limit):
    assert result(Ticks(), "done", **limit) is UNKNOWN


@frozen
class Echo(Node):
    @on(Ping)
    def echo(self, _, sender):
        return self.send(sender, Ping())


@frozen
class Caller(Node):
    attempt: int = durable(0)
    is_done: bool = durable(False)

    @timeout(after="1s", awaiting="id")
    def retry(self):
        if not self.is_done:
            return self.become(attempt=self.attempt + 1).send("B", Ping())

    @on(Ping)
    def finish(self):
        return self.become(is_done=True)


@pytest.mark.parametrize(("limit", "expected"), [("7s", VIOLATED), ("7001ms", 7)])
def test_a_partition_with_a_length_does_not_heal_early_at_the_bound(limit, expected):
    promise = eventually(lambda world: world["A"].is_done, within=limit, name="soon")
    options = {"timing": Timing(lasting={"partitions": "5..6s"}), "fairness": Fairness(heals="weak")}
    model = model_of(A=Caller(), B=Echo())
    options["network"] = "at-least-once"  # its messages wait for the heal
    assert result(model, promise, partitions=1, bound={"A.attempt": 2}, **options) == expected


class EndlessEchoes(Protocol):
    def nodes(self):
        return {"A": Ticker(), "B": Echo(), "C": Echo()}

    def in_flight(self):
        return [Envelope("B", "C", Ping())]


def test_messages_that_stop_time_give_a_deadline_no_pass():
    promise = eventually(has_ticked(10), within="1s", name="soon")
    [verdict] = check(EndlessEchoes(), promise).verdicts
    assert (verdict.outcome, verdict.worst_case) == (UNKNOWN, None)
    assert verdict.why.startswith("echo can repeat forever in no time")


# Refusals. Without clocks, `Ticks` would keep its promise.


@pytest.mark.parametrize(
    "route",
    [
        pytest.param(lambda: check(Ticks(), timeouts="late"), id="late timeouts"),
        pytest.param(lambda: check(Ticks(), timeouts="early"), id="early timeouts"),
        pytest.param(lambda: check(System(Ticks(), timeouts="late"), Ticks().promises()), id="system"),
        pytest.param(lambda: check("2pc", eventually(bool, within="1s", name="done")), id="no durations"),
        pytest.param(lambda: simulate(Ticks(), timeouts="late"), id="simulate"),
        pytest.param(lambda: assert_holds(Ticks(), timeouts="late"), id="assertion"),
    ],
)
def test_a_search_without_clocks_refuses_a_deadline_by_name(route):
    with pytest.raises(
        UsageError, match=r"^'done' has a deadline, which only a check with clocks can decide\."
    ):
        route()


def test_a_probability_refuses_a_deadline_as_its_goal():
    [promise] = Ticks().promises()
    with pytest.raises(UsageError, match="the goal must be a predicate of a state, not 'done'"):
        probability(Ticks(), promise, timeouts="late")
    with pytest.raises(UsageError, match="cannot keep to time bounds"):
        probability(Ticks(), has_ticked(9))


soon = eventually(has_heard, within="9s", name="soon")
ever = eventually(has_heard, name="ever")


@pytest.mark.parametrize(
    "combine",
    [
        pytest.param(lambda: soon & ever, id="and, left"),
        pytest.param(lambda: always(has_heard) & soon, id="and, right"),
        pytest.param(lambda: soon | ever, id="or"),
        pytest.param(lambda: ~soon, id="not"),
        pytest.param(lambda: eventually(soon), id="eventually"),
        pytest.param(lambda: always_eventually(soon), id="always_eventually"),
        pytest.param(lambda: eventually_always(soon), id="eventually_always"),
        pytest.param(lambda: leads_to(soon, has_heard), id="premise"),
        pytest.param(lambda: leads_to(has_heard, soon), id="goal"),
        pytest.param(lambda: until(has_heard, soon), id="until"),
    ],
)
def test_a_deadline_cannot_be_part_of_another_promise(combine):
    with pytest.raises(ModelError) as refusal:
        combine()
    assert str(refusal.value) == "'soon' has within=, so it cannot be part of another promise. List it alone."


@pytest.mark.parametrize("kind", [always, never, possible, recoverable])
def test_a_deadline_is_no_predicate(kind):
    with pytest.raises(ModelError, match=r"^'soon' is a promise already"):
        kind(soon)


@pytest.mark.parametrize(
    ("kind", "parts"),
    [
        (eventually, [ever]),
        (always_eventually, [ever]),
        (leads_to, [has_heard, ever]),
        (leads_to, [ever, has_heard]),
    ],
)
def test_a_deadline_cannot_contain_another_promise(kind, parts):
    with pytest.raises(ModelError) as refusal:
        kind(*parts, within="9s", name="soon")
    assert str(refusal.value) == "'soon': within= needs predicates over a state, not nested promises."


@pytest.mark.parametrize(
    ("within", "need"),
    [
        ("5..9s", "one time above zero, such as \"30s\", not '5..9s'."),
        ("5s..", "one time above zero, such as \"30s\", not '5s..'."),
        ("any", "one time above zero, such as \"30s\", not 'any'."),
        ("0s", "one time above zero, such as \"30s\", not '0s'."),
        ("9", "a unit, such as ms, s or min, as in 9ms. A bare number is ambiguous here."),
        (9, "a unit, such as ms, s or min, as in 9ms. A bare number is ambiguous here."),
    ],
)
def test_an_invalid_deadline_is_refused(within, need):
    with pytest.raises(ModelError) as refusal:
        eventually(has_heard, within=within, name="soon")
    assert str(refusal.value) == f"'soon': within= needs {need}"


@frozen
class Counter(Node):
    period: str
    count: int = durable(0)

    @timeout(after=lambda node: node.period, awaiting="id")
    def count_up(self):
        if self.count < 3:
            return self.become(count=self.count + 1)


def reaches(count, node="A", within="5s"):
    return eventually(lambda world: world[node].count == count, within=within)


def test_renamed_deadlines_that_would_share_a_stopwatch_are_refused():
    promises = [evolve(reaches(1, node), name=f"{node} finishes") for node in "AB"]
    with pytest.raises(ModelError, match="Give each its name= where it gets its within="):
        one_search(model_of(A=Counter("1s"), B=Counter("10s")), promises)


def test_a_reused_system_judges_the_goal_of_the_new_deadline():
    def deadline(count):
        return eventually(lambda world: world["A"].count == count, within="5s", name="in time")

    system = one_search(model_of(A=Counter("1s")), deadline(1)).system
    assert one_search(system, deadline(9)).outcome is VIOLATED


@pytest.mark.parametrize("audited", [0, 200], ids=["compiled", "python"])
def test_no_promise_about_steps_sees_a_deadline_expire(audited, monkeypatch):
    monkeypatch.setattr(runner, "AUDITED_ZONES", audited)
    counts_up = every_step(lambda before, _, after: after["A"].count > before["A"].count, name="counts up")
    report = one_search(model_of(A=Counter("1s")), [counts_up, reaches(9)], deadlock=False)
    assert [verdict.outcome for verdict in report.verdicts] == [HOLDS, VIOLATED]


@pytest.mark.parametrize("search", [check, climb])
def test_a_deadline_keeps_the_notice_that_a_crash_satisfies_it(search):
    done_or_down = eventually(lambda world: world["A"].count == 1 or not world.is_up("A"), within="5s")
    options = {"max_work": 1, "workers": 1} if search is climb else {"crashes": 1, "restarts": 1}
    result = search(model_of(A=Counter("1s")), done_or_down, **options)
    assert "satisfied-by-fault" in [finding.code for finding in result.findings]


def test_the_two_meanings_of_within_point_to_each_other():
    with pytest.raises(UsageError, match=r"A deadline is part of the promise: eventually\(goal, within="):
        assert_holds(model_of(A=Counter("1s")), within="3s")
    with pytest.raises(
        UsageError, match="To limit the time of a search instead, use --within or max_seconds"
    ):
        check(model_of(A=Counter("1s")), reaches(1), timeouts="early")


def test_a_deadline_with_too_many_digits_is_named():
    with pytest.raises((ModelError, UsageError), match="too many digits: deadline of"):
        one_search(model_of(A=Counter("2s")), reaches(1, within=f"{3 * 2**0.5}s"))


@frozen
class Spinner(Node):
    first: int
    unit: str
    count: int = durable(0)

    @timeout(after=lambda node: f"{node.first * 1.5**node.count}{node.unit}", awaiting="id")
    def spin(self):
        if self.count < 5:
            return self.become(count=self.count + 1)


@pytest.mark.parametrize(
    ("first", "unit", "total", "limit"),
    [(100, "us", "0.00131875", "1400us"), (1, "ms", "0.0131875", "14ms"), (10, "ms", "0.131875", "132ms")],
)
def test_a_backoff_is_widened_by_little_and_its_worst_case_is_then_an_upper_bound(first, unit, total, limit):
    [verdict] = one_search(model_of(A=Spinner(first, unit)), reaches(5, within=limit)).verdicts
    assert (verdict.outcome, verdict.worst_case.is_exact) == (HOLDS, False)
    assert 1 < verdict.worst_case.seconds / Fraction(total) < Fraction("1.001")
