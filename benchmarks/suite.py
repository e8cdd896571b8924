"""Compares this version with another commit, on library models and on two models of the kinds that users write.

    python benchmarks/suite.py --against 0c5600c

Both versions are installed side by side and run in alternation. The suite measures the CPU time and peak memory of
whole processes, including start-up, the model's own code and the search.
"""

from __future__ import annotations

import argparse
import json
import os
import resource
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from math import exp, log
from pathlib import Path
from statistics import median

from attrs import evolve, frozen
from rich.console import Console
from rich.table import Table

ROOT = Path(__file__).resolve().parent.parent
USER_MODELS = shlex.quote(str(ROOT / "benchmarks" / "user_models.py"))
SUITE: Mapping[str, str] = {
    "2pc": "2pc --participants 3 --crashes 2 --losses 1",
    "3pc": "3pc --participants 3 --crashes 1",
    "paxos": "paxos --crashes 0",
    "paxos, 3 proposers": "paxos --proposers 3 --learners 0",
    "multi-paxos": "multi-paxos --crashes 0",
    "raft": "raft --crashes 0",
    "raft, crash and restart": "raft --crashes 1 --restarts 1",
    "abd": "abd --crashes 0",
    "chain-replication": "chain-replication --crashes 1:server",
    "bully": "bully --crashes 1",
    "paxos-commit": "paxos-commit --crashes 0",
    "lamport-mutex": "lamport-mutex --crashes 0",
    "pn-counter": "pn-counter --crashes 0",
    "or-set": "or-set --crashes 0",
    "base-store": "base-store --crashes 0",
    "outbox": "outbox --crashes 1 --restarts 1",
    "gray-lamport": "gray-lamport --managers 8 --no-symmetry",
    "user's protocol": f"{USER_MODELS}:Polling --crashes 1",
    "user's shared variables": f"{USER_MODELS}:ViewChange",
}
"""The arguments of ``everyway check`` for each check. Each sets a bound, to avoid the automatic search."""
WITHOUT_SKIPS = (
    "import os; os.environ['OPENBLAS_NUM_THREADS'] = '1'; from everyway.explorer.tables import worker; "
    "worker.SKIPS = False; from everyway.cli import main; main()"
)
SWITCHED = {
    "reference": {"options": ("--engine", "reference")},
    "no-symmetry": {"options": ("--no-symmetry",)},
    "no-skips": {"program": ("-c", WITHOUT_SKIPS)},
}
"""Variants of this version with one optimisation switched off."""


@frozen
class Run:
    """The measurements of one check, run in its own process."""

    cpu: float
    """CPU seconds of all threads and child processes."""
    peak: int
    """Peak memory in bytes."""
    states: int
    outcome: str


@frozen
class Version:
    """A version of everyway, installed in a folder."""

    name: str
    folder: Path
    options: tuple[str, ...] = ()
    """The options that make ``check`` run in one thread."""
    program: tuple[str, ...] = ("-m", "everyway")

    @classmethod
    def installed(cls, commit: str, place: Path) -> Version:
        """Install a commit, or the working tree if none is named, without its dependencies."""
        source, folder = place / f"source-{commit or 'now'}", place / (commit or "now")
        source.mkdir()
        files = ["git", "archive", commit] if commit else ["tar", "-c", "--exclude=./.*", "."]
        packed = subprocess.run(files, cwd=ROOT, capture_output=True, check=True).stdout
        subprocess.run(["tar", "-x"], cwd=source, input=packed, check=True)
        install = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--target", str(folder)]
        subprocess.run([*install, str(source)], check=True)
        command = [sys.executable, "-P", "-m", "everyway", "check", "--help"]
        environment = {**os.environ, "PYTHONPATH": str(folder)}
        told = subprocess.run(command, capture_output=True, text=True, env=environment, check=True).stdout
        return cls(commit or "now", folder, ("--threads", "1") if "--threads" in told else ())

    def run(self, words: str, limit: int) -> Run | str:
        """Run a check. If it fails or exceeds the CPU time limit, return the reason."""
        command = [
            sys.executable,
            "-P",
            *self.program,
            "check",
            *shlex.split(words),
            "--json",
            *self.options,
        ]
        environment = {**os.environ, "PYTHONPATH": str(self.folder)}
        with tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as errors:
            process = subprocess.Popen(
                command,
                stdout=out,
                stderr=errors,
                env=environment,
                cwd=self.folder,
                preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (limit, limit + 1)),
            )
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            out.seek(0)
            errors.seek(0)
            if process.returncode == -signal.SIGXCPU or usage.ru_utime + usage.ru_stime >= limit:
                return f"more than {limit} s"
            if process.returncode not in (0, 1):
                said = errors.read().decode(errors="replace").split("\n")
                return next((line for line in reversed(said) if line.strip()), f"exit {process.returncode}")
            report = json.load(out)
        scale = 1 if sys.platform == "darwin" else 1024
        states, outcome = report["statistics"]["states"], report["outcome"]
        return Run(usage.ru_utime + usage.ru_stime, usage.ru_maxrss * scale, states, outcome)


