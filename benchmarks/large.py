"""Large searches: in memory, on disk with a quarter of that memory, and on several processes, side by side.

python benchmarks/large.py gray-lamport --managers 10 --no-symmetry --rounds 3
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from statistics import median

from attrs import frozen
from rich.console import Console
from rich.table import Table

MIN_MEMORY_BYTES = 160 << 20
"""Minimum memory limit per process, in bytes. Python, MPI and the transition tables use most of it."""


@frozen
class Run:
    """One search."""

    seconds: float
    cpu: float
    """CPU seconds of all processes."""
    peak: int
    """Peak memory of the largest process, in bytes."""
    counts: tuple[int, ...]
    """States, transitions and depth."""


def run_search(arguments: Sequence[str]) -> Run:
    """Run ``everyway check`` with these arguments. Raises ``SystemExit`` if it leaves a promise undecided."""
    command = [sys.executable, "-m", "everyway", "check", *arguments, "--max-states", "2000000000", "--json"]
    begun = time.monotonic()
    with tempfile.TemporaryFile() as out:
        process = subprocess.Popen(command, stdout=out)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        out.seek(0)
        report = json.load(out)
    if process.returncode not in (0, 1):
        sys.exit(f"{' '.join(arguments)}: {report['outcome']}")
    counts = tuple(report["statistics"][name] for name in ("states", "transitions", "depth"))
    scale = 1 if sys.platform == "darwin" else 1024
    return Run(time.monotonic() - begun, usage.ru_utime + usage.ru_stime, usage.ru_maxrss * scale, counts)


def one_round(arguments: Sequence[str]) -> dict[str, Run]:
    """Run the search once in each configuration."""
    runs = {"in memory": run_search(arguments)}
    for ranks in (2, 4):
        runs[f"{ranks} processes"] = run_search([*arguments, "--on", f"mpi:{ranks}"])
    with tempfile.TemporaryDirectory(dir=".") as folder:  # the system's temporary folder may be in memory
        for name, ranks in (("on disk", 1), ("2 on disk", 2)):
            memory = max(runs["in memory"].peak // 4 // ranks, MIN_MEMORY_BYTES)
            runs[name] = run_search(
                [*arguments, "--spill", folder, "--memory", str(memory), "--on", f"mpi:{ranks}"]
            )
    return runs


def main() -> None:
    """Run every configuration, check that the counts agree, and print the median time and memory."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0], allow_abbrev=False)
    parser.add_argument(
        "--rounds", type=int, default=1, help="number of rounds; other arguments go to everyway check"
    )
    options, arguments = parser.parse_known_args()
    arguments = arguments or ["gray-lamport", "--managers", "9", "--no-symmetry"]
    rounds = [one_round(arguments) for _ in range(options.rounds)]
    counts = {run.counts: name for runs in rounds for name, run in runs.items()}
    if len(counts) > 1:
        sys.exit(f"the configurations disagree on the counts: {counts}")
    [(states, transitions, depth)] = counts
    title = f"{states:,} states, {transitions:,} transitions, depth {depth}"
    table = Table("", "seconds", "ratio", "CPU s", "largest, MiB", "ratio", title=title, box=None)
    for name in rounds[0]:
        times = [runs[name].seconds / runs["in memory"].seconds for runs in rounds]
        table.add_row(
            name,
            f"{median(runs[name].seconds for runs in rounds):.1f}",
            f"{median(times):.2f} ({min(times):.2f}-{max(times):.2f})",
            f"{median(runs[name].cpu for runs in rounds):.1f}",
            f"{median(runs[name].peak for runs in rounds) / 2**20:,.0f}",
            f"{median(runs[name].peak / runs['in memory'].peak for runs in rounds):.2f}",
        )
    Console().print(table)


if __name__ == "__main__":
    main()
