"""Counterfactual runs: takes the steps of a counterexample in another order, to test whether their order matters."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from typing import Any

from attrs import frozen

from everyway.invariants.property import Property, PropertyKind
from everyway.language.action import Action, Kind
from everyway.language.shared import Act
from everyway.support.errors import EverywayError


@frozen(eq=False)
class Reordering:
    """Runs variations of one counterexample of a safety promise."""

    system: Any
    prop: Property
    states: Sequence[Any]

    def avoids_violation(self, position: int, actions: Iterable[Any]) -> bool:
        """Return whether the promise holds if the run continues with these actions after ``position`` steps.

        An action that is no longer enabled is replaced by a similar one, such as the delivery of the same reply with
        other contents. If there is none, it is left out.
        """
        state = self.states[position]
        try:
            for wanted in actions:
                similar = [one for one in self.system.steps(state) if _event(one[0]) == _event(wanted)]
                if similar:
                    action, after = max(similar, key=lambda one: _similarity(one[0], wanted))
                    if self._is_violated(state, action, after):
                        return False
                    state = after
        except EverywayError:  # the model fails in a state that the search had not reached yet
            return False
        return True

    def _is_violated(self, before: Any, action: Any, after: Any) -> bool:
        if self.prop.kind is PropertyKind.EVERY_STEP:
            return self.prop.judge(before, action, after) is not None
        return self.prop.is_premise_met(after) and self.prop.judge(after) is not None


def delivery_of(sender: Action, index: int) -> Action:
    """Return an action that stands for the delivery of one of the messages that a step sent."""
    envelope = sender.sent[index]
    return Action(kind=Kind.DELIVERY, node=envelope.to, envelope=envelope)


def _event(action: Any) -> Hashable:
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
