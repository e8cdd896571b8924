"""Interprets records as steps of a protocol's nodes. ``docs/logs.md`` describes the keys."""

from __future__ import annotations

import difflib
import json
import re
from collections import Counter
from collections.abc import Container, Iterable, Mapping, Sequence
from enum import Enum
from functools import lru_cache
from pathlib import Path
from typing import Any

import attrs

from everyway.explorer.implementations.log_search import STEPS, Line
from everyway.language import Kind, NodeId, System, UsageError, did_you_mean
from everyway.language.handler import handlers_of, message_handlers, message_types
from everyway.language.node import is_managed_field
from everyway.language.plain import TYPE

from .order import order_records
from .record import TIME_KEYS, Record, parse_time
from .records import CONTAINERS, parse_structured

EVENTS = {
    "receive": Kind.DELIVERY,
    "timeout": Kind.TIMEOUT,
    "choice": Kind.CHOICE,
    "suspect": Kind.SUSPICION,
    "crash": Kind.CRASH,
    "restart": Kind.RESTART,
    "start": Kind.RESTART,
}
"""The events of every node. A ``start`` before a node's first step is not a step."""
KEYS = ("node", "event", "name", "message", "from", "about", "sends", "state")
LOGGER_KEYS = ("level", "log", "process", "pid", "service")
"""Keys that loggers add. They are never read as fields of a node."""
RECEIVE_WORDS = ("received", "receives", "receiving", "recv", "got")
MIN_TYPO_SIMILARITY = 0.8
"""How similar an unknown event must be to a known one to count as a typo, as a ratio of ``difflib``."""


@lru_cache(maxsize=1 << 12)
def _key(name: str) -> str:
    return re.sub(r"[\W_]+", "", name).lower()


@lru_cache(maxsize=1 << 12)
def _resembles_event(text: str, events: frozenset[str]) -> bool:
    """Return whether an unknown event is a misspelled event, or one with a qualifier such as ``tx.commit``."""
    words = re.findall(r"[^\W_]+", text.lower())
    if len(words) == 2 and any(word in events and (word != words[0] or " " not in text) for word in words):
        return True
    return bool(difflib.get_close_matches(_key(text), events, n=1, cutoff=MIN_TYPO_SIMILARITY))


def apply_fields(records: Iterable[Record], fields: Mapping[str, str]) -> None:
    """Move values to the standard keys, as ``--field event=msg.action`` requests.

    Raises ``UsageError`` for an unknown key, or a path that no record has.
    """
    for key in sorted(fields.keys() - {*KEYS, "time"}):
        raise UsageError(f"--field: unknown key '{key}'. The keys are {', '.join(KEYS)}, time.")
    unused = dict(fields)
    for record in records if fields else ():
        found = {key: value for key, path in fields.items() if (value := _take(record, path)) is not None}
        record.values |= found
        if "time" in found:
            record.time = parse_time(found["time"])
        for key in found:
            unused.pop(key, None)
    for key, path in unused.items():
        raise UsageError(f"--field {key}={path}: no line has the key '{path}'. Check its spelling.")


def _take(record: Record, path: str) -> Any:
    """Remove and return the value at a dotted path; None if there is none."""
    parts = path.lower().split(".")
    while len(parts) > 1 and parts[0] in ("record", *CONTAINERS) and parts[0] not in record.values:
        del parts[0]  # the parser has already unwrapped this level
    value: Any = record.values
    for part in parts:
        parent = value
        key = next((k for k in parent if k.lower() == part), None) if isinstance(parent, dict) else None
        if key is None:
            return None
        value = parent[key]
    return parent.pop(key)


def node_names(record: Record) -> tuple[str, ...]:
    """Return the names that may identify a record's node, best first."""
    node = record.values.get("node")
    if isinstance(node, dict):
        node = node.get("name", node.get("id", node))
    return (str(node),) if node not in (None, "") else (*record.sources, _stem(record.file))


@lru_cache(maxsize=1 << 10)
def _stem(file: str) -> str:
    return Path(file).name.partition(".")[0]


@lru_cache(maxsize=1 << 10)
def _message_fields(classes: tuple[type, ...]) -> dict[str, str]:
    return {_key(f.name): f.name for kind in classes if attrs.has(kind) for f in attrs.fields(kind)}


def _pop_type(message: dict[str, Any]) -> Any:
    """Remove and return the class name of a logged message; None if it has none."""
    return message.pop(next((key for key in message if key.lower() == TYPE), TYPE), None)


def _find_state(path: str, value: Any, fields: Mapping[str, str]) -> str:
    """Return the dotted path of a nested object that holds a node's fields; empty if there is none."""
    value = parse_structured(value)
    for key, inner in value.items() if isinstance(value, dict) else ():
        if _key(key) in fields:
            return path
        if _key(key) == "state":
            return f"{path}.{key}"
        if found := _find_state(f"{path}.{key}", inner, fields):
            return found
    return ""


