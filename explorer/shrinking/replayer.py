"""Tolerant replay: after a step has been deleted or a bound lowered, later steps may differ or be impossible.

Each step is replaced by the most similar one that is enabled, and left out if there is none.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from everyway.explorer.verdict import Path, Visit
from everyway.invariants.property import Property
from everyway.language.action import Action, Kind
from everyway.language.faults import Timeouts
from everyway.language.message import Envelope
from everyway.language.shared import Act
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem
from everyway.support.errors import ModelError

from .violations import SAFETY, ViolationTest


def _route(envelope: Envelope | None) -> Any:
    return envelope and (envelope.sender, envelope.to, type(envelope.message))


def _shape(action: Any) -> Any:
    """Return what a step has in common with those that may replace it: not the contents of messages."""
    if isinstance(action, Action):
        where = action.about, action.sides, action.link, _route(action.envelope)
        return action.kind, action.node, action.handler, where
    return (action.name, action.arguments) if isinstance(action, Act) else action


def _similarity(step: Visit, wanted: Visit, envelope: Envelope | None) -> tuple[bool, ...]:
    """Return a sort key for the steps of one shape, given the message that takes the place of the wanted one."""
    action, other = step.action, wanted.action
    if not isinstance(action, Action):
        return action == other, step.state == wanted.state
    return (
        action == other,
        action.envelope == envelope,
        (action.crashed, action.is_false) == (other.crashed, other.is_false),
        [*map(_route, action.unsent)] == [*map(_route, other.unsent)],
        action.label == other.label,
        action.outcome == other.outcome,
    )


class Replayer:
    """Replays steps in one system, and tests the runs against one property."""

    def __init__(self, system: TransitionSystem, prop: Property) -> None:
        self.test = ViolationTest(system, prop)
        self.work = 0
        """How many steps were replayed, not counting those whose result was cached."""
        self._system, self._is_safety = system, prop.kind in SAFETY
        self._taken: dict[tuple[Any, int, Envelope | None], tuple[Visit | None, Visit]] = {}
        """By state, identity of the wanted step, and message. The wanted step is kept, so that its identity is too."""

    def replay(self, prefix: Sequence[Visit], wanted: Iterable[Visit], max_length: int = 0) -> Path | None:
        """Return a run that violates the property; None if the steps do not lead to one, or if the model fails.

        Args:
            prefix: the beginning of a run of this system, at least its initial state.
            wanted: the steps to take from there. Their states may be None.
            max_length: for properties of whole runs: up to how many states ordinary steps are added to end the run.
        """
        path = list(prefix)
        try:
            if self._is_safety:
                is_violated = self.test.is_violated(path) or any(
                    map(self.test.is_violated, self._follow(path, wanted))
                )
            else:
                for _ in self._follow(path, wanted):
                    pass
                is_violated = any(map(self.test.is_violated, self._complete(path, max_length)))
        except ModelError:
            return None
        return tuple(path) if is_violated else None

    def _follow(self, path: list[Visit], wanted: Iterable[Visit]) -> Iterator[list[Visit]]:
        """Extend a path, and yield it after each step."""
        replaced: dict[Envelope, Envelope] = {}
        for visit in wanted:
            envelope = getattr(visit.action, "envelope", None)
            step = self._take(path[-1].state, visit, envelope and replaced.get(envelope, envelope))
            if step is None:
                continue
            if isinstance(step.action, Action) and step.action.sent != visit.action.sent:
                sent = {_route(one): one for one in step.action.sent}
                replaced |= {one: sent.get(_route(one), one) for one in visit.action.sent}
            path.append(step)
            yield path

    def _complete(self, path: list[Visit], max_length: int) -> Iterator[list[Visit]]:
        """Yield a path, and again after each ordinary step that is added to it."""
        yield path
        while len(path) < max_length and (step := next(self.test.ordinary_steps(path[-1].state), None)):
            self.work += 1
            path.append(step)
            yield path

    def _take(self, state: Any, wanted: Visit, envelope: Envelope | None) -> Visit | None:
        key = state, id(wanted), envelope
        if key not in self._taken:
            self.work += 1
            steps = (
                self._steps_like(state, wanted.action, envelope)
                if self.test.is_within_boundary(state)
                else ()
            )
            self._taken[key] = (
                max(steps, key=lambda one: _similarity(one, wanted, envelope), default=None),
                wanted,
            )
        return self._taken[key][0]

    def _steps_like(self, state: Any, action: Any, envelope: Envelope | None) -> list[Visit]:
        system, shape = self._system, _shape(action)
        if not isinstance(system, System) or not _is_local(system, action):
            return [Visit(*step) for step in system.steps(state) if _shape(step[0]) == shape]
        # Computing the successors of all other steps would take most of the time.
        outcomes = [one for one in system.outcomes_of(state, action.node) if _shape(one.action) == shape]
        likely = [one for one in outcomes if one.action.envelope in (envelope, action.envelope)]
        return [Visit(*step) for outcome in likely or outcomes for step in system.taken(state, outcome)]


def _is_local(system: System, action: Any) -> bool:
    """Return whether it depends only on the acting node and its messages whether an action is enabled."""
    if action.node not in system.start or action.node in system.clocked:
        return False
    is_early = action.kind is Kind.TIMEOUT and system.timeouts is Timeouts.EARLY
    return is_early or action.kind.effects.is_local
