"""Ctrl-C stops the test run at any moment of an assertion, and work that is cut short leaves no pass."""

import signal
from contextlib import suppress

import pytest
from attrs import frozen

import everyway as ew
from everyway.explorer import Check
from everyway.explorer.conclusion import saw_nothing
from everyway.explorer.control.interrupts import interruptible
from everyway.explorer.control.time_limit import SearchAborted, TimeLimit
from everyway.testing import assert_holds, assert_kept, assert_survives, assert_violated

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
EXAMINATION = "everyway.explorer.safeguards.stalls.examination._Examination.run"


@frozen
class Client(ew.Node):
    attempt: int = ew.durable(0)

    @ew.choice
    def retry(self):
        return self.become(attempt=self.attempt + 1)


class Retries(ew.Protocol):
    def nodes(self):
        return {"client": Client()}

    def within_boundary(self, world):
        return world["client"].attempt <= 3


SAFE = ew.always(lambda world: world["client"].attempt >= 0, name="safe")
NEVER_SERVED = ew.eventually(lambda world: world["client"].attempt < 0, name="served")


@pytest.fixture(autouse=True)
def default_handler():
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job ignores it
    yield
    signal.signal(signal.SIGINT, previous)


def press_ctrl_c(*_, **__):
    signal.raise_signal(signal.SIGINT)
    return ()


@pytest.mark.parametrize("assertion", [assert_holds, assert_violated, assert_survives])
def test_ctrl_c_beyond_the_boundary_stops_the_test_run(monkeypatch, assertion):
    monkeypatch.setattr(EXAMINATION, press_ctrl_c)
    with pytest.raises(KeyboardInterrupt):
        assertion(Retries(), NEVER_SERVED)


@pytest.mark.parametrize("is_kept", [True, False])
def test_ctrl_c_that_the_model_swallows_replaces_a_pass_and_a_failure(is_kept):
    @ew.always
    def swallows(world):
        with suppress(KeyboardInterrupt):
            press_ctrl_c()
        return is_kept

    with pytest.raises(KeyboardInterrupt):
        assert_kept(Retries(), swallows, ["client: retry"])


def test_work_after_a_search_hides_an_interrupt_only_for_partial_results():
    def interrupt():
        raise KeyboardInterrupt

    limit = TimeLimit()
    with pytest.raises(KeyboardInterrupt):
        limit.try_call(interrupt)
    with interruptible():
        assert (limit.try_call(interrupt), limit.reason) == (None, "interrupt")


def test_a_check_does_not_pass_after_ctrl_c_in_its_last_step(monkeypatch):
    monkeypatch.setattr("everyway.explorer.conclusion.rules.probe_promises", press_ctrl_c)
    report = ew.check(Retries(), SAFE)
    assert (report.outcome.value, report.stopped_by) == ("unknown", "interrupt")


@pytest.mark.parametrize("reason", ["max_seconds", "max_memory", "interrupt"])
def test_an_examination_that_is_cut_short_leaves_no_pass(monkeypatch, reason):
    def stop(examination):
        examination._time_limit.reason = reason
        raise SearchAborted

    monkeypatch.setattr(EXAMINATION, stop)
    assert ew.check(Retries(), NEVER_SERVED).outcome is ew.Outcome.UNKNOWN


def test_a_probe_that_is_cut_short_withholds_the_pass(monkeypatch):
    monkeypatch.setattr(saw_nothing, "WALKS", 0)
    check = Check.of("2pc", "agreement", max_seconds=0)
    [notice] = saw_nothing.probe_promises(check, check.properties)
    assert notice.text == "no time or memory was left to tell whether 'agreement' saw anything"
    assert list(notice.promises) == ["agreement"]
