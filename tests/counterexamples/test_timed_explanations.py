"""A timed violation states its time, its race, the lengths of its faults, and the rules of time that it needs."""

from __future__ import annotations

import pytest
from attrs import frozen
from testkit.racing_designs import (
    HEARTBEAT,
    JOB,
    LEASE,
    PAYMENT,
    Backup,
    Holder,
    Primary,
    Request,
    Store,
    charged_once,
    is_done,
    model_of,
    stale_lease,
    two_lead,
)

from everyway import Node, Outcome, Timing, always, check, choice, durable, eventually, never, on, timeout
from everyway.counterexamples.causes import timer_races
from everyway.counterexamples.terminal import to_text
from everyway.reports.check_json import trace_as_json

ANY_LENGTH = "Unless --lasting names it, a fault may last any time."


def trace_of(model, promise, **options):
    report = check(model, promise, deadlock=False, **options)
    return report.trace(report.verdicts[0])


def test_the_title_has_the_time_and_the_notes_have_the_race_and_the_fault():
    trace = trace_of(LEASE, stale_lease, partitions=1)
    assert trace.title.endswith(" at 14 s, after 1 partition.")
    assert trace.notes == (
        "3 × renew (4 s) ends 2 s after expire (10 s).",
        f"The partition has lasted 6 s. {ANY_LENGTH}",
    )
    assert trace_as_json(trace)["race"] == trace.race


@pytest.mark.parametrize(
    ("timing", "race"),
    [
        (
            {"timeouts": {"expire": "12.5s"}},
            "3 × renew (4 s) + count_failure (1 s) ends 500 ms after expire (12.5 s).",
        ),
        ({"timeouts": {"expire": "13s"}}, "3 × renew (4 s) + count_failure (1 s) ties with expire (13 s)."),
        ({"timeouts": {"renew": "3..4s"}}, "3 × renew (3..4 s) can end up to 2 s after expire (10 s)."),
        ({"drift": "1%"}, "3 × renew (4 s) can end up to 2.22 s after expire (10 s)."),
    ],
)
def test_the_race_states_its_gap(timing, race):
    assert trace_of(LEASE, stale_lease, partitions=1, timing=Timing(**timing)).race == race


def test_breaking_the_last_tie_repairs_the_design():
    report = check(LEASE, stale_lease, partitions=1, timing=Timing(timeouts={"expire": "13.001s"}))
    assert report.outcome is Outcome.HOLDS


def test_lost_heartbeats_race_with_their_deadline():
    assert trace_of(HEARTBEAT, two_lead, losses=4).notes == ("5 × beat (1 s) ties with take_over (5 s).",)


@pytest.mark.parametrize(
    ("faults", "length"),
    [
        ({"partitions": 1}, "The partition has lasted 4 s"),
        ({"cuts": 1}, "The cut has lasted 4 s"),
        ({"crashes": 1, "restarts": 1}, "A is down for 4 s"),
    ],
)
def test_a_long_fault_replaces_a_race_that_no_heartbeat_can_win(faults, length):
    race = f"{length}, which with beat (1 s) is long enough for take_over (5 s)."
    assert trace_of(HEARTBEAT, two_lead, **faults).notes == (race, ANY_LENGTH)


def test_a_fault_with_a_length_takes_part_in_the_race():
    trace = trace_of(HEARTBEAT, two_lead, crashes=1, timing=Timing(lasting={"crashes": "4s"}))
    assert trace.notes == ("beat (1 s) + downtime (0..4 s) ties with take_over (5 s).", "A is down for 4 s.")


def test_a_fault_begins_as_late_as_the_other_steps_allow():
    trace = trace_of(HEARTBEAT, two_lead, crashes=1, restarts=1)
    assert [step.time for step in trace.steps if step.is_fault] == [1]
    assert trace.times[-1] == 5


def test_a_fault_that_never_ends_has_no_length():
    trace = trace_of(JOB, eventually(is_done), crashes=1, fairness="strong")
    assert (trace.moment, trace.bars, trace.notes[-1]) == ("", (), ANY_LENGTH)


@frozen
class Housekeeper(Node):
    is_tidy: bool = durable(False)

    @timeout(after="30s", awaiting="id")
    def tidy(self):
        if not self.is_tidy:
            return self.become(is_tidy=True)


@pytest.mark.slow
def test_an_unrelated_long_timer_is_not_the_race():
    trace = trace_of(model_of(A=Holder(), store=Store(), H=Housekeeper()), stale_lease, partitions=1)
    assert trace.race == "3 × renew (4 s) ends 2 s after expire (10 s)."


@frozen
class Blocked(Node):
    """Sends no heartbeat during one pause."""

    phase: str = durable("before")

    @choice
    def pause(self):
        if self.phase == "before":
            return self.become(phase="paused")

    @timeout(after="0..9s")
    def resume(self):
        if self.phase == "paused":
            return self.become(phase="after")

    @timeout(after="5s")
    def beat(self):
        return self.stay() if self.phase == "paused" else self.send("B", Request())


