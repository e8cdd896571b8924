"""Services: plain objects whose methods answer atomically, such as the fakes of unit tests."""

from __future__ import annotations

import copy
import inspect
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Self

from attrs import field, frozen

from everyway.inspection.attributes import is_immutable
from everyway.language import Message, ModelError, Node, NodeId, Process, UsageError, durable, on
from everyway.language.finding import Finding
from everyway.language.step import Step
from everyway.support.address_space import raise_if_out_of_memory
from everyway.support.naming import shown, spaced

from .captions import changed_fields
from .choices import Choices, each_execution, use_choices
from .choices import pick as pick
from .messages import Request, answer, at_node, method_of
from .promise import ReportsErrors
from .runtime.event_loop import ControlledLoop
from .runtime.sandbox import Sandbox, run_sandboxed
from .state.locations import Cache
from .state.memory import Memory, describe_change
from .state.snapshot import ValueSnapshot

_ATOMIC = "but a service answers at once and no other call comes in between; as a process(...)"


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

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, ServiceState) and self._snapshot == other._snapshot)

    def __hash__(self) -> int:
        return self._hash

    def __reduce__(self) -> Any:
        return ServiceState, (self._value, self.history)

    def __repr__(self) -> str:
        return f"<{self}>"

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
    __slots__ = ("memory",)

    def __init__(self) -> None:
        self.memory = Memory()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _OuterMemory)

    def __hash__(self) -> int:
        return 0

    def __reduce__(self) -> Any:
        return _OuterMemory, ()

    def __repr__(self) -> str:
        return "<surroundings>"


@frozen
class Service(ReportsErrors, Process):
    """A node that answers each request atomically, and whose state survives a crash."""

    state: ServiceState = durable()
    _surroundings: _OuterMemory = field(factory=_OuterMemory, repr=False)
    _expected: tuple[type, ...] = field(default=(), repr=False)

    @on(Request)
    def serve(self, request: Request) -> Iterator[Step]:
        """Call the method once for each combination of ``pick`` results."""
        memory, [kind] = self._surroundings.memory, self._runs()
        with at_node(self.id, kind):
            memory.add(kind, f"an attribute of the class {kind.__name__}")
            results = list(
                each_execution(lambda choices: run_sandboxed(memory, partial(self._call, request, choices)))
            )
        for state, message in results:
            yield self.become(state=state).answer(message).named(f"answer {message}")

    def _call(self, request: Request, choices: Choices, sandbox: Sandbox) -> tuple[ServiceState, Message]:
        """Return the state after a call, and the answer."""
        target = self.state.copy()
        method = method_of(target, request)
        choices.restart()
        use_choices(choices)
        try:
            with sandbox.traced():
                outcome = _run_to_completion(request.on(method, {}), sandbox)
        except ModelError:
            raise
        except Exception as error:
            raise_if_out_of_memory(error)
            outcome = error
        sandbox.check()
        sandbox.check_awaited()
        self._refuse_outside_state(sandbox)
        message = answer(outcome, request.method)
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
                "library-state-reset", f"{self.id} changes {where}, which was reset after each call"
            )

    def _findings(self, nodes: Mapping[NodeId, Node]) -> Iterable[Finding]:
        return self._surroundings.memory.findings

    def _runs(self) -> tuple[type]:
        return (type(self.state.copy()),)

    def _caption(self, before: Self, received: Any, sent: Sequence[Any]) -> tuple[str, str]:
        return _format_fields(changed_fields(before.state.fields, self.state.fields)), ""

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(self.state.copy(), name)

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

    Each call is atomic, and the object's state survives a crash. Properties read its attributes:
    ``world["stripe"].charges``.

    Args:
        fake: the object, or its class if that takes no arguments. Its methods may be ``async``, and may ``pick``.

    Raises ``UsageError`` if the object cannot be deep-copied.
    """
    state = ServiceState(fake() if isinstance(fake, type) else fake)
    try:
        state.copy()
    except Exception as error:
        raise UsageError(
            f"{type(state._value).__name__} holds something that cannot be copied: {error}."
        ) from None
    return Service(state=state)


def _run_to_completion(outcome: Any, sandbox: Sandbox) -> Any:
    """Return a method's result, running it to completion if it is a coroutine. Timers fire immediately."""
    if not inspect.iscoroutine(outcome):
        return outcome
    loop, name = ControlledLoop(sandbox), outcome.__qualname__.rpartition("<locals>.")[2]
    try:
        loop.open()
        task = loop.create_task(outcome)
        callbacks = loop.run()
        if loop.timers and not task.done():
            sandbox.assume("service-sleep-skipped", f"{name} sleeps, {_ATOMIC} it would take that time")
        elif callbacks > 1:
            sandbox.assume("service-yield-skipped", f"{name} yields to the event loop, {_ATOMIC} one could")
        while not task.done() and loop.timers:
            loop.begin_step()
            loop.fire(loop.due()[0], at_once=False)
            loop.run()
        if task.done() and (loop.tasks or loop.timers):
            sandbox.assume(
                "service-task-dropped",
                f"{name} leaves a task or a timer behind, which never runs in a service; as a process(...) it would",
            )
    finally:
        loop.close()
    if not task.done():
        raise ModelError(
            "waits for something other than time, but a service answers at once.\n"
            "Code that calls other nodes must be a process(...)."
        )
    return task.result()
