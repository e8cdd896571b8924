"""The time that an installed package reads from the stopped clock.

Many libraries read the clock only for statistics, and that hides no run. One that compares the time decides something
by it, such as when to give up. So the value, and whatever is computed from it, reports each comparison.
"""

from asyncio import events
from collections.abc import Callable
from typing import Any

_ARITHMETIC = ("add", "radd", "sub", "rsub", "mul", "rmul", "truediv", "floordiv", "mod", "neg", "abs")
_COMPARISONS = ("lt", "le", "gt", "ge", "bool")
_CONVERSIONS = ("int", "float", "round", "floor", "ceil", "trunc", "divmod")
"""A later comparison of their results would go unnoticed, so they count as comparisons."""


class StoppedTime(float):
    """A number of seconds that is computed from the stopped clock."""

    __slots__ = ()


def _propagating(method: Callable[..., Any]) -> Callable[..., Any]:
    def compute(*operands: Any) -> Any:
        result = method(*operands)
        return result if result is NotImplemented else StoppedTime(result)

    return compute


def _reporting(method: Callable[..., Any]) -> Callable[..., Any]:
    def compare(*operands: Any) -> Any:
        if report := getattr(events._get_running_loop(), "report_clock_comparison", None):
            report()
        return method(*operands)

    return compare


for _name in (*_ARITHMETIC, *_COMPARISONS, *_CONVERSIONS):
    _wrap = _propagating if _name in _ARITHMETIC else _reporting
    setattr(StoppedTime, f"__{_name}__", _wrap(getattr(float, f"__{_name}__")))