def test_a_timer_without_effect_is_not_the_race():
    timing = Timing(timeouts={"take_over": "7s"})
    trace = trace_of(model_of(A=Blocked(), B=Backup()), two_lead, timing=timing)
    assert trace.race == "beat (5 s) + resume (0..9 s) can end up to 7 s after take_over (7 s)."


@frozen
class BackingOff(Node):
    attempt: int = durable(0)

    @timeout(after=lambda node: f"{2 ** min(node.attempt, 2)}s", awaiting="id")
    def retry(self):
        return self.become(attempt=min(self.attempt + 1, 2)).send("B", Request())


def test_a_race_has_the_durations_with_which_its_timers_started():
    trace = trace_of(model_of(A=BackingOff(), B=Backup()), two_lead, losses=1)
    assert trace.race == "retry (2 s) + retry (4 s) ends 1 s after take_over (5 s)."


@frozen
class Acknowledging(Backup):
    @on(Request)
    def hear(self):
        return self.send("B2", Request())


def test_heartbeats_that_arrive_in_vain_are_no_race():
    model = model_of(A=Primary(), B=Acknowledging(), B2=Backup())
    assert trace_of(model, two_lead).race == ""


def test_a_very_long_run_gets_no_race(monkeypatch):
    monkeypatch.setattr(timer_races, "MAX_STEPS", 3)
    trace = trace_of(HEARTBEAT, two_lead, partitions=1)
    assert trace.notes == (f"The partition has lasted 4 s. {ANY_LENGTH}",)


def test_a_violation_names_the_deadline_that_a_restart_has_renewed():
    trace = trace_of(PAYMENT, charged_once, crashes=1, restarts=1)
    assert trace.notes == (
        "client is down for 24 h, long enough for forget (24 h).",
        ANY_LENGTH,
        "too_old of client was due by 23 h, but a restart renews each deadline of its node, even a stored one.",
    )
    assert "client crashes (granted to client is discarded)" in to_text(trace, 200)


def test_a_deadline_that_was_not_yet_due_is_not_named():
    timing = Timing(timeouts={"too_old": "25h"})
    assert "renews" not in " ".join(
        trace_of(PAYMENT, charged_once, crashes=1, restarts=1, timing=timing).notes
    )


def test_a_loop_names_the_choice_that_it_disables_for_instants():
    assert trace_of(JOB, eventually(is_done)).notes[-1] == (
        "The loop disables finish of W only for instants. That evades weak fairness, but not --fairness strong."
    )
    assert check(JOB, eventually(is_done), fairness="strong").outcome is Outcome.HOLDS


@pytest.mark.parametrize("fairness", ["none", "weak,exempt=finish"])
def test_a_choice_without_fairness_is_not_named(fairness):
    assert "instants" not in " ".join(trace_of(JOB, eventually(is_done), fairness=fairness).notes)


def test_a_missed_deadline_names_the_choice_that_could_have_run():
    trace = trace_of(JOB, eventually(is_done, within="9s"))
    assert trace.title == "'is done' is still false after 9 s."
    assert trace.notes == (
        "finish of W could run throughout the wait. A @choice may take any time; a @timeout has a duration.",
    )


def test_a_missed_deadline_is_no_timeout_of_a_node():
    trace = trace_of(
        HEARTBEAT, eventually(lambda world: world["B"].leads, within="2s", name="soon"), crashes=1
    )
    assert trace.race == "take_over (5 s) ends 3 s after deadline (2 s)."
    assert [bar.node for bar in trace.bars if bar.label == "deadline (2 s)"] == [""]
    assert "observer" not in to_text(trace)


@frozen
class Impatient(Node):
    phase: int = durable(0)

    @timeout(after="10s", since="phase")
    def give_up(self):
        if not self.phase:
            return self.become(phase=1)


@frozen
class Patient(Impatient):
    @timeout(after="10s", since="phase", awaiting="id")
    def give_up(self):
        return super().give_up()


def test_a_deadline_that_began_before_the_run_names_its_cure():
    gives_up = never(lambda world: world["A"].phase == 1)
    [step] = trace_of(model_of(A=Impatient()), gives_up).steps
    assert (step.time, step.note) == (10, "timeout")
    early = never(lambda world: world["A"].phase == 1 and not world["B"].leads)
    [step] = trace_of(model_of(A=Impatient(), B=Backup()), early).steps
    assert step.note == 'timeout: its 10 s began before the run; with awaiting="id" it starts at 0'
    assert check(model_of(A=Patient(), B=Backup()), early, deadlock=False).outcome is Outcome.HOLDS


def test_a_timed_run_repeats_neither_a_sum_nor_the_value_that_a_step_changes():
    nobody_holds = always(lambda world: sum(node.has_lease for node in world.live(Holder)) < 1)
    assert trace_of(LEASE, nobody_holds).sentence == "sum(node.has_lease for …) < 1 failed: 1 (A)."
    assert trace_of(PAYMENT, charged_once, crashes=1, restarts=1).deciding == ()
