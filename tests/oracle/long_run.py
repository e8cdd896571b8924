"""Compares all engines on random combinations of features, with fresh seeds, for a given time.

    python tests/oracle/long_run.py --duration 30m

Each seed also gives a protocol on which the reduced search must reach the same node states as the reference;
``--reductions`` compares only these. ``--dead-messages`` compares only the table engine's removal of dead messages,
with symmetry and every kind of promise, and prints how many systems used which feature.

It exits with 1 if there is a difference. A seed gives the same system as long as the generators and the version of
Hypothesis stay the same.
"""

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

import dead_message_systems
import hypothesis
import reducible_systems
from combinations import Combination, combinations, compare
from testkit.random_cases import ignore_source_constants

from everyway import System, UsageError
from everyway.support.naming import counted
from everyway.support.quantity import parse_duration

MAX_REFERENCE_STATES, MAX_TABLE_STATES = 300, 3_000
"""A system between these sizes is compared with the table engine, which is faster."""


def drawn(seed: int) -> Combination:
    """Return the combination of a seed."""
    return example_of(combinations(), seed)


def example_of[T](strategy: hypothesis.strategies.SearchStrategy[T], seed: int) -> T:
    """Return Hypothesis's second example, as the first is the simplest one."""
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
    @hypothesis.given(strategy)
    def collect(example: T) -> None:
        found.append(example)

    collect()
    return found[-1]


def compare_reductions(system: System) -> bool:
    """Compare the reduced search with the reference; return False if the system is too large, or is refused."""
    return bool(reducible_systems.compare(system, MAX_REFERENCE_STATES, MAX_TABLE_STATES)["compared"])


def run(seeds: Iterable[int], deadline: float, only: str = "") -> tuple[Counter[str], int]:
    """Compare the systems of some seeds until a time, printing differences; return the counts and the last seed."""
    counts = Counter[str]()

    def compare_dead_messages(seed: int) -> bool:
        if seed % 3:
            features = dead_message_systems.compare_seed(seed)
        else:
            features = dead_message_systems.compare_case(
                example_of(dead_message_systems.UNORDERED_CASES, seed), seed
            )
        counts.update(name for name in features if name.startswith("with "))
        return "compared" in features

    comparisons = {
        "reductions": (reducible_systems.random_system, compare_reductions),
        "dead messages": (int, compare_dead_messages),
        "combinations": (drawn, compare),
    }
    for seed in seeds:
        for draw, comparison in [comparisons[only]] if only else comparisons.values():
            subject = draw(seed)
            try:
                counts["compared" if comparison(subject) else "too large"] += 1
            except Exception:
                counts.update(["compared", "different"])
                print(
                    f"difference in {getattr(subject, 'protocol', subject)!r}\n{traceback.format_exc()}",
                    end="",
                )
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
    for only in ("reductions", "dead messages"):
        flag = f"--{only.replace(' ', '-')}"
        parser.add_argument(flag, dest="only", action="store_const", const=only, help=f"compare only {only}")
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
        results = [run(shares[0], deadline, options.only)]
    else:
        with ProcessPoolExecutor(count) as pool:
            results = list(pool.map(run, shares, itertools.repeat(deadline), itertools.repeat(options.only)))
    counts, last = sum((some for some, _ in results), Counter[str]()), max(seed for _, seed in results)
    print(
        f"{counted(counts['compared'], 'system')} compared, {counts['too large']:,} too large, "
        f"{counted(counts['different'], 'difference')}; seeds {first} to {last}"
    )
    if options.only == "dead messages":
        for feature in sorted(name for name in counts if name.startswith("with ")):
            print(f"{counts[feature]:>7,} {feature}")
    return int(counts["different"] > 0)


if __name__ == "__main__":
    sys.exit(main())
