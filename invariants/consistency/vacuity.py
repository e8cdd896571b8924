"""Probes that show whether the consistency promises have seen any operation, and every replica."""

from collections.abc import Callable, Hashable, Iterator
from functools import cache
from typing import Any

from everyway.invariants.machinery.needs import Probe
from everyway.invariants.machinery.property import every_step
from everyway.invariants.machinery.temporal import eventually_always
from everyway.language.action import Action
from everyway.language.observer import Event
from everyway.language.recording import recorded
from everyway.language.world import World

from .history import Invoked, Returned

_WRITES, _READS = ("write", "put", "append", "enqueue"), ("read", "get", "dequeue")


@cache
def history_probes(observer: str) -> tuple[Probe, ...]:
    """Return the probes for a promise about the operations that an observer's function ``calls`` reports.

    A read that never returns has no result to judge. A write that never returns need not have taken effect.
    """

    def only_these_return(names: tuple[str, ...], absent: str) -> Probe:
        def is_absent(before: World, action: Action, after: World) -> bool:
            node = action.node
            event = Event(action, before[node], after[node]) if node else Event(action)
            return all(name in names for name in _returning(before.observer(observer), event))

        claim = every_step(is_absent, name=f"the observer '{observer}' recorded no {absent} that returns")
        return Probe(claim, True, applies_to=lambda start: hasattr(start.observer(observer), "calls"))

    return (
        only_these_return((), "operation"),
        only_these_return(_WRITES, "read"),
        only_these_return(_READS, "write"),
    )


def _returning(observer: Any, event: Event) -> Iterator[str | None]:
    """Yield the name of each operation that returns in a step; None if the observer does not know it."""
    earlier = [*map(Invoked, getattr(observer, "pending", ())), *getattr(observer, "happened", ())]
    latest = {invoked.call.client: invoked.call.name for invoked in earlier if isinstance(invoked, Invoked)}
    for happening in observer.calls(event):
        if isinstance(happening, Invoked):
            latest[happening.call.client] = happening.call.name
        elif isinstance(happening, Returned):
            yield latest.get(happening.client)


def replica_probe(value: Callable[[Any], Hashable]) -> Probe:
    """Return the probe for ``converged``, which takes a replica whose value is still None for no replica at all."""

    def none_is_left(world: World) -> bool | str:
        if any(value(node) is not None for node in world.live()):
            for node in world.live():
                if _is_empty_replica(world, node.id, value):
                    return (
                        f"it ignores {node.id}, whose value stays None; give an empty replica another value"
                    )
        return True

    def has_empty_replica(start: World) -> bool:
        return any(_is_empty_replica(start, node.id, value) for node in start)

    return Probe(eventually_always(none_is_left), is_vacuous_if_holds=False, applies_to=has_empty_replica)


def _is_empty_replica(world: World, name: str, value: Callable[[Any], Hashable]) -> bool:
    """Return whether a node's value is None because of its state, rather than because of its class or its name."""
    held, reads = recorded([world], lambda watched: value(watched[name]))
    return held is None and bool(reads)
