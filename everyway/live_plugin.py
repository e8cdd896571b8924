"""The pytest plugin of ``everyway.live``: the fixture ``live``, its verdicts and files, and the options of ``--races``.

It imports nothing and changes nothing unless a selected test uses the fixture, ``everyway_live`` is configured, or
``--races`` is passed.
Every project in the same environment loads it, so its hooks must also work with pytest 6 (no stash) and pluggy 1.0.
"""

from __future__ import annotations

import sys
import textwrap
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from .pytest_plugin import PROPERTY as DIAGRAM_PROPERTY

if TYPE_CHECKING:
    from .live import Live, Progress
    from .live.environment.session import Session
    from .live.races.plugin import RacesPlugin

VERDICT_PROPERTY = "everyway_live_verdict"
"""The name under which a verdict travels with a test's report."""
REFUSAL_PROPERTY = "everyway_live_refusal"
"""The same for the message about a subprocess that the guard has stopped."""
PROGRESS_AFTER_SECONDS = 2.0
_RACES_OPTIONS = {
    "within": ("TIME", "stop racing after this much time, such as 10m; the tests still run"),
    "only": ("RACE", "run only the race with this name, such as 'POST /signup'"),
    "setup": ("COMMAND", "a shell command that creates the tables, such as 'alembic upgrade head'"),
    "accept": ("REASON", "add this run's new findings to the file of accepted findings"),
    "json": ("FILE", "where to save the JSON (default: in pytest's cache)"),
    "page": ("FILE", "where to save the page with all findings (default: in pytest's cache)"),
}
_sessions: dict[pytest.Config, Session] = {}
_platform_errors: dict[pytest.Item, str] = {}
_fixtures: dict[pytest.Item, Live] = {}


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the ini value that starts servers before the application is imported, and the options of ``--races``."""
    group = parser.getgroup("races", "finding races with everyway")
    group.addoption(
        "--races", action="store_true", help="race the tests' writing requests, on private servers"
    )
    for name, (value, text) in _RACES_OPTIONS.items():
        group.addoption(f"--races-{name}", metavar=value, help=text)
    group.addoption(
        "--races-keep-sqlite", action="store_true", help="do not replace SQLite by the private PostgreSQL"
    )
    parser.addini("everyway_races_setup", "the default of --races-setup")
    parser.addini("everyway_races_accepted", "the file of accepted findings", default="accepted-races.toml")
    parser.addini(
        "everyway_live", "servers to start before anything is imported: postgres, redis or both", type="args"
    )


def _session(config: pytest.Config) -> Session:
    if config not in _sessions:
        from .live.environment.session import Session

        _sessions[config] = Session()
        config.add_cleanup(lambda: _end_session(_sessions.pop(config)))
    return _sessions[config]


def _end_session(session: Session) -> None:
    if not session.page.redirects:  # under --races, the servers and the guard last as long as the process
        session.close()
        session.guard_exit_handlers()


@pytest.hookimpl(hookwrapper=True)
def pytest_load_initial_conftests(early_config: pytest.Config) -> Generator[None, Any]:
    """Start the configured servers before any conftest or Django's settings are imported."""
    options = early_config.known_args_namespace
    races = None
    if options.races and not (options.help or options.version):
        races = _start_races(early_config)
    elif given := [name for name in _RACES_OPTIONS if getattr(options, f"races_{name}") is not None]:
        raise pytest.UsageError(f"--races-{given[0]} has no effect without --races.")
    elif options.races_keep_sqlite and not options.races:
        raise pytest.UsageError("--races-keep-sqlite has no effect without --races.")
    for name in early_config.getini("everyway_live"):
        from .language import UsageError

        if name not in ("postgres", "redis"):
            raise pytest.UsageError(f"everyway_live may list postgres and redis, not '{name}'.")
        try:
            getattr(_session(early_config), f"start_{name}")()
        except UsageError as error:
            raise pytest.UsageError(str(error)) from None
    outcome = yield
    if outcome.excinfo and races and (lines := races.explain_variable()):
        # pytest prints no summary after an error in a conftest, and may still be capturing the output.
        early_config.add_cleanup(lambda: print(*lines, sep="\n", file=sys.stderr))


def _start_races(config: pytest.Config) -> RacesPlugin:
    from importlib.util import find_spec

    from .language import UsageError

    try:
        if find_spec("h11") is None:
            raise UsageError("--races needs everyway's extra: pip install 'path/to/everyway[live]'.")
        session = _session(config)  # first, since it refuses other platforms
        from .live.races.plugin import RacesPlugin

        plugin = RacesPlugin(config, session, _uses_fixture)
    except UsageError as error:
        raise pytest.UsageError(str(error)) from None
    config.pluginmanager.register(plugin)
    return plugin


def _is_ours(definition: pytest.FixtureDef[Any]) -> bool:
    return getattr(definition.func, "__module__", None) == __name__


@pytest.hookimpl(tryfirst=True)
def pytest_collection(session: pytest.Session) -> None:
    """Let any other fixture named ``live`` override this one. Among plugins, pytest prefers the one loaded last."""
    manager: Any = session._fixturemanager
    find = manager.getfixturedefs

    def find_with_ours_first(argname: str, *arguments: Any, **keywords: Any) -> Any:
        found = find(argname, *arguments, **keywords)
        return tuple(sorted(found, key=_is_ours, reverse=True)) if argname == "live" and found else found

    manager.getfixturedefs = find_with_ours_first


