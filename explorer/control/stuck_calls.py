"""Finds the function of a model that does not return, from samples of the stack."""

from collections.abc import Sequence
from pathlib import Path
from types import FrameType

from everyway.inspection.ownership import (
    Owner,
    owner_of,
)

STUCK_SECONDS = 1.0
"""A call is stuck if it has run this long, or for half of the time since the first sample."""


class CallSampler:
    """Measures how long the current call into the model has been running."""

    def __init__(self) -> None:
        self._call: FrameType | None = None
        self._first: float | None = None
        self._since = 0.0

    def sample(self, frames: Sequence[FrameType], now: float) -> str:
        """Record a stack sample, innermost frame first. Return a description of the call if it is stuck, else ""."""
        call = next(filter(_is_of_model, reversed(frames)), None)
        if self._first is None:
            self._first = now
        if call is None or call is not self._call:
            self._call, self._since = call, now
            return ""
        if now - self._since < min(STUCK_SECONDS, (now - self._first) / 2):
            return ""
        code = call.f_code
        name = code.co_qualname.rpartition("<locals>.")[2]
        return f"{name} ({Path(code.co_filename).name}:{code.co_firstlineno}) did not return"


def _is_of_model(frame: FrameType) -> bool:
    module = str(frame.f_globals.get("__name__"))
    return module.startswith("everyway.models.") or owner_of(frame.f_globals, ["numpy"]) is not Owner.RUNTIME
