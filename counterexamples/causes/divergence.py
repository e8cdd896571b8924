"""Finds the step of a run that a related protocol would not take, such as the base of a variant or a copy."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

from attrs import evolve

from everyway.counterexamples.trace import Divergence, Setback, SetbackKind
from everyway.counterexamples.values.expressions import format_in_full
from everyway.counterexamples.values.parts import Location, values_of, with_value
from everyway.counterexamples.wording.labels import library_original
from everyway.counterexamples.wording.sentences import told
from everyway.invariants.machinery.property import Property
from everyway.language.action import Action, is_fault, is_repair
from everyway.language.arguments import adjustable_parameters, given_parameters
from everyway.language.copying import construct, constructor_fields
from everyway.language.handler import handlers_of
from everyway.language.message import Envelope
from everyway.language.model import Model, is_narrowing
from everyway.language.node import state_label
from everyway.language.protocol import Protocol
from everyway.language.semantics.runs import Transition, follow, similarity
from everyway.language.shared import Act
from everyway.language.system import System
from everyway.language.transition_system import TransitionSystem, model_of, short_lookahead
from everyway.language.world import World

from .divergence_note import describe_reaction, describe_refusal
from .experiments import Experiments

STANDARD_PROTOCOL, BASE_MODEL = "In the standard protocol", "In the model without this variant"
"""The first words of the note on the step of a variant of the library, and of a user's."""
LIBRARY_MODEL = "In the library's model"
"""Those for a copy."""
_ENVIRONMENT = ("network", "timeouts", "fairness")


def base_system(system: TransitionSystem) -> Any:
    """Return a variant's base protocol with the same sizes and faults."""
    return _with_class(system, type(model_of(system)).textbook())


def _with_class(system: TransitionSystem, kind: type) -> Any:
    model = model_of(system)
    # A switch that narrows the model counts as a size. Any other may be the variant's mistake.
    sizes = {
        name: value
        for name, value in adjustable_parameters(model).items()
        if type(value) is int or is_narrowing(model, name)
    }
    arguments = sizes | given_parameters(model)
    values = {field: arguments[field] for field in constructor_fields(kind) if field in arguments}
    base: Model = construct(kind, values)
    return (
        system.replace(protocol=base) if isinstance(system, System) and isinstance(base, Protocol) else base
    )


def divergence_from_base(
    system: TransitionSystem, prop: Property, run: Sequence[Transition], *, is_narrated: bool
) -> Divergence | None:
    """Return the step of a counterexample that the base protocol would not take; None if the model has no base.

    The base of a variant is its standard protocol, and that of a user's copy is the library's model.
    """
    model = model_of(system)
    if not isinstance(model, Model):
        return None
    kind = type(model)
    bases: list[tuple[type, str]] = []
    if original := library_original(kind):
        bases.append((original, LIBRARY_MODEL))
    if kind.variant:
        bases.append((kind.textbook(), STANDARD_PROTOCOL if original or is_narrated else BASE_MODEL))
    for base, lead in bases:
        if found := _divergence_from(base, system, prop, run, by_label=is_narrated):
            return evolve(found, note=f"{lead}, {found.note}.") if found.note else found
    return None


def runs_without_variant(
    system: TransitionSystem, run: Sequence[Transition]
) -> Iterator[tuple[Any, list[Transition]]]:
    """Yield each protocol that a variant is derived from and that can take all events of a run, with its own run."""
    variant = type(model_of(system))
    for kind in variant.__mro__[1:]:
        if not issubclass(kind, variant.textbook()):
            continue
        # The base system would inherit these settings, although they may be the variant's mistake.
        if any(getattr(kind, name, None) != getattr(variant, name, None) for name in _ENVIRONMENT):
            continue
        with suppress(Exception):  # the base was not checked, and may reject these faults or parameters
            base = _closest_follower(run, _with_class(system, kind), by_label=False)
            while len(base.taken) < len(run) and (step := base.reaction(run[len(base.taken)])):
                base.continue_with(step, run)
            if len(base.taken) == len(run):
                yield base.system, base.taken


