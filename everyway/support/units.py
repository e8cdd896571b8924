"""Splits text into numbers with units, and converts units of time to seconds."""

import re
from fractions import Fraction

from .errors import UsageError

SECONDS_PER_UNIT = {
    name: Fraction(seconds)
    for names, seconds in {
        "ns nsec nanosecond nanoseconds": "1e-9",
        "us µs μs usec microsecond microseconds": "1e-6",  # the micro sign and the Greek letter
        "ms msec millisecond milliseconds": "1e-3",
        "s sec secs second seconds": "1",
        "m min mins minute minutes": "60",
        "h hr hrs hour hours": "3600",
        "d day days": "86400",
    }.items()
    for name in names.split()
}

_DIGITS = r"\d+(?:_\d+)*"
_WHOLE = rf"[1-9]\d{{0,2}}(?:,\d{{3}})+(?!\d)|{_DIGITS}"
_NUMBER = rf"(?:(?:{_WHOLE})(?:\.(?:{_DIGITS})?)?|\.{_DIGITS})(?:e[+-]?0*\d{{1,3}})?"
_TERM = re.compile(rf"({_NUMBER})\s*([^\W\d_]*)\s*")
_FLOAT_DIGITS = 15
"""The significant digits that a float keeps. Any further ones are taken for a rounding error."""
_MAX_DENOMINATOR = 10**6


def exact_number(text: str) -> Fraction:
    """Return the value of a number; for a printed float, the simple fraction that it approximates, if there is one.

    >>> exact_number(str(10 / 3)), exact_number("3.333")
    (Fraction(10, 3), Fraction(3333, 1000))
    """
    number = Fraction(text)
    if len(re.sub(r"\D", "", text).strip("0")) < _FLOAT_DIGITS:
        return number
    simple = number.limit_denominator(_MAX_DENOMINATOR)
    return simple if abs(simple - number) * 10**_FLOAT_DIGITS <= number else number


def split_terms(text: str) -> list[tuple[Fraction, str]]:
    """Split text into (number, lower-case unit) pairs; return an empty list if it contains anything else."""
    text, terms, position = text.strip().lower(), [], 0
    while position < len(text):
        term = _TERM.match(text, position)
        if term is None:
            return []
        try:
            terms.append((exact_number(re.sub("[,_]", "", term[1])), term[2]))
        except ValueError:  # more digits than Python converts
            return []
        position = term.end()
    return terms


def exact_seconds(text: str, name: str, *, default_unit: str) -> Fraction | None:
    """Return the seconds in text such as ``1.5ms`` or ``1h 30min``; None if it has another form.

    ``default_unit`` applies to a single number without a unit. Raises ``UsageError`` for an unknown unit, and for
    terms that may be two times, such as ``150ms 300ms``.
    """
    terms = split_terms(text)
    if not terms or (len(terms) > 1 and not all(unit for _, unit in terms)):
        return None
    total = Fraction(0)
    previous_unit: Fraction | None = None
    for number, unit in terms:
        unit = unit or default_unit
        if unit not in SECONDS_PER_UNIT:
            raise UsageError(f"{name} has an unknown unit '{unit}'. Known: ns, us, ms, s, min, h, d.")
        size = SECONDS_PER_UNIT[unit]
        if previous_unit is not None and max(size, number * size) >= previous_unit:
            raise UsageError(
                f"{name} has two times, '{text.strip()}'. Write one time as 1h30min, or a range as 1..10ms."
            )
        total += number * size
        previous_unit = size
    return total
