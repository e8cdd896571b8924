"""Settings for all tests."""

import gc
import os
import signal
import sys
from pathlib import Path

import pytest
from testkit.random_cases import ignore_source_constants, mark_unsampled_cases
from testkit.work_limit import limiting_work

LIVE_TESTS = Path(__file__).with_name("live")

pytest.register_assert_rewrite("testkit.frontier_oracle", "testkit.naive_comparison")
ignore_source_constants()
# By default, the collector scans thousands of tests and their modules again and again.
gc.set_threshold(100_000)
# A shell starts background jobs with SIGINT ignored. The tests of Ctrl-C, and their subprocesses, would inherit that.
if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    signal.signal(signal.SIGINT, signal.default_int_handler)


def pytest_configure(config):
    """Without a path, run the quick tests in ``testpaths``, or let ``-m`` select among all tests."""
    # Hypothesis warns about a random generator of its own.
    config.addinivalue_line("filterwarnings", "ignore:It looks like `register_random` was passed")
    if config.args_source is not pytest.Config.ArgsSource.TESTPATHS:
        return
    if config.option.markexpr:
        config.args = ["tests", "examples"]
        config.args_source = pytest.Config.ArgsSource.ARGS
    else:
        config.option.markexpr = "not slow and not campaign"


@pytest.hookimpl(tryfirst=True)  # before -m selects by marks
def pytest_collection_modifyitems(items):
    mark_unsampled_cases(items)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    if item.path.is_relative_to(
        LIVE_TESTS
    ):  # they fork the process, and would be slower with the explorer in it
        return (yield)
    with limiting_work(item):
        return (yield)


@pytest.fixture(autouse=True, scope="module")
def _frozen_heap(request):
    """Keeps the collector, also in forked workers, away from the objects that were there before a module's tests."""
    if request.path.is_relative_to(LIVE_TESTS):
        yield  # everyway.live searches the heap, and would not find frozen objects
        return
    gc.freeze()
    yield
    gc.collect()
    gc.unfreeze()


# As in the command line: BLAS is hardly used, and each process would start its threads.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
# Many live tests use sets or ids, after which the audit would spend seconds on new interpreters.
os.environ["EVERYWAY_INTERPRETERS"] = "0"


@pytest.fixture
def without_growth_hint(monkeypatch):
    """Skips the probe for growing counters after a limit has stopped a check.

    It takes up to a second, however small the limit. It sets only ``Report.growth``, and affects no verdict.
    """
    monkeypatch.setattr("everyway.api.check._growth", lambda *_: None)


@pytest.fixture
def without_reduced_search(monkeypatch):
    """Makes the automatic search leave all promises to the other engines, as it does for a model with calls."""
    monkeypatch.setattr(
        "everyway.explorer.portfolio.adapters.reduced.ReducedEngine.obstacle", lambda *_: "it is off"
    )


@pytest.fixture(scope="session")
def installed_postgres():
    """Skip the test if PostgreSQL is not installed; a server that fails to start is an error."""
    from everyway import UsageError
    from everyway.code.databases.postgres.server import own_server

    try:
        own_server()
    except UsageError as error:
        if "PostgreSQL is not installed" not in str(error):
            raise
        pytest.skip(str(error))


@pytest.fixture(autouse=True, scope="session")
def results_are_no_conditions():
    """Fail if everyway's own code tests the truth of a result, which is no test for None."""
    from everyway import Report, Verdict
    from everyway.explorer.automatic.frontier.frontier import Frontier, Standing

    def guard(self):
        caller = sys._getframe(1)
        is_own = caller.f_globals.get("__name__", "").startswith("everyway.")
        assert not is_own, f"{caller.f_code.co_filename}:{caller.f_lineno} must say 'is not None'"
        return next(test for kind, test in original.items() if isinstance(self, kind))(self)

    original = {kind: kind.__bool__ for kind in (Verdict, Report, Standing, Frontier)}
    with pytest.MonkeyPatch.context() as patch:
        for kind in original:
            patch.setattr(kind, "__bool__", guard)
        yield
