"""``Protocol.may_stay_down``: the nodes whose crash may be permanent.

Such a node can restart like any other, so all runs remain. But its restart is *optional*: it counts as a fault
(``Action.is_fault``), which no fairness forces, and on which neither ``recoverable`` nor the search for deadlocks
relies. Each engine already treats faults in that way.
"""

from collections.abc import Collection, Mapping

from everyway.inspection.places import about_member
from everyway.language.message import NodeId
from everyway.language.node import Node, is_exempt
from everyway.language.protocol import Protocol
from everyway.support.errors import ModelError, did_you_mean
from everyway.support.naming import order_key

from .declarations import names_for

_BASE_CLASSES = frozenset({"object", "Watchable"})


@about_member("may_stay_down")
def read_may_stay_down(protocol: Protocol, nodes: Mapping[NodeId, Node]) -> frozenset[NodeId]:
    """Return the nodes that a protocol names by id, role or class. Raises ``ModelError`` for an invalid entry."""
    place = f"{type(protocol).__name__}.may_stay_down"
    found: set[NodeId] = set()
    for word in _words(place, protocol.may_stay_down):
        named = [name for name, node in nodes.items() if word in names_for(node)]
        if not named:
            known = sorted(set().union(*map(names_for, nodes.values())) - _BASE_CLASSES, key=order_key)
            raise ModelError(
                f"{place} names '{word}', but there is no such node, role or class.{did_you_mean(word, known)} "
                f"Known: {', '.join(known)}."
            )
        crashing = [name for name in named if not is_exempt(type(nodes[name]), "crashes")]
        if not crashing:
            raise ModelError(
                f"{place} names '{word}', which never crashes. Remove that name, or the can_crash = False or "
                f"can_fail = False of {type(nodes[named[0]]).__name__}."
            )
        found.update(crashing)
    return frozenset(found)


def _words(place: str, declared: object) -> list[str]:
    entries = [declared] if isinstance(declared, str | type) else declared
    if not isinstance(entries, Collection) or not all(isinstance(one, str | type) for one in entries):
        raise ModelError(
            f'{place} must list nodes, roles or node classes, such as may_stay_down = ("primary",), but it is '
            f"{declared!r}."
        )
    return [one.__name__ if isinstance(one, type) else one for one in entries]
