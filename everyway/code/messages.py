"""The messages of a call to production code: the request, and its result or exception."""

import copyreg
import dataclasses
import inspect
import io
import itertools
import pickle
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from attrs import field, frozen, has

from everyway.inspection.attributes import attributes_of, is_frozen, is_immutable
from everyway.inspection.places import error_place
from everyway.language import Message, ModelError, NodeId, did_you_mean
from everyway.support.errors import EverywayError, PlacedError
from everyway.support.naming import enumerated, order_key, shown

from .programming_errors import PROGRAMMING_ERRORS, describe_error, origin_of


@frozen
class Copied:
    """A mutable value, such as a list or a dict, in pickled form. Each receiver gets its own copy."""

    pickled: bytes

    def __str__(self) -> str:
        return _without_addresses(shown(decode_value(self)))


def _without_addresses(text: str) -> str:
    """Remove the addresses of objects, which differ for each copy."""
    return re.sub(r" object at 0x[0-9a-fA-F]+>", ">", text)


def encode_value(value: Any, place: str) -> Any:
    """Convert a value for use in a message. Raises ``ModelError``, starting with ``place``, if it cannot be sent."""
    if is_immutable(value):
        return value
    if inspect.iscoroutine(value):
        value.close()
        raise ModelError(
            f"{place} the coroutine of {value.__qualname__}(), which is never awaited.\nWrite await before it."
        )
    stream = io.BytesIO()
    pickler = _Pickler(stream)
    pickler.fast = True  # no memo, so that equal values give equal bytes
    try:
        pickler.dump(value)
        if isinstance(value, BaseException):  # unpickling fails if its constructor takes other arguments
            pickle.loads(stream.getvalue())
    except Exception as error:
        if type(value).__eq__ is not vars(object)["__eq__"] and _can_hash(value):
            return value  # an instance of a local class that compares by value
        raise ModelError(
            f"{place} {value!r}, which cannot be sent: {error}.\n"
            f"Use strings, numbers, tuples, lists, dicts, or classes that can be pickled."
        ) from None
    return Copied(stream.getvalue())


class _Pickler(pickle.Pickler):
    def reducer_override(self, value: Any) -> Any:
        """Reduce an exception without its traceback, which tblib adds for all picklers once Dask is imported."""
        if not isinstance(value, BaseException):
            return NotImplemented
        registered = copyreg.dispatch_table.get(type(value))
        if registered and not getattr(registered, "__module__", "").startswith("tblib"):
            return NotImplemented
        parts = value.__reduce_ex__(pickle.DEFAULT_PROTOCOL)
        # An empty __dict__ exists only once it has been accessed, so it must not change the bytes.
        return parts[:2] if parts[2:] == ({},) else parts


def _can_hash(value: Any) -> bool:
    try:
        hash(value)
    except TypeError:
        return False
    return True


def exact(value: Any) -> str:
    """Return a key that distinguishes values that Python considers equal: ``True`` and ``1``, or uncompared fields.

    >>> exact((1, "a")), exact((True, "a")), exact(-0.0)
    ("(1,'a')", "(True,'a')", '-0.0')
    """
    kind = type(value)
    if kind is Copied or isinstance(value, type):
        return ""
    name = "" if kind in (tuple, frozenset) else kind.__qualname__
    if isinstance(value, (tuple, frozenset)):
        items = value if isinstance(value, tuple) else sorted(value, key=order_key)
        return f"{name}({','.join(map(exact, items))})"
    if is_immutable(value) and not is_frozen(kind):
        return repr(value)
    parts = [one for _, one in attributes_of(value)]
    return f"{name}({','.join(exact(one) if is_immutable(one) else repr(one) for one in parts)})"


def decode_value(value: Any) -> Any:
    """Convert a value from a message back, unpickling a fresh copy if it is mutable."""
    return pickle.loads(value.pickled) if isinstance(value, Copied) else value


@frozen
class _Exact(Message):
    """A message with a field ``_exact``, so that messages with ``True`` and with ``1`` are different."""

    _is_compared_exactly = True


