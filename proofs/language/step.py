"""Steps: the guard and the updates of an action. Everything that a step does not update stays unchanged."""

from collections.abc import Callable
from typing import Any

from attrs import evolve, frozen

from everyway.support.errors import ModelError

from .builders import all_of, bound, variables_for
from .syntax import TRUE, Atom, Equal, Formula, Function, Relation, Sort


@frozen(eq=False)
class Edit:
    """An update of a relation: adds or removes the tuples that satisfy ``formula`` in the state before the step."""

    relation: Relation
    adds: bool
    """True to add the tuples, False to remove them."""
    variables: tuple[Sort, ...]
    formula: Formula


@frozen(eq=False)
class Setting:
    """An assignment to a function at some arguments. All terms are evaluated in the state before the step."""

    function: Function[Any]
    arguments: tuple[Sort, ...]
    value: Sort


@frozen(eq=False)
class Step:
    """A guard and a list of updates.

    All formulas and terms refer to the state before the step. If several updates affect a tuple, the last one wins.
    """

    guard: Formula = TRUE
    edits: tuple[Edit, ...] = ()
    settings: tuple[Setting, ...] = ()

    def when(self, *guards: Formula) -> Step:
        """Return a copy of the step with additional guards."""
        return evolve(self, guard=all_of(self.guard, *guards) if self.guard is not TRUE else all_of(*guards))

    def add(self, *atoms: Formula) -> Step:
        """Return a copy of the step that also makes these atoms true, as in ``.add(self.voted(a, b, v))``."""
        return self._pointwise(atoms, adds=True)

    def remove(self, *atoms: Formula) -> Step:
        """Return a copy of the step that also makes these atoms false."""
        return self._pointwise(atoms, adds=False)

    def add_all(self, relation: Relation, condition: Callable[..., Formula]) -> Step:
        """Return a copy of the step that also adds every tuple that satisfies the condition.

        For example ``.add_all(self.left, lambda x, c: (x == a) & (c < b))``.
        """
        return self._bulk(relation, condition, adds=True)

    def remove_all(self, relation: Relation, condition: Callable[..., Formula] | None = None) -> Step:
        """Return a copy of the step that also removes every tuple that satisfies the condition; by default all."""
        if condition is None:
            return evolve(
                self,
                edits=(*self.edits, Edit(_mutable(relation), False, variables_for(relation.sorts), TRUE)),
            )
        return self._bulk(relation, condition, adds=False)

    def set(self, term: Sort, value: Sort) -> Step:
        """Return a copy of the step that also assigns to a function, as in ``.set(self.term(s), t)``."""
        if not isinstance(term, Sort) or term.function is None:
            raise ModelError(
                f"set() needs a function application, as in .set(self.term(s), t), not {term!r}."
            )
        return evolve(
            self,
            settings=(
                *self.settings,
                Setting(_mutable(term.function), term.arguments, term._require_same_sort(value)),
            ),
        )

    def _pointwise(self, atoms: tuple[Formula, ...], *, adds: bool) -> Step:
        edits = list(self.edits)
        for atom in atoms:
            if not isinstance(atom, Atom):
                raise ModelError(
                    f"add() and remove() need an applied relation, as in self.voted(a, b, v), not '{atom}'."
                )
            variables = variables_for(atom.relation.sorts)
            same = [
                Equal(variable, argument)
                for variable, argument in zip(variables, atom.arguments, strict=True)
            ]
            edits.append(Edit(_mutable(atom.relation), adds, variables, all_of(*same)))
        return evolve(self, edits=tuple(edits))

    def _bulk(self, relation: Relation, condition: Callable[..., Formula], *, adds: bool) -> Step:
        variables, formula = bound(_mutable(relation).sorts, condition)
        return evolve(self, edits=(*self.edits, Edit(relation, adds, variables, formula)))


def when(*guards: Formula) -> Step:
    """Begin a step that is enabled when all guards hold. ``when()`` is always enabled."""
    return Step().when(*guards)


def _mutable(symbol: Any) -> Any:
    if not isinstance(symbol, (Relation, Function)):
        raise ModelError(f"a step changes relations and functions, not {symbol!r}.")
    if symbol.is_fixed:
        raise ModelError(f"{symbol!r} is fixed: no action can change it.")
    return symbol
