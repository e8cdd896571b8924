"""Looks for a real run that raises an exception, before a proof is reported that leaves some lines open.

Such an exception usually needs a collection or a counter to outgrow a constant of the model, which is too deep for an
exhaustive check. So this takes single long runs, at sizes near the constants. It is seeded, and limited by work.
"""

import itertools
import random
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.explorer.engines.bounded_search import add_schedule_to_error
from everyway.explorer.verdict import Visit
from everyway.language import Faults, Kind, ModelError, Protocol, System
from everyway.language.boundary import boundary_of

from .constants import constants_of
from .sizes import changes_nodes, resized
from .trusted.translation.declarations import Range

_SIZES_ALWAYS_TRIED = (16, 64)
"""For limits that no constant shows, such as the length of a string."""
_MAX_NODES, _MAX_NODES_WITH_FAULTS, _MAX_SIZE = 65, 5, 5_000
_WORK_PER_RUN, _WORK_PER_UNIT_OF_SIZE, _TOTAL_WORK = 200, 12, 100_000
"""In successor states."""
_WEIGHT_OF_A_FAULT = 0.1


@frozen
class RaisingRun:
    """An exception of the model, with the parameters and the fault budgets under which a run has reached it."""

    error: ModelError
    protocol: Protocol
    budgets: Mapping[str, int]


@frozen
class _Trial:
    """One run, in which the ``raised`` parameters have the value ``size``, and the others keep theirs."""

    raised: tuple[str, ...]
    size: int
    work: int
    is_synchronous: bool
    """Whether messages are delivered before any other step. Logs and counters then grow fastest."""
    has_faults: bool = False


class ExceptionSearch:
    """The search for one protocol, within the parameter ``ranges`` of its theorem and the fault ``budgets``."""

    def __init__(
        self,
        protocol: Protocol,
        ranges: Sequence[Range],
        budgets: Mapping[str, int],
        on_progress: Callable[[str], None],
    ) -> None:
        self._protocol, self._ranges = protocol, ranges
        self._budgets, self._on_progress = budgets, on_progress
        self._work_done = 0

    def run(self, effort: float) -> RaisingRun | None:
        """Return a run that raises, if one is found. ``effort`` is a factor on the limit on work."""
        for trial in sorted(self._trials(), key=lambda trial: trial.work):
            if self._work_done > _TOTAL_WORK * effort:
                break
            if found := self._try(trial):
                return self._at_smaller_size(trial, found)
        return None

    def _trials(self) -> Iterator[_Trial]:
        counts = [allowed.name for allowed in self._ranges if changes_nodes(self._protocol, allowed)]
        bounds = tuple(allowed.name for allowed in self._ranges if allowed.name not in counts)
        groups = dict.fromkeys([*((name,) for name in bounds), bounds])
        for size in _sizes_near(constants_of(self._protocol)):
            work = _WORK_PER_RUN + _WORK_PER_UNIT_OF_SIZE * size
            for group in groups:
                yield _Trial(group, size, work, is_synchronous=True)
            yield _Trial(bounds, size, work, is_synchronous=False)
            yield _Trial(bounds, size, work, is_synchronous=False, has_faults=True)
            for name in counts if size <= _MAX_NODES else ():
                # Both the length of a run and the successors of a state grow with the nodes.
                yield _Trial((name,), size, work + size * size, is_synchronous=True)
                if size <= _MAX_NODES_WITH_FAULTS:
                    yield _Trial((name,), size, work, is_synchronous=False, has_faults=True)

    def _at_smaller_size(self, trial: _Trial, found: RaisingRun) -> RaisingRun:
        """Lower the size of a run that raises by bisection."""
        passing, raising = 0, trial.size
        while trial.raised and raising - passing > 1:
            middle = (passing + raising) // 2
            if smaller := self._try(evolve(trial, size=middle)):
                found, raising = smaller, middle
            else:
                passing = middle
        return found

    def _try(self, trial: _Trial) -> RaisingRun | None:
        instance = resized(self._protocol, (), self._ranges, dict.fromkeys(trial.raised, trial.size))
        if instance is None:
            return None
        self._on_progress(f"looking for an exception in {instance.protocol}")
        budgets: Any = self._budgets if trial.has_faults else {}
        system = System(instance.protocol, Faults(**budgets))
        path: list[Visit] = []
        try:
            self._walk(system, trial, path)
        except ModelError as error:
            if path:
                add_schedule_to_error(error, system, tuple(path))
            return RaisingRun(error, instance.protocol, budgets)
        return None

    def _walk(self, system: System, trial: _Trial, path: list[Visit]) -> None:
        """Append to ``path`` a random run that visits no state twice. Raises the ``ModelError`` of a handler."""
        chance, is_within_boundary = random.Random(trial.size), boundary_of(system)
        world = chance.choice(list(system.initial()))
        visited = {world}
        path.append(Visit(None, world))
        limit = self._work_done + trial.work
        while is_within_boundary is None or is_within_boundary(world):
            steps = []
            for action, after in itertools.islice(system.steps(world), limit - self._work_done):
                self._work_done += 1
                if after in visited:
                    continue
                if trial.is_synchronous and action.kind is Kind.DELIVERY:
                    steps = [(action, after)]
                    break
                steps.append((action, after))
            if not steps:
                return
            weights = [_WEIGHT_OF_A_FAULT if action.is_fault else 1 for action, _ in steps]
            ((action, world),) = chance.choices(steps, weights)
            path.append(Visit(action, world))
            visited.add(world)


def _sizes_near(constants: Sequence[int]) -> list[int]:
    """Return sizes just above the constants, and one above their products, as ``TABLE[count // 2]`` needs."""
    usable = [constant for constant in constants if 0 < constant < _MAX_SIZE]
    products = [first * second for first, second in itertools.combinations(usable, 2)]
    largest = max((product for product in products if product < _MAX_SIZE), default=1)
    return sorted({*_SIZES_ALWAYS_TRIED, *(number + 2 for number in (*usable, largest))})
