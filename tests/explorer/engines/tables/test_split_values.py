"""Every public method, attribute and operator of a set or ``Map`` means the same after the value has been split.

A view may also refuse an operation, which is then repeated on the real value.
"""

import copy
import operator
from collections.abc import ItemsView, KeysView, Mapping, Reversible, Set, ValuesView
from itertools import product

import pytest

from everyway import Map
from everyway.explorer.engines.tables.elements.maps import ElementParts, EntriesView, MapView, join_map
from everyway.explorer.engines.tables.elements.variables import elements_of, marker_of, view_of
from everyway.explorer.engines.tables.elements.views import NeedsWholeValues, Reader, SetView
from everyway.support.naming import order_key

EMPTY, ONE, BOTH = frozenset(), frozenset({1}), frozenset({1, 2})
FAMILIES = {
    "sets": [EMPTY, ONE, BOTH, frozenset({3, ("a", 1)})],
    "maps": [Map(), Map({"a": 1}), Map({"a": 2, "b": 1})],
    "maps with a default": [Map(default=0), Map({"a": 1}, default=0), Map({"a": None, "b": 2}, default=0)],
    "maps of sets": [Map(entries, default=EMPTY) for entries in ({}, {"a": ONE}, {"a": BOTH, "b": 1})],
    "maps of sets without a default": [Map({"a": EMPTY}), Map({"a": BOTH, "b": ONE}), Map({"b": 2})],
    "maps of full sets": [Map(entries, default=BOTH) for entries in ({}, {"a": EMPTY}, {"a": ONE, "b": 1})],
}
"""The values that one cell takes."""
OPERANDS = [
    *("a", "b", "c", 0, 1, None, EMPTY, ONE, BOTH, ("a", 1), ("a", ONE)),
    *({1, 3}, [1, 1], {"a": 1}, {"a": ONE, "c": 0}, Map({"a": 1}), Map({"a": 1}, default=0)),
]
ARGUMENTS = [(), *product(OPERANDS), *product(["a", "c", ONE], OPERANDS)]
TYPES = (frozenset, set, Set, Map, dict, Mapping, KeysView, ValuesView, ItemsView, Reversible)
UNARY = [
    *(len, bool, str, repr, format, copy.copy, dict, set, frozenset),
    lambda value: sorted(value, key=order_key),
    lambda value: list(reversed(value)),
    lambda value: [isinstance(value, kind) for kind in TYPES],
    lambda value: isinstance(value, ValuesView) or hash(value),  # which is hashed by identity
]
BINARY = [
    getattr(operator, name)
    for name in ["eq", "ne", "lt", "le", "gt", "ge", "or_", "and_", "sub", "xor", "contains", "getitem"]
]


class Cell(Reader):
    """A cell that has had all values of a family, and now holds one of them."""

    def __init__(self, family, value):
        self._elements = sorted({one for member in family for one in elements_of(member)}, key=order_key)
        self._present = elements_of(value)
        parts = ElementParts({element: part for part, element in enumerate(self._elements)})
        self.view = view_of(self, 0, marker_of(value), parts, is_lazy=True)

    def is_present(self, part):
        return self._elements[part] in self._present

    def element_of(self, part):
        return self._elements[part]


def plain(value):
    """Return a result with real values in place of views, and its class."""
    kind = value.__class__
    if type(value) is MapView:
        value = join_map(value._elements, value.default)
    elif type(value) is SetView:
        value = frozenset(value)
    elif type(value) is EntriesView or isinstance(value, (KeysView, ValuesView, ItemsView)):
        value = [plain(item) for item in value]
    return kind, value


def outcome(operation, value):
    try:
        return plain(operation(value))
    except (TypeError, ValueError, LookupError, AttributeError) as error:
        return type(error)


def operations(value):
    """Yield everything that a model can do with a value, each with a description."""
    yield from ((function, function) for function in UNARY)
    for function, operand in product(BINARY, OPERANDS):
        yield (function, operand), lambda one, function=function, operand=operand: function(one, operand)
        yield (operand, function), lambda one, function=function, operand=operand: function(operand, one)
    for name in (name for name in dir(value) if not name.startswith("_")):
        if not callable(getattr(value, name)):
            yield name, operator.attrgetter(name)
            continue
        for arguments in ARGUMENTS:
            yield (name, arguments), operator.methodcaller(name, *arguments)


def differences(view, value):
    """Return the operations whose results differ, and the number that the view did not refuse."""
    found, supported = [], 0
    for description, operation in operations(value):
        try:
            result = outcome(operation, view)
        except NeedsWholeValues:
            continue
        supported += 1
        if result != (expected := outcome(operation, value)):
            found.append((value, description, result, expected))
    return found, supported


@pytest.mark.parametrize("family", FAMILIES.values(), ids=FAMILIES)
def test_each_operation_on_a_split_value_and_on_what_is_derived_from_it(family):
    derived = [operator.methodcaller("union", {2, 4}), operator.methodcaller("difference", ONE)]
    if isinstance(family[0], Map):
        calls = [("keys",), ("values",), ("items",), ("put", "b", ONE), ("without", "a")]
        derived = [operator.methodcaller(*call) for call in calls]
    for value, derive in product(family, [lambda value: value, *derived]):
        found, supported = differences(derive(Cell(family, value).view), derive(value))
        assert found == []
        assert supported > 10
