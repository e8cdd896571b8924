"""The interface of a region, and its implementation by the reference semantics."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from typing import Any, NoReturn

import numpy as np

from everyway.explorer.control import prices
from everyway.explorer.control.memory import MemoryBudget
from everyway.explorer.growth.doubling import measure_of
from everyway.explorer.liveness.reachability import Mask, Numbers
from everyway.invariants.machinery.property import Property
from everyway.language.action import is_fault, is_withheld
from everyway.language.semantics.bound import Bound
from everyway.language.transition_system import TransitionSystem, has_parts, with_bound
from everyway.support.errors import ModelError


class OutOfWorkError(Exception):
    """The work or the memory was used up before there was an answer."""


class Region(ABC):
    """Numbered states of a system. Their numbers stay valid when the bound changes.

    Methods raise ``OutOfWorkError`` beyond ``max_work`` and at the memory limit of the check, and ``ModelError`` if the
    model fails in one of the states.
    """

    actions: list[Any]
    """The action for each label of a step."""

    def __init__(self, system: TransitionSystem, max_work: float) -> None:
        self.system = system
        self.max_work = max_work
        self.work = 0.0
        """The work so far, in units of about a second."""
        self.has_lacked_memory = False
        self._memory = MemoryBudget()

    def claim(self, size: int) -> None:
        """Require room for ``size`` more bytes, before they are allocated at once."""
        if not self._memory.allows(size):
            self._stop_for_memory()

    def _stop_for_memory(self) -> NoReturn:
        self.has_lacked_memory = True
        raise OutOfWorkError

    def spend_ahead(self, work: float) -> None:
        """Count some work that is still to be done. If it exceeds the limit, it is not done, and so not counted."""
        if self.work + work > self.max_work:
            raise OutOfWorkError
        self.work += work

    def spend(self, work: float) -> None:
        """Count some work."""
        self.work += work
        if self.work > self.max_work:
            raise OutOfWorkError
        if self._memory.is_reached():
            self._stop_for_memory()

    @abstractmethod
    def __len__(self) -> int: ...

    @abstractmethod
    def set_bound(self, bound: Bound) -> None:
        """Replace the boundary of the system."""

    @abstractmethod
    def add(self, states: Sequence[Any]) -> Numbers:
        """Return the numbers of some states, which may be new."""

    @abstractmethod
    def states(self, numbers: Numbers) -> list[Any]:
        """Return the states with some numbers."""

    @abstractmethod
    def is_within(self, numbers: Numbers) -> Mask:
        """Return which states are within the bound. The others have no steps."""

    @abstractmethod
    def holds(self, atom: Property, numbers: Numbers) -> Mask:
        """Return in which states an atom is true."""

    @abstractmethod
    def steps(self, numbers: Numbers) -> Numbers:
        """Return the source, the target and the label of each step that changes one of some states and is no fault."""

    def finds_more_timeouts(self, numbers: Numbers) -> bool:
        """Return whether ``steps`` has so far left out late timeouts that fire in cycles. It then includes them."""
        return False


class ReferenceRegion(Region):
    """A region of any transition system."""

    def __init__(self, system: TransitionSystem, max_work: float) -> None:
        super().__init__(system, max_work)
        self.actions = []
        self._states: list[Any] = []
        self._numbers: dict[Any, int] = {}
        self._limits: list[tuple[Callable[[Any], float], float]] = []

    def __len__(self) -> int:
        return len(self._states)

    def set_bound(self, bound: Bound) -> None:  # noqa: D102
        self._limits = [(measure_of(self.system, name), limit) for name, limit in bound.limits]
        if has_parts(self.system):
            self.system = with_bound(self.system, bound)

    def add(self, states: Sequence[Any]) -> Numbers:  # noqa: D102
        for state in states:
            if state not in self._numbers:
                self._numbers[state] = len(self._states)
                self._states.append(state)
        return np.array([self._numbers[state] for state in states], np.int64)

    def states(self, numbers: Numbers) -> list[Any]:  # noqa: D102
        return [self._states[number] for number in numbers.tolist()]

    def is_within(self, numbers: Numbers) -> Mask:  # noqa: D102
        states = self.states(numbers)
        return np.array(
            [all(size(state) <= limit for size, limit in self._limits) for state in states], np.bool_
        )

    def holds(self, atom: Property, numbers: Numbers) -> Mask:  # noqa: D102
        return np.array([atom.judge(state) is None for state in self.states(numbers)], np.bool_)

    def steps(self, numbers: Numbers) -> Numbers:  # noqa: D102
        rows = []
        for source in numbers[self.is_within(numbers)].tolist():
            state = self._states[source]
            try:
                steps = list(self.system.steps(state))
            except Exception as error:  # nothing wraps the errors of a plain system
                raise ModelError(f"steps({state}) raised {error!r}.") from error
            self.spend(prices.RUN_STATE + prices.RUN_STEP * len(steps))
            for action, after in steps:
                if (after != state or is_withheld(action)) and not is_fault(action):
                    rows.append((source, self.add([after])[0], len(self.actions)))
                    self.actions.append(action)
        return np.array(rows, np.int64).reshape(-1, 3)
