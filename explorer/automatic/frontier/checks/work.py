"""The work budget of the automatic search, which makes its verdict independent of the machine's speed and load.

Work is computed from the counts of each check, never from a clock or from the contents of a worker's cache.
``explorer/control/prices.py`` has the prices.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Hashable

from attrs import define, evolve, field, frozen

from everyway.explorer.control import prices
lazy from everyway.explorer.automatic.frontier.space.configurations import Configuration, is_below

DEFAULT_WORK = 100.0
"""The budget of ``everyway check`` without ``--within``. Only the plan of a large model needs all of it."""
QUICK_WORK_WITH_CODE = 60.0
"""Replaces that in a quick search of production code, whose ordinary designs would use all of it."""
WORK_AFTER_BUG = 0.5
"""The work that is still spent after the first bug, on shorter counterexamples and on the other promises."""
TIMED_WORK_AFTER_BUG, MAX_TIMED_WORK_AFTER_BUG = 0.4, 4.0
"""If timers have durations, each check starts from nothing. So the second is added while some promise is not broken.
Otherwise the border of losses gets the first, or what the bug took beyond ``QUICK_BUG_WORK``, up to the second."""
QUICK_BUG_WORK = 1.0


MAX_CPU_FACTOR = 4
"""Safety limit on the CPU time of all checks, as a multiple of the budget, plus ``MIN_CHECK_SECONDS``."""
MIN_CHECK_SECONDS, CHECK_SECONDS_PER_WORK = 60.0, 30.0
"""Safety limit on the CPU time of one check: a minimum, plus this much for each unit of its estimated work."""


@frozen
class Effort:
    """The counts from which the work of a check is computed. None of them depends on earlier checks."""

    states: int = 0
    transitions: int = 0
    levels: int = 0
    moves: int = 0
    """The number of distinct moves that were taken; each is one cached response of the model."""
    liveness_properties: int = 0
    engine_work: float = 0.0
    """The work of a search that counts its own: any but a breadth-first search on the shared tables."""
    is_reduced: bool = False
    """Whether it removed dead messages."""
    is_symmetric: bool = False
    """Whether it used symmetry reduction, and so tables of its own."""
    evaluations: int = 0
    """The number of calls of predicates; 0 if the check has used the cached results of earlier ones."""
    extra_work: float = 0.0
    """The work on large states, of probes for growth, and of further searches for the same verdicts."""
    overhead: float = 0.0
    """See ``WorkBudget.overhead``."""
    purity_cases: int = 0
    """The number of pairs of a state and a promise in the sample on which the user's predicates were tested."""
    observer_values: int = 0
    """The number of distinct values of the observers in the states, beyond the free ones.
    They are counted after the search, and so reduce only the work that is left for later checks."""
    code_states: int = 0
    """The number of distinct local states of the nodes that run production code."""

    def with_extra_work(self, work: float) -> Effort:
        """Return the counts with more ``extra_work``."""
        return evolve(self, extra_work=self.extra_work + work)


def work_of(effort: Effort, known_moves: int = 0) -> float:
    """Return the work of a search, given how many moves an earlier one with the same parameters has taken."""
    per_transition = prices.CHECK_TRANSITION + prices.CHECK_LIVENESS_TRANSITION * effort.liveness_properties
    search = prices.CHECK_STATE * effort.states + per_transition * effort.transitions
    calls = prices.CHECK_NEW_MOVE * max(0, effort.moves - known_moves)
    return (
        prices.CHECK_DEPTH * effort.levels
        + (prices.CHECK_REDUCTION_FACTOR if effort.is_reduced else 1) * search
        + (prices.CHECK_ENGINE_START + effort.engine_work if effort.engine_work else 0)
        + prices.CHECK_MOVE * effort.moves
        + (prices.CHECK_SYMMETRIC_MOVE * effort.moves if effort.is_symmetric else calls)
        + prices.CHECK_EVALUATION * effort.evaluations
        + effort.extra_work
    )


def work_of_code(new_states: int) -> float:
    """Return the work of some new local states of production code, before ``WorkBudget.price_factor`` is applied."""
    return max(0, new_states) * prices.CODE_STATE / prices.CODE_FACTOR


