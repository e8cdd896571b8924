"""Reports the calls of some functions while a block runs, and leaves no trace afterwards, unlike an audit hook.

A module that stores such a function during the block keeps the wrapper, which then behaves like the function.
"""

import pkgutil
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial, update_wrapper
from types import FunctionType, MethodType, ModuleType
from typing import Any


class Intercepted:
    """Stands for a function. It passes the caller's frame and the arguments to a listener before each call.

    A module that is imported meanwhile may keep it in a class or a table. So it binds, compares and pickles like the
    function. A library may also examine it, as trio does with the methods of ``Path``. So it has the function's class
    and attributes for ``isinstance`` and ``inspect``.
    """

    __wrapped__: Callable[..., Any]

    def __init__(self, function: Callable[..., Any], listener: Callable[..., None]) -> None:
        update_wrapper(self, function)
        self._listener = listener

    def __call__(self, /, *arguments: object, **named: object) -> Any:
        """Call the listener, and then the function."""
        self._listener(sys._getframe(1), *arguments, **named)
        return self.__wrapped__(*arguments, **named)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.__wrapped__.__class__

    def __getattr__(self, name: str) -> Any:
        return getattr(self.__wrapped__, name)

    def __repr__(self) -> str:
        return repr(self.__wrapped__)

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return _bound(self, instance)

    def __eq__(self, other: object) -> bool:
        return self.__wrapped__ is original(other)

    def __hash__(self) -> int:
        return hash(self.__wrapped__)

    def __reduce__(self) -> tuple[Callable[[str], object], tuple[str]]:
        return pkgutil.resolve_name, (f"{self.__wrapped__.__module__}:{self.__wrapped__.__qualname__}",)


class Replacement(partial[Any]):
    """The result of ``replacement_of``. As a ``partial``, it adds no frame between the caller and the wrapper."""

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        return _bound(self, instance)


def replacement_of(function: Callable[..., Any], wrapper: Callable[..., Any]) -> Callable[..., Any]:
    """Return a wrapper that, in a class, becomes a method only if the function does. A built-in one does not."""
    return update_wrapper(Replacement(wrapper), function)


def _bound(wrapper: Any, instance: object) -> Any:
    is_method = instance is not None and isinstance(wrapper.__wrapped__, FunctionType)
    return MethodType(wrapper, instance) if is_method else wrapper


def original(value: Any) -> Any:
    """Return the function that a value stands for, or else the value itself."""
    return value.__wrapped__ if type(value) is Intercepted else value


@contextmanager
def intercepting(listeners: Mapping[Any, Callable[..., None]], classes: Iterable[type]) -> Iterator[None]:
    """Replace the functions that have listeners in all modules, and in these classes and their bases."""
    bases = [base for kind in classes for base in kind.__mro__]
    wrappers = [Intercepted(function, listener) for function, listener in listeners.items()]
    try:
        _replace({id(wrapper.__wrapped__): wrapper for wrapper in wrappers}, bases)
        yield
    finally:
        _replace({id(wrapper): wrapper.__wrapped__ for wrapper in wrappers}, bases)


def _replace(by_id: Mapping[int, object], classes: Iterable[type]) -> None:
    # Each module is searched because of statements like ``from os import listdir``.
    modules = [module for module in list(sys.modules.values()) if type(module) is ModuleType]
    for owner in [*modules, *classes]:
        members = vars(owner).copy()  # another thread, such as the watchdog, may be importing this module
        if not by_id.keys().isdisjoint(map(id, members.values())):  # several times as fast as the loop
            for name, value in members.items():
                if id(value) in by_id:
                    setattr(owner, name, by_id[id(value)])
