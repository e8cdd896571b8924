"""Words what the base protocol of a variant does instead of a step. A clause is empty if that is not known."""

from collections.abc import Collection, Mapping
from typing import Any

from everyway.counterexamples.conditions.calls import Prober
from everyway.counterexamples.values.parts import Location, values_of
from everyway.counterexamples.wording.labels import describe_values, with_labels
from everyway.counterexamples.wording.sentences import predicate_of
from everyway.language.action import Action, Kind
from everyway.language.message import Envelope
from everyway.language.semantics.runs import Transition
from everyway.language.shared import Act
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World
from everyway.support.naming import enumerated, hyphenated, spaced

MAX_CLAUSES = 2
"""The number of differences that a note names."""


def describe_refusal(base: TransitionSystem, before: Any, action: Action | Act) -> str:
    """Return the clause for a step of the variant to whose event the base protocol does not react in ``before``."""
    if isinstance(action, Action) and action.crashed:
        return ""  # the base protocol may react, but with a step that no crash can interrupt
    if isinstance(action, Act):
        return "this step is not possible here"
    if action.kind is Kind.CHOICE:
        return f"{action.node} cannot take this step here"
    if action.kind is Kind.TIMEOUT:
        return f"{action.node} does not time out here"
    if action.kind is Kind.SUSPICION:
        return f"{action.node} ignores this suspicion"
    if action.kind is Kind.DELIVERY and action.envelope:
        return _describe_refused_message(base, before, action.envelope)
    return ""


def _describe_refused_message(base: TransitionSystem, before: World, envelope: Envelope) -> str:
    # The base protocol may have classes of its own, so its message equals the variant's only as text.
    twins = (one for one in before.in_flight() if _as_text(one) == _as_text(envelope))
    twin = next(twins, None)
    if twin is None:
        return ""
    name = hyphenated(type(envelope.message).__name__)
    calls = Prober(base).delivery(before, twin)
    if any(call.is_deferred for call in calls):
        return f"{envelope.to} makes this {name} wait"
    return "" if any(call.is_enabled for call in calls) else f"{envelope.to} ignores this {name}"


def _as_text(envelope: Envelope) -> tuple[str, str, str]:
    return envelope.sender, envelope.to, str(envelope.message)


def describe_reaction(
    base: TransitionSystem,
    before: Any,
    instead: Action | Act,
    values: Mapping[Location, Any],
    step: Transition,
    unread: Collection[Envelope] = (),
) -> str:
    """Return the clause for a step of the variant that the base protocol takes differently.

    Args:
        base: the base protocol.
        before: its state before the step.
        instead: its action.
        values: the values that this action leaves, where they differ from the variant's.
        step: the step of the variant.
        unread: those of its messages that have no part in the violation, because they never arrive.
    """
    action, after = step
    messages = []
    if isinstance(instead, Action):
        is_ignored = instead.kind is Kind.DELIVERY and action.handler and not instead.handler
        is_other_choice = instead.kind is Kind.CHOICE and instead.handler != action.handler
        if is_ignored or is_other_choice:
            return describe_refusal(base, before, action)
        # The name of a handler that both steps run does not tell them apart.
        is_shared_name = instead.label in (action.label, spaced(action.handler))
        if not is_shared_name and (reaction := predicate_of(instead, base)):
            return f"{instead.node} {reaction}"
        common = set(map(_as_text, instead.sent))
        extra = [envelope for envelope in action.sent if _as_text(envelope) not in common]
        is_harmless = bool(extra) and all(envelope in unread for envelope in extra)
        if not (is_harmless and values):
            messages = _other_messages(instead, action)[:MAX_CLAUSES]
    old, in_variant = values_of(before), values_of(after)
    fields = []
    for location, value in values.items():
        verb = "keeps" if old.get(location) == value else "sets"
        fields.append(f"{verb} {describe_values(location[1], value, in_variant.get(location))}")
    clauses = messages or fields[:MAX_CLAUSES]
    actor = instead.node if isinstance(instead, Action) else "this step"
    return f"{actor} {' and '.join(clauses)}" if clauses else ""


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
