"""The limits of the tasks that run in a worker."""

from everyway.explorer.control.deadline import abort_condition, seconds_left
from everyway.explorer.control.interrupts import is_cancelled
from everyway.explorer.control.interrupts import raise_if_interrupted as raise_if_cancelled

__all__ = ["abort_condition", "is_cancelled", "raise_if_cancelled", "seconds_left"]
