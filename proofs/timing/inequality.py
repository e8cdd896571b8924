"""Linear inequalities with integer coefficients over the timing parameters."""

from collections.abc import Mapping, Sequence
from fractions import Fraction
from math import ceil, floor, gcd
from typing import Any

from attrs import frozen

from everyway.support.duration import format_time, printable_time

Row = tuple[int, ...]
"""A linear expression: a coefficient for each parameter."""


def value(row: Row, point: Sequence[Fraction]) -> Fraction:
    """Return the value of an expression at a point."""
    return sum((coefficient * one for coefficient, one in zip(row, point, strict=True)), Fraction(0))


def normalise(row: Row) -> Row:
    """Return the expression divided by the greatest common divisor of its coefficients."""
    common = gcd(*row) or 1
    return tuple(coefficient // common for coefficient in row)


@frozen
class Inequality:
    """The inequality ``row < 0`` if strict, and otherwise ``row <= 0``."""

    row: Row
    is_strict: bool

    def holds(self, point: Sequence[Fraction]) -> bool:
        """Return whether it is true at a point."""
        found = value(self.row, point)
        return found < 0 if self.is_strict else found <= 0

    @property
    def is_always(self) -> bool:
        """Whether it holds for all non-negative parameter values."""
        return not self.is_strict and all(coefficient <= 0 for coefficient in self.row)

    @property
    def opposite(self) -> Inequality:
        """The negation of this inequality."""
        return Inequality(tuple(-coefficient for coefficient in self.row), not self.is_strict)

    def formula(self, variables: Sequence[Any]) -> Any:
        """Return the inequality as a z3 formula over these variables."""
        total = sum(c * v for c, v in zip(self.row, variables, strict=True))
        return total < 0 if self.is_strict else total <= 0


Cell = frozenset[Inequality]
"""A conjunction of inequalities: a convex piece of the parameter space."""


def format_inequality(
    one: Inequality, terms: Mapping[str, Row], solved_for: Sequence[str], unit: Fraction | None = None
) -> str:
    """Return an inequality as text, such as "participant > 3·dmax - dmin".

    A time whose decimals never end is rounded so that the text implies the inequality, and is marked as rounded.

    Args:
        one: the inequality.
        terms: the names to write it in, each with its coefficients.
        solved_for: preferred terms for the left side. The first one that occurs is used.
        unit: the seconds of the constant term, which is named after this time; None if there is no such term.
    """
    weights = _in_terms(one.row, terms)
    alone = next((name for name in solved_for if weights.get(name)), None)
    if alone is None:
        alone = next((name for name, weight in weights.items() if weight), None)
    if alone is None:
        return "never" if one.is_strict else "always"
    constant = "" if unit is None else format_time(unit)
    is_upper_limit = weights.get(constant, 0) < 0
    weight = weights.pop(alone)
    # weight * alone + rest <= 0. Dividing by a negative weight reverses the inequality.
    rest = {name: -other if weight > 0 else other for name, other in weights.items() if other}
    common = gcd(*rest.values())
    if common % weight == 0 or list(rest) == [constant]:
        common = abs(weight)
    sign = ("<" if weight > 0 else ">") + ("" if one.is_strict else "=")
    left = {alone: Fraction(abs(weight), common)}
    right = {name: Fraction(other, common) for name, other in rest.items()}
    time, remark = "", ""
    if unit is not None and (count := left.get(constant) or right.get(constant)):
        exact = abs(count) * unit
        shown = printable_time(exact, floor if is_upper_limit else ceil)
        time = format_time(shown)
        if shown != exact:
            remark = " (rounded down)" if is_upper_limit else " (rounded up)"
    sign = sign.replace("<=", "≤").replace(">=", "≥")
    return f"{_sum(left, constant, time)} {sign} {_sum(right, constant, time)}{remark}"


def _in_terms(row: Row, terms: Mapping[str, Row]) -> dict[str, int]:
    """Express a row as a weighted sum of terms. Each term's first parameter must not occur in any later term."""
    left = list(row)
    weights: dict[str, int] = {}
    for name, term in terms.items():
        place = next(k for k, coefficient in enumerate(term) if coefficient)
        weights[name] = left[place] // term[place]
        left = [a - weights[name] * b for a, b in zip(left, term, strict=True)]
    return weights


def _sum(weights: Mapping[str, Fraction], constant: str, time: str) -> str:
    """Return a weighted sum of terms as text. ``time`` is the size of the term ``constant``, with its weight."""
    if not weights:
        return "0"
    words = ""
    for name, weight in sorted(weights.items(), key=lambda item: item[1] < 0):
        size = abs(weight)
        if name == constant:
            term_text = time
        elif size == 1:
            term_text = name
        else:
            term_text = f"{_number(size)}·{name}"
        if not words:
            words = f"-{term_text}" if weight < 0 else term_text
        else:
            words += f" - {term_text}" if weight < 0 else f" + {term_text}"
    return words


def _number(number: Fraction) -> str:
    """Return a number as a decimal if that is short and exact, or else as a fraction."""
    decimal = f"{float(number):.3f}".rstrip("0").rstrip(".")
    return decimal if Fraction(decimal) == number else f"{number.numerator}/{number.denominator}"
