"""A stored search continues under the rule for late timeouts with which it began.

Before revision 7, late timeouts never fired together, which is now called staggered.
"""

import logging
import re
from collections.abc import Mapping
from typing import Any

from attrs import evolve

from everyway.explorer.check import Check
from everyway.language.faults import Timeouts
from everyway.language.system import System

from .corrections import corrections_since

FIRST_SIMULTANEOUS_REVISION = 7


def with_stored_timeouts(
    check: Check, stored: Mapping[str, Any], revision: int, *, has_verdicts: bool
) -> Check:
    """Return a check with staggered timeouts if a stored search had them, and need not start again anyway.

    Args:
        check: what the command or the call asks for today.
        stored: the stored check in its JSON form.
        revision: the revision that stored it.
        has_verdicts: whether verdicts are stored, as in a journal, rather than states.
    """
    system = check.system
    if not isinstance(system, System) or not system.has_simultaneous_timeouts:
        return check
    bounds = in_present_terms(stored, revision, system)["bounds"] or {}
    if bounds.get("timeouts") != Timeouts.STAGGERED.value:
        return check
    for correction in corrections_since(revision, system, check.properties, may_have_livelocks=has_verdicts):
        if has_verdicts or (correction.changes_states and not correction.shows_in_tables):
            return check
    logging.getLogger("everyway").warning(
        "the stored search continues with staggered timeouts, as it began. A new check also lets two fire together."
    )
    return evolve(check, system=system.replace(timeouts=Timeouts.STAGGERED))


def in_present_terms(stored: Mapping[str, Any], revision: int, system: object) -> Mapping[str, Any]:
    """Return a stored check in its JSON form. Former late timeouts count as staggered, if ``system`` can tell.

    A variant of ``acid`` had a second name up to release 0.17, and a duration of zero was "0 ms" up to 0.19.
    """
    if stored["model"]["title"] == "acid (no-time-out)":
        model = {**stored["model"], "title": "acid (no-timeout)", "variant": "no-timeout"}
        stored = {**stored, "class": "NoTimeOut", "model": model}
    bounds = stored["bounds"] or {}
    if timing := bounds.get("timing"):
        bounds = {**bounds, "timing": re.sub(r"(?<= )0 ms\b", "0 s", timing)}
        stored = {**stored, "bounds": bounds}
    is_former = revision < FIRST_SIMULTANEOUS_REVISION and bounds.get("timeouts") == Timeouts.LATE.value
    can_tell = isinstance(system, System) and (
        system.timeouts is Timeouts.STAGGERED or system.has_simultaneous_timeouts
    )
    if is_former and can_tell:
        return {**stored, "bounds": {**bounds, "timeouts": Timeouts.STAGGERED.value}}
    return stored
