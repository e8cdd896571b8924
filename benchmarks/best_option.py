"""Compares the CPU time of a single check without options with that under the best choice of engine.

    python benchmarks/best_option.py [--against CHECKOUT] [PREFIX ...]

An option is stopped once it is slower than the best run so far. It counts only if it gives the expected exit code.
The script fails if the geometric mean of the ratios is above 1.25, if a check without options gives another exit code,
or if it is over 15% slower than in the other checkout, which needs its own ``.venv``.
"""

import argparse
import math
import os
import resource
import subprocess
import sys
from pathlib import Path
from statistics import geometric_mean

DESIGNS = Path(__file__).resolve().parent / "large_designs"
SCREENS = "../../tests/cli/screens"
CHECKS = (
    (0, "paxos.py -p agreement --losses 1 --crashes 1 --restarts 1 --premature 1 --bound Proposer.round=2"),
    (0, "abd.py --crashes 1 --bound Writer.op=2 --bound Reader.op=2"),
    (0, "synod.py -p agreement --crashes 1 --bound Proposer.round=1"),
    (0, "2pc --participants 5 --crashes 1 --losses 1 --timeouts early -p agreement"),
    (1, "paxos.py --variant no-fsync -p agreement --crashes 1 --restarts 1 --bound Proposer.round=1"),
    (1, "2pc --participants 5 --crashes 2 --losses 1 --timeouts early"),
    (0, "3pc --participants 4 --crashes 2"),
    (0, "paxos-commit --crashes 1 -p consistency"),
    (0, "kafka-isr --crashes 2 --restarts 1"),
    (0, "raft_log.py -p state-machine-safety --crashes 1 --bound Server.term=2"),
    (0, "raft --terms 3 --crashes 0"),
    (0, "shards.py --losses 2 --crashes 2 --restarts 2 --premature 1"),
    (0, "gray-lamport --managers 14 --crashes 0"),
    (0, f"{SCREENS}/raft_election.py --crashes 1 --restarts 1 --bound Server.term=1"),
    (0, "shard.py --losses 1 --crashes 1 --restarts 1 --premature 1"),
)
"""The exit code and the arguments of each check."""
OPTIONS = {"reduce": "--reduce", "tables": "--max-states 19999999", "diagrams": "--engine diagrams"}
"""A limit on states other than the default keeps a check on the table engine."""
MAX_MEAN_RATIO, MAX_SLOWDOWN = 1.25, 1.15
NO_LIMIT_SECONDS = 600


def cpu_seconds(python: Path, arguments: str, exit_code: int, max_seconds: float = NO_LIMIT_SECONDS) -> float:
    """Return the CPU time of a check; infinity if it is stopped, or gives another exit code."""
    limit = math.ceil(min(max_seconds, NO_LIMIT_SECONDS))
    process = subprocess.Popen(
        [str(python), "-m", "everyway", "check", *arguments.split()],
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
        cwd=DESIGNS,
        env=os.environ | {"PYTHONDONTWRITEBYTECODE": ""},
    )
    resource.prlimit(process.pid, resource.RLIMIT_CPU, (limit, limit))
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    return usage.ru_utime + usage.ru_stime if process.returncode == exit_code else math.inf


def main() -> int:
    """Print one row for each check, and the mean ratio."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("prefixes", nargs="*", metavar="PREFIX", help="only the checks that begin so")
    parser.add_argument("--against", type=Path, metavar="CHECKOUT")
    options = parser.parse_args()
    ours = Path(sys.executable)
    other = options.against and options.against.resolve() / ".venv/bin/python"
    if other and not other.exists():
        parser.error(f"{other} does not exist.")
    checks = [check for check in CHECKS if check[1].startswith(tuple(options.prefixes) or "")]
    if not checks:
        parser.error(f"no check begins with '{options.prefixes[0]}'.")
    for python in filter(None, (ours, other)):  # write the bytecode, which an installed package has
        cpu_seconds(python, "2pc --crashes 1 --reduce", 1)

    print("no option   best option    ratio  other  check")
    ratios, is_slower = [], False
    for exit_code, arguments in checks:
        seconds = {"none": cpu_seconds(ours, arguments, exit_code)}
        if seconds["none"] == math.inf:
            sys.exit(f"everyway check {arguments} did not exit with {exit_code}.")
        before = cpu_seconds(other, arguments, exit_code) if other else math.nan
        for name, option in OPTIONS.items():
            seconds[name] = cpu_seconds(ours, f"{arguments} {option}", exit_code, min(seconds.values()))
        best = min(seconds, key=seconds.__getitem__)
        ratios.append(seconds["none"] / seconds[best])
        is_slower |= seconds["none"] > MAX_SLOWDOWN * before
        row = f"{seconds['none']:9.1f}  {best:>8} {seconds[best]:4.1f} {ratios[-1]:7.2f} {before:6.1f}"
        print(f"{row}  {arguments}", flush=True)
    print(f"geometric mean of the ratios: {geometric_mean(ratios):.2f}")
    return 1 if is_slower or geometric_mean(ratios) > MAX_MEAN_RATIO else 0


if __name__ == "__main__":
    sys.exit(main())
