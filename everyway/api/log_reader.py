"""Recorded logs: JSON lines and OpenTelemetry spans, read as steps of a protocol's nodes.

``docs/check-your-code.md`` describes what a line may tell. What the protocol knows nothing of is left out, and counted.
"""

from __future__ import annotations

import difflib
import json
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any

import attrs
from attrs import define, field, frozen

from everyway.explorer.implementations.log_search import STEPS, Line
from everyway.language import Kind, Node, NodeId, System, UsageError, did_you_mean
from everyway.language.handler import Occasion, handlers_of, message_handlers, message_types
from everyway.language.naming import hyphenated
from everyway.language.node import is_managed_field
from everyway.language.plain import TYPE, alike

EVENTS = {
    "receive": Kind.DELIVERY,
    "timeout": Kind.TIMEOUT,
    "choice": Kind.CHOICE,
    "suspect": Kind.SUSPICION,
    "crash": Kind.CRASH,
    "restart": Kind.RESTART,
    "start": Kind.RESTART,
}
"""The events that every node may have; a node's first ``start`` is no step."""
KEYS = ("node", "event", "name", "message", "from", "about", "sends", "state")
TIMES = ("time", "timestamp", "@timestamp", "ts", "at")


@frozen
class Record:
    """One line of a log, or one span."""

    values: Mapping[str, Any]
    file: str
    number: int
    """The line in the file."""

    @property
    def place(self) -> str:
        """The file and the line."""
        return f"{self.file}, line {self.number}"

    @property
    def node(self) -> str:
        """The node that it is of; if it names none, the file's name without its ending."""
        return str(self.values.get("node") or Path(self.file).name.partition(".")[0])


def read(path: Path) -> Iterator[Record]:
    """Yield what a file of JSON lines holds; of OpenTelemetry's file exporter, its spans in the order of their start.

    Raises ``UsageError`` for a line that is no JSON object.
    """
    spans: list[Record] = []
    with path.open(encoding="utf-8-sig", errors="replace") as lines:
        for number, text in enumerate(lines, 1):
            if not text.strip():
                continue
            try:
                values = json.loads(text)
            except (ValueError, RecursionError) as error:
                raise UsageError(f"{path}, line {number}: this is no JSON: {error}.") from None
            if not isinstance(values, dict):
                raise UsageError(
                    f'{path}, line {number}: a line is a JSON object, such as {{"event": "restart"}}.'
                )
            if "resourceSpans" in values:
                try:
                    spans += [Record(span, str(path), number) for span in _spans(values)]
                except (AttributeError, KeyError, TypeError, ValueError):
                    raise UsageError(
                        f"{path}, line {number}: these are no spans as OpenTelemetry's file exporter writes them."
                    ) from None
            else:
                yield Record(values, str(path), number)
    yield from sorted(spans, key=lambda span: _time(span.values))


