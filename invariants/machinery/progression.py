"""Progression: evaluates a temporal formula state by state along a run that is generated on the fly.

After each state, the remaining formula says what the rest of the run must satisfy (Bacchus & Kabanza, "Planning for
temporally extended goals", 1998). It is kept in disjunctive normal form without redundant clauses, so there are only
finitely many remaining formulas, however long the run.
"""

from collections.abc import Iterable

from .property import Property
from .temporal import Atom, Both, Constant, Either, Formula, Release, Until, truth

Letter = frozenset[Property]
"""The atoms that are true in a state."""
Clauses = frozenset[frozenset[Formula]]

_TRUE: Clauses = frozenset([frozenset()])
_FALSE: Clauses = frozenset()


class Progression:
    """Numbers the remaining formulas of one temporal property and steps between them; 0 is the whole formula.

    >>> from everyway.invariants.machinery.temporal import eventually
    >>> done = eventually(lambda state: state == 3, name="done")
    >>> (atom,) = done.formula.atoms()
    >>> progression = Progression(done.formula)
    >>> progression.step(0, frozenset())
    (0, False)
    >>> progression.step(0, frozenset([atom]))
    (1, True)
    """

    def __init__(self, formula: Formula) -> None:
        self._remaining: list[Clauses] = [frozenset([frozenset([formula])])]
        self._numbers = {self._remaining[0]: 0}
        self._steps: dict[tuple[int, Letter], tuple[int, bool]] = {}

    def step(self, number: int, letter: Letter) -> tuple[int, bool]:
        """Return the remaining formula after a state, and whether stuttering in that state satisfies the property.

        Args:
            number: the remaining formula before the state.
            letter: the atoms true in the state.
        """
        if (number, letter) not in self._steps:
            left = self._remaining[number]
            after = _any_of(_all_of(_progress(part, letter) for part in clause) for clause in left)
            if after not in self._numbers:
                self._numbers[after] = len(self._remaining)
                self._remaining.append(after)
            is_satisfied = any(all(truth(part, [letter], 0)[0] for part in clause) for clause in left)
            self._steps[number, letter] = self._numbers[after], is_satisfied
        return self._steps[number, letter]


def _progress(formula: Formula, letter: Letter) -> Clauses:
    """Return what the rest of a run must satisfy so that the whole run satisfies a formula."""
    match formula:
        case Atom(prop, is_negated):
            return _TRUE if (prop in letter) is not is_negated else _FALSE
        case Constant(value):
            return _TRUE if value else _FALSE
        case Both(left, right):
            return _all_of([_progress(left, letter), _progress(right, letter)])
        case Either(left, right):
            return _any_of([_progress(left, letter), _progress(right, letter)])
        case Until(left, right):
            continuation = _all_of([_progress(left, letter), frozenset([frozenset([formula])])])
            return _any_of([_progress(right, letter), continuation])
        case Release(left, right):
            continuation = _any_of([_progress(left, letter), frozenset([frozenset([formula])])])
            return _all_of([_progress(right, letter), continuation])
    raise TypeError(f"no formula: {formula!r}")


def _any_of(parts: Iterable[Clauses]) -> Clauses:
    every = frozenset().union(*parts)
    return frozenset(clause for clause in every if not any(other < clause for other in every))


def _all_of(parts: Iterable[Clauses]) -> Clauses:
    whole = _TRUE
    for part in parts:
        whole = _any_of([frozenset(one | other for one in whole for other in part)])
    return whole
