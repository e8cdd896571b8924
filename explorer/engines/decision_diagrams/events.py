"""Events: the transition relation as products of functions on single parts, learned during saturation.

An event is one path through a model's lookups. Its first lookup is a probe. Whenever saturation reaches a state that
satisfies a probe's conditions with a new value of the part that it reads, the model is evaluated, and each branch of
the answer becomes a further probe or an event. So handlers are called only on combinations that are reachable.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any, NamedTuple

from everyway.explorer.control import prices
from everyway.support.errors import ModelError

from .adapter import Branch, ModelAdapter, Operation, Origin, PartsChangedError, Source, UnsupportedError
from .mdd import ANY, PROBE, Entry, Manager, Relation, StateSet

MAX_VALUES = 200_000
"""A part with more values than this is probably unbounded, and a diagram cannot compress it anyway."""


class Assignment(NamedTuple):
    """The effect that requires one value of a part and replaces it."""

    before: int
    after: int


Effect = Assignment | tuple[Operation, ...]
"""What an event does to one part: an assignment, or operations in order."""
Effects = Mapping[int, Effect]


def apply(effect: Effect, value: int) -> Sequence[int]:
    """Return the values that an effect leads to."""
    if isinstance(effect, Assignment):
        return (effect.after,) if value == effect.before else ()
    values: Sequence[int] = (value,)
    for operation in effect:
        values = [after for before in values for after in operation.apply(before)]
    return values


class DiagramEvent(NamedTuple):
    """Steps that have the same action and the same effect on each part."""

    source: Source
    branch: Branch
    """The last branch, which has the action."""
    guards: Effects
    """The effects without the updates, which never disable an event."""
    effects: Effects
    relation: Relation

    @property
    def action(self) -> Any:
        """The action of its steps."""
        return self.branch.action


class EventGroup(NamedTuple):
    """Events, and the reached states in which they are allowed."""

    states: StateSet
    events: Sequence[DiagramEvent]


class _Probe(NamedTuple):
    source: Source
    lookup: int
    effects: Effects
    common_branches: set[Branch]
    """The common branches that were followed already."""


class Events:
    """The events of a model for one order of its parts.

    Args:
        model: the model.
        order: the part at each level. One more level below them is reserved for the actions of steps.
        manager: has that many levels.

    Raises ``PartsChangedError``, here or during saturation, if a step touches a part that has no level.
    """

    def __init__(self, model: ModelAdapter, order: Sequence[int], manager: Manager) -> None:
        self.model, self.order, self.manager = model, order, manager
        self.level = {part: level for level, part in enumerate(order)}
        self.by_origin: dict[Origin, list[DiagramEvent]] = {origin: [] for origin in Origin}
        self.failure: Relation | None = None
        """The conditions under which the model has raised ``ModelError``."""
        self._probes: list[_Probe] = []
        self._operations: dict[Effect, int] = {}
        # Equal operations must be the same object, so that their events share cached results.
        self._restricted, self._constant = cache(_restricted), cache(_constant)
        self._leaving_due: dict[tuple[int, int], DiagramEvent] = {}
        """By the ``id()`` of an event, which ``by_origin`` keeps alive, and a value of the due timeouts."""
        manager.expand = self._expand
        self.sources = model.sources()
        for source in self.sources:
            self._follow(source, source.branch, {})

    def chain(self, effects: Effects, *extra: Entry) -> Relation:
        """Return the relation of some effects."""
        try:
            return self.manager.chain(
                [*map(self._entry, effects.keys(), effects.values(), strict=True), *extra]
            )
        except KeyError:
            raise PartsChangedError from None

    def _entry(self, part: int, effect: Effect) -> Entry:
        if isinstance(effect, Assignment):
            return self.level[part], *effect
        if effect not in self._operations:
            self._operations[effect] = self.manager.operation(partial(self._apply, part, effect))
        return self.level[part], ANY, self._operations[effect]

    def _apply(self, part: int, effect: Effect, value: int) -> Sequence[int]:
        self._require_bounded(part, value)
        return apply(effect, value)

    def _require_bounded(self, part: int, value: int) -> None:
        if value > MAX_VALUES:
            raise UnsupportedError(f"{self.model.name(part)} takes more than {MAX_VALUES:,} values")

    def where(self, conditions: Mapping[int, Callable[[int], bool]]) -> Relation:
        """Return the relation that keeps the states in which some parts satisfy conditions."""
        return self.chain(
            {part: (Operation(part, partial(_keep_if, holds)),) for part, holds in conditions.items()}
        )

    # Learning.

    def _expand(self, number: int, value: int) -> None:
        probe = self._probes[number]
        part = self.model.part_of(probe.lookup)
        self._require_bounded(part, value)
        self.manager.charge(prices.DIAGRAM_OPERATIONS_PER_LOOKUP)
        try:
            self._look_up(probe, part, value)
        except ModelError:
            self.failure = self.chain({**probe.effects, part: Assignment(value, value)})
            raise

    def _look_up(self, probe: _Probe, part: int, value: int) -> None:
        """Follow the branches of a probe for a value that its part has before the step."""
        earlier = probe.effects.get(part, ())
        for current in apply(earlier, value):
            for branch, afters in self.model.branches(probe.lookup, current).items():
                if isinstance(earlier, Assignment) or not branch.is_common:
                    for after in afters:
                        self._follow(probe.source, branch, {**probe.effects, part: Assignment(value, after)})
                elif branch not in probe.common_branches:
                    probe.common_branches.add(branch)
                    effect = (*earlier, self.model.condition(probe.lookup, branch))
                    self._follow(probe.source, branch, {**probe.effects, part: effect})

    def _follow(self, source: Source, branch: Branch, effects: dict[int, Effect]) -> None:
        for part, before, after in branch.changes:
            # A write to a part that the step has not read is one of ``branch.updates``, not a change.
            earlier = effects[part]
            assert isinstance(earlier, Assignment)
            assert earlier.after == before
            effects[part] = Assignment(earlier.before, after)
        if branch.then:
            self._add_probe(_Probe(source, branch.then, effects, set()))
        else:
            self._add_event(source, branch, effects)

    def _add_probe(self, probe: _Probe) -> None:
        part = self.model.part_of(probe.lookup)
        if isinstance(earlier := probe.effects.get(part), Assignment):
            self._look_up(probe, part, earlier.before)
            return
        if part not in self.level:
            raise PartsChangedError
        conditions = {other: effect for other, effect in probe.effects.items() if other != part}
        self.manager.learn_probe(self.chain(conditions, (self.level[part], ANY, PROBE | len(self._probes))))
        self._probes.append(probe)

    def _add_event(self, source: Source, branch: Branch, guards: Effects) -> None:
        effects = dict(guards)
        for update in branch.updates:
            earlier = effects.get(update.part, ())
            if isinstance(earlier, Assignment):
                effects[update.part] = Assignment(earlier.before, update.apply(earlier.after)[0])
            else:
                effects[update.part] = (*earlier, update)
        for cases in self._cases_for_due(branch, effects):
            its_effects = effects | cases
            event = DiagramEvent(source, branch, {**guards, **cases}, its_effects, self.chain(its_effects))
            self.by_origin[source.origin].append(event)
            self.manager.charge(prices.DIAGRAM_OPERATIONS_PER_EVENT)
            if source.origin in (Origin.ORDINARY, Origin.ENVIRONMENT):
                self.manager.learn_event(event.relation)

    def _cases_for_due(self, branch: Branch, effects: Effects) -> Iterator[dict[int, Effect]]:
        """Split an event into disjoint cases, and yield the effects that each overrides.

        A step clears the due timeouts unless it is idle. If that depends on the state, there is one case for each part
        that may be the first to change, and a last one in which none does.
        """
        due = self.model.due
        if due is None:
            yield {}
            return
        cleared = {due: self._constant(due, 0)}
        assignments = [effect for effect in effects.values() if isinstance(effect, Assignment)]
        if branch.action.writes or any(before != after for before, after in assignments):
            yield cleared
            return
        unchanged: dict[int, Effect] = {}
        for part, effect in effects.items():
            if not isinstance(effect, Assignment) and part not in self.model.observer_parts:
                yield unchanged | {part: self._restricted(part, effect, changes=True)} | cleared
                unchanged[part] = self._restricted(part, effect, changes=False)
        yield unchanged

    def leaving_due(self, event: DiagramEvent, value: int) -> DiagramEvent:
        """Return a timeout that sets the due timeouts to a value, unless it is idle or writes a variable."""
        due = self.model.due
        if due is None or not value or due not in event.effects or event.action.writes:
            return event
        if (key := (id(event), value)) not in self._leaving_due:
            effects = {**event.effects, due: self._constant(due, value)}
            self._leaving_due[key] = event._replace(effects=effects, relation=self.chain(effects))
            self.manager.charge(prices.DIAGRAM_OPERATIONS_PER_EVENT)
        return self._leaving_due[key]

    def relation(self, events: Iterable[DiagramEvent]) -> Relation:
        """Return the union of some events."""
        return self.manager.merge(event.relation for event in events)


def _keep_if(holds: Callable[[int], Hashable], value: int) -> Sequence[int]:
    return (value,) if holds(value) else ()


def _constant(part: int, value: int) -> Effect:
    """Return the effect that replaces any value of a part."""
    return (Operation(part, lambda _: (value,)),)


def _restricted(part: int, effect: Effect, *, changes: bool) -> Effect:
    """Return an effect with only the results that change the part, or with only the others."""

    def results(before: int) -> Sequence[int]:
        return [after for after in apply(effect, before) if (after != before) == changes]

    return (Operation(part, results),)
