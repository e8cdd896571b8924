"""Shows that no livelock or retry cycle crosses the depth limit of a search, so that it has missed no late timeout.

Both are bottom SCCs, which no step leaves. A state from which one run reaches a state without steps is therefore in
none. One that crosses the limit contains a state that was not expanded, so a run from each of these is enough.
"""

from collections.abc import Callable
from functools import partial

import numpy as np

from everyway.explorer.engine import Explored
from everyway.language.boundary import boundary_of
from everyway.support.errors import ModelError

from .arrays import RowSet, slices
from .kernel import Numbers, Rows
from .livelocks import BLOCK_SIZE
from .search import TableSearch
from .steps import Steps

MAX_RUN_STEPS = 200


def comes_to_rest(search: Explored) -> bool:
    """Return whether a run to quiescence was found from each state at the depth limit. False decides nothing."""
    if type(search) is not TableSearch or boundary_of(search.system) is not None:  # a boundary ends runs too
        return False
    try:
        return bool(search.time_limit.try_call(partial(_all_blocks_rest, search)))
    except ModelError:  # it lies beyond the depth
        return False


def _all_blocks_rest(search: TableSearch) -> bool:
    expander = search.worker.expander
    has_held_timeouts = any(wait.nodes for wait in search.tables.awaited)

    def steps_and_retries(rows: Rows) -> Steps:
        return expander.retries.expand(rows)[0]

    def block_rests(numbers: Numbers) -> bool:
        search.model.sync()
        rows = expander.protocol_states(search.store.read("rows", numbers))
        if not _all_runs_end(rows, expander.own_steps):
            return False
        return not has_held_timeouts or _all_runs_end(rows, steps_and_retries)

    unexpanded = np.flatnonzero(~search.order.is_expanded())
    return all(
        search._retry_with_wider_rows(partial(block_rests, unexpanded[block]))
        for block in slices(len(unexpanded), BLOCK_SIZE)
    )


def _all_runs_end(rows: Rows, steps_of: Callable[[Rows], Steps]) -> bool:
    """Follow one random run from each state. Runs that meet go on as one."""
    random = np.random.default_rng(0)
    for _ in range(MAX_RUN_STEPS):
        steps = steps_of(rows)
        if not len(steps):
            return True
        shuffled = random.permutation(len(steps))
        _, first_of_each_state = np.unique(steps.at[shuffled], return_index=True)
        successors = RowSet(steps.rows.shape[1])
        successors.add(steps.rows[shuffled[first_of_each_state]])
        rows = successors.rows.copy()
    return False
