"""Unit tests for an implementation of your own, from a model: ``@conforms.to(...)`` on a class of tests.

The model says what a node does with each input in each of its states; each such pair is one test. The class says how
inputs reach the implementation. It has a method for each kind that the model has, named like the decorator of its
handler, and returns what the implementation sends, as pairs of a receiver and a message of the model:

- ``start(node)``: make an implementation that does the same as this node of the model, which is in its first state.
- ``receive(message, sender)``.
- ``timeout(name, node)``, where ``name`` is the handler, and ``node`` the one that does not answer a call.
- ``choice(name)``: do something of its own accord.
- ``restart()``: crash, and start again from what is on disk.
- ``suspect(node)``: a failure detector says that another node is down.

Two more are optional:

- ``state()`` returns fields of the model's node, as a mapping; they are compared after each input.
- ``decide(reaction)`` is called before an input that the model may react to in several ways, with the one that is
  wanted. Without it each of them is right, and tests to which another one leads are skipped.

A method takes as many of its arguments as it has parameters, and may be ``async``.
"""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from typing import Any, TypeVar, Unpack
from unittest import SkipTest

import attrs

from everyway.explorer.check import SystemOptions
from everyway.explorer.implementations.conformance import (
    MOST_STATES,
    NOT_COVERED,
    Case,
    Input,
    Reaction,
    Suite,
    suite_of,
)
from everyway.language import EverywayError, Kind, Protocol, UsageError, did_you_mean
from everyway.language.declaration import signature_of
from everyway.language.naming import enumerated, shown
from everyway.language.plain import plain, plain_fields
from everyway.language.printable import printable_lines
from everyway.language.quantity import Count

T = TypeVar("T")

SCHEMA = "everyway-tests/1"
_METHODS = {
    Kind.DELIVERY: "receive",
    Kind.TIMEOUT: "timeout",
    Kind.CHOICE: "choice",
    Kind.RESTART: "restart",
    Kind.SUSPICION: "suspect",
}


def to(
    protocol: Protocol | type[Protocol],
    role: str,
    *,
    max_states: Count = MOST_STATES,
    **options: Unpack[SystemOptions],
) -> Callable[[type[T]], type[T]]:
    """Give a test class all tests that an implementation of one role of a protocol must pass.

    Args:
        protocol: the protocol.
        role: a role, or the name of a node.
        max_states: the most states to visit for them.
        options: the faults, timeouts and network, as for ``everyway.check``: ``crashes=1, restarts=1``. Timeouts are
            early ones by default.

    pytest makes the tests when it collects them. What is wrong with the model or the arguments, it reports there.
    """

    def decorated(kind: type[T]) -> type[T]:
        def generate(self: Any, metafunc: Any) -> None:
            if "everyway_case" in metafunc.fixturenames:
                try:
                    suite = suite_of(protocol, role, max_states=max_states, **options)
                except EverywayError as error:
                    import pytest  # which has called this

                    raise pytest.Collector.CollectError(str(error)) from None
                cases = [(suite, case) for case in suite.cases]
                metafunc.parametrize("everyway_case", cases, ids=[case.name for case in suite.cases])

        def test_conforms(self: Any, everyway_case: tuple[Suite, Case]) -> None:
            __tracebackhide__ = True
            try:
                play(*everyway_case, self)
            except NotConforming as error:
                import pytest

                __tracebackhide__ = False  # or pytest remarks on it; the traceback is not shown anyway
                raise pytest.fail.Exception(str(error), pytrace=False) from None

        made: Any = kind
        made.pytest_generate_tests, made.test_conforms = generate, test_conforms
        return kind

    return decorated


class NotConforming(AssertionError):
    """An implementation does what the model may not do; the message tells all that happened."""


def play(suite: Suite, case: Case, implementation: Any) -> None:
    """Run one test against an implementation, as the module's docstring describes it.

    Raises:
        NotConforming: if it does what the model may not do.
        UsageError: if it lacks a method, or returns something else than it should.
        unittest.SkipTest: if it takes another way than the test, which the model may go as well.
    """
    __tracebackhide__ = True
    with ExitStack() as stack:
        told = _Implementation(implementation, stack)
        told.ask("start", case.start)
        story = []
        for number, stage in enumerate(case.stages, 1):
            wanted = stage.reactions[0]
            is_told = len(stage.reactions) > 1 and told.has("decide")
            if is_told:
                told.ask("decide", wanted)
            sent = told.sent(stage.input)
            fields = told.fields(wanted)
            story.append(f"{number:>3}  {stage.input}: {_sends(sent)}{_shows(fields)}")
            allowed = stage.reactions[:1] if is_told else stage.reactions
            fitting = [one for one in allowed if _does(suite, case, one, sent, fields)]
            if not fitting:
                expected = " or ".join(
                    dict.fromkeys(f"{one}{_shows(_fields(one, fields))}" for one in allowed)
                )
                story.append(f"     but the model {expected}")
                raise NotConforming(printable_lines("\n".join([f"{case.node} does something else:", *story])))
            if wanted not in fitting:
                if number > case.about:
                    return

                story.append(
                    f"     and this test is about what comes if it {wanted}: define decide(reaction)"
                )
                raise SkipTest(printable_lines("\n".join([f"{case.node} takes another way:", *story])))


