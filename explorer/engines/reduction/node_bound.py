"""A bound on the fields of nodes, as the reduced search applies it.

In the bounded system, a run ends when one node leaves the bound. That step disables the steps of all other nodes, which
the reductions do not allow. So they search another system, which has no bound: there a node that leaves the bound
*halts*. The messages of its last step are not sent, although observers see the whole step. It then ignores all
messages and takes no step, and the other nodes go on.

In a run of the bounded system, only the last step can leave the bound. So the system with halting has the same run, up
to the messages in flight in its last state, which no reduced promise reads. What holds with halting therefore holds
within the bound. The converse is false, as two nodes may halt: a run counts only if ``runs.py`` repeats it within the
bound. ``docs/internals/reductions.md`` has the argument for late timeouts.
"""

from collections.abc import Sequence

from everyway.language.boundary import parts_of
from everyway.language.message import NodeId
from everyway.language.node import Node
from everyway.language.system import System


class NodeBound:
    """The bound of a system, for each node alone. All its limits must be on fields of nodes."""

    def __init__(self, system: System) -> None:
        parts = parts_of(system)
        self._limits = {
            node: parts.of_node(node).on_nodes(system.bound).limits for node in system.roster.names
        }
        self._tests = {
            node: [parts.of_node(node).limit_test(name, limit) for name, limit in limits]
            for node, limits in self._limits.items()
        }

    def allows(self, state: Node) -> bool:
        """Return whether a node is within the bound."""
        return all(is_within({state.id: state}) for is_within in self._tests[state.id])

    def split(self, groups: Sequence[Sequence[NodeId]]) -> list[list[NodeId]]:
        """Divide groups of interchangeable nodes into those that have the same limits."""
        return [
            [node for node in group if self._limits[node] == limits]
            for group in groups
            for limits in dict.fromkeys(self._limits[node] for node in group)
        ]
