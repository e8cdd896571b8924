"""Measures what each stage of the automatic search costs, and which bugs and cells it is the first to decide.

    python benchmarks/stages.py [--quick] [--without STAGE] [--log FILE] [DESIGN ...]

A design is a folder, a file, FILE:CLASS or FILE:CLASS:fixed. By default these are the designs of the tests and the
benchmarks. A search ends at its first bug; a stall counts as one if it lasts to the end.
"""

from __future__ import annotations

import argparse
import json
import math
import statistics
import time
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import TYPE_CHECKING, Any

import attrs

from everyway import Protocol, Shared, assume, climb
from everyway.explorer.automatic.frontier.checks.work import DEFAULT_WORK
from everyway.explorer.automatic.frontier.planning import plan
from everyway.explorer.control.memory import reduced_gc
from everyway.language import EverywayError
from everyway.reports.frontier_table import cell
from everyway.testing import load_module

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.frontier import Frontier
    from everyway.explorer.automatic.frontier.results.progress import Progress

ROOT = Path(__file__).resolve().parents[1]
OWN_DESIGNS = ("tests/designs/drafts", "tests/designs/pairs", "benchmarks/designs", "benchmarks/mistakes.py")
COLUMNS = ("work", "seconds", "bugs", "cells", "raised", "scope")
"""``cells`` got their first answer, and ``raised`` counts their later changes. ``scope`` counts the changes in what
else a pass covers: its bound, larger sizes and combinations of faults."""
PAIRS = ROOT / "tests/designs/pairs"
DEFAULT_FAULTS = ("losses", "duplicates", "crashes", "restarts", "partitions", "premature", "suspicions")
OUTLIER_FACTOR = 3
FURTHER = "further searches"
"""Stands for a stage if a bug was found by another search: with slow choices, under a cut, or with fair repairs."""


class Ledger:
    """Charges what has changed between two progress callbacks to the stage that was running."""

    def __init__(self) -> None:
        self.stages: defaultdict[str, defaultdict[str, float]] = defaultdict(lambda: defaultdict(float))
        self.bug_stage = ""
        self._stage, self._work, self._seconds = "single faults", 0.0, time.process_time()
        self._cells: dict[tuple[str, str], str] = {}
        self._scopes: dict[str, object] = {}
        self._search: Progress | None = None

    def on_progress(self, search: Progress) -> None:
        """Take note of a running search, and end it at a bug that has a run."""
        self._search = search
        if search.work > self._work:
            preview = search.preview()
            has_run = any(found.verdict.path for found in preview.mistakes)
            self.add(preview, search.work, has_bug=has_run or bool(search.stalled))
            self._add_scopes(preview)
            if has_run:
                raise KeyboardInterrupt
        self._stage = search.stage

    def add(self, found: Frontier, work: float, *, has_bug: bool) -> None:
        """Charge the latest checks."""
        row, now = self.stages[self._stage], time.process_time()
        row["work"] += work - self._work
        row["seconds"] += now - self._seconds
        self._work, self._seconds = work, now
        is_own = self._search is None or self._search.has_found_bug or bool(self._search.stalled)
        self.bug_stage = (self.bug_stage or (self._stage if is_own else FURTHER)) if has_bug else ""
        for standing in found.standings:
            for kind in found.kinds:
                key, known = (standing.property.name, kind), cell(standing, kind)
                if known.number and known.text != self._cells.get(key):
                    row["raised" if key in self._cells else "cells"] += 1
                    self._cells[key] = known.text

    def _add_scopes(self, preview: Frontier) -> None:
        """Charge the changes of scope. The final result is left out: its last steps belong to no stage."""
        for standing in preview.standings:
            scope = (preview.bound, standing.wider, standing.sizes, standing.any_of)
            self.stages[self._stage]["scope"] += scope != self._scopes.get(standing.property.name, scope)
            self._scopes[standing.property.name] = scope


def designs_in(argument: str) -> Iterator[str]:
    """Yield the designs that an argument stands for: each model class, also with ``fixed`` if it has that."""
    path = Path(argument)
    if not path.exists():
        yield argument
        return
    for file in sorted(path.rglob("*.py")) if path.is_dir() else [path]:
        module = load_module(file)
        for name, value in vars(module).items():
            is_model = isinstance(value, type) and issubclass(value, Protocol | Shared)
            if is_model and value.__module__ == module.__name__:
                yield f"{file}:{name}"
                if "fixed" in attrs.fields_dict(value):
                    yield f"{file}:{name}:fixed"


