"""Counterfactual runs: takes the steps of a counterexample in another order, to test whether their order matters."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from attrs import frozen

from everyway.invariants.property import Property, PropertyKind
from everyway.language.action import Action, Kind
from everyway.language.shared import Act
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import is_progress
from everyway.support.errors import EverywayError


@frozen(eq=False)
class Reordering:
    """Runs variations of one counterexample."""

    system: TransitionSystem
    prop: Property
    states: Sequence[Any]
    is_stuck: bool
    """Whether the violation is that something never happens."""

    def avoids_violation(self, position: int, actions: Iterable[Any]) -> bool:
        """Return whether the promise holds if the run continues with these actions after ``position`` steps.

        An action that is no longer enabled is replaced by a similar one, such as the delivery of the same reply with
        other contents. If there is none, it is left out.
        """
        state = self.states[position]
        try:
            for wanted in actions:
                if step := self._similar_step(state, wanted):
                    action, after = step
                    if not self.is_stuck and self._is_violated(state, action, after):
                        return False
                    state = after
            return not self.is_stuck or self._is_unblocked(state)
        except EverywayError:  # the model fails in a state that the search had not reached yet
            return False

    def preempts(self, number: int, first: Action, second: Action) -> bool:
        """Return whether a delivery would be ignored if another one came first, in place of step ``number``."""
        try:
            step = self._similar_step(self.states[number - 1], first)
            step = step and self._similar_step(step[1], second)
        except EverywayError:
            return True
        return step is None or not step[0].handler

    def _similar_step(self, state: Any, wanted: Any) -> tuple[Any, Any] | None:
        similar = (one for one in self.system.steps(state) if _event(one[0]) == _event(wanted))
        return max(similar, key=lambda one: _similarity(one[0], wanted), default=None)

    def _is_unblocked(self, state: Any) -> bool:
        """Return whether a state has the goal that the counterexample's last one lacks, or can go on unlike it."""
        end = self.states[-1]
        has_goal = self.prop.judge(state) is None and self.prop.judge(end) is not None
        return has_goal or (has_progress(self.system, state) and not has_progress(self.system, end))

    def _is_violated(self, before: Any, action: Any, after: Any) -> bool:
        if self.prop.kind is PropertyKind.EVERY_STEP:
            return self.prop.judge(before, action, after) is not None
        return self.prop.is_premise_met(after) and self.prop.judge(after) is not None


def has_progress(system: TransitionSystem, state: Any) -> bool:
    """Return whether a state has a step that counts as progress, so that it is no deadlock."""
    return any(is_progress(state, *step) for step in system.steps(state))


def delivery_of(sender: Action, index: int) -> Action:
    """Return an action that stands for the delivery of one of the messages that a step sent."""
    envelope = sender.sent[index]
    return Action(kind=Kind.DELIVERY, node=envelope.to, envelope=envelope)


def _event(action: Any) -> object:
    """Return what identifies an action, apart from the data that it handles."""
    if isinstance(action, Act):
        return action.name, action.arguments
    if not isinstance(action, Action):
        return str(action)
    if action.envelope is None:
        return action.kind, action.node, action.handler, action.about, action.crashed
    envelope = action.envelope
    return action.kind, envelope.sender, envelope.to, type(envelope.message), action.crashed


def _similarity(action: Any, wanted: Any) -> tuple[bool, bool]:
    messages = [one.envelope and one.envelope.message for one in (action, wanted) if isinstance(one, Action)]
    return action == wanted, messages[:1] == messages[1:]
