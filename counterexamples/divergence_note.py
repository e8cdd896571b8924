"""Words what the base protocol of a variant does instead of a step. A note is empty if that is not known."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from everyway.language.action import Action, Kind
from everyway.language.semantics.runs import Transition
from everyway.language.shared import Act
from everyway.language.transition_system import TransitionSystem, model_of
from everyway.support.naming import enumerated, hyphenated

from .labels import describe_values, with_labels
from .parts import Location, values_of

MAX_CLAUSES = 2
"""The number of differences that a note names."""


def describe_refusal(base: TransitionSystem, action: Action | Act) -> str:
    """Return the note for a step of the variant to whose event the base protocol does not react."""
    if isinstance(action, Action) and action.crashed:
        return ""  # the base protocol may react, but with a step that no crash can interrupt
    if isinstance(action, Act) or action.kind is Kind.CHOICE:
        return _note(base, "does not allow this step here")
    if action.kind is Kind.TIMEOUT:
        return _note(base, "does not time out here")
    if action.kind is Kind.SUSPICION:
        return _note(base, "does not act on this suspicion")
    if action.kind is Kind.DELIVERY and action.envelope:  # it may ignore the message, or put it off
        return _note(base, f"does not act on {hyphenated(type(action.envelope.message).__name__)} here")
    return ""


def describe_reaction(
    base: TransitionSystem,
    before: Any,
    instead: Action | Act,
    values: Mapping[Location, Any],
    step: Transition,
) -> str:
    """Return the note for a step of the variant that the base protocol takes differently.

    Args:
        base: the base protocol.
        before: its state before the step.
        instead: its action.
        values: the values that this action leaves, where they differ from the variant's.
        step: the step of the variant.
    """
    action, after = step
    messages = []
    if isinstance(instead, Action):
        is_ignored = instead.kind is Kind.DELIVERY and action.handler and not instead.handler
        is_other_choice = instead.kind is Kind.CHOICE and instead.handler != action.handler
        if is_ignored or is_other_choice:
            return describe_refusal(base, action)
        messages = _other_messages(instead, action)[:MAX_CLAUSES]
    old, in_variant = values_of(before), values_of(after)
    fields = []
    for location, value in values.items():
        verb = "keeps" if old.get(location) == value else "sets"
        fields.append(f"{verb} {describe_values(location[1], value, in_variant.get(location))}")
    clauses = [*fields[: MAX_CLAUSES - len(messages)], *messages]
    return _note(base, " and ".join(clauses)) if clauses else ""


def _other_messages(instead: Action, action: Action) -> list[str]:
    """Return clauses for the messages that only the base protocol sends, or else for those that it does not send."""
    if added := _sent_only_by(instead, action):
        return [f"sends {message}" for message in added]
    return [f"does not send {message}" for message in _sent_only_by(action, instead)]


def _sent_only_by(action: Action, other: Action) -> list[str]:
    """Return texts such as "abort to P1 and P2"."""
    common = {(envelope.message, envelope.to) for envelope in with_labels(other).sent}
    receivers: dict[str, list[str]] = {}
    for envelope in with_labels(action).sent:
        if (envelope.message, envelope.to) not in common:
            receivers.setdefault(envelope.message, []).append(envelope.to)
    return [f"{message} to {enumerated(nodes)}" for message, nodes in receivers.items()]


def _note(base: TransitionSystem, predicate: str) -> str:
    return f"Without this variant, {type(model_of(base)).title()} {predicate}."
