"""The proxies through which production code calls other nodes."""

from collections.abc import Callable, Coroutine
from typing import Any, NoReturn

from everyway.code.messages import Request, encode_value
from everyway.language import NodeId

from .sandbox import refuse

Ask = Callable[[NodeId, Request], Coroutine[Any, Any, Any]]


class Remote:
    """A proxy for another node: each method call sends a request to that node."""

    __slots__ = ("_ask", "_id")
    _ask: Ask
    _id: NodeId

    def __init__(self, ask: Ask, id: NodeId) -> None:
        object.__setattr__(self, "_ask", ask)
        object.__setattr__(self, "_id", id)

    def __getattr__(self, method: str) -> RemoteMethod:
        if method.startswith("__"):
            raise AttributeError(method)
        return RemoteMethod(self._ask, self._id, method)

    def __setattr__(self, name: str, value: Any) -> NoReturn:
        _refuse_attribute("sets", self._id, name)


class RemoteMethod:
    """A method of another node. Code that takes it for a data attribute is refused."""

    def __init__(self, ask: Ask, id: NodeId, name: str) -> None:
        self._ask, self._id, self.__name__ = ask, id, name
        self.__qualname__ = f"{id}.{name}"

    def __call__(self, *args: Any, **named: Any) -> Coroutine[Any, Any, Any]:
        """Return the coroutine that makes the call."""
        place = f"a call of {self.__qualname__} passes"
        values = tuple([encode_value(value, place) for value in args])
        others = tuple([(name, encode_value(value, place)) for name, value in sorted(named.items())])
        coroutine: Any = self._ask(self._id, Request(self.__name__, values, others))
        coroutine.__qualname__ = self.__qualname__
        return coroutine  # type: ignore[no-any-return]

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, RemoteMethod):
            self._refuse()
        return self.__qualname__ == other.__qualname__

    def __hash__(self) -> int:
        return hash(self.__qualname__)

    def _refuse(self, *_: Any) -> NoReturn:
        _refuse_attribute("reads", self._id, self.__name__)

    __bool__ = __iter__ = __getitem__ = __lt__ = __le__ = __gt__ = __ge__ = _refuse


def _refuse_attribute(verb: str, id: NodeId, name: str) -> NoReturn:
    refuse(
        f"{verb} the attribute {id}.{name}, but {id} is another node.\nGive it a method for that, and await it."
    )