def measured(
    versions: Sequence[Version], rounds: int, only: Sequence[str], limit: int
) -> dict[str, list[list[Run]]]:
    """Return the runs of each check, one list per version. Checks that some version cannot run are omitted."""
    found: dict[str, list[list[Run]]] = {}
    progress = Console(stderr=True)
    for name, words in SUITE.items():
        if only and name not in only:
            continue
        progress.print(name, end=" ")
        runs: list[list[Run]] = [[] for _ in versions]
        for turn in range(rounds + 1):  # the first run warms the caches
            for version, done in zip(versions, runs, strict=True):
                run = version.run(words, limit)
                if isinstance(run, Run) and turn:
                    done.append(run)
                progress.print(
                    f"{run.cpu:.2f}" if isinstance(run, Run) else f"[{run}]", end=" ", markup=False
                )
        progress.print()
        if all(len(done) == rounds for done in runs):
            found[name] = runs
    return found


def show(found: Mapping[str, list[list[Run]]], versions: Sequence[Version]) -> None:
    """Print the medians, the ratios, and their geometric mean."""
    table = Table(box=None, pad_edge=False)
    table.add_column("")
    for version in versions:
        table.add_column(f"{version.name}: states", justify="right")
        table.add_column("CPU s", justify="right")
        table.add_column("MiB", justify="right")
    if len(versions) > 1:
        table.add_column("times as fast", justify="right")
    ratios = []
    for name, runs in found.items():
        cells = [name]
        for done in runs:
            cells += [f"{done[0].states:,}", f"{median(run.cpu for run in done):.2f}"]
            cells.append(f"{median(run.peak for run in done) / 2**20:,.0f}")
        if len(runs) > 1:
            each = [other.cpu / ours.cpu for ours, other in zip(*runs, strict=True)]
            ratios.append(median(each))
            cells.append(f"{ratios[-1]:.2f} ({min(each):.2f}-{max(each):.2f})")
        table.add_row(*cells)
    console = Console()
    console.print(table)
    if ratios:
        console.print(f"geometric mean: {exp(sum(map(log, ratios)) / len(ratios)):.2f} times as fast")


def main() -> None:
    """Run the suite."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument(
        "--against", default="", help=f"a commit to compare with, or one of {', '.join(SWITCHED)}"
    )
    parser.add_argument("--rounds", type=int, default=3, help="how often each check runs (default 3)")
    parser.add_argument("--only", nargs="*", default=[], choices=list(SUITE), help="only these checks")
    parser.add_argument("--limit", type=int, default=300, help="CPU seconds at which a check is given up")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as place:
        versions = [Version.installed("", Path(place))]
        if options.against in SWITCHED:
            versions.append(evolve(versions[0], name=options.against, **SWITCHED[options.against]))
        elif options.against:
            versions.append(Version.installed(options.against, Path(place)))
        show(measured(versions, options.rounds, options.only, options.limit), versions)


if __name__ == "__main__":
    main()
