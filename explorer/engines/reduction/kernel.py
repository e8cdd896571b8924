"""Bindings for ``kernel.c``. The kernel runs commands, and sends queries back while it does."""

import ctypes
import weakref
from array import array
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from enum import IntEnum, auto
from pathlib import Path

from everyway.explorer.control.unraisable import CallbackErrors
from everyway.explorer.engines.tables.kernel import load_library

from .conditions import MESSAGES_GROW, NotReducibleError

NONE = -1
"""Stands for a missing number, and for the cost of a fault that is impossible."""


class _CEnum(IntEnum):
    """An enum that counts from 0, like those of C."""

    @staticmethod
    def _generate_next_value_(name: str, start: int, count: int, last_values: list[int]) -> int:
        return count


class Command(_CEnum):
    """What the kernel can do; see ``kernel.c``."""

    SET_PERMUTATIONS = auto()
    BEGIN_ATTEMPT = auto()
    ADD_START = auto()
    ADVANCE = auto()
    VALIDATE = auto()
    JUDGE_PROMISE = auto()
    FORGET_PROMISE = auto()
    IS_COVERED = auto()
    LIST_USED_MOVES = auto()
    LIST_REMOVED = auto()
    HAS_WITHHELD = auto()


class Query(_CEnum):
    """What the kernel asks; see ``model.h``."""

    MOVES = auto()
    IGNORES = auto()
    IS_UP = auto()
    OBSERVE = auto()
    SWAP_LOCAL = auto()
    SWAP_MESSAGE = auto()
    SWAP_MEMORY = auto()
    MESSAGE = auto()
    READS = auto()
    LOCAL_VIEW = auto()
    MEMORY_VIEW = auto()
    JUDGE = auto()
    POLL = auto()


class _Status(_CEnum):
    FINISHED = auto()
    NO_ANSWER = auto()
    OUT_OF_MEMORY = auto()
    INBOX_TOO_LONG = auto()


class Exchange(ctypes.Structure):
    """The kernel's counters, and the buffers for answers and results."""

    _fields_ = (
        ("answer", ctypes.c_void_p),
        ("work", ctypes.c_int64),
        ("states", ctypes.c_int64),
        ("transitions", ctypes.c_int64),
        ("waiting", ctypes.c_int64),
        ("bytes", ctypes.c_int64),
        ("result", ctypes.POINTER(ctypes.c_int)),
        ("result_count", ctypes.c_int64),
    )


Answerer = Callable[..., int | Sequence[int]]
"""Takes the arguments of a query, and returns one integer or several."""

_Callback = ctypes.CFUNCTYPE(None, ctypes.c_int, ctypes.POINTER(ctypes.c_int), ctypes.c_int)
_library = load_library(Path(__file__).parent)
_library.everyway_create.argtypes = _Callback, ctypes.POINTER(Exchange), ctypes.c_int, ctypes.c_int
_library.everyway_create.restype = ctypes.c_void_p
_library.everyway_execute.argtypes = ctypes.c_void_p, ctypes.c_int, ctypes.c_void_p, ctypes.c_int
_library.everyway_destroy.argtypes = (ctypes.c_void_p,)


class Kernel:
    """One search in the kernel.

    Args:
        nodes: the number of nodes.
        guards: the guard bits of the budgets.
        answerers: a function for each query.
        guard: wraps each call of such a function, so that a time limit can interrupt it.
    """

    def __init__(
        self,
        nodes: int,
        guards: int,
        answerers: Mapping[Query, Answerer],
        guard: AbstractContextManager[None],
    ) -> None:
        self.exchange = exchange = Exchange()
        self._errors = errors = CallbackErrors()
        functions = [answerers[query] for query in Query]
        answer = array("i")

        def callback(query: int, arguments: ctypes.Array[ctypes.c_int], count: int) -> None:
            nonlocal answer  # the kernel reads it after this function has returned
            try:
                with guard:
                    values = functions[query](*arguments[:count])
                answer = array("i", (1, values) if isinstance(values, int) else (len(values), *values))
                exchange.answer = answer.buffer_info()[0]
            except BaseException as error:
                errors.add(error)

        self._callback = _Callback(callback)
        self._search = _library.everyway_create(self._callback, exchange, nodes, guards)
        if not self._search:
            raise MemoryError
        self._destroy = weakref.finalize(self, _library.everyway_destroy, self._search)

    def close(self) -> None:
        """Free the kernel's memory. Only ``exchange`` can still be read."""
        self._destroy()

    def execute(self, command: Command, *arguments: int) -> list[int]:
        """Run a command, and return its result. An exception of an answerer is passed on, and ends the search."""
        assert self._destroy.alive
        values = array("i", arguments)
        status = self._errors.call(_library.everyway_execute, self._search, command, *values.buffer_info())
        if status == _Status.NO_ANSWER or self._errors:
            raise self._errors.take()
        if status == _Status.FINISHED:
            count = self.exchange.result_count
            return list(self.exchange.result[:count]) if count else []
        if status == _Status.INBOX_TOO_LONG:
            raise NotReducibleError(MESSAGES_GROW)
        raise MemoryError
