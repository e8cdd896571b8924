"""A pytest plugin that lets several runs share the suite: a test that passed in one run is deselected in the next.

The first run has only the ``test`` extra. What it skips or does not select is left for the last run.
"""

from pathlib import Path

import pytest


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add ``--passed``."""
    parser.addoption(
        "--passed", type=Path, help="File that lists the tests that have passed; it is appended to."
    )


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Deselect the tests that have passed."""
    path = config.getoption("passed")
    if path and path.exists():
        passed = set(path.read_text(encoding="utf-8").splitlines())
        config.hook.pytest_deselected(items=[item for item in items if item.nodeid in passed])
        items[:] = [item for item in items if item.nodeid not in passed]


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Record the tests that passed."""
    if (path := config.getoption("passed")) and not hasattr(config, "workerinput"):
        with path.open("a", encoding="utf-8") as file:
            file.writelines(f"{report.nodeid}\n" for report in terminalreporter.stats.get("passed", []))
