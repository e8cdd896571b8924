"""Proves that undeliverable messages pile up: finds a run that adds some, changes nothing else, and so can repeat.

The check is then repeated with a cap on these messages (``safeguards/undeliverable.py``). It stores every copy instead,
and so may need a bound, in these cases:

- A promise, ``is_final`` or the boundary reads these messages in flight.
- A progress promise or a late timeout depends on states beyond the boundary.
- A counterexample depends on a late timeout that the repeating run keeps waiting.
- Duplicates have no limit, losses have no limit and there is an observer, or a ``connection`` can still break.
- The check has delays or checkpoints, or runs on MPI.
"""

import heapq
from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from functools import cached_property

from everyway.explorer.check import Check
from everyway.invariants.machinery.fair_runs import properties_to_evaluate
from everyway.invariants.machinery.message_reads import messages_read
from everyway.language.boundary import boundary_of
from everyway.language.network import Network
from everyway.language.semantics.undeliverable import piled_up, undeliverable_messages, without_undeliverable
from everyway.language.system import System
from everyway.language.world import World
from everyway.support.errors import ModelError

FIRST_INSPECTION_STATES, FIRST_INSPECTION_ZONES = 400, 25
"""A search is inspected at this size, and again whenever it has doubled."""
SAMPLED_STATES = 16
"""So many states of the newest quarter are compared, to choose the run that is inspected."""
MAX_RUN_STATES = 500
"""Only this much of the end of a run is inspected."""
STATES_PER_EXPANSION, MAX_EXPANSIONS = 20, 150
"""The run is continued greedily, with one expansion for so many states of the search, up to this limit."""


class PileUpError(Exception):
    """Ends a search that has turned out to be infinite."""


def may_pile_up(check: Check) -> bool:
    """Return whether a check may be infinite, but finite with a cap on undeliverable messages."""
    system = check.system
    if not isinstance(system, System) or system.ages_messages or check.limits.max_depth is not None:
        return False
    has_copies = system.networks != {Network.SET}
    return bool(system.faults.crashes) and has_copies and not system.faults.duplicates.is_unlimited


class PileUpWatch:
    """Inspects the runs of a check. The methods raise ``PileUpError``, unless a predicate reads the messages."""

    def __init__(self, check: Check) -> None:
        assert isinstance(check.system, System)
        self._system, self._properties = check.system, check.properties
        self._inspected_states = 0

    def inspect_search(
        self, states: int, world_of: Callable[[int], World], parent_of: Callable[[int], int | None]
    ) -> None:
        """Inspect the run to a new state with many copies, if the search has grown enough since the last time."""
        self._inspected_states = min(self._inspected_states, states)  # a search may start over
        first = FIRST_INSPECTION_ZONES if self._system.time_mode.is_timed else FIRST_INSPECTION_STATES
        if states < max(first, 2 * self._inspected_states):
            return
        self._inspected_states = states
        sample = range(states - 1, -1, -max(1, states // (4 * SAMPLED_STATES)))[:SAMPLED_STATES]
        copies, last = max((self._most_copies(world_of(number)), number) for number in sample)
        if copies < 2:
            return
        numbers = [last]
        while len(numbers) < MAX_RUN_STATES and (parent := parent_of(numbers[-1])) is not None:
            numbers.append(parent)
        run = [world_of(number) for number in reversed(numbers)]
        with suppress(ModelError):  # the search reports it, if it gets there
            run += self._continuation(run[-1], min(states // STATES_PER_EXPANSION, MAX_EXPANSIONS))
        self.inspect_run(run)

    def inspect_run(self, worlds: Sequence[World]) -> None:
        """Inspect the successive states of a run within the boundary."""
        system, previous_count = self._system, 0
        positions: dict[Hashable, int] = {}
        for position, world in enumerate(worlds):
            count = undeliverable_messages(system, world).total()
            if count < previous_count:
                positions.clear()  # a loss may enable a retry in one round, but not in the next
            previous_count = count
            key = without_undeliverable(system, world)
            first, positions[key] = positions.get(key, position), position
            if first < position and (classes := piled_up(system, worlds[first], world)):
                loop = worlds[first : position + 1]
                if messages_read(system, properties_to_evaluate(self._properties), loop).include(classes):
                    return
                raise PileUpError

    def _continuation(self, start: World, expansions: int) -> list[World]:
        """Return the further states of a run that adds many copies. A breadth-first search would get there late."""
        is_within = boundary_of(self._system) or (lambda _: True)
        if any(node._runs() for node in start) or not is_within(start):
            return []
        parents, queue = {start: start}, [(0, 0, start)]
        best = queue[0]
        while queue and expansions:
            expansions -= 1
            *_, world = heapq.heappop(queue)
            for action, after in self._own_system.steps_without_lookahead(world, has_faults=False):
                if not action.is_fault and after not in parents and is_within(after):
                    parents[after] = world
                    entry = -self._most_copies(after), -len(parents), after
                    heapq.heappush(queue, entry)
                    best = min(best, entry)
        run, world = [], best[-1]
        while world is not start:
            run.append(world)
            world = parents[world]
        return run[::-1]

    @cached_property
    def _own_system(self) -> System:
        """An instance whose handler calls and applied rules do not count for the search."""
        return self._system.again()

    def _most_copies(self, world: World) -> int:
        return max(undeliverable_messages(self._system, world).values(), default=0)