@define
class WorkBudget:
    """The work that a search may do, and the work that it has done.

    ``total`` and ``spent`` include the prices of production code. All other amounts, like the limits of the plan, are
    at the usual prices. So slow code shortens the plan, but is not mistaken for a large state space.
    """

    total: float = math.inf
    price_factor: float = 1.0
    """``prices.CODE_FACTOR`` if the model runs production code."""
    used: float = 0.0
    """The work of the searches, by which the plan judges the size of the model."""
    overhead: float = 0.0
    """The further work of audits, of probes that end no search, and of waits under time bounds."""
    code_work: float = 0.0
    """The work of the new local states of production code."""
    cpu_seconds: float = 0.0
    """The measured CPU time of the checks. It is used only for the safety limit."""
    _moves: dict[Hashable, int] = field(factory=dict, init=False)
    """The largest number of moves in one check, for each combination of parameters."""
    _observer_values: dict[Hashable, int] = field(factory=dict, init=False)
    """The largest ``Effort.observer_values``, for each combination of parameters. So many count as cached."""
    _new_code_states: Counter[tuple[Hashable, Configuration]] = field(factory=Counter, init=False)
    """The local states of production code that each configuration has added to those of the smaller ones."""

    @property
    def spent(self) -> float:
        """All the work that was done."""
        return self.price_factor * (self.used + self.overhead + self.code_work)

    @property
    def left(self) -> float:
        """The work that may still be done, at the usual prices."""
        return (self.total - self.spent) / self.price_factor

    def known_moves(self, parameters: Hashable) -> int:
        """Return how many moves count as cached for some parameters."""
        return self._moves.get(parameters, 0)

    def known_code_states(self, parameters: Hashable, config: Configuration) -> int:
        """Return how many local states of production code count as cached. Each fault leads to states of its own."""
        return sum(
            count
            for (other_parameters, other), count in self._new_code_states.items()
            if other_parameters == parameters and is_below(other, config)
        )

    def share_moves(self, other: WorkBudget) -> None:
        """Count as cached what another search of the same tables has computed."""
        self._moves |= other._moves
        self._observer_values |= other._observer_values
        self._new_code_states |= other._new_code_states

    def charge(
        self, effort: Effort, parameters: Hashable, config: Configuration = (), *, is_cut: bool = False
    ) -> float:
        """Add the work of a check of a configuration with some parameters; return the part that counts as ``used``."""
        building = 0.0 if parameters in self._moves else prices.CHECK_MODEL
        work = building + work_of(effort, self.known_moves(parameters))
        work += prices.CHECK_PURITY_CASE * effort.purity_cases
        work += prices.OBSERVER_VALUE * self._new_observer_values(effort, parameters)
        self._moves[parameters] = max(effort.moves * (not effort.is_symmetric), self.known_moves(parameters))
        self.used += work
        self.overhead += effort.overhead
        if (new := effort.code_states - self.known_code_states(parameters, config)) > 0:
            self._new_code_states[parameters, config] += new
        least_new = round(prices.MIN_NEW_CODE_SHARE * effort.code_states) if is_cut else 0
        self.code_work += work_of_code(max(new, least_new))
        return work

    def _new_observer_values(self, effort: Effort, parameters: Hashable) -> int:
        if effort.is_symmetric:  # such a search has tables of its own
            return effort.observer_values
        known = self._observer_values.get(parameters, 0)
        self._observer_values[parameters] = max(known, effort.observer_values)
        return max(0, effort.observer_values - known)


@frozen
class CodeLimit:
    """The limit of one check on its work together with ``work_of_code``, which its other limits leave out."""

    max_work: float = math.inf
    known_states: int = 0
    """How many local states count as cached."""


NO_CODE_LIMIT = CodeLimit()


@frozen
class SafetyLimits:
    """CPU time limits that end a search with a work budget if the model is far slower than usual, or never returns."""

    cpu_seconds: float = math.inf
    """The limit of all checks together."""

    @classmethod
    def for_budget(cls, work: float) -> SafetyLimits:
        """Return the limits for a budget; an infinite budget has none."""
        return cls(MIN_CHECK_SECONDS + MAX_CPU_FACTOR * work)

    def check_seconds(self, estimated_work: float) -> float:
        """Return the limit of one check."""
        if self.cpu_seconds == math.inf:
            return math.inf
        return MIN_CHECK_SECONDS + CHECK_SECONDS_PER_WORK * estimated_work
