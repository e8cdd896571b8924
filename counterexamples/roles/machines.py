"""Merges the steps of a system's nodes into one state machine for each role."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

import attrs
from attrs import evolve, frozen

from everyway.counterexamples.conditions.calls import Prober, probing, runs_production_code
from everyway.inspection.classes import with_subclasses
from everyway.language import Action, Kind, Node, System, UsageError, World, did_you_mean, role_of
from everyway.language.handler import handlers_of
from everyway.support.naming import spaced
from everyway.support.spelling import normalize_name

from .guards import Alternative, choose_guard, find_threshold, required_conditions
from .phases import (
    MAX_PHASES,
    choose_fields,
    declared_values,
    is_keyword,
    mentions,
    name_value,
    own_fields,
    phase_of,
)

_Step = tuple[Node, Action, Node]


@frozen(order=True)
class Transition:
    """The steps from one state to another that receive and send the same classes of messages."""

    source: str
    target: str
    needs_fault: bool
    """Whether it was seen only in or after a fault."""
    trigger: str
    """The message that is received, the handler of a ``@choice``, or an event such as "timeout"."""
    sent: tuple[str, ...]
    changes: tuple[str, ...]
    """The fields and shared variables that some of these steps change."""
    event: str
    """The result of ``event_of`` for these steps."""
    guard: str = ""
    """When it is taken, as text; see ``guards.py``."""

    @property
    def label(self) -> str:
        """The text "received / sent"."""
        return _label(self.trigger, self.sent)


@frozen
class RoleMachine:
    """The state machine of the nodes of one class."""

    role: str
    nodes: tuple[str, ...]
    fields: tuple[str, ...]
    """The fields whose values are the states. Without any, the only state is ""."""
    states: tuple[str, ...]
    """The states that were reached."""
    initial: tuple[str, ...]
    unreached: tuple[str, ...]
    """The other states that the field's type declares."""
    transitions: tuple[Transition, ...]
    omitted: tuple[str, ...] = ()
    """The handlers without a transition, because they were never seen to change or send anything."""


def event_of(action: Action) -> str:
    """Return "received / sent" for a step, without the contents of its messages."""
    return _label(
        _trigger(action),
        sorted({type(envelope.message).__name__ for envelope in (*action.sent, *action.unsent)}),
    )


def _label(trigger: str, sent: Sequence[str]) -> str:
    return f"{trigger} / {', '.join(sent)}" if sent else trigger


def _trigger(action: Action) -> str:
    if action.envelope is not None:
        return type(action.envelope.message).__name__
    return action.handler if action.kind is Kind.CHOICE else action.kind.value


def role_names(system: System) -> dict[type[Node], str]:
    """Return a name for each class of nodes: its role, or its own name if several classes share that role."""
    roles = [role_of(kind) for kind in system.node_classes]
    return {
        kind: role if roles.count(role) == 1 else spaced(kind.__name__)
        for kind, role in zip(system.node_classes, roles, strict=True)
    }


def resolve_fields(system: System, names: Iterable[str]) -> dict[type[Node], list[str]]:
    """Return by class the fields that ``FIELD`` or ``ROLE.FIELD`` names, or raise ``UsageError``."""
    known = [(kind, role, field) for kind, role in role_names(system).items() for field in own_fields(kind)]
    chosen: dict[type[Node], list[str]] = {}
    for name in names:
        owner, _, wanted = name.rpartition(".")
        kinds = [
            kind
            for kind, role, field in known
            if field == wanted and normalize_name(owner) in map(normalize_name, ("", role, kind.__name__))
        ]
        if not kinds:
            full_names = [f"{role.replace(' ', '-')}.{field}" for _, role, field in known]
            suggestion = did_you_mean(name, full_names if owner else [field for _, _, field in known])
            raise UsageError(
                f"no role has a field '{name}'.{suggestion} Fields: {', '.join(full_names) or 'none'}."
            )
        for kind in kinds:
            chosen.setdefault(kind, []).append(wanted)
    return chosen


def role_machines(
    system: System, steps: Mapping[_Step, tuple[World, bool]], fields: Mapping[type[Node], Sequence[str]]
) -> tuple[RoleMachine, ...]:
    """Return the machine of each class of nodes. As in the picture of a run, a modelled network is left out.

    Args:
        system: the system.
        steps: a node's state, its action and its next state, each with a world that enables this step, and whether
            it needs a fault.
        fields: the fields that hold the state, for the classes for which the user has named them.
    """
    networks = {type(node) for node in system.start.values() if node._network_sides() is not None}
    with probing(system) as prober:
        builder = _Builder(system, steps, prober)
        return tuple(
            builder.machine(kind, role, fields.get(kind, ()))
            for kind, role in role_names(system).items()
            if kind in fields or kind not in networks
        )


