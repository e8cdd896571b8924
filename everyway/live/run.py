"""What the check can learn about a schedule, besides the content of the servers."""

import pickle
from typing import Any, NoReturn

from attrs import frozen

from everyway.language import UsageError


@frozen
class Run:
    """The argument of a check that takes one."""

    results: dict[str, Any]
    """What each actor returned, if it did; for a command, its standard output."""
    errors: dict[str, BaseException]
    """The exceptions, among those in ``raises``, with which actors ended."""
    records: list[Any]
    """The values that were passed to ``live.record``, in order."""
    crashed: tuple[str, ...]
    """The actors that crashed, once for each crash."""


class Unpicklable:
    """Stands for a value that cannot be sent to another process. Any use of it is an error."""

    def __init__(self, kind: str) -> None:
        self._kind = kind

    def __repr__(self) -> str:
        return f"<{self._kind} that cannot be pickled>"

    def _refuse(self, *_: Any) -> NoReturn:
        raise UsageError(
            f"the check uses a {self._kind} from an actor, which cannot be pickled. Use plain values."
        )

    __eq__ = __ne__ = __bool__ = __getattr__ = __hash__ = _refuse


def pack(value: Any) -> bytes:
    """Return a value in the form in which it travels from an actor to the check."""
    try:
        content = pickle.dumps(value)
    except Exception:
        content = b""
    return type(value).__name__.encode() + b"\0" + content


def unpack(data: bytes) -> Any:
    """Return the value that was packed, or an ``Unpicklable``."""
    kind, _, content = data.partition(b"\0")
    try:
        return pickle.loads(content)
    except Exception:
        return Unpicklable(kind.decode())
