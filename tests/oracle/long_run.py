"""Compares all engines on random combinations of features, with fresh seeds, for a given time.

    python tests/oracle/long_run.py --duration 30m

It exits with 1 if there is a difference. A seed gives the same system as long as the generators and the version of
Hypothesis stay the same.
"""

from __future__ import annotations

import argparse
import itertools
import random
import sys
import time
import traceback
from collections import Counter
from collections.abc import Iterable, Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent))  # the generators of all tests

import hypothesis
from combinations import Combination, combinations, compare
from random_cases import ignore_source_constants

from everyway import UsageError
from everyway.support.naming import counted
from everyway.support.quantity import parse_duration


def drawn(seed: int) -> Combination:
    """Return the combination of a seed: Hypothesis's second example, as the first is the simplest one."""
    found = []
    ignore_source_constants()

    @hypothesis.seed(seed)
    @hypothesis.settings(
        max_examples=2,
        database=None,
        deadline=None,
        phases=[hypothesis.Phase.generate],
        suppress_health_check=list(hypothesis.HealthCheck),
    )
    @hypothesis.given(combinations())
    def collect(combination: Combination) -> None:
        found.append(combination)

    collect()
    return found[-1]


def run(seeds: Iterable[int], deadline: float) -> tuple[Counter[str], int]:
    """Compare the systems of some seeds until a time, printing differences; return the counts and the last seed."""
    counts = Counter[str]()
    for seed in seeds:
        combination = drawn(seed)
        try:
            counts["compared" if compare(combination) else "too large"] += 1
        except Exception:
            counts.update(["compared", "different"])
            print(f"difference in {combination!r}\n{traceback.format_exc()}", end="")
            print(f"repeat with: python tests/oracle/long_run.py --seed {seed}\n", flush=True)
        if time.time() >= deadline:
            break
    return counts, seed


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the command, and return its exit code."""
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--duration", help="such as 90s or 30m (default: 1m, or only the given seed)")
    parser.add_argument("--seed", type=int, help="the first seed (default: a random one)")
    parser.add_argument("--processes", type=int, default=1, help="how many processes run (default: 1)")
    options = parser.parse_args(arguments)
    try:
        seconds = parse_duration(options.duration or ("1m" if options.seed is None else None), "--duration")
    except UsageError as error:
        parser.error(str(error))
    if options.processes < 1:
        parser.error("--processes must be 1 or more")
    first = random.randrange(10**9) if options.seed is None else options.seed
    deadline, count = time.time() + (seconds or 0), options.processes
    shares = [range(first + offset, sys.maxsize, count) for offset in range(count)]
    if count == 1:
        results = [run(shares[0], deadline)]
    else:
        with ProcessPoolExecutor(count) as pool:
            results = list(pool.map(run, shares, itertools.repeat(deadline)))
    counts, last = sum((some for some, _ in results), Counter[str]()), max(seed for _, seed in results)
    print(
        f"{counted(counts['compared'], 'system')} compared, {counts['too large']:,} too large, "
        f"{counted(counts['different'], 'difference')}; seeds {first} to {last}"
    )
    return int(counts["different"] > 0)


if __name__ == "__main__":
    sys.exit(main())
