"""Tests of the integer-time oracle itself, on cases that were worked out by hand, and of its generator."""

import pytest
from attrs import evolve
from testkit.integer_time import IntegerTime, closure
from testkit.negated_time_rules import CLOCK_RULES, LIVENESS_RULES, is_detected
from testkit.random_cases import CAMPAIGN
from testkit.random_timed_cases import random_case, random_liveness_case
from testkit.timed_cases import ANY, Bounds, HandlerSpec, PromiseSpec, TimedCase

HORIZON_SECONDS = 10
ALARM = "world['A'].alarms"
SET_ALARM = "self.become(alarms=1)"


def exactly(seconds: int) -> Bounds:
    return Bounds(seconds, seconds)


def once_at(seconds: int, node: str, effect: str = "", write: str = "") -> HandlerSpec:
    """Return a timer that changes the phase of its node at a fixed time."""
    result = f"self.become(phase=1){effect}"
    details = {"bounds": exactly(seconds), "awaiting": "[self.id]", "since": "id"}
    return HandlerSpec(node, "act", "timeout", result, "self.phase == 0", write, **details)


def deadline(guard: str = "not self.alarms", **details) -> HandlerSpec:
    return HandlerSpec("A", "expire", "timeout", SET_ALARM, guard, **{"bounds": exactly(3)} | details)


def receiver(result: str, node: str = "A", message: str = "Beat") -> HandlerSpec:
    return HandlerSpec(node, "receive", message, result)


def alarm_times(*handlers: HandlerSpec, **settings) -> set[int]:
    """Return the times at which the first alarm of A can occur."""
    oracle = IntegerTime(TimedCase(handlers, **settings))
    alarmed = oracle.satisfying(ALARM)
    times = set()
    now = {0}
    for seconds in range(HORIZON_SECONDS):
        now = closure(now, lambda number: [edge.target for edge in oracle.edges[number] if edge.action])
        if now & alarmed:
            times.add(seconds)
        now = {edge.target for number in now - alarmed for edge in oracle.edges[number] if not edge.action}
    return times


BEAT_AT_2 = once_at(2, "B", ".send('A', Beat())")
IDLE_C = HandlerSpec("C", "idle", "restart", "None")


@pytest.mark.parametrize(
    ("details", "result", "times"),
    [
        ({}, "self.send(sender, Ack())", {5}),
        ({}, "None", {3}),
        ({"since": "phase"}, "self.become(phase=1)", {5}),
        ({"since": "id", "awaiting": "['B']"}, "self.stay()", {3}),
        ({"awaiting": "['B']"}, "self.stay()", {5}),
        ({"awaiting": "['B']"}, "self.send(sender, Ack())", {3}),
        ({"awaiting": "['C']"}, "self.stay()", {3}),
        ({"awaiting": "[]"}, "self.stay()", {5}),
        ({"awaiting": "['B', 'C']"}, "self.stay()", {5}),
        ({"awaiting": "['B', 'C']", "is_per_peer": True}, "self.stay()", {3}),
        ({"awaiting": "['B'] if self.phase else ['C']"}, "self.become(phase=1)", {5}),
        ({"awaiting": "['C'] if self.phase else ['A', 'C']"}, "self.become(phase=1)", {3}),
    ],
)
def test_a_message_after_two_seconds_restarts_a_deadline_of_three(details, result, times):
    assert alarm_times(deadline(**details), receiver(result), BEAT_AT_2, IDLE_C) == times


def test_a_message_that_takes_one_or_two_seconds_may_meet_or_miss_the_deadline():
    assert alarm_times(deadline(), receiver("self.stay()"), BEAT_AT_2, delay=Bounds(1, 2)) == {3, 6}


def test_with_durations_a_plain_timer_starts_in_any_phase_and_no_step_restarts_it():
    assert alarm_times(deadline(), receiver("self.stay()"), BEAT_AT_2, has_durations=True) == {0, 1, 2, 3}


@pytest.mark.parametrize(
    ("writer", "variable", "times"), [("B", "owner", {5}), ("B", "other", {3}), ("C", "owner", {3})]
)
def test_only_a_write_of_the_holder_to_its_row_renews_a_lease(writer, variable, times):
    lease = deadline("not self.alarms and now.owner", awaiting="['B']")
    renewal = once_at(2, writer, write=f"now.{variable} = 'B'")
    idle = evolve(IDLE_C, node="B")
    assert alarm_times(lease, renewal, idle, variables={"owner": "B", "other": None}) == times


FIRST_CALL = HandlerSpec(
    "A", "ask", "timeout", "self.become(count=1).call('B', Request())", "not self.count", bounds=exactly(1)
)


@pytest.mark.parametrize(("effect", "times"), [("", {4}), (".call('B', Request())", {5})])
def test_only_a_new_request_restarts_the_timer_of_a_call(effect, times):
    server = receiver("None", "B", "Request")
    assert alarm_times(deadline(awaiting="calls"), FIRST_CALL, once_at(2, "A", effect), server) == times


def test_an_abandoned_request_keeps_its_age():
    """B calls after 1 second and hangs up after 2, and its request takes 3."""
    call = evolve(FIRST_CALL, node="B", result="self.become(count=1).call('A', Request())")
    server = receiver(SET_ALARM, "A", "Request")
    assert alarm_times(call, once_at(2, "B", ".hang_up()"), server, delay=exactly(3)) == {4}


def alarm_is_inevitable(*handlers: HandlerSpec, **settings) -> bool:
    oracle = IntegerTime(TimedCase(handlers, has_durations=True, **settings))
    return oracle.holds(PromiseSpec("eventually", (ALARM,)))


