"""Measures a wait in rounds of fairness, as k-liveness does (Claessen & Sörensson, FMCAD 2012).

A *round* lasts until each weakly fair class that was enabled at its start has been taken or disabled, and each strongly
fair class that has been enabled since it was last taken has been taken. A round also needs a state without the goal,
and one without each excuse.

A fair run that violates the promise has a suffix with infinitely many rounds. So the count may begin in any state, and
if it has a limit, the promise holds. Steps would be no measure, as unfair runs have any number.

What a round needs is a set of bits: one for each class, followed by one for the goal and for each excuse.
"""

from __future__ import annotations

import heapq
from collections.abc import Callable, Sequence
from typing import NamedTuple

import numpy as np

from everyway.explorer.liveness.graph import StateGraph
from everyway.explorer.liveness.reachability import Mask
from everyway.language.fairness import Strength
from everyway.support.components import components_of

WORK_PER_STEP = 1.5e-6


class RunEnd(NamedTuple):
    """The end of a run."""

    rounds: int
    due: int
    """What the present round still needs."""
    state: int
    step: int
    """The position of the last step in the graph, unless ``before`` is None."""
    before: RunEnd | None

    def history(self) -> list[RunEnd]:
        """Return the ends of all prefixes of the run, from the shortest."""
        ends = [self]
        while (before := ends[-1].before) is not None:
            ends.append(before)
        return ends[::-1]


def longest_runs(
    graph: StateGraph,
    is_member: Mask,
    escapes: Sequence[Mask],
    is_far: Mask,
    spend: Callable[[float], None],
    *,
    pools: bool = True,
) -> dict[int, RunEnd]:
    """Return for each of some states the run among them that has the most rounds up to that state.

    Args:
        graph: has all steps of these states, and no fair cycle among them that violates the promise.
        is_member: the states.
        escapes: for the goal and for each excuse, the states in which it is true.
        is_far: the states that only the latest bound has added. A strongly fair class that is enabled neither there
            nor on a cycle counts as weak, since a run may refuse ever new classes, such as numbered messages.
        spend: counts work.
        pools: whether runs that meet with equal rounds pool what they have done. That may count too many rounds, but
            never too few, and avoids a search of all subsets of the classes. Otherwise only the run that has done
            most is kept, so that the count is that of a real run.
    """
    members = np.flatnonzero(is_member)
    sources = np.repeat(np.arange(graph.states), np.diff(graph.begins))
    is_inner = is_member[sources] & is_member[graph.targets]
    component = components_of(graph.states, sources[is_inner], graph.targets[is_inner])
    may_recur = is_member & (is_far | (np.bincount(component)[component] > 1))
    bits = [0 if kind.strength is Strength.NONE else 1 << number for number, kind in enumerate(graph.kinds)]
    bits.append(0)  # for NO_CLASS, which is -1
    escape_bits = [1 << (len(graph.kinds) + number) for number in range(len(escapes))]
    all_escapes = sum(escape_bits)
    recurring = np.intersect1d(
        graph.classes[may_recur[sources]], np.flatnonzero(graph.strengths(Strength.STRONG))
    )
    strong = sum(bits[number] for number in recurring.tolist())

    begins, targets, classes = graph.begins.tolist(), graph.targets.tolist(), graph.classes.tolist()
    enabled, stays_due = {}, {}
    ends: dict[int, dict[int, RunEnd]] = {}  # by state, and by the strong classes that the run has refused
    for state in members.tolist():
        enabled[state] = sum({bits[number] for number in classes[begins[state] : begins[state + 1]]})
        true_here = sum(bit for bit, is_true in zip(escape_bits, escapes, strict=True) if is_true[state])
        stays_due[state] = enabled[state] | strong | true_here
        ends[state] = {enabled[state] & strong: RunEnd(0, enabled[state] | all_escapes, state, 0, None)}

    # SCCs are numbered from the sinks. In this order, only a state on a cycle is visited more than once.
    rank = (-component).tolist()
    queue, queued = sorted((rank[state], state) for state in ends), set(ends)
    while queue:
        _, state = heapq.heappop(queue)
        queued.remove(state)
        steps = [step for step in range(begins[state], begins[state + 1]) if targets[step] in ends]
        spend(WORK_PER_STEP * (1 + len(steps)) * (1 + len(ends[state])))
        for refused, end in ends[state].items():
            for step in steps:
                target, untaken = targets[step], ~bits[classes[step]]
                now_refused = (refused & untaken) | (enabled[target] & strong)
                rounds, due = end.rounds, end.due & untaken & stays_due[target]
                if not due:
                    rounds, due = rounds + 1, enabled[target] | now_refused | all_escapes
                known = ends[target].get(now_refused)
                if known is not None and known.rounds >= rounds:
                    due = due & known.due if pools else due
                    if known.rounds > rounds or due.bit_count() >= known.due.bit_count():
                        continue
                ends[target][now_refused] = RunEnd(rounds, due, target, step, end)
                if target not in queued:
                    queued.add(target)
                    heapq.heappush(queue, (rank[target], target))
    return {state: max(some.values(), key=lambda end: end.rounds) for state, some in ends.items()}
