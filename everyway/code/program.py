"""The program that a process runs, and the events that make up its history."""

import inspect
from collections.abc import Callable, Mapping
from functools import cached_property, lru_cache
from typing import Any

from attrs import frozen

from everyway.inspection.ownership import Owner, owner_of_class
from everyway.inspection.type_hints import signature_of
from everyway.language import NodeId
from everyway.language.purity.model_code import ModelCode

from .messages import Request
from .retrying import RetryPolicy
from .state.memory import Memory
from .state.snapshot import ValueSnapshot


@frozen
class Started:
    """The process starts one of its own functions."""

    name: str


@frozen
class Requested:
    """A request arrives."""

    caller: NodeId
    request: Request


@frozen
class Answered:
    """A call is answered."""

    callee: NodeId
    number: int
    """Its index among the open calls to the callee."""
    answer: Any


@frozen
class Disconnected:
    """The connection of a call breaks."""

    callee: NodeId
    number: int
    """Its index among the open calls to the callee."""
    error: type[ConnectionError]
    is_refused: bool
    """Whether the request never arrives."""


@frozen
class Fired:
    """A timer fires."""

    number: int
    """Its index among the running timers, the shortest first."""


@frozen
class Resumed:
    """The event loop continues with the callbacks that are ready."""


Event = Started | Requested | Answered | Disconnected | Fired | Resumed


@frozen(cache_hash=True)
class Turn:
    """One step of a process: an event, and the callbacks that the event loop runs before the next event."""

    event: Event
    choices: tuple[int, ...] = ()
    callbacks: int | None = None
    """The number of callbacks after which the next event comes; None if every task waits by then."""


History = tuple[Turn, ...]


@frozen
class NodeReference:
    """A placeholder for another node among a program's arguments."""

    id: NodeId


class Program:
    """The code and the arguments of a process.

    Args:
        functions: the functions by name, or the methods of the class ``make``.
        make: a class of which each process has one instance.
        given: keyword arguments for the functions or the class: other nodes, and objects that all requests share.
        retries: the limits of a ``retry`` around each call to another node, if there is one.
    """

    def __init__(
        self,
        functions: Mapping[str, Callable[..., Any]],
        make: type | None,
        given: Mapping[str, Any],
        retries: RetryPolicy | None = None,
    ) -> None:
        self.functions, self.make, self.given = functions, make, given
        self.retries = retries
        takers = [make] if make else functions.values()
        self.parameters = frozenset[str]().union(*map(parameters_of, takers))
        self.replaced = given.keys() - self.parameters
        """The names in ``given`` that are not parameters; they replace global variables."""
        self.memory = Memory(self.replaced)
        self.copied = [
            name
            for name, value in given.items()
            if not isinstance(value, NodeReference) and not Memory().add(value, f"the argument '{name}'")
        ]
        """The arguments that cannot be restored in place, such as iterators; each run gets a copy."""
        for name, value in given.items():
            if not isinstance(value, NodeReference):
                self.memory.add(type(value) if name in self.copied else value, f"the argument '{name}'")
        for name, code in ({make.__name__: make} if make else functions).items():
            self.memory.add(code, f"a variable of {name}")
        self.traced: set[History] = set()
        """The histories for which ``memory`` is complete."""
        self._equal: list[Program] = [self]

    def __reduce__(self) -> Any:
        return Program, (self.functions, self.make, self.given, self.retries)

    def __hash__(self) -> int:
        return hash(tuple(self.functions))

    def __eq__(self, other: object) -> bool:
        """Compare by content, because each call of ``nodes()`` may recreate the functions and objects."""
        if not isinstance(other, Program) or tuple(self.functions) != tuple(other.functions):
            return False
        if all(other is not one for one in self._equal):
            mine, theirs = ValueSnapshot({}, None), ValueSnapshot({}, None)
            if mine.of(self.__reduce__()) != theirs.of(other.__reduce__()):
                return False
            if mine.unknown and self.__reduce__() != other.__reduce__():
                return False
            self._equal = [self, other]
        return True

    @cached_property
    def code(self) -> tuple[Any, ...]:
        """All functions and classes that it names, except those of Python itself."""
        shared = [value if callable(value) else type(value) for value in self.given.values()]
        own = [one for one in shared if not inspect.isclass(one) or owner_of_class(one) is not Owner.RUNTIME]
        return (*self.functions.values(), *([self.make] if self.make else []), *own)

    @cached_property
    def namespaces(self) -> list[dict[str, Any]]:
        """The global variables of the modules in which ``replaced`` applies."""
        functions = ModelCode(self.code).functions if self.replaced else ()
        return list({id(function.__globals__): function.__globals__ for function in functions}.values())


@lru_cache(maxsize=1 << 10)
def parameters_of(function: Callable[..., Any]) -> frozenset[str]:
    """Return the names of a function's parameters."""
    return frozenset(signature_of(function).parameters)