def compare_stuck_copy(system: TransitionSystem, run: Sequence[Transition]) -> tuple[Setback | None, str]:
    """Follow a stuck run of a copy in the library's model.

    Return the first step that differs there, and ``Trace.missing_step`` for the last state that both reach.
    """
    original = library_original(type(model_of(system)))
    assert original is not None
    edit, missing_step = None, ""
    with suppress(Exception):  # the original was not checked, and may reject these faults or parameters
        base = _closest_follower(run, _with_class(system, original), by_label=False)
        while (number := len(base.taken)) < len(run):
            before, instead = base.taken[-1][1], base.reaction(run[number])
            if instead is None:
                # A late timeout of the copy may fire only because it lacks another step.
                if edit is None and (missing_step := _describe_missing_step(system, run, base)):
                    break
                note = describe_refusal(base.system, before, run[number][0])
            else:
                values = base.differing_values(instead, run[number])
                note = describe_reaction(base.system, before, instead[0], values, run[number])
            if edit is None and note:
                edit = Setback(number, SetbackKind.EDIT, f"{LIBRARY_MODEL}, {note}.")
            if instead is None or _sent(instead[0]) != _sent(run[number][0]):
                break  # all further differences may be consequences of this one
            base.continue_with(instead, run)
        else:
            missing_step = _describe_missing_step(system, run, base)
    return edit, missing_step


def _describe_missing_step(system: TransitionSystem, run: Sequence[Transition], base: _Follower) -> str:
    """Name the last step that only the library's model can take, in the part of a run that it has followed."""

    def rule_of(action: Action | Act) -> tuple[Any, ...]:
        return _event(action), action.handler if isinstance(action, Action) else ""

    for position, (_, state) in reversed(list(enumerate(base.taken))):
        own = {rule_of(action) for action, _ in system.steps(run[position][1])}
        for action, after in base.system.steps(state):
            if after != state and not (is_fault(action) or is_repair(action)) and rule_of(action) not in own:
                when = f"after step {position}" if position else "at the start"
                rule = getattr(action, "handler", "") or "another step"
                return f"{LIBRARY_MODEL}, {rule} is enabled {when}: {told(action, base.system)}."
    return ""


def _divergence_from(
    kind: type, system: TransitionSystem, prop: Property, run: Sequence[Transition], *, by_label: bool
) -> Divergence | None:
    try:
        base = _with_class(system, kind)
        if isinstance(system, System) and _handler_names(system).isdisjoint(_handler_names(base)):
            return None  # it is another design, whose very first step differs
        if isinstance(system, System) and system.declared_timing and not base.declared_timing:
            return None  # only the variant has clocks, so its timers run in other states
        follower = _closest_follower(run, base, by_label=by_label)
        return _decisive_divergence(run, follower, Experiments(system, prop, run, None))
    except Exception:  # the base was not checked: it may be abstract, or reject these faults or parameters
        return None


def _handler_names(system: System) -> set[str]:
    return {handler.name for kind in system.node_classes for handler in handlers_of(kind)}


def find_divergence(run: Sequence[Transition], other: TransitionSystem) -> Divergence | None:
    """Return the first step of a run that another system takes differently, or None.

    Nodes are compared by their labels instead of their fields, which leaves out mere bookkeeping.
    """
    follower = _closest_follower(run, other, by_label=True)
    number = len(follower.taken)
    if number == len(run):
        return None
    instead = follower.reaction(run[number])
    return Divergence(number, told(instead[0], other) if instead else "")


