"""The load of the machine changes no result: without a time limit, a fast wall clock gives the same report."""

import json
import time

import pytest
from attrs import frozen
from designs.cases import basic_cases
from designs.routes import answers_in_new_process
from testkit.fast_clock import fast_clock
from testkit.planning import set_limits

from everyway import Message, Node, Outcome, Protocol, always, choice, climb, compare, durable, on, strength
from everyway.answer.answer import answer_of
from everyway.explorer.automatic.frontier import ending
from everyway.explorer.control import deadline
from everyway.invariants import mutual_exclusion
from everyway.testing import CounterexampleFound, assert_survives

NO_TIME_LIMIT = {"within": float("inf"), "max_work": 5, "workers": 1, "quick": True}


def without_times(value):
    if isinstance(value, dict):
        return {key: without_times(one) for key, one in value.items() if key not in ("seconds", "statistics")}
    return list(map(without_times, value)) if isinstance(value, list) else value


def report_of(case, folder, clock_speed):
    folder.mkdir()
    [(outcome, text)] = answers_in_new_process(case, folder, "--json", clock_speed=clock_speed)
    return outcome, without_times(json.loads(text.partition("\n")[2].replace(str(folder), "")))


@pytest.mark.slow
@pytest.mark.sampled(4)
@pytest.mark.campaign_sample(30)
@pytest.mark.parametrize("case", basic_cases(), ids=lambda case: f"{case.design}-{case.version}")
@pytest.mark.parametrize("route", ["quick", "check"])
def test_a_clock_that_runs_20_times_as_fast_changes_no_report(case, route, tmp_path):
    case = case._replace(route=route)
    assert report_of(case, tmp_path / "busy", 20) == report_of(case, tmp_path / "idle", 1)


class Ping(Message): ...


@frozen
class Client(Node):
    has_sent: bool = durable(False)

    @property
    def holds_lock(self):
        return False

    @choice
    def ping(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("server", Ping())


@frozen
class Server(Node):
    is_pinged: bool = durable(False)
    is_closed: bool = durable(False)

    @on(Ping)
    def note(self):
        if self.is_closed:
            return self.become(is_pinged=False)
        return self.become(is_pinged=True)


@frozen
class ClosingServer(Server):
    @choice
    def reopen(self):
        if self.is_closed:
            return self.become(is_closed=False)


@always
def no_ping_is_invented(world):
    return world["client"].has_sent or not world["server"].is_pinged


@frozen
class Pings(Protocol):
    can_close: bool = False

    def nodes(self):
        return {
            "client": Client(),
            "other": Client(True),
            "server": ClosingServer() if self.can_close else Server(),
        }


@pytest.fixture
def racing_clock(monkeypatch):
    """An hour passes in a millisecond, so every limit on wall-clock time would be reached."""
    monkeypatch.setattr(time, "monotonic", fast_clock(3_600_000))


@pytest.mark.usefixtures("racing_clock")
def test_a_promise_that_saw_nothing_is_undecided_on_a_busy_machine():
    found = climb(Pings(), mutual_exclusion.mutual_exclusion, **NO_TIME_LIMIT)
    [notice] = [one for one in found.notices if "mutual exclusion" in one]
    assert (found.outcome, notice.partition(":")[0]) == (Outcome.UNKNOWN, "'mutual exclusion' saw nothing")


@pytest.mark.usefixtures("racing_clock")
@pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
def test_the_functions_have_no_default_time_limit():
    model, promise = Pings(), no_ping_is_invented
    assert climb(model, promise, quick=True, workers=1).is_done
    assert assert_survives(model, promise, losses=1).is_done
    assert compare(model, model, promise, workers=1).alike == (promise.name,)
    assert strength(model, promise, workers=1).left == 0


@pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
def test_assert_survives_raises_its_limits_until_the_work_is_used(monkeypatch):
    set_limits(monkeypatch, CELL_WORK=0.002, MIN_SLICE_WORK=0.002)
    assert assert_survives("2pc", "agreement", participants=3, crashes=1, losses=2).is_done
    monkeypatch.setattr("everyway.api.frontier.DEFAULT_WORK", 0.01)
    with pytest.raises(CounterexampleFound, match="with the default work; give a time limit"):
        assert_survives("2pc", "agreement", participants=3, crashes=1, losses=2)


@pytest.mark.usefixtures("racing_clock")
def test_a_pass_names_the_step_that_never_ran_on_a_busy_machine():
    found = climb(Pings(), no_ping_is_invented, **NO_TIME_LIMIT)
    assert found.outcome is Outcome.HOLDS
    assert [one.line for one in answer_of(found).unreached.steps] == [Server.note.__code__.co_firstlineno + 3]


@pytest.mark.parametrize(
    ("model", "promise", "words"),
    [
        (Pings(), mutual_exclusion.mutual_exclusion, "no time or memory was left to tell whether"),
        (Pings(can_close=True), no_ping_is_invented, "with other faults or parameters was cut short"),
    ],
)
def test_the_users_time_limit_ends_the_probes_and_withholds_the_pass(model, promise, words, monkeypatch):
    run = ending.ClimbLimits.stop

    def stop_at_the_deadline(limits):
        run(limits)
        limits.deadline = time.monotonic()

    monkeypatch.setattr(ending.ClimbLimits, "stop", stop_at_the_deadline)
    monkeypatch.setattr(ending, "MIN_OVERTIME_SECONDS", 0)
    monkeypatch.setattr(ending, "OVERTIME_SHARE", 0)
    monkeypatch.setattr(deadline, "OUTPUT_CPU_SECONDS", 0)
    found = climb(model, promise, **NO_TIME_LIMIT | {"within": 10_000})
    assert found.outcome is Outcome.UNKNOWN
    assert any(words in notice for notice in found.notices), found.notices
