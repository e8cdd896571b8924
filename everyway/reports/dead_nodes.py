"""Advice for a progress promise that fails because its nodes are down: how to declare that this is no bug."""

from __future__ import annotations

import json
from collections.abc import Iterable

from everyway.explorer import Verdict
from everyway.invariants import atomic_commit
from everyway.invariants.machinery.fair_runs import deciding_atoms
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import stated_formula, without_boundary
from everyway.language import Node, System
from everyway.language.fairness import Strength
from everyway.language.handler import handlers_of
from everyway.language.recording import recorded
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World
from everyway.support.naming import enumerated


def advise_on_dead_nodes(violations: Iterable[Verdict]) -> list[str]:
    """Return a line for each promise that fails in this way. The first violation is the one that is printed."""
    lines: dict[str, str] = {}
    for position, verdict in enumerate(violations):
        name = verdict.property.name
        if name not in lines and (dead := _dead_nodes(verdict)):
            actions = [visit.action for visit in verdict.path or () if visit.action is not None]
            crashes = sum(action.crashed or action.kind.effects.stops_node for action in actions)
            where = "in another run, " if position else ""
            lines[name] = (
                f"{where}{enumerated(dead)} {'stays' if len(dead) == 1 else 'stay'} down. "
                "If no progress is owed then, add "
                f"this assumption: assumes = (assume({json.dumps(name, ensure_ascii=False)}, crashes={crashes - 1}),)"
            )
    return list(lines.values())


def advise_on_optional_restart(system: TransitionSystem, verdict: Verdict) -> list[str]:
    """Return a line if a liveness promise fails because its nodes stay down, and the model allows that."""
    if not isinstance(system, System) or system.fairness.restarts is not Strength.NONE:
        return []
    if verdict.property.kind is not PropertyKind.TEMPORAL or not _dead_nodes(verdict):
        return []
    return ['if crashed nodes come back, set fairness = Fairness(restarts="weak")']


def advise_on_lasting_partition(system: TransitionSystem, verdict: Verdict) -> list[str]:
    """Return a line if a run makes no progress while the network stays split, and the model allows that."""
    promise = verdict.property
    if not isinstance(system, System) or system.fairness.heals is not Strength.NONE or not verdict.path:
        return []
    if promise.kind is not PropertyKind.TEMPORAL:
        return []
    loop = [visit.state for visit in verdict.path[verdict.loop :]]
    if not all(isinstance(world, World) and world.is_partitioned for world in loop):
        return []
    return ['the partition lasts for ever. If partitions heal, declare it: fairness = Fairness(heals="weak")']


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
        if promise.name in (atomic_commit.non_blocking.name, atomic_commit.yes_voters_can_decide.name):
            remedy = "use atomic_commit.recovery in its place, as the list atomic_commit.with_recovery does"
        else:
            remedy = "use a @recoverable promise without repairs=False"
        lines.setdefault(
            promise.name,
            f'"{promise.name}" ignores {repairs}, even fair ones. If nodes may wait for them, {remedy}',
        )
    return list(lines.values())


def _dead_nodes(verdict: Verdict) -> list[str]:
    """Return the dead nodes whose absence may excuse the lack of progress.

    A design may well be expected to survive the death of a minority, so that gets no advice.
    """
    goal = without_boundary(verdict.property)
    states = [visit.state for visit in verdict.path or ()]
    if not states or not isinstance(world := states[-1], World):
        return []
    if goal.kind is PropertyKind.TEMPORAL and verdict.loop is not None:
        atoms = deciding_atoms(stated_formula(goal), states, verdict.loop)
        if not atoms:
            return _dead_majorities(world)
        goal, _ = atoms[-1]
    elif goal.kind not in (PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK):
        return []
    return _dead_among_read(goal, world) or _dead_majorities(world)


def _dead_majorities(world: World) -> list[str]:
    """Return the dead nodes that are down together with most of the nodes that could do their work."""
    dead = []
    for node in world:
        peers = [other for other in world if _can_replace(other, node)]
        down = [peer.id for peer in peers if not world.is_up(peer)]
        if node.id in down and 2 * len(down) > len(peers):
            dead.append(node.id)
    return dead


def _can_replace(other: Node, node: Node) -> bool:
    """Return whether another node is of the same class, or handles all messages that a node does, like a standby."""
    needed = _handled_messages(node)
    return isinstance(other, type(node)) or (bool(needed) and needed <= _handled_messages(other))


def _handled_messages(node: Node) -> set[type]:
    return {message for handler in handlers_of(type(node)) for message in handler.trigger.messages}


def _dead_among_read(goal: Property, world: World) -> list[str]:
    """Return the dead ones among the nodes that an unmet goal reads, if they are a majority or all that it blames."""
    names = world.roster.names
    violation, reads = recorded([world], goal.judge)
    blamed = [name for name in names if violation is not None and name in violation.nodes]
    if blamed and not any(map(world.is_up, blamed)):
        return blamed
    positions = sorted({read.position for read in reads if read.part in ("node", "up")})
    dead = [names[position] for position in positions if not world.up[position]]
    return dead if 2 * len(dead) > len(positions) else []
