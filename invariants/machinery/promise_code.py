"""What the source of some promises mentions."""

from collections.abc import Iterable

from everyway.inspection.references import names_in
from everyway.language.purity.model_code import ModelCode

from .fair_runs import properties_to_evaluate
from .property import Property


def names_used(properties: Iterable[Property]) -> set[str]:
    """Return the names in the code of some properties, and in all that it calls."""
    atoms = properties_to_evaluate(list(properties))
    code = ModelCode([part for prop in atoms for part in (prop.predicate, prop.when) if part])
    return {name for function in code.functions for name in names_in(function.__code__)}
