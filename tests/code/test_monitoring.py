"""The sandbox sees what the code does through ``sys.monitoring``, whatever other tools watch the same code."""

import bdb
import cProfile
import datetime
import random
import sys
import threading
import types
import uuid
from contextlib import contextmanager, nullcontext

import pytest

from everyway import ModelError, UsageError
from everyway.code.runtime.sandbox import run_sandboxed
from everyway.code.state.memory import Memory
from everyway.inspection import monitoring

EVENTS = sys.monitoring.events
SALES = []


def sell():
    SALES.append(1)


def swallow_a_mistake():
    try:
        return None + 1
    except Exception:
        return None


def read_the_clock():
    return datetime.datetime.now()


def switch_off_tracing():
    sys.settrace(None)
    sys.setprofile(None)
    read_the_clock()


IMPURE = {
    "datetime.now": read_the_clock,
    "random.random": lambda: random.random(),
    "random.choice": lambda: random.choice("ab"),
    "uuid.uuid4": lambda: uuid.uuid4(),
    "os.urandom": lambda: types.MethodType(random._urandom, 4)(),
}


def traced(function):
    """Run a function in a sandbox, and return that."""

    def work(sandbox):
        with sandbox.traced():
            function()
        return sandbox

    return run_sandboxed(Memory(), work)


@contextmanager
def tool(number, events):
    """Monitor as coverage.py does: each event is disabled after its first occurrence. Yield the functions' names."""
    seen = set()
    sys.monitoring.use_tool_id(number, "other")
    for event in events:
        sys.monitoring.register_callback(
            number, event, lambda code, *_: seen.add(code.co_name) or sys.monitoring.DISABLE
        )
    sys.monitoring.set_events(number, sum(events))
    try:
        yield seen
    finally:
        sys.monitoring.free_tool_id(number)


@contextmanager
def debugger(backend):
    """Step through every line. Yield the functions' names."""
    seen = set()

    class Stepper(bdb.Bdb):
        def user_line(self, frame):
            seen.add(frame.f_code.co_name)

    stepper, outer = Stepper(skip=["everyway.*", "contextlib"], backend=backend), sys.gettrace()
    stepper.reset()
    stepper.start_trace()
    try:
        yield seen
    finally:
        stepper.stop_trace()
        sys.settrace(outer)


TOOLS = {
    "none": nullcontext,
    "coverage": lambda: tool(sys.monitoring.COVERAGE_ID, (EVENTS.PY_START, EVENTS.LINE, EVENTS.CALL)),
    "a tool with the usual id": lambda: tool(4, (EVENTS.PY_START,)),
    "a debugger with a trace function": lambda: debugger("settrace"),
    "a debugger that monitors": lambda: debugger("monitoring"),
    "a profiler": cProfile.Profile,
}


@pytest.mark.parametrize("other_tool", TOOLS)
def test_memory_mistakes_and_clocks_are_detected_beside_another_tool(other_tool):
    with TOOLS[other_tool]() as seen, monitoring.kept_on():
        for _ in range(2):  # the second time, each function has run before
            assert traced(sell).calls == 1
            assert SALES == []
            assert list(map(type, traced(swallow_a_mistake).mistakes)) == [TypeError]
            with pytest.raises(ModelError, match=r"calls datetime\.now\(\)"):
                traced(read_the_clock)
    assert not isinstance(seen, set) or {"sell", "read_the_clock"} <= seen


@pytest.mark.parametrize("name", IMPURE)
def test_a_function_that_has_run_between_two_steps_is_still_watched(name):
    with monitoring.kept_on():
        traced(sell)
        IMPURE[name]()
        with pytest.raises(ModelError, match=rf"calls {name}\(\)"):
            traced(IMPURE[name])


def test_events_that_an_earlier_owner_of_the_id_has_disabled_are_reported():
    with tool(4, (EVENTS.PY_START, EVENTS.CALL)):
        read_the_clock()
    with pytest.raises(ModelError, match=r"calls datetime\.now\(\)"):
        traced(read_the_clock)


def test_the_next_owner_of_the_id_gets_the_events_of_the_runtime():
    traced(threading.current_thread)
    with tool(4, (EVENTS.PY_START,)) as seen:
        threading.current_thread()
    assert "current_thread" in seen


def test_code_that_removes_the_trace_function_is_still_watched():
    hooks = sys.gettrace(), sys.getprofile()
    try:
        with pytest.raises(ModelError, match=r"calls datetime\.now\(\)"):
            traced(switch_off_tracing)
    finally:
        sys.settrace(hooks[0])
        sys.setprofile(hooks[1])


def test_the_id_is_taken_at_the_first_step_and_freed_after_the_search():
    with monitoring.kept_on():
        assert sys.monitoring.get_tool(4) is None
        traced(sell)
        assert sys.monitoring.get_tool(4) == "everyway"
        read_the_clock()  # between two steps, nothing is refused
    assert sys.monitoring.get_tool(4) is None


def test_code_is_refused_if_no_id_is_free():
    with tool(4, ()), tool(3, ()), pytest.raises(UsageError, match="'other' and 'other' use both free ones"):
        traced(sell)
