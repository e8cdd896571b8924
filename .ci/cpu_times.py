"""A pytest plugin that records the CPU time of each test, which depends far less on the load than its duration does.

A test's time includes its child processes, and the setup of each shared fixture that it is the first to use. It leaves
out servers that detach from their parent.

``python .ci/cpu_times.py FOLDER NAME...`` summarizes the files ``FOLDER/NAME.csv``.
"""

import csv
import sys
import time
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import psutil
import pytest

LISTED_TESTS = 15
RESCAN_SECONDS = 0.5
"""The least time between two searches for new child processes. Each takes longer than a quick test."""


class ProcessTreeClock:
    """Measures the CPU time of this process and its descendants.

    The system adds a child's time to its parent's only after it has ended, so running descendants are read one by one.
    """

    def __init__(self) -> None:
        self._process = psutil.Process()
        self._descendants: list[psutil.Process] = []
        self._scanned_at = time.monotonic()
        self._total_seconds = 0.0

    def lap(self) -> float:
        """Return the CPU seconds since the previous call."""
        if time.monotonic() - self._scanned_at >= RESCAN_SECONDS:
            self._descendants = self._process.children(recursive=True)
            self._scanned_at = time.monotonic()
        previous, self._total_seconds = self._total_seconds, 0.0
        for process in (self._process, *self._descendants):
            with suppress(psutil.Error):
                times = process.cpu_times()
                self._total_seconds += times.user + times.system + times.children_user + times.children_system
        return max(0.0, self._total_seconds - previous)  # the total falls when a descendant is orphaned


class Recorder:
    """Attaches each test's time to its last report, which xdist sends to the process that saves the times."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._clock = ProcessTreeClock()
        self._milliseconds: Counter[str] = Counter()
        self._work: dict[str, object] = {}
        self._campaign: set[str] = set()
        self._skipped: set[str] = set()

    def pytest_collection_finish(self) -> None:
        """Charge the collection to no test."""
        self._clock.lap()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        """Read the clock after the teardown, when the test's patches are undone."""
        report = yield
        if report.when == "teardown":
            vars(report)["cpu_seconds"] = self._clock.lap()
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Collect the time of a test."""
        self._milliseconds[report.nodeid] += round(1000 * getattr(report, "cpu_seconds", 0))
        self._work[report.nodeid] = dict(report.user_properties).get("work", "")
        if "campaign" in report.keywords:
            self._campaign.add(report.nodeid)
        if report.skipped:
            self._skipped.add(report.nodeid)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Save the times of the tests that ran, the longest first."""
        if hasattr(session.config, "workerinput"):
            return
        self._file.parent.mkdir(parents=True, exist_ok=True)
        rows = [
            (test, int(test in self._campaign), self._work[test], milliseconds)
            for test, milliseconds in self._milliseconds.most_common()
            if test not in self._skipped
        ]
        with self._file.open("w", encoding="utf-8", newline="") as file:
            csv.writer(file).writerows([("test", "campaign", "work", "cpu_milliseconds"), *rows])


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add ``--cpu-times``."""
    parser.addoption("--cpu-times", type=Path, help="CSV file to which the CPU time of each test is written.")


def pytest_configure(config: pytest.Config) -> None:
    """Start recording if a file is given."""
    if file := config.getoption("cpu_times"):
        config.pluginmanager.register(Recorder(file))


def print_summary(folder: Path, names: list[str]) -> None:
    """Print the total of each named file, and the slowest tests. A run that crashed has left no file."""
    parts: Counter[str] = Counter()
    tests: Counter[str] = Counter()
    for name in names:
        with suppress(FileNotFoundError), (folder / f"{name}.csv").open(encoding="utf-8", newline="") as file:
            for row in csv.DictReader(file):
                tests[row["test"]] = int(row["cpu_milliseconds"])
                parts[name] += tests[row["test"]]
    print(f"\n{len(tests)} tests took {parts.total() / 1000:.0f} s of CPU time; see {folder}")
    for rows in (parts.most_common(), tests.most_common(LISTED_TESTS)):
        print()
        for name, milliseconds in rows:
            print(f"{milliseconds / 1000:7.1f} s  {name}")


if __name__ == "__main__":
    print_summary(Path(sys.argv[1]), sys.argv[2:])
