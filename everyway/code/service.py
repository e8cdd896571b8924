"""Services: plain objects whose methods answer atomically, such as the fakes of unit tests."""

import asyncio
import copy
import inspect
from collections import deque
from collections.abc import Hashable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Self

from attrs import field, frozen

from everyway.inspection.attributes import attributes_of, instance_dict, is_immutable
from everyway.inspection.ownership import Owner, owner_of_class
from everyway.language import Message, ModelError, Node, NodeId, Process, UsageError, durable, on
from everyway.language.finding import Finding, assumption
from everyway.language.step import Step
from everyway.support.naming import shown, spaced

from .captions import changed_fields, parameters_of_method
from .choices import Choices, each_execution, use_choices
from .choices import pick as pick
from .facade import Facade
from .messages import Request, at_node, failure_of, method_of, result_of
from .process import coverages_of
from .programming_errors import refuse_misuse
from .promise import ReportsErrors
from .runtime.sandbox import Sandbox, run_sandboxed
from .service_call import ServiceCall
from .state.locations import Cache
from .state.memory import Memory, describe_change
from .state.snapshot import ValueSnapshot
from .unseen_memory import unseen_memory


class ServiceState:
    """The immutable state of a service's object. A call works on a copy.

    Args:
        value: the object.
        history: the calls that led to it, which distinguish states if the object holds values of unknown types.
    """

    _is_compared_exactly = True
    __slots__ = ("_hash", "_snapshot", "_value", "history")

    def __init__(self, value: Any, history: tuple[Hashable, ...] = ()) -> None:
        self._value, self.history = value, history
        self._snapshot = ValueSnapshot({}, history).of(value)
        self._hash = hash(self._snapshot)

    def copy(self) -> Any:
        """Return a deep copy of the object."""
        return copy.deepcopy(self._value)

    def read(self, name: str) -> Any:
        """Return a copy of an attribute of the object."""
        attributes = instance_dict(self._value) or {}
        if name in attributes and not hasattr(self.kind, name):
            return copy.deepcopy(attributes[name])
        return getattr(self.copy(), name)

    def holds(self, value: Any) -> bool:
        """Return whether a value is the object itself, or one of its empty containers, which serves as no constant."""
        parts = [one for _, one in attributes_of(self._value) if isinstance(one, (list, dict, set, deque))]
        return any(value is one for one in (self._value, *(one for one in parts if not one)))

    def require_faithful_copy(self, outside: Memory) -> None:
        """Raise ``ModelError`` if the calls that have worked on copies may behave differently on the object itself."""
        snapshot = ValueSnapshot({}, self.history)
        if snapshot.of(self._value) != self._snapshot or ServiceState(self.copy(), self.history) != self:
            raise ModelError(
                "differs from its deep copy, or shares something with it, such as a closure or a list's bound method.\n"
                "Each call works on a copy. Keep the state in plain attributes, and use methods instead of closures."
            )
        for value in snapshot.visited:
            kind: Any = type(value)
            is_marker = kind is object or (
                kind.__eq__ is object.__eq__ and owner_of_class(kind) is Owner.USER
            )
            if is_marker and id(value) in outside.known:
                raise ModelError(
                    f"holds a global {kind.__name__} that is compared by identity, but each call works on a "
                    f"copy.\nUse an Enum, a sentinel or a frozen dataclass for a constant."
                )

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, ServiceState) and self._snapshot == other._snapshot)

    def __hash__(self) -> int:
        return self._hash

    def __reduce__(self) -> Any:
        return ServiceState, (self._value, self.history)

    def __repr__(self) -> str:
        return f"<{self}>"

    @property
    def kind(self) -> type:
        """The object's class."""
        return type(self._value)

    @property
    def attribute_names(self) -> list[str]:
        """The names of the object's data, including the defaults in its class."""
        members = inspect.getmembers_static(self._value, lambda member: not hasattr(member, "__get__"))
        names = {name for name, _ in (*members, *attributes_of(self._value))}
        return sorted(name for name in names if not name.startswith("__"))

    @property
    def fields(self) -> dict[str, Any]:
        """The object's public attributes."""
        fields = vars(self._value) if hasattr(self._value, "__dict__") else {}
        return {spaced(name): value for name, value in fields.items() if not name.startswith("_")}

    def __str__(self) -> str:
        return _format_fields(self.fields) or "-"


def _format_fields(held: Mapping[Any, Any]) -> str:
    pairs = [
        (key, _format_fields(value) if isinstance(value, Mapping) else shown(value))
        for key, value in held.items()
    ]
    return ", ".join(f"{shown(key)} {value}" for key, value in pairs if value)


class _OuterMemory:
    """The memory outside services, which they may read but not change. All instances compare equal."""

    _is_compared_exactly = True
    __slots__ = ("delayed", "memory")

    def __init__(self) -> None:
        self.memory = Memory()
        self.delayed: set[str] = set()
        """The methods that have begun with a sleep."""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _OuterMemory)

    def __hash__(self) -> int:
        return 0

    def __reduce__(self) -> Any:
        return _OuterMemory, ()

    def __repr__(self) -> str:
        return "<surroundings>"


