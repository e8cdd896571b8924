"""Reads and validates what a protocol declares: its nodes, messages, observers, links and settings."""

import itertools
from collections.abc import Callable, Iterable, Mapping, Sequence
from enum import Enum
from types import MethodType
from typing import Any

from everyway.inspection.places import about_member, member_place
from everyway.language.copying import with_fields
from everyway.language.declaration import call_declaration, check_declared, own_annotations
from everyway.language.message import Envelope, NodeId
from everyway.language.model import title_of
from everyway.language.network import Network
from everyway.language.node import Node, Process, role_of
from everyway.language.observer import Observer
from everyway.language.protocol import TONES, Protocol
from everyway.support.errors import ModelError, UsageError, did_you_mean
from everyway.support.naming import order_key

from .behaviour import check_hashable
from .function_fields import with_interned_functions

MAX_NODES = 1_000
"""The engines keep data for each pair of nodes, so a larger system would exhaust the memory before its first step."""


@about_member("nodes")
def read_starts(protocol: Protocol, copy_bound: int = 1) -> list[dict[NodeId, Node]]:
    """Return the nodes of each initial state, with their ids set."""
    _refuse_huge_size(protocol)
    starts = [_name_nodes(protocol, start, copy_bound) for start in _starts(protocol)]
    first = starts[0]
    names = tuple(first)
    for start in starts:
        if tuple(start) != names or any(type(start[name]) is not type(first[name]) for name in names):
            raise ModelError(
                f"{type(protocol).__name__}.nodes: every start must have the same nodes, of the same classes, "
                f"in the same order."
            )
    return starts


def _refuse_huge_size(protocol: Protocol) -> None:
    """Refuse a parameter that gives too many nodes, without building them: try two smaller values instead."""
    values = {one.name: getattr(protocol, one.name) for one in protocol.parameters()}
    huge = [name for name, value in values.items() if type(value) is int and value > 2 * MAX_NODES]
    if not huge:
        return

    def count_nodes(value: int) -> int:
        return len(_starts(with_fields(protocol, dict.fromkeys(huge, value)))[0])

    try:
        is_too_large = MAX_NODES < count_nodes(MAX_NODES + 1) < count_nodes(MAX_NODES + 2)
    except Exception:  # the model may reject the smaller values in any way
        return
    if is_too_large:
        raise UsageError(
            f"{title_of(protocol)} has more nodes than the limit of {MAX_NODES:,}. "
            f"Choose a smaller value for {' or '.join(huge)}."
        )


def _starts(protocol: Protocol) -> list[Mapping[NodeId, Node]]:
    made = call_declaration(protocol, "nodes")
    starts = [made] if isinstance(made, Mapping) or not isinstance(made, Iterable) else list(made)
    if not starts or not all(isinstance(start, Mapping) and start for start in starts):
        is_empty = not starts or any(isinstance(start, Mapping) and not start for start in starts)
        text = "no nodes" if is_empty else type(made).__name__
        raise ModelError(
            f"{type(protocol).__name__}.nodes returned {text}, but it must return the nodes by name, "
            f"such as {{'C': Coordinator(...), 'P1': Participant(...)}}, or several such mappings."
        )
    return starts


