"""The checks that follow a violation at once, in any stage, to find the fewest faults that it needs."""

from attrs import evolve

from everyway.explorer.automatic.frontier.knowledge.implications import breaks_beyond_bound
from everyway.explorer.automatic.frontier.planning.requests import Request
from everyway.explorer.automatic.frontier.planning.state import CELL_WORK, MIN_SLICE_WORK, PlanState, explicit
from everyway.explorer.automatic.frontier.space.configurations import Configuration

from .samples import is_sampled


def simplifications(state: PlanState, config: Configuration, *, is_shrunk: bool) -> list[Request]:
    """Return the checks that show whether a new run needs all its faults, sizes and steps.

    A run that was shrunk may lie in a configuration that is too large for a sample. The table names the fewest
    faults that break a promise, so one fault less also gets a complete check.
    """
    space = state.space
    simpler = list(space.simplifications(config))
    cells = list(filter(space.is_in_table, simpler)) if space.is_in_table(config) else []
    sampled = [other for other in (*simpler, config) if is_sampled(state, other) or not is_shrunk]
    requests = [*map(Request.sample, sampled), *explicit(cells, MIN_SLICE_WORK)]
    if breaks_beyond_bound(state.evidence, config):  # the fault may only have made the counter rise sooner
        requests += [evolve(Request.sample(other), is_deep=True) for other in cells if other in sampled]
    return requests


def after_rounds(state: PlanState, config: Configuration) -> list[Request]:
    """Return the ``simplifications`` of a run that a search by rounds has found, and shrinking has left in ``config``.

    With the default parameters, that search precedes most complete checks, and its run is only a local minimum. So
    each single fault is checked too. With larger ones it follows the table. A large model then gets no samples of the
    sizes in between: each fills new tables for seconds, and is too narrow to meet such a run.
    """
    space = state.space
    requests = simplifications(state, config, is_shrunk=True)
    if not space.has_default_parameters(config):
        return [one for one in requests if not state.is_large or space.has_default_parameters(one.config)]
    if space.has_at_most_one_fault(config):
        return requests
    singles = [Request(cell, MIN_SLICE_WORK, omits_progress=True) for cell in sorted(state.singles, key=sum)]
    return [*singles, *requests]


def single_kinds_of(state: PlanState, config: Configuration, rises: float) -> list[Request]:
    """Return the checks that show whether one kind of fault is enough for a stall, whose run is not shrunk."""
    levels = [(axis, state.space.level(axis.name, config)) for axis in state.faults]
    singles = [state.space.alone(axis, level) for axis, level in levels if level > axis.usual]
    return [Request(single, CELL_WORK, rises=rises) for single in singles if config not in singles]
