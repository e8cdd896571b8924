"""Writes the calls of production code as they stand in its source: ``store.put(key=x, value=1)``."""

import re
from collections.abc import Iterable
from typing import Any

from everyway.counterexamples.values.expressions import shorten_value
from everyway.language.message import Envelope
from everyway.language.world import World
from everyway.support.naming import shown


def is_request_to_code(message: Any) -> bool:
    """Return whether a message is a ``Request`` of ``everyway.code``, which this package cannot import."""
    return hasattr(type(message), "_arguments")


def format_call(request: Envelope, world: World) -> str:
    """Return the method of a request with its named arguments, such as "put(key=x, value=1)"."""
    callee, message = world[request.to], request.message
    # A queue passes the call on, so the parameters are those of its consumers.
    servers = [callee, *(world[name] for name in sorted(getattr(callee, "_consumers", ())))]
    names = next(filter(None, (node._parameter_names(message.method) for node in servers)), ())
    arguments = (
        f"{name}={shorten_value(shown(value))}" if name else shorten_value(shown(value))
        for name, value in message._arguments(names)
    )
    return f"{message.method}({', '.join(arguments)})"


def format_outcome(value: Any, *, is_error: bool, verb: str = "returns") -> str:
    """Return how a function ends.

    >>> format_outcome(3, is_error=False), format_outcome(None, is_error=False)
    ('returns 3', 'returns')
    >>> format_outcome("KeyError", is_error=True)
    'raises KeyError'
    """
    if is_error:
        return f"raises {value}"
    return verb if value is None else f"{verb} {shorten_value(shown(value))}"


def format_answer(answer: Any, verb: str = "returns") -> str:
    """Return ``format_outcome`` for a ``Result`` or a ``Failure``."""
    return format_outcome(getattr(answer, "value", answer), is_error=not hasattr(answer, "value"), verb=verb)


def with_call_texts(text: str, calls: Iterable[tuple[str, str]]) -> str:
    """Replace the labels of requests in a sentence, given pairs of a label and its call.

    >>> with_call_texts("The network loses get x from a to b", [("get x", "get(key=x)")])
    'The network loses get(key=x) from a to b'
    """
    texts = dict(calls)
    labels = "|".join(map(re.escape, sorted(texts, key=len, reverse=True)))
    return re.sub(rf"(?<![^ ])(?:{labels})(?![^ ,])", lambda found: texts[found[0]], text) if texts else text
