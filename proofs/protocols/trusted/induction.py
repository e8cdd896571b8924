"""The final check: a set of formulas holds initially and is preserved by every action, for sorts of any size."""

from __future__ import annotations

import itertools
from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any

from . import terms
from .cells import Action, TransitionSystem
from .smt import Query, Solver
from .terms import Term

Terms = list[Term]
MAX_INSTANCES = 400
_QUICK, _THOROUGH = 200_000, 2_000_000
"""The limits on z3's work in the first attempts at a query, and in those with more facts about counting."""


class Induction:
    """Checks invariants of one system. ``on_query`` gets the title and the SMT-LIB text of each refuted query."""

    def __init__(self, system: TransitionSystem, solver: Solver, on_query: Any, effort: float) -> None:
        self._efforts = [_QUICK, _QUICK, *[max(int(_THOROUGH * effort), _QUICK)] * 2]
        self._system, self._solver, self._on_query = system, solver, on_query
        self.satisfied = ""  # the query of the last failure, if z3 has satisfied it
        self._proved: dict[tuple[Term, Action | None], set[Term]] = {}  # with the premises that sufficed

    def failure(self, invariant: Mapping[Term, Sequence[Term]]) -> tuple[Term, Action | None] | None:
        """Return a key that may be false after an action or initially, if any. Each value suggests premises."""
        for formula, action in itertools.product(invariant, (None, *self._system.actions)):
            is_known = self._proved.get((formula, action), {terms.maybe("")}) <= invariant.keys()
            if is_known or (action is not None and formula.symbols.isdisjoint(action.updates)):
                continue
            near = list(dict.fromkeys([formula, *(one for one in invariant[formula] if one in invariant)]))
            options = [near, list(invariant)][: 1 + (len(near) < len(invariant))]
            used = self._sufficient(options if action else [list(self._system.initial)], formula, action)
            if used is None:
                return formula, action
            self._proved[formula, action] = set(used if action else ())
        return None

    def _sufficient(self, options: list[Terms], formula: Term, action: Action | None) -> Terms | None:
        """Return one of several lists of premises from which a closed formula follows after an action."""
        witnesses: list[Term] = list(action.variables if action else ())
        focus = [_named(witnesses, ~terms.for_all(formula.free, formula))]
        if action is not None:
            focus = [_named(witnesses, one) for one in (self._system.after(focus[0], action), action.guard)]
        self.satisfied, strongest = "", options[-1]
        for attempt, effort in enumerate(self._efforts):
            is_thorough = attempt > 1
            for premises in list(options):
                known = [_instances(witnesses, one) for one in (*self._system.facts, *premises)]
                query = Query(focus, known, is_thorough=is_thorough).text
                if is_refuted := self._solver.refutes(query, effort, attempt):
                    self._on_query(f"preserved by {action.name}" if action else "holds initially", query)
                    return premises
                self.satisfied = query if is_refuted is False and premises is strongest else self.satisfied
                if is_refuted is False and (is_thorough or "|.count" not in query):
                    options.remove(premises)
        return None


def _named(witnesses: list[Term], formula: Term, is_positive: bool = True) -> Term:
    """Replace the outermost existential variables by new free ones. This preserves satisfiability."""
    if formula.op in ("and", "or", "not"):
        return terms.rewrite(formula, partial(_named, witnesses), is_positive)
    if formula.op != "exists" or not is_positive:
        return formula
    names = {x: terms.variable(f"k{k}", x.sort) for k, x in enumerate(formula.args[:-1], len(witnesses))}
    witnesses += names.values()
    return _named(witnesses, terms.substitute(formula.args[-1], names))


def _instances(witnesses: list[Term], formula: Term, is_positive: bool = True) -> Term:
    """Return a consequence of a formula, in which universal variables that occur in counts take only these values."""
    counted = {v for one in terms.subterms(formula) if one.op == "count" for v in one.free}
    if counted and formula.op in ("and", "or", "not"):
        return terms.rewrite(formula, partial(_instances, witnesses), is_positive)
    if not counted or formula.op != "exists" or is_positive:
        return formula
    chosen = [one for one in formula.args[:-1] if one in counted]
    choices = itertools.product(*([one for one in witnesses if one.sort == v.sort] for v in chosen))
    bodies = (terms.substitute(formula.args[-1], dict(zip(chosen, one, strict=True))) for one in choices)
    found = (_instances(witnesses, one, False) for one in itertools.islice(bodies, MAX_INSTANCES))
    return terms.disj(*(terms.exists(formula.args[:-1], one) for one in found))
