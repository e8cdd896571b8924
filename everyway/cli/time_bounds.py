"""Time bounds of the command line: ``--delay``, ``--timeout-of`` and ``--drift``."""

from __future__ import annotations

from everyway.language import UsageError
from everyway.language.duration import parse_interval
from everyway.language.timing import Rule, Timing

from .options import TimeOptions


def timing_of(options: TimeOptions, *, is_drift_alone_fine: bool = False) -> Timing | None:
    """Return the time bounds that were asked for; None if no option gives any.

    Where timeouts may be unknown, ``is_drift_alone_fine``.

    Raises ``UsageError`` for what is no time, no share, or given twice.
    """
    delays, timeouts, drift = options.delay, options.timeout_of, options.drift
    if not delays and not timeouts and not drift:
        return None
    general: list[Rule] = []
    special: list[Rule] = []
    for words in delays:
        name, is_named, time = words.rpartition("=")
        what = f"--delay {name}" if is_named else "--delay"
        rule = Rule("delay", name.strip(), parse_interval(time, what))
        (special if is_named else general).append(rule)
    if len(general) > 1:
        raise UsageError(
            f"--delay is given twice for all messages: {general[0].takes} and {general[1].takes}. "
            f"Name those that one is for, as in NAME=1..10ms."
        )
    waits: list[Rule] = []
    for words in timeouts:
        name, is_named, time = words.partition("=")
        if not is_named or not name.strip():
            raise UsageError(f"--timeout-of needs a name and a time, as in participant=50ms, not '{words}'.")
        waits.append(Rule("timeout", name.strip(), parse_interval(time, f"--timeout-of {name.strip()}")))
    for rules in (special, waits):
        names = [rule.name for rule in rules]
        twice = next((name for name in names if names.count(name) > 1), None)
        if twice is not None:
            option = "--delay" if rules is special else "--timeout-of"
            raise UsageError(f"{option} {twice} is given twice.")
    if drift and not waits and not is_drift_alone_fine:
        raise UsageError("--drift is of the clocks behind timeouts, and no --timeout-of is given.")
    found = Timing(delays=special, timeouts=waits, drift=drift or "0")
    return Timing(general[0], special, waits, drift or "0") if general else found
