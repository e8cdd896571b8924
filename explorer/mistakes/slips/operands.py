"""What is known about the values of an expression: those that it had, and whether it can have other kinds."""

import ast
import inspect
from collections.abc import Iterable, Iterator, Mapping, Set, ValuesView
from functools import lru_cache
from types import FunctionType, NoneType
from typing import Any

from attrs import frozen

from everyway.inspection.source import Definition, definition_of
from everyway.language.message import Envelope
from everyway.language.shared import State
from everyway.language.variables import Cells
from everyway.language.world import World

from .expressions import UNRESOLVED, Comprehension, resolve
from .instrumentation import Record, Site, namespaces
from .kinds import STRUCTURAL, Kind, annotation_of, classes_in, item_classes_in, kind_of
from .stored import Slot

MAX_INDIRECTIONS = 6
"""How many variables, calls and comprehensions are followed to the origin of a collection."""
MAX_RANGE_LENGTH = 1_000
"""The items of a longer range are not listed. It may stand for a type, as in ``term in range(2**64)``."""
_OF_FIXED_TYPE = ast.Compare | ast.JoinedStr | ast.Lambda | ast.Tuple | ast.List | ast.Set | ast.Dict
_BUILTINS_OF_FIXED_TYPE = (len, sum, sorted, any, all, isinstance)
_COLLECTIONS = (tuple, list, Set, Mapping, ValuesView, range, World)


@frozen
class Operand:
    """The values of an expression, or of the items of one."""

    values: list[Any]
    """The values that it had, without the ``...`` of a result that is not there yet."""
    declared: tuple[type, ...] = ()
    """The classes that its annotation allows, if it is a field."""
    is_fixed: bool = False
    """Whether the form of the expression rules out values of other kinds."""
    is_constant: bool = False
    """Whether it is a literal or a global name."""
    is_argument: bool = False
    """Whether it is a name whose value the function gets from its caller, or from the function around it."""
    slots: tuple[Slot, ...] = ()
    """The fields or the shared variable that it reads."""

    @classmethod
    def constant(cls, value: Any) -> Operand:
        """Return the operand for a literal or a global name."""
        return cls([value], is_fixed=True, is_constant=True)

    @property
    def is_variable(self) -> bool:
        """Whether it is a shared variable, so that all its values were stored by the model."""
        return any(owner is None for owner, _ in self.slots)

    @property
    def classes(self) -> list[type]:
        """The classes that it had or may have."""
        return list(dict.fromkeys([*map(type, self.values), *self.declared]))

    @property
    def kinds(self) -> set[Kind]:
        """The kinds that it had or may have."""
        return set(map(kind_of, self.classes))

    @property
    def is_structural(self) -> bool:
        """Whether its values are no data, but nodes, envelopes, functions or the like."""
        kinds = self.kinds - {NoneType}
        return bool(kinds) and kinds <= STRUCTURAL


