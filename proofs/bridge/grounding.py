"""Grounding: applies a theory's actions to many finite structures at once.

Each action is evaluated once for every choice of elements for its parameters. Its effect is then deterministic, so
comparing columns (``evaluation.py``) shows whether it leads from one structure to another.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import product

from attrs import field, frozen

from everyway.proofs.language.builders import all_of
from everyway.proofs.language.specification import Action, Specification
from everyway.proofs.language.syntax import Sort

from .action_instance import ActionInstance
from .evaluation import Column, CompiledFormula, Element, Elements, Structures, TermValues, compile_formula

Values = tuple[Element, ...]
Same = Mapping[str, Column]
"""For each relation and function, the structures in which a step leaves it unchanged."""


@frozen(eq=False)
class CompiledEdit:
    """A compiled edit of a relation."""

    relation: str
    adds: bool
    tuples: Sequence[Values]
    touched: CompiledFormula
    """Whether the edit applies to a tuple. Takes the action's parameters, then the tuple."""


@frozen(eq=False)
class CompiledAssignment:
    """A compiled assignment to a function."""

    function: str
    tuples: Sequence[Values]
    values: Sequence[Element]
    is_argument: CompiledFormula
    """Whether the assignment applies to some arguments. Takes the action's parameters, then those arguments."""
    is_value: CompiledFormula
    """Whether an element is the assigned value. Takes the action's parameters, then the element."""


@frozen(eq=False)
class GroundAction:
    """A compiled action."""

    action: Action
    choices: Sequence[Values]
    """All choices of elements for its parameters."""
    guard: CompiledFormula
    edits: Sequence[CompiledEdit]
    settings: Sequence[CompiledAssignment]
    touches: frozenset[str] = field(init=False)
    """The relations and functions that it may change."""

    @touches.default
    def _touches(self) -> frozenset[str]:
        return frozenset([edit.relation for edit in self.edits] + [one.function for one in self.settings])

    def changed(
        self, before: Structures, values: Values
    ) -> tuple[dict[str, Mapping[Values, Column]], dict[str, Mapping[Values, TermValues]]]:
        """Return the new values of the relations and functions that the action writes."""
        relations: dict[str, Mapping[Values, Column]] = {}
        for edit in self.edits:
            now = dict(relations.get(edit.relation, before.relations[edit.relation]))
            for key in edit.tuples:
                touched = edit.touched(before, *values, *key)
                if touched:
                    held = now.get(key, 0)
                    now[key] = held | touched if edit.adds else held & ~touched
            relations[edit.relation] = now
        functions: dict[str, Mapping[Values, TermValues]] = {}
        for one in self.settings:
            new = dict(functions.get(one.function, before.functions[one.function]))
            for key in one.tuples:
                where = one.is_argument(before, *values, *key)
                if where:
                    kept = {element: column & ~where for element, column in new[key].items()}
                    for element in one.values:
                        kept[element] = kept.get(element, 0) | where & one.is_value(before, *values, element)
                    new[key] = {element: column for element, column in kept.items() if column}
            functions[one.function] = new
        return relations, functions


