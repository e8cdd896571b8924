"""The faults that last forever in a run: a node that stays down, or a partition that never heals."""

from collections.abc import Sequence
from typing import Any

from attrs import evolve, frozen

from everyway.language.fairness import Fairness, Strength
from everyway.language.world import World
from everyway.support.naming import enumerated

from .definition import SystemDefinition


@frozen
class LastingFaults:
    """What is never repaired in a loop, because the fairness does not demand it. It is false if there is nothing."""

    down: tuple[str, ...] = ()
    is_split: bool = False
    """Whether a partition or a cut link lasts."""

    @classmethod
    def of(cls, system: object, loop: Sequence[Any]) -> LastingFaults:
        """Return what lasts through all states of a loop, whether or not the budgets would allow a repair.

        A node that the protocol allows to stay down is left out: no advice may count on its restart.
        """
        if not isinstance(system, SystemDefinition) or not loop:
            return cls()
        worlds: Sequence[World] = loop
        down = [name for name in _down_throughout(worlds) if name not in system.optional_restarts]
        is_split = all(world.is_partitioned or world.cut_links for world in worlds)
        return cls(
            tuple(down) if system.fairness.restarts is Strength.NONE else (),
            is_split and system.fairness.heals is Strength.NONE,
        )

    def repairable(self, system: SystemDefinition, end: World) -> LastingFaults:
        """Return those of the faults that the budgets still allow to be repaired in some state."""
        may_restart = end.faults_left("restarts") > 0
        may_heal = system.faults.heals is None or end.faults_left("heals") > 0
        down = tuple(name for name in self.down if may_restart and system.may_strike("restarts", name))
        return LastingFaults(down, self.is_split and may_heal)

    def __bool__(self) -> bool:
        return bool(self.down) or self.is_split

    def __str__(self) -> str:
        verb = "restarts" if len(self.down) == 1 else "restart"
        parts = [f"{enumerated(self.down)} never {verb}"] if self.down else []
        return ", and ".join([*parts, "the network never heals"] if self.is_split else parts)


def _down_throughout(worlds: Sequence[World]) -> list[str]:
    return [name for name in worlds[0].roster.names if not any(world.is_up(name) for world in worlds)]


def staying_down(system: object, worlds: Sequence[Any]) -> tuple[str, ...]:
    """Return the nodes of ``Protocol.may_stay_down`` that are down in all of some worlds."""
    if not isinstance(system, SystemDefinition) or not worlds:
        return ()
    return tuple(name for name in _down_throughout(worlds) if name in system.optional_restarts)


def describe_lasting(system: SystemDefinition, run: Sequence[World], loop: int | None) -> str:
    """Return what is never repaired in a run without progress, which loops from a position on, or ends in a trap."""
    if loop is None:
        return str(LastingFaults(staying_down(system, run[-1:])))
    lasting = LastingFaults.of(system, run[loop:]).repairable(system, run[-1])
    return str(evolve(lasting, down=(*lasting.down, *staying_down(system, run[loop:]))))


def describe_restarts(system: object) -> str:
    """Return the exception to fair restarts, such as "A may stay down"; empty if there is none."""
    if not isinstance(system, SystemDefinition):
        return ""
    names = [name for name in system.roster.names if name in system.optional_restarts]
    return f"{enumerated(names)} may stay down" if names else ""


def with_fair_repairs(fairness: Fairness, *, restarts: bool = True, heals: bool = True) -> Fairness:
    """Return a fairness under which crashed nodes restart, or partitions heal, or both."""
    if restarts and fairness.restarts is Strength.NONE:
        fairness = evolve(fairness, restarts=Strength.WEAK)
    if heals and fairness.heals is Strength.NONE:
        fairness = evolve(fairness, heals=Strength.WEAK)
    return fairness
