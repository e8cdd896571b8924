"""Conformance tests: ``@conforms.to(...)`` generates unit tests of your implementation from a model.

There is one test for each state of the model's node and each input in that state. The decorated class adapts your
implementation: it has one method for each kind of input that the model uses. Each input method returns the messages
that the implementation sends, as ``(receiver, message)`` pairs with the model's message classes.

- ``start(node)``: create the implementation. ``node`` is the model's node in its initial state.
- ``receive(message, sender)``: deliver a message.
- ``timeout(name, node)``: fire the timeout whose handler is ``name``. ``node`` is its callee or peer, if any.
- ``choice(name)``: take the spontaneous step whose handler is ``name``.
- ``restart()``: crash, and restart from durable storage.
- ``suspect(node)``: a failure detector reports that ``node`` is down.

Two methods are optional:

- ``state()`` returns a mapping of fields, which are compared with the model's node after each input.
- ``decide(reaction)`` is called before an input that has several allowed reactions, with the one to take. Without this
  method any of them is accepted, and a test that needs a different one is skipped.

A method may omit trailing parameters, and may be ``async``.
"""

from __future__ import annotations  # help() then shows public signatures without internal module paths

import asyncio
import inspect
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from typing import Any, Unpack
from unittest import SkipTest

import attrs

from everyway.explorer.check import SystemOptions
from everyway.inspection.type_hints import signature_of
from everyway.language import EverywayError, Kind, Protocol, UsageError, did_you_mean
from everyway.recorded.conformance import (
    DEFAULT_MAX_STATES,
    NOT_COVERED,
    Case,
    Input,
    Reaction,
    Suite,
    suite_of,
)
from everyway.recorded.plain_values import plain, plain_fields
from everyway.support.naming import enumerated, shown
from everyway.support.printable import printable_lines
from everyway.support.quantity import Count

SCHEMA = "everyway-tests/1"
_METHODS = {
    Kind.DELIVERY: "receive",
    Kind.TIMEOUT: "timeout",
    Kind.CHOICE: "choice",
    Kind.RESTART: "restart",
    Kind.SUSPICION: "suspect",
}


def to[T](
    protocol: Protocol | type[Protocol],
    role: str,
    *,
    max_states: Count = DEFAULT_MAX_STATES,
    **options: Unpack[SystemOptions],
) -> Callable[[type[T]], type[T]]:
    """Return a class decorator that adds the conformance tests for one role of a protocol.

    Args:
        protocol: the protocol.
        role: a role, or the name of a node.
        max_states: the state limit of the search that generates the tests. If it is reached, one more test fails.
        options: the faults, timeouts and network, as for ``everyway.check``: ``crashes=1, restarts=1``. Timeouts are
            early by default.

    The tests are generated when pytest collects the class. Errors in the model or the arguments are collection errors.
    """

    def decorated(kind: type[T]) -> type[T]:
        def generate(self: Any, metafunc: Any) -> None:
            if "everyway_case" in metafunc.fixturenames:
                try:
                    suite = suite_of(protocol, role, max_states=max_states, **options)
                except EverywayError as error:
                    import pytest  # already loaded, because pytest calls this hook

                    raise pytest.Collector.CollectError(str(error)) from None
                cases = suite.cases if suite.is_complete else (*suite.cases, None)
                names = [case.name if case else "all-states" for case in cases]
                metafunc.parametrize("everyway_case", [(suite, case) for case in cases], ids=names)

        def test_conforms(self: Any, everyway_case: tuple[Suite, Case | None]) -> None:
            __tracebackhide__ = True
            suite, case = everyway_case
            try:
                if case is None:
                    raise NotConforming(f"undecided: {suite.gap}. Raise max_states, or use fewer faults.")
                play(suite, case, self)
            except NotConforming as error:
                import pytest

                __tracebackhide__ = False  # pytest prints a warning if every frame is hidden
                raise pytest.fail.Exception(str(error), pytrace=False) from None

        test_class: Any = kind
        test_class.pytest_generate_tests, test_class.test_conforms = generate, test_conforms
        return kind

    return decorated


class NotConforming(AssertionError):
    """An implementation reacted in a way that the model does not allow. The message lists the inputs and reactions."""


