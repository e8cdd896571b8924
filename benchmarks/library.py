"""Checks that ``everyway check MODEL`` finds no bug in the library's correct models, even with a larger budget.

A longer automatic search reaches configurations that the default budget does not. A violation there means that the
model has a bug, or lacks an assumption.
"""

from __future__ import annotations

import argparse
import json
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from typing import Any

from everyway.automatic.frontier.checks.work import DEFAULT_WORK
from everyway.models.catalogue import PLACES

BUDGET_FACTOR = 3
"""The work budget for each model, as a multiple of the default of ``everyway check``."""
BROKEN_BY_DESIGN = ("duel",)
"""Models that exist to show a violation."""
CORRECT_MODELS = tuple(name for name in PLACES if name not in BROKEN_BY_DESIGN)


def check_command(name: str, max_work: float, on: str | None) -> list[str]:
    """Return the command that searches a model, or a variant given as ``model/variant``."""
    model, _, variant = name.partition("/")
    command = [sys.executable, "-m", "everyway", "check", model, "--max-work", str(max_work), "--json"]
    return command + (["--variant", variant] if variant else []) + (["--on", on] if on else [])


def summarize(report: Mapping[str, Any]) -> str:
    """Return the size of a search, its bugs and its undecided promises, from its JSON report."""
    if "promises" not in report:
        return str(report["message"])
    parts = [f"{report['checks']:,} checks, {report['states']:,} states"]
    for promise in report["promises"]:
        if promise["outcome"] == "unknown":
            parts.append(f"{promise['property']}: undecided")
        parts += [
            f"{promise['property']}: broken by {json.dumps(found['faults'] | found['parameters'])}"
            for found in promise["broken_by"]
            if found["is_mistake"]
        ]
    return "; ".join(parts)


def search(name: str, max_work: float, on: str | None) -> tuple[int, str]:
    """Run the automatic search on one model; return its exit code and a summary."""
    done = subprocess.run(check_command(name, max_work, on), capture_output=True, text=True, check=False)
    try:
        return done.returncode, summarize(json.loads(done.stdout))
    except json.JSONDecodeError:
        last_line = done.stderr.strip().rpartition("\n")[2]
        return done.returncode or 1, f"no report: {last_line}"


def main(arguments: Sequence[str] | None = None) -> int:
    """Print one line for each model; return 0 if every search exited with 0, else 1."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "models", nargs="*", metavar="MODEL", help="a model, or MODEL/VARIANT (default: all correct models)"
    )
    parser.add_argument(
        "--max-work",
        type=float,
        default=BUDGET_FACTOR * DEFAULT_WORK,
        metavar="N",
        help="the work budget for each model (default: %(default)s)",
    )
    parser.add_argument("--on", metavar="PLACE", help="as for everyway check (default: all cores)")
    options = parser.parse_args(arguments)
    names = options.models or CORRECT_MODELS
    failed = []
    for name in names:
        started = time.monotonic()
        code, summary = search(name, options.max_work, options.on)
        result = f"EXIT {code}" if code else "ok"
        print(f"{name:20} {result:6} {time.monotonic() - started:4.0f} s  {summary}", flush=True)
        if code:
            failed.append(name)
    print(
        f"{len(names) - len(failed)} of {len(names)} passed"
        + (f"; failed: {' '.join(failed)}" if failed else "")
    )
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
