"""The manual's page on theories: its examples run, and its table is correct."""

import re
import sys
import types
from pathlib import Path

import pytest
from testkit.inductive_theories import INDUCTIVE, PROVABLE_VARIANTS

from everyway.proofs.catalogue import THEOREMS
from everyway.proofs.induction import Outcome, prove
from everyway.proofs.solver import SolverLimits

DOCS = Path(__file__).resolve().parent.parent.parent / "docs"
PAGE = (DOCS / "how-to/theories.md").read_text(encoding="utf-8")
EXAMPLES = re.findall(r"```python\n(.*?)```", PAGE, re.S)


@pytest.fixture
def vote():
    module = types.ModuleType("vote")
    sys.modules["vote"] = module
    exec(EXAMPLES[0].replace("class Voter", "__name__ = 'vote'\n\n\nclass Voter", 1), vars(module))
    yield module
    del sys.modules["vote"]


def test_the_theory_is_proved_and_its_faulty_variant_is_not(vote):
    assert prove(vote.Vote.specification(), SolverLimits(60.0)).outcome is Outcome.PROVED
    found = prove(vote.Vote.variants()["hasty"].specification(), SolverLimits(60.0))
    assert found.outcome is Outcome.REFUTED
    sizes = {
        kind.__name__: len(some) for kind, some in found.refuted[0].counterexample.before.elements.items()
    }
    assert sizes == {"Voter": 1}


def table(text: str) -> dict[str, list[str]]:
    """Return the cells of the rows of the first table of theorems, by theorem."""
    text = text[text.index("| theorem |") :].partition("\n\n")[0]
    rows = re.findall(r"^\| `([\w-]+)` \|(.*)\|$", text, re.M)
    return {name: [cell.strip() for cell in cells.split("|")] for name, cells in rows}


def test_the_numbers_of_faulty_variants_are_correct():
    rows = table(PAGE)
    assert list(rows) == INDUCTIVE
    for name, (_, documented) in rows.items():
        faulty = [one for one in THEOREMS[name].load().variants() if (name, one) not in PROVABLE_VARIANTS]
        assert int(documented) == len(faulty), name
