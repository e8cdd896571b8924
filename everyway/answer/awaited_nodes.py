"""The crashed nodes for which a run without progress waits. Only for these is it sensible to assume a restart."""

from collections.abc import Sequence
from typing import cast

from attrs import evolve

from everyway.explorer import Check, Verdict
from everyway.invariants.machinery.fair_runs import deciding_atoms
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.state_constraint import stated_formula, without_boundary
from everyway.language import Budget, Faults, Node, System, World
from everyway.language.handler import handlers_of
from everyway.language.recording import recorded
from everyway.language.transition_system import fault_assumptions


def is_restart_advised(check: Check, run: Verdict, down: Sequence[str]) -> bool:
    """Return whether to suggest restarts for a run in which some nodes stay down. The check may test a failover."""
    if not down or check.is_of_library_model or not may_assume_restarts(check.system, run.property):
        return False
    return (run.stall is not None and len(down) == 1) or bool(awaited_nodes(run))


def may_assume_restarts(system: System, prop: Property) -> bool:
    """Return False if the model excuses restarts. Fair ones would then leave no crash that can fail the check."""
    return all(one.allows(prop.name, Faults(restarts=Budget(1))) for one in fault_assumptions(system))


def awaited_nodes(verdict: Verdict) -> list[str]:
    """Return the dead nodes whose absence may excuse the lack of progress.

    A design may well be expected to survive the death of a minority, so that gets no advice.
    """
    goal = without_boundary(verdict.property)
    states = [visit.state for visit in verdict.path or ()]
    if not states or not isinstance(world := states[-1], World):
        return []
    if verdict.stall is not None:
        return _dead_majorities(world)
    if goal.kind is PropertyKind.TEMPORAL and verdict.loop is not None:
        atoms = deciding_atoms(stated_formula(goal), states, verdict.loop)
        if not atoms:
            return _dead_majorities(world)
        goal, position = atoms[-1]
        failing = cast(World, states[position])
        is_met_if_all_are_up = goal.judge(failing) is not None and goal.judge(_all_up(failing)) is None
        if is_met_if_all_are_up and is_about_survivors(verdict):
            return []  # with restarts, the promise would require nothing
    elif goal.kind not in (PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK):
        return []
    return _dead_among_read(goal, world) or _dead_majorities(world)


def is_about_survivors(verdict: Verdict) -> bool:
    """Return whether a loop misses a goal that asks who is up, and would read no dead node's field if it were up."""
    promise, states = without_boundary(verdict.property), [visit.state for visit in verdict.path or ()]
    if promise.kind is not PropertyKind.TEMPORAL or verdict.loop is None:
        return False
    for goal, position in deciding_atoms(stated_formula(promise), states, verdict.loop)[-1:]:
        world = cast(World, states[position])
        reads = [read for one in (world, _all_up(world)) for read in recorded([one], goal.judge)[1]]
        reads_dead_node = any(read.part == "node" and not world.up[read.position] for read in reads)
        return not reads_dead_node and any(read.part == "up" for read in reads)
    return False


def _all_up(world: World) -> World:
    return evolve(world, up=(True,) * len(world.up))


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
