"""Guesses the growing fields that starve a timer, and tests the verdicts of a search that ignores them.

``decide/`` repeats a search with the timeouts of numbered cycles (``language/semantics/numbered_cycles.py``). A
verdict of that search counts only if

- its promise reads no ignored field, as it could tell apart the rounds that the cycle treats as one;
- long runs stay in the cycles: in those of its run if it has one, and otherwise in all; and
- its violation of safety does not vanish if the timeout fires many rounds later. The promise may see an ignored field
  through an observer, or through a copy that the timeout makes.

Any other promise keeps the verdict of the first search, which names the starved timer.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import cache
from typing import cast

from everyway.explorer.engine import Explored
from everyway.explorer.shrinking.violations import SAFETY, explain_violation
from everyway.explorer.verdict import Outcome, Path, Verdict, Visit, as_path
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.message_reads import record_reads
from everyway.invariants.machinery.property import Property
from everyway.invariants.machinery.state_constraint import without_boundary
from everyway.language.finding import Finding
from everyway.language.handler import message_types
from everyway.language.semantics.bound import NO_BOUNDARY
from everyway.language.semantics.runs import follow, likely_steps, trigger_of
from everyway.language.semantics.shapes import GrowingFields
from everyway.language.system import System
from everyway.language.transition_system import with_bound
from everyway.language.world import World
from everyway.support.errors import ModelError

NUMBERED_TRAFFIC = Finding(
    "timeout-despite-traffic",
    "a node's own steps do not reset its timer",
    is_assumption=True,
)
MAX_SAMPLED_WAITS = 50
"""Before the second search, the reads of a promise are recorded in this many states for each timer."""


def may_lack_timeout(verdict: Verdict) -> bool:
    """Return whether a further timeout may change a verdict. A run stays a run, but a loop may become unfair."""
    return verdict.path is None or verdict.loop is not None


def promises_to_repeat(
    system: System, search: Explored, verdicts: Iterable[Verdict], growing: GrowingFields
) -> list[Property]:
    """Return the promises that a second search may decide, if it ignores some fields."""
    worlds = [world for waits in search.cut_waits.values() for world in waits[:MAX_SAMPLED_WAITS]]
    return [
        verdict.property
        for verdict in filter(may_lack_timeout, verdicts)
        if not _reads_growing_field(system, verdict.property, growing, worlds)
    ]


def _reads_growing_field(
    system: System, prop: Property, growing: GrowingFields, worlds: Sequence[World]
) -> bool:
    """Return whether a promise reads one of some fields in some worlds, or in the steps out of them."""
    steps = ((world, *step) for world in worlds for step in system.steps_without_lookahead(world))
    recorder = record_reads(properties_to_evaluate([without_boundary(prop)]), worlds, steps)
    messages = {owner.name for owner, _ in growing.addresses if owner.link is not None}
    classes = [kind for kind in message_types(system.node_classes) if kind.__name__ in messages]
    if recorder.message_reads.include(classes) or not messages.isdisjoint(recorder.message_reads):
        return True
    return any(growing.is_seen_by(read, system.roster) for read in recorder.reads)


def confirmed_verdicts(system: System, search: Explored, verdicts: Iterable[Verdict]) -> list[Verdict]:
    """Return those verdicts of a search with numbered cycles that count."""
    from everyway.explorer.liveness.pending import StoredGraph  # it imports NumPy

    rule = system.numbered_cycles
    assert rule is not None
    graph = cast(StoredGraph, search)
    confirms_all = cache(rule.confirms_all)

    @cache
    def all_worlds() -> list[World]:
        return [graph.world(number) for number in range(search.statistics.states)]

    def is_confirmed(verdict: Verdict) -> bool:
        run = (verdict.unconfirmed.verdict if verdict.unconfirmed else verdict).path
        if run is None and verdict.outcome is Outcome.UNKNOWN and not verdict.rests_on_boundary:
            return False  # a limit has stopped the search
        worlds = all_worlds() if run is None else [cast(World, visit.state) for visit in run]
        if _reads_growing_field(system, verdict.property, rule.growing, worlds):
            return False
        if run is None:
            return confirms_all()
        before_timeouts = [at for at, visit in enumerate(run[1:]) if visit.action.ignored_fields]
        if not all(rule.confirms(worlds[at]) for at in before_timeouts):
            return False
        return not any(_needs_this_round(system, verdict.property, run, at) for at in before_timeouts)

    return list(filter(is_confirmed, verdicts))


def _needs_this_round(system: System, prop: Property, run: Path, position: int) -> bool:
    """Return whether a run keeps a safety promise if its steps from some position on are taken many rounds later."""
    assert system.numbered_cycles is not None
    if prop.kind not in SAFETY:
        return False
    unbounded = with_bound(system, NO_BOUNDARY)
    state = cast(World, run[position].state)
    rounds = system.numbered_cycles.later_rounds(state)
    with suppress(ModelError):  # the model need not work beyond its boundary
        later = list(as_path(follow(unbounded, state, rounds)))
        if not rounds or len(later) <= len(rounds):
            return False
        for visit in run[position + 1 :]:
            steps = likely_steps(unbounded, later[-1].state)
            alike = [step for step in steps if trigger_of(step[0]) == trigger_of(visit.action)]
            if len(alike) != 1:
                return False  # the later run is not known to be the same but for its numbers
            later.append(Visit(*alike[0]))
            if explain_violation(prop, later) is not None:
                return False
        return True
    return False
