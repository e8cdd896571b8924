"""The goal that a counterexample to liveness misses, and the words for what never happens."""

from collections.abc import Sequence
from enum import Enum, auto
from typing import Any

from attrs import frozen

from everyway.inspection.source import function_name
from everyway.invariants.machinery.fair_runs import deciding_atoms
from everyway.invariants.machinery.property import Predicate, Property, PropertyKind
from everyway.invariants.machinery.state_constraint import stated_formula
from everyway.invariants.machinery.temporal import Atom, Constant, Either, Release, Until

from .sentences import capitalized


class Demand(Enum):
    """How often a promise needs its goal."""

    ONCE = auto()
    """At least once more. Nothing else is assumed of a nested formula."""
    RECURRING = auto()
    LASTING = auto()


@frozen
class MissedGoal:
    """A predicate that is false at the end of a run, or somewhere in its loop."""

    atom: Property
    name: str
    demand: Demand = Demand.ONCE
    premise: Property | None = None
    """For ``leads_to``: the predicate after which the goal is owed."""

    def is_met(self, state: Any) -> bool:
        """Return whether the goal is true in a state."""
        return self.atom.judge(state) is None

    def is_met_or_excused(self, state: Any) -> bool:
        """Return whether the goal is true in a state, or its premise is false."""
        return self.is_met(state) or (self.premise is not None and self.premise.judge(state) is not None)

    @property
    def quoted(self) -> str:
        """Its name at the start of a sentence. The source of a lambda keeps its spelling."""
        is_prose = self.name.replace(" ", "").replace("-", "").isalnum()
        return f"“{capitalized(self.name) if is_prose else self.name}”"

    def describe(self, states: Sequence[Any], loop: int | None) -> str:
        """Return what never happens in a lasso, or in a trap if there is no ``loop``."""
        if loop is None:
            return f"{self.quoted} can {'no longer' if len(states) > 1 else 'never'} become true"
        last_true = max((at for at, state in enumerate(states) if self.is_met(state)), default=None)
        if last_true is None:
            return f"{self.quoted} never becomes true"
        if last_true >= loop:
            return f"{self.quoted} never stays true"
        return f"{self.quoted} never becomes true again"


def name_of_goal(prop: Property, goal: Predicate) -> str:
    """Return the name of a temporal promise that has only one predicate, or else the name or source of its goal."""
    is_only_atom = len(list(stated_formula(prop).atoms())) == 1
    return prop.name if is_only_atom else function_name(goal) or prop.name


def missed_goal(prop: Property, states: Sequence[Any], loop: int | None) -> MissedGoal | None:
    """Return the goal that a counterexample misses; None if the violation is of another kind."""
    if prop.kind is PropertyKind.RECOVERABLE:
        return MissedGoal(prop, prop.name)
    if prop.kind is not PropertyKind.TEMPORAL or loop is None:
        return None
    formula = stated_formula(prop)
    if not (atoms := deciding_atoms(formula, states, loop)):
        return None
    atom, position = atoms[-1]
    if position < loop or atom.judge(states[position]) is None:
        return None
    name = name_of_goal(prop, atom.predicate)
    match formula:
        case Until(Constant(True), Release(Constant(False), Atom())):
            return MissedGoal(atom, name, Demand.LASTING)
        case Release(Constant(False), Until(Constant(True), Atom())):
            return MissedGoal(atom, name, Demand.RECURRING)
        case Release(Constant(False), Either(Atom(premise, is_negated=True), Until(Constant(True), Atom()))):
            return MissedGoal(atom, name, Demand.RECURRING, premise)
    return MissedGoal(atom, name)
