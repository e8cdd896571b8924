"""The scope of an automatic search for the terminal: what its passes assume, and what it has left out.

The default report has only what can hide a bug in this model. ``-v`` adds the rules that are the same for every model.
"""

from __future__ import annotations

import textwrap
from collections.abc import Iterator

from everyway.automatic.frontier.frontier import Ending, Frontier, Standing, plural
from everyway.automatic.frontier.space.inference import REPAIRABLE
from everyway.explorer import Outcome
from everyway.explorer.mistakes.vacuity import FAIR_REPAIRS, SEARCH_BOUNDED
from everyway.explorer.verdict import EARLY_HEAL
from everyway.invariants.machinery.property import PropertyKind
from everyway.language.finding import REQUESTS_MERGED
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.transition_system import fault_budgets
from everyway.support.naming import enumerated

from .frontier_table import legend, rows
from .frontier_verdict import describe_ending
from .frontier_wording import (
    also_tried,
    describe_design,
    exempt_nodes,
    extent_sections,
    impossible_faults,
    occurring_faults,
    skipped_by_quick,
    skipped_searches,
    untried_faults,
)
from .scope import assumptions_about_restarts, describe_restrictions, other_assumptions

MAX_LINES = 3
TEXT_WIDTH = 68
"""The room beside the longest label, in 80 columns."""
_TIME_WAS_UP = "the rest of the search: the time was up"
_RESTARTS, _HEALS = "every crashed node eventually restarts", "every partition eventually heals"
_REWORDED_REPAIRS = {"partitions can heal": "progress may wait until a partition heals"}


def scope_sections(frontier: Frontier, *, is_bound_in_title: bool, is_verbose: bool) -> dict[str, list[str]]:
    """Return the lines of the scope, by label."""
    assumptions = list(_assumptions(frontier, is_bound_in_title=is_bound_in_title, is_verbose=is_verbose))
    if is_verbose:
        return {
            **extent_sections(frontier),
            "not tried": [
                *skipped_searches(frontier),
                *skipped_by_quick(frontier),
                *untried_faults(frontier),
            ],
            "faults": [*exempt_nodes(frontier), *impossible_faults(frontier)],
            "assumes": [*describe_design(frontier), *assumptions],
        }
    sections = {
        "assumes": assumptions,
        "not tried": list(skipped_searches(frontier)),
    }
    if frontier.mistakes or frontier.unconfirmed:
        return sections
    # An exempt node is usually also the reason why some faults cannot occur.
    sections["faults"] = list(exempt_nodes(frontier)) or impossible_faults(frontier)
    # An assumption is never cut. The reasons and the further checks make room for it.
    if _count_lines(sections) > MAX_LINES:
        absent = enumerated([plural(kind) for kind in frontier.impossible])
        line = f"{absent} could not occur, so were not tested; -v says why"
        sections["faults"] = [line] if impossible_faults(frontier) else []
    if _count_lines(sections) < MAX_LINES and not frontier.scope.undecided:
        is_late = frontier.ended_by is Ending.MAX_SECONDS and not frontier.skipped_faults
        sections["not tried"] += [_TIME_WAS_UP] if is_late else []
        sections["also tried"] = list(also_tried(frontier))
    return sections


def _count_lines(sections: dict[str, list[str]]) -> int:
    return sum(len(textwrap.wrap(line, TEXT_WIDTH)) for lines in sections.values() for line in lines)


def _assumptions(frontier: Frontier, *, is_bound_in_title: bool, is_verbose: bool) -> Iterator[str]:
    """Yield the rules on which the passes rest, except those that the title or the ending states."""
    ending = describe_ending(frontier)
    passed = [one.property for one in frontier.standings if is_verbose or _has_claim(frontier, one)]
    yield from describe_restrictions(
        frontier.check, frontier.findings, passed, is_short=not is_verbose, is_verbose=is_verbose
    )
    faults = fault_budgets(frontier.check.system)
    if passed and frontier.check.time_mode is TimeMode.DURATIONS and not (faults.restarts or faults.wipes):
        yield from assumptions_about_restarts(occurring_faults(frontier))
    reworded = [] if is_verbose else [FAIR_REPAIRS, EARLY_HEAL]
    omitted = [SEARCH_BOUNDED] if passed else [SEARCH_BOUNDED, REQUESTS_MERGED.code]
    yield from other_assumptions(
        [one for one in frontier.findings if one.code not in (*omitted, *reworded)],
        with_advice=is_verbose,
    )
    if not passed:
        return
    if not is_verbose and any(prop.kind in REPAIRABLE for prop in passed):
        yield from _repairs(frontier)
    if frontier.bound and not is_bound_in_title and f"while {frontier.bound}" not in ending:
        yield str(frontier.bound)
    yield from (one for one in frontier.scope.exemptions(occurring_faults(frontier)) if one not in ending)


def _has_claim(frontier: Frontier, standing: Standing) -> bool:
    """Return whether the default report says something about all runs for a promise."""
    if standing.property.kind is PropertyKind.POSSIBLE:
        return standing.outcome is Outcome.VIOLATED
    if (
        frontier.mistakes
        and not rows(frontier)
        and (standing.breaks or frontier.scope_of(standing).undecided)
    ):
        return False
    return standing.holds_without_faults or bool(standing.survived)


def _repairs(frontier: Frontier) -> list[str]:
    """Return the restarts and heals on which progress relies. A limit on when a partition heals replaces the rule."""
    texts = [finding.text for finding in frontier.findings if finding.code == FAIR_REPAIRS]
    clauses = [_REWORDED_REPAIRS.get(clause, clause) for text in texts for clause in text.split(", and ")]
    repaired = [standing.with_repairs for standing in frontier.standings if standing.with_repairs is not None]
    limits = [str(one.early_heal) for one in (*frontier.standings, *repaired) if one.early_heal]
    is_stated = {_HEALS: bool(limits), _RESTARTS: "excluded" in legend(frontier)}
    return [clause for clause in dict.fromkeys([*clauses, *limits]) if not is_stated.get(clause)]
