"""Counts the verdicts that change when a finite model gets a counter that nobody reads.

python benchmarks/unread_counters.py --systems 500
python benchmarks/unread_counters.py --designs
"""

import argparse
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).parents[1] / "tests"))

from designs.design import DESIGNS, RIGHT
from testkit.unread_counters import compare_twins, random_twins, with_counter

Answers = Iterator[tuple[str, bool, str]]


def designs() -> Iterator[tuple[str, Answers]]:
    """Yield the name of each finite design of the tests, with its answers."""
    for design in DESIGNS.values():
        for version in (RIGHT, *design.breaks):
            model = design.variables[version]()
            if getattr(model, "within_boundary", None) is None:
                counting, counter = with_counter(model)
                answers = compare_twins(model, counting, design.variables["promises"], design.faults, counter)
                yield f"{design.name}:{version}", answers


def random_systems(seeds: range) -> Iterator[tuple[str, Answers]]:
    """Yield the name of each random system, with its answers. Two in seven have a fair partition or cut."""
    for seed in seeds:
        yield f"seed {seed}", compare_twins(*random_twins(seed, breaks_links=seed % 7 < 2))


def main() -> None:
    """Print each changed verdict, and then the counts."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--systems", type=int, default=500)
    parser.add_argument("--first-seed", type=int, default=0)
    parser.add_argument("--designs", action="store_true", help="use the designs of the tests instead")
    options = parser.parse_args()
    seeds = range(options.first_seed, options.first_seed + options.systems)
    systems = random_systems(seeds)
    counts = Counter[tuple[str, str]]()
    for name, answers in designs() if options.designs else systems:
        for promise, holds, answer in answers:
            truth = "right" if holds else "wrong"
            counts[truth, answer] += 1
            if answer == "partial" or holds != (answer == "pass"):
                print(f"{name}, {promise}: {truth}, but {answer}", flush=True)
    for (truth, answer), count in sorted(counts.items()):
        print(f"{count:6} {truth}: {answer}")


if __name__ == "__main__":
    main()
