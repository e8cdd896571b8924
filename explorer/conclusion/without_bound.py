"""Looks for a violation beyond a bound that the user has given. A short search can only withhold a pass."""

from collections.abc import Iterator

from attrs import evolve

from everyway.explorer.check import Check
from everyway.explorer.decide import AuditExtent, decide
from everyway.explorer.engine import Allowance, stopping_at_work
from everyway.explorer.engines.bounded_search import schedule_of_error
from everyway.explorer.portfolio import PORTFOLIO
from everyway.explorer.shrinking.violations import SAFETY
from everyway.explorer.verdict import Outcome, Verdict, broken_beyond
from everyway.language.boundary import parts_of
from everyway.language.semantics.bound import NO_BOUND
from everyway.language.transition_system import with_bound
from everyway.support.errors import ModelError

from .further_search import CUT_SHORT, in_time

TIMED_WORK, UNTIMED_WORK = 1.0, 0.2
"""The limits of the search, in units of about a second."""
UNFINISHED = "no time or memory was left to search beyond the bound"


def passes_broken_beyond(check: Check) -> Iterator[Verdict]:
    """Given a check whose promises hold, yield a verdict on each safety promise that fails without its bound."""
    promises = [prop for prop in check.properties if prop.kind in SAFETY]
    if not (promises and check.bound):
        return
    work = TIMED_WORK if check.time_mode.is_timed else UNTIMED_WORK
    allowance = Allowance(
        work, reason_to_stop=stopping_at_work(work), is_bound_guessed=True, is_one_of_many=True
    )
    unbounded = evolve(check, system=with_bound(check.system, NO_BOUND), properties=promises)
    unbounded = evolve(unbounded, search="bfs", spill=None, stop_when_decided=True)
    try:
        decision = decide(in_time(unbounded), PORTFOLIO, allowance, audit_extent=AuditExtent.NONE)
        verdicts = decision.verdicts
        if decision.search.stopped_by in CUT_SHORT:
            undecided = [one.property for one in verdicts if one.outcome is Outcome.UNKNOWN]
            yield from (Verdict(prop, Outcome.UNKNOWN, why=UNFINISHED) for prop in undecided)
        runs = {one.property: one.path or () for one in verdicts if one.outcome is Outcome.VIOLATED}
    except (
        ModelError
    ) as error:  # the model need not work beyond its bound, but a failed assert is a violation
        runs = dict.fromkeys(
            promises if isinstance(error.__cause__, AssertionError) else (), schedule_of_error(error)
        )
    for prop, path in runs.items():
        wider = parts_of(check.system).widen(check.bound, [visit.state for visit in path])
        yield broken_beyond(prop, check.system, wider)