class _Follower:
    """Takes the steps of a run in another system, for as long as they have the same effects there."""

    def __init__(
        self, run: Sequence[Transition], system: TransitionSystem, start: Any, by_label: bool
    ) -> None:
        self.system, self._by_label = system, by_label
        # A field that only one side has, or that differs from the start, such as a switch, is no difference of a step.
        own, others = values_of(run[0][1]), values_of(start)
        self._compared = [
            location
            for location, value in own.items()
            # A copy has enums of its own, so the values are compared as text.
            if location in others and format_in_full(value) == format_in_full(others[location])
        ]
        self.taken: list[Transition] = []
        """The run in the other system. Its length is the number of the step that differs."""
        self.continue_with((None, start), run)

    def continue_with(self, step: Transition, run: Sequence[Transition]) -> None:
        """Take a step, and then follow the rest of a run."""
        self.taken.append(step)
        self.taken += follow(self.system, step[1], run[len(self.taken) :], self._is_same, _resemblance)[1:]

    def reaction(self, wanted: Transition) -> Transition | None:
        """Return the next step that has the same event as a step of the run, and resembles it most."""
        with short_lookahead(self.system):
            steps = list(self.system.steps(self.taken[-1][1]))
        reactions = [step for step in steps if _event(step[0]) == _event(wanted[0])]
        return max(reactions, key=lambda step: _resemblance(step, wanted), default=None)

    def differing_values(self, step: Transition, wanted: Transition) -> dict[Location, Any]:
        """Return the variables and the fields of its node in which a step ends differently from the wanted one."""
        owners = ("", getattr(step[0], "node", ""))
        values, wanted_values = values_of(step[1]), values_of(wanted[1])
        return {
            location: values.get(location)
            for location in self._compared
            if location[0] in owners
            and format_in_full(values.get(location)) != format_in_full(wanted_values.get(location))
        }

    def _is_same(self, step: Transition, wanted: Transition) -> bool:
        if _event(step[0]) != _event(wanted[0]):
            return False
        effect = _effect(*step, self._compared, self._by_label)
        return effect == _effect(*wanted, self._compared, self._by_label)


def _closest_follower(run: Sequence[Transition], other: TransitionSystem, *, by_label: bool) -> _Follower:
    # Variants may list their initial states in another order, or add fields that leave several equally close.
    closeness = {start: _count_equal_values(start, run[0][1]) for start in other.initial()}
    closest = max(closeness.values())
    followers = [_Follower(run, other, start, by_label) for start in closeness if closeness[start] == closest]
    return max(followers, key=lambda follower: len(follower.taken))


def _decisive_divergence(
    run: Sequence[Transition], base: _Follower, experiments: Experiments
) -> Divergence | None:
    """Return the first difference from the base protocol that is not shown to be harmless; if all are, the first.

    A difference is harmless if the promise is still violated when the step leaves the values of the base protocol.
    That correction stays while later steps are tested, so of two steps that each suffice, the second is returned.
    """
    first = None
    while (number := len(base.taken)) < len(run):
        instead = base.reaction(run[number])
        if instead is None:
            return Divergence(
                number, "", note=describe_refusal(base.system, base.taken[-1][1], run[number][0])
            )
        values = base.differing_values(instead, run[number])
        note = describe_reaction(
            base.system, base.taken[-1][1], instead[0], values, run[number], _unread(run, number)
        )
        divergence = Divergence(number, told(instead[0], base.system), note=note)
        if _sent(instead[0]) != _sent(run[number][0]):
            return divergence
        corrected = _violation_with(values, run[: number + 1], experiments) if values else run
        if corrected is None:
            return divergence
        first = first or divergence
        run = corrected
        base.continue_with(instead, run)
    return first


def _unread(run: Sequence[Transition], number: int) -> set[Envelope]:
    """Return the messages of a step that no later step delivers."""
    action = run[number][0]
    if not isinstance(action, Action):
        return set()
    return set(action.sent) - {
        later.envelope for later, _ in run[number + 1 :] if later.kind.effects.delivers
    }


def _violation_with(
    values: Mapping[Location, Any], prefix: Sequence[Transition], experiments: Experiments
) -> Sequence[Transition] | None:
    """Let the last step of a prefix leave other values; return the whole run if it is known to remain a violation."""
    (_, before), (action, after) = prefix[-2:]
    if isinstance(after, World) and after.memory != before.memory:
        return None  # an observer may have recorded the values that would be replaced
    try:
        for location, value in values.items():
            after = with_value(after, location, value)
        return experiments.violation_after([*prefix[:-1], (action, after)])
    except Exception:  # the altered state may be unreachable, so the model need not cope with it
        return None


def _count_equal_values(first: Any, second: Any) -> int:
    """Return the number of fields and variables on which two states agree. Their nodes may have other classes."""
    others = values_of(second).items()
    return sum(item in others for item in values_of(first).items())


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
        state = [] if action.node is None else [state_label(after[action.node])]
    return state, _sent(action), sorted(map(str, action.writes))


def _sent(action: Action | Act) -> list[tuple[str, str]]:
    envelopes = action.sent if isinstance(action, Action) else ()
    return sorted((envelope.to, str(envelope.message)) for envelope in envelopes)
