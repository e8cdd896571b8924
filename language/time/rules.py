"""Time bounds as a value: rules for message delays, timeouts and clock drift. ``timing.py`` applies them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from fractions import Fraction
from typing import Any, Literal

from attrs import evolve, field, frozen

from everyway.support.duration import Interval, parse_fraction, parse_interval
from everyway.support.errors import UsageError


@frozen(cache_hash=True)
class Rule:
    """The time bounds of some messages or timeouts."""

    kind: Literal["delay", "timeout"]
    name: str
    """The messages or timeouts it applies to, as named by the user; empty for all messages."""
    takes: Interval

    def __str__(self) -> str:
        of = f" of {self.name}" if self.name else ""
        return f"{self.kind}{of} {self.takes}"


def _rule(kind: Literal["delay", "timeout"], name: str, value: Any) -> Rule:
    option = f"{kind} of {name}" if name else kind
    return Rule(kind, name, value if isinstance(value, Interval) else parse_interval(str(value), option))


def _delay(value: Any) -> Rule:
    return value if isinstance(value, Rule) else _rule("delay", "", value)


def _delays(value: Any) -> tuple[Rule, ...]:
    return _named("delay", value)


def _timeouts(value: Any) -> tuple[Rule, ...]:
    return _named("timeout", value)


def _named(kind: Literal["delay", "timeout"], value: Any) -> tuple[Rule, ...]:
    if isinstance(value, Mapping):
        pairs = list(value.items())
    elif isinstance(value, Iterable) and not isinstance(value, str):
        pairs = list(value)
    else:
        pairs = [value]
    if not all(map(_is_named_time, pairs)):
        example = "{'participant': '50ms'}" if kind == "timeout" else "{'Vote': '1..10ms'}"
        raise UsageError(f"Timing({kind}s=...) needs the times by name, such as {example}, not {value!r}.")
    return tuple(pair if isinstance(pair, Rule) else _rule(kind, *pair) for pair in pairs)


def _is_named_time(value: object) -> bool:
    match value:
        case Rule() | [str(), _]:
            return True
    return False


def _drift(value: Any) -> Fraction:
    return value if isinstance(value, Fraction) else parse_fraction(str(value), "drift")


_UNSTATED_DELAY = Rule("delay", "", Interval())
"""The default of ``Timing.delay``. Only its identity tells it from a delay of "any"."""


@frozen
class Timing:
    """Time bounds for a check; each time is written as on the command line, or an ``Interval`` of seconds.

    Args:
        delay: the delay of all messages, e.g. ``"1..10ms"``. By default it is any time, or none with ``after=``.
        delays: delays by message class, by sender or receiver (a node or role), or by both, as in
            ``"coordinator:P1"``. The last match applies.
        timeouts: timeouts by role, node or class, optionally with a handler, as in ``"participant.stop_waiting"``.
            The last match applies. Other timeouts keep their ``after=``, or else may fire at any moment.
        drift: the maximum clock drift, e.g. ``"1%"``. It affects timeouts only.

    Raises ``UsageError`` for an invalid time.

    >>> print(Timing("1..10ms", timeouts={"participant": "50ms"}))
    delay 1..10 ms, timeout of participant 50 ms
    """

    delay: Rule = field(default=_UNSTATED_DELAY, converter=_delay)
    delays: tuple[Rule, ...] = field(default=(), converter=_delays)
    timeouts: tuple[Rule, ...] = field(default=(), converter=_timeouts)
    drift: Fraction = field(default=Fraction(0), converter=_drift)

    @property
    def rules(self) -> tuple[Rule, ...]:
        """All rules that set a bound."""
        first = () if self.delay.takes.is_any else (self.delay,)
        return (*first, *self.delays, *self.timeouts)

    def __str__(self) -> str:
        parts = [str(rule) for rule in self.rules]
        if self.drift:
            parts.append(f"clocks drift by up to {float(self.drift * 100):g}%")
        return ", ".join(parts) or "no time bounds"


def with_default_delay(timing: Timing) -> Timing:
    """Return the time bounds for timers with ``after=``: messages take no time, unless a delay is stated."""
    return evolve(timing, delay="0s") if timing.delay is _UNSTATED_DELAY else timing
