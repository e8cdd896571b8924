"""Finds the first step of a run that a related protocol would not take, such as the base protocol of a variant."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from everyway.language.action import Action
from everyway.language.arguments import adjustable_parameters, given_parameters
from everyway.language.copying import construct, constructor_fields
from everyway.language.handler import handlers_of
from everyway.language.model import Model
from everyway.language.protocol import Protocol
from everyway.language.semantics.runs import Transition, follow, similarity
from everyway.language.shared import Act
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem, model_of

from .expressions import format_in_full
from .labels import is_built_in
from .parts import Location, values_of
from .story import told
from .trace import Divergence


def base_system(system: TransitionSystem) -> Any:
    """Return a variant's base protocol with the same sizes and faults."""
    model = model_of(system)
    kind: type = type(model).textbook()
    sizes = {size: value for size, value in adjustable_parameters(model).items() if type(value) is int}
    arguments = sizes | given_parameters(model)
    values = {field: arguments[field] for field in constructor_fields(kind) if field in arguments}
    base: Model = construct(kind, values)
    return (
        system.replace(protocol=base) if isinstance(system, System) and isinstance(base, Protocol) else base
    )


def divergence_from_base(system: TransitionSystem, run: Sequence[Transition]) -> Divergence | None:
    """Return the first step of a variant's run that its base protocol would not take; None for other models."""
    model = model_of(system)
    if not (isinstance(model, Model) and type(model).variant):
        return None
    try:
        base = base_system(system)
        if isinstance(system, System) and _handler_names(system).isdisjoint(_handler_names(base)):
            return None  # it is another design, whose very first step differs
        return find_divergence(run, base, by_label=is_built_in(type(model)))
    except Exception:  # the base was not checked: it may be abstract, or reject these faults or parameters
        return None


def _handler_names(system: System) -> set[str]:
    return {handler.name for kind in system.node_classes for handler in handlers_of(kind)}


def find_divergence(
    run: Sequence[Transition], other: TransitionSystem, *, by_label: bool
) -> Divergence | None:
    """Return the first step of a run that another system takes differently, or None.

    With ``by_label``, nodes are compared by their labels instead of their fields, which leaves out mere bookkeeping.
    """
    # Variants may list their initial states in another order, or add fields that leave several equally close.
    closeness = {start: _count_equal_values(start, run[0][1]) for start in other.initial()}
    closest = max(closeness.values())
    starts = [start for start in closeness if closeness[start] == closest]
    common = max((_common_prefix(run, other, start, by_label) for start in starts), key=len)
    if len(common) == len(run):
        return None
    wanted = run[len(common)]
    reactions = [step for step in other.steps(common[-1][1]) if _event(step[0]) == _event(wanted[0])]
    instead = max(reactions, key=lambda step: _resemblance(step, wanted), default=None)
    return Divergence(len(common), told(instead[0], other) if instead else "")


def _count_equal_values(first: Any, second: Any) -> int:
    """Return the number of fields and variables on which two states agree. Their nodes may have other classes."""
    others = values_of(second).items()
    return sum(item in others for item in values_of(first).items())


def _common_prefix(
    run: Sequence[Transition], other: TransitionSystem, start: Any, by_label: bool
) -> list[Transition]:
    # A field that only one side has, or that differs from the start, such as a switch, is no difference of a step.
    own, others = values_of(run[0][1]), values_of(start)
    compared = [location for location, value in own.items() if (location, value) in others.items()]

    def is_same(step: Transition, wanted: Transition) -> bool:
        return _event(step[0]) == _event(wanted[0]) and _effect(*step, compared, by_label) == _effect(
            *wanted, compared, by_label
        )

    return follow(other, start, run[1:], is_same, _resemblance)


def _resemblance(step: Transition, wanted: Transition) -> tuple[Any, ...]:
    """Return a sort key for the reactions to one event. A node's text may omit the fields in which they differ."""
    (action, after), (wanted_action, wanted_state) = step, wanted
    equal_values = _count_equal_values(after, wanted_state)
    if isinstance(action, Act):
        return (equal_values,)
    return action.handler == wanted_action.handler, equal_values, similarity(action, wanted_action)


def _event(action: Action | Act) -> tuple[Any, ...]:
    """Return the event that triggered an action, without the node's reaction."""
    if isinstance(action, Act):
        return action.name, action.arguments
    envelope = action.envelope
    message = None if envelope is None else (envelope.sender, envelope.to, str(envelope.message))
    return action.kind, action.node, message, action.about, action.sides, action.link, action.crashed


def _effect(
    action: Action | Act, after: Any, compared: Sequence[Location], by_label: bool
) -> tuple[Any, ...]:
    """Return the new values and the messages of a step. They are text, because the two sides may have other classes."""
    values = values_of(after)
    state = [format_in_full(values.get(location)) for location in compared]
    if isinstance(action, Act):
        return (state,)
    if by_label:
        state = [] if action.node is None else [str(after[action.node])]
    sent = sorted((envelope.to, str(envelope.message)) for envelope in action.sent)
    return state, sent, sorted(map(str, action.writes))
