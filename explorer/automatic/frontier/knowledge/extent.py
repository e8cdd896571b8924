"""The extent of an automatic search: which faults and sizes it covered, and the next ones that it did not."""

from collections.abc import Collection, Iterator
from contextlib import suppress
from typing import Any

from attrs import evolve

from everyway.explorer.automatic.frontier.checks.coverage import with_budgets
from everyway.explorer.automatic.frontier.space.axes import ANY, Axis, is_single
from everyway.explorer.automatic.frontier.space.budgets import MAX_ANY, CheckedBudget, Counts, Survival, only
from everyway.explorer.automatic.frontier.space.configurations import (
    Configuration,
    is_below,
    is_unlimited,
    moved,
)
from everyway.explorer.check import as_system
from everyway.explorer.mistakes.timer_order import OUTLASTS_LOSSES
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import EverywayError, System
from everyway.language.arguments import with_parameters

from .bounding import UNBOUNDED
from .doubted import open_doubts, undoubted_passes
from .evidence import Evidence
from .implications import cannot_strike, is_broken, stated_level

MAX_OUTLASTED_LOSSES = 12
"""The most losses that a pass claims if it needs a timer to outlast them. No duration outlasts any number."""


class Extent:
    """The conclusions that follow from the complete checks of a search.

    Args:
        evidence: the results of the search.
        impossible: the kinds of faults that never occurred.
        level: the level of the bound; by default the one that the report states.
    """

    def __init__(self, evidence: Evidence, impossible: Collection[str], level: float | None = None) -> None:
        self._evidence, self._impossible = evidence, impossible
        self._checked = {config: self._reduced_budget(config) for config in evidence.reduced}
        self._checked |= {config: self._checked_budget(config) for config in evidence.complete}
        self._level = stated_level(evidence) if level is None else level
        self._has_timer_that_outlasts_losses = evidence.coverage.has_finding(OUTLASTS_LOSSES)
        self._survivals: dict[tuple[str, Configuration], Survival] = {}
        self._decided: dict[Configuration, bool] = {}
        self._crashable: dict[Configuration, int | None] = {}
        self._names = [
            name for name, prop in evidence.properties.items() if prop.kind is not PropertyKind.POSSIBLE
        ]

    def at_level(self, level: float) -> Extent:
        """Return the conclusions from the passes that are valid up to a higher level of the bound."""
        return Extent(self._evidence, self._impossible, level)

    def survival(self, name: str, config: Configuration) -> Survival:
        """Return the fault budgets under which a promise holds with the parameters of a configuration."""
        evidence, parameters = self._evidence, self._evidence.space.parameters_of(config)
        if (name, parameters) not in self._survivals:
            held = sorted(undoubted_passes(evidence, name) & self._checked.keys())
            # Within a lower bound than the report states, a budget may be unused that would count there.
            held = [other for other in held if evidence.bounding.level(name, other) >= self._level]
            notes = evidence.boundary_notes.get(name, {})
            held = [other for other in held if other not in notes or not notes[other].is_partial]
            self._survivals[name, parameters] = Survival(
                tuple(
                    self._budget_of_pass(name, other)
                    for other in held
                    if evidence.space.is_same_model(other, config)
                ),
                evidence.restarts_repair[name],
                self._max_down(config)
                if parameters == evidence.space.parameters_of(evidence.space.default)
                else None,
                is_exact=name in evidence.reading_budgets,
            )
        return self._survivals[name, parameters]

    def _budget_of_pass(self, name: str, config: Configuration) -> CheckedBudget:
        """Return the faults that a pass covers. One that is unused within its bound may do harm beyond it."""
        evidence, checked = self._evidence, self._checked[config]
        if self._has_timer_that_outlasts_losses and not checked.covers(
            {"premature": ANY}, restarts_repair=False
        ):
            checked = checked.with_at_most("losses", MAX_OUTLASTED_LOSSES)
        if evidence.bounding.level(name, config) == UNBOUNDED:
            return checked
        failing = [*evidence.violations[name], *open_doubts(evidence, name)]
        harmful = {kind for other in failing for kind in self._counts(other)}
        return evolve(checked, unlimited=checked.unlimited - harmful)

    def holds(self, name: str, config: Configuration) -> bool:
        """Return whether a promise is known to hold in a configuration."""
        if self._evidence.properties[name].kind is PropertyKind.POSSIBLE:
            return bool(self._evidence.held[name])
        deciding = self._evidence.deciding_configuration(name, config)
        return self.survival(name, config).holds(self._counts(deciding))

    def unreached(self, name: str) -> Counts:
        """Return for each kind of fault that occurs the most with which a goal is known to be unreachable."""
        configs = sorted(self._evidence.unreached[name] & self._checked.keys())
        is_exact = name in self._evidence.reading_budgets
        known = Survival(tuple(self._checked[one] for one in configs), is_exact=is_exact)
        return {axis.name: most for axis in self._evidence.axes if (most := known.most(axis.name))}

    @property
    def independent_kinds(self) -> tuple[str, ...]:
        """The kinds of faults that can occur with the default parameters and no other additional fault."""
        return tuple(axis.name for axis in self._evidence.axes if axis.name in self._evidence.occurred_alone)

    def _max_down(self, config: Configuration) -> int | None:
        """Return how many nodes can crash with a configuration's parameters; None if the model rejects these."""
        evidence, parameters = self._evidence, self._evidence.space.parameters_of(config)
        if parameters not in self._crashable:
            self._crashable[parameters] = None
            if isinstance(first := evidence.check.system, System):
                crashes = next(
                    (one.setting(0) for one in evidence.axes if one.name == "crashes"), first.faults.crashes
                )
                with suppress(EverywayError, ValueError, AssertionError):
                    is_usual = parameters == evidence.space.parameters_of(evidence.space.default)
                    system = first if is_usual else as_system(self._model_at(config))
                    system = with_budgets(system, evolve(system.faults, crashes=crashes))
                    self._crashable[parameters] = sum(
                        system.may_strike("crashes", name) for name in system.start
                    )
        return self._crashable[parameters]

    def _model_at(self, config: Configuration) -> Any:
        return with_parameters(self._evidence.model, self._evidence.space.subject(config)[0])

    def _counts(self, config: Configuration) -> Counts:
        return {
            axis.name: level
            for axis, level in zip(self._evidence.axes, config, strict=True)
            if axis.is_fault and level
        }

    def _checked_budget(self, config: Configuration) -> CheckedBudget:
        evidence, coverage = self._evidence, self._evidence.complete[config]
        counts = {kind: count for kind, count in self._counts(config).items() if count < ANY}
        if coverage is None:
            occurred = {kind: count for kind, count in counts.items() if kind not in self._impossible}
            unlimited = set()
        else:
            unlimited = {
                kind for kind in counts if kind not in coverage.exhausted or kind not in coverage.struck
            }
            unlimited |= {axis.name for axis in evidence.axes if cannot_strike(evidence, axis.name, config)}
            occurred = {
                kind: count if kind in coverage.exhausted else self._most_used(kind, config)
                for kind, count in counts.items()
                if kind in coverage.struck
            }
        checked = CheckedBudget(counts, occurred, frozenset(unlimited))
        return self._with_any(checked, self._counts(config).keys() - counts.keys())

    def _reduced_budget(self, config: Configuration) -> CheckedBudget:
        """Return the budgets of a reduced search. It does not count faults, so other checks say which can occur."""
        alone, everything = self._evidence.occurred_alone, self._counts(config)
        counts = {kind: count for kind, count in everything.items() if count < ANY}
        occurred = {kind: min(count, alone[kind]) for kind, count in counts.items() if kind in alone}
        return self._with_any(CheckedBudget(counts, occurred), everything.keys() - counts.keys())

    def _with_any(self, checked: CheckedBudget, kinds: Collection[str]) -> CheckedBudget:
        """Return a budget with any number of some faults. Up to ``MAX_ANY`` have occurred, as without others."""
        if not kinds:
            return checked
        evidence = self._evidence
        names = [axis.name for axis in evidence.axes if axis.is_fault]
        counts = {**checked.counts, **{kind: ANY for kind in names if kind in kinds}}
        alone = {kind: min(n, MAX_ANY) for kind, n in evidence.occurred_alone.items() if kind in kinds}
        # These can be repeated forever if they occur once.
        repeated = {"duplicates", *(["crashes", "restarts"] if "restarts" in alone else [])}
        if evidence.space.faults is not None and evidence.space.faults.heals is None:
            repeated |= {"partitions", "cuts"}
        occurred = {**checked.occurred, **{k: max(n, MAX_ANY * (k in repeated)) for k, n in alone.items()}}
        return evolve(checked, counts=counts, occurred={k: occurred[k] for k in names if k in occurred})

    def _most_used(self, kind: str, config: Configuration) -> int:
        """Return the largest budget of a kind that was used up in a configuration or below it; at least 1."""
        evidence = self._evidence
        used = (
            self._counts(other).get(kind, 0)
            for other, coverage in evidence.complete.items()
            if coverage is not None and kind in coverage.exhausted
            if is_below(other, config)
            and evidence.space.parameters_of(other) == evidence.space.parameters_of(config)
        )
        return max([1, *used])

    # The extent over all promises.

    def _known(self) -> list[Configuration]:
        """Return the configurations with numbers whose faults have all occurred: those checked, and single axes."""
        evidence, known = self._evidence, set()
        for config, checked in self._checked.items():
            if is_unlimited(config):
                at = zip(evidence.axes, config, strict=True)
                known.add(
                    tuple(max(a.usual, checked.occurred.get(a.name, 0)) if n == ANY else n for a, n in at)
                )
            elif checked.occurred == checked.counts:
                known.add(config)
        for axis in evidence.axes:
            most = self._with_any(CheckedBudget({}, {}), only(axis.name, ANY)).occurred.get(axis.name, 0)
            known.update(evidence.space.alone(axis, count) for count in range(1, most + 1))
        return sorted(known)

    def larger_sizes(self) -> Iterator[tuple[Axis, Configuration]]:
        """Yield the default configuration with one parameter raised, for each such size that was checked, in order."""
        space = self._evidence.space
        checked = {space.parameters_of(config) for config in self._checked}
        for axis in space.axes:
            levels = {space.level(axis.name, config) for config in self._checked} if axis.is_parameter else ()
            for level in sorted(levels):
                if level > axis.usual and space.parameters_of(space.alone(axis, level)) in checked:
                    yield axis, space.alone(axis, level)

    def covered(self) -> list[Configuration]:
        """Return the largest configurations in which every promise is decided: on each axis alone, then mixed."""
        usual = self._evidence.space.default
        configs = [
            config
            for config in self._known()
            if self._is_raised(config) and self.is_decided(config) and not self._is_excluded(config)
        ]

        def largest(some: list[Configuration]) -> list[Configuration]:
            return [one for one in some if not any(one != other and is_below(one, other) for other in some)]

        by_axes: dict[tuple[str, ...], list[Configuration]] = {}
        for config in configs:
            by_axes.setdefault(self._raised(config), []).append(config)
        alone = [one for axes, some in by_axes.items() if is_single(axes) for one in largest(some)]
        found = [*sorted(alone, key=self._order), *sorted(largest(configs), key=self._size, reverse=True)]
        return list(dict.fromkeys(found)) or ([usual] if self.is_decided(usual) else [])

    def not_covered(self) -> list[Configuration]:
        """Return the smallest configurations with an undecided promise."""
        evidence = self._evidence
        if not self._names:
            return []
        if not self.is_decided(evidence.space.default):
            return [evidence.space.default]
        checked = [config for config in self._checked if not is_unlimited(config)]
        known = {evidence.space.default, *filter(self._is_raised, [*checked, *self._known()])}
        candidates = {above for config in known if self.is_decided(config) for above in self._above(config)}
        undecided = [config for config in candidates if not self.is_decided(config)]
        smallest = [one for one in undecided if not any(one != o and is_below(o, one) for o in undecided)]
        return sorted(
            filter(self._is_valid, smallest),
            key=lambda config: (
                (0, 0, self._order(config))
                if is_single(self._raised(config))
                else (1, self._size(config), self._order(config))
            ),
        )

    def _above(self, config: Configuration) -> Iterator[Configuration]:
        for d, axis in enumerate(self._evidence.axes):
            if axis.kind != "copies" and config[d] < axis.highest:
                above = moved(config, d, 1)
                is_possible = set(self._impossible).isdisjoint(self._raised(above))
                if is_possible and self._can_crash(above):
                    yield above

    def _can_crash(self, config: Configuration) -> bool:
        """Return whether there is a crash for each restart, and a separate node for each crash without restart."""
        counts = self._counts(config)
        down = counts.get("crashes", 0) - counts.get("restarts", 0)
        if down <= 1:
            return down >= 0
        most = self._max_down(config)
        return most is None or down <= most

    def _is_valid(self, config: Configuration) -> bool:
        """Return whether the model accepts the parameters of a configuration."""
        try:
            self._model_at(config)
        except EverywayError, ValueError, AssertionError:
            return False
        return True

    def is_decided(self, config: Configuration) -> bool:
        """Return whether each promise is known to hold in a configuration, or to be violated in it or below it."""
        if config not in self._decided:
            self._decided[config] = bool(self._names) and all(
                self.holds(name, config)
                or is_broken(self._evidence, name, config)
                or self._is_absent(name, config)
                for name in self._names
            )
        return self._decided[config]

    def _is_absent(self, name: str, config: Configuration) -> bool:
        """Return whether the model omits a promise with the parameters of a configuration."""
        evidence, parameters = self._evidence, self._evidence.space.parameters_of(config)
        if name in {prop.name for prop in evidence.check.properties}:
            return False
        is_checked = any(evidence.space.parameters_of(one) == parameters for one in evidence.complete)
        met = (*evidence.held[name], *evidence.violations[name])
        return is_checked and not any(evidence.space.parameters_of(one) == parameters for one in met)

    def _is_raised(self, config: Configuration) -> bool:
        """Return whether a configuration is above the default on some axis, and below it on none."""
        space = self._evidence.space
        return config != space.default and is_below(space.default, config) and space.copies(config) is None

    def _is_excluded(self, config: Configuration) -> bool:
        """Return whether a promise is not checked in a configuration, because fair restarts let no node stay down."""
        return any(self._evidence.deciding_configuration(name, config) != config for name in self._names)

    def _raised(self, config: Configuration) -> tuple[str, ...]:
        return tuple(
            axis.name for axis, level in zip(self._evidence.axes, config, strict=True) if level > axis.usual
        )

    def _size(self, config: Configuration) -> int:
        return self._evidence.space.raises(config)

    def _order(self, config: Configuration) -> tuple[list[int], Configuration]:
        """Sort by the axes that are raised, in their order."""
        return [d for d, axis in enumerate(self._evidence.axes) if config[d] > axis.usual], config
