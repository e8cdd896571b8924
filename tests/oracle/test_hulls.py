"""Checks convex hulls against exact zones, on random timed protocols with hulls forced on."""

from unittest import mock

from hypothesis import assume
from hypothesis import strategies as st
from testkit.one_search import one_search
from testkit.random_cases import tried
from testkit.random_timed_cases import random_case, random_liveness_case

from everyway import Limits, Outcome
from everyway.explorer import Check
from everyway.explorer.engines.timed import reachable, stores
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.explorer.engines.timed.stores import Merging
from everyway.explorer.engines.timed.zone_search import Strategy
from everyway.explorer.safeguards.copies import needs_copies

SEEDS = st.integers(0, 1_000_000)
LIMITS = Limits(max_states=1_000)


def outcomes(case, min_zones, many_rounds=reachable.MANY_ROUNDS):
    """Return the outcome of each promise if hulls are tried from that many zones on. Each run is replayed."""
    with mock.patch.multiple(reachable, MIN_ZONES=min_zones, MANY_ROUNDS=many_rounds, ZONES_PER_WORLD=0):
        report = one_search(case.model, limits=LIMITS, **case.options)
    # The searches may find different runs, of which only one needs a withheld copy.
    assume(report.is_complete and not any(map(needs_copies, report.verdicts)))
    for verdict in report.verdicts:
        if verdict.outcome is Outcome.VIOLATED and verdict.path is not None:
            report.trace(verdict)
    return {verdict.property.name: verdict.outcome for verdict in report.verdicts}


@tried(6, 200, seed=SEEDS, merging=st.sampled_from([Merging.HULL, Merging.WIDENED_HULL]))
def test_a_hull_includes_every_exact_zone_of_its_location(seed, merging):
    case = random_case(seed)
    prepared = Check.of(case.model, [], **case.options)
    exact = TimedSearch(prepared.system, prepared.timing, limits=LIMITS).run()
    hulls = TimedSearch(
        prepared.system, prepared.timing, limits=LIMITS, table=exact.table, strategy=Strategy(merging)
    )
    with mock.patch.object(stores, "GROWTHS_BEFORE_WIDENING", 1):
        hulls.run()
    assume(hulls.is_complete)
    for location, zones in exact.store.passed.items():
        [hull] = hulls.store.passed[location]
        assert all(zone.is_within(hull) for zone in zones), str(case)


@tried(6, 80, parts=4, seed=SEEDS, many_rounds=st.sampled_from([-1, reachable.MANY_ROUNDS]))
def test_hulls_change_no_verdict_on_safety_or_goals(seed, many_rounds):
    case = random_case(seed)
    assert outcomes(case, 0, many_rounds) == outcomes(case, min_zones=LIMITS.max_states), str(case)


@tried(3, 50, parts=5, seed=SEEDS)
def test_hulls_contradict_no_verdict_on_progress(seed):
    case = random_liveness_case(seed)
    exact = outcomes(case, min_zones=LIMITS.max_states)
    for name, outcome in outcomes(case, min_zones=0).items():
        assert outcome is exact[name] or Outcome.UNKNOWN in (outcome, exact[name]), f"{name}\n{case}"
