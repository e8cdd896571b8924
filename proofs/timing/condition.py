"""The delays and timeouts for which a promise holds, as text."""

from everyway.explorer.check import as_system
from everyway.invariants import Property
from everyway.language import System, UsageError
from everyway.language.time.timing import Timing

from .inequality import Cell, format_inequality
from .parameters import parameters_of
from .region import Region, region


def condition(system: System, prop: Property, seconds: float) -> tuple[str, ...]:
    """Return the alternative conditions on delays and timeouts under which a property holds, as text.

    The result is empty if they cannot be computed within ``seconds``.
    """
    timed = as_system(system.protocol, timeouts="early")
    try:
        parameters = parameters_of(timed, Timing(), is_delay_unknown=True)
        found = region(timed, prop, parameters, max_seconds=seconds)
    except UsageError:  # its timeouts or its network cannot be timed
        return ()
    return tuple(format_cell(found, cell) for cell in found.kept) if found.is_complete else ()


def format_cell(found: Region, cell: Cell) -> str:
    """Return a convex piece of a region as a conjunction of inequalities."""
    parameters = found.parameters
    words = [
        format_inequality(one, parameters.terms, tuple(reversed(parameters.waits)), parameters.unit)
        for one in sorted(cell, key=lambda one: (sum(map(abs, one.row)), one.row))
    ]
    return " and ".join(words) or "always"
