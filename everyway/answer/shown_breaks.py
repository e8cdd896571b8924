"""Which runs of an automatic search its outputs show, and in which order.

``CheckAnswer.cases`` does the same for a single check.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from everyway.answer.awaited_nodes import awaited_nodes, is_about_survivors
from everyway.explorer import Outcome, Verdict, Waits
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import System, World
from everyway.language.semantics.lasting_faults import LastingFaults
lazy from everyway.explorer.automatic.frontier.space.inference import REPAIRABLE

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.frontier import Break, Frontier


def break_to_show(frontier: Frontier, drawn: Break | None = None) -> Break | None:
    """Return the run that leads every output; None if nothing breaks or stalls."""
    return next(iter(breaks_to_show(frontier, drawn)), None)


def breaks_to_show(frontier: Frontier, drawn: Break | None = None) -> list[Break]:
    """Return the bugs, or else the unconfirmed runs, or else the known limits, the most telling first.

    A bug that was ``drawn`` during the search stays first, so the verdict and the test of a fix are about it.
    """
    breaks = _by_interest(frontier)
    if drawn is None or not (frontier.mistakes and drawn.is_mistake and is_confirmed(drawn)):
        return breaks
    leading = next((found for found in frontier.all_breaks if found.is_same_case(drawn)), drawn)
    return [leading, *(found for found in breaks if found is not leading)]


def _by_interest(frontier: Frontier) -> list[Break]:
    """Return the breaks to show. A lack of progress while a node stays down is rarely news, so it comes last."""
    failures = frontier.mistakes or frontier.unconfirmed
    if not failures:
        return sorted(frontier.known_limits, key=only_lacks_majority)
    if not needs_lasting_fault(failures[0]):
        return list(failures)
    candidates = [*failures, *breaks_despite_repairs(frontier), *frontier.unconfirmed]
    leading = [
        found
        for found in candidates
        if found.is_mistake and not needs_lasting_fault(found)
        if found.verdict.waits is Waits.GROWING or (frontier.mistakes and is_confirmed(found))
    ]
    leading.sort(key=lambda found: not is_confirmed(found))
    return list({id(found): found for found in (*leading, *failures)}.values())


def bugs_to_show(frontier: Frontier, drawn: Break | None = None) -> list[Break]:
    """Return the confirmed bugs among ``breaks_to_show``."""
    return [found for found in breaks_to_show(frontier, drawn) if found.is_mistake and is_confirmed(found)]


def breaks_despite_repairs(frontier: Frontier) -> list[Break]:
    """Return the violations and stalls that remain if nodes restart and partitions heal."""
    return [
        found
        for standing in frontier.standings
        for found in (standing.despite_repairs, standing.stall_despite_repairs)
        if found is not None
    ]


def is_confirmed(found: Break) -> bool:
    """Return whether a run proves a violation, unlike a stall."""
    return found.verdict.outcome is not Outcome.UNKNOWN


def needs_lasting_fault(found: Break) -> bool:
    """Return whether a run lacks progress while a node stays down or a partition lasts."""
    prop, path = found.verdict.property, found.verdict.path
    if path and _is_about_progress(found) and not prop.repairs:
        return bool(LastingFaults.of(found.check.system, [path[-1].state]))
    lasting = lasting_in(found)
    if lasting.down and not lasting.is_split and is_about_survivors(found.verdict):
        return bool(awaited_nodes(found.verdict))  # otherwise the dead node is what the promise is about
    return bool(lasting)


def lasting_in(found: Break) -> LastingFaults:
    """Return the ``lasting_faults`` of a break."""
    faults = found.combination.faults
    lacks_restart = faults.get("restarts", 0) < faults.get("crashes", 0)
    return lasting_faults(found.check.system, found.verdict, lacks_restart=lacks_restart)


def lasting_faults(system: object, verdict: Verdict, *, lacks_restart: bool) -> LastingFaults:
    """Return the faults that last in a violation, if its promise could make use of their repair.

    No repair that the budgets allow leaves a trap. So a node that is down there counts only if ``lacks_restart``.
    """
    if verdict.loop_states or verdict.path is None:
        return LastingFaults.of(system, verdict.loop_states)
    is_trap = verdict.property.kind in (PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK)
    if not (is_trap and verdict.property.repairs and lacks_restart):
        return LastingFaults()
    return LastingFaults(LastingFaults.of(system, [verdict.path[-1].state]).down)


def only_lacks_majority(found: Break) -> bool:
    """Return whether a known limit only says that nothing progresses once most of several like nodes are down."""
    system, path = found.check.system, found.verdict.path
    if found.is_mistake or path is None or not _is_about_progress(found):
        return False
    end = path[-1].state
    if not isinstance(system, System) or not isinstance(end, World):
        return False
    sizes = Counter(system.roles.values())
    down = Counter(role for name, role in system.roles.items() if not end.is_up(name))
    return any(count > 1 and 2 * count >= sizes[role] for role, count in down.items())


def _is_about_progress(found: Break) -> bool:
    return found.verdict.property.kind in REPAIRABLE
