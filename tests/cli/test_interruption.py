"""Ctrl-C and SIGTERM stop a search at a consistent point; a second signal ends the program."""

import signal
import sys
import threading
import time
from contextlib import suppress
from functools import partial

import pytest

from everyway import Limits, Outcome, check, recoverable, simulate
from everyway.explorer import Check, explore
from everyway.explorer.control import interrupts, memory
from everyway.explorer.control.interrupts import interruptible, propagating_interrupts
from everyway.explorer.engines.bounded_search import BoundedSearch
from everyway.explorer.engines.tables.arrays import GrowingArray


class Endless:
    """Counts forever, and receives signals when it reaches 1,000."""

    def __init__(self, *signals: int) -> None:
        self.signals = signals
        self.went_on = False

    def initial(self):
        return [0]

    def steps(self, state):
        if state == 1000 and not self.went_on:  # deciding a property may call this again
            for one in self.signals:
                signal.raise_signal(one)
            self.went_on = True
        return [("count", state + 1)]


@recoverable
def fine(state):
    """Nothing is ever wrong."""
    return True


@pytest.fixture(autouse=True)
def _usual_handlers():
    """Install the program's signal handlers, and check afterwards that they are unchanged."""
    before = signal.signal(signal.SIGTERM, signal.default_int_handler)
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    yield
    assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    assert signal.signal(signal.SIGTERM, before) is signal.default_int_handler


@pytest.fixture
def _no_echo(monkeypatch):
    monkeypatch.setattr(interrupts, "SIGNAL_DEBOUNCE_SECONDS", 0)


# `timeout` sends SIGTERM twice at once.
@pytest.mark.parametrize("signals", [[signal.SIGINT], [signal.SIGTERM], [signal.SIGTERM, signal.SIGTERM]])
def test_the_first_signal_stops_the_search_with_partial_results(signals):
    report = check(Endless(*signals), fine)
    assert report.stopped_by == "interrupt"
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.UNKNOWN]


@pytest.mark.parametrize("ask", [check, partial(simulate, walks=10**9, steps=2_000)])
def test_the_python_api_also_finishes_the_current_step(ask):
    system = Endless(signal.SIGINT)
    assert ask(system, fine).stopped_by == "interrupt"
    assert system.went_on


def test_a_signal_stops_every_search_of_its_block_and_no_later_one():
    limited = Check.of(Endless(), fine, limits=Limits(max_states=10))
    with interruptible():
        check(Endless(signal.SIGINT), fine)
        assert explore(limited).stopped_by == "interrupt"
    assert explore(limited).stopped_by == "max_states"


def test_code_that_needs_complete_results_gets_no_partial_ones():
    searches = []
    with pytest.raises(KeyboardInterrupt), propagating_interrupts():
        searches.append(explore(Check.of(Endless(signal.SIGINT), fine)))
    assert searches == []


def test_a_swallowed_signal_is_raised_again():
    with pytest.raises(KeyboardInterrupt), propagating_interrupts(), suppress(KeyboardInterrupt):
        signal.raise_signal(signal.SIGINT)


@pytest.fixture
def _ctrl_c_in_the_first_search(monkeypatch):
    signals, must_stop = [signal.SIGINT], BoundedSearch._must_stop

    def signalling(search, frontier):
        if signals:
            signal.raise_signal(signals.pop())
        return must_stop(search, frontier)

    monkeypatch.setattr(BoundedSearch, "_must_stop", signalling)


@pytest.mark.usefixtures("_ctrl_c_in_the_first_search")
@pytest.mark.parametrize(
    "command",
    [
        "check 2pc --crashes 1",
        "check 2pc --on 1",
        "compare 2pc 3pc --on 1",
        "strength 2pc --on 1",
        "simulate 2pc",
        "conform 2pc --role participant",
        "explore 2pc --no-browser",
        "claims 2pc.blocking --on 1",
        "prove --model gray-lamport",
        "prove-cap",
        "bridge paxos",
        "timing 3pc --property agreement",
    ],
)
def test_ctrl_c_ends_a_command_with_130_and_without_a_false_result(everyway, command):
    result = everyway(*command.split())
    assert result.exit_code == 130, result.output
    assert [word for word in ("✗", "error", "unexpected") if word in result.output] == []


@pytest.mark.usefixtures("_no_echo")
@pytest.mark.parametrize("second", [signal.SIGINT, signal.SIGTERM])
def test_the_second_signal_interrupts_at_once(second):
    with interruptible(), pytest.raises(KeyboardInterrupt):
        list(Endless(signal.SIGINT, second).steps(1000))


@pytest.mark.usefixtures("_no_echo")
def test_outside_of_a_search_sigterm_interrupts_like_ctrl_c():
    system = Endless(signal.SIGTERM)
    with pytest.raises(KeyboardInterrupt), propagating_interrupts():
        system.steps(1000)
    assert not system.went_on


@pytest.mark.skipif(sys.platform == "win32", reason="no alarm on Windows")
def test_the_program_exits_even_if_the_search_never_sees_the_signal(monkeypatch):
    monkeypatch.setattr(signal, "alarm", lambda seconds: signal.setitimer(signal.ITIMER_REAL, seconds / 1000))
    with interruptible():
        signal.raise_signal(signal.SIGTERM)
        with pytest.raises(KeyboardInterrupt):
            time.sleep(60)


@pytest.mark.skipif(sys.platform == "win32", reason="no alarm on Windows")
def test_the_forced_exit_waits_while_the_engine_grows_its_tables(monkeypatch):
    def in_use():
        signal.getsignal(signal.SIGALRM)(
            signal.SIGALRM, sys._getframe(1)
        )  # as if the alarm came in the caller
        return 0

    monkeypatch.setattr(memory, "in_use", in_use)
    states = GrowingArray(int)
    with interruptible(), suppress(KeyboardInterrupt):
        signal.raise_signal(signal.SIGTERM)
        states.make_room(10_000, memory.MemoryBudget(1 << 30))
    assert states.nbytes >= 10_000


def test_an_ignored_sigint_stays_ignored():
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        with interruptible():
            signal.raise_signal(signal.SIGINT)
            signal.raise_signal(signal.SIGINT)
    finally:
        signal.signal(signal.SIGINT, signal.default_int_handler)


def test_signals_are_handled_only_in_the_main_thread():
    found = []

    def run():
        with interruptible():
            found.append(signal.getsignal(signal.SIGINT))

    thread = threading.Thread(target=run)
    thread.start()
    thread.join()
    assert found == [signal.default_int_handler]
