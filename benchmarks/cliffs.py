"""Does a harmless choice make a check much slower? Prints the CPU time of both choices, and their ratio.

    python benchmarks/cliffs.py [PAIR ...]

It uses only what earlier releases have too, so their Python can run it for comparison.
"""

import argparse
import os
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

import cliff_models as models

from everyway import Outcome, check
from everyway.models.base_store import BaseStore
from everyway.models.paxos import Paxos

RESCUE_STATES = 100_000
"""Stands in for the default limit on states, which takes minutes to reach."""
FIRST_TEST = """
import pytest
pytest.register_assert_rewrite("everyway")  # as for a wheel; an editable installation lacks it

def test_agreement():
    from everyway.testing import assert_holds
    assert_holds("2pc", "agreement", crashes=1)
"""

paxos = partial(check, Paxos(), "agreement", crashes=2, restarts=1)
large_paxos = partial(check, Paxos(proposers=3), "agreement", crashes=1, restarts=1)
base_store = partial(check, BaseStore(writes=2), max_states=60_000)


def show_two_leaders(timeouts: str, premature: int) -> None:
    """Check the mesh, and replay its counterexample."""
    report = check(models.Mesh(), models.one_leader, timeouts=timeouts, premature=premature)
    report.trace(report["one leader"])


def rescue() -> None:
    """Decide a promise after the limit on states."""
    with mock.patch("everyway.explorer.portfolio.roles.DEFAULT_MAX_STATES", RESCUE_STATES):
        assert large_paxos(max_states=RESCUE_STATES).outcome is Outcome.HOLDS


def run_first_test(*options: str) -> None:
    """Run one assertion under pytest. It writes no bytecode, so that every run is like the first."""
    with TemporaryDirectory() as folder:
        Path(folder, "test_first.py").write_text(FIRST_TEST, encoding="utf-8")
        subprocess.run(
            [sys.executable, "-B", "-m", "pytest", *options], cwd=folder, capture_output=True, check=True
        )


PAIRS: dict[str, dict[str, Callable[[], object]]] = {
    "search": {"bfs": paxos, "dfs": partial(paxos, search="dfs")},
    "heartbeats": {
        "early timeouts": partial(show_two_leaders, "early", 0),
        "late timeouts": partial(show_two_leaders, "late", 1),
    },
    "variables": {
        "journal last": partial(check, models.JournalLast(), []),
        "journal first": partial(check, models.JournalFirst(), []),
    },
    "pick": {
        "argument": partial(check, models.Upgrade(), []),
        "now.pick": partial(check, models.PickedUpgrade(), []),
    },
    "messages": {
        "never read": partial(check, models.Gossip(), models.nothing_is_known_early),
        "read once": partial(check, models.Gossip(), models.nothing_is_sent_early),
    },
    "base-store": {"no promises": partial(base_store, []), "all promises": base_store},
    "rescue": {"--reduce": partial(large_paxos, reduce=True), "state limit": rescue},
    "pytest": {"--assert=plain": partial(run_first_test, "--assert=plain"), "default": run_first_test},
}


def cpu_seconds() -> float:
    """Return the CPU time of this process and its finished children."""
    times = os.times()
    return times.user + times.system + times.children_user + times.children_system


def main() -> None:
    """Measure the pairs that the command line names, or all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pairs", nargs="*", metavar="PAIR", help=", ".join(PAIRS))
    names = parser.parse_args().pairs or list(PAIRS)
    if unknown := set(names) - set(PAIRS):
        parser.error(f"there is no pair '{min(unknown)}'; choose from {', '.join(PAIRS)}")
    for model in (Paxos(proposers=1), models.JournalLast()):  # so that no pair pays for the imports
        check(model, [])
    for name in names:
        seconds = {}
        for way, run in PAIRS[name].items():
            begun = cpu_seconds()
            run()
            seconds[way] = cpu_seconds() - begun
        first, second = seconds.values()
        columns = "".join(f"{way:>16} {spent:5.2f} s" for way, spent in seconds.items())
        print(f"{name:11}{columns}   ratio {second / first:.1f}", flush=True)


if __name__ == "__main__":
    main()
