"""The state counts in ``docs/reference/library.md`` match what the checker finds."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from everyway import check
from everyway.invariants.property import PropertyKind
from everyway.models.catalogue import PLACES, model

PAGE = Path(__file__).resolve().parent.parent / "docs" / "reference/library.md"
TINY, SMALL = 60, 1_000
"""Models below these state counts are checked in the quick run and in the slow run, respectively."""

ROWS = [
    [cell.strip() for cell in line.strip("|").split("|")]
    for line in PAGE.read_text(encoding="utf-8").partition("## State counts")[2].splitlines()
    if re.match(r"\| [a-z0-9]", line) and not line.startswith("| model")
]


def test_every_model_and_variant_has_a_row():
    wanted = [(name, variant) for name in PLACES for variant in ["", *model(name).variants()]]
    assert sorted((row[0], row[1]) for row in ROWS) == sorted(wanted), (
        "run `python docs/generate.py state-counts --model NAME`"
    )


def test_every_model_and_variant_has_a_reachability_property():
    kinds = [kind for name in PLACES for kind in [model(name), *model(name).variants().values()]]
    without = [
        kind.title()
        for kind in kinds
        if not any(prop.kind is PropertyKind.POSSIBLE for prop in kind().promises())
    ]
    assert without == []


def small_rows():
    """Yield the rows of small models as pytest's parameters."""
    for row in ROWS:
        states = int(row[3].replace(",", "")) if row[3][0].isdigit() else SMALL
        if states < SMALL:
            marks = [] if states < TINY else [pytest.mark.slow]
            yield pytest.param(row, id=" ".join(row[:2]).strip(), marks=marks)


@pytest.mark.parametrize("row", [*small_rows()])
def test_small_models_have_the_counts_of_the_page(row):
    name, variant, _, states, transitions, depth = row
    kind = model(name).variants()[variant] if variant else model(name)
    statistics = check(kind).statistics
    assert (f"{statistics.states:,}", f"{statistics.transitions:,}", str(statistics.depth)) == (
        states,
        transitions,
        depth,
    )