def _spans(exported: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield spans in the form of lines: the name is the event, attributes are keys, and dots lead into objects."""
    for resource in exported["resourceSpans"]:
        of_all = _attributes(resource.get("resource", {}))
        service = of_all.get("service", {})
        node = service.get("instance", {}).get("id") or service.get("name")
        for scope in resource.get("scopeSpans", ()):
            for span in scope.get("spans", ()):
                begun = int(span.get("startTimeUnixNano", 0)) / 1e9
                yield {"event": span.get("name"), "node": node, "time": begun, **_attributes(span)}


def _attributes(owner: Mapping[str, Any]) -> dict[str, Any]:
    found: dict[str, Any] = {}
    for one in owner.get("attributes", ()):
        *path, last = one["key"].split(".")
        inner = found
        for word in path:
            inner = inner.setdefault(word, {})
            if not isinstance(inner, dict):
                break  # another attribute has the name of this one's beginning
        else:
            inner[last] = _value(one.get("value", {}))
    return found


def _value(value: Mapping[str, Any]) -> Any:
    """Return a value of OpenTelemetry's JSON, which names its type: ``{"intValue": "3"}``."""
    for kind, content in value.items():
        match kind:
            case "intValue":
                return int(content)
            case "arrayValue":
                return [_value(one) for one in content.get("values", ())]
            case "kvlistValue":
                return _attributes({"attributes": content.get("values", ())})
        return content
    return None


@define
class LogReader:
    """Tells what records mean for a protocol.

    Args:
        system: the protocol.
        names: which node a name in the logs means, if it is called otherwise there; an empty one leaves it out.
    """

    system: System
    names: Mapping[str, NodeId] = field(factory=dict)
    left_out: Counter[str] = field(factory=Counter)
    """What the protocol knows nothing of, in words, with how often it was there."""

    def lines(self, records: Iterable[Record]) -> dict[NodeId, list[Line]]:
        """Return the lines of each node, in the order of its log.

        Raises ``UsageError`` for a node that the protocol does not have, or if no line tells of any step.
        """
        found: dict[NodeId, list[Line]] = {}
        is_known: set[NodeId] = set()
        for record in records:
            node = self._node(record, record.node)
            if not node:
                continue
            is_first = node not in is_known
            is_known.add(node)
            if is_first and record.values.get("event") == "start":
                continue
            line = self._line(record, node)
            if line is not None:
                found.setdefault(node, []).append(line)
        if not found:
            kinds = [type(self.system.start[name]) for name in sorted(is_known)] or self.system.node_classes
            handlers = dict.fromkeys(handler.name for kind in kinds for handler in handlers_of(kind))
            problem = f"no line tells of a step of {self.system.protocol.title()}{self._examples()}"
            raise UsageError(
                f"{problem}{'' if problem.endswith('?') else '.'}\n"
                f"Its events are {', '.join([*EVENTS, *handlers])}; docs/check-your-code.md says what else to log."
            )
        return found

    def _examples(self) -> str:
        return "".join(f"; {what}" for what, _ in self.left_out.most_common(2))

    def _node(self, record: Record, name: str) -> NodeId:
        """Return which node a name in a record means; empty if that is left out."""
        node = self.names.get(name, name)
        known = self.system.roster.names
        if node and node not in known:
            raise UsageError(
                f"{record.place}: {self.system.protocol.title()} has no node '{node}'.{did_you_mean(node, known)} "
                f"Its nodes are {', '.join(known)}. Say which one it is, as in --node {name}={known[0]}, or leave it "
                f"out: --node {name}="
            )
        return node

    def _line(self, record: Record, node: NodeId) -> Line | None:
        """Return what a record tells of a step; None if that is nothing that the protocol knows."""
        values, kind = self._renamed(record.values), type(self.system.start[node])
        told: dict[str, Any] = {"kinds": STEPS}
        event, message = values.get("event"), values.get("message")
        if event is not None and not self._understand(str(event), kind, told):
            self.left_out[f"no event '{event}'{self._near(str(event), kind)}"] += 1
            return None
        if message is not None and Kind.DELIVERY in told["kinds"]:
            name = message.get(TYPE) if isinstance(message, dict) else message
            known = tuple(one for one in self._messages() if name is None or alike(name, one.__name__))
            if known:
                told |= {"kinds": frozenset({Kind.DELIVERY}), "messages": known}
                if isinstance(message, dict):
                    told["content"] = {key: one for key, one in message.items() if key != TYPE}
            else:
                near = did_you_mean(str(name), [one.__name__ for one in self._messages()])
                self.left_out[f"no message '{name}'.{near}".rstrip(".")] += 1
                if event in (None, "receive"):
                    return None
        if event is None and message is None and not {"state", "sends", "name"} & values.keys():
            self.left_out["lines without an event"] += 1
            return None
        if (name := values.get("name")) and any(alike(name, handler.name) for handler in handlers_of(kind)):
            told["handlers"] = frozenset(one.name for one in handlers_of(kind) if alike(name, one.name))
        return Line(
            node,
            sender=self._other(record, record.values.get("from")) or None,
            about=self._other(record, record.values.get("about")) or None,
            sends=self._sends(record),
            state=self._state(values.get("state") or {}, kind),
            when=_time(values),
            place=record.place,
            text=json.dumps({key: values[key] for key in KEYS[1:] if key in values}, ensure_ascii=False),
            **told,
        )

    def _other(self, record: Record, name: Any) -> NodeId | None:
        """Return another node that a record names; None if it names none, and empty if that is left out."""
        return None if name is None else self._node(record, str(name))

    def _sends(self, record: Record) -> tuple[tuple[NodeId | None, Any], ...]:
        """Return what was sent, each with its receiver, but for what went to nodes that are left out."""
        sent = record.values.get("sends") or []
        if not isinstance(sent, list) or not all(isinstance(one, dict) for one in sent):
            raise UsageError(
                f'{record.place}: sends is a list of objects, such as [{{"to": "P1", "message": "commit"}}].'
            )
        named = [(self._other(record, one.get("to")), self._renamed(one.get("message"))) for one in sent]
        return tuple((to, message) for to, message in named if to != "")

    def _renamed(self, value: Any) -> Any:
        """Return a value with the protocol's names for nodes."""
        if isinstance(value, dict):
            return {key: self._renamed(one) for key, one in value.items()}
        if isinstance(value, list):
            return [self._renamed(one) for one in value]
        return self.names.get(value, value) if isinstance(value, str) else value

    def _understand(self, event: str, kind: type[Node], told: dict[str, Any]) -> bool:
        """Note what an event means: one that every node may have, a handler, or a message; return whether it is any."""
        for name, meant in EVENTS.items():
            if event == name:
                told["kinds"] = frozenset({meant})
                return True
        messages = tuple(one for one in self._messages() if alike(event, one.__name__))
        handler = next((one for one in handlers_of(kind) if alike(event, one.name)), None)
        if handler and not any(message_handlers(kind, one) for one in messages):
            told |= {"kinds": _KINDS[handler.trigger.occasion], "handlers": frozenset({handler.name})}
            return True
        told |= {"kinds": frozenset({Kind.DELIVERY}), "messages": messages}
        return bool(messages)

    def _near(self, event: str, kind: type[Node]) -> str:
        words = [*EVENTS, *(handler.name for handler in handlers_of(kind))]
        words += [hyphenated(one.__name__) for one in self._messages()]
        near = difflib.get_close_matches(event, words, n=1, cutoff=0.7)
        return f". Did you mean '{near[0]}'?" if near else ""

    def _messages(self) -> list[type]:
        """Return all classes of messages that nodes handle, with those derived from them."""
        found: list[type] = list(message_types(self.system.node_classes))
        for one in found:  # grows on the way
            found.extend(set(type.__subclasses__(one)) - set(found))
        return found

    def _state(self, state: Any, kind: type[Node]) -> Any:
        if not isinstance(state, dict):
            return str(state)
        known = [one.name for one in attrs.fields(kind) if not is_managed_field(one)]
        for name in state:
            if name not in known:
                near = did_you_mean(name, known)
                self.left_out[f"{kind.__name__} has no field '{name}'.{near}".rstrip(".")] += 1
        return {name: value for name, value in state.items() if name in known}


_KINDS = {occasion: frozenset({Kind(occasion.value)}) for occasion in Occasion}


def _time(values: Mapping[str, Any]) -> float:
    """Return the time of a line in seconds, by whichever clock; 0 if it tells none."""
    for key in TIMES:
        value = values.get(key)
        if isinstance(value, (int, float)) and not isinstance(value, bool):
            return float(value)
        if isinstance(value, str):
            try:
                return datetime.fromisoformat(value).timestamp()
            except ValueError:
                continue
    return 0.0
