"""Configurations: the points at which the automatic search checks a model, and how they relate to each other."""

from collections.abc import Collection, Iterator
from functools import cached_property
from operator import le
from typing import Any

from attrs import evolve, field, frozen

from everyway.language import Faults, Model, Protocol
from everyway.language.faults import FAULTS

from .axes import ANY, COPIES, MAX_INCREASE, MAX_LOWER_LEVELS, Axis

Configuration = tuple[int, ...]
"""A level for each axis: one value of every parameter and of every fault budget."""


@frozen(slots=False)
class ConfigurationSpace:
    """All configurations of one model."""

    model: Model
    """The model with its default parameters."""
    axes: tuple[Axis, ...]
    faults: Faults | None
    """The fault budgets that were given; None for a model without nodes."""
    _known_faults: dict[Configuration, Faults] = field(factory=dict, init=False, eq=False, repr=False)

    @cached_property
    def default(self) -> Configuration:
        """The configuration at which the search starts."""
        return tuple(axis.usual for axis in self.axes)

    def subject(self, config: Configuration) -> tuple[dict[str, Any], Faults | None]:
        """Return the parameters that differ from the model's own, and the fault budgets of a configuration."""
        parameters = {
            axis.name: axis.value(level)
            for axis, level in self._levels(config)
            if axis.is_parameter and level != axis.usual
        }
        return parameters, self._faults_of(config)

    def _faults_of(self, config: Configuration) -> Faults | None:
        if self.faults is None:
            return None
        if config not in self._known_faults:
            budgets = {
                axis.name: axis.setting(level) for axis, level in self._levels(config) if axis.is_fault
            }
            self._known_faults[config] = evolve(self.faults, **budgets)
        return self._known_faults[config]

    def parameters_of(self, config: Configuration) -> Configuration:
        """Return the levels of the parameters and the copies, without those of the faults."""
        return tuple(level for axis, level in self._levels(config) if not axis.is_fault)

    def is_same_model(self, first: Configuration, second: Configuration) -> bool:
        """Return whether two configurations differ at most in their faults and copies."""
        return all(a == b for axis, a, b in zip(self.axes, first, second, strict=True) if axis.is_parameter)

    def copies(self, config: Configuration) -> int | None:
        """Return the bound on the copies of a message; None if it is not raised."""
        level = self.level(COPIES, config)
        return self.axes[-1].value(level) if level else None

    def with_more_copies(self, config: Configuration) -> Configuration:
        """Return a configuration with the next bound on copies; unchanged if there is none."""
        return tuple(
            level + 1 if axis.name == COPIES and level < axis.highest else level
            for axis, level in self._levels(config)
        )

    def with_default_copies(self, config: Configuration) -> Configuration:
        """Return a configuration with the bound on copies at which the search starts."""
        return self.with_copies(config, 0)

    def with_copies(self, config: Configuration, copies_level: int) -> Configuration:
        """Return a configuration with another level of the bound on copies."""
        return tuple(copies_level if axis.name == COPIES else level for axis, level in self._levels(config))

    def split_copies(self, config: Configuration) -> tuple[Configuration, int]:
        """Return a configuration with the default bound on copies, and the level of its own bound."""
        return self.with_default_copies(config), self.level(COPIES, config)

    def extended(self, levels: Configuration) -> Configuration:
        """Return the configuration with these levels on the first axes, and the default on the others."""
        return (*levels, *self.default[len(levels) :])

    def level(self, name: str, config: Configuration) -> int:
        """Return the level of the axis with this name; 0 if there is no such axis."""
        return config[self._positions[name]] if name in self._positions else 0

    @cached_property
    def _positions(self) -> dict[str, int]:
        """The position of the first axis with each name."""
        return {axis.name: position for position, axis in reversed(list(enumerate(self.axes)))}

    def alone(self, raised: Axis, level: int) -> Configuration:
        """Return the default configuration with one axis at a level. Restarts come with as many crashes."""
        names = {raised.name, "crashes"} if raised.is_fault and raised.name == "restarts" else {raised.name}
        return tuple(max(level, axis.usual) if axis.name in names else axis.usual for axis in self.axes)

    def combined(self, first: Configuration, second: Configuration) -> Configuration:
        """Return the configuration with the raises of two others added up."""
        return tuple(a + b - usual for a, b, usual in zip(first, second, self.default, strict=True))

    def with_any(self, kinds: Collection[str], config: Configuration | None = None) -> Configuration:
        """Return a configuration, by default the first, with any number of some kinds of faults."""
        at = self._levels(self.default if config is None else config)
        return tuple(ANY if axis.is_fault and axis.name in kinds else level for axis, level in at)

    def has_at_most_one_fault(self, config: Configuration) -> bool:
        """Return whether a configuration is the default, or only adds one fault. A crash may come with its restart."""
        singles = (self.alone(axis, axis.usual + 1) for axis in self.axes if axis.is_fault)
        return config == self.default or config in singles

    def has_default_parameters(self, config: Configuration) -> bool:
        """Return whether a configuration differs from the default only in its faults and copies."""
        return self.is_same_model(config, self.default)

    def is_in_table(self, config: Configuration) -> bool:
        """Return whether a configuration differs from the default in at most one kind of fault."""
        return any(
            axis.is_fault and config == self.alone(axis, level) for axis, level in self._levels(config)
        )

    def is_within_assumptions(self, name: str, config: Configuration) -> bool:
        """Return whether the protocol's assumptions for a promise allow the faults of a configuration."""
        faults = self._faults_of(config)
        assumptions = self.model.assumes if isinstance(self.model, Protocol) else ()
        return faults is None or all(one.allows(name, faults) for one in assumptions)

    def is_lowered(self, config: Configuration) -> bool:
        """Return whether a parameter is below its default. Narrowing does not count: it only removes runs."""
        return any(level < axis.usual and axis.kind != "narrows" for axis, level in self._levels(config))

    def is_narrowed(self, config: Configuration) -> bool:
        """Return whether a ``narrows`` parameter allows fewer runs than its default."""
        return any(level < axis.usual and axis.kind == "narrows" for axis, level in self._levels(config))

    def restored(self, config: Configuration) -> Configuration:
        """Return a configuration with its lowered parameters back at their defaults."""
        return tuple(
            level if axis.kind == "narrows" else max(level, axis.usual)
            for axis, level in self._levels(config)
        )

    def has_fewer_nodes(self, config: Configuration) -> bool:
        """Return whether a parameter that counts nodes is below its default."""
        return any(axis.kind == "size" and level < axis.usual for axis, level in self._levels(config))

    def has_spare_restarts(self, config: Configuration) -> bool:
        """Return whether the restarts were raised beyond the crashes, so that some can never be used."""
        needed = max(self.level("crashes", config), self.level("restarts", self.default))
        return self.level("restarts", config) > needed

    def with_all_restarts(self, config: Configuration) -> Configuration:
        """Return a configuration with a restart for each crash."""
        crashes = self.level("crashes", config)
        return tuple(
            max(level, crashes) if axis.name == "restarts" else level for axis, level in self._levels(config)
        )

    @cached_property
    def allows_all_restarts(self) -> bool:
        """Whether the search may give each crash a restart. A caller's maximum budgets can rule that out."""
        levels = {axis.name: axis.last_sampled + 1 for axis in self.axes if axis.is_fault}
        return 0 < levels.get("crashes", 0) <= levels.get("restarts", 0)

    def raises(self, config: Configuration) -> int:
        """Return the number of levels above the default. Restarts do not count: each belongs to a crash."""
        return sum(
            level - axis.usual
            for axis, level in self._levels(config)
            if level > axis.usual and axis.name != "restarts"
        )

    def lowerings(self, config: Configuration) -> float:
        """Return the number of levels below the default. Lowering a ``wider`` bound counts a fifth."""
        return sum(
            (axis.usual - level) * (0.2 if axis.kind == "wider" else 1)
            for axis, level in self._levels(config)
            if level < axis.usual and axis.kind != "narrows"
        )

    @property
    def smallest(self) -> Configuration:
        """The default configuration with every ``wider`` bound at its minimum."""
        return tuple(axis.least if axis.kind == "wider" else axis.usual for axis in self.axes)

    def successors(self, config: Configuration, *, is_cut: bool) -> Iterator[Configuration]:
        """Yield the configurations to check after one. If it was too large, narrow it first, or remove a node."""
        narrowed = tuple(
            axis.least if axis.kind == "narrows" else level for axis, level in self._levels(config)
        )
        if is_cut and narrowed != config:
            yield narrowed
            return
        for d, axis in enumerate(self.axes):
            is_next_tried = (
                config[d] + 1 in axis.lower_levels or axis.usual <= config[d] + 1 <= axis.last_sampled
            )
            if axis.kind not in ("narrows", "copies") and is_next_tried:
                yield moved(config, d, 1)
            if is_cut and axis.kind == "size" and axis.least < config[d] <= axis.usual:
                yield moved(config, d, -1)

    def larger_parameters(self, config: Configuration) -> Iterator[Configuration]:
        """Yield the configurations with the same faults and one parameter raised."""
        for d, axis in enumerate(self.axes):
            if axis.is_parameter and config[d] < axis.last_sampled:
                yield moved(config, d, 1)

    def simplifications(self, config: Configuration) -> Iterator[Configuration]:
        """Yield the configurations that show whether a violation is minimal.

        These have one raised level less, or half as many. One more restores the lowered bounds, because with too few
        retries nearly any protocol fails.
        """
        restored = tuple(
            max(level, axis.usual) if axis.kind == "wider" else level for axis, level in self._levels(config)
        )
        if restored != config:
            yield restored
        for d, axis in enumerate(self.axes):
            if config[d] > axis.usual:
                if (excess := config[d] - axis.usual) > MAX_INCREASE:
                    yield self._without_spare_restarts(moved(config, d, -(excess // 2)))
                if axis.is_fault or excess <= MAX_LOWER_LEVELS:  # each violation leads to the next such check
                    yield self._without_spare_restarts(moved(config, d, -1))

    def _without_spare_restarts(self, config: Configuration) -> Configuration:
        crashes = self.level("crashes", config)
        return tuple(
            max(axis.usual, min(level, crashes)) if axis.name == "restarts" else level
            for axis, level in self._levels(config)
        )

    def assumed(self) -> Iterator[Configuration]:
        """Yield the largest budgets that each assumption names, and the given ones: alone, together, with restarts."""
        assumptions = self.model.assumes if isinstance(self.model, Protocol) else ()
        given = {kind: one.count for kind, one in self.faults or () if FAULTS[kind].is_on_request and one}
        for limits in filter(None, [*(dict(one.at_most) for one in assumptions), given]):
            named = [axis for axis in self.axes if axis.is_fault and axis.name in limits]
            yield from (self.alone(axis, limits[axis.name]) for axis in named if axis.name != "restarts")
            for restarts in (0, limits.get("restarts", ANY)):
                levels = {"crashes": limits.get("restarts", 0), **limits, "restarts": restarts}
                together = (max(a.usual, levels.get(a.name, 0) if a.is_fault else 0) for a in self.axes)
                yield self._without_spare_restarts(tuple(together))

    def _levels(self, config: Configuration) -> Iterator[tuple[Axis, int]]:
        return zip(self.axes, config, strict=True)


def is_below(one: Configuration, other: Configuration) -> bool:
    """Return whether no level of one configuration is higher than that of the other."""
    return all(map(le, one, other, strict=True))


def is_unlimited(config: Configuration) -> bool:
    """Return whether a configuration allows any number of some fault."""
    return ANY in config


def joined(first: Configuration, *others: Configuration) -> Configuration:
    """Return the lowest configuration that is above all of these."""
    return tuple(map(max, zip(first, *others, strict=True)))


def moved(config: Configuration, d: int, by: int) -> Configuration:
    """Return a configuration with the level of axis ``d`` changed."""
    return (*config[:d], config[d] + by, *config[d + 1 :])
