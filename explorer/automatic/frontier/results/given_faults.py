"""A violation under the faults that the user has named fails the automatic search, as it fails a single check."""

from attrs import evolve

from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.frontier import Break, Standing
from everyway.explorer.automatic.frontier.knowledge.implications import is_broken
from everyway.explorer.automatic.frontier.space.budgets import is_within
from everyway.explorer.verdict import Outcome

from .standings import combination, in_order


def judge_given_faults(climb: Climb, standing: Standing) -> Standing:
    """Turn a known limit into a bug, if the search has started with its faults and the promise has held nowhere."""
    evidence, prop = climb.evidence, standing.property
    if standing.outcome is not Outcome.UNKNOWN or not is_broken(evidence, prop.name, evidence.space.default):
        return standing
    given = combination(evidence, evidence.space.default).faults
    lacks_restart = given.get("restarts", 0) < given.get("crashes", 0)
    if climb.ended_by is None and lacks_restart and standing.budgets.restarts_repair and prop.repairs:
        return standing  # it may still hold with restarts

    def is_given(found: Break) -> bool:
        return not found.combination.parameters and is_within(found.combination.faults, given)

    if not any(map(is_given, standing.breaks)):
        return standing
    breaks = in_order(evolve(found, is_mistake=is_given(found)) for found in standing.breaks)
    return evolve(standing, outcome=Outcome.VIOLATED, breaks=breaks)