def _uses_fixture(item: pytest.Item) -> bool:
    """Return whether a test uses this plugin's ``live``, itself or through fixtures that extend it."""
    definitions = getattr(getattr(item, "_fixtureinfo", None), "name2fixturedefs", {}).get("live", ())
    innermost = next((one for one in reversed(definitions) if "live" not in one.argnames), None)
    return innermost is not None and _is_ours(innermost)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Under pytest-django, let the tests commit: actors cannot see a transaction that wraps the test."""
    settings = getattr(sys.modules.get("django.conf"), "settings", None)
    plugin = sys.modules.get("pytest_django.plugin")
    if plugin and config.pluginmanager.is_registered(plugin) and settings is not None and settings.configured:
        for item in filter(_uses_fixture, items):
            if item.get_closest_marker("django_db") is None:
                item.add_marker(pytest.mark.django_db(transaction=True))


def pytest_collection_finish(session: pytest.Session) -> None:
    """Set the environment variables before the first fixture runs, since one of a wider scope may migrate."""
    tests = list(filter(_uses_fixture, session.items))
    if tests and not session.config.option.collectonly:
        from .language import UsageError
        from .live.environment.guard import GuardPlugin
        from .live.environment.start_date import StartDatePlugin

        try:
            servers = _session(session.config)
        except UsageError as error:  # without the guard, none of their fixtures may run
            _platform_errors.update(dict.fromkeys(tests, str(error)))
            return
        if not servers.page.redirects:  # --races guards every test
            session.config.pluginmanager.register(GuardPlugin(servers, tests))
        session.config.pluginmanager.register(StartDatePlugin(servers, session.items, tests))


def pytest_runtest_setup(item: pytest.Item) -> None:
    """Fail before the first fixture if the test needs servers that this machine cannot provide."""
    if item in _platform_errors:
        pytest.fail(_platform_errors[item], pytrace=False)


@pytest.fixture
def live(request: pytest.FixtureRequest) -> Iterator[Live]:
    """Private PostgreSQL and Redis servers; ``live.verify`` tries every order of the actors' requests."""
    __tracebackhide__ = True
    from .language import UsageError
    from .live import Live

    try:
        session = _session(request.config)
    except UsageError as error:
        pytest.fail(str(error), pytrace=False)
    with Live.for_test(session) as fixture:
        _fixtures[request.node] = fixture
        fixture.on_progress = lambda progress: _show_progress(request.config, progress)
        yield fixture


def _show_progress(config: pytest.Config, progress: Progress) -> None:
    """On a terminal, show the count behind the cursor, where pytest's next output overwrites it."""
    capture = config.pluginmanager.getplugin("capturemanager")
    if (
        progress.seconds >= PROGRESS_AFTER_SECONDS
        and capture is not None
        and not hasattr(config, "workerinput")
    ):
        with capture.global_and_fixture_disabled():
            if sys.stdout.isatty():
                sys.stdout.write(
                    f"\x1b7 {progress.schedules:,} schedules, {progress.seconds:.0f} s\x1b[K\x1b8"
                )
                sys.stdout.flush()


@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any]:
    """Attach the verdicts to a test's report, and save a counterexample beside its diagram."""
    outcome = yield
    report = outcome.get_result()
    if (session := _sessions.get(item.config)) is None:
        return
    error, session.start_error = session.start_error, None
    if isinstance(error, KeyboardInterrupt):
        outcome.force_exception(error)
        return
    if error is not None and report.failed:  # the driver only saw that its connection was refused
        report.longrepr = str(error)
    _report_refusal(session, report)
    if call.when == "teardown":
        session.log.update()
        _fixtures.pop(item, None)
    elif call.when == "call" and item in _fixtures:
        _attach_results(item, report)


def _report_refusal(session: Session, report: pytest.TestReport) -> None:
    """Replace a driver's error by its cause, and fail even if the application has caught that error."""
    message, is_subprocess = session.take_refusal()
    if not message:
        return
    if is_subprocess and not report.failed:  # it may have been a probe, which the test expects to fail
        report.user_properties.append((REFUSAL_PROPERTY, message))
        return
    report.outcome = "failed"
    vars(report).pop("wasxfail", None)
    if hasattr(report.longrepr, "addsection"):  # keep the traceback, which shows who connected
        longrepr: Any = report.longrepr
        longrepr.addsection("everyway.live", message)
        if longrepr.reprcrash is not None:
            longrepr.reprcrash.message = message.partition("\n")[0]
    else:
        report.longrepr = message


def _attach_results(item: pytest.Item, report: pytest.TestReport) -> None:
    results = _fixtures[item].reports
    if report.passed:
        verdicts = [str(one) for one in results if one.failure is None]
        report.user_properties += [(VERDICT_PROPERTY, one) for one in verdicts]
        report.sections += [("everyway.live", textwrap.fill(one, 79)) for one in verdicts]  # for -rP
    diagram = dict(report.user_properties).get(DIAGRAM_PROPERTY)
    if diagram and results and results[-1].failure is not None:
        try:
            paths = [
                results[-1].save(Path(str(diagram)).with_suffix(one))
                for one in (".html", ".json", ".schedule")
            ]
            text = "\n".join(map(str, paths))
        except OSError as error:
            text = f"could not be saved: {error}"
        report.sections.append(("run page, JSON, and the schedule for live.replay()", text))


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """State what the passing tests have explored; with ``-q``, only which of their subprocesses were stopped."""
    verdicts = [
        (report.nodeid, value)
        for category in ("passed", "")  # the latter has the setups and teardowns
        for report in terminalreporter.getreports(category)
        for name, value in getattr(report, "user_properties", ())
        if name == REFUSAL_PROPERTY or (name == VERDICT_PROPERTY and terminalreporter.verbosity >= 0)
    ]
    if verdicts:
        from everyway.support.glyphs import for_runner

        terminalreporter.section("everyway.live")
        for test, verdict in verdicts:
            terminalreporter.line(test)
            terminalreporter.line(
                textwrap.fill(for_runner(verdict), 79, initial_indent="  ", subsequent_indent="  ")
            )