def play(suite: Suite, case: Case, implementation: Any) -> None:
    """Run one test against an object with the methods that the module's docstring lists.

    Raises:
        NotConforming: if the model does not allow one of its reactions.
        UsageError: if it lacks a method, or a method returns a value of the wrong form.
        unittest.SkipTest: if it takes an allowed reaction other than the one that the test needs.
    """
    __tracebackhide__ = True
    with ExitStack() as stack:
        adapter = _Adapter(implementation, stack)
        adapter.call("start", case.start)
        transcript = []
        for number, stage in enumerate(case.stages, 1):
            wanted = stage.reactions[0]
            is_directed = len(stage.reactions) > 1 and adapter.has("decide")
            if is_directed:
                adapter.call("decide", wanted)
            sent = adapter.sent(stage.input)
            fields = adapter.fields(wanted)
            transcript.append(
                f"{number:>3}  {stage.input}: {_describe_sends(sent)}{_describe_fields(fields)}"
            )
            allowed = stage.reactions[:1] if is_directed else stage.reactions
            matching = [one for one in allowed if _matches(suite, case, one, sent, fields)]
            if not matching:
                expected = " or ".join(
                    dict.fromkeys(f"{one}{_describe_fields(_fields(one, fields))}" for one in allowed)
                )
                transcript.append(f"     but the model {expected}")
                raise NotConforming(
                    printable_lines("\n".join([f"{case.node} differs from the model:", *transcript]))
                )
            if wanted not in matching:
                if number > case.about:
                    return

                transcript.append(
                    f"     but this test needs the reaction that {wanted}: define decide(reaction)"
                )
                raise SkipTest(
                    printable_lines(
                        "\n".join([f"{case.node} chose a different allowed reaction:", *transcript])
                    )
                )


class _Adapter:
    """Calls the methods of a test class. ``stack`` closes the event loop that runs the ``async`` ones."""

    def __init__(self, methods: Any, stack: ExitStack) -> None:
        self._methods, self._stack = methods, stack
        self._runner: asyncio.Runner | None = None

    def has(self, name: str) -> bool:
        return callable(getattr(self._methods, name, None))

    def call(self, name: str, *arguments: Any) -> Any:
        """Call a method with as many of the arguments as it takes."""
        __tracebackhide__ = True
        if not self.has(name):
            raise UsageError(
                f"{type(self._methods).__name__} needs a method {name}(self, ...), because the model has such inputs; "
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
        """Pass an input to the implementation, and return the messages that it sends."""
        __tracebackhide__ = True
        name = _METHODS[given.kind]
        arguments: tuple[Any, ...] = (given.name, given.about) if given.name else (given.about,)
        if given.envelope:
            arguments = (given.envelope.message, given.envelope.sender)
        answer = self.call(name, *arguments)
        sent = [] if answer is None else answer
        try:
            return [(to, message) for to, message in sent]
        except TypeError, ValueError:
            raise UsageError(
                f"{type(self._methods).__name__}.{name} returned {answer!r}, but it must return None or the messages "
                f"sent, as (receiver, message) pairs such as [('C', Yes())]."
            ) from None

    def fields(self, reaction: Reaction) -> Mapping[str, Any]:
        """Return the result of ``state()``; raise ``UsageError`` for a field that the model's node lacks."""
        __tracebackhide__ = True
        fields: Mapping[str, Any] = self.call("state") if self.has("state") else {}
        known = [declared.name for declared in attrs.fields(type(reaction.state))]
        for name in fields:
            if name not in known:
                kind = type(reaction.state).__name__
                raise UsageError(
                    f"{type(self._methods).__name__}.state returned '{name}', but {kind} has no such field."
                    f"{did_you_mean(name, known)} Its fields are {', '.join(known)}."
                )
        return fields


def _matches(
    suite: Suite, case: Case, reaction: Reaction, sent: list[tuple[str, Any]], fields: Mapping[str, Any]
) -> bool:
    """Return whether the messages and fields match a reaction. They may be model values or their JSON form."""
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


def _describe_sends(sent: list[tuple[str, Any]]) -> str:
    return f"sends {enumerated([f'{message} to {to}' for to, message in sent]) or 'nothing'}"


def _describe_fields(fields: Mapping[str, Any]) -> str:
    return "".join(f", {name} {shown(value)}" for name, value in fields.items())


# For implementations in other languages.


def as_json(suite: Suite) -> dict[str, Any]:
    """Return a suite as JSON data, in the schema that ``docs/reference/json.md`` describes."""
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
