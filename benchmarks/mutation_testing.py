"""Mutation testing of the code that decides verdicts: do the tests fail if one of its rules is broken?

Cosmic Ray (``pip install cosmic-ray``) generates the mutants and runs the tests. This script draws a seeded sample,
and applies each mutant to a temporary copy of the checkout. Only the quick tests of the mutated area run, so a survivor
may still fail another test: try that with ``--only NUMBER --tests PATH``.
"""

import argparse
import ast
import contextlib
import difflib
import os
import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from cosmic_ray.ast import ast_nodes, get_ast_from_path
from cosmic_ray.mutating import mutate_code
from cosmic_ray.operators.operator import Operator
from cosmic_ray.plugins import get_operator, operator_names
from cosmic_ray.testing import run_tests
from cosmic_ray.work_item import TestOutcome
from mutation_areas import AREAS, CHECKOUT, area_of_each_file
from parso.tree import NodeOrLeaf

TIMEOUT_FACTOR = 5
"""A mutant counts as killed if its tests take this many times as long as they do without it."""


class Mutant(NamedTuple):
    """One application of a mutation operator."""

    area: str
    path: Path
    """Relative to the checkout."""
    line: int
    operator: Operator
    occurrence: int
    """Its index among the places in the file to which the operator applies."""

    def source(self) -> str:
        """Return the mutated text of the file."""
        return mutate_code(self.path.read_text(encoding="utf-8"), self.operator, self.occurrence)

    def is_valid(self) -> bool:
        """Return whether that text is Python. Cosmic Ray also replaces the ``*`` before keyword-only parameters."""
        try:
            ast.parse(self.source())
        except SyntaxError:
            return False
        return True


def is_in_annotation(node: NodeOrLeaf) -> bool:
    """Return whether a node of the syntax tree is part of a type annotation, whose mutants change nothing."""
    while node.parent is not None:
        previous = node.get_previous_sibling()
        if previous == "->" or (previous == ":" and node.parent.type in ("tfpdef", "annassign")):
            return True
        node = node.parent
    return False


def mutants_by_place(area: str, path: Path) -> Iterator[list[Mutant]]:
    """Yield the mutants of each place in a file."""
    nodes = list(ast_nodes(get_ast_from_path(path)))
    places = defaultdict(list)
    for name in sorted(operator_names()):
        operator_class = get_operator(name)
        if operator_class.arguments():
            continue  # it needs the names of variables
        operator = operator_class()
        spans = [(node, span) for node in nodes for span in operator.mutation_positions(node)]
        for occurrence, (node, span) in enumerate(spans):
            if not is_in_annotation(node):
                (line, _), _ = span
                places[span].append(Mutant(area, path, line, operator, occurrence))
    yield from places.values()


def changed_lines(commit: str) -> defaultdict[Path, set[int]]:
    """Return for each file the numbers of the lines that were added or changed after a commit."""
    diff = subprocess.check_output(["git", "diff", "--unified=0", commit], cwd=CHECKOUT, encoding="utf-8")
    lines: defaultdict[Path, set[int]] = defaultdict(set)
    path = Path()
    for line in diff.splitlines():
        if line.startswith("+++ b/"):
            path = Path(line.removeprefix("+++ b/"))
        elif hunk := re.match(r"@@ \S+ \+(\d+)(?:,(\d+))? @@", line):
            first = int(hunk[1])
            lines[path].update(range(first, first + int(hunk[2] or 1)))
    return lines


def draw_sample(areas: Sequence[str], count: int, seed: int, since: str | None) -> list[Mutant]:
    """Return mutants at distinct random places. Otherwise the eleven replacements of each ``+`` would dominate."""
    places: list[list[Mutant]] = []
    changed = None if since is None else changed_lines(since)
    for path, area in area_of_each_file().items():
        if area in areas and (changed is None or changed[path]):
            found = mutants_by_place(area, path)
            places += [place for place in found if changed is None or place[0].line in changed[path]]
    rng = random.Random(seed)
    rng.shuffle(places)
    drawn = map(rng.choice, places)
    sample = list(islice(filter(Mutant.is_valid, drawn), count))
    print(f"Seed {seed}: {len(sample)} of {len(places)} places")
    return sorted(sample, key=lambda mutant: (mutant.path, mutant.line))


def time_baseline(command: str) -> float:
    """Return the seconds that a test command takes without a mutant. Exit if it fails."""
    began = time.monotonic()
    outcome, output = run_tests(command, None)
    if outcome is not TestOutcome.SURVIVED:
        sys.exit(f"{output}\nThese tests fail without a mutant: {command}")
    return time.monotonic() - began


def try_mutant(number: int, mutant: Mutant, command: str, timeout_seconds: float) -> bool:
    """Print a mutant with the outcome of its tests, and return whether they have killed it."""
    original = mutant.path.read_text(encoding="utf-8")
    mutated = mutant.source()
    mutant.path.write_text(mutated, encoding="utf-8")
    outcome, output = run_tests(command, timeout_seconds)
    mutant.path.write_text(original, encoding="utf-8")
    cause = " by the timeout" if output == "timeout" else ""
    print(f"{number}. {mutant.path}:{mutant.line} {outcome.value}{cause}")
    for line in difflib.ndiff(original.splitlines(), mutated.splitlines()):
        if line.startswith(("-", "+")):
            print(f"    {line[0]} {line[1:].strip()}", flush=True)
    return outcome is TestOutcome.KILLED


@contextlib.contextmanager
def working_in_a_copy() -> Iterator[None]:
    """Make a temporary copy of the checkout the working directory, and the one that subprocesses import."""
    with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
        ignored = shutil.ignore_patterns(".*", "build")
        shutil.copytree(CHECKOUT, folder, symlinks=True, ignore=ignored, dirs_exist_ok=True)
        os.environ["PYTHONPATH"] = folder
        yield


def main() -> None:
    """Test a sample of mutants, and print how many were killed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--areas", nargs="+", choices=AREAS, default=list(AREAS))
    parser.add_argument("--count", type=int, default=40, help="the size of the sample")
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--since", metavar="COMMIT", help="mutate only the lines that have changed after it")
    parser.add_argument("--only", nargs="+", type=int, metavar="NUMBER", help="test only these of the sample")
    parser.add_argument("--tests", nargs="+", metavar="PATH", help="run these tests, also the slow ones")
    options = parser.parse_args()
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"  # loading them takes longer than most of these tests
    marks = "not campaign" if options.tests else "not slow"
    pytest = [sys.executable, "-m", "pytest", "-xq", "--tb=no", "--assert=plain", "-m", marks]
    timeouts: dict[str, float] = {}
    killed = []
    with working_in_a_copy():
        sample = draw_sample(options.areas, options.count, options.seed, options.since)
        for number, mutant in enumerate(sample, start=1):
            if options.only and number not in options.only:
                continue
            command = shlex.join([*pytest, *(options.tests or AREAS[mutant.area].tests)])
            if command not in timeouts:
                timeouts[command] = TIMEOUT_FACTOR * time_baseline(command)
            killed.append(try_mutant(number, mutant, command, timeouts[command]))
    print(f"{sum(killed)} of {len(killed)} mutants were killed.")


if __name__ == "__main__":
    main()
