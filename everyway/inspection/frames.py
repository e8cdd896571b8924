"""Reads the variables and the value stack of a suspended coroutine or generator.

The garbage collector lists the objects in a frame. But CPython also keeps tagged integers there, which no API exposes:
a ``for`` loop or ``yield from`` over a list, tuple, string or bytes has no iterator, only an index on the stack.

So the frame is also read as memory. It is embedded in the coroutine, and no pointer is followed, so an unexpected
layout cannot crash the interpreter. The memory must hold exactly the objects that the garbage collector lists.
"""

import ctypes
import gc
from collections.abc import Iterator
from functools import cache
from types import CodeType, FunctionType
from typing import Any, NamedTuple

_WORD_BYTES = ctypes.sizeof(ctypes.c_size_t)
_STACK_POINTER_INDEX = -2
"""The position of the stack pointer in words, relative to the first variable (``_PyInterpreterFrame``)."""
_TAG_MASK = 0b11
"""The low bits of a slot (``_PyStackRef``). All are set in an integer; the other bits are zero in an empty slot."""


class FrameContent(NamedTuple):
    """Everything that a suspended frame holds."""

    objects: list[Any]
    """The objects in its slots, and then the exception that it is handling, if any."""
    other_slots: tuple[tuple[int, int], ...]
    """The index and the bits of each slot that is empty or holds an integer."""


def read_frame(running: Any, code: CodeType) -> FrameContent | None:
    """Return the content of the frame of a coroutine or generator; None if its layout is not the expected one."""
    return _read(running, code) if shows_loop_positions() else None


@cache
def shows_loop_positions() -> bool:
    """Return whether two passes through a loop over equal items can be told apart in this interpreter."""

    def loop() -> Iterator[None]:
        for _ in (None, None):
            yield

    generator = loop()
    first, second = [_read(generator, loop.__code__) for _ in generator]
    return first is not None and second is not None and first != second


def _read(running: Any, code: CodeType) -> FrameContent | None:
    slots, referents = _slots(running), _referents(running, code)
    if slots is None or referents is None:
        return None
    others = {index: bits for index, bits in enumerate(slots) if not _is_object(bits)}
    addresses = [bits & ~_TAG_MASK for bits in slots if _is_object(bits)]
    objects, handled = referents[: len(addresses)], referents[len(addresses) :]
    if addresses != list(map(id, objects)) or len(handled) > 1:
        return None
    return FrameContent([*objects, *(one for one in handled if one is not None)], tuple(others.items()))


def _is_object(bits: int) -> bool:
    return bits > _TAG_MASK and bits & _TAG_MASK != _TAG_MASK


def _slots(running: Any) -> list[int] | None:
    """Return the words from the first variable to the top of the stack; None if the stack pointer is implausible."""
    start = id(running) + type(running).__basicsize__
    end = ctypes.c_size_t.from_address(start + _STACK_POINTER_INDEX * _WORD_BYTES).value
    if not start <= end <= id(running) + running.__sizeof__():
        return None
    return list((ctypes.c_size_t * ((end - start) // _WORD_BYTES)).from_address(start))


def _referents(running: Any, code: CodeType) -> list[Any] | None:
    """Return what the garbage collector lists after the frame's function and code."""
    found = gc.get_referents(running)
    for index, value in enumerate(found[:-1]):
        if isinstance(value, FunctionType) and found[index + 1] is code:
            return found[index + 2 :]
    return None
