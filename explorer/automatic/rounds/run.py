"""A run of the reference semantics that computes only the steps that it takes.

``System.steps`` computes every successor, which takes dozens of times as long. So each method here tests the conditions
of one kind of step, and does nothing if that step is not enabled.
"""

import random
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import cast

from everyway.explorer.verdict import Visit
from everyway.language.action import Action, Kind
from everyway.language.faults import Timeouts
from everyway.language.handler import Occasion, handler_groups
from everyway.language.message import Envelope, NodeId
from everyway.language.semantics.behaviour import query
from everyway.language.semantics.fault_steps import duplications
from everyway.language.semantics.handler_outcome import HandlerOutcome
from everyway.language.semantics.node_steps import outcomes_on
from everyway.language.semantics.timeouts.due_timeouts import keep_due_if_idle, timer_of, without_due
from everyway.language.semantics.timeouts.timeout_steps import changing_steps
from everyway.language.semantics.updates import apply_outcome, has_left, spend_fault
from everyway.language.system import System
from everyway.language.world import World

MAX_SETTLING_STEPS = 40
"""Some protocols never become quiescent."""


class LazyRun:
    """A run that grows by one chosen step at a time.

    Args:
        system: the system whose steps are taken.
        prefix: the run so far, at least its initial state.
        rng: chooses among the outcomes of a handler.
        on_step: called with the path after each step. It may end the run by raising an exception.
    """

    def __init__(
        self,
        system: System,
        prefix: Sequence[Visit],
        rng: random.Random,
        on_step: Callable[[Sequence[Visit]], None],
    ) -> None:
        self.system = system
        self.path = list(prefix)
        self.world = cast(World, prefix[-1].state)
        self._random = rng
        self._on_step = on_step

    def _take(self, steps: Iterable[tuple[Action, World]]) -> list[Envelope]:
        """Take the first of some steps, if there is one, and return the messages that it sends."""
        step = next(iter(steps), None)
        if step is None:
            return []
        action, self.world = step
        self.path.append(Visit(action, self.world))
        self._on_step(self.path)
        return list(action.sent)

    def _take_any(self, steps: Iterable[tuple[Action, World]]) -> list[Envelope]:
        """Like ``_take``, for a random one of the steps that no crash interrupts."""
        complete = [(action, after) for action, after in steps if not action.crashed]
        self._random.shuffle(complete)
        return self._take(complete)

    def allows(self, kind: str, target: NodeId | Envelope) -> bool:
        """Return whether a kind of fault may strike a node or a message now."""
        return has_left(self.world, kind) and self.system.may_strike(kind, target)

    # Steps that a node starts.

    def triggers(self, name: NodeId, *, with_faults: bool = True) -> list[HandlerOutcome]:
        """Return the choices, the running timers and the suspicions of a node."""
        system, world = self.system, self.world
        if not world.is_up(name):
            return []
        outcomes = list(outcomes_on(system, world, Occasion.CHOICE, world[name]))
        if system.timeouts is not Timeouts.NEVER:
            outcomes += outcomes_on(system, world, Occasion.TIMEOUT, world[name])
        if system.has_handlers(Occasion.SUSPICION):
            for other in system.roster.names:
                is_false = world.is_up(other)
                if other != name and (not is_false or (with_faults and self.allows("suspicions", other))):
                    suspect = partial(system.behaviour.on_suspicion, is_false=is_false)
                    outcomes += query(world, suspect, world[name], other)
        return outcomes

    def fire(self, trigger: HandlerOutcome) -> list[Envelope]:
        """Take one of the ``triggers``, and return the messages that it sends."""
        if trigger.action.kind is not Kind.TIMEOUT or not self.system.timeouts.is_late:
            return self._take(self.system.taken(self.world, trigger))
        if any(self._progress_steps()):
            if self.allows("premature", trigger.state.id):
                return self._take(keep_due_if_idle(self.world, self._early_timeout(trigger)))
            # The timer has to wait for every message that is not lost.
            for envelope in self.world.in_flight():
                self.lose(envelope)
            self.settle()
        steps = self.system.steps_without_lookahead(self.world, has_faults=False)
        timer = timer_of(trigger.action)
        return self._take_any(step for step in steps if step[0].is_late and timer_of(step[0]) == timer)

    def _early_timeout(self, trigger: HandlerOutcome) -> Iterator[tuple[Action, World]]:
        system, world = self.system, without_due(self.world)
        node = world[trigger.state.id]
        wanted = timer_of(trigger.action), trigger.action.outcome
        for handlers in handler_groups(type(node), Occasion.TIMEOUT):
            ask = partial(system.behaviour.on_premature_timeout, handlers=handlers)
            for outcome in query(world, ask, node):
                if (timer_of(outcome.action), outcome.action.outcome) == wanted:
                    yield from apply_outcome(system, spend_fault(world, "premature"), outcome, before=world)

    def _progress_steps(self) -> Iterator[tuple[Action, World]]:
        """Yield the steps that a late timeout waits for."""
        return changing_steps(self.system, without_due(self.world))

    def settle(self) -> None:
        """Take ordinary steps until only timeouts can make progress."""
        for _ in range(MAX_SETTLING_STEPS):
            step = next(self._progress_steps(), None)
            if step is None:
                return
            self._take([step])

    # Messages.

    def in_flight(self, sent: Envelope) -> Envelope | None:
        """Return a message as its link holds it, which for a call may be with another number; None if it is gone."""
        content = self.system.link(self.world, *sent.ends).content()
        if sent.call is None:
            return sent if sent in content else None
        return next((one for one in content if (one.call, one.message) == (sent.call, sent.message)), None)

    def ahead_of(self, envelope: Envelope) -> tuple[Envelope, ...]:
        """Return the messages that are before one in its queue."""
        if envelope.call is not None or not self.system.network_between(*envelope.ends).is_ordered:
            return ()
        queue = self.system.link(self.world, *envelope.ends).messages.content()
        return queue[: queue.index(envelope)] if envelope in queue else ()

    def deliver(self, sent: Envelope) -> list[Envelope]:
        """Deliver a message, and return those that its handler sends."""
        world, envelope = self.world, self.in_flight(sent)
        if envelope is None or self.ahead_of(envelope) or not world.is_up(envelope.to):
            return []
        outcomes = query(world, self.system.behaviour.on_delivery, world[envelope.to], envelope)
        return self._take(self.system.taken(world, self._random.choice(outcomes))) if outcomes else []

    def lose(self, sent: Envelope) -> None:
        """Lose a message."""
        if self.allows("losses", sent) and (envelope := self.in_flight(sent)) is not None:
            self._take(self.system.losses(self.world, envelope))

    def duplicate(self, sent: Envelope) -> None:
        """Add a copy of a message."""
        if self.allows("duplicates", sent) and (envelope := self.in_flight(sent)) is not None:
            self._take(duplications(self.system, without_due(self.world), envelope))

    # Crashes.

    def crash(self, name: NodeId) -> None:
        """Crash a node."""
        if self.world.is_up(name) and self.allows("crashes", name):
            self._take([self.system.crash(self.world, name)])

    def restart(self, name: NodeId) -> list[Envelope]:
        """Restart a node, and return the messages that it sends."""
        if self.world.is_up(name) or not self.allows("restarts", name):
            return []
        return self._take_any(self.system.restarts(self.world, name))
