"""Evaluation of Python predicates on sets of states and steps.

A predicate is run with its reads recorded. Each value of each part is then replaced by a representative that looks the
same to all reads so far. This projects the set to a much smaller one of *views*, and only these are evaluated. If an
evaluation reads something new, the projection is refined and all results are discarded.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from everyway.explorer.control import prices
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.reads import Read
from everyway.support.errors import ModelError

from .counting import size_of
from .events import Assignment, DiagramEvent, Effect, apply
from .mdd import ANY, Entry, Integers, Relation, StateSet, Vector, rows_of
from .space import StateSpace

MIN_SPLIT_VIEWS, MAX_BATCH_VIEWS = 48, 1 << 13
"""Fewer views than the first number are always evaluated one by one. More than the second are always split first."""
_IRRELEVANT, _SATISFIED, _FOUND, _RAISED = range(4)
_GOALS = (PropertyKind.POSSIBLE, PropertyKind.RECOVERABLE, PropertyKind.ATOM)


class Judgement(NamedTuple):
    """What a property says of a set of states, or of the steps out of them."""

    found: StateSet
    """Where a goal is true, or another property is violated."""
    premise: StateSet
    """Where the premise is true."""
    raised: StateSet
    """Where the predicate raises ``ModelError``."""


class _NewReadError(Exception):
    """The predicate has read something that the projection does not preserve."""


class _Evaluator:
    """The projection and the results of one property."""

    def __init__(self, space: StateSpace, prop: Property, poll: Callable[[], object]) -> None:
        self._space, self._model, self._manager = space, space.model, space.manager
        self._prop, self._poll = prop, poll
        self._recorder = space.model.recorder()
        self._refine()

    @property
    def reads(self) -> list[Read]:
        """Everything that the property has read so far."""
        return list(self._recorder.reads)

    def _refine(self) -> None:
        """Make the projection preserve all reads so far."""
        self._reads: list[Read] = list(self._recorder.reads)
        self._seen: list[dict[int, list[Callable[[Any], Hashable]]]] = [defaultdict(list), defaultdict(list)]
        """For the state before a step, or the only one, and the state after: what is read of each part."""
        for read in self._reads:
            if read.part != "action":
                for part, see in self._model.parts_read(read):
                    self._seen[read.world][part].append(see)
        self._results = [self._manager.empty] * 4
        """The views with each result."""
        self._reset()
        self._projection = self._manager.chain(
            (level, ANY, self._manager.operation(partial(self._represent, level, {})))
            for level in range(self._manager.depth - 1)
        )

    def _reset(self) -> None:
        """Forget what depends on the reads."""

    def _appearance(self, side: int, part: int, value: int) -> Hashable:
        held = self._model.values(part)[value]
        return tuple([(type(seen := see(held)), seen) for see in self._seen[side].get(part, ())])

    def _class_of(self, level: int, value: int) -> Hashable:
        """Return what the reads see of a value at a level."""
        return self._appearance(0, self._space.order[level], value)

    def _represent(self, level: int, representatives: dict[Hashable, int], value: int) -> tuple[int]:
        return (representatives.setdefault(self._class_of(level, value), value),)

    def _arguments(self, rows: Integers) -> Iterable[tuple[Sequence[Any], Any]]:
        """Return for each view the worlds and the action to evaluate the property on."""
        return (((world,), None) for world in self._model.recordable_worlds(self._space.order, rows[:, :-1]))

    def _result(self, *arguments: Any) -> int:
        prop = self._prop
        try:
            if prop.kind in _GOALS:
                return _FOUND if prop.judge(*arguments) is None else _SATISFIED
            if prop.kind is PropertyKind.EVERY_STEP:
                arguments = arguments[0], arguments[2], arguments[1]
            if not prop.is_premise_met(*arguments):
                return _IRRELEVANT
            return _SATISFIED if prop.judge(*arguments) is None else _FOUND
        except ModelError:
            return _RAISED

    def _classify(self, cases: StateSet) -> Judgement:
        """Evaluate all views of a set. Raises ``_NewReadError`` if the projection is too coarse."""
        views = cases.image(self._projection)
        pending = [views - self._manager.union(self._results)]
        while pending:
            self._poll()
            if some := pending.pop():
                pending += self._evaluate_or_split(some)

        def having(*results: int) -> StateSet:
            chosen = views & self._manager.union(self._results[result] for result in results)
            return cases if chosen is views else cases.preimage(chosen, self._projection)

        return Judgement(having(_FOUND), having(_SATISFIED, _FOUND), having(_RAISED))

    def _evaluate_or_split(self, views: StateSet) -> list[StateSet]:
        """Store the results of some views, or return a partition of them.

        A predicate that returns early reads few parts, and has the same result in all views that agree on these. So the
        views are split by the first part that it reads and in which they differ, as in a decision tree.
        """
        diagram = views.edges()
        size = size_of(diagram)
        if size >= MIN_SPLIT_VIEWS:
            varying = {level for level, edges in enumerate(diagram) if np.ptp(edges.values)}
            result, levels = self._sample(views.first())
            read = [level for level in levels if level in varying]
            if not read:
                self._results[result] |= views
                return []
            if size > MAX_BATCH_VIEWS or len(read) < len(varying):
                parts = []
                for value in np.unique(diagram[read[0]].values).tolist():
                    self._poll()  # an image scans all values of a counter, but the kernel counts that as one step
                    parts.append(views.image(self._manager.chain([(read[0], value, value)])))
                return parts
        rows = rows_of(diagram)
        results = np.array(self._evaluate(self._recorder, rows))
        for result in np.unique(results).tolist():
            is_chosen = results == result
            self._results[result] |= views if is_chosen.all() else self._manager.set_of(rows[is_chosen])
        return []

    def _sample(self, view: Vector) -> tuple[int, list[int]]:
        """Return the result of one view, and the levels that were read for it, in order."""
        recorder = self._model.recorder()
        [result] = self._evaluate(recorder, np.array([view]))
        levels: dict[int, None] = {}
        for read in recorder.reads:
            if read.part == "action":
                levels[self._manager.depth - 1] = None
            else:
                # A channel without a level is always empty.
                level = self._space.events.level
                levels |= {level[part]: None for part, _ in self._model.parts_read(read) if part in level}
        return result, list(levels)

    def _evaluate(self, recorder: Any, rows: Integers) -> list[int]:
        results = []
        with self._model.time_limit:
            for worlds, action in self._arguments(rows):
                results.append(recorder.ask(self._result, worlds, action))
                if len(results) > MIN_SPLIT_VIEWS and len(recorder.reads) > len(self._reads):
                    break
        self._manager.charge(prices.DIAGRAM_OPERATIONS_PER_EVALUATION * len(results))
        self._recorder.reads.update(recorder.reads)
        if len(self._recorder.reads) > len(self._reads):
            raise _NewReadError
        return results


class StateEvaluator(_Evaluator):
    """Evaluates a property of states.

    Args:
        space: the state space.
        prop: the property.
        poll: called often; it may raise an exception to stop the evaluation.
    """

    def judge(self, states: StateSet) -> Judgement:
        """Return what the property says of some states."""
        while True:
            try:
                return self._classify(states)
            except _NewReadError:
                self._refine()


class StepEvaluator(_Evaluator):
    """Evaluates a property of steps; the arguments are those of ``StateEvaluator``.

    A step is encoded as the state before it, except at the levels where the property sees a change. These hold codes
    for pairs of values, which are numbered after the values. The last level holds the action.
    """

    def judge(self) -> Judgement:
        """Return what the property says of all known steps, as sets of the states before them."""
        while True:
            self._refine()  # parts may have gained values, which moves the codes
            steps = self._manager.union(
                states.image(self._relation(events)) for states, events in self._space.groups()
            )
            try:
                judgement = self._classify(steps)
            except _NewReadError:
                # What is read before a step is mostly read after it too, and each refinement is expensive.
                before = [read for read in self._recorder.reads if read.part != "action"]
                self._recorder.reads.update(dict.fromkeys(read._replace(world=1) for read in before))
                continue
            entries = [
                (level, ANY, self._manager.operation(partial(self._before, level)))
                for level in range(self._manager.depth)
            ]
            decoding = self._manager.chain(entries)
            return Judgement(*(some.image(decoding) for some in judgement))

    def _reset(self) -> None:
        self._first_code = [len(self._model.values(part)) for part in self._space.order]
        self._pairs: list[list[tuple[int, int]]] = [[] for _ in self._space.order]
        self._codes: dict[tuple[int, int, Hashable], int] = {}
        self._entries: dict[tuple[int, Effect], Entry] = {}
        self._action_fields = [read.field for read in self._reads if read.part == "action"]
        self._actions: list[Any] = []
        self._labels: dict[tuple[Any, ...], int] = {}

    def _pair(self, level: int, code: int) -> tuple[int, int]:
        first = self._first_code[level]
        return (code, code) if code < first else self._pairs[level][code - first]

    def _before(self, level: int, code: int) -> tuple[int]:
        return (self._pair(level, code)[0] if level < len(self._pairs) else 0,)

    def _encode(self, level: int, effect: Effect, before: int) -> list[int]:
        part, codes = self._space.order[level], []
        for after in apply(effect, before):
            appearance = self._appearance(1, part, after)
            if appearance == self._appearance(1, part, before):
                codes.append(before)
                continue
            if (key := (level, before, appearance)) not in self._codes:
                self._codes[key] = self._first_code[level] + len(self._pairs[level])
                self._pairs[level].append((before, after))
            codes.append(self._codes[key])
        return codes

    def _entry(self, part: int, effect: Effect) -> Entry:
        if (part, effect) not in self._entries:
            level = self._space.events.level[part]
            if not isinstance(effect, Assignment):
                entry = level, ANY, self._manager.operation(partial(self._encode, level, effect))
            else:
                entry = level, effect.before, self._encode(level, effect, effect.before)[0]
            self._entries[part, effect] = entry
        return self._entries[part, effect]

    def _label(self, action: Any) -> Entry:
        seen = [getattr(action, name) if name else action for name in self._action_fields]
        label = self._labels.setdefault((*map(type, seen), *seen), len(self._actions))
        if label == len(self._actions):
            self._actions.append(action)
        return self._manager.depth - 1, 0, label

    def _relation(self, events: Iterable[DiagramEvent]) -> Relation:
        """Return the relation from states to the codes of their steps."""
        chains, is_read = set(), self._seen[1].__contains__
        for event in events:
            effects = {**event.guards, **{part: one for part, one in event.effects.items() if is_read(part)}}
            chains.add(
                (*map(self._entry, effects.keys(), effects.values(), strict=True), self._label(event.action))
            )
        return self._manager.merge(map(self._manager.chain, sorted(chains)))

    def _class_of(self, level: int, value: int) -> Hashable:
        part, (before, after) = self._space.order[level], self._pair(level, value)
        return self._appearance(0, part, before), self._appearance(1, part, after)

    def _arguments(self, rows: Integers) -> Iterable[tuple[Sequence[Any], Any]]:
        sides = np.stack([rows[:, :-1]] * 2)
        for level, pairs in enumerate(self._pairs):
            positions = rows[:, level] - self._first_code[level]
            if (is_code := positions >= 0).any():
                sides[:, is_code, level] = np.array([pairs[at] for at in positions[is_code].tolist()]).T
        befores, afters = (self._model.recordable_worlds(self._space.order, side) for side in sides)
        actions = [self._actions[label] for label in rows[:, -1].tolist()]
        return zip(zip(befores, afters, strict=True), actions, strict=True)
