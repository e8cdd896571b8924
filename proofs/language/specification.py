"""Specifications: first-order transition systems with their lemmas and goals, as plain values."""

from typing import Any

from attrs import frozen

from .step import Step
from .syntax import ForAll, Formula, Function, Relation, Sort


@frozen(eq=False)
class Conjunct:
    """A named closed formula: an axiom, a part of the initial condition, a lemma or a goal."""

    name: str
    """As on the command line, e.g. "one-value-per-ballot"."""
    formula: Formula
    about: str = ""
    """A description in one sentence, from the method's docstring."""

    @property
    def variables(self) -> tuple[Sort, ...]:
        """The variables of the outermost universal quantifier, if there is one."""
        return self.formula.variables if isinstance(self.formula, ForAll) else ()

    @property
    def body(self) -> Formula:
        """The formula without its outermost universal quantifier."""
        return self.formula.body if isinstance(self.formula, ForAll) else self.formula


@frozen(eq=False)
class Action:
    """A named step with parameters. It can be taken with any values of the parameters that satisfy its guard."""

    name: str
    """As on the command line, e.g. "decide-to-commit"."""
    parameters: tuple[Sort, ...]
    step: Step
    about: str = ""


@frozen(eq=False)
class Derived:
    """A relation that is defined by a formula."""

    name: str
    variables: tuple[Sort, ...]
    formula: Formula


@frozen(eq=False)
class Specification:
    """A first-order transition system, with lemmas that should be inductive and goals that should follow from them."""

    name: str
    sorts: tuple[type[Sort], ...]
    relations: tuple[Relation, ...]
    functions: tuple[Function[Any], ...]
    derived: tuple[Derived, ...]
    axioms: tuple[Conjunct, ...]
    initial: tuple[Conjunct, ...]
    actions: tuple[Action, ...]
    lemmas: tuple[Conjunct, ...]
    goals: tuple[Conjunct, ...]

    @property
    def counted(self) -> tuple[type[Sort], ...]:
        """The sorts that are not auxiliary. Reports list them after "for any number of"."""
        return tuple(kind for kind in self.sorts if not kind.is_auxiliary)
