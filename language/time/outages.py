"""Faults with a length. Each has a timer that runs while the fault lasts, and whose timeout is the repair."""

from collections.abc import Iterator
from typing import NamedTuple

from attrs import evolve

from everyway.language.action import Action, Kind
from everyway.language.faults import Faults
from everyway.language.message import NodeId
from everyway.language.world import World
from everyway.support.errors import UsageError

from .rules import Timing


class OutageTimer(NamedTuple):
    """Identifies a crash, a partition or a cut that lasts."""

    fault: str
    """The name of its budget, such as "crashes"."""
    nodes: tuple[NodeId, ...]
    """The node that is down, or the sender and the receiver of the cut link. It is empty for a partition."""


def outages_in(world: World) -> Iterator[OutageTimer]:
    """Yield the faults that last in a world, with or without a length."""
    for name, is_up in zip(world.roster.names, world.up, strict=True):
        if not is_up:
            yield OutageTimer("crashes", (name,))
    for node in world.states:
        if node.open_pause:
            yield OutageTimer("pauses", (node.id,))
    if world.is_partitioned:
        yield OutageTimer("partitions", ())
    for link in sorted(world.cut_links):
        yield OutageTimer("cuts", link)


def outage_ended_by(action: Action) -> OutageTimer | None:
    """Return the fault that a step repairs, if that fault lasts before it."""
    if action.kind is Kind.HEAL:
        return OutageTimer("cuts", action.link) if action.link else OutageTimer("partitions", ())
    if action.kind is Kind.RESUME and action.node is not None:
        return OutageTimer("pauses", (action.node,))
    if action.kind.effects.starts_node and action.node is not None:
        return OutageTimer("crashes", (action.node,))
    return None


def with_repairs(faults: Faults, timing: Timing) -> Faults:
    """Return budgets that let each fault with a length end. Otherwise its timer would stop time.

    The nodes that are exempt from restarts are also exempt from crashes. Raises ``UsageError`` if no budgets can.
    """
    if timing.length_of("crashes") is not None:
        faults = evolve(faults, restarts=faults.crashes)
    link_faults = [kind for kind in ("partitions", "cuts") if getattr(faults, kind)]
    ending = [kind for kind in link_faults if timing.length_of(kind) is not None]
    if not ending:
        return faults
    if ending != link_faults and faults.heals is not None:
        raise UsageError(
            f"partitions and cuts share the budget of heals, but only {ending[0]} have a length. Give both a length, "
            "or leave out --heals."
        )
    return evolve(faults, heals=None)
