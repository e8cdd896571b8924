"""Measures ways to write a model that could be slow: ``python benchmarks/cliffs.py``.

Each line compares two runs of ``everyway check`` by the CPU time and peak memory of their whole processes. The two run
in alternation, and the least time of several rounds counts.
"""

from __future__ import annotations

import argparse
import shlex
from collections.abc import Callable, Iterator
from operator import attrgetter
from pathlib import Path
from typing import NamedTuple

from rich.console import Console
from rich.table import Table
from suite import Run, Version

from everyway.invariants.property import PropertyKind
from everyway.models import catalogue

HERE = Path(__file__).resolve().parent
SYMMETRY_TARGET, SETS_TARGET, DEPTH_TARGET = 1.2, 2.0, 1.0
NODES = (3, 4, 5)
SYMMETRIC = (
    "2pc --participants {}",
    "abd --servers {} --reads 1",
    "acid --servers {}",
    "cluster --copies {}",
    "gray-lamport --managers {}",
    "job-table --workers {}",
    "leader-workers --workers {}",
    "lease-lock --clients {}",
    "load-shedding --workers {}",
    "multi-paxos --acceptors {} --slots 1",
    "paxos --acceptors {}",
    "paxos-commit --acceptors {} --managers 1",
    "pn-counter --replicas {} --updates 1",
    "raft --servers {}",
    "raft --servers {} --terms 2 --entries 0",
    "redlock --servers {}",
    "replicated-account --replicas {}",
    "tcc --services {}",
)
"""The library's models whose states are reduced by symmetry, and are few enough. ``{}`` is the number of nodes."""
SETS = (
    ("PaxosCommit", "PaxosCommitWithFlags"),
    ("Election", "ElectionWithFlags"),
    ("Broadcast", "BroadcastWithFlags"),
)
"""Models of ``message_sets.py``, each with its equivalent that has one flag for each message."""
DEEP = ("Counter", "Chase", "PingPong", "Calls")
"""The models of ``deep_models.py``."""


class Comparison(NamedTuple):
    """The best run of a check and of its baseline; or why there is none."""

    name: str
    run: Run | str
    baseline: Run | str
    target: float
    is_memory_judged: bool = False

    def cells(self) -> list[str]:
        """Return its line of the table."""
        run, baseline = self.run, self.baseline
        runs = [
            one if isinstance(one, str) else f"{one.states:,} in {one.cpu:.2f} s" for one in (run, baseline)
        ]
        if isinstance(run, str) or isinstance(baseline, str):
            return [self.name, *runs, "", "", "not judged"]
        time, memory = run.cpu / baseline.cpu, run.peak / baseline.peak
        is_reached = max(time, memory if self.is_memory_judged else 0) <= self.target
        return [self.name, *runs, f"{time:.2f}", f"{memory:.2f}", "reached" if is_reached else "not reached"]


Measure = Callable[[str, str], tuple[Run | str, Run | str]]
"""Takes the arguments of a check and of its baseline, and returns the best run of each."""


def symmetry(measure: Measure) -> Iterator[Comparison]:
    """Compare each model with and without symmetry, up to the first size whose baseline exceeds the time limit."""
    for words in SYMMETRIC:
        promises = without_liveness(words.split()[0])
        for nodes in NODES:
            name = words.format(nodes)
            run, baseline = measure(f"{name} {promises}", f"{name} {promises} --no-symmetry")
            yield Comparison(name, run, baseline, SYMMETRY_TARGET)
            if isinstance(baseline, str):
                break


def without_liveness(name: str) -> str:
    """Return the options that leave out a model's liveness properties, which would turn symmetry off."""
    promises = list(catalogue.model(name)().promises())
    kept = [promise.name for promise in promises if promise.kind is not PropertyKind.TEMPORAL]
    return "" if len(kept) == len(promises) else " ".join(f"-p {shlex.quote(one)}" for one in kept)


def sets(measure: Measure) -> Iterator[Comparison]:
    """Compare messages in one set with one flag for each message."""
    for name, flags in SETS:
        runs = measure(*(f"message_sets.py:{model} --search bfs" for model in (name, flags)))
        yield Comparison(name, *same_states(name, *runs), SETS_TARGET, is_memory_judged=True)


def depth(measure: Measure) -> Iterator[Comparison]:
    """Compare the table engine with the reference explorer on deep, narrow spaces."""
    for name in DEEP:
        runs = measure(*(f"deep_models.py:{name} --engine {engine}" for engine in ("auto", "reference")))
        yield Comparison(name, *same_states(name, *runs), DEPTH_TARGET)


def same_states(name: str, run: Run | str, baseline: Run | str) -> tuple[Run | str, Run | str]:
    """Return two runs; exit if their states or outcomes differ."""
    if isinstance(run, Run) and isinstance(baseline, Run):
        found = [(one.states, one.outcome) for one in (run, baseline)]
        if found[0] != found[1]:
            raise SystemExit(f"{name}: the states and outcome are {found[0]}, but the baseline's {found[1]}.")
    return run, baseline


def measurer(rounds: int, limit: int) -> Measure:
    """Return a function that runs two checks in alternation, each for at most ``limit`` CPU seconds."""
    version, progress = Version("now", HERE), Console(stderr=True)

    def measure(words: str, baseline: str) -> tuple[Run | str, Run | str]:
        progress.print(words, markup=False)
        runs: list[Run | str] = []
        while len(runs) < 2 * rounds and all(isinstance(run, Run) for run in runs):
            runs += [version.run(one, limit) for one in (words, baseline)]
        return best(runs[::2]), best(runs[1::2])

    return measure


def best(runs: list[Run | str]) -> Run | str:
    """Return the fastest run, or why the last one failed if none finished."""
    return min((run for run in runs if isinstance(run, Run)), key=attrgetter("cpu"), default=runs[-1])


PARTS = {"symmetry": symmetry, "sets": sets, "depth": depth}


def main() -> None:
    """Print a table for each part."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS), help="run only these parts")
    parser.add_argument("--rounds", type=int, default=3, help="how often each check runs (default 3)")
    parser.add_argument("--limit", type=int, default=20, help="CPU seconds at which a check is given up")
    options = parser.parse_args()
    for name in options.only:
        table = Table(name, "states", "baseline", "time", "memory", "target", box=None)
        for comparison in PARTS[name](measurer(options.rounds, options.limit)):
            table.add_row(*comparison.cells())
        Console(width=140).print(table)


if __name__ == "__main__":
    main()
