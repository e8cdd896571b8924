"""The event loop's time, for asyncio and anyio.

A state holds no absolute time, or a loop that sleeps would never return to an earlier state. So the current time is a
symbol. Adding a delay gives a deadline, and comparing the two says whether the deadline's timer has fired. Any other
use is refused.
"""

import asyncio
import math
from typing import Any, NoReturn


def _refuse(*_: Any) -> NoReturn:
    loop: Any = asyncio.get_running_loop()
    loop.refuse_time()
    raise AssertionError("unreachable")


class Deadline(float):
    """The time at which a timer fires; its value is the delay in seconds."""

    __slots__ = ("has_passed", "moment")
    has_passed: bool
    moment: int
    """The number of the process step in which it was computed."""

    def __le__(self, other: float) -> bool:
        return self.has_passed if isinstance(other, CurrentTime) else super().__le__(other)

    __add__ = __radd__ = __sub__ = __rsub__ = _refuse


class CurrentTime(float):
    """The current time."""

    __slots__ = ("moment",)
    moment: int

    def __add__(self, delay: float) -> float:
        if math.isinf(delay):
            return delay
        deadline = Deadline(delay)
        deadline.has_passed, deadline.moment = delay <= 0, self.moment
        return deadline

    def __ge__(self, deadline: float) -> bool:
        if isinstance(deadline, Deadline):
            return deadline.has_passed
        return deadline < 0 if math.isinf(deadline) else _refuse()

    def __lt__(self, deadline: float) -> bool:
        return not self >= deadline

    __radd__ = __add__
    __sub__ = __rsub__ = __gt__ = __le__ = _refuse