class Grounding:
    """A specification, compiled for finite sorts.

    Args:
        specification: the theory.
        elements: the elements of each of its sorts.

    Raises ``UsageError`` if a sort has no elements.
    """

    def __init__(self, specification: Specification, elements: Elements) -> None:
        self.elements = elements
        self.actions = {action.name: self._grounded(action) for action in specification.actions}
        self.varying = [symbol.name for symbol in specification.relations if not symbol.is_fixed]
        self.functions = [symbol.name for symbol in specification.functions if not symbol.is_fixed]

    def tuples(self, sorts: Sequence[type[Sort]]) -> list[Values]:
        """Return the Cartesian product of the sorts' elements."""
        return list(product(*(self.elements[kind] for kind in sorts)))

    def _grounded(self, action: Action) -> GroundAction:
        given = action.parameters
        edits = [
            CompiledEdit(
                edit.relation.name,
                edit.adds,
                self.tuples(edit.relation.sorts),
                compile_formula(edit.formula, self.elements, [*given, *edit.variables]),
            )
            for edit in action.step.edits
        ]
        settings = []
        for setting in action.step.settings:
            variables = [kind(f"argument {k}") for k, kind in enumerate(setting.function.sorts)]
            value = setting.function.to("value")
            same = [one == other for one, other in zip(variables, setting.arguments, strict=True)]
            settings.append(
                CompiledAssignment(
                    setting.function.name,
                    self.tuples(setting.function.sorts),
                    list(self.elements[setting.function.to]),
                    compile_formula(all_of(*same), self.elements, [*given, *variables]),
                    compile_formula(value == setting.value, self.elements, [*given, value]),
                )
            )
        return GroundAction(
            action,
            self.tuples([type(parameter) for parameter in given]),
            compile_formula(action.step.guard, self.elements, given),
            edits,
            settings,
        )

    def same(self, before: Structures, after: Structures) -> Same:
        """Return, for each mutable relation and function, the structures in which both sides agree on it."""
        found = {name: _same_relation(before, after, name) for name in self.varying}
        return found | {name: _same_function(before, after, name) for name in self.functions}

    def taken(
        self,
        before: Structures,
        after: Structures,
        names: Sequence[str],
        same: Same | None = None,
        alive: Column | None = None,
    ) -> Iterator[tuple[tuple[ActionInstance, ...], Column]]:
        """Yield the instances of an action sequence, each with the pairs of structures that it connects.

        Args:
            before: the structures before the step.
            after: the structures after the step, in the same order.
            names: the actions to apply in order, usually only one.
            same: the result of ``self.same(before, after)``, if already computed.
            alive: the pairs to consider; by default all.
        """
        known = self.same(before, after) if same is None else same
        everywhere = before.everywhere if alive is None else alive
        first, rest = self.actions[names[0]], names[1:]
        for values in first.choices:
            where = everywhere & first.guard(before, *values)
            if not where:
                continue
            if not rest:
                where = self._produces(first, values, before, after, known, where)
                if where:
                    yield (ActionInstance(first.action.name, values),), where
                continue
            touched = frozenset().union(*(self.actions[name].touches for name in names))
            for name, column in known.items():
                if name not in touched:
                    where &= column
            if not where:
                continue
            middle, between = self.after(first, values, before, after, known)
            for moves, column in self.taken(middle, after, rest, between, where):
                yield (ActionInstance(first.action.name, values), *moves), column

    def after(
        self, action: GroundAction, values: Values, before: Structures, after: Structures, same: Same
    ) -> tuple[Structures, Same]:
        """Apply an action. Return the resulting structures, and where each symbol in them agrees with ``after``."""
        relations, functions = action.changed(before, values)
        middle = Structures(before.size, {**before.relations, **relations}, {**before.functions, **functions})
        between = dict(same)
        between |= {name: _same_relation(middle, after, name) for name in relations}
        between |= {name: _same_function(middle, after, name) for name in functions}
        return middle, between

    def _produces(
        self,
        action: GroundAction,
        values: Values,
        before: Structures,
        after: Structures,
        same: Same,
        where: Column,
    ) -> Column:
        """Narrow ``where``, in which the guard holds, to the pairs in which the action produces exactly ``after``."""
        for name, column in same.items():
            if name not in action.touches:
                where &= column
                if not where:
                    return 0
        relations, functions = action.changed(before, values)
        for name, now in relations.items():
            then = after.relations[name]
            for key in {*now, *then}:
                where &= ~(now.get(key, 0) ^ then.get(key, 0))
                if not where:
                    return 0
        for name, of in functions.items():
            for key, spread in of.items():
                where &= _equal_values(spread, after.functions[name][key])
        return where


def _same_relation(before: Structures, after: Structures, name: str) -> Column:
    was, now, found = before.relations[name], after.relations[name], before.everywhere
    for key in {*was, *now}:
        found &= ~(was.get(key, 0) ^ now.get(key, 0))
    return found


def _same_function(before: Structures, after: Structures, name: str) -> Column:
    was, now, found = before.functions[name], after.functions[name], before.everywhere
    for key, spread in was.items():
        found &= _equal_values(spread, now[key])
    return found


def _equal_values(one: TermValues, other: TermValues) -> Column:
    found = 0
    for element, column in one.items():
        found |= column & other.get(element, 0)
    return found