class _Implementation:
    """The methods of a test class; ``stack`` closes the event loop in which those that are ``async`` run."""

    def __init__(self, methods: Any, stack: ExitStack) -> None:
        self._methods, self._stack = methods, stack
        self._runner: asyncio.Runner | None = None

    def has(self, name: str) -> bool:
        return callable(getattr(self._methods, name, None))

    def ask(self, name: str, *arguments: Any) -> Any:
        """Call a method with as many of the arguments as it takes."""
        __tracebackhide__ = True
        if not self.has(name):
            raise UsageError(
                f"{type(self._methods).__name__} needs a method {name}(self, ...), as the model has such inputs; "
                f"`python -m pydoc everyway.conforms` describes it."
            )
        method = getattr(self._methods, name)
        parameters = signature_of(method).parameters.values()
        if all(one.kind is not one.VAR_POSITIONAL for one in parameters):
            arguments = arguments[: len(parameters)]
        answer = method(*arguments)
        if not inspect.iscoroutine(answer):
            return answer
        if self._runner is None:
            self._runner = self._stack.enter_context(asyncio.Runner())
        return self._runner.run(answer)

    def sent(self, given: Input) -> list[tuple[str, Any]]:
        """Return what the implementation sends when it is given an input."""
        __tracebackhide__ = True
        name = _METHODS[given.kind]
        arguments: tuple[Any, ...] = (given.name, given.about) if given.name else (given.about,)
        if given.envelope:
            arguments = (given.envelope.message, given.envelope.sender)
        answer = self.ask(name, *arguments)
        sent = [] if answer is None else answer
        try:
            return [(to, message) for to, message in sent]
        except (TypeError, ValueError):
            raise UsageError(
                f"{type(self._methods).__name__}.{name} returned {answer!r}, but it returns what was sent, as pairs of "
                f"a receiver and a message, such as [('C', Yes())], or None."
            ) from None

    def fields(self, reaction: Reaction) -> Mapping[str, Any]:
        """Return the fields of the model's node that the implementation shows."""
        __tracebackhide__ = True
        fields: Mapping[str, Any] = self.ask("state") if self.has("state") else {}
        known = [declared.name for declared in attrs.fields(type(reaction.state))]
        for name in fields:
            if name not in known:
                kind = type(reaction.state).__name__
                raise UsageError(
                    f"{type(self._methods).__name__}.state returned '{name}', but {kind} has no such field."
                    f"{did_you_mean(name, known)} Its fields are {', '.join(known)}."
                )
        return fields


def _does(
    suite: Suite, case: Case, reaction: Reaction, sent: list[tuple[str, Any]], fields: Mapping[str, Any]
) -> bool:
    """Return whether an implementation did what the model may do; messages and values may also be plain ones."""
    left = list(reaction.sent)
    for to, message in sent:
        same = [at for at, (receiver, _) in enumerate(left) if receiver == to]
        if suite.keeps_order(case.node, to):
            same = same[:1]
        found = next((at for at in same if message in (left[at][1], plain(left[at][1]))), None)
        if found is None:
            return False
        del left[found]
    values = _fields(reaction, fields)
    return not left and all(fields[name] in (values[name], plain(values[name])) for name in fields)


def _fields(reaction: Reaction, names: Mapping[str, Any]) -> dict[str, Any]:
    return {name: getattr(reaction.state, name) for name in names}


def _sends(sent: list[tuple[str, Any]]) -> str:
    return f"sends {enumerated([f'{message} to {to}' for to, message in sent]) or 'nothing'}"


def _shows(fields: Mapping[str, Any]) -> str:
    return "".join(f", {name} {shown(value)}" for name, value in fields.items())


# For implementations in other languages.


def as_json(suite: Suite) -> dict[str, Any]:
    """Return a suite as values that ``json.dumps`` takes; ``docs/check-your-code.md`` describes them."""
    return {
        "schema": SCHEMA,
        "model": str(suite.system),
        "bounds": suite.system.bounds,
        "covers": {"steps": suite.steps, "states": suite.states, "is_complete": suite.is_complete},
        "not_covered": list(NOT_COVERED),
        "tests": [_case(suite, case) for case in suite.cases],
    }


def _case(suite: Suite, case: Case) -> dict[str, Any]:
    return {
        "name": case.name,
        "node": case.node,
        "in_order_to": [name for name in suite.system.roster.names if suite.keeps_order(case.node, name)],
        "start": plain_fields(case.start),
        "stages": [
            {
                **_input(stage.input),
                "reactions": [
                    {
                        "name": one.name,
                        "sends": [{"to": to, "message": plain(message)} for to, message in one.sent],
                        "state": plain_fields(one.state),
                    }
                    for one in stage.reactions
                ],
            }
            for stage in case.stages
        ],
    }


def _input(given: Input) -> dict[str, Any]:
    values: dict[str, Any] = {"event": _METHODS[given.kind]}
    if given.envelope:
        return values | {"message": plain(given.envelope.message), "from": given.envelope.sender}
    if given.name:
        values["name"] = given.name
    if given.about:
        values["node"] = given.about
    return values
