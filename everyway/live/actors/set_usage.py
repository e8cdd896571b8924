"""Finds out whether the user's code handles a set or a hash, and so may depend on the hash seed.

This only decides whether the audit starts new interpreters. A false alarm costs time and is never shown.
"""

import dis
import functools
import itertools
import sys
import threading
from collections.abc import Iterator
from types import CodeType, FrameType
from typing import Any

from everyway.inspection.attributes import ATOMS, instance_dict

from ..differences import Difference, Differences
from .source_lines import is_user_code

MAX_DEPTH, MAX_ITEMS = 2, 50
_FUNCTIONS = frozenset({"set", "frozenset", "hash"})
_SET_OPERATORS = frozenset("&|^-")


def watch_sets(differences: Differences) -> None:
    """Inspect each call from now on, in all threads. This slows the process down severalfold."""

    def trace(frame: FrameType, event: str, argument: Any) -> Any:
        is_user = is_user_code(frame.f_code.co_filename)
        is_called_by_user = frame.f_back is not None and is_user_code(frame.f_back.f_code.co_filename)
        if not (is_user or is_called_by_user) or Difference.USES_SET in differences:
            return None
        frame.f_trace_lines = False
        # The argument is what a function returns, as redis-py returns a set for SMEMBERS.
        if _is_unordered(argument) or (is_user and _handles_set(frame)):
            differences.note(Difference.USES_SET)
        return trace

    threading.settrace(trace)
    sys.settrace(trace)


def _handles_set(frame: FrameType) -> bool:
    names = frame.f_code.co_names
    variables = [*frame.f_locals.values(), *map(frame.f_globals.get, names)]
    values = (part for variable in variables for part in _parts(variable, names, MAX_DEPTH))
    return _builds_set(frame.f_code) or any(map(_is_unordered, values))


def _is_unordered(value: Any) -> bool:
    return issubclass(type(value), (set, frozenset)) and len(value) > 1


def _parts(value: Any, names: tuple[str, ...], depth: int) -> Iterator[Any]:
    """Yield a value, its attributes with one of some names, and the values of a dictionary, down to a depth."""
    yield value
    if not depth or type(value) in ATOMS:
        return
    parts = list(itertools.islice(value.values(), MAX_ITEMS)) if type(value) is dict else []
    own = vars(value) if issubclass(type(value), type) else instance_dict(value) or {}
    for namespace in (own, vars(type(value))):
        parts += [namespace[name] for name in names if name in namespace]
    for part in parts:
        yield from _parts(part, names, depth - 1)


@functools.cache
def _builds_set(code: CodeType) -> bool:
    for instruction, following in itertools.pairwise(dis.get_instructions(code)):
        name, argument = instruction.opname, instruction.argval
        is_set = name == "BUILD_SET" or (name == "LOAD_CONST" and _is_unordered(argument))
        if is_set and following.opname != "CONTAINS_OP":
            return True
        if name in ("LOAD_GLOBAL", "LOAD_NAME") and argument in _FUNCTIONS:
            return True
        if name == "BINARY_OP" and instruction.argrepr in _SET_OPERATORS and "keys" in code.co_names:
            return True
    return "__hash__" in code.co_names