def _without_first_start(records: list[Record]) -> list[Record]:
    return records[1:] if _key(str(records[0].values.get("event"))) == "start" else records


class StepReader:
    """Converts records to the lines that the search matches.

    Args:
        system: the protocol.
        names: maps names in the logs to nodes; an empty node omits that name.
    """

    def __init__(self, system: System, names: Mapping[str, NodeId]) -> None:
        self._system, self._names = system, names
        self._nodes = {name.lower(): name for name in system.roster.names} | {
            n: n for n in system.roster.names
        }
        classes = list(message_types(system.node_classes))
        for kind in classes:  # also visits the subclasses that are appended
            classes.extend(set(type.__subclasses__(kind)) - set(classes))
        self._all_messages = tuple(classes)
        self._messages = {
            _key(k.__name__): tuple(c for c in classes if c.__name__ == k.__name__) for k in classes
        }
        self._handlers = {k: {_key(h.name): h for h in handlers_of(k)} for k in system.node_classes}
        self._fields = {
            kind: {_key(f.name): f.name for f in attrs.fields(kind) if not is_managed_field(f)}
            for kind in system.node_classes
        }
        self._labels = {
            name: {
                _key(member.name)
                for field in self._fields[type(node)].values()
                if isinstance(value := getattr(node, field), Enum)
                for member in type(value)
            }
            for name, node in system.start.items()
        }
        self._events = {
            *EVENTS,
            *self._messages,
            *(name for each in self._handlers.values() for name in each),
        }
        self._step_events = frozenset(self._events - {"start", "restart", "timeout"})
        self._step_keys = {"state", "sends", *(name for each in self._fields.values() for name in each)}
        self.left_out: Counter[str] = Counter()
        """The number of ignored lines, by reason."""
        self.unreadable: list[str] = []
        """The lines that look like steps but could not be read completely, each with the reason."""
        self.doubts: list[str] = []
        """The places where the order of a node's lines is uncertain."""
        self.other_orders: list[dict[NodeId, list[Line]]] = [{}, {}]
        """The same lines in less likely orders that the files also allow."""
        self.keys: Counter[str] = Counter()
        """The top-level keys of the lines that were read as steps."""
        self.readings: list[tuple[Record, str]] = []
        """How each record was read."""

    def lines(self, records: Iterable[Record]) -> dict[NodeId, list[Line]]:
        """Return the steps of each node in order; raise ``UsageError`` for an unknown node or if there are none."""
        by_node: dict[NodeId, list[Record]] = {}
        for record in records:
            if not self._is_step(record):
                continue
            names = node_names(record)
            name = next((n for n in names if n in self._names or n.lower() in self._nodes), names[0])
            if node := self._node(record, name):
                by_node.setdefault(node, []).append(record)
            else:
                self._ignore(record, "omitted by --node")
        logs: dict[NodeId, list[Line]] = {}
        for node, order in order_records(by_node).items():
            self.doubts += [order.doubt] if order.doubt else []
            ordered = _without_first_start(order.records)
            if len(ordered) < len(order.records):
                self._ignore(order.records[0], "first start")
            lines = {id(record): line for record in ordered if (line := self._line(record, node))}
            logs[node] = list(lines.values())
            for other, own in zip(self.other_orders, order.alternatives, strict=True):
                other[node] = [lines[id(one)] for one in _without_first_start(own) if id(one) in lines]
        self.other_orders = [other for other in self.other_orders if other != logs]
        if not any(logs.values()):
            reasons = [*self.unreadable, *(reason for reason, _ in self.left_out.most_common(2))][:2]
            raise UsageError(
                f"no line is a step of {self._system.protocol.title()}{''.join(f'; {r}' for r in reasons)}.\n"
                f"Its events are {', '.join(EVENTS)}, and the names of handlers and messages. See docs/logs.md."
            )
        return logs

    def _ignore(self, record: Record, reason: str) -> None:
        self.left_out[reason] += 1
        self.readings.append((record, f"ignored: {reason}"))

    def _reject(self, record: Record, reason: str) -> None:
        self.unreadable.append(f"{record.place}: {reason}")
        self.readings.append((record, f"unreadable: {reason}"))

    def _is_step(self, record: Record) -> bool:
        """Return whether a record names a step, and move its event to the key ``event``."""
        values = record.values
        event = values.get("event")
        if isinstance(event, dict):  # Elastic Common Schema, or OpenTelemetry's event.name
            event = values["event"] = event.get("action") or event.get("name")
        if event is not None and _key(str(event)) in self._events:
            return True
        if event is None and not record.problem:
            for key in ("msg", "message"):
                if isinstance(values.get(key), str) and _key(values[key]) in self._events:
                    is_message = key == "message" and _key(values[key]) in self._messages
                    values["event"] = "receive" if is_message else values.pop(key)
                    return True
            if isinstance(values.get("message"), dict) and TYPE in values["message"]:
                values["event"] = "receive"
                return True
            is_bare = {"state", "sends"} & values.keys() and not {"msg", "message"} & values.keys()
            if is_bare and not self._resembles_step({k: v for k, v in values.items() if k not in KEYS}):
                return True
        if self._resembles_step(values):
            near = did_you_mean(str(event)[:40], self._events) if event else ""
            reason = f"unknown event {str(event)[:40]!r}" if event else "no event; see --field"
            self._reject(record, f"{record.problem or reason}.{near}".rstrip("."))
        else:
            self._ignore(record, record.problem or (f"no event '{str(event)[:40]}'" if event else "no event"))
        return False

    def _resembles_step(self, value: Any, key: str = "") -> bool:
        """Return whether a value mentions a node's field, a message or a handler."""
        if isinstance(value, dict):
            return any(
                _key(k) in self._step_keys or self._resembles_step(v, k)
                for k, v in value.items()
                if k not in LOGGER_KEYS
            )
        if isinstance(value, list):
            return any(self._resembles_step(item, key) for item in value)
        if not isinstance(value, str) or key in ("name", "logger", "function", "module"):
            return False
        words = {_key(word) for word in re.findall(r"[\w-]+", value)}
        if re.search(r"""["']\s*:""", value):  # damaged or embedded JSON
            return bool(words & (self._events | self._step_keys | {"event"}))
        if value.lower().startswith(("starting ", "listening ", "/")):  # a banner or a URL path
            return False
        if key in ("event", "msg") and len(value) < 100 and _resembles_event(value, self._step_events):
            return True
        if key in ("from", "about") and value.lower() in self._nodes:
            return True
        has_context = any(word in self._nodes or word in RECEIVE_WORDS for word in words)
        return _key(value) in self._events or (has_context and bool(words & self._events - {"start"}))

    def _node(self, record: Record, name: str) -> NodeId:
        """Return the node for a name in a record; empty if it is omitted."""
        name = self._names.get(name, name)
        node = name and (self._nodes.get(name) or self._nodes.get(name.lower()))
        if node is None:
            known = self._system.roster.names
            raise UsageError(
                f"{record.place}: {self._system.protocol.title()} has no node '{name}'.{did_you_mean(name, known)} "
                f"Its nodes are {', '.join(known)}. Map it with --node {name}={known[0]}, or omit it: --node {name}="
            )
        return node

    def _line(self, record: Record, node: NodeId) -> Line | None:
        values = self._renamed(record.values) if self._names else record.values
        kind = type(self._system.start[node])
        handlers, event = self._handlers[kind], _key(str(values.get("event") or ""))
        step: dict[str, Any] = {"kinds": STEPS}
        messages = self._messages.get(event, ())
        if event in EVENTS:
            step["kinds"] = frozenset({EVENTS[event]})
        elif event in handlers and not any(message_handlers(kind, message) for message in messages):
            step["kinds"] = frozenset({Kind(handlers[event].trigger.occasion.value)})
            step["handlers"] = frozenset({handlers[event].name})
        elif messages:
            step |= {"kinds": frozenset({Kind.DELIVERY}), "messages": messages}
        elif event:
            self._reject(record, f"{node} has no handler '{values['event']}'")
            return None
        message = parse_structured(values.get("message"))
        if message is None and event == "receive" and _key(str(values.get("msg"))) in self._messages:
            message = values["msg"]
        if message is not None and Kind.DELIVERY in step["kinds"]:
            content = dict(message) if isinstance(message, dict) else {}
            name = _pop_type(content) if isinstance(message, dict) else str(message)
            known = (messages or self._all_messages) if name is None else self._message_classes(str(name))
            if messages and known and not set(known) & set(messages):
                if _key(str(name)) in self._messages:
                    self._reject(record, f"the event is '{values['event']}', but the message is '{name}'")
                    return None
                known = ()  # free text that ends in the name of another message
            if known:
                content = self._content(record, content, known)
                step |= {"kinds": frozenset({Kind.DELIVERY}), "messages": known, "content": content}
            elif event == "receive":
                self._reject(record, f"unknown message '{str(name)[:40]}'")
                return None
        if handler := handlers.get(_key(str(values.get("name", "")))):
            step["handlers"] = frozenset({handler.name})
        for key, field in (("from", "sender"), ("about", "about")):
            if record.values.get(key) is not None:
                step[field] = self._node(record, str(record.values[key])) or None
        state = self._state(record, values, kind)
        if "messages" not in step and Kind.DELIVERY in step["kinds"]:
            self._reject_misplaced(record, "message", self._messages)
        if not state:
            self._reject_misplaced(record, "state", self._labels[node])
        shown = {key: values[key] for key in KEYS[1:] if key in values} | ({"state": state} if state else {})
        text = json.dumps(shown, ensure_ascii=False)
        self.keys.update(key for key, value in values.items() if value is not None)
        self.readings.append((record, f"{node} {text}"))
        when = (record.time or 0) / 1e9
        return Line(
            node, sends=self._sends(record), state=state, when=when, place=record.place, text=text, **step
        )

    def _reject_misplaced(self, record: Record, key: str, names: Container[str]) -> None:
        """Reject a record that lacks ``key`` but has one of its possible values under an ignored key."""
        for other, value in record.values.items():
            is_ignored = not self.is_used(other) and other not in (
                *LOGGER_KEYS,
                "logger",
                "module",
                "function",
            )
            if is_ignored and isinstance(value, str) and _key(value) in names:
                self._reject(record, f"the {key} seems to be under '{other}'; use --field {key}={other}")

    def is_used(self, key: str) -> bool:
        """Return whether a top-level key contributes to a step."""
        return key in KEYS or key in TIME_KEYS or _key(key) in self._step_keys

    def _message_classes(self, name: str) -> tuple[type, ...]:
        """Look up a message by name, or by its last word: winston appends it to the log text."""
        return self._messages.get(_key(name)) or self._messages.get(_key(name.rpartition(" ")[2]), ())

    def _content(self, record: Record, content: Mapping[str, Any], classes: Sequence[type]) -> dict[str, Any]:
        """Return the logged fields of a message that the model has, under their names in the model."""
        declared, found = _message_fields(tuple(classes)), {}
        for key, value in content.items():
            if name := declared.get(_key(key)):
                found[name] = value
            elif any(hasattr(kind, key) for kind in classes):
                found[key] = value
            elif declared.keys() - set(map(_key, content)) or isinstance(value, dict):
                # It may be another name for a field that the line lacks.
                near = did_you_mean(key, declared.values())
                self._reject(record, f"the message has no field '{key}'.{near}".rstrip("."))
            else:
                self.left_out[f"the message has no field '{key}'"] += 1
        return found

    def _state(self, record: Record, values: Mapping[str, Any], kind: Any) -> Any:
        fields, state = self._fields[kind], parse_structured(values.get("state"))
        if state is not None and not isinstance(state, dict):
            return str(state)
        found = {}
        for key, value in values.items():
            if key in KEYS or key in TIME_KEYS or key in LOGGER_KEYS or key == "msg":
                continue
            if name := fields.get(_key(key).removeprefix("state")):
                found[name] = value
            elif path := _find_state(key, value, fields):
                self._reject(record, f"the state seems to be under '{path}'; use --field state={path}")
        for key, value in (state or {}).items():
            if name := fields.get(_key(key)):
                found[name] = value
            elif (near := did_you_mean(key, fields.values())) or isinstance(value, dict):
                self._reject(record, f"{kind.__name__} has no field '{key}'.{near}".rstrip("."))
            else:
                self.left_out[f"{kind.__name__} has no field '{key}'"] += 1
        if state and not found and not self.unreadable:
            self._reject(record, f"no key of the state is a field of {kind.__name__}")
        return found

    def _sends(self, record: Record) -> tuple[tuple[NodeId | None, Any], ...]:
        """Return the sent messages with their receivers, except those to omitted nodes."""
        sent = parse_structured(record.values.get("sends")) or []
        if not isinstance(sent, list) or not all(isinstance(item, dict) for item in sent):
            raise UsageError(
                f'{record.place}: sends is a list of objects, such as [{{"to": "P1", "message": "commit"}}].'
            )
        pairs = []
        for item in sent:
            item = {key.lower(): value for key, value in item.items()}
            to = None if item.get("to") is None else self._node(record, str(item["to"]))
            message = self._renamed(parse_structured(item.get("message")))
            if message is None:
                self._reject(record, "an entry of sends has no message")
            elif isinstance(message, dict) and (name := _pop_type(message)) is not None:
                known = self._message_classes(str(name))
                message = {TYPE: name, **(self._content(record, message, known) if known else message)}
            if to != "":
                pairs.append((to, message))
        return tuple(pairs)

    def _renamed(self, value: Any) -> Any:
        """Replace the names of nodes within a value."""
        if isinstance(value, dict):
            return {key: self._renamed(item) for key, item in value.items()}
        if isinstance(value, list):
            return [self._renamed(item) for item in value]
        return self._names.get(value, value) if isinstance(value, str) else value
