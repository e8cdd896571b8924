"""The final check: a set of formulas holds initially and is preserved by every action, for sorts of any size.

Each query asks for a counterexample, and only "unsatisfiable" counts. So it is sound to *weaken* what a query assumes,
which is all that this module does to make queries easier: it leaves out premises, and instantiates others.
"""

import itertools
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial

from . import terms
from .cells import Action, TransitionSystem
from .smt import Query, Solver
from .terms import Term

Terms = list[Term]
Gap = tuple[Term, Action | None]
"""A formula that was not shown to hold after an action, or at the start."""
MAX_INSTANCES = 400
_QUICK, _THOROUGH = 200_000, 2_000_000
"""The limits on z3's work in the first attempts at a query, and in those with more facts about counting."""
_QUICK_ATTEMPTS = 2


class Induction:
    """Checks invariants of one system. ``on_query`` gets the title and the SMT-LIB text of each refuted query."""

    def __init__(
        self, system: TransitionSystem, solver: Solver, on_query: Callable[[str, str], None], effort: float
    ) -> None:
        self._system, self._solver, self._on_query = system, solver, on_query
        thorough = max(int(_THOROUGH * effort), _QUICK)
        self._efforts = [_QUICK, _QUICK, thorough, thorough]
        self._proved: dict[Gap, set[Term]] = {}  # with the premises that sufficed
        self.satisfied = ""
        """The query of the last failure, if z3 has satisfied it."""

    def failure(
        self, invariant: Mapping[Term, Sequence[Term]], consequence: Term | None = None
    ) -> Gap | None:
        """Return a key that may be false after an action or initially, if any. Each value suggests premises.

        If the other keys imply the key ``consequence``, it holds wherever they do, and needs no induction.
        """
        formulas = list(invariant)
        if consequence is not None:
            others = [formula for formula in formulas if formula is not consequence]
            if self._sufficient([others], consequence, None, "follows from its hints") is not None:
                formulas = others
        for formula, action in itertools.product(formulas, (None, *self._system.actions)):
            if not self._holds(formula, action, invariant):
                return formula, action
        return None

    def _holds(self, formula: Term, action: Action | None, invariant: Mapping[Term, Sequence[Term]]) -> bool:
        """Return whether a formula holds initially, or after an action from any state that satisfies the invariant."""
        if (formula, action) in self._proved and self._proved[formula, action] <= invariant.keys():
            return True
        if action is None:
            if self._sufficient([list(self._system.initial)], formula, None, "holds initially") is None:
                return False
            self._proved[formula, None] = set()
            return True
        if formula.symbols.isdisjoint(action.updates):
            return True
        suggested = [premise for premise in invariant[formula] if premise in invariant]
        options = [list(dict.fromkeys([formula, *suggested]))]
        if len(options[0]) < len(invariant):
            options.append(list(invariant))
        used = self._sufficient(options, formula, action, f"preserved by {action.name}")
        if used is not None:
            self._proved[formula, action] = set(used)
        return used is not None

    def _sufficient(
        self, options: list[Terms], formula: Term, action: Action | None, title: str
    ) -> Terms | None:
        """Return one of several lists of premises from which a closed formula follows, perhaps after an action."""
        witnesses: Terms = list(action.variables) if action else []
        focus = [_named(witnesses, ~terms.for_all(formula.free, formula))]
        if action is not None:
            focus = [_named(witnesses, part) for part in (self._system.after(focus[0], action), action.guard)]
        self.satisfied, strongest = "", options[-1]
        for attempt, effort in enumerate(self._efforts):
            is_thorough = attempt >= _QUICK_ATTEMPTS
            for premises in list(options):
                for query in self._queries(focus, premises, witnesses, is_thorough):
                    is_refuted = self._solver.refutes(query.text, effort, attempt)
                    if is_refuted:
                        self._on_query(title, query.text)
                        return premises
                if is_refuted is None:
                    continue
                if premises is strongest:
                    self.satisfied = query.text
                if is_thorough or not query.has_counts:  # more facts about counting cannot refute it
                    options.remove(premises)
        return None

    def _queries(self, focus: Terms, premises: Terms, witnesses: Terms, is_thorough: bool) -> Iterator[Query]:
        """Yield the query with the instances for the witnesses that the focus counts with, and then with all."""
        formulas = [*self._system.facts, *premises]
        counted = _counted_variables(*focus)
        few = [_instances([name for name in witnesses if name in counted], formula) for formula in formulas]
        if counted:
            yield Query(focus, few, is_thorough=is_thorough)
        every = [_instances(witnesses, formula) for formula in formulas]
        if not counted or every != few:
            yield Query(focus, every, is_thorough=is_thorough)


def _counted_variables(*formulas: Term) -> set[Term]:
    """Return the variables on which the counts in some formulas depend."""
    return {variable for term in terms.subterms(*formulas) if term.op == "count" for variable in term.free}


def _named(witnesses: Terms, formula: Term, is_positive: bool = True) -> Term:
    """Skolemize: replace the outermost existential variables by new free ones, and add these to ``witnesses``.

    A query reads its free variables existentially, so this preserves satisfiability.
    """
    if formula.op in terms.CONNECTIVES:
        return terms.rewrite(formula, partial(_named, witnesses), is_positive)
    if formula.op != "exists" or not is_positive:
        return formula
    *variables, body = formula.args
    numbered = enumerate(variables, len(witnesses))
    names = {variable: terms.variable(f"k{number}", variable.sort) for number, variable in numbered}
    witnesses.extend(names.values())
    return _named(witnesses, terms.substitute(body, names))


def _instances(witnesses: Terms, formula: Term, is_positive: bool = True) -> Term:
    """Return a consequence of a formula, in which universal variables that occur in counts take only these values.

    z3 seldom finds the right instances of a fact about two counts, so it gets them ready-made.
    """
    counted = _counted_variables(formula)
    if not counted:
        return formula
    if formula.op in terms.CONNECTIVES:
        return terms.rewrite(formula, partial(_instances, witnesses), is_positive)
    if formula.op != "exists" or is_positive:
        return formula
    # Under a negation, "exists" is a universal quantifier. Having fewer cases here makes the premise weaker.
    *variables, body = formula.args
    chosen = [variable for variable in variables if variable in counted]
    candidates = [[witness for witness in witnesses if witness.sort == variable.sort] for variable in chosen]
    cases = []
    for values in itertools.islice(itertools.product(*candidates), MAX_INSTANCES):
        instance = terms.substitute(body, dict(zip(chosen, values, strict=True)))
        cases.append(terms.exists(variables, _instances(witnesses, instance, is_positive=False)))
    return terms.disj(*cases)
