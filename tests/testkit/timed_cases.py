"""Small timed protocols as data, from which the source code of an ordinary model is generated.

The checker gets the model. The oracle in ``integer_time.py`` reads bounds and restart conditions from the data, so it
does not depend on how the checker interprets ``@timeout`` and ``Timing``. ``print(case)`` gives a model file.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from functools import cache, cached_property
from typing import Any, NamedTuple

from attrs import field, frozen

from everyway import Faults, Protocol

HEADER = """\
from attrs import frozen

from everyway import *


class Beat(Message): ...
class Ack(Message): ...
class Token(Message): ...
class Request(Message): ...
class Reply(Message): ...
"""
FIELDS = {
    "phase": "int = volatile(0)",
    "alarms": "int = volatile(0)",
    "expired": "frozenset = volatile(frozenset())",
    "count": "int = durable(0)",
}
"""The fields that handlers may use. A node has those that its handlers mention."""


class Bounds(NamedTuple):
    """A closed interval of ticks. One tick is one second."""

    low: int
    high: int | None

    def __str__(self) -> str:
        if self.high is None:
            return f"{self.low}s.."
        return f"{self.low}s" if self.low == self.high else f"{self.low}..{self.high}s"


ANY = Bounds(0, None)
INSTANT = Bounds(0, 0)


@frozen
class HandlerSpec:
    """One handler: ``if guard: write; return result``. The three parts are Python source."""

    node: str
    name: str
    trigger: str
    """``choice``, ``timeout``, ``restart``, ``suspect``, or the class of the message that it handles."""
    result: str
    guard: str = ""
    """A conjunction, so that an enabled handler has read every variable in it."""
    write: str = ""
    bounds: Bounds = ANY
    awaiting: str = ""
    """``calls``, or an expression in ``self`` and ``now`` for the list of awaited nodes."""
    since: str = ""
    """The name of a field."""
    is_per_peer: bool = False
    """Whether the timeout takes the argument ``peer``."""
    has_computed_duration: bool = False
    """Whether ``after=`` is a function instead of a string."""
    duration_field: str = ""
    """The field whose value selects one of the ``durations``, which then replace ``bounds``."""
    durations: tuple[Bounds, ...] = ()
    """The duration for each value of that field from 0. The last one also applies to larger values."""

    @property
    def variables(self) -> set[str]:
        """The shared variables that the handler reads or writes when it is enabled."""
        return set(re.findall(r"now\.(\w+)", f"{self.guard} {self.write} {self.result}"))

    def duration_at(self, node: Any) -> Bounds:
        """Return the bounds that ``after=`` gives in a state of the node."""
        if not self.duration_field:
            return self.bounds
        return self.durations[min(getattr(node, self.duration_field), len(self.durations) - 1)]

    def lines(self, has_duration: bool) -> Iterator[str]:
        """Yield the source of the method."""
        arguments = ["self"]
        if self.trigger == "timeout":
            keywords = ", ".join(self._timeout_keywords(has_duration))
            yield f"@timeout({keywords})" if keywords else "@timeout"
        elif self.trigger == "suspect" and has_duration and self.bounds != ANY:
            yield f"@suspect(after={str(self.bounds)!r})"
        elif self.trigger.islower():
            yield f"@{self.trigger}"
        else:
            yield f"@on({self.trigger})"
            arguments += ["message", "sender"]
        if self.is_per_peer or self.trigger == "suspect":
            arguments.append("peer")
        if self.variables:
            arguments.append("now")
        yield f"def {self.name}({', '.join(arguments)}):"
        indent = "    "
        if self.guard:
            yield f"    if {self.guard}:"
            indent += "    "
        if self.write:
            yield indent + self.write
        yield f"{indent}return {self.result}"

    def _timeout_keywords(self, has_duration: bool) -> Iterator[str]:
        if has_duration and self.duration_field:
            index = f"min(self.{self.duration_field}, {len(self.durations) - 1})"
            yield f"after=lambda self: {[str(bounds) for bounds in self.durations]}[{index}]"
        elif has_duration:
            duration = repr("any" if self.bounds == ANY else str(self.bounds))
            yield f"after=lambda self: {duration}" if self.has_computed_duration else f"after={duration}"
        if self.awaiting == "calls":
            yield "awaiting='calls'"
        elif self.awaiting:
            yield f"awaiting=lambda self{', now' if 'now.' in self.awaiting else ''}: {self.awaiting}"
        if self.since:
            yield f"since={self.since!r}"


class PromiseSpec(NamedTuple):
    """One promise: the name of a function such as ``leads_to``, and its predicates as expressions in ``world``."""

    kind: str
    predicates: tuple[str, ...]
    repairs: bool = True
    """The argument of ``recoverable``."""
    within: int | None = None
    """The deadline in seconds, if the promise has one."""

    def source(self, name: str) -> str:
        arguments = [f"lambda world: {predicate}" for predicate in self.predicates]
        if not self.repairs:
            arguments.append("repairs=False")
        if self.within is not None:
            arguments.append(f"within='{self.within}s'")
        return f"{self.kind}({', '.join(arguments)}, name={name!r})"


@frozen(slots=False)
class TimedCase:
    """A protocol with its time bounds, faults and promises."""

    handlers: tuple[HandlerSpec, ...]
    has_durations: bool = False
    """Whether the timeouts have ``after=``. Otherwise the protocol's ``Timing`` has their bounds."""
    delay: Bounds = INSTANT
    delays: Mapping[str, Bounds] = field(factory=dict)
    """The delays of single message classes."""
    network: str = "bag"
    faults: Mapping[str, int | str] = field(factory=dict)
    fairness: Mapping[str, str] = field(factory=dict)
    """The strengths that differ from the defaults of ``Fairness``."""
    exempt: tuple[str, ...] = ()
    variables: Mapping[str, str | None] = field(factory=dict)
    promises: Mapping[str, PromiseSpec] = field(factory=dict)
    copies: int | None = None
    lasting: Mapping[str, Bounds] = field(factory=dict)
    """How long ``crashes``, ``partitions`` and ``cuts`` last. A minimum of 0 is left out of the model."""
    may_be_unused: tuple[str, ...] = ()

    @cached_property
    def model(self) -> Protocol:
        """The model for the checker, with its time bounds."""
        return _load(self._source(is_timed=True))

    @cached_property
    def untimed_model(self) -> Protocol:
        """The same model without time bounds and promises. It has the same message classes, but other node classes."""
        return _load(self._source(is_timed=False))

    @property
    def options(self) -> dict[str, Any]:
        """The keywords for ``check`` and ``Check.of``."""
        return {"faults": Faults(**self.faults), "copies": self.copies, "deadlock": False}

    @property
    def view(self) -> str:
        """An expression in ``world`` for all that a world holds, except messages, calls and budgets."""
        parts = ["world.up", "world.sides", "tuple(sorted(world.cut_links))", "world.cells"]
        for node in sorted({handler.node for handler in self.handlers}):
            parts += [f"world[{node!r}].{name}" for name in fields_of(self.handlers, node)]
        return f"({', '.join(parts)})"

    def __str__(self) -> str:
        options = {**self.faults, "copies": self.copies}
        words = [f"--{name} {value}" for name, value in options.items() if value is not None]
        return f"# Options: {' '.join(words) or 'none'}\n{HEADER}\n\n{self._source(is_timed=True)}"

    @property
    def _has_calls(self) -> bool:
        return any(".call(" in handler.result for handler in self.handlers)

    def _source(self, is_timed: bool) -> str:
        nodes = sorted({handler.node for handler in self.handlers})
        base = "Process" if self._has_calls else "Node"
        classes = [_class_source(f"Node{node}({base})", self._node_lines(node, is_timed)) for node in nodes]
        classes.append(_class_source("Generated(Protocol)", self._protocol_lines(nodes, is_timed)))
        return "\n\n".join(classes)

    def _node_lines(self, node: str, is_timed: bool) -> Iterator[str]:
        if self._has_calls:
            yield "workers = 1"  # as in the oracle
        for name in fields_of(self.handlers, node):
            yield f"{name}: {FIELDS[name]}"
        for handler in self.handlers:
            if handler.node == node:
                yield ""
                yield from handler.lines(is_timed and self.has_durations)

    def _protocol_lines(self, nodes: list[str], is_timed: bool) -> Iterator[str]:
        yield f"network = {self.network!r}"
        if self.fairness or self.exempt:
            strengths = "".join(f"{kind}={strength!r}, " for kind, strength in self.fairness.items())
            yield f"fairness = Fairness({strengths}exempt={list(self.exempt)})"
        if self.may_be_unused:
            yield f"may_be_unused = {self.may_be_unused}"
        if is_timed and (self._states_delays or self.lasting):
            yield f"timing = Timing({', '.join(self._timing_arguments())})"
        yield from ("", "def nodes(self):")
        yield "    return {" + ", ".join(f"{node!r}: Node{node}()" for node in nodes) + "}"
        if self.variables:
            yield from ("", "def variables(self):", f"    return {dict(self.variables)}")
        if is_timed:
            yield from ("", "def promises(self):", "    return [")
            yield from (f"        {promise.source(name)}," for name, promise in self.promises.items())
            yield "    ]"

    @property
    def _states_delays(self) -> bool:
        """Whether the model needs a ``Timing`` with a delay. With ``after=``, messages are instant by default."""
        return not self.has_durations or self.delay != INSTANT or bool(self.delays)

    def _timing_arguments(self) -> Iterator[str]:
        if self._states_delays:
            yield repr(str(self.delay))
        if self.lasting:
            yield f"lasting={ {kind: _length(bounds) for kind, bounds in self.lasting.items()} }"
        if self.delays:
            yield f"delays={ {name: str(bounds) for name, bounds in self.delays.items()} }"
        if not self.has_durations:
            bounded = [handler for handler in self.handlers if handler.bounds != ANY]
            yield f"timeouts={ {f'{one.node}.{one.name}': str(one.bounds) for one in bounded} }"


