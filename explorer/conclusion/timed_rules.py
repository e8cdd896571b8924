"""The assumptions of a pass whose timers state their durations with ``after=``."""

from collections.abc import Collection, Iterator

from everyway.explorer.check import Check
from everyway.language.finding import Finding, assumption
from everyway.language.semantics.time_mode import TimeMode
from everyway.support.naming import enumerated


def timed_rules(check: Check, fault_kinds: Collection[str]) -> Iterator[Finding]:
    """Yield the rules under some kinds of faults. A thin margin passes only without delays and drift."""
    if check.time_mode is not TimeMode.DURATIONS:
        return
    ideal = {}
    if not check.time_bounds.has_delays:
        ideal["--delay"] = "messages take no time"
    if not check.time_bounds.timing.drift:
        ideal["--drift"] = "clocks do not drift"
    if ideal:
        yield assumption("ideal-time", f"{enumerated(list(ideal.values()))} (see {', '.join(ideal)})")
    if "pauses" not in fault_kinds:
        yield assumption("no-pauses")
    if "restarts" in fault_kinds or "wipes" in fault_kinds:
        yield assumption("deadlines-renewed")
