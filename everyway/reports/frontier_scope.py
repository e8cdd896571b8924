"""The scope of an automatic search for the terminal: what its passes assume, and what it has left out.

The default report has only what can hide a bug in this model. ``-v`` adds the rules that are the same for every model.
"""

import textwrap
from collections.abc import Iterator

from everyway.answer.answer import answer_of
from everyway.answer.caveats import wording
from everyway.explorer.automatic.frontier.frontier import Ending, Frontier, plural
from everyway.explorer.mistakes.vacuity import FAIR_REPAIRS, SEARCH_BOUNDED
from everyway.language.transition_system import initial_nodes
from everyway.support.naming import enumerated

from .frontier_table import legend
from .frontier_verdict import caveats_in_ending
from .frontier_wording import (
    also_tried,
    describe_design,
    exempt_nodes,
    extent_sections,
    impossible_faults,
    skipped_by_quick,
    skipped_searches,
    untried_faults,
)

MAX_LINES = 3
TEXT_WIDTH = 68
"""The room beside the longest label, in 80 columns."""
_TIME_WAS_UP = "the rest of the search: the time was up"


def scope_sections(frontier: Frontier, *, is_bound_in_title: bool, is_verbose: bool) -> dict[str, list[str]]:
    """Return the lines of the scope, by label."""
    assumptions = _assumptions(frontier, is_bound_in_title=is_bound_in_title, is_verbose=is_verbose)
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
    # An assumption is never cut. The reasons make room for it.
    if _count_lines(sections) > MAX_LINES:
        sections["faults"] = list(_absent_faults(frontier)) if impossible_faults(frontier) else []
    if not frontier.scope.undecided:
        is_late = frontier.ended_by is Ending.MAX_SECONDS and not frontier.skipped_faults
        sections["not tried"] += [_TIME_WAS_UP] if is_late else []
        sections["also tried"] = list(also_tried(frontier))
    return sections


def _absent_faults(frontier: Frontier) -> Iterator[str]:
    """Yield which faults never occurred, without the reasons."""
    kinds = list(frontier.impossible)
    if "duplicates" in kinds and any(
        node._is_queue for node in initial_nodes(frontier.check.system).values()
    ):
        kinds.remove("duplicates")
        yield "a queue may deliver a message twice, but the network does not"
    if kinds:
        yield f"{enumerated([plural(kind) for kind in kinds])} could not occur, so were not tested; -v says why"


def _count_lines(sections: dict[str, list[str]]) -> int:
    return sum(len(textwrap.wrap(line, TEXT_WIDTH)) for lines in sections.values() for line in lines)


def _assumptions(frontier: Frontier, *, is_bound_in_title: bool, is_verbose: bool) -> list[str]:
    """Return the caveats, except those that the title, the legend or the ending states."""
    stated = caveats_in_ending(frontier) | ({SEARCH_BOUNDED} if is_bound_in_title else set())
    caveats = [one for one in answer_of(frontier).caveats(is_verbose=is_verbose) if one.code not in stated]
    if legend(frontier).keys() & {"excluded", "crash"} and not is_verbose:
        caveats = [one for one in caveats if (one.code, one.subject) != (FAIR_REPAIRS, "restarts")]
    return wording(caveats, is_verbose=is_verbose)
