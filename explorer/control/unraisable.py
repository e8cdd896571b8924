"""Unraisable exceptions: those that Python cannot propagate, because they occur in a finalizer or in a callback from C.

Python prints such an exception and goes on. An abort or Ctrl-C can occur anywhere, and would be lost there.
"""

from __future__ import annotations

import sys
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING

from .interrupts import is_interrupted

if TYPE_CHECKING:
    from sys import UnraisableHookArgs


class UnraisableFilter:
    """A temporary ``sys.unraisablehook``. Filters of different threads may be removed in any order.

    Args:
        handle: returns whether it has dealt with an exception. If not, the previous hook gets it.
    """

    def __init__(self, handle: Callable[[UnraisableHookArgs], bool]) -> None:
        self._handle = handle
        self._previous = sys.unraisablehook
        self._is_installed = False

    def install(self) -> None:
        """Start to filter."""
        self._previous, self._is_installed = sys.unraisablehook, True
        sys.unraisablehook = self

    def remove(self) -> None:
        """Stop filtering. If a later filter is still installed, that one restores the original hook."""
        self._is_installed = False
        while isinstance(hook := sys.unraisablehook, UnraisableFilter) and not hook._is_installed:
            sys.unraisablehook = hook._previous

    def __call__(self, unraisable: UnraisableHookArgs) -> None:
        """Handle an exception, or pass it to the previous hook."""
        if not (self._is_installed and self._handle(unraisable)):
            self._previous(unraisable)


def is_from_interrupted_solver(unraisable: UnraisableHookArgs) -> bool:
    """Return whether an exception is one that Ctrl-C or a lack of memory causes in the finalizer of a z3 object."""
    traceback = unraisable.exc_traceback  # it begins in the finalizer
    is_of_z3 = traceback is not None and traceback.tb_frame.f_globals.get("__name__") == "z3.z3"
    lacks_attribute = unraisable.exc_type is AttributeError  # its __init__ did not finish
    return is_of_z3 and (lacks_attribute or is_interrupted())


class CallbackErrors:
    """Keeps the exception that ends a callback of a C kernel, for the caller of the kernel to raise.

    A ``try`` statement in the callback is not enough: an abort or a signal may arrive before its first instruction.
    """

    def __init__(self) -> None:
        self._errors: list[BaseException] = []

    def call(self, function: Callable[..., int], *arguments: object) -> int:
        """Call a function of the kernel, and keep the exceptions of its callbacks."""
        thread = threading.get_ident()

        def keep(unraisable: UnraisableHookArgs) -> bool:
            is_own = threading.get_ident() == thread and "ctypes callback" in (unraisable.err_msg or "")
            if is_own and unraisable.exc_value is not None:
                self._errors.append(unraisable.exc_value)
            return is_own

        hook = UnraisableFilter(keep)
        try:
            hook.install()
            return function(*arguments)
        finally:
            hook.remove()

    def __bool__(self) -> bool:
        return bool(self._errors)

    def add(self, error: BaseException) -> None:
        """Keep an exception that a callback has caught itself."""
        self._errors.append(error)

    def take(self) -> BaseException:
        """Return and forget the exception that has ended a callback, or else the reason why it gave no answer."""
        if self._errors:
            error = self._errors[-1]  # a second one is an abort or a signal, which must not be lost
            self._errors.clear()
            return error
        # Python could not even call the hook, because of a signal or because an allocation failed.
        return KeyboardInterrupt() if is_interrupted() else MemoryError()
