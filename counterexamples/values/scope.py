"""The variables of a predicate, and the values that its expressions would have in other states of a run."""

import ast
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache, partial
from types import CodeType
from typing import Any

from attrs import frozen

from everyway.language.node import Node
from everyway.language.shared import State
from everyway.language.world import World

Origin = Callable[[Any], Any]
"""Returns the value that a variable would have in another state."""


class UnknownValue(Exception):
    """The value of a variable in another state cannot be determined."""


@frozen(eq=False)
class Scope:
    """The values of variables, and the origins of those that are computed from the state."""

    values: Mapping[str, Any]
    origins: Mapping[str, Origin]

    def evaluate(self, expression: ast.expr) -> Any:
        """Return the value of an expression."""
        code, names = _compile(ast.unparse(expression))
        return eval(code, {name: self.values[name] for name in names if name in self.values})

    def origin(self, expression: ast.expr) -> Origin | None:
        """Return a function that evaluates an expression in another state; None if it does not depend on the state."""
        code, names = _compile(ast.unparse(self._with_fixed_nodes(expression)))
        values = {name: self.values[name] for name in names if name in self.values}
        origins = {name: origin for name in values if (origin := self._origin_of(name))}
        if not origins:
            return None
        return lambda state: eval(code, values | {name: origin(state) for name, origin in origins.items()})

    def _with_fixed_nodes(self, expression: ast.expr) -> ast.expr:
        """Replace each ``world[node.leader]`` by the node that it is now, so that other states yield the same node."""
        if not any(isinstance(one, ast.Subscript) for one in ast.walk(expression)):
            return expression
        copy = ast.parse(ast.unparse(expression), mode="eval").body
        bound = set(stored_names(copy))
        for one in ast.walk(copy):
            match one:
                case ast.Subscript(value=ast.Name(id=name), slice=key) if isinstance(
                    self.values.get(name), World
                ):
                    if not any(isinstance(part, ast.Name) and part.id in bound for part in ast.walk(key)):
                        with suppress(Exception):  # a condition may guard it
                            one.slice = ast.Constant(str(self.evaluate(one).id))
        return copy

    def _origin_of(self, name: str) -> Origin | None:
        value = self.values[name]
        if isinstance(value, Node) and value.id:
            return lambda state: state[value.id]
        return same_state if isinstance(value, (World, State)) else self.origins.get(name)

    def with_origins(self, origins: Mapping[str, Origin | None]) -> Scope:
        """Return a scope with these origins; None marks a variable as independent of the state."""
        merged = {**self.origins, **origins}
        return Scope(self.values, {name: origin for name, origin in merged.items() if origin})

    def assigned(self, target: ast.expr, value: ast.expr) -> Scope:
        """Return a scope in which the variables of ``target`` are computed from the expression ``value``."""
        once = [ast.comprehension(target, ast.List([value], ast.Load()), [], 0)]
        return self.with_origins(
            {
                name: self.origin(ast.Subscript(ast.ListComp(ast.Name(name), once), ast.Constant(0)))
                for name in stored_names(target)
            }
        )

    def iterated(self, target: ast.expr, items: ast.expr) -> Scope:
        """Return a scope in which the loop variables of ``target`` exist only in states where ``items`` yields them."""
        names = [name for name in stored_names(target) if name in self.values]
        row = ast.Tuple([ast.Name(name) for name in names], ast.Load())
        rows = self.origin(ast.ListComp(row, [ast.comprehension(target, items, [], 0)]))
        if rows is None:
            return self.with_origins(dict.fromkeys(names))

        def value_in(name: str, state: Any) -> Any:
            if self.evaluate(row) not in rows(state):
                raise LookupError(name)
            return self.values[name]

        # Beside a node, which is looked up by its id, an index or a key stays the same.
        has_node = any(isinstance(self.values[name], Node) for name in names)
        return self.with_origins({name: None if has_node else partial(value_in, name) for name in names})

    def iterations(self, generators: Sequence[ast.comprehension]) -> list[Scope]:
        """Return the scope of each iteration of a comprehension."""
        if not generators:
            return [self]
        first, names = generators[0], stored_names(generators[0].target)
        row = ast.Tuple([ast.Name(name) for name in names], ast.Load())
        scopes = []
        for values in self.evaluate(ast.ListComp(row, [first])):
            inner = Scope({**self.values, **dict(zip(names, values, strict=True))}, self.origins)
            scopes += inner.iterated(first.target, first.iter).iterations(generators[1:])
        return scopes


def same_state(state: Any) -> Any:
    """The origin of a variable that holds the state itself."""
    return state


def stored_names(tree: ast.AST) -> list[str]:
    """Return the name of the variable of each assignment within a syntax tree."""
    names = (node for node in ast.walk(tree) if isinstance(node, ast.Name))
    return [node.id for node in names if isinstance(getattr(node, "ctx", None), ast.Store)]


@lru_cache(maxsize=1 << 10)
def _compile(source: str) -> tuple[CodeType, frozenset[str]]:
    """Return the code of an expression, and its free variables."""
    tree = ast.parse(source, mode="eval")
    names = {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}
    return compile(tree, "<predicate>", "eval"), frozenset(names - set(stored_names(tree)))
