"""The axes of the automatic search: a model's parameters, and the budget of each fault that applies to it."""

import itertools
import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from attrs import evolve, field, frozen

from everyway.explorer.check import as_system, refuse_without_durations
from everyway.explorer.safeguards.copies import MAX_BURST_COPIES, MAX_COPIES
from everyway.language import Budget, Faults, Model, Network, Parameter, System, UsageError
from everyway.language.arguments import adjustable_parameters, given_parameters, with_parameters
from everyway.language.faults import FAULTS, UNLIMITED
from everyway.language.handler import Occasion, handlers_for
from everyway.language.model import is_internal_field, title_of
from everyway.language.node import Process
from everyway.language.semantics.time_mode import TimeMode
from everyway.language.time.timing import tries_pauses
from everyway.language.transition_system import TransitionSystem

from .duration_parameters import is_duration

MAX_INCREASE = 3
"""How far above its default level an axis is sampled, and combined with others."""
MAX_LOWER_LEVELS = 16
"""Only this many of the lowest values of a parameter are tried. It may be a large constant, such as a duration."""
MAX_GOAL_RESTARTS = 10_000
"""The largest budget of restarts that can be decided together with all smaller ones."""
ANY = UNLIMITED
"""The level of a fault budget without a limit."""
COPIES = "copies of a message"
"""The name of the axis for that bound. No parameter can have it."""


@frozen
class Axis:
    """A parameter or a fault budget, with the values that are sampled. A level is an index into these, or beyond."""

    name: str
    values: Sequence[Any]
    """Numbers are a ``range``, which may be too long to iterate over, and even for ``len``."""
    usual: int = 0
    """The default level, at which the search starts."""
    least: int = 0
    """The lowest level that the search tries."""
    kind: str = "fault"
    """``fault``; ``copies``; ``size`` for a number of nodes; or ``wider``, ``helps`` or ``narrows``, as in
    ``parameter(more=)``. The values of a ``narrows`` axis descend, so a higher level allows more runs."""
    highest: float = math.inf
    """The highest level that the model allows."""
    budget: Budget = field(factory=Budget, kw_only=True)
    """For a fault: where it may strike. The level takes the place of its count."""

    @property
    def last_sampled(self) -> int:
        """The level of the last of the ``values``."""
        return self.values.index(self.values[-1])

    @property
    def lower_levels(self) -> range:
        """The levels below the default at which the search may look for a smaller instance."""
        return range(self.least, self.usual)[:MAX_LOWER_LEVELS]

    @property
    def is_fault(self) -> bool:
        """Whether it is the budget of a fault, rather than a parameter."""
        return self.kind == "fault"

    @property
    def is_parameter(self) -> bool:
        """Whether it is a parameter of the model."""
        return self.kind not in ("fault", "copies")

    def setting(self, level: int) -> Any:
        """Return the value of a parameter, or the ``Budget`` of a fault."""
        return evolve(self.budget, count=level) if self.is_fault else self.value(level)

    def value(self, level: int) -> Any:
        """Return the value of a parameter or the count of a fault."""
        if self.is_fault:
            return level
        return self.values[level] if level <= self.last_sampled else self.values[0] + level

    def level_of(self, value: int) -> int:
        """Return the level that has a value or a count."""
        if value in self.values:
            return self.values.index(value)
        return value if self.is_fault else abs(value - int(self.values[0]))


def axes_of(system: TransitionSystem | Model) -> tuple[Axis, ...]:
    """Return the axes of a system. Its own parameters and faults are the default levels, except faults on request."""
    if isinstance(system, System):
        _require_numbers(system.faults)
        parameters, faults = tuple(_parameter_axes(system.protocol)), tuple(_applicable_fault_axes(system))
        for name in {axis.name for axis in parameters} & {axis.name for axis in faults}:
            if FAULTS[name].is_on_request:
                raise UsageError(
                    f"{title_of(system.protocol)} has a parameter '{name}', so the automatic search cannot also raise "
                    f"the fault of that name. Rename the parameter, or run a single check."
                )
        # Axes are known by name, so a parameter that is called like a fault keeps its value.
        return (*(axis for axis in parameters if axis.name not in {one.name for one in faults}), *faults)
    return tuple(_parameter_axes(system)) if isinstance(system, Model) else ()


def with_copies_axis(axes: Sequence[Axis], system: TransitionSystem) -> tuple[Axis, ...]:
    """Append the bound on the copies of a message, unless it is a part of the model. Each level doubles it."""
    if not isinstance(system, System) or system.merges_copies:
        return tuple(axes)
    values = [system.copy_bound]
    most = MAX_BURST_COPIES if system.time_mode.is_timed else MAX_COPIES
    while values[-1] < most:
        values.append(min(2 * values[-1], most))
    return (*axes, Axis(COPIES, tuple(values), kind="copies", highest=len(values) - 1))


def _require_numbers(faults: Faults) -> None:
    for kind in faults.unlimited:
        raise UsageError(
            f"the automatic search raises each budget from a number, but {kind} has no limit. Give a number, or run a "
            f"single check."
        )