class Operands:
    """Describes the expressions of one function by their recorded values and their source."""

    def __init__(self, record: Record, site: Site) -> None:
        self._record, self._function, self._names = record, site.function, namespaces[site.file]

    def of(self, node: ast.expr) -> Operand:
        """Return what is known about the values of an expression."""
        declared = [one for annotation in self._annotations(node) for one in classes_in(annotation)]
        return Operand(
            self._values(node),
            () if object in declared else tuple(declared),
            is_fixed=self._is_fixed(node),
            is_constant=self._is_constant(node),
            is_argument=isinstance(node, ast.Name) and node.id not in _assigned_names(self._function),
            slots=self._slots(node),
        )

    def items_of(self, node: ast.expr) -> Operand:
        """Return what is known about the items of an expression; nothing unless it is a collection or an iterator."""
        if not self.are_all(node, (*_COLLECTIONS, Iterator, NoneType)):
            return Operand([])
        if any(isinstance(one, range) and one[MAX_RANGE_LENGTH:] for one in self._values(node)):
            return Operand([])
        items = [item for one in self._values(node) if isinstance(one, _COLLECTIONS) for item in one]
        declared = [one for annotation in self._annotations(node) for one in item_classes_in(annotation)]
        is_constant = self._is_constant(node)
        match node:
            case ast.Call(ast.Attribute(owner, "in_flight")) if self.are_all(owner, World):
                declared = [Envelope]
            case ast.Tuple(parts) | ast.List(parts) | ast.Set(parts):
                is_constant = all(self.resolve(one) is not UNRESOLVED for one in parts)
        values = _distinct([*items, *self._record.drawn.get(node, ())])
        return Operand(
            values,
            () if object in declared else tuple(declared),
            is_fixed=is_constant or self.are_all(node, Cells),
            is_constant=is_constant,
        )

    def variable_behind(self, node: ast.expr) -> ast.expr | None:
        """Return the variable with one value per key whose keys a loop variable takes; None for other expressions."""
        if not isinstance(node, ast.Name):
            return None
        inner = [one for one in ast.walk(self._function) if isinstance(one, ast.For | Comprehension)]
        for loop in reversed([one for one in inner if node in ast.walk(one)]):  # the innermost first
            clauses: list[Any] = [loop] if isinstance(loop, ast.For) else loop.generators
            for clause in clauses:
                if any(getattr(one, "id", "") == node.id for one in ast.walk(clause.target)):
                    is_key = isinstance(clause.target, ast.Name) and self.are_all(clause.iter, Cells)
                    return clause.iter if is_key else None
        return None

    def is_never_empty(self, node: ast.expr) -> bool:
        """Return whether the form of an expression shows that its length is the same in every state.

        Such a collection is never empty, if it was not in the sample.
        """
        return self._has_fixed_length(node, self._function, self._names, MAX_INDIRECTIONS)

    def _has_fixed_length(
        self, node: ast.expr, function: ast.AST, names: Mapping[str, Any], depth: int
    ) -> bool:
        if self.are_all(node, (World, Cells)) or isinstance(resolve(node, names), (tuple, list, Set, range)):
            return True
        if depth == 0:
            return False
        sources: list[ast.expr] = []
        match node:
            case ast.Tuple(items) | ast.List(items):
                return ast.Starred not in map(type, items)
            case ast.Call(ast.Attribute(_, "nodes")) if not self.owners(node) or self.owners(node) == [World]:
                return True
            case ast.ListComp(_, loops) | ast.GeneratorExp(_, loops) if not any(loop.ifs for loop in loops):
                sources = [loop.iter for loop in loops]
            case ast.Call(ast.Name("list" | "tuple" | "sorted"), [items]) | ast.Call(
                ast.Attribute(items, "values" | "items" | "keys")
            ):
                sources = [items]
            case ast.Name(name):
                sources = _values_assigned_to(name, function)
            case ast.Call(called) if isinstance(callee := self._callee(node, called, names), FunctionType):
                if (definition := definition_of(callee.__code__)) is not None:
                    function, names, sources = definition, callee.__globals__, _returned_by(definition)
        return bool(sources) and all(
            self._has_fixed_length(source, function, names, depth - 1) for source in sources
        )

    def _callee(self, call: ast.expr, called: ast.expr, names: Mapping[str, Any]) -> Any:
        """Return the global function that is called, or the method if all its objects had one class."""
        if isinstance(called, ast.Attribute) and len(owners := self.owners(call)) == 1:
            return inspect.getattr_static(owners[0], called.attr, UNRESOLVED)
        return resolve(called, names)

    def are_all(self, node: ast.expr, classes: type | tuple[type, ...]) -> bool:
        """Return whether an expression was evaluated, and always to an instance of these classes."""
        found = set(map(type, self._record.values.get(node, ())))
        return bool(found) and all(issubclass(one, classes) for one in found)

    def resolve(self, node: ast.expr) -> Any:
        """Return the value of a literal or a global name, or else ``UNRESOLVED``."""
        return resolve(node, self._names)

    def _values(self, node: ast.expr) -> list[Any]:
        return _distinct(self._record.values.get(node, ()))

    def owners(self, node: ast.expr) -> list[type]:
        """Return the classes of the objects that an attribute, an item or the result of a method was taken from."""
        match node:
            case ast.Attribute(owner) | ast.Subscript(owner) | ast.Call(ast.Attribute(owner)):
                return list(dict.fromkeys(map(type, self._record.values.get(owner, ()))))
        return []

    def _slots(self, node: ast.expr) -> tuple[Slot, ...]:
        match node:
            case ast.Attribute(_, name) if not self.are_all(node, Cells):
                owners = [one for one in self.owners(node) if not (one is World and hasattr(World, name))]
                return tuple((None if one in (State, World) else one, name) for one in owners)
            case ast.Subscript(ast.Attribute(_, name) as variable) if self.are_all(variable, Cells):
                return ((None, name),)
        return ()

    def _annotations(self, node: ast.expr) -> list[Any]:
        if not isinstance(node, ast.Attribute):
            return []
        return [annotation_of(owner, node.attr) for owner in self.owners(node)]

    def _is_constant(self, node: ast.expr) -> bool:
        constant = self.resolve(node)
        if constant is UNRESOLVED or isinstance(node, (ast.Constant, ast.UnaryOp)):
            return constant is not UNRESOLVED
        return all(one is constant for one in self._values(node))  # a local variable may hide the global one

    def _is_fixed(self, node: ast.expr) -> bool:
        if isinstance(node, _OF_FIXED_TYPE | Comprehension) or self._is_constant(node):
            return True
        if isinstance(node, ast.Call):
            function = self.resolve(node.func)
            if isinstance(function, type) or any(function is one for one in _BUILTINS_OF_FIXED_TYPE):
                return True
        return isinstance(node, (ast.Call, ast.Subscript)) and self.owners(node) == [World]


@lru_cache(maxsize=256)
def _assigned_names(function: ast.AST) -> set[str]:
    return {
        one.id for one in ast.walk(function) if isinstance(one, ast.Name) and isinstance(one.ctx, ast.Store)
    }


def _values_assigned_to(name: str, function: ast.AST) -> list[ast.expr]:
    """Return the values of a local variable; none unless plain assignments alone bind it, and no method is called."""
    values = []
    for parent in ast.walk(function):
        if isinstance(parent, ast.arg) and parent.arg == name:
            return []
        for child in ast.iter_child_nodes(parent):
            if not isinstance(child, ast.Name) or child.id != name:
                continue
            if isinstance(parent, ast.Assign) and child in parent.targets:
                values.append(parent.value)
            elif not isinstance(child.ctx, ast.Load) or isinstance(parent, ast.Attribute):
                return []
    return values


def _returned_by(function: Definition) -> list[ast.expr]:
    """Return the expressions that a function returns; none if it may also return None without saying so."""
    if isinstance(function, ast.Lambda):
        return [function.body]
    if not isinstance(function.body[-1], ast.Return):
        return []
    return [node.value or ast.Constant(None) for node in ast.walk(function) if isinstance(node, ast.Return)]


def _distinct(values: Iterable[Any]) -> list[Any]:
    return [value for value in {id(one): one for one in values}.values() if value is not ...]
