"""Decides during a search which variables to split, and when splitting does not pay."""

from collections.abc import Sequence
from types import FunctionType

from everyway.explorer.engines.tables.transitions import TransitionTables
from everyway.inspection.references import (
    names_in,
)
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.property import Property
from everyway.language.purity.model_code import ModelCode
from everyway.language.shared import Shared, action_names

from .variables import SplitVariables, elements_of

MIN_VALUES = 128
"""A variable is considered for splitting when one of its cells has this many values, and again at each doubling."""
MIN_VALUES_PER_ELEMENT = 2
"""With fewer values per element, as in a set that holds one counter, the elements are no simpler than the set."""
MAX_STATES_PER_VALUE = 1_000
"""With more states per value, the set costs less than restarting the search would."""
MAX_ELEMENTS = 1_000
"""With more element parts, rows become too wide, and all variables are merged again."""
MIN_QUERIES, MAX_QUERY_GROWTH = 30_000, 2
"""They are also merged if the split search needs this many queries, and this many times as many per state as before.
That happens when most actions read the whole set anyway."""


class Splitter:
    """The policy for splitting the variables of one model."""

    def __init__(self, model: TransitionTables, variables: SplitVariables) -> None:
        self._model, self._variables = model, variables
        self._thresholds = [MIN_VALUES] * len(variables.declared.cells)
        self._queries_before, self._queries_per_state = 0, 0.0
        """The number of queries at the last split, and their rate in the search before the first."""

    def candidate(self) -> int | None:
        """Return a cell whose variable should be split now."""
        for cell, threshold in enumerate(self._thresholds):
            values = self._model.parts[cell].values
            if len(values) < threshold or cell in self._variables.elements:
                continue
            self._thresholds[cell] = 2 * len(values)
            elements = {element for value in values for element in elements_of(value) or ()}
            if (
                0 < len(elements) * MIN_VALUES_PER_ELEMENT <= len(values)
                and len(elements) <= MAX_ELEMENTS
                and self._model.visited <= MAX_STATES_PER_VALUE * len(values)
            ):
                return cell
        return None

    def note_split(self) -> None:
        """Remember the cost of the search so far."""
        self._queries_before = len(self._model.journal)
        self._queries_per_state = self._queries_per_state or self._queries_before / max(
            1, self._model.visited
        )

    @property
    def should_merge(self) -> bool:
        """Whether the split search is more expensive than the one with whole values."""
        queries = len(self._model.journal) - self._queries_before
        allowed = max(MIN_QUERIES, MAX_QUERY_GROWTH * self._queries_per_state * self._model.visited)
        return len(self._variables.origins) > MAX_ELEMENTS or queries > allowed


def model_functions(system: Shared, properties: Sequence[Property]) -> list[FunctionType]:
    """Return the functions that the actions and properties of a model may call."""
    predicates = [one for prop in properties_to_evaluate(properties) for one in (prop.predicate, prop.when)]
    # ``ModelCode`` leaves out the library's own models.
    methods = [getattr(type(system), name) for name in action_names(type(system))]
    roots = [one for one in (*methods, *predicates) if isinstance(one, FunctionType)]
    return list(dict.fromkeys([*roots, *ModelCode([type(system), system, *predicates]).functions]))


def may_read_picks(system: Shared, functions: Sequence[FunctionType]) -> bool:
    """Return whether a property or the model's fairness could tell steps apart by ``Act.picks``."""
    names = {name for function in functions for name in names_in(function.__code__, strings=True)}
    return type(system).fair is not Shared.fair or not names.isdisjoint({"picks", "Act"})