class _Builder:
    """Holds what all roles of a system share."""

    def __init__(self, system: System, steps: Mapping[_Step, tuple[World, bool]], prober: Prober) -> None:
        self._prober = prober
        self._names = system.roster.names
        self._worlds = {step: world for step, (world, _) in steps.items()}
        self._needs_fault = {step: needs_fault for step, (_, needs_fault) in steps.items()}
        self._initial = [node for start in system.starts for node in start.values()]
        self._nodes = dict.fromkeys([*self._initial, *(node for old, _, new in steps for node in (old, new))])
        self._tags: dict[type, set[str]] = defaultdict(set)
        for message in {envelope.message for _, action, _ in steps for envelope in action.sent}:
            self._tags[type(message)].add(self._tag(message))

    def machine(self, kind: type[Node], role: str, named_fields: Sequence[str]) -> RoleMachine:
        nodes = [node for node in self._nodes if type(node) is kind]
        changes = {step: _changed_fields(step) for step in self._worlds if type(step[0]) is kind}
        fields = tuple(named_fields) or choose_fields(
            kind, nodes, set().union(*changes.values()), self._names
        )
        phases = {node: phase_of(node, fields) for node in nodes}
        states = tuple(dict.fromkeys(phases.values()))
        if len(states) > MAX_PHASES:
            raise UsageError(
                f"the {role} has {len(states):,} values of {' and '.join(fields)}, but a diagram has room for "
                f"{MAX_PHASES} states. Name another field, or make the model smaller."
            )
        groups: dict[tuple[str, str, str], list[_Step]] = defaultdict(list)
        for step, changed in changes.items():
            before, action, after = step
            is_idle_crash = action.kind is Kind.CRASH and fields and phases[before] == phases[after]
            if (changed or action.sent or action.writes) and not is_idle_crash:
                groups[phases[before], phases[after], event_of(action)].append(step)
        alternatives = {
            self._transition(*key, group): self._alternative(group) for key, group in groups.items()
        }
        transitions = [
            evolve(transition, guard=_guard(transition, alternatives, is_in_table=not fields))
            for transition in alternatives
        ]
        if fields:  # a table keeps the order of discovery, which is that of a normal run
            transitions.sort()
        initial = [node for node in self._initial if type(node) is kind]
        return RoleMachine(
            role,
            nodes=tuple(dict.fromkeys(node.id for node in initial)),
            fields=fields,
            states=states,
            initial=tuple(dict.fromkeys(phases[node] for node in initial)),
            unreached=self._unreached(kind, fields[0], nodes) if len(fields) == 1 else (),
            transitions=tuple(transitions),
            omitted=_omitted_handlers(initial[0], alternatives.values()),
        )

    def _alternative(self, steps: Sequence[_Step]) -> Alternative:
        actions = [action for _, action, _ in steps]
        worlds = [self._worlds[step] for step in steps]
        return Alternative.of(actions, map(self._prober.step, worlds, actions, strict=True))

    def _unreached(self, kind: type[Node], field: str, nodes: Collection[Node]) -> tuple[str, ...]:
        """Return the declared states that a role never reaches, except those that belong to another role.

        Roles often share an enum. A member belongs to another role if that reaches it, and this one never mentions it.
        Likewise, a member that only a subclass mentions belongs to a variant.
        """
        reached = [getattr(node, field) for node in nodes]
        by_any_role = [getattr(node, field, None) for node in self._nodes]

        def belongs_elsewhere(value: Any) -> bool:
            if mentions(kind, value):
                return False
            return value in by_any_role or any(mentions(variant, value) for variant in with_subclasses(kind))

        return tuple(
            name_value(field, value)
            for value in declared_values(kind, field, nodes)
            if value not in reached and not belongs_elsewhere(value)
        )

    def _transition(self, source: str, target: str, event: str, steps: Sequence[_Step]) -> Transition:
        actions = [action for _, action, _ in steps]
        received = self._name_messages(action.envelope.message for action in actions if action.envelope)
        changes = {name for step in steps for name in _changed_fields(step)}
        changes |= {entry.variable for action in actions for entry in action.writes}
        return Transition(
            source,
            target,
            needs_fault=all(self._needs_fault[step] for step in steps),
            trigger=received[0] if received else _trigger(actions[0]),
            sent=self._name_messages(envelope.message for action in actions for envelope in action.sent),
            changes=tuple(sorted(changes)),
            event=event,
        )

    def _name_messages(self, messages: Iterable[Any]) -> tuple[str, ...]:
        """Return the classes of some messages. If all of a class have one of several tags, add it: "Vote(yes)"."""
        tags: dict[type, set[str]] = defaultdict(set)
        for message in set(messages):
            tags[type(message)].add(self._tag(message))
        names = []
        for kind, (tag, *others) in tags.items():
            is_telling = tag and not others and len(self._tags[kind]) > 1
            names.append(f"{kind.__name__}({tag})" if is_telling else kind.__name__)
        return tuple(sorted(names))

    def _tag(self, message: Any) -> str:
        """Return the first boolean or keyword in a message, as text; empty if it has none."""
        for field in attrs.fields(type(message)) if attrs.has(type(message)) else ():
            value = getattr(message, field.name)
            if isinstance(value, bool) or is_keyword(value, self._names):
                return name_value(field.name, value)
        return ""


def _guard(
    transition: Transition, alternatives: Mapping[Transition, Alternative], *, is_in_table: bool
) -> str:
    if transition.source == transition.target and not is_in_table:
        return ""  # a step stays in its state when no arrow applies
    own = alternatives[transition]
    same_trigger = [
        other for other in alternatives if other != transition and other.trigger == transition.trigger
    ]
    rivals = [other for other in same_trigger if other.source == transition.source]
    if rivals:
        same_label = [alternatives[rival] for rival in rivals if rival.label == transition.label]
        return choose_guard(own, [alternatives[rival] for rival in rivals], same_label=same_label)
    if is_in_table:
        return own.reason or required_conditions(own)
    return own.reason or find_threshold(own, [alternatives[other] for other in same_trigger])


def _omitted_handlers(node: Node, drawn: Iterable[Alternative]) -> tuple[str, ...]:
    if runs_production_code(node):  # its handlers are everyway's own
        return ()
    used = {action.handler for alternative in drawn for action in alternative.actions}
    return tuple(handler.name for handler in handlers_of(type(node)) if handler.name not in used)


def _changed_fields(step: _Step) -> list[str]:
    before, _, after = step
    return [name for name in own_fields(type(before)) if getattr(before, name) != getattr(after, name)]