@frozen(cache_hash=True)
class Service(Facade, ReportsErrors, Process):
    """A node that answers each request atomically, and whose state survives a crash."""

    state: ServiceState = durable()
    _surroundings: _OuterMemory = field(factory=_OuterMemory, repr=False)
    _expected: tuple[type, ...] = field(default=(), repr=False)

    @on(Request)
    def serve(self, request: Request) -> Iterator[Step]:
        """Call the method once for each combination of ``pick`` results."""
        memory, kind = self._surroundings.memory, self.state.kind
        with at_node(self.id, kind):
            memory.add(kind, f"an attribute of the class {kind.__name__}")
            results = list(
                each_execution(lambda choices: run_sandboxed(memory, partial(self._call, request, choices)))
            )
            self.state.require_faithful_copy(memory)
        for state, message in results:
            yield self.become(state=state).answer(message).named(f"answer {message}")

    def _call(self, request: Request, choices: Choices, sandbox: Sandbox) -> tuple[ServiceState, Message]:
        """Return the state after a call, and the answer."""
        target = self.state.copy()
        method = method_of(target, request)
        call = ServiceCall(target, request.method, sandbox)
        choices.restart()
        use_choices(choices)
        message: Message
        try:
            with sandbox.traced():
                value = call.run(partial(request.on, method, {}))
        except (Exception, asyncio.CancelledError) as error:
            refuse_misuse(error)
            sandbox.report_exception(error)
            message = failure_of(error)
        else:
            message = result_of(value, request.method)
        sandbox.check()
        sandbox.check_awaited()
        self._refuse_outside_state(sandbox)
        if call.begins_with_delay:
            self._surroundings.delayed.add(call.name)
        return ServiceState(target, (*self.state.history, (request, choices.made))), message

    def _refuse_outside_state(self, sandbox: Sandbox) -> None:
        """Raise ``ModelError`` if the call changed a user's variable; for a library's, record an assumption."""
        for location in self._surroundings.memory.changed():
            if isinstance(location, Cache) and all(map(is_immutable, location.read()[1::2])):
                continue
            where = describe_change(location)
            if location.is_users:
                raise ModelError(
                    f"{where} changed, but a service may keep state only in its own object.\n"
                    f"Keep the value in an attribute that __init__ sets.",
                    code="impure",
                )
            sandbox.assume(
                "library-state-reset",
                f"{self.id} changes {where}, which was reset after each call; make it a `process`, "
                f"or fill a cache by calling the library before the check",
            )

    def _findings(self, nodes: Mapping[NodeId, Node]) -> Iterator[Finding]:
        yield from self._surroundings.memory.findings
        if any(coverage.has_timers for coverage in coverages_of(nodes)):
            for name in sorted(self._surroundings.delayed):
                yield assumption(
                    "service-sleep-skipped",
                    f"{name} sleeps while other timers may run, but a service answers at once; "
                    f"remove the sleep, or make it a `process`",
                )

    def _findings_about(self, promises: Sequence[Any]) -> Iterator[Finding]:
        return unseen_memory(
            promises, lambda _, value: self.state.holds(value), f'read world["{self.id}"] instead'
        )

    def _runs(self) -> tuple[type]:
        return (self.state.kind,)

    def _caption(self, before: Self, received: Any, sent: Sequence[Any]) -> tuple[str, str]:
        return _format_fields(changed_fields(before.state.fields, self.state.fields)), ""

    def _parameter_names(self, method: str) -> Sequence[str]:
        return parameters_of_method(self.state.kind, method)

    def _read(self, name: str) -> Any:
        if name == "__class__":
            return self.state.kind
        if name == "id" and not hasattr(self.state.copy(), name):
            return self.id
        return self.state.read(name)

    def _part_names(self) -> list[str]:
        return self.state.attribute_names

    def _part(self, name: str) -> Any:
        try:
            return self.state.read(name)
        except AttributeError:  # a call has deleted it
            return None

    def __str__(self) -> str:
        return str(self.state)


def service(fake: Any) -> Service:
    """Return a node that answers calls with the methods of an object, such as a fake from unit tests.

    >>> class Stripe:
    ...     charges = 0
    ...     def charge(self, key):
    ...         self.charges += 1
    ...         return pick(200, 402)
    >>> stripe = service(Stripe())

    Each call is atomic, and the object's state survives a crash. Promises read its attributes:
    ``world["stripe"].charges``.

    Args:
        fake: the object, or its class if that takes no arguments. Its methods may be ``async``, and may ``pick``.

    Raises ``UsageError`` if the object cannot be deep-copied.
    """
    state = ServiceState(fake() if isinstance(fake, type) else fake)
    try:
        state.copy()
    except Exception as error:
        raise UsageError(f"{state.kind.__name__} holds something that cannot be copied: {error}.") from None
    return Service(state=state)
