"""An exception that strikes a callback of a C kernel outside its ``try`` statement reaches the kernel's caller."""

import sys
from contextlib import contextmanager

import pytest

from everyway import check
from everyway.explorer.control.deadline import run_until
from everyway.explorer.control.unraisable import CallbackErrors, UnraisableFilter
from everyway.explorer.engines.decision_diagrams.mdd import ANY, Manager
from everyway.models.two_phase_commit import TwoPhaseCommit

pytestmark = pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning")


class Abort(BaseException):
    """Like the abort of a deadline, or the failure that pytest-timeout raises in a signal handler."""


@contextmanager
def raising(error, function, event="call"):
    """Raise an exception on entry to a function or on return from it, as a signal or another thread can."""

    def profile(frame, seen, _):
        if seen == event and frame.f_code.co_qualname == function:
            raise error

    sys.setprofile(profile)
    try:
        yield
    finally:
        sys.setprofile(None)


def reduced_check():
    return check(TwoPhaseCommit(), TwoPhaseCommit().promises()[0], reduce=True, deadlock=False)


@pytest.mark.parametrize("event", ["call", "return"])
def test_the_reduced_search_passes_on_an_abort(event):
    with pytest.raises(Abort), raising(Abort, "Kernel.__init__.<locals>.callback", event):
        reduced_check()


def test_the_reduced_search_reports_ctrl_c_as_an_interrupt():
    with raising(KeyboardInterrupt, "Kernel.__init__.<locals>.callback"):
        assert reduced_check().stopped_by == "interrupt"


@pytest.mark.parametrize("event", ["call", "return"])
@pytest.mark.parametrize("error", [Abort, MemoryError, KeyboardInterrupt])
def test_an_operation_on_diagrams_raises_what_ended_its_callback(error, event):
    manager = Manager(1)
    increment = manager.chain([(0, ANY, manager.operation(lambda value: [value + 1]))])
    with pytest.raises(error), raising(error, "Manager._serve", event):
        manager.set_of([[1]]).image(increment)
    assert manager.set_of([[1]]).image(increment).first() == (2,)


def test_a_callback_that_could_not_be_called_is_no_interrupt():
    assert type(CallbackErrors().take()) is MemoryError


def test_filters_may_be_removed_in_any_order():
    original = sys.unraisablehook
    first, second = UnraisableFilter(bool), UnraisableFilter(bool)
    first.install()
    second.install()
    first.remove()
    assert sys.unraisablehook is second
    second.remove()
    assert sys.unraisablehook is original


def test_a_deadline_restores_the_hook():
    original = sys.unraisablehook
    assert run_until(float("inf"), lambda: sys.unraisablehook, lambda: False) is not original
    assert sys.unraisablehook is original
