"""Generates ``reference/state-counts.csv``: the size of each model of the library, and of each variant."""

import csv
import sys
from collections.abc import Container
from pathlib import Path

from everyway import check
from everyway.language import Model
from everyway.support.catalogue import PLACES, model

FILE = Path(__file__).resolve().parent / "reference/state-counts.csv"
MAX_STATES = 2_000_000


def stored_counts() -> dict[tuple[str, str], list[str]]:
    """Return the states, transitions and depth in the file, by model and variant."""
    _, *rows = csv.reader(FILE.read_text(encoding="utf-8").splitlines())
    return {(name, variant): counts for name, variant, *counts in rows}


def state_counts(searched: Container[str]) -> str:
    """Return the text of the file. Models that are not ``searched`` keep the rows that they have."""
    stored = stored_counts()
    lines = ["model,variant,states,transitions,depth"]
    for name in PLACES:
        for variant, kind in {"": model(name), **model(name).variants()}.items():
            counts = stored.get((name, variant))
            if counts is None or name in searched:
                counts = count(kind)
                print(name, variant, *counts, file=sys.stderr, flush=True)
            lines.append(",".join([name, variant, *counts]))
    return "\n".join(lines) + "\n"


def count(kind: type[Model]) -> list[str]:
    """Search a model, and return its states, transitions and depth; if it is too large, a lower bound."""
    report = check(kind, max_states=MAX_STATES)
    statistics = report.statistics
    if not report.is_complete:
        return [f">{min(statistics.states, MAX_STATES)}", "", ""]
    return [str(statistics.states), str(statistics.transitions), str(statistics.depth)]
