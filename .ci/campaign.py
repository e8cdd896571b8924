"""A pytest plugin that runs as many of the selected tests as fit into a given time, and reports the share that ran.

The tests run in rounds. Each round has one case of every test function that still has a case left, so a function with
hundreds of cases cannot crowd out the others. A seed decides the order, and so which cases a short campaign reaches.
"""

import math
import random
import time
from collections import Counter

import pytest
from xdist.workermanage import WorkerController

DEADLINE = pytest.StashKey[float]()
"""The value of ``time.monotonic()`` after which no test starts."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the options of a campaign."""
    parser.addoption(
        "--campaign-seconds", type=float, default=math.inf, help="Start no test after this time."
    )
    parser.addoption("--campaign-seed", type=int, default=0, help="Seed of the order of the tests.")


def pytest_configure(config: pytest.Config) -> None:
    """Start the clock, or take the deadline from the process that started this worker."""
    if hasattr(config, "workerinput"):
        config.stash[DEADLINE] = config.workerinput["campaign_deadline"]
    else:
        config.stash[DEADLINE] = time.monotonic() + config.getoption("campaign_seconds")


@pytest.hookimpl(optionalhook=True)
def pytest_configure_node(node: WorkerController) -> None:
    """Pass the deadline to a worker, so that the replacement of a crashed worker does not start the clock again."""
    node.workerinput["campaign_deadline"] = node.config.stash[DEADLINE]


def function_of(test_id: str) -> str:
    """Return a test's id without its parameters."""
    return test_id.partition("[")[0]


@pytest.hookimpl(trylast=True)  # after -m has deselected tests
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Order the tests in rounds. Within a round, the tests of a file stay together, to share its fixtures."""
    generator = random.Random(config.getoption("campaign_seed"))
    file_ranks = {path: generator.random() for path in sorted({item.path for item in items})}
    generator.shuffle(items)
    earlier_cases: Counter[str] = Counter()
    rounds = {}
    for item in items:
        function = function_of(item.nodeid)
        rounds[item] = earlier_cases[function]
        earlier_cases[function] += 1
    items.sort(key=lambda item: (rounds[item], file_ranks[item.path]))


@pytest.hookimpl(tryfirst=True)  # before fixtures are set up
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Skip the test if the time is up. Unlike stopping the session, this leaves the exit code to the tests that ran."""
    if time.monotonic() >= item.config.stash[DEADLINE]:
        pytest.skip("the campaign's time is up")


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    """Print how many cases and test functions ran. A skipped test did not run, whatever the reason."""

    def ids_with(*outcomes: str) -> set[str]:
        return {report.nodeid for outcome in outcomes for report in terminalreporter.stats.get(outcome, [])}

    ran = ids_with("passed", "failed", "xfailed", "xpassed")
    selected = ran | ids_with("skipped", "error")
    if not selected:
        return
    cases = f"{len(ran)} of {len(selected)} cases ({len(ran) / len(selected):.0%})"
    functions = f"{len(set(map(function_of, ran)))} of {len(set(map(function_of, selected)))} test functions"
    terminalreporter.write_line(
        f"campaign with seed {config.getoption('campaign_seed')}: ran {cases}, {functions}"
    )
