"""The final check: a set of formulas holds initially and is preserved by every action, for sorts of any size."""

from __future__ import annotations

import itertools
from collections.abc import Callable, Mapping, Sequence

from attrs import frozen

from everyway.proofs.solver import Answer

from . import terms
from .smt import Query, Solver
from .terms import FALSE, Term
from .translation import Action, TransitionSystem

MAX_INSTANCES = 400
_ATTEMPTS = ((200_000, False), (200_000, False), (2_000_000, True), (2_000_000, True))
"""The limit on z3's work in each attempt at a query, and whether more facts about counting are given."""


@frozen(eq=False)
class Failure:
    """A formula that z3 could not show to hold after an action, or initially if there is none."""

    formula: Term
    action: Action | None
    query: str = ""
    """The SMT-LIB text of the query, if z3 has satisfied it."""


class Induction:
    """Checks invariants of one system. ``on_query`` gets the title and the SMT-LIB text of each decided query."""

    def __init__(
        self, system: TransitionSystem, solver: Solver, on_query: Callable[[str, str], None]
    ) -> None:
        self._system, self._solver, self._on_query = system, solver, on_query
        self._satisfied = ""
        self._proved: dict[tuple[Term, Action | None], set[Term]] = {}
        """The formulas from which each obligation has been shown to follow."""

    def failure(self, invariant: Mapping[Term, Sequence[Term]]) -> Failure | None:
        """Return None if the keys together are inductive. Each value suggests the keys that its key relies on."""
        for formula, suggested in invariant.items():
            assert not formula.free
            near = list(dict.fromkeys([formula, *(one for one in suggested if one in invariant)]))
            for action in (None, *self._system.actions):
                if (formula, action) in self._proved and self._proved[formula, action] <= invariant.keys():
                    continue
                if action is not None and formula.symbols.isdisjoint(action.updates):
                    continue
                options = [list(self._system.initial)] if action is None else [near, list(invariant)]
                used = self._sufficient(options[: 1 + (len(near) < len(invariant))], formula, action)
                if used is None:
                    return Failure(formula, action, self._satisfied)
                self._proved[formula, action] = set(used if action else ())
        return None

    def _sufficient(
        self, options: list[list[Term]], formula: Term, action: Action | None
    ) -> list[Term] | None:
        """Return one of several lists of premises from which a formula follows after an action."""
        witnesses: list[Term] = list(action.variables if action else ())
        focus = [_named(terms.negate(formula), witnesses)]
        if action is not None:
            focus = [_named(one, witnesses) for one in (self._system.after(focus[0], action), action.guard)]
        if terms.conj(*focus) is FALSE:
            return []
        title = f"{'preserved by ' + action.name if action else 'holds initially'}"
        self._satisfied, strongest = "", options[-1]
        for attempt, (effort, is_thorough) in enumerate(_ATTEMPTS):
            for premises in list(options):
                known = [_instances(one, witnesses) for one in (*self._system.facts, *premises)]
                query = Query(focus, known, is_thorough=is_thorough)
                answer = self._solver.decide(query, effort, attempt)
                if answer is Answer.UNSAT:
                    self._on_query(title, query.text)
                    return premises
                if answer is Answer.SAT and premises is strongest:
                    self._satisfied = query.text
                if answer is Answer.SAT and is_thorough:
                    options.remove(premises)
        return None


def _named(formula: Term, witnesses: list[Term], is_positive: bool = True) -> Term:
    """Replace the outermost existential variables by new free ones. This preserves satisfiability."""
    if formula.op in ("and", "or", "not"):
        return terms.rebuild(
            formula, [_named(one, witnesses, is_positive != (formula.op == "not")) for one in formula.args]
        )
    if formula.op != "exists" or not is_positive:
        return formula
    names = {
        one: terms.variable(f"k{len(witnesses) + k}", one.sort) for k, one in enumerate(formula.args[:-1])
    }
    witnesses += names.values()
    return _named(terms.substitute(formula.args[-1], names), witnesses)


def _instances(formula: Term, witnesses: list[Term], is_positive: bool = True) -> Term:
    """Return a consequence of a formula, in which universal variables that occur in counts take only these values."""
    if not any(one.op == "count" and one.free for one in terms.subterms(formula)):
        return formula
    if formula.op in ("and", "or", "not"):
        return terms.rebuild(
            formula,
            [_instances(one, witnesses, is_positive != (formula.op == "not")) for one in formula.args],
        )
    if formula.op != "exists" or is_positive:
        return formula
    counted = {v for one in terms.subterms(formula) if one.op == "count" for v in one.free}
    chosen = [one for one in formula.args[:-1] if one in counted]
    choices = itertools.product(*([one for one in witnesses if one.sort == v.sort] for v in chosen))
    bodies = [
        _instances(
            terms.substitute(formula.args[-1], dict(zip(chosen, values, strict=True))), witnesses, False
        )
        for values in itertools.islice(choices, MAX_INSTANCES)
    ]
    return terms.disj(*(terms.exists(formula.args[:-1], body) for body in bodies))
