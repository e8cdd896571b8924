"""Chooses the checks of the reduced search, which decides safety promises with far fewer states than the tables.

The checks form one *row* for each set of sizes: without faults that cost states, then with any number of all, which
decides the whole row, or else with each alone. Faults that only delay messages cost no states in that search, so every
check allows any number of those.

The row of the default sizes comes before all large checks on the tables. A row whose first check is decided adds those
with one parameter higher. Nothing is tried twice: what hits its limit, and all above it, is left to the table engine.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto
from typing import NamedTuple

from attrs import define, field

from everyway.explorer.implicit import is_implicit
from everyway.explorer.portfolio import reducing_engine
from everyway.explorer.reduction.conditions import obstacle_for_property
from everyway.invariants.property import PropertyKind

from .axes import ANY, Axis
from .cached_checker import CheckResult
from .configurations import Configuration, is_below, moved
from .evidence import Evidence
from .inference import free_faults

MIN_LIMIT, MAX_LIMIT, LIMIT_FACTOR = 1.0, 20.0, 4
"""The work limit of a check lies between these, and is this multiple of its estimate."""
MAX_SHORTCUT_WORK = 3.0
"""In the first row, any number of all faults is tried before single ones if it is expected to take no more."""
FAULT_WEIGHT = 3
"""In the order of the larger rows, the work of a check with faults counts this many times."""
GROWTH = 2.0
"""The factor by which a fault or a raised parameter is expected to increase the work, unless one has been seen."""


class Candidate(NamedTuple):
    """A check that is ready to run."""

    config: Configuration
    names: set[str]
    """The promises to check."""
    estimate: float
    limit: float


class _Status(Enum):
    WAITING = auto()
    RUNNING = auto()
    DECIDED = auto()
    FAILED = auto()


@define(eq=False)
class _Check:
    """One configuration of a row."""

    config: Configuration
    below: list[_Check] = field(factory=list)
    """The checks of its row that it includes, and that are decided before it unless it is cheap."""
    smaller: _Check | None = None
    """The same faults in the previous row."""
    raised: Axis | None = None
    """The parameter that distinguishes its row from the default one."""
    is_top: bool = False
    """Whether it allows any number of all faults."""
    status: _Status = _Status.WAITING
    work: float = 0.0
    """The work that it took; if it followed from other results, its estimate."""
    states: int = 0

    @property
    def estimate(self) -> float:
        """The work that it is expected to take."""
        if self.below:
            smaller = self.smaller
            if (
                smaller is not None and smaller.states and smaller.first.work
            ):  # these faults cost the same factor
                return self.first.work * smaller.work / smaller.first.work
            return GROWTH * max(check.work or check.first.work for check in self.below)
        if self.smaller is None:
            return 0.0
        smallest = self.smaller.smaller
        growth = self.smaller.work / smallest.work if smallest is not None and smallest.work else GROWTH
        return self.smaller.work * max(1, growth)

    @property
    def first(self) -> _Check:
        """The first check of its row."""
        return self.below[0].first if self.below else self


class ReducedPlan:
    """The checks of the reduced search that are still to run.

    Args:
        evidence: the results so far.
        scale: the factor on all limits, for a budget above the default.
        beyond_allowance: returns the work that sizes beyond the sampled levels may take in all.
        is_wanted: whether there are any such checks.
    """

    def __init__(
        self, evidence: Evidence, scale: float, beyond_allowance: Callable[[], float], *, is_wanted: bool
    ) -> None:
        self._evidence, self._space, self._scale = evidence, evidence.space, scale
        self._beyond_allowance = beyond_allowance
        self._checks: dict[Configuration, _Check] = {}
        self._irreducible: dict[str, list[Configuration]] = {}
        """For each promise, the configurations in which, and so above which, the reduced search cannot decide it."""
        self._given_up: list[Configuration] = []
        """The configurations in which it has hit its limit, or could not decide some promise."""
        self._tops: dict[_Check, _Check] = {}
        """For the first check of each row, the one with any number of all faults."""
        self._beyond_work = 0.0
        system = evidence.check.system
        self._free = free_faults(system)
        applies = not reducing_engine(evidence.check).obstacle(evidence.check)
        if is_wanted and applies:
            self._add_row(self._space.with_any(self._free), None, None)

    # Rows.

    def _add_row(self, config: Configuration, previous: _Check | None, raised: Axis | None) -> None:
        """Add the checks with the sizes of a configuration; ``previous`` is the first check of the previous row."""
        space = self._space

        def add(faults: Configuration, below: list[_Check], *, is_top: bool = False) -> _Check:
            own = self._with_faults(config, faults)
            smaller = (
                None if previous is None else self._checks.get(self._with_faults(previous.config, faults))
            )
            return self._checks.setdefault(own, _Check(own, below, smaller, raised, is_top))

        first = add(space.default, [])
        costly = [axis for axis in space.axes if axis.is_fault and axis.name not in self._free]
        highest: list[_Check] = []
        singles: dict[str, _Check] = {}
        for axis in costly:
            below = singles.get("crashes", first) if axis.name == "restarts" else first
            singles[axis.name] = add(space.alone(axis, axis.usual + 1), [below])
            is_default = previous is None or len(costly) == 1
            highest.append(
                add(space.alone(axis, ANY), [singles[axis.name]]) if is_default else singles[axis.name]
            )
        for assumed in space.assumed() if previous is None else ():
            add(assumed, [first])
        if len(costly) > 1:
            top = add(space.with_any([axis.name for axis in costly]), highest, is_top=True)
            if top.is_top:  # otherwise it equals an earlier check, which must not wait for itself
                self._tops[first] = top

    def _with_faults(self, config: Configuration, faults: Configuration) -> Configuration:
        """Return a configuration whose fault budgets are raised to those of another."""
        levels = zip(self._space.axes, config, faults, strict=True)
        return tuple(max(level, other) if axis.is_fault else level for axis, level, other in levels)

    def _add_larger_rows(self, first: _Check) -> None:
        """Add the rows after one whose first check is decided, unless its own raise has had no effect."""
        if first.smaller is not None and first.states and first.states == first.smaller.states:
            return
        for position, axis in enumerate(self._space.axes):
            is_next = first.raised in (None, axis) and axis.kind not in ("fault", "narrows")
            if is_next and first.config[position] < axis.highest:
                self._add_row(moved(first.config, position, 1), first, axis)

    # Choosing a check.

    def open_promises(self, config: Configuration) -> set[str]:
        """Return the names of the promises that are undecided in a configuration, and that this search may decide."""
        evidence = self._evidence
        names = {
            name
            for name, prop in evidence.properties.items()
            if prop.kind is not PropertyKind.POSSIBLE and not obstacle_for_property(prop)
            if not any(is_below(other, config) for other in self._irreducible.get(name, ()))
            if not evidence.is_implied(name, config)
        }
        return set() if all(is_implicit(evidence.properties[name]) for name in names) else names

    def is_better_for(self, config: Configuration) -> bool:
        """Return whether the tables should leave a configuration to this search, unless work is left in the end.

        They should if it can decide all promises there, and has not given up below it.
        """
        evidence, is_default = self._evidence, config == self._space.default
        if not self._checks:
            return False
        for name, prop in evidence.properties.items():
            if prop.kind is PropertyKind.POSSIBLE:
                if not evidence.held[name] or (is_default and config not in evidence.held[name]):
                    return False
            elif obstacle_for_property(prop):
                return False
        relaxed = self._space.with_any(self._free, config)
        return not any(is_below(other, relaxed) for other in self._given_up)

    @property
    def is_finished(self) -> bool:
        """Whether no check is ready."""
        return not any(map(self._is_ready, self._checks.values()))

    @property
    def has_default_sizes_left(self) -> bool:
        """Whether a check of the first row is running or ready."""
        first_row = (check for check in self._checks.values() if check.raised is None)
        return any(map(self._is_pending, first_row))

    def _is_ready(self, check: _Check) -> bool:
        if check.status is not _Status.WAITING or (check.below and check.first.status is not _Status.DECIDED):
            return False
        if check.smaller is not None and check.smaller.status is not _Status.DECIDED:
            return False
        if check.estimate > self._scale * MAX_LIMIT:
            return False
        if self._is_beyond(check) and self._beyond_work + check.estimate > self._beyond_allowance():
            return False
        if check.is_top and (check.raised is not None or check.estimate <= MAX_SHORTCUT_WORK):
            return True
        top = self._tops.get(check.first)
        if check.below and not check.is_top and top is not None and self._is_pending(top):
            return False
        return all(below.status is _Status.DECIDED for below in check.below)

    def _is_pending(self, check: _Check) -> bool:
        return check.status is _Status.RUNNING or self._is_ready(check)

    def _is_beyond(self, check: _Check) -> bool:
        axis = check.raised
        return axis is not None and self._space.level(axis.name, check.config) >= len(axis.values)

    def _rank(self, check: _Check) -> tuple[bool, float]:
        """Return a sort key. Parameters that are declared first are the more important ones."""
        if check.raised is None:
            return False, check.estimate
        weight = (1 + self._space.axes.index(check.raised)) * (FAULT_WEIGHT if check.below else 1)
        return True, weight * check.estimate

    def best(self) -> Candidate | None:
        """Return the check that should run next; None if none is ready."""
        while check := min(filter(self._is_ready, self._checks.values()), key=self._rank, default=None):
            if names := self.open_promises(check.config):
                return Candidate(check.config, names, check.estimate, self._limit(check))
            self._close(check, self._is_implied(check))
        return None

    def _is_implied(self, check: _Check) -> bool:
        """Return whether a check without open promises has some that hold, so that it is worth going on above it."""
        evidence = self._evidence
        return any(
            evidence.is_held(name, check.config) and not obstacle_for_property(prop) and not is_implicit(prop)
            for name, prop in evidence.properties.items()
            if prop.kind is not PropertyKind.POSSIBLE
        )

    def _limit(self, check: _Check) -> float:
        if check.smaller is None and not check.below:
            # Early timeouts can make a small model very large, and then the tables are the better engine.
            is_small = self._space.default in self._evidence.complete
            return self._scale * (MIN_LIMIT if is_small else MAX_LIMIT)
        return min(self._scale * MAX_LIMIT, max(MIN_LIMIT, LIMIT_FACTOR * check.estimate))

    # Results.

    def set_running(self, config: Configuration, *, is_running: bool) -> None:
        """Record that a check has started, or that it was cancelled and can be chosen again."""
        self._checks[config].status = _Status.RUNNING if is_running else _Status.WAITING

    def record(self, config: Configuration, result: CheckResult | None, work: float = 0.0) -> None:
        """Record the result of a check, which the evidence has already; None if it has none."""
        check = self._checks[config]
        if result is not None:
            check.work, check.states = work, result.states
            self._beyond_work += work if self._is_beyond(check) else 0
            for name in result.irreducible:
                self._irreducible.setdefault(name, []).append(config)
        if result is None or result.irreducible or result.is_cut:
            self._given_up.append(config)
        self._close(check, result is not None and bool(result.held))

    def _close(self, check: _Check, is_decided: bool) -> None:
        check.work = check.work or check.estimate
        check.status = _Status.DECIDED if is_decided else _Status.FAILED
        if is_decided and not check.below:
            self._add_larger_rows(check)
