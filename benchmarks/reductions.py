"""Measures the reduced search: states and CPU time with and without ``--reduce``, and the largest Raft in a minute.

    python benchmarks/reductions.py [--only WORD] [--against PROGRAM]
    python benchmarks/reductions.py --largest [--against PROGRAM]

Each check is a whole ``everyway check`` process, so its time includes the start and the audit. ``--against`` names the
``everyway`` program of another installation, whose checks take the place of those without ``--reduce``.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

HERE = Path(__file__).resolve().parent
THIS_PROGRAM = [sys.executable, "-m", "everyway"]
MAX_CPU_SECONDS = 60


def promises(*names: str) -> list[str]:
    """Return the options that select some promises."""
    return [word for name in names for word in ("-p", name)]


RAFT = ["raft", *promises("election safety", "log matching", "leader completeness", "state machine safety")]
MULTI_PAXOS = ["multi-paxos", *promises("one command for each slot", "logs agree")]
ONE_RESTART = ["--crashes", "1", "--restarts", "1"]
ANY_RESTARTS = ["--crashes", "any", "--restarts", "any"]
CHECKS = {
    "multi-paxos": MULTI_PAXOS,
    "multi-paxos, any crashes and restarts": [*MULTI_PAXOS, *ANY_RESTARTS],
    "raft, 4 terms": [*RAFT, "--terms", "4"],
    "raft, 5 servers": [*RAFT, "--servers", "5"],
    "zab, a crash with restart": [f"{HERE / 'zab.py'}:Zab", *ONE_RESTART],
}
RAFT_SIZES = [
    [(3, 2, 1), (3, 3, 1), (3, 4, 1), (3, 5, 1)],
    [(3, 2, 2), (3, 3, 2), (3, 4, 2)],
    [(3, 2, 3), (3, 2, 4)],
    [(4, 2, 1), (5, 2, 1), (5, 3, 1)],
]
"""Servers, terms and entries. Each list is tried until a size is not decided."""


class Result(NamedTuple):
    """One check."""

    states: int | None
    """None if it was not decided."""
    seconds: float

    def __str__(self) -> str:
        states = "undecided" if self.states is None else f"{self.states:,} states"
        return f"{states:>18} {self.seconds:5.1f} s"


def measure(program: Sequence[str], options: Sequence[str]) -> Result:
    """Run a check with no other limit than that on CPU time."""

    def limit_cpu() -> None:
        resource.setrlimit(resource.RLIMIT_CPU, (MAX_CPU_SECONDS, MAX_CPU_SECONDS))

    before = sum(os.times()[2:4])
    command = [*program, "check", *options, "--max-states", "1G", "--json"]
    done = subprocess.run(
        command, capture_output=True, text=True, check=False, preexec_fn=limit_cpu, cwd=HERE
    )
    states = json.loads(done.stdout)["statistics"]["states"] if done.returncode == 0 else None
    return Result(states, sum(os.times()[2:4]) - before)


def compare(other: Sequence[str], word: str) -> None:
    """Print each check without and with the reductions."""
    for name, options in CHECKS.items():
        if word in name:
            plain, reduced = measure(other, options), measure(THIS_PROGRAM, [*options, "--reduce"])
            print(
                f"{name:38}{plain}{reduced}  {plain.seconds / reduced.seconds:.1f} times as fast", flush=True
            )


def find_largest(program: Sequence[str], options: Sequence[str]) -> None:
    """Print the sizes of Raft that are decided with any number of crashes and restarts."""
    for sizes in RAFT_SIZES:
        for servers, terms, entries in sizes:
            size = ["--servers", str(servers), "--terms", str(terms), "--entries", str(entries)]
            result = measure(program, [*RAFT, *size, *ANY_RESTARTS, *options])
            print(f"{' '.join([*size, *options]):48}{result}", flush=True)
            if result.states is None:
                break


def main() -> None:
    """Run the benchmark."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--only", default="", help="run only the checks whose names contain this word")
    parser.add_argument("--largest", action="store_true", help="find the largest Raft instead")
    parser.add_argument("--against", help="the everyway program of another installation")
    given = parser.parse_args()
    other = [given.against] if given.against else THIS_PROGRAM
    if given.largest:
        find_largest(THIS_PROGRAM, ["--reduce"])
        find_largest(other, [])
        if given.against:
            find_largest(other, ["--reduce"])
    else:
        compare(other, given.only)


if __name__ == "__main__":
    main()