def _name_nodes(protocol: Protocol, start: Mapping[NodeId, Node], copy_bound: int) -> dict[NodeId, Node]:
    if len(start) > MAX_NODES:
        raise UsageError(
            f"{title_of(protocol)} has {len(start):,} nodes, but the limit is {MAX_NODES:,}. Choose a smaller size."
        )
    named: dict[NodeId, Node] = {}
    for name, node in start.items():
        place = f"{type(protocol).__name__}.nodes: node '{name}'"
        if not isinstance(name, str) or not name:
            raise ModelError(f"{place}: a node's name must be a string such as 'P1', not {name!r}.")
        if not isinstance(node, Node) or type(node) is Node:
            hint = f" Write {node.__name__}(...)." if isinstance(node, type) else ""
            if isinstance(node, MethodType) and isinstance(node.__self__, Node):
                raise ModelError(
                    f"{place} ends in .{node.__name__}, which is not called. Write .{node.__name__}()."
                )
            raise ModelError(
                f"{place} is a {type(node).__name__}, not an instance of a subclass of Node.{hint}"
            )
        check_declared(node)
        if isinstance(node, Process) and (node.caller or node.calls):
            raise ModelError(
                f"{place} begins with a call; everyway sets 'caller' and 'calls'. Call from a handler."
            )
        for other in node._knows():
            if other not in start:
                raise ModelError(
                    f"{place} is given '{other}', but there is no such node.{did_you_mean(other, start)} "
                    f"The nodes are {', '.join(start)}.\n"
                    f"To pass a plain string, bind it to the function: functools.partial(pay, currency='EUR').",
                    code="unknown-node",
                )
        own = type(node).__mro__[: type(node).__mro__.index(Node)]
        if any("id" in own_annotations(kind) for kind in own):
            raise ModelError(
                f"{place}: {type(node).__name__} declares a field 'id', but self.id is the node's name, '{name}'. "
                f"Rename the field."
            )
        named[name] = with_fields(with_interned_functions(node), {"id": name})
        check_hashable(named[name], lambda: place)  # noqa: B023  called at once
    return {name: node._in_system(named, copy_bound) for name, node in named.items()}


@about_member("in_flight")
def read_messages(protocol: Protocol, names: Sequence[NodeId]) -> tuple[Envelope, ...]:
    """Return the messages that are in flight at the start."""
    found, place = call_declaration(protocol, "in_flight"), f"{type(protocol).__name__}.in_flight"
    if not _is_collection(found) or not all(isinstance(envelope, Envelope) for envelope in found):
        raise ModelError(
            f"{place} returned {found!r}, but it must return the messages in flight at the start, such as "
            f"[Envelope('C', 'P1', Request())], or () if there are none."
        )
    for envelope in found:
        for name in (envelope.sender, envelope.to):
            if name not in names:
                raise ModelError(
                    f"{place}: '{envelope}', but there is no node '{name}'.{did_you_mean(str(name), names)}"
                )
        check_hashable(envelope.message, lambda: place)
    return tuple(found)


@about_member("observers")
def read_observers(protocol: Protocol) -> Mapping[str, Observer]:
    """Return the initial state of each observer by name."""
    observers, place = call_declaration(protocol, "observers"), f"{type(protocol).__name__}.observers"
    if not isinstance(observers, Mapping):
        raise ModelError(
            f"{place} returned {type(observers).__name__}, but it must return the observers by name, such as "
            f"{{'log': Log()}}, or {{}} if there are none."
        )
    for name, observer in observers.items():
        if not isinstance(observer, Observer):
            hint = f" Write {observer.__name__}(...)." if isinstance(observer, type) else ""
            raise ModelError(f"{place}: '{name}' is a {type(observer).__name__}, not an Observer.{hint}")
        check_declared(observer)
        check_hashable(observer, lambda: f"{place}: '{name}'")  # noqa: B023  called at once
    return {name: with_interned_functions(observer) for name, observer in observers.items()}


@about_member("interchangeable")
def read_interchangeable(protocol: Protocol, names: Sequence[NodeId]) -> tuple[tuple[NodeId, ...], ...]:
    """Return the groups of interchangeable nodes."""
    groups, place = (
        call_declaration(protocol, "interchangeable"),
        f"{type(protocol).__name__}.interchangeable",
    )
    if not _is_collection(groups) or not all(map(_is_collection, groups)):
        raise ModelError(
            f"{place} returned {groups!r}, but it must return groups of names, such as [['P1', 'P2']], or () for "
            f"none."
        )
    found = tuple(tuple(group) for group in groups)
    for name in itertools.chain(*found):
        if name not in names:
            raise ModelError(
                f"{place} names '{name}', but there is no such node.{did_you_mean(str(name), names)} "
                f"The nodes are {', '.join(names)}."
            )
    return found