def fields_of(handlers: tuple[HandlerSpec, ...], node: str) -> list[str]:
    """Return the names of the fields that the handlers of a node mention."""
    source = " ".join(line for one in handlers if one.node == node for line in one.lines(False))
    return [name for name in FIELDS if re.search(rf"\b{name}\b", source)]


@cache
def compile_function(arguments: str, expression: str) -> Callable[..., Any]:
    """Return an expression of a ``HandlerSpec`` or a ``PromiseSpec`` as a function."""
    return eval(f"lambda {arguments}: {expression}")


def _length(bounds: Bounds) -> str:
    """Return the length of a fault as text. Unlike in a duration, one time is a maximum."""
    if bounds.high is None:
        return str(bounds)
    return f"{bounds.low}..{bounds.high}s" if bounds.low else f"{bounds.high}s"


def _class_source(head: str, lines: Iterator[str]) -> str:
    body = "\n".join(f"    {line}".rstrip() for line in lines).lstrip("\n")
    return f"@frozen\nclass {head}:\n{body}\n"


@cache
def _header_names() -> dict[str, Any]:
    names: dict[str, Any] = {"__name__": "generated_timed_model"}
    exec(HEADER, names)
    return names


def _load(source: str) -> Protocol:
    names = dict(_header_names())
    exec(compile(source, "<generated timed model>", "exec", dont_inherit=True), names)
    return names["Generated"]()
