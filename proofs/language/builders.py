"""Functions that build formulas: conjunction, disjunction, implication and quantifiers."""

from collections.abc import Callable
from typing import Any

from attrs import frozen

from everyway.inspection.type_hints import signature_of
from everyway.support.errors import ModelError

from .syntax import (
    FALSE,
    TRUE,
    And,
    Atom,
    Exists,
    ForAll,
    Formula,
    Implies,
    Or,
    Relation,
    Sort,
    operands,
    require_formula,
)


def all_of(*parts: Formula) -> Formula:
    """Return the conjunction of the formulas, or ``TRUE`` if there are none."""
    flat = [part for whole in parts for part in operands(require_formula(whole), And)]
    return flat[0] if len(flat) == 1 else And(tuple(flat)) if flat else TRUE


def any_of(*parts: Formula) -> Formula:
    """Return the disjunction of the formulas, or ``FALSE`` if there are none."""
    flat = [part for whole in parts for part in operands(require_formula(whole), Or)]
    return flat[0] if len(flat) == 1 else Or(tuple(flat)) if flat else FALSE


def never(*parts: Formula) -> Formula:
    """Return the formula "not all of these hold at once"."""
    return ~all_of(*parts)


@frozen(eq=False)
class Premise:
    """The left side of an implication, which ``then`` completes."""

    formula: Formula

    def then(self, *conclusions: Formula) -> Formula:
        """Return the implication from the premise to the conjunction of the conclusions."""
        return Implies(self.formula, all_of(*conclusions))


def given(*premises: Formula) -> Premise:
    """Begin an implication: ``given(a, b).then(c)`` means that a and b together imply c."""
    return Premise(all_of(*premises))


def for_all(*sorts_and_body: Any) -> Formula:
    """Return a universally quantified formula, as in ``for_all(Ballot, Value, lambda b, v: ...)``."""
    return ForAll(*_bound(sorts_and_body))


def exists(*sorts_and_body: Any) -> Formula:
    """Return an existentially quantified formula, as in ``exists(Acceptor, lambda a: ...)``."""
    return Exists(*_bound(sorts_and_body))


def empty(*relations: Relation) -> Formula:
    """Return the formula "these relations are empty", which is the usual initial condition."""
    found = []
    for relation in relations:
        variables = variables_for(relation.sorts)
        body: Formula = ~Atom(relation, variables)
        found.append(ForAll(variables, body) if variables else body)
    return all_of(*found)


def variables_for(sorts: tuple[type[Sort], ...]) -> tuple[Sort, ...]:
    """Return a new variable for each sort, named after it."""
    return tuple(
        kind(kind.initial() + (str(place) if sorts.count(kind) > 1 else ""))
        for place, kind in enumerate(sorts, 1)
    )


def _bound(sorts_and_body: tuple[Any, ...]) -> tuple[tuple[Sort, ...], Formula]:
    *sorts, body = sorts_and_body
    if not callable(body) or isinstance(body, type) or not sorts:
        raise ModelError("a quantifier needs sorts and then a function of as many variables, as in "
                         "exists(Acceptor, lambda a: self.member(a, q)).")  # fmt: skip
    return bound(tuple(sorts), body)


def bound(sorts: tuple[type[Sort], ...], body: Callable[..., Formula]) -> tuple[tuple[Sort, ...], Formula]:
    """Call ``body`` with fresh variables, named after its parameters. Return the variables and the formula.

    Raises ``ModelError`` if it does not take one parameter for each sort, or does not return a formula.
    """
    names = list(signature_of(body).parameters)
    if len(names) != len(sorts):
        listed = ", ".join(kind.word() for kind in sorts)
        raise ModelError(
            f"the function must take one variable for each sort ({listed}), but takes {len(names)}."
        )
    variables = tuple(kind(name) for kind, name in zip(sorts, names, strict=True))
    return variables, require_formula(body(*variables))
