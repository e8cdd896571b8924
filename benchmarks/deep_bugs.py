"""Does `everyway check` find five published bugs without bounds?

    python benchmarks/deep_bugs.py [--seeds 5] [--only figure] [--workers 1] [--mutants]

The exit code is 1 if a bug is missed within the default work budget. Work does not depend on the machine.
"""

import argparse
import math
import os
import sys

from deep_mutants import MUTANTS
from famous_bugs import BUGS

from everyway import climb
from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK


def cpu_seconds() -> float:
    """Return the CPU time of this process and of its finished workers."""
    return sum(os.times()[:4])


def find_bug(name: str, model: type, seed: int, workers: int) -> bool:
    """Run the automatic search as `everyway check` does, print the result, and return whether it found the bug."""
    started = cpu_seconds()
    found = climb(model, within=math.inf, max_work=DEFAULT_WORK, stop_at_bug=True, seed=seed, workers=workers)
    bugs = [f"{one.verdict.property.name}: {one.combination}, {one.length} steps" for one in found.mistakes]
    cost = f"work {found.work:4.1f}, {cpu_seconds() - started:4.1f} s"
    print(f"{name:18} seed {seed}  {cost}  {bugs[0] if bugs else 'MISSED'}", flush=True)
    return bool(bugs)


def main() -> int:
    """Run the benchmarks whose names contain the given word."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seeds", type=int, default=5, help="how many seeds to try for each bug")
    parser.add_argument("--only", default="", help="run only the benchmarks whose names contain this word")
    parser.add_argument("--workers", type=int, default=1, help="the number of processes")
    parser.add_argument("--mutants", action="store_true", help="search for those of deep_mutants.py instead")
    given = parser.parse_args()
    bugs: dict[str, type] = {**MUTANTS} if given.mutants else {**BUGS}
    names = [name for name in bugs if given.only in name]
    if not names:
        parser.error(f"no benchmark is called '{given.only}'. Known: {'; '.join(bugs)}.")
    results = [
        find_bug(name, bugs[name], seed, given.workers) for name in names for seed in range(given.seeds)
    ]
    print(f"{sum(results)} of {len(results)} found")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
