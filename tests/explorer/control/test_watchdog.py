"""Asynchronous exceptions are raised only where the interrupted code survives them."""

import ctypes
import gc
import importlib
import math
import sys
import threading

import pytest

from everyway.explorer.control import watchdog as watchdogs
from everyway.explorer.control.deadline import AbortedError, run_until
from everyway.explorer.control.time_limit import SearchAborted, TimeLimit
from everyway.explorer.control.watchdog import Watchdog


@pytest.fixture
def attempt(monkeypatch):
    """Return a function that tries to interrupt its caller, and returns whether the exception would be raised."""
    monkeypatch.setattr(ctypes.pythonapi, "PyThreadState_SetAsyncExc", lambda *_: 1)
    watchdog, thread = Watchdog("test", 1000, bool), threading.get_ident()

    def attempt():
        answers, waiting, answered = [], threading.Lock(), threading.Lock()
        waiting.acquire()
        answered.acquire()

        def interrupt():
            waiting.acquire()
            answers.append(any(watchdog.interrupt(thread, SearchAborted) for _ in range(50)))
            answered.release()

        def block():
            waiting.release()
            answered.acquire()

        threading.Thread(target=interrupt).start()
        block()
        return answers[0]

    return attempt


def test_ordinary_code_is_interrupted(attempt):
    assert attempt()


def test_the_start_of_a_thread_is_never_interrupted(attempt, monkeypatch):
    monkeypatch.setattr(watchdogs, "MAX_DEFERRAL_SECONDS", 0)
    answers, thread = [], threading.Thread(target=bool)
    wait = thread._started.wait
    thread._started.wait = lambda: (answers.append(attempt()), wait())
    thread.start()
    assert answers == [False]


def test_stopping_another_watchdog_is_not_interrupted(attempt):
    answers, inner = [], Watchdog("inner", 1000, bool)
    inner._thread.is_alive = lambda: answers.append(attempt())
    inner.stop()
    assert answers == [False]


class Resource:
    def __init__(self, work):
        self.answer = work()

    def __del__(self):
        assert hasattr(self, "answer")


def test_the_constructor_of_an_object_with_a_finalizer_is_interrupted_only_if_it_never_ends(
    attempt, monkeypatch
):
    assert not Resource(attempt).answer
    monkeypatch.setattr(watchdogs, "MAX_DEFERRAL_SECONDS", 0)
    assert Resource(attempt).answer


@pytest.fixture
def importing(tmp_path, monkeypatch):
    """Return a function that calls another one during an import."""
    (tmp_path / "being_imported.py").write_text("import sys\nanswer = sys.work_of_test()\n")
    monkeypatch.syspath_prepend(tmp_path)

    def importing(work):
        monkeypatch.setattr(sys, "work_of_test", work, raising=False)
        return importlib.import_module("being_imported").answer

    yield importing
    sys.modules.pop("being_imported", None)


def spin():
    while True:
        pass


def test_an_import_is_not_interrupted(attempt, importing):
    assert not importing(attempt)


def test_work_that_is_part_of_an_import_is_interrupted(importing, monkeypatch):
    monkeypatch.setattr(watchdogs, "MAX_DEFERRAL_SECONDS", math.inf)
    limit = TimeLimit(0)

    def work():
        with limit.running(), limit:
            spin()

    with pytest.raises(SearchAborted):
        importing(work)


def test_a_thread_that_has_moved_since_its_stack_was_read_is_not_interrupted():
    watchdog = Watchdog("test", 1000, bool)
    assert not watchdog.interrupt(
        threading.get_ident(), SearchAborted
    )  # a thread that inspects itself always moves


class Argument:
    @staticmethod
    def from_param(_):
        spin()


def convert_for_ever():
    function = ctypes.pythonapi["Py_IsInitialized"]
    function.argtypes = [Argument]
    function(0)


def test_an_error_that_an_abort_causes_is_an_abort():
    due = iter([False])
    with pytest.raises(AbortedError):
        run_until(math.inf, convert_for_ever, lambda: next(due, True))


def test_an_error_that_a_time_limit_causes_ends_the_search():
    limit = TimeLimit(0)
    with limit.running(), pytest.raises(SearchAborted), limit:
        convert_for_ever()


def test_a_time_limit_whose_exit_was_aborted_leaves_no_thread():
    before = set(threading.enumerate())
    TimeLimit(1000).running().__enter__()
    gc.collect()
    assert set(threading.enumerate()) <= before


def short_search():
    with TimeLimit(1000).running():
        pass


@pytest.mark.parametrize("short_work", [short_search, lambda: run_until(math.inf, bool, bool)])
def test_a_loop_that_is_never_found_at_a_safe_point_is_aborted(short_work, monkeypatch):
    monkeypatch.setattr(Watchdog, "interrupt", lambda *_: False)

    def loop():
        while True:
            short_work()

    due = iter([False])
    with pytest.raises(AbortedError):
        run_until(math.inf, loop, lambda: next(due, True))
    short_work()
