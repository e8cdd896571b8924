"""Finds the timers that the boundary keeps waiting under time bounds; see ``liveness/wait_graph.py`` for the rule.

Here a timer may last for many rounds, and every boundary cuts off the timers that start shortly before it. So a
wait counts only if it begins before the first round: then all the time that the boundary allows is too short.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Mapping

from everyway.explorer.liveness.wait_graph import WaitGraph, likeness
from everyway.explorer.search import StateSearch
from everyway.explorer.time_limit import TimeLimit
from everyway.language.action import Action, is_fault, is_repair
from everyway.language.message import NodeId
from everyway.language.time.clocks import Clocks
from everyway.language.world import Timer, World

Transition = tuple[World, Action, World]


def waiting_timers(
    clocks: Clocks, is_within: Mapping[World, bool], taken: Collection[Transition], time_limit: TimeLimit
) -> frozenset[Timer]:
    """Return the timers that are kept waiting, given all worlds and steps of a complete search."""
    numbers = {world: number for number, world in enumerate(is_within)}
    labels: dict[Action, int] = {}
    edges = []
    running: defaultdict[tuple[NodeId, str], list[int]] = defaultdict(list)
    ends: defaultdict[tuple[NodeId, str], list[int]] = defaultdict(list)
    for before, action, after in taken:
        if is_fault(action) or is_repair(action):
            continue
        edges.append((numbers[before], numbers[after], labels.setdefault(action, len(labels))))
        continuing = {timer for timer, is_reset in clocks.timers(before, action, after) if not is_reset}
        for timer in clocks.running(before):
            running[timer].append(numbers[before])
            if timer not in continuing:
                ends[timer].append(numbers[before])
    within = (action for _, action, after in taken if is_within[after])
    graph = WaitGraph(clocks.system, list(is_within.values()), edges, list(labels), within, time_limit)
    early = {numbers[world] for world in _before_first_round(clocks, is_within, taken)}
    return frozenset(
        Timer(*timer, None)
        for timer, states in running.items()
        if graph.waiting_states(states, ends[timer])[list(early.intersection(states))].any()
    )


def _before_first_round(
    clocks: Clocks, is_within: Mapping[World, bool], taken: Collection[Transition]
) -> list[World]:
    """Return the worlds that are reachable without any step that is like an exit."""
    exits = {likeness(action) for _, action, after in taken if not is_within[after]}
    steps: defaultdict[World, list[tuple[Action, World]]] = defaultdict(list)
    for before, action, after in taken:
        if likeness(action) not in exits:
            steps[before].append((action, after))
    search = StateSearch(lambda world: steps[world])
    search.run(clocks.system.initial(), "bfs")
    return search.states