@frozen
class Request(_Exact):
    """A call of a method, with its arguments."""

    method: str
    args: tuple[Any, ...] = ()
    named: tuple[tuple[str, Any], ...] = ()
    """The keyword arguments."""
    _exact: str = field(init=False, repr=False)

    @_exact.default
    def _exact_arguments(self) -> str:
        return exact((self.args, self.named))

    def __str__(self) -> str:
        named = [f"{name}={shown(value)}" for name, value in self.named]
        return " ".join([self.method.replace("_", " "), *map(shown, self.args), *named])

    def _parts(self) -> tuple[str, list[str]]:
        """Return the method and the elementary values of the arguments, from which diagrams make a short label."""
        arguments = (*(("", value) for value in self.args), *self.named)
        return self.method.replace("_", " "), [
            text for name, value in arguments for text in _leaves(name, value)
        ]

    def _arguments(self, parameters: Iterable[str]) -> list[tuple[str, Any]]:
        """Return each argument with its name, given the method's positional parameters. Further ones have no name."""
        names = itertools.chain(parameters, itertools.repeat(""))
        return [*zip(names, self.args, strict=False), *self.named]

    def on(self, function: Callable[..., Any], given: Mapping[str, Any]) -> Any:
        """Call a function with the request's arguments, plus the keyword arguments in ``given``."""
        named = {name: decode_value(value) for name, value in self.named}
        return function(*map(decode_value, self.args), **given, **named)


@frozen
class Result(_Exact):
    """The return value of a method."""

    value: Any = None
    _exact: str = field(init=False, repr=False)

    @_exact.default
    def _exact_value(self) -> str:
        return exact(self.value)

    def __str__(self) -> str:
        return shown(self.value)

    @property
    def _label(self) -> str:
        """The text in reports, where "The network loses none" would say the opposite of what happened."""
        return "answer None" if self.value is None else str(self)

    def _parts(self) -> tuple[str, list[str]]:
        return "", list(_leaves("", self.value))


def _leaves(name: str, value: Any, depth: int = 4) -> Iterator[str]:
    """Yield the elementary values within a value as text, each with the name of its key or attribute."""
    value = decode_value(value)
    items: Iterable[tuple[Any, Any]] = ()
    if isinstance(value, Mapping):
        items = value.items()
    elif isinstance(value, (list, tuple)):
        items = zip(getattr(value, "_fields", itertools.repeat(name)), value, strict=False)
    elif has(type(value)) or dataclasses.is_dataclass(type(value)):
        items = attributes_of(value)
    leaves = [text for key, item in items if depth for text in _leaves(shown(key), item, depth - 1)]
    text = _without_addresses(shown(value))
    yield from leaves or [f"{name}={text}" if name else text]


@frozen
class Failure(_Exact):
    """An exception that a method raised. The caller gets one of the same class, with the same content."""

    kind: type[BaseException]
    args: tuple[Any, ...] = ()
    whole: Copied | None = None
    """The pickled exception, if it can be copied."""
    origin: str = ""
    """The file and line that raised it."""
    traceback: str = ""
    """For a programming error: its message and traceback."""
    _exact: str = field(init=False, repr=False)

    @_exact.default
    def _exact_arguments(self) -> str:
        return exact(self.args)

    def __str__(self) -> str:
        return self.kind.__name__

    @property
    def error(self) -> BaseException:
        """A new instance of the exception."""
        if self.whole is not None:
            made: BaseException = decode_value(self.whole)
            return made
        args = tuple(map(decode_value, self.args))
        made = self.kind.__new__(self.kind, *args)
        made.args = args
        return made


def result_of(value: Any, method: str) -> Result:
    """Return the answer message for a method's return value."""
    return Result(encode_value(value, f"{method} returns"))


def failure_of(error: BaseException) -> Failure:
    """Return the answer message for an exception that a method has raised."""
    args = tuple(_encode_or_name(value) for value in error.args)
    try:
        whole = encode_value(error, "")
    except ModelError:  # its class is local, or its constructor takes other arguments
        whole = None
    traceback = describe_error(error) if isinstance(error, PROGRAMMING_ERRORS) else ""
    return Failure(type(error), args, whole, origin_of(error), traceback)


def _encode_or_name(argument: Any) -> Any:
    """Convert an exception's argument for a message, or return the name of its type if it cannot be sent."""
    try:
        return encode_value(argument, "")
    except ModelError:
        return f"<{type(argument).__name__}>"


def method_of(target: Any, request: Request) -> Callable[..., Any]:
    """Return the method that is called. Raises ``ModelError`` if there is none."""
    method = getattr(target, request.method, None)
    if method is None or request.method.startswith("_"):
        known = [
            name for name, _ in inspect.getmembers(target, inspect.isroutine) if not name.startswith("_")
        ]
        raise ModelError(
            f"{type(target).__name__} has no method '{request.method}'.{did_you_mean(request.method, known)} "
            f"It has {enumerated(known)}."
        )
    found: Callable[..., Any] = method
    return found


@contextmanager
def at_node(id: NodeId, code: Any) -> Iterator[None]:
    """Prefix each ``EverywayError`` of the block with the name of the code and its node."""
    try:
        yield
    except PlacedError:
        raise
    except EverywayError as error:
        raise PlacedError(
            f"{getattr(code, '__name__', code)} (at node {id}): {error}",
            code=error.code,
            place=error_place(error),
        ) from None
