"""Moves the results in a journal of an earlier format to the present axes.

Up to format 12, a Boolean parameter without ``more=`` has an axis. The formats 1 to 6 also have one for each switch
that was given, no axis for copies, and ``narrows`` axes in ascending order.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from attrs import evolve

from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.space.axes import COPIES, Axis
from everyway.explorer.automatic.frontier.space.configurations import Configuration
from everyway.explorer.provenance.provenance import OutdatedError
from everyway.language.arguments import adjustable_parameters
from everyway.language.copying import with_fields

from .check_key import CheckKey


def without_switches(
    stored_axes: Sequence[Any] | None,
    results: Mapping[CheckKey, CheckResult],
    axes: Sequence[Axis],
    model: Any,
) -> tuple[list[Any] | None, dict[CheckKey, CheckResult]]:
    """Return the stored axes and results without the switches that have no axis now. Checks that flipped one are lost.

    The arguments are as for ``migrate_levels``.
    """
    present = {axis.name for axis in axes}
    values = adjustable_parameters(model)
    switches = {name for name, value in values.items() if isinstance(value, bool) and name not in present}
    if stored_axes is None:  # the parameters come first
        names = [one.name for one in model.parameters() if one.name in present or one.name in switches]
    else:
        names = [name for name, _, _ in stored_axes]
    removed = {position for position, name in enumerate(names) if name in switches}

    def kept(items: Sequence[Any]) -> list[Any]:
        return [item for position, item in enumerate(items) if position not in removed]

    migrated = {
        evolve(key, levels=tuple(kept(key.levels))): result
        for key, result in results.items()
        if not any(level for position, level in enumerate(key.levels) if position in removed)
    }
    return None if stored_axes is None else kept(stored_axes), migrated


def migrate_levels(
    levels: Mapping[CheckKey, Configuration],
    stored_axes: Sequence[Any] | None,
    axes: Sequence[Axis],
    model: Any,
) -> dict[CheckKey, Configuration]:
    """Return the present levels of each check that a format up to 6 has stored.

    Args:
        levels: the stored levels of each check.
        stored_axes: the name, length and default level of each stored axis; None if the format lacks them.
        axes: the present axes.
        model: the model with its default parameters.

    Raises ``OutdatedError`` if the stored checks were of other models.
    """
    expected = {axis.name: _former_default(axis) for axis in axes if axis.name != COPIES}
    defaults = expected if stored_axes is None else {name: usual for name, _, usual in stored_axes}
    if defaults != expected or any(len(config) != len(defaults) for config in levels.values()):
        raise OutdatedError("another version of everyway wrote it, for other promises or parameters")
    if with_fields(model, {}) != model:
        raise OutdatedError("an earlier version of everyway wrote it, and converted the parameters twice")
    migrated = {}
    for key, config in levels.items():
        raises = {name: level - usual for (name, usual), level in zip(defaults.items(), config, strict=True)}
        migrated[key] = tuple(_present_level(axis, raises.get(axis.name, 0)) for axis in axes)
    return {key: config for key, config in migrated.items() if min(config, default=0) >= 0}


def _former_default(axis: Axis) -> int:
    if axis.kind != "narrows":
        return axis.usual
    return 0 if isinstance(axis.values[0], bool) else axis.last_sampled - axis.usual


def _present_level(axis: Axis, raised_by: int) -> int:
    # A switch went from its default to the other value, so one that is on by default was in the present order.
    is_reversed = axis.kind == "narrows" and axis.value(axis.usual) is not True
    return axis.usual - raised_by if is_reversed else axis.usual + raised_by
