"""Evaluates step promises on the steps that ignore, lose, duplicate or drop a dead message.

Such a step changes only messages and budgets that no promise reads, so a promise sees it as a self-loop. The search
does not know where a dead message is still in flight, so it tries wherever the receiver can be after the removal.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence

import numpy as np

from everyway.explorer.engines.tables.arrays import slices
from everyway.explorer.engines.tables.properties import FOUND, PREMISE
from everyway.explorer.engines.tables.search import MAX_BLOCK, TableSearch
from everyway.explorer.engines.tables.steps import Steps
from everyway.explorer.engines.tables.symmetry.orbits import view_of
from everyway.explorer.engines.tables.transitions import TableMove
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import Action
from everyway.language.message import Envelope
from everyway.language.reads import Read
from everyway.support.errors import ModelError

from .guesses import DeadMessages


def messages_noticed(
    search: TableSearch, dead: DeadMessages, dead_at: Mapping[Envelope, set[int]]
) -> set[Envelope]:
    """Return the messages with an omitted step that matters to a step promise, given where each may be dead."""
    promises = [
        (at, prop) for at, prop in enumerate(search.properties) if prop.kind is PropertyKind.EVERY_STEP
    ]
    if not promises:
        return set()
    steps = [step for envelope, values in dead_at.items() for step in dead.omitted_steps(envelope, values)]
    noticed: set[Envelope] = set()
    for position, prop in promises:
        # If only omitted steps meet the premise, the report must not say that it is never met.
        relevant_bits = FOUND if search.tally.premises[position] else FOUND | PREMISE
        reads = None
        while reads != (latest := _action_reads(search, prop)):  # a new read divides the groups
            reads = latest
            for part, actions, values in _groups(dead, steps, reads):
                matters = _has_result(search, prop, relevant_bits, actions[0], part, values)
                if matters and reads == _action_reads(search, prop):
                    noticed.update(action.envelope for action in actions if action.envelope)
    return noticed


def _action_reads(search: TableSearch, prop: Property) -> list[Read]:
    return [read for read in search.worker.property_tables.reads_of(prop) if read.part == "action"]


def _groups(
    dead: DeadMessages, steps: Sequence[tuple[Action, set[int]]], reads: Sequence[Read]
) -> Iterator[tuple[int, list[Action], set[int]]]:
    """Yield a receiver's part, actions that agree on some reads, and the receiver's values at which any can occur."""
    actions: dict[tuple[int, Hashable], list[Action]] = defaultdict(list)
    values: dict[tuple[int, Hashable], set[int]] = defaultdict(set)
    for action, at in steps:
        assert action.envelope is not None
        key = dead.receiver_part(action.envelope), view_of(reads, (), action)
        actions[key].append(action)
        values[key] |= at
    for part, view in actions:
        yield part, actions[part, view], values[part, view]


def _has_result(
    search: TableSearch, prop: Property, bits: int, action: Action, part: int, values: set[int]
) -> bool:
    """Return whether a self-loop gives one of some result bits, or an error, where a part has one of some values."""
    model = search.model
    move = model.add_moves(TableMove(action))
    is_selected = np.zeros(len(model.parts[part].values), np.bool_)
    is_selected[list(values)] = True
    is_expanded = search.order.is_expanded()
    for block in slices(len(is_expanded), 4 * MAX_BLOCK):
        search.time_limit.check()
        rows = search.store.read("rows", block)
        rows = rows[is_expanded[block] & is_selected[model.layout.column(rows, part)]]
        loops = Steps(np.arange(len(rows)), rows, np.full(len(rows), move), np.zeros(len(rows), np.int64))
        try:
            if len(rows) and (search.worker.property_tables.of_steps(prop, rows, loops) & bits).any():
                return True
        except ModelError:  # if the step is reachable, the next search reports the error
            return True
    return False
