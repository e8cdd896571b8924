"""Advice for a progress promise that fails because its nodes are down: the assumption that makes it a known limit."""

from __future__ import annotations

import json
from collections.abc import Iterable

from everyway.explorer import Verdict
from everyway.invariants.machinery.fair_runs import deciding_atoms
from everyway.invariants.machinery.property import PropertyKind
from everyway.invariants.machinery.state_constraint import stated_formula, without_boundary
from everyway.language.recording import recorded
from everyway.language.world import World
from everyway.support.naming import enumerated


def advise_on_dead_nodes(violations: Iterable[Verdict]) -> list[str]:
    """Return a line for each promise that fails in this way. The violations come with the fewest faults first."""
    lines: dict[str, str] = {}
    for verdict in violations:
        name = verdict.property.name
        if name not in lines and (dead := _dead_nodes(verdict)):
            actions = [visit.action for visit in verdict.path or () if visit.action is not None]
            crashes = sum(action.crashed or action.kind.effects.stops_node for action in actions)
            lines[name] = (
                f"{enumerated(dead)} {'stays' if len(dead) == 1 else 'stay'} down. If no progress is owed then, add "
                f"this assumption: assumes = (assume({json.dumps(name, ensure_ascii=False)}, crashes={crashes - 1}),)"
            )
    return list(lines.values())


def _dead_nodes(verdict: Verdict) -> list[str]:
    """Return the dead ones among the nodes that the unmet goal reads, if they are a majority or all that it blames.

    A design may well be expected to survive the death of a minority, so that gets no advice.
    """
    goal = without_boundary(verdict.property)
    states = [visit.state for visit in verdict.path or ()]
    if not states or not isinstance(world := states[-1], World):
        return []
    if goal.kind is PropertyKind.TEMPORAL and verdict.loop is not None:
        atoms = deciding_atoms(stated_formula(goal), states, verdict.loop)
        if not atoms:
            return []
        goal, _ = atoms[-1]
    elif goal.kind not in (PropertyKind.RECOVERABLE, PropertyKind.NO_DEADLOCK):
        return []
    names = world.roster.names
    violation, reads = recorded([world], goal.judge)
    blamed = [name for name in names if violation is not None and name in violation.nodes]
    if blamed and not any(map(world.is_up, blamed)):
        return blamed
    positions = sorted({read.position for read in reads if read.part in ("node", "up")})
    dead = [names[position] for position in positions if not world.up[position]]
    return dead if 2 * len(dead) > len(positions) else []
