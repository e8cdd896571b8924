"""Lays out the states of a counterexample to induction as tables, for both the terminal and the picture.

Each sort has a table, with a row for each element and a column for each relation whose first argument has that sort. A
cell holds the remaining arguments of the tuples. Relations that are empty in both states are only listed by name.
"""

from typing import Any, Literal

from attrs import frozen

from everyway.proofs.induction.blame import BlamedTuple, blame
from everyway.proofs.induction.counterexample import CounterexampleToInduction
from everyway.proofs.language.specification import Specification
from everyway.proofs.language.structure import Structure
from everyway.proofs.language.syntax import Sort

Change = Literal["", "added", "removed"]

Tuple = tuple[Any, ...]
YES = "✓"
NOTHING = "·"


@frozen
class Mark:
    """One tuple in a cell."""

    text: str
    change: Change = ""
    """Whether the step adds it, or removes it."""
    is_blamed: bool = False
    """Whether it contributes to the violation."""


@frozen
class Row:
    """An element, and a cell for each column."""

    element: str
    cells: tuple[tuple[Mark, ...], ...]


@frozen
class Table:
    """The relations and functions of a state for the elements of one sort."""

    title: str
    """The name of the sort, or "" for the table of flags and constants."""
    columns: tuple[str, ...]
    rows: tuple[Row, ...]


@frozen
class StateTables:
    """The tables of a counterexample's state, or of its states before and after the step."""

    elements: tuple[str, ...]
    """Descriptions of the elements, such as "acceptor a1", "majority q1 = {a1}" and "ballots b1 < b2"."""
    before: tuple[Table, ...]
    after: tuple[Table, ...]
    """The same tables with the marks of the state after; empty if there is no step."""
    empty: tuple[str, ...]
    """The names of the empty relations."""


def state_tables(specification: Specification, counterexample: CounterexampleToInduction) -> StateTables:
    """Return a counterexample as tables."""
    before, after = counterexample.before, counterexample.after
    blamed = _blamed(counterexample)
    sets = _set_relations(specification)
    shown = {
        relation.name
        for relation in specification.relations
        if before.relations[relation.name] or (after is not None and after.relations[relation.name])
    } - sets.keys()
    empty = [
        relation.name
        for relation in specification.relations
        if relation.name not in shown and relation.name not in sets
    ]
    if after is None:
        return StateTables(
            _elements(specification, before, sets),
            _tables(specification, before, None, shown, blamed),
            (),
            tuple(empty),
        )
    return StateTables(
        _elements(specification, before, sets),
        # The violation is in the state after the step, so no tuple before it is blamed.
        _tables(specification, before, after, shown, frozenset()),
        _tables(specification, after, before, shown, blamed, is_after=True),
        tuple(empty),
    )


def has_changes(table: Table) -> bool:
    """Return whether the step adds or removes a tuple in this table."""
    return any(mark.change for row in table.rows for cell in row.cells for mark in cell)


def _set_relations(specification: Specification) -> dict[str, type[Sort]]:
    """Return the fixed relations that define quorum membership, by name, each with the quorum's sort."""
    return {
        relation.name: relation.sorts[1]
        for relation in specification.relations
        if relation.is_fixed and len(relation.sorts) == 2 and relation.sorts[1].is_auxiliary
    }


def _elements(specification: Specification, state: Structure, sets: dict[str, type[Sort]]) -> tuple[str, ...]:
    found = []
    for kind in specification.sorts:
        elements = state.elements[kind]
        word = kind.word() if len(elements) == 1 else kind.words()
        names = [name for name, of in sets.items() if of is kind]
        if names:
            members = _in_order(state, specification, names[0])
            sets_of = [
                f"{element} = {{{', '.join(first for first, of in members if of == element)}}}"
                for element in elements
            ]
            found.append(f"{word} {', '.join(sets_of)}")
        else:
            found.append(f"{word} {(' < ' if kind.is_ordered else ', ').join(elements)}")
    return tuple(found)


def _tables(
    specification: Specification,
    state: Structure,
    other: Structure | None,
    shown: set[str],
    blamed: frozenset[BlamedTuple],
    *,
    is_after: bool = False,
) -> tuple[Table, ...]:
    change: Change = "added" if is_after else "removed"

    def mark(name: str, chosen: Tuple, text: str) -> Mark:
        is_new = other is not None and chosen not in other.relations[name]
        return Mark(text or YES, change if is_new else "", BlamedTuple(name, chosen, True) in blamed)

    def cell(name: str, element: Any, marks: tuple[Mark, ...]) -> tuple[Mark, ...]:
        """Return the marks. An empty cell gets a blamed placeholder if a missing tuple causes the violation."""
        start = () if element is None else (element,)
        is_missed = any(
            one.relation == name and not one.is_there and one.arguments[:1] == start for one in blamed
        )
        return (Mark(NOTHING, is_blamed=True),) if is_missed and not marks else marks

    def setting(name: str, arguments: Tuple) -> Mark:
        value = state.functions[name][arguments]
        is_new = other is not None and other.functions[name][arguments] != value
        return Mark(value, change if is_new else "")

    found = []
    flags = [
        relation.name for relation in specification.relations if not relation.sorts and relation.name in shown
    ]
    constants = [function.name for function in specification.functions if not function.sorts]
    if flags or constants:
        rows = [
            Row(name, (cell(name, None, tuple(mark(name, (), "") for _ in state.relations[name])),))
            for name in flags
        ]
        rows += [Row(name, ((setting(name, ()),),)) for name in constants]
        found.append(Table("", ("",), tuple(rows)))
    for kind in specification.sorts:
        relations = [
            relation.name
            for relation in specification.relations
            if relation.sorts and relation.sorts[0] is kind and relation.name in shown
        ]
        functions = [function.name for function in specification.functions if function.sorts[:1] == (kind,)]
        if not relations and not functions:
            continue
        rows = []
        for element in state.elements[kind]:
            cells = [
                cell(
                    name,
                    element,
                    tuple(
                        mark(name, chosen, " ".join(chosen[1:]))
                        for chosen in _in_order(state, specification, name)
                        if chosen[0] == element
                    ),
                )
                for name in relations
            ]
            cells += [
                tuple(
                    setting(name, arguments)
                    for arguments in sorted(state.functions[name])
                    if arguments[0] == element
                )
                for name in functions
            ]
            rows.append(Row(element, tuple(cells)))
        found.append(Table(kind.word(), (*relations, *functions), tuple(rows)))
    return tuple(found)


def _in_order(state: Structure, specification: Specification, name: str) -> list[Tuple]:
    """Return a relation's tuples in the order of the elements."""
    relation = next(relation for relation in specification.relations if relation.name == name)
    place = [state.elements[kind].index for kind in relation.sorts]
    return sorted(
        state.relations[name],
        key=lambda chosen: [find(element) for find, element in zip(place, chosen, strict=True)],
    )


def _blamed(counterexample: CounterexampleToInduction) -> frozenset[BlamedTuple]:
    """Return the tuples that cause the violation."""
    return blame(counterexample.conjunct.body, counterexample.broken, instance_values(counterexample))


def instance_values(counterexample: CounterexampleToInduction) -> dict[Sort, str]:
    """Return the values of the conjunct's variables for which it is violated."""
    elements = [element for _, element in counterexample.instance]
    return dict(zip(counterexample.conjunct.variables, elements, strict=True))