def load_design(design: str) -> tuple[Any, Any]:
    """Return the model and the promises. A design in ``PAIRS`` assumes away the faults that its file does not name."""
    file, name, *flags = design.split(":")
    module = load_module(file)
    kind = getattr(module, name)
    if Path(file).resolve().parent == PAIRS and issubclass(kind, Protocol):
        absent = [one for one in DEFAULT_FAULTS if one not in getattr(module, "NOT_ASSUMED", ())]
        kind = type(name, (kind,), {"assumes": (assume(**dict.fromkeys(absent, 0) | module.FAULTS),)})
    return kind(**dict.fromkeys(flags, True)), getattr(module, "promises", None)


@reduced_gc()
def measure(design: str, *, is_quick: bool) -> dict[str, Any]:
    """Search one design as ``everyway check`` does."""
    model, promises = load_design(design)
    ledger = Ledger()
    found = climb(
        model,
        promises,
        within=math.inf,
        max_work=DEFAULT_WORK,
        stop_at_bug=True,
        workers=1,
        quick=is_quick,
        on_progress=ledger.on_progress,
    )
    ledger.add(found, found.work, has_bug=bool(found.mistakes or (found.unconfirmed and ledger.bug_stage)))
    if ledger.bug_stage:
        ledger.stages[ledger.bug_stage]["bugs"] += 1
    stages = {stage: dict(row) for stage, row in ledger.stages.items()}
    return {"design": design, "outcome": found.outcome.value, "bug_stage": ledger.bug_stage, "stages": stages}


def print_totals(results: Iterable[dict[str, Any]]) -> None:
    """Print one row for each stage."""
    totals: defaultdict[str, Counter[str]] = defaultdict(
        Counter, {one.name: Counter() for one in plan.STAGES}
    )
    for result in results:
        for stage, row in result["stages"].items():
            totals[stage].update(row)
    print(f"\n{'stage':22}" + "".join(f"{column:>9}" for column in COLUMNS))
    for stage, total in sorted(totals.items(), key=lambda item: -item[1]["work"]):
        print(f"{stage:22}" + "".join(f"{total[column]:9.0f}" for column in COLUMNS))


def total_of(result: dict[str, Any], column: str) -> float:
    """Return the sum of one column over the stages of a design."""
    return math.fsum(row[column] for row in result["stages"].values())


def seconds_per_unit(result: dict[str, Any]) -> float:
    """Return the CPU seconds for each unit of work. Less than one unit counts as one, as it is mostly start-up."""
    return total_of(result, "seconds") / max(1, total_of(result, "work"))


def print_outliers(results: Iterable[dict[str, Any]]) -> None:
    """Of the designs with at least one unit of work, print the median CPU time of a unit, and the far slower ones."""
    measurable = [result for result in results if total_of(result, "work") >= 1]
    rates = {Path(result["design"]).name: seconds_per_unit(result) for result in measurable}
    usual = statistics.median(rates.values() or [0])
    print(f"\nmedian {usual:.1f} s/unit")
    for name, rate in rates.items():
        if rate > OUTLIER_FACTOR * usual:
            print(f"{name:42} {rate:4.1f} s/unit, over {OUTLIER_FACTOR} times the median")


def main() -> None:
    """Print one line for each design, and then the totals."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "designs", nargs="*", metavar="DESIGN", default=[str(ROOT / one) for one in OWN_DESIGNS]
    )
    parser.add_argument("--quick", action="store_true")
    parser.add_argument(
        "--without", choices=[one.name for one in plan.STAGES], metavar="STAGE", help="leaves out a stage"
    )
    parser.add_argument(
        "--log", type=Path, help="keeps the results, so that a later run adds only other designs"
    )
    options = parser.parse_args()
    plan.STAGES = [stage for stage in plan.STAGES if stage.name != options.without]
    results = (
        json.loads(options.log.read_text(encoding="utf-8")) if options.log and options.log.exists() else {}
    )
    for design in (design for argument in options.designs for design in designs_in(argument)):
        if design in results:
            continue
        try:
            with ProcessPoolExecutor(1, get_context("fork")) as pool:  # no search finds another's tables
                result = results[design] = pool.submit(measure, design, is_quick=options.quick).result()
        except EverywayError as error:
            print(f"{Path(design).name:42} {str(error).splitlines()[0]}", flush=True)
            continue
        work, seconds = total_of(result, "work"), total_of(result, "seconds")
        cost = f"work {work:5.1f} {seconds:5.1f} s {seconds_per_unit(result):4.1f} s/unit"
        print(f"{Path(design).name:42} {result['outcome']:8} {cost}  {result['bug_stage']}", flush=True)
        if options.log:
            options.log.write_text(json.dumps(results), encoding="utf-8")
    print_totals(results.values())
    print_outliers(results.values())


if __name__ == "__main__":
    main()
