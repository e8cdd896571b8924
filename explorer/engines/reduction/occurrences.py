"""Which kinds of steps occurred in a reduced search, for the notices about what never happens (``vacuity.py``).

The search takes a move once for many states, and omits the steps that cannot matter. So the counts are those of
distinct moves and messages, and only whether one is zero has the same meaning as in other searches.
"""

from everyway.explorer.control.statistics import Statistics
from everyway.language.action import Action, Kind
from everyway.language.semantics.resending import note_withheld

from .kernel import NONE, Command, Kernel
from .tables import Tables


def count_occurrences(statistics: Statistics, tables: Tables, kernel: Kernel) -> None:
    """Add the moves of a search to its statistics, and the steps that it omitted."""
    in_flight = {envelope for world in tables.starts for envelope in world.in_flight()}
    for number in sorted(kernel.execute(Command.LIST_USED_MOVES)):
        action = tables.all_moves[number].action
        statistics.count(action)
        in_flight.update(action.sent)

    if kernel.execute(Command.HAS_WITHHELD) == [True]:
        note_withheld(tables.system)

    removed = kernel.execute(Command.LIST_REMOVED)
    for message, local in sorted(zip(removed[::2], removed[1::2], strict=True)):
        if tables.is_up(local) and not tables.is_halted(local):
            for action in tables.idle_deliveries(local, message) or ():
                statistics.count(action)

    for envelope in filter(in_flight.__contains__, tables.envelopes.values):
        loss, duplicate, _ = tables.network_moves(envelope)
        for kind, move in ((Kind.LOSS, loss), (Kind.DUPLICATION, duplicate)):
            if move.cost != NONE:
                statistics.count(Action(kind, envelope=envelope))
    for action in tables.link_actions():
        statistics.count(action)
