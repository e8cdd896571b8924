"""The split encoding of shared variables: one boolean part for each element that has occurred in a cell.

The cell's own part then holds a *marker*: the empty set, or the empty map with its default. A value that cannot be
split, such as None, stays in that part, and all elements are absent.

Element parts are appended to the variable layout as further cells, whose keys contain the element. So symmetry
reduction permutes them like any other cell.
"""

from collections.abc import Callable, Hashable, Mapping, Sequence
from typing import Any

from everyway.explorer.engines.tables.transitions import TransitionTables
from everyway.explorer.renaming import rename_nodes
from everyway.language.map import Map
from everyway.language.purity.equality import difference_of
from everyway.language.shared import State
from everyway.language.variables import VariableLayout
from everyway.support.naming import order_key, shown

from .maps import ElementParts, MapView, join_map, split_map
from .views import EVERY_ELEMENT, Reader, SetView

Elements = Mapping[int, Mapping[Hashable, int]]
"""For each split cell, the part of each element."""


def elements_of(value: Any) -> frozenset[Any] | None:
    """Return the elements of a set or a map; None for any other value."""
    return value if type(value) is frozenset else split_map(value) if type(value) is Map else None


def marker_of(value: Any) -> Any:
    """Return the marker for a set, a map, or a view of one."""
    return Map(default=value.default) if isinstance(value, Map) else frozenset()


def view_of(reader: Reader, cell: int, marker: Any, parts: Mapping[Hashable, int], *, is_lazy: bool) -> Any:
    """Return the value of a split cell, given what its own part holds: a view if ``is_lazy``, else the real value."""
    if type(marker) not in (frozenset, Map) or marker:
        return marker
    if is_lazy:
        view = SetView(reader, parts, cell)
        return MapView(view, marker.default) if type(marker) is Map else view
    reader.depends_on(cell, EVERY_ELEMENT)
    reader.prefetch(parts.values())
    return _assemble(marker, parts, reader.is_present)


def _assemble(marker: Any, parts: Mapping[Hashable, int], is_present: Callable[[int], bool]) -> Any:
    elements: frozenset[Any] = frozenset(element for element, part in parts.items() if is_present(part))
    if not elements:
        return marker
    return join_map(elements, marker.default) if type(marker) is Map else elements


class SplitVariables:
    """The split cells of one model, and their element parts.

    Args:
        model: the tables, whose parts are the cells so far.
        declared: the layout that the model declares.
    """

    def __init__(self, model: TransitionTables, declared: VariableLayout) -> None:
        self._model, self.declared = model, declared
        self.layout = declared
        """The declared layout, extended by a cell for each element part."""
        self.elements: dict[int, ElementParts] = {}
        """For each split cell, the part of each element."""
        self.origins: dict[int, tuple[int, Any]] = {}
        """For each element part, its cell and its element."""
        self.generators: Sequence[Mapping[str, str]] = ()
        """Generators of the symmetry group, under which the set of element parts is kept closed."""

    def cells_of(self, variable: str) -> list[int]:
        """Return the cells of a variable."""
        places = self.declared.places[variable]
        return [places] if isinstance(places, int) else list(places.values())

    def split(self, variable: str) -> None:
        """Split all cells of a variable. Stored states are invalid afterwards."""
        cells = self.cells_of(variable)
        self.elements |= {cell: ElementParts() for cell in cells}
        for cell in cells:
            seen = {one: None for value in self._model.parts[cell].values for one in elements_of(value) or ()}
            for element in sorted(seen, key=order_key):
                self.part_of(cell, element)

    def part_of(self, cell: int, element: Hashable) -> int:
        """Return the part of an element, adding it and its images under symmetry if it is new."""
        waiting = [(cell, element)]
        for place, one in waiting:
            if one not in self.elements[place]:
                self._add(place, one)
                variable, key = self.declared.cells[place]
                for names in self.generators:
                    places = self.declared.places[variable]
                    image = places if isinstance(places, int) else places[rename_nodes(key, names)]
                    waiting.append((image, rename_nodes(one, names)))
        return self.elements[cell][element]

    def _add(self, cell: int, element: Hashable) -> None:
        name = f"{shown(element)} in {self.declared.names[cell]}"
        part = self.elements[cell][element] = self._model.part(name, False, is_optional=True)
        self._model.number(part, True)
        self.origins[part] = cell, element
        (variable, key), layout = self.declared.cells[cell], self.layout
        variable = f"elements of {variable}"
        known: Any = layout.places.get(variable, {})
        self.layout = VariableLayout(
            (*layout.cells, (variable, (key, element))),
            (*layout.names, name),
            {**layout.places, variable: {**known, (key, element): part}},
        )

    def is_exact(self, cell: int, elements: frozenset[Any]) -> bool:
        """Return whether each element is indistinguishable from any equal one that has a part, unlike 1 and True."""
        parts = self.elements[cell]
        return all(
            element not in parts or difference_of(self.origins[parts[element]][1], element) is None
            for element in elements
        )

    def encode(self, state: State) -> list[int]:
        """Return the value numbers of a state; parts that are missing at the end are 0."""
        numbers, present = [], set()
        for cell, value in enumerate(state._cells):
            elements = elements_of(value) if cell in self.elements else None
            if elements is not None and self.is_exact(cell, elements):
                present |= {self.part_of(cell, element) for element in sorted(elements, key=order_key)}
                value = marker_of(value)
            numbers.append(self._model.number(cell, value))
        return numbers + [int(part in present) for part in range(len(numbers), len(self._model.parts))]

    def decode(self, encoded: State) -> State:
        """Return the model's state for a state in the extended layout."""
        if encoded._layout is self.declared:
            return encoded
        cells = list(encoded._cells[: len(self.declared.cells)])
        for cell, parts in self.elements.items():
            cells[cell] = _assemble(cells[cell], parts, encoded._cells.__getitem__)
        return State(self.declared, tuple(cells))
