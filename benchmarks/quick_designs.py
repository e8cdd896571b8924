"""Compares ``check --quick`` on the designs of ``tests/designs/pairs/`` with another checkout.

    python benchmarks/quick_designs.py CHECKOUT [--wrong] [--on 2] [--sample 20]

The other checkout needs its own ``.venv``. Each design runs once on each side, in alternation. A ratio below 1 is in
favour of this checkout. The exit code is 1 if a design lacks its known verdict in this checkout.
"""

import argparse
import random
import shlex
import sys
import tempfile
from pathlib import Path
from statistics import geometric_mean

from suite import CHECK, COMMANDS, HEADER, HERE, Run, print_row, run

sys.path.append(str(HERE.parent / "tests"))

from designs.cases import Case, basic_cases
from designs.design import DESIGNS, RIGHT
from designs.projects import save_project


def measure(case: Case, workers: int, pythons: list[Path]) -> tuple[Run, Run]:
    """Check a design with each of two Pythons."""
    with tempfile.TemporaryDirectory() as folder:
        project = save_project(Path(folder), DESIGNS[case.design], case)
        model = shlex.quote(f"{project.folder / project.model_file}:Design")
        ours, other = (run(python, f"{CHECK} {model} --quick --on {workers}") for python in pythons)
    return ours, other


def main() -> int:
    """Print a row for each design, and the geometric means of the ratios."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("checkout", type=Path, help="the folder of the other checkout")
    parser.add_argument("--wrong", action="store_true", help="check the wrong designs, not the right ones")
    parser.add_argument("--on", type=int, default=1, help="the number of processes (default 1)")
    parser.add_argument("--sample", type=int, help="check only a seeded sample of this size")
    options = parser.parse_args()
    pythons = [Path(sys.executable), options.checkout.resolve() / ".venv/bin/python"]
    if not pythons[1].exists():
        parser.error(f"{pythons[1]} does not exist.")
    cases = [case for case in basic_cases() if (case.version != RIGHT) == options.wrong]
    random.Random(0).shuffle(cases)
    for python in pythons:  # write the bytecode, which an installed package has
        run(python, f"{COMMANDS['plain-2pc']} --max-work 0.5")
    print(HEADER)
    pairs, has_mismatch = [], False
    for case in cases[: options.sample]:
        ours, other = measure(case, options.on, pythons)
        pairs.append((ours, other))
        has_mismatch |= ours.exit_code != int(options.wrong)
        print_row(f"{case.design}:{case.version}, exit {ours.exit_code} / {other.exit_code}", [(ours, other)])
    cpu = geometric_mean(ours.cpu_seconds / other.cpu_seconds for ours, other in pairs)
    wall = geometric_mean(ours.wall_seconds / other.wall_seconds for ours, other in pairs)
    print(f"\nGeometric mean of {len(pairs)} ratios: {cpu:.2f} by CPU time, {wall:.2f} by wall time")
    return int(has_mismatch)


if __name__ == "__main__":
    sys.exit(main())
