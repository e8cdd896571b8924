"""What a climb can raise: the parameters of a model, and the budget of each kind of fault that concerns it."""

from __future__ import annotations

import itertools
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.explorer.check import as_system
from everyway.language import Budget, Faults, Model, Network, Parameter, System, Timeouts, UsageError
from everyway.language.handler import Occasion, handlers_for
from everyway.language.node import Process

FAULTS = ("losses", "duplicates", "crashes", "restarts", "partitions", "premature", "suspicions")
"""The kinds of faults that are raised; partitions may heal as often as they like."""
MOST_MORE = 3
"""By how much each is raised at most."""


@frozen
class Axis:
    """One thing that a climb can raise, level by level."""

    name: str
    values: tuple[Any, ...]
    usual: int = 0
    """The level at which the climb begins."""
    least: int = 0
    """The lowest level that makes sense."""
    kind: str = "fault"
    """``fault``, ``size`` (how many nodes there are), or as ``parameter`` says ``wider``, ``helps`` or ``narrows``."""
    is_bounded: bool = False
    """Whether the last value is the largest that the model allows."""

    @property
    def is_fault(self) -> bool:
        """Whether it is the budget of a fault, rather than a parameter."""
        return self.kind == "fault"

    def value(self, level: int) -> Any:
        """Return the value of a parameter or the count of a fault; the level may lie beyond the last one."""
        if self.is_fault:
            return level
        return self.values[level] if level < len(self.values) else self.values[0] + level


def axes_of(system: Any) -> tuple[Axis, ...]:
    """Return what can be raised from a system, whose parameters and faults are the usual ones."""
    if isinstance(system, System):
        return (*_parameters(system.protocol), *_faults(system))
    return tuple(_parameters(system)) if isinstance(system, Model) else ()


def _parameters(model: Model) -> Iterator[Axis]:
    for parameter in type(model).parameters():
        least, most = parameter.bounds
        if least is not None and least == most:
            continue  # it has only one value, as a deprecated parameter has
        usual = getattr(model, parameter.name)
        if isinstance(usual, bool) and usual and parameter.more == "helps":
            continue  # there is no more of it
        if isinstance(usual, bool):
            yield Axis(parameter.name, (usual, not usual), kind=parameter.more or "wider", is_bounded=True)
        elif isinstance(usual, int):
            yield _number(model, parameter, usual)


def _number(model: Model, parameter: Parameter, usual: int) -> Axis:
    least, most = parameter.bounds
    first = min(usual, 0 if least is None else int(least))
    last = usual + MOST_MORE if most is None else max(usual, min(usual + MOST_MORE, int(most)))
    kind: str = parameter.more or ("size" if _counts_nodes(model, parameter.name, usual) else "wider")
    at = usual - first
    floor = at if kind in ("helps", "narrows") else 0
    return Axis(
        parameter.name, tuple(range(first, last + 1)), at, floor, kind, most is not None and last >= most
    )


def _counts_nodes(model: Model, name: str, usual: int) -> bool:
    """Return whether there are more nodes if there is more of a parameter; yes if that cannot be told."""
    for other in (usual + 1, usual - 1):
        try:
            one, another = as_system(model), as_system(evolve(model, **{name: other}))
        except Exception:  # the model may not be made for it
            continue
        return not isinstance(one, System) or len(one.roster.names) != len(another.roster.names)
    return True


def _faults(system: System) -> Iterator[Axis]:
    if not any(kind.can_fail for kind in system.node_classes):
        return

    def handles(occasion: Occasion) -> bool:
        return any(handlers_for(kind, occasion) for kind in system.node_classes)

    has_calls = any(issubclass(kind, Process) for kind in system.node_classes)
    concerns: Mapping[str, bool] = {
        # On a set network every message may be lost and repeated anyway, but calls do not travel on it.
        "losses": has_calls or system.networks != {Network.SET},
        "duplicates": has_calls or not system.networks <= {Network.SET, Network.CONNECTION},
        "premature": system.timeouts is Timeouts.LATE and handles(Occasion.TIMEOUT),
        "suspicions": handles(Occasion.SUSPICION),
    }
    for kind in FAULTS:
        budget: Budget = getattr(system.faults, kind)
        if concerns.get(kind, True):
            levels = range(budget.count + MOST_MORE + 1)
            yield Axis(
                kind, tuple(evolve(budget, count=count) for count in levels), budget.count, budget.count
            )


def box(system: Any, most: Faults) -> tuple[Axis, ...]:
    """Return what can be raised if only some faults may happen, and the parameters stay as they are.

    Raises ``UsageError`` if the system has no nodes.
    """
    if not isinstance(system, System):
        raise UsageError("faults are for protocols with nodes.")
    # Nobody comes up again who did not crash.
    budgets = dict(
        evolve(most, restarts=evolve(most.restarts, count=min(most.restarts.count, most.crashes.count)))
    )
    return tuple(
        Axis(kind, tuple(evolve(budget, count=count) for count in range(budget.count + 1)))
        for kind, budget in budgets.items()
        if budget and kind != "heals"
    )


def top_of(axes: Sequence[Axis]) -> list[tuple[int, ...]]:
    """Return the highest levels of all axes, once for each number of restarts, as fewer can break a promise too."""
    levels = [range(len(axis.values)) if axis.name == "restarts" else [len(axis.values) - 1] for axis in axes]
    return list(itertools.product(*levels))