def _parameter_axes(model: Model) -> Iterator[Axis]:
    adjustable, given = adjustable_parameters(model), given_parameters(model)
    for parameter in model.parameters():
        if parameter.name not in adjustable or is_internal_field(model, parameter.name):
            continue
        least, most = parameter.bounds
        if least is not None and least == most:
            continue
        usual = adjustable[parameter.name]
        if isinstance(usual, bool) and (parameter.name in given or not parameter.more):
            continue  # the other value is another design
        if isinstance(usual, bool) and usual and parameter.more == "helps":
            continue  # it is on already, and such a parameter is never lowered
        if parameter.more == "narrows":
            yield _narrowing_axis(parameter, usual)
        elif isinstance(usual, bool):
            yield Axis(parameter.name, (usual, not usual), kind=parameter.more, highest=1)
        elif parameter.more or not is_duration(model, parameter.name, usual):
            yield _integer_axis(model, parameter, usual)


def _narrowing_axis(parameter: Parameter, usual: int) -> Axis:
    least, most = parameter.bounds
    if isinstance(usual, bool):
        values: Sequence[int] = (True, False)
    else:
        narrowest = usual if usual == most else usual + 1
        values = range(narrowest, min(usual, int(least or 0)) - 1, -1)
    return Axis(parameter.name, values, values.index(usual), kind="narrows", highest=values.index(values[-1]))


def _integer_axis(model: Model, parameter: Parameter, usual: int) -> Axis:
    least, most = parameter.bounds
    first = min(usual, 0 if least is None else int(least))
    last = usual + MAX_INCREASE if most is None else max(usual, min(usual + MAX_INCREASE, int(most)))
    kind: str = parameter.more or ("size" if _counts_nodes(model, parameter.name, usual) else "wider")
    at = usual - first
    floor = at if kind == "helps" else 0
    highest = math.inf if most is None else max(usual, int(most)) - first
    return Axis(parameter.name, range(first, last + 1), at, floor, kind, highest)


def _counts_nodes(model: Model, name: str, usual: int) -> bool:
    """Return whether a parameter changes the number of nodes; true if the model rejects both neighbouring values."""
    for other in (usual + 1, usual - 1):
        try:
            one, another = as_system(model), as_system(with_parameters(model, {name: other}))
        except Exception:  # the model may not support this value
            continue
        return not isinstance(one, System) or len(one.roster.names) != len(another.roster.names)
    return True


def _applicable_fault_axes(system: System) -> Iterator[Axis]:
    if not any(kind.can_fail for kind in system.node_classes):
        return

    def handles(occasion: Occasion) -> bool:
        return any(handlers_for(kind, occasion) for kind in system.node_classes)

    has_calls = any(issubclass(kind, Process) for kind in system.node_classes)
    applies: Mapping[str, bool] = {
        "heals": False,  # they are unlimited by default
        # A set network already loses and duplicates any message, but calls do not use that network.
        "losses": has_calls or system.networks != {Network.SET},
        "duplicates": has_calls or not system.networks <= {Network.SET, Network.CONNECTION},
        "premature": system.timeouts.is_late and handles(Occasion.TIMEOUT),
        "suspicions": handles(Occasion.SUSPICION),
        "pauses": bool(system.faults.pauses) or tries_pauses(system),
    }
    if applies["pauses"] and system.time_mode is not TimeMode.DURATIONS:
        refuse_without_durations(system.replace(faults=evolve(system.faults, pauses=Budget(1))))
    assumed = {kind for one in system.protocol.assumes for kind, _ in one.at_most}
    for kind in FAULTS:
        budget: Budget = getattr(system.faults, kind)
        if applies.get(kind, not FAULTS[kind].is_on_request or budget or kind in assumed):
            first = 0 if FAULTS[kind].is_on_request else budget.count
            yield Axis(kind, range(first + MAX_INCREASE + 1), first, first, budget=budget)


def fault_axes(system: TransitionSystem, max_faults: Faults) -> tuple[Axis, ...]:
    """Return one axis for each fault budget in ``max_faults``, from 0 up to that budget, and none for parameters.

    Raises ``UsageError`` if the system has no nodes, or if there are too many restarts.
    """
    if not isinstance(system, System):
        raise UsageError("faults are for protocols with nodes.")
    _require_numbers(max_faults)
    # Each restart needs a crash.
    restarts = min(max_faults.restarts.count, max_faults.crashes.count)
    if restarts > MAX_GOAL_RESTARTS:
        raise UsageError(
            f"each number of restarts needs a check of its own, so {restarts:,} are too many. Give a few, or run a "
            f'single check with crashes="any" and restarts="any".'
        )
    budgets = dict(evolve(max_faults, restarts=evolve(max_faults.restarts, count=restarts)))
    return tuple(
        Axis(kind, range(budget.count + 1), budget=budget)
        for kind, budget in budgets.items()
        if budget and kind != "heals"
    )


def highest_configurations(axes: Sequence[Axis]) -> list[tuple[int, ...]]:
    """Return the highest configuration, once for each number of restarts: fewer restarts can break a promise too."""
    levels = [axis.values if axis.name == "restarts" else [axis.last_sampled] for axis in axes]
    return list(itertools.product(*levels))


def is_single(axes: Collection[str]) -> bool:
    """Return whether these are one parameter or one kind of fault; a crash with restart is one kind."""
    return len(set(axes) - {"restarts"}) <= 1
