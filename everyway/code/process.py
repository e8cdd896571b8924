"""Processes that run production code, as nodes of a model."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing
from functools import partial
from typing import Any, Self

from attrs import evolve, frozen

from everyway.invariants.property import Broken, Property, broken, every_step
from everyway.language import (
    Action,
    Map,
    Message,
    ModelError,
    NodeId,
    UsageError,
    World,
    choice,
    did_you_mean,
    durable,
    on,
    timeout,
    volatile,
)
from everyway.language.determinism import is_repeating
from everyway.language.message import Call, Envelope
from everyway.language.naming import enumerated, shown, spaced
from everyway.language.node import Server
from everyway.language.step import Step

from .execution import Answered, Asked, Begun, Effects, Happening, Other, Program, Rang, Run
from .messages import Failure, Request, Result, at_node, received


class Progress:
    """How far a process has come. Histories that end in the same situation are the same progress."""

    __slots__ = ("_content", "_hash", "_run_of", "callees", "callers", "history", "lines", "timers")

    def __init__(self, run: Run) -> None:
        self._run_of = run.program, run.id
        self.history, self.lines, self.timers = run.history, run.lines, run.timers
        self.callers, self.callees = run.callers, run.callees
        self._content = run.snapshot()
        self._hash = hash(self._content)

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, Progress) and self._content == other._content)

    def __hash__(self) -> int:
        return self._hash

    def __reduce__(self) -> Any:
        return progress_after, (*self._run_of, self.history)

    def __repr__(self) -> str:
        return f"<{self}>"

    def __str__(self) -> str:
        if len(self.lines) == 1:
            return "{} at line {}".format(*self.lines[0])
        lines: dict[str, list[str]] = {}
        for name, line in self.lines:
            lines.setdefault(name, []).append(f"{line}")
        return ", ".join(f"{name} {' + '.join(some)}" for name, some in lines.items()) or "-"


def progress_after(program: Program, id: NodeId = "", history: tuple[Happening, ...] = ()) -> Progress:
    """Return how far a process has come after a history."""
    with program.memory.fresh(), closing(Run(program, id, history)) as run:
        return Progress(run)


class Runner:
    """Runs a program, and remembers what came of it."""

    __slots__ = ("_known", "program")

    def __init__(self, program: Program) -> None:
        self.program = program
        self._known: dict[tuple[NodeId, Progress, Happening], tuple[Effects, Progress]] = {}

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, Runner) and self.program == other.program)

    def __hash__(self) -> int:
        return hash(tuple(self.program.functions))

    def __reduce__(self) -> Any:
        return Runner, (self.program,)

    def __repr__(self) -> str:
        return f"<{self}>"

    def __str__(self) -> str:
        return enumerated(list(self.program.functions))

    def after(self, id: NodeId, progress: Progress, happening: Happening) -> tuple[Effects, Progress]:
        """Return what a process does when something happens to it, and how far it has come then."""
        key = id, progress, happening
        known = self._known.get(key)
        if known is not None and not is_repeating():
            return known
        program = self.program
        with at_node(id, self), program.memory.fresh(), closing(Run(program, id, progress.history)) as run:
            effects = run.play(happening)
            if known is None:
                known = self._known[key] = effects, Progress(run)
        if effects != known[0]:
            program.memory.check_restored()  # if there is any, that is why
            with at_node(id, self):
                raise ModelError(
                    f"does something else when it is run again with the same answers: first it would {known[0]}, then "
                    f"{effects}.{_GIVEN}",
                    code="impure",
                )
        return known


_GIVEN = (
    "\nWhat code does may depend on nothing but its arguments and the answers that it gets. Pass everything else in, "
    "such as process(pay, now=...)."
)


@frozen
class Code(Server):
    """A process that runs production code."""

    role = "process"
    _is_under_test = True
    runner: Runner
    progress: Progress = volatile()

    @on(Message)
    def handle(self, envelope: Envelope) -> Step:
        """Begin what is asked for, or go on with an answer."""
        sender, message = envelope.sender, envelope.message
        if envelope.call is Call.ANSWER:
            return self._after(Answered(sender, envelope.number or 0, message))
        functions = self.runner.program.functions
        if not isinstance(message, Request):
            raise ModelError(
                f"gets {message} from {sender}, but production code is called by the names of functions."
            )
        if message.method not in functions:
            raise ModelError(
                f"{sender} calls {self.id}.{message.method}, but there is no such function."
                f"{did_you_mean(message.method, functions)} Known: {', '.join(functions)}."
            )
        return self._after(Asked(sender, message))

    @timeout(awaiting=lambda node: node.calls)
    def wake_up(self) -> Iterator[Step]:
        """Let a timer ring."""
        for number in range(self.progress.timers):
            yield self._after(Rang(number))

    def _after(self, happening: Happening, **changes: Any) -> Step:
        effects, progress = self.runner.after(self.id, self.progress, happening)
        state = evolve(self, progress=progress, callers=progress.callers, calls=progress.callees, **changes)
        return Step(state._with_results(effects.ended), effects.sends, str(effects), changes=effects.changes)

    def _with_results(self, ended: Iterable[tuple[str, Result | Failure]]) -> Self:
        return self

    def _runs(self) -> tuple[Any, ...]:
        return self.runner.program.code

    def _implicit_promises(self) -> tuple[Property]:
        return (no_mistakes,)

    def _knows(self) -> Iterator[NodeId]:
        return (value.id for value in self.runner.program.given.values() if isinstance(value, Other))

    def __str__(self) -> str:
        return str(self.progress)


class Results(Map[str, Any]):
    """What functions have returned, or the class of the exception that they have raised.

    It is ``...`` for those that have not ended.
    """

    def get(self, key: Any, default: Any = None) -> Any:
        """Return the result of a function, or else what is given here."""
        return received(super().get(key, default))

    def merged(self, other: Mapping[str, Any]) -> Results:
        """Return the results with those of other functions, as they are in messages."""
        return Results({**dict(self.entries), **other}, default=...)

    def __eq__(self, other: object) -> bool:
        return super().__eq__(other) if isinstance(other, Map) else dict(self) == other

    __hash__ = Map.__hash__


@frozen
class Client(Code):
    """A process whose functions begin by themselves, once each."""

    role = "client"
    _is_under_test = False
    begun: frozenset[str] = durable(frozenset())
    results: Results = durable(Results(default=...))

    @choice
    def begin(self) -> Iterator[Step]:
        """Begin a function."""
        for name in self.runner.program.functions:
            if name not in self.begun:
                yield self._after(Begun(name), begun=self.begun | {name})

    def _with_results(self, ended: Iterable[tuple[str, Result | Failure]]) -> Self:
        results = {name: one.kind if isinstance(one, Failure) else one.value for name, one in ended}
        return evolve(self, results=self.results.merged(results)) if results else self

    def __str__(self) -> str:
        if self.progress.lines:
            return str(self.progress)
        return ", ".join(f"{spaced(name)} {shown(value)}" for name, value in self.results.items()) or "-"


@frozen
class Worker(Client):
    """A process whose functions begin by themselves, and once more after each restart."""

    role = "worker"
    _is_under_test = True
    begun: frozenset[str] = volatile(frozenset())


_MISTAKES = (
    TypeError,
    AttributeError,
    NameError,
    AssertionError,
    IndexError,
    ZeroDivisionError,
    RecursionError,
)


@every_step
def no_mistakes(_before: World, action: Action, _after: World) -> bool | Broken:
    """No function answers with an exception that only a mistake in it raises, such as an ``AttributeError``."""
    for envelope in action.sent:
        failure = envelope.message
        if isinstance(failure, Failure) and issubclass(failure.kind, _MISTAKES):
            text = " ".join(map(str, failure.args))
            return broken(f"{failure} in {failure.origin}: {text}", action.node)
    return True


def process(*functions: Callable[..., Any], **given: Any) -> Code:
    """Return a node that runs these functions, one task for each request, or the methods of a class.

    >>> async def pay(key, db, provider):
    ...     if await db.insert(key):
    ...         await provider.charge(key)
    >>> api = process(pay, db="postgres", provider="stripe")

    Args:
        functions: ``async def`` functions, which other nodes call by name; or one class, of which the process has an
            instance from its start, and whose public methods they call.
        given: what the functions, or the class, get by name. A string is the name of a node: its methods are called as
            ``await db.insert(key)``. Anything else is an object that all requests share; it is lost in a crash.
    """
    program = _program(functions, given)
    return Code(Runner(program), progress_after(program))


def client(*functions: Callable[..., Any], **given: Any) -> Code:
    """Return a node that runs each of these functions once, from any time on, such as what a customer may do.

    ``world["customer"].results["buy"]`` is what ``buy`` has returned, or the class of the exception that it raised, and
    ``...`` as long as it has not ended.

    Args:
        functions: the ``async def`` functions.
        given: what they get by name, as for ``process``.
    """
    program = _program(functions, given)
    return Client(Runner(program), progress_after(program))


def worker(*functions: Callable[..., Any], **given: Any) -> Worker:
    """Return a node that runs each of these functions from its start on, and again after each restart.

    Such a function hands out jobs, or sends what is in an outbox, and usually never ends.

    Args:
        functions: the ``async def`` functions.
        given: what they get by name, as for ``process``.
    """
    program = _program(functions, given)
    return Worker(Runner(program), progress_after(program))


def _program(functions: tuple[Callable[..., Any], ...], given: dict[str, Any]) -> Program:
    if not functions:
        raise UsageError(
            "a process needs the functions that it runs, such as process(payments.pay, db='postgres')."
        )
    make = functions[0] if isinstance(functions[0], type) else None
    if make is not None:
        if len(functions) > 1:
            raise UsageError(f"a process runs functions, or one class such as {make.__name__}, but not both.")
        named = {
            name: value
            for name, value in inspect.getmembers(make, inspect.iscoroutinefunction)
            if not name.startswith("_")
        }
    else:
        named = {_name(function): function for function in functions}
    program = Program(
        named,
        make,
        {name: Other(value) if isinstance(value, str) else value for name, value in given.items()},
    )
    for name in given.keys() - program.parameters:
        with program.memory.fresh():
            if not program.memory.replace(name, None):
                raise UsageError(
                    f"{enumerated([_name(function) for function in functions])} takes no '{name}', and knows no global "
                    f"variable of this name.{did_you_mean(name, program.parameters)}"
                )
    return program


def _name(function: Any) -> str:
    while isinstance(function, partial):
        function = function.func
    return str(function.__name__)