@pytest.mark.parametrize(
    ("bounds", "exempt", "expected"),
    [(exactly(3), ("expire",), True), (ANY, (), True), (ANY, ("expire",), False)],
)
def test_a_running_timer_fires_unless_it_is_exempt_and_has_no_maximum(bounds, exempt, expected):
    spin = HandlerSpec("A", "spin", "choice", "self.become(phase=1 - self.phase)")
    assert alarm_is_inevitable(deadline(bounds=bounds), spin, exempt=exempt) is expected


@pytest.mark.parametrize(("period", "expected"), [(3, False), (4, True)])
def test_a_timer_that_is_restarted_forever_need_not_fire(period, expected):
    beat = HandlerSpec("B", "beat", "timeout", "self.send('A', Beat())", bounds=exactly(period))
    assert alarm_is_inevitable(deadline(awaiting="['B']"), receiver("self.stay()"), beat) is expected


@pytest.mark.parametrize(("reaction", "stops_time"), [("self.stay()", False), ("self", True)])
def test_endless_deliveries_are_a_counterexample_only_if_they_restart_every_timer(reaction, stops_time):
    handlers = (deadline(awaiting="['B']"), receiver(f"{reaction}.send(sender, Beat())"), BEAT_AT_2)
    handlers += (receiver("self.send(sender, Beat())", "B"),)
    assert alarm_is_inevitable(*handlers) is stops_time
    assert IntegerTime(TimedCase(handlers, has_durations=True)).deliveries_can_stop_time is stops_time


@pytest.mark.parametrize(("strength", "expected"), [("weak", False), ("strong", True)])
def test_a_choice_that_a_timer_keeps_disabling_needs_strong_fairness(strength, expected):
    switch = HandlerSpec("A", "switch", "timeout", "self.become(phase=1 - self.phase)", bounds=exactly(1))
    finish = HandlerSpec("A", "finish", "choice", SET_ALARM, "self.phase == 1")
    assert alarm_is_inevitable(switch, finish, fairness={"choices": strength}) is expected


@pytest.mark.parametrize(("awaiting", "times"), [("[self.id]", {3}), ("['A', 'B']", {5}), ("[]", {5})])
def test_a_message_to_itself_restarts_no_timer_that_awaits_only_its_node(awaiting, times):
    handlers = (deadline(awaiting=awaiting), receiver("self.stay()"), once_at(2, "A", ".send('A', Beat())"))
    assert alarm_times(*handlers, evolve(IDLE_C, node="B")) == times


@pytest.mark.parametrize(("since", "later", "times"), [("id", 1, {3}), ("id", 6, {3}), ("phase", 6, {8})])
def test_a_duration_that_changes_after_two_seconds_counts_only_from_a_restart(since, later, times):
    durations = (exactly(3), exactly(later))
    timer = deadline(awaiting="[self.id]", since=since, duration_field="phase", durations=durations)
    assert alarm_times(timer, once_at(2, "A"), has_durations=True) == times


def longest_wait(promise: PromiseSpec, *handlers: HandlerSpec, **settings) -> int:
    oracle = IntegerTime(TimedCase(handlers, has_durations=True, **settings))
    return oracle.longest_wait(promise, HORIZON_SECONDS)


TTL = deadline(awaiting="[self.id]")


@pytest.mark.parametrize(
    ("promise", "seconds"),
    [
        (PromiseSpec("eventually", (ALARM,)), 3),
        (PromiseSpec("eventually", (f"not {ALARM}",)), 0),
        (PromiseSpec("always_eventually", (f"not {ALARM}",)), HORIZON_SECONDS),
        (PromiseSpec("leads_to", ("world['A'].phase", ALARM)), 1),
        (PromiseSpec("leads_to", ("not world['A'].phase", ALARM)), 3),
    ],
)
def test_waits_beside_a_phase_change_at_two_seconds_and_an_alarm_at_three(promise, seconds):
    assert longest_wait(promise, TTL, once_at(2, "A")) == seconds


@pytest.mark.parametrize(
    ("lasting", "seconds"),
    [
        ({}, HORIZON_SECONDS),
        ({"crashes": Bounds(0, 2)}, 8),
        ({"crashes": Bounds(1, 3)}, 9),
        ({"crashes": Bounds(1, None)}, HORIZON_SECONDS),
    ],
)
def test_a_crash_just_before_an_alarm_adds_its_length_and_a_new_duration(lasting, seconds):
    promise = PromiseSpec("eventually", (ALARM,))
    assert longest_wait(promise, TTL, faults={"crashes": 1}, lasting=lasting) == seconds


@pytest.mark.parametrize(("length", "first"), [(Bounds(0, 3), 0), (Bounds(2, 3), 2)])
def test_a_crashed_node_restarts_without_a_budget_but_not_before_the_minimum(length, first):
    recover = HandlerSpec("A", "recover", "restart", SET_ALARM)
    times = alarm_times(recover, faults={"crashes": 1}, lasting={"crashes": length})
    assert times == set(range(first, HORIZON_SECONDS))


def test_a_seed_determines_its_case():
    assert str(random_case(1)) == str(random_case(1)) != str(random_case(2))


@pytest.mark.parametrize(
    "rule", [pytest.param(rule, marks=CAMPAIGN) for rule in CLOCK_RULES | LIVENESS_RULES]
)
def test_the_random_cases_depend_on_every_rule(rule):
    cases = map(random_case, range(120)) if rule in CLOCK_RULES else map(random_liveness_case, range(150))
    assert any(is_detected((CLOCK_RULES | LIVENESS_RULES)[rule], case) for case in cases)
