"""A progress promise that fails while nodes are down or the network is split: what a repair changes, and the advice.

An assumption of fewer crashes also waives the crashes that are followed by a restart. So it is advised only for several
dead nodes, and only if the search has found no bug in recovery.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

import attrs

from everyway.answer.awaited_nodes import awaited_nodes, may_assume_restarts
from everyway.answer.shown_breaks import lasting_in
from everyway.explorer import Verdict, Waits
from everyway.invariants import atomic_commit
from everyway.invariants.machinery.property import PropertyKind, claim_of
from everyway.language import Budget, Fairness, Faults, System
from everyway.language.fairness import Strength
from everyway.language.semantics.lasting_faults import LastingFaults, with_fair_repairs
from everyway.language.transition_system import TransitionSystem, fault_assumptions
from everyway.language.world import World
from everyway.support.naming import enumerated

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.frontier import Break, Frontier, Standing

_BLOCKING = (atomic_commit.non_blocking.name, atomic_commit.yes_voters_can_decide.name)


def _with_restarts(found: Break) -> dict[str, int]:
    """Return the faults of a violation, with a restart for each crash if a node stays down in it."""
    faults = dict(found.combination.faults)
    if lasting_in(found).down:
        faults["restarts"] = faults["crashes"]
    return faults


def is_cured_by_repair(standing: Standing, found: Break) -> bool:
    """Return whether a promise is known to survive the faults of a violation if none of them lasts."""
    if not lasting_in(found) or found.combination.parameters:
        return False
    repaired = standing if standing.with_repairs is None else standing.with_repairs
    return repaired.budgets.holds(_with_restarts(found))


def fails_despite_repair(standing: Standing, found: Break) -> bool:
    """Return whether a promise is known to fail under the faults of a violation even if none of them lasts."""
    faults = _with_restarts(found)
    breaks = (
        standing.with_repairs.breaks if standing.with_repairs is not None else (standing.despite_repairs,)
    )
    return bool(lasting_in(found)) and any(
        all(count <= faults.get(kind, 0) for kind, count in other.combination.faults.items())
        for other in breaks
        if other is not None and other.is_mistake
    )


def describe_effect_of_repair(standing: Standing, found: Break) -> str:
    """Return the end of a sentence such as "1 crash breaks it", which says what a restart or a heal changes."""
    lasting = lasting_in(found)
    if not lasting:
        return ""
    is_one = len(lasting.down) == 1
    restart = [f"{enumerated(lasting.down)} {'restarts' if is_one else 'restart'}"] if lasting.down else []
    repair = " and ".join([*restart, "the network heals"] if lasting.is_split else restart)
    if is_cured_by_repair(standing, found):
        return f", unless {repair}"
    if fails_despite_repair(standing, found):
        repairs, _ = describe_repairs(restarts=bool(lasting.down), heals=lasting.is_split)
        return f", even if {repairs}"  # that run may crash another node
    return f" if {lasting}"


def advise_on_repairs(frontier: Frontier) -> Iterator[str]:
    """Yield how to declare that nodes restart or partitions heal, or how many nodes may stay down."""
    system = frontier.check.system
    if not isinstance(system, System):
        return
    needs_restarts = needs_heals = False
    for standing in frontier.standings:
        prop, bugs = standing.property, [found for found in standing.breaks if found.is_mistake]
        stalls = [found for found in [standing.unconfirmed] if found and found.verdict.waits is Waits.GROWING]
        stalled = LastingFaults() if standing.unconfirmed is None else lasting_in(standing.unconfirmed)
        if stalled.is_split or any(lasting_in(bug).is_split for bug in bugs):
            needs_heals = True
            # The search may have ended before it tried the other fault, and one edit should be enough.
            needs_restarts |= _is_open(
                frontier, standing, "crashes", Faults(crashes=Budget(1), restarts=Budget(1))
            )
        with_dead_nodes = [found for found in (*bugs, *stalls) if awaited_nodes(found.verdict)]
        crashes = min((found.combination.faults.get("crashes", 0) for found in with_dead_nodes), default=0)
        unrepaired = standing.despite_repairs or standing.stall_despite_repairs
        has_recovery_bug = unrepaired is not None and unrepaired.is_mistake
        if crashes > 1 and not has_recovery_bug and not standing.relies_on_restarts:
            yield f"to excuse {crashes} or more crashes, even with restarts, add to `assumes`:"
            yield f"assume({json.dumps(prop.name, ensure_ascii=False)}, crashes={crashes - 1})"
        elif len(stalled.down) == 1 or (crashes == 1 and any(lasting_in(bug).down for bug in bugs)):
            if may_assume_restarts(system, prop):
                needs_restarts = True
                needs_heals |= _is_open(frontier, standing, "partitions", Faults(partitions=Budget(1)))
        elif crashes == 1 and prop.name in _BLOCKING and system.fairness.restarts is Strength.NONE:
            yield (
                "if participants may wait for a restart, list atomic_commit.with_recovery in promises() instead. That "
                "does not check whether they block while a node is down or the network is split"
            )
        elif not (bugs or stalls) and _excuses_restarts(system, standing):
            yield (
                f'"{claim_of(prop)}" fails although the node restarts, but the model excuses all crashes. '
                "To count that as a bug, remove crashes=0 from assumes"
            )
        elif _hides_recovery(frontier, standing):
            yield "whether participants decide after a restart is not checked: add atomic_commit.recovery to promises()"
    if needs_restarts or needs_heals:
        repairs, _ = describe_repairs(restarts=needs_restarts, heals=needs_heals)
        yield f"to check only runs where {repairs.removeprefix('crashed ')}, declare:"
        yield f"fairness = {_as_source(with_fair_repairs(system.fairness, restarts=needs_restarts, heals=needs_heals))}"


def _is_open(frontier: Frontier, standing: Standing, kind: str, faults: Faults) -> bool:
    """Return whether a temporal promise has to survive a kind of fault, and is not decided under it."""
    prop = standing.property
    if prop.kind is not PropertyKind.TEMPORAL or kind not in frontier.kinds or kind in frontier.impossible:
        return False
    is_required = all(one.allows(prop.name, faults) for one in fault_assumptions(frontier.check.system))
    return is_required and not standing.is_decided_under(kind)


def _excuses_restarts(system: System, standing: Standing) -> bool:
    """Return whether a model counts on restarts, but still assumes no crashes for a promise that needs one."""
    if not standing.relies_on_restarts:
        return False
    return any(
        found.combination.faults == {"crashes": 1, "restarts": 1} for found in standing.known_limits
    ) and any(
        ("crashes", 0) in one.at_most
        for one in fault_assumptions(system)
        if one.applies_to(standing.property.name)
    )


def _hides_recovery(frontier: Frontier, standing: Standing) -> bool:
    """Return whether a model may block after a crash, and no promise asks what happens after the restart."""
    if standing.property.name not in _BLOCKING:
        return False
    is_checked = any(other.property.name == atomic_commit.recovery.name for other in frontier.standings)
    return not is_checked and any("crashes" in found.combination.faults for found in standing.known_limits)


def describe_repairs(*, restarts: bool, heals: bool) -> tuple[str, str]:
    """Return what fair repairs assume, and the beginning of a sentence about the runs that they exclude."""
    if restarts and heals:
        return "crashed nodes restart and partitions heal", "Faults that last forever are then"
    if restarts:
        return "crashed nodes restart", "A node that stays down is then"
    return "partitions heal", "A partition that lasts is then"


def _as_source(fairness: Fairness) -> str:
    """Return the expression that constructs a fairness."""
    arguments = []
    for name, value in attrs.asdict(fairness, recurse=False).items():
        if value != getattr(Fairness(), name):
            plain = sorted(value) if name == "exempt" else getattr(value, "value", value)
            arguments.append(f"{name}={json.dumps(plain, ensure_ascii=False)}")
    return f"Fairness({', '.join(arguments)})"


def advise_on_ignored_repairs(system: TransitionSystem, violations: Iterable[Verdict]) -> list[str]:
    """Return a line for each promise that fails without a repair on which the model counts, but the promise may not."""
    if not isinstance(system, System):
        return []
    lines: dict[str, str] = {}
    for verdict in violations:
        promise = verdict.property
        if promise.repairs or not verdict.path:
            continue
        world = verdict.path[-1].state
        assert isinstance(world, World)
        if system.fairness.restarts is not Strength.NONE and not all(world.up):
            repairs = "restarts"
        elif system.fairness.heals is not Strength.NONE and (world.is_partitioned or world.cut_links):
            repairs = "heals"
        else:
            continue
        if promise.name in _BLOCKING:
            remedy = "use atomic_commit.recovery in its place, as the list atomic_commit.with_recovery does"
        else:
            remedy = "use a @recoverable promise without repairs=False"
        lines.setdefault(
            promise.name,
            f'"{promise.name}" ignores {repairs}, even fair ones. If nodes may wait for them, {remedy}. Blocking '
            "until then is no longer checked",
        )
    return list(lines.values())