def implied_groups(start: Mapping[NodeId, Node]) -> tuple[tuple[NodeId, ...], ...]:
    """Return disjoint groups of nodes that may be interchangeable without a declaration, such as equal consumers.

    A search tests their symmetry like a declared one, and does without it if it fails.
    """
    groups: list[tuple[NodeId, ...]] = []
    for node in start.values():
        for group in node._interchangeable(start):
            if len(group) > 1 and set(group).isdisjoint(itertools.chain(*groups)):
                groups.append(tuple(group))
    return tuple(groups)


@about_member("links")
def read_links(protocol: Protocol, nodes: Mapping[NodeId, Node]) -> dict[tuple[NodeId, NodeId], Network]:
    """Return the networks that the protocol declares for individual links; the first matching entry applies."""
    place, declared = f"{type(protocol).__name__}.links", protocol.links
    if not isinstance(declared, Mapping):
        raise ModelError(
            f"{place} is a {type(declared).__name__}, but it must map pairs of nodes to networks, such as "
            f"{{('api', 'db'): Network.CONNECTION}}."
        )
    words = {name: names_for(node) for name, node in nodes.items()}
    known = set[str]().union(*words.values()) - {"object"}
    found: dict[tuple[NodeId, NodeId], Network] = {}
    for ends, network in declared.items():
        if not isinstance(ends, tuple) or len(ends) != 2:
            raise ModelError(f"{place} names {ends!r}, but a link needs two nodes, such as ('api', 'db').")
        for word in ends:
            if word not in known:
                raise ModelError(
                    f"{place} names '{word}', but there is no such node.{did_you_mean(str(word), known)} "
                    f"Known: {', '.join(sorted(known, key=order_key))}."
                )
        try:
            kind = parse_member(Network, network)
        except UsageError as error:
            raise ModelError(f"{place}: {error}") from None
        for sender, to in itertools.product(nodes, repeat=2):
            if any(a in words[sender] and b in words[to] for a, b in (ends, ends[::-1])):
                found.setdefault((sender, to), kind)
    for sender, node in nodes.items():
        if node._calls_at_least_once():
            found |= {(sender, to): Network.AT_LEAST_ONCE for to in nodes}
    return found


def names_for(node: Node) -> set[str]:
    """Return the names that refer to a node in budgets and links: its id, its role and its classes."""
    return {node.id, role_of(type(node)), *(kind.__name__ for kind in type(node).__mro__)}


def read_setting(protocol: Protocol, name: str, given: Any, parse: Callable[[Any], Any]) -> Any:
    """Return a setting given by the caller, or else the protocol's; ``parse`` parses strings."""
    if given:
        return parse(given)
    try:
        return parse(getattr(protocol, name))
    except UsageError as error:
        raise ModelError(
            f"{type(protocol).__name__}.{name}: {error}", place=member_place(protocol, name)
        ) from None


@about_member("tones")
def check_tones(protocol: Protocol) -> None:
    """Raise ``ModelError`` unless the protocol maps states to known tones."""
    tones, place = protocol.tones, f"{type(protocol).__name__}.tones"
    if not isinstance(tones, Mapping):
        raise ModelError(
            f"{place} is a {type(tones).__name__}, but it must map the text of each state to its tone."
        )
    for words, tone in tones.items():
        if tone not in TONES:
            raise ModelError(
                f"{place}: unknown tone '{tone}' of '{words}'.{did_you_mean(str(tone), TONES)} "
                f"Known: {', '.join(TONES)}."
            )


def parse_member[E: Enum](kind: type[E], word: E | str) -> E:
    """Return the enum member with this value."""
    try:
        return kind(word)
    except ValueError:
        words = [member.value for member in kind]
        raise UsageError(
            f"unknown {kind.__name__.lower()} '{word}'.{did_you_mean(str(word), words)} Known: {', '.join(words)}."
        ) from None


def _is_collection(value: Any) -> bool:
    return isinstance(value, Iterable) and not isinstance(value, (str, type))
