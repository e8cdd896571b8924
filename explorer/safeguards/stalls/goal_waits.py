"""Follows the waits for the goal of a temporal promise beyond the boundary, within wider and wider bounds.

Each search takes all steps other than faults after which the goal is still owed. If no run leaves its bound, and none
loops or stops, every wait ends. Otherwise the longest wait from each first state is compared under two successive
bounds, in ``rounds.py``. Equal lengths are no proof: a livelock with very long rounds may not show yet.

With ``heals_first``, a state in which a fair heal is enabled has no other step. Retries then cannot pile up behind a
partition, but the result covers only the partitions that heal within the original bound.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from functools import reduce
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np

from everyway.explorer.growth.doubling import Doubling
from everyway.explorer.liveness.decision import violating_lassos
from everyway.explorer.liveness.graph import NO_CLASS, GraphBuilder
from everyway.explorer.liveness.pending import Obligation
from everyway.explorer.liveness.reachability import Mask, Numbers, Reachability, mask_of
from everyway.explorer.safeguards.regions.region import OutOfWorkError, Region
from everyway.explorer.verdict import Waits
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.invariants.machinery.temporal import Atom, Either, finally_, globally
from everyway.language.action import is_fault
from everyway.language.fairness import fairness_classes
from everyway.language.semantics.bound import NO_BOUND, Bound
from everyway.language.semantics.runs import likely_steps
from everyway.support.components import components_of
from everyway.support.errors import ModelError

from .rounds import Rounds, Wait
from .waiting_runs import is_heal

LEVEL_WORK = 0.6
"""If the waits did not get longer, further doublings get this much work."""
AUDITED_STATES = 12
GRAPH_BYTES_PER_STEP, ROUNDS_BYTES_PER_STEP = 150, 350
"""About the peak memory for building the graph of the waits, and for counting its rounds."""


class WaitAuditError(Exception):
    """The search of the waits differs from the reference semantics. The text is as for ``Audit.difference``."""


class WaitSearch:
    """The states of a region that follow some seeds while a goal is owed. ``extend`` sets the other attributes.

    The first of the ``escapes`` is the goal, and the others are its excuses.
    """

    def __init__(
        self,
        region: Region,
        escapes: Sequence[Property],
        seeds: Numbers,
        *,
        must_last: bool,
        heals_first: bool = False,
    ) -> None:
        self._region, self._must_last = region, must_last
        self._heals_first = heals_first
        self._goal, self._escapes = escapes[0], escapes
        self.seeds = self._reached = seeds
        self._inside = np.zeros(0, np.int64)

    def extend(self, bound: Bound) -> None:
        """Search within a bound that includes the previous one."""
        region = self._region
        region.set_bound(bound)
        edges = self._expand_all()
        while region.finds_more_timeouts(self._reached):
            edges = self._expand_all()
        count, is_within = len(region), region.is_within(self._reached)
        self._is_far = ~mask_of(self._inside, count)
        """Which states were not within the previous bound."""
        self._inside, self.exits = self._reached[is_within], self._reached[~is_within]
        self._truths = {
            atom: mask_of(self._reached[region.holds(atom, self._reached)], count) for atom in self._escapes
        }
        self._sources, targets, self._labels = edges[np.argsort(edges[:, 0], kind="stable")].T
        builder = GraphBuilder(fairness_classes(region.system))
        used, positions = np.unique(self._labels, return_inverse=True)
        classes = np.array([builder.number_of(region.actions[label]) for label in used.tolist()], np.int64)
        builder.add(np.bincount(self._sources, minlength=count), targets, classes[positions])
        self._graph = builder.graph(mask_of(self._inside, count), self.seeds)
        self._audit()

    def _expand_all(self) -> Numbers:
        region, frontier, blocks = self._region, self._reached, []
        step_count = 0
        while len(frontier):
            steps = region.steps(frontier)
            blocks.append(self._without_delayed_heals(steps) if self._heals_first else steps)
            step_count += len(blocks[-1])
            region.claim(GRAPH_BYTES_PER_STEP * step_count)
            frontier = np.unique(blocks[-1][:, 1])
            frontier = frontier[~mask_of(self._reached, len(region))[frontier]]
            if not self._must_last:
                frontier = frontier[~region.holds(self._goal, frontier)]
            self._reached = np.concatenate([self._reached, frontier])
        return np.concatenate(blocks)

    def _without_delayed_heals(self, steps: Numbers) -> Numbers:
        sources, _, labels = steps.T
        heals = [label for label in np.unique(labels).tolist() if is_heal(self._region.actions[label])]
        is_healing = np.isin(labels, heals)
        kept: Numbers = steps[is_healing | ~np.isin(sources, sources[is_healing])]
        return kept

    def _audit(self) -> None:
        """Raise ``WaitAuditError`` if the reference semantics prolongs a wait by a step that the search lacks."""
        region, is_reached = self._region, mask_of(self._reached, self._graph.states)
        sample = self._inside[:: 1 + len(self._inside) // AUDITED_STATES]
        for number, state in zip(sample.tolist(), region.states(sample), strict=True):
            targets = self._graph.targets[self._graph.begins[number] : self._graph.begins[number + 1]]
            known = {state, *region.states(targets[is_reached[targets]])}
            steps = list(likely_steps(region.system, state))
            if self._heals_first:
                steps = [(action, after) for action, after in steps if is_heal(action)] or steps
            for action, after in steps:
                is_owed = self._must_last or self._goal.judge(after) is not None
                if is_owed and not is_fault(action) and after not in known:
                    raise WaitAuditError(
                        f"the audit found the step '{action}' beyond the bound, which the search missed"
                    )

    def reaching(self, states: Sequence[int] | Numbers) -> Mask:
        """Return which expanded states reach one of some states."""
        graph = self._graph
        found: Mask = Reachability(graph.states, graph.targets, self._sources).closure(
            mask_of(states, graph.states)
        )
        found &= graph.is_expanded
        return found

    def fair_lasso(self) -> tuple[int, list[Any]] | None:
        """Return the seed and the actions of a fair run that loops or stops without the goal, if there is one."""
        graph = self._graph
        has_cycle = components_of(graph.states, self._sources, graph.targets).max() + 1 < graph.states
        if not (has_cycle or graph.may_rest().any()):
            return None  # this saves building the product
        # The search has no step out of a goal that need not last, so the same formula serves both kinds.
        lasts = reduce(Either, [finally_(globally(Atom(atom))) for atom in self._escapes])
        prop = Property("lasts", PropertyKind.TEMPORAL, self._goal.predicate, formula=lasts)
        lassos = violating_lassos(prop, graph, self._truths.__getitem__, self._region.system, lambda _: None)
        if (lasso := next(lassos, None)) is None:
            return None
        states = [*lasso.stem, *(state for _, state in lasso.loop)]
        classes = [NO_CLASS for _ in lasso.stem[1:]] + [number for number, _ in lasso.loop]
        return states[0], [
            self._action(*ends, number) for ends, number in zip(pairwise(states), classes, strict=True)
        ]

    def longest_waits(self, *, pools: bool = True) -> dict[int, Wait]:
        """Return the longest wait from each seed from which some run leaves the bound."""
        self._region.claim(ROUNDS_BYTES_PER_STEP * len(self._sources))
        rounds = Rounds(self._graph, list(self._truths.values()), self._is_far)
        waits = rounds.longest_waits(self._region.spend, pools=pools)
        return {seed: waits[seed] for seed in self.seeds[self.reaching(self.exits)[self.seeds]].tolist()}

    def actions_of(self, wait: Wait) -> list[Any]:
        """Return the actions of a wait."""
        steps = [suffix.step for suffix in wait.suffixes() if suffix.rest is not None]
        return [self._region.actions[self._labels[step]] for step in steps]

    def _action(self, source: int, target: int, preferred_class: int) -> Any:
        graph = self._graph
        steps = [step for step in range(*graph.begins[source : source + 2]) if graph.targets[step] == target]
        return self._region.actions[
            self._labels[max(steps, key=lambda step: graph.classes[step] == preferred_class)]
        ]


class Followed(NamedTuple):
    """What is known of the waits."""

    waits: Waits
    bound: Bound = NO_BOUND
    """The limits that runs have left in the widest complete search; none if a run loops or stops."""
    seed: int = 0
    """The position of a given state whose wait does not end, or is the longest so far."""
    rise: int = 0
    """The rounds that the last doubling has added to that wait."""
    is_backlog: bool = False
    """For ``UNFOLLOWED``: whether the waits got longer, but the longest did not go on."""


def _compare(before: Mapping[int, Wait], after: Mapping[int, Wait], seeds: Numbers, bound: Bound) -> Followed:
    """Compare the longest waits under two bounds."""
    rises = {seed: wait.rounds - before[seed].rounds for seed, wait in after.items() if seed in before}
    most = max(rises.values(), default=0)
    if most <= 0:
        return Followed(Waits.LEVEL, bound)
    # The first seeds have the shortest runs. A difference of one round depends only on where the bound cuts a run.
    position = next(at for at, seed in enumerate(seeds.tolist()) if rises.get(seed, 0) >= max(1, most - 1))
    return Followed(Waits.GROWING, bound, position, rises[seeds[position]])


def _has_just_levelled(results: Sequence[Followed]) -> bool:
    """Return whether only the last doubling has added no round. Under backoff, the next may add one again."""
    return [result.waits for result in results[-2:]] == [Waits.GROWING, Waits.LEVEL]


class GoalWaits:
    """Judges the waits for one goal. The methods raise ``ModelError`` if the model fails beyond its boundary."""

    def __init__(self, region: Region, obligation: Obligation, *, heals_first: bool = False) -> None:
        self._heals_first = heals_first
        self._region, self._must_last = region, obligation.must_last
        self._system, self._max_work = region.system, region.max_work
        self._escapes = [
            Property("goal", PropertyKind.ATOM, Obligation(formula, None).is_met)
            for formula in (obligation.goal, *obligation.excuses)
        ]
        self._bound = NO_BOUND
        """The bound of the widest complete search."""

    def _search_from(self, seeds: Numbers) -> WaitSearch:
        return WaitSearch(
            self._region,
            self._escapes,
            np.unique(seeds),
            must_last=self._must_last,
            heals_first=self._heals_first,
        )

    def follow(self, exits: Sequence[Any]) -> Followed:
        """Return what becomes of the waits in some states just outside the boundary."""
        result = self._follow(exits, Doubling(self._system, exits))
        if result.waits is not Waits.UNFOLLOWED or result.is_backlog or not self._bound:
            return result
        # Only the first search has finished. A part of the next ones can still show a stall, but nothing else.
        self._region.max_work = self._region.work + self._max_work / 2
        longest = [exits[result.seed]]
        narrow = self._follow(longest, Doubling(self._system, longest, keeps_messages=True))
        return narrow._replace(seed=result.seed) if narrow.waits is Waits.GROWING else result

    def follow_briefly(self, exits: Sequence[Any], max_work: float) -> Followed:
        """Like ``follow``, with less work. A stall is still confirmed with all of it."""
        self._region.max_work = max_work
        return self._follow(exits, Doubling(self._system, exits))

    def _follow(self, exits: Sequence[Any], doubling: Doubling) -> Followed:
        region, max_work = self._region, self._region.max_work
        results, previous = [Followed(Waits.UNFOLLOWED)], dict[int, Wait]()
        try:
            seeds = region.add(exits)
            search = self._search_from(seeds)
            while not doubling.is_last or _has_just_levelled(results):
                search.extend(bound := doubling.widen(exits))
                if (lasso := search.fair_lasso()) is not None:
                    self._bound = bound
                    return Followed(Waits.GROWING, seed=seeds.tolist().index(lasso[0]))
                if not len(search.exits):
                    return Followed(Waits.ENDED)
                waits = search.longest_waits()
                exits, self._bound = region.states(search.exits), bound
                if previous:
                    results.append(_compare(previous, waits, seeds, doubling.exceeded_by(exits)))
                    level_work = min(region.max_work, region.work + LEVEL_WORK)
                    is_settled = results[-1].waits is Waits.LEVEL and not _has_just_levelled(results)
                    region.max_work = level_work if is_settled else max_work
                else:
                    longest = max(waits, key=lambda seed: waits[seed].rounds)
                    results = [Followed(Waits.UNFOLLOWED, seed=seeds.tolist().index(longest))]
                previous = waits
        except OutOfWorkError:
            pass
        except ModelError:
            if results[-1].waits is not Waits.GROWING:
                raise
        result = results[-1]
        if result.waits is Waits.GROWING:
            wait = previous[seeds[result.seed]]
            if self._is_backlog(wait, result.rise, doubling, exits):
                return Followed(Waits.UNFOLLOWED, result.bound, is_backlog=True)
        return result

    def _is_backlog(self, wait: Wait, rise: int, doubling: Doubling, exits: Sequence[Any]) -> bool:
        """Return whether a wait stops growing, once it has had as many rounds as the last doubling added.

        A wider bound lets a longer queue build up in the first rounds, but each queue is served. A livelock goes on
        from any of its states, so a further doubling adds at least as many rounds as the last, and no bound
        is wide enough for all runs to end.
        """
        self._region.max_work = self._region.work + self._max_work / 2
        # A round begins exactly here. From the next state, a single further step might complete one more.
        *_, start = (suffix for suffix in wait.suffixes() if suffix.rounds > wait.rounds - rise)
        search, rounds = self._search_from(np.array([start.state])), []
        with suppress(OutOfWorkError, ModelError):
            for bound in (self._bound, doubling.doubled(self._bound, exits)):
                search.extend(bound)
                if search.fair_lasso() is not None:
                    return False
                rounds.append(max((one.rounds for one in search.longest_waits().values()), default=0))
            return 2 * (rounds[1] - rounds[0]) < rise or self._ends_later(search, doubling)
        return False

    def _ends_later(self, search: WaitSearch, doubling: Doubling) -> bool:
        """Return whether all runs of a search end within the doublings that were too large for all waits together."""
        while len(search.exits) and not doubling.is_last:
            search.extend(doubling.widen(self._region.states(search.exits)))
        return not len(search.exits) and search.fair_lasso() is None

    def endless_run(self, state: Any) -> list[Any]:
        """Return the actions of a fair run from a state whose wait does not end; none if the work runs out."""
        self._region.max_work = self._region.work + self._max_work
        with suppress(OutOfWorkError):
            search = self._search_from(self._region.add([state]))
            search.extend(self._bound)
            if (lasso := search.fair_lasso()) is not None:
                return lasso[1]
            for longest in search.longest_waits(pools=False).values():
                return search.actions_of(longest)
        return []
