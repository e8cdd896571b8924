"""The library's models are pure. Users' checks skip the purity test for them, so it runs here."""

import pytest

from everyway import Faults, Limits, Protocol, check
from everyway.language.purity import model_code
from everyway.models.catalogue import PLACES, model

MACHINERY = tuple(
    f"everyway.{name}"
    for name in (
        "support",
        "inspection",
        "language",
        "explorer",
        "counterexamples",
        "invariants.fair_runs",
        "invariants.property",
        "invariants.refinement",
        "invariants.room",
        "invariants.temporal",
    )
)
"""Modules that are not model code."""


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in PLACES if issubclass(model(name), Protocol)])
def test_a_model_and_its_variants_are_pure(name, monkeypatch):
    monkeypatch.setattr(model_code, "TRUSTED", MACHINERY)
    kind = model(name)
    for varied, states in ((kind, 40), *((variant, 8) for variant in kind.variants().values())):
        report = check(varied, faults=Faults(crashes=1, losses=1), limits=Limits(max_states=states))
        assert report.system.code.functions  # the model's code was inspected
