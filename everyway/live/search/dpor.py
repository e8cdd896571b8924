"""Stateless search with source-set dynamic partial-order reduction and sleep sets (Abdulla et al., POPL 2014).

A footprint is known only after its step has run. All options of one actor in a state are tried together. The caller
must ensure that steps which commute do not change each other's footprints, and that a footprint includes whatever
the step's actor waits for, before and after it.

The tree is kept explicitly, so branches can run in any order and several at a time. A preemption bound would make
DPOR incomplete even within the bound; here the number of preemptions only decides which branch runs first.
"""

from collections import Counter
from collections.abc import Sequence

from attrs import define, field

from .footprint import Footprint, conflict
from .schedule import CLOCK, Branch, Option, Options, Taken, is_preemption, still_asleep

MAX_OPEN_NODES = 400
"""With more nodes that have untried options, the search goes depth first, which bounds its memory."""


@define(eq=False)
class _Node:
    """A state in the tree of schedules. It lives as long as it or a descendant has untried options."""

    options: Options
    edge: _Edge | None
    """The step that led here."""
    asleep: dict[str, Footprint]
    cost: int
    """The preemptions and the other departures from the default choice on the way here."""
    wanted: set[str] = field(factory=set)
    untried: list[Option] = field(factory=list)
    footprints: dict[str, Footprint] = field(factory=dict)
    """For each actor, the union of the footprints of its options that have run."""
    unfinished: Counter[str] = field(factory=Counter)
    """For each wanted actor, the number of its options that have not run."""

    def sleep_set(self) -> dict[str, Footprint]:
        done = {actor: one for actor, one in self.footprints.items() if not self.unfinished[actor]}
        return self.asleep | done

    def cost_of(self, choice: Option) -> int:
        return self.cost + 1 + is_preemption(self.edge.choice if self.edge else None, self.options, choice)


@define(eq=False)
class _Edge:
    node: _Node
    choice: Option
    footprint: Footprint
    before: int = 0
    """Bit i is set if step i of the path happens before this one."""


@define(eq=False)
class Ticket:
    """A branch that has been handed out; its steps must come back through ``Search.report``."""

    branch: Branch
    node: _Node | None = None


class Search:
    """Decides which schedules to run. With ``reduce=False`` it tries every order; ``ticks`` goes into its branches."""

    def __init__(self, *, reduce: bool = True, ticks: bool = False) -> None:
        self._reduce, self._ticks = reduce, ticks
        self._open: dict[_Node, int] = {}
        """The nodes with untried options, oldest first, and the cost of the next option of each."""
        self._busy: set[_Node | None] = set()
        self._has_started = False

    @property
    def pending(self) -> int:
        """The number of branches that are known and have not been handed out."""
        return sum(len(node.untried) for node in self._open) + (not self._has_started)

    def next(self) -> Ticket | None:
        """Return a branch to run; None if there is none until another has been reported."""
        if not self._has_started:
            self._has_started = True
            return Ticket(Branch(ticks=self._ticks))
        # A sibling that is still running could not enter the sleep set.
        free = (node for node in reversed(self._open) if node not in self._busy)
        if len(self._open) > MAX_OPEN_NODES:
            node = next(free, None)
        else:
            node = min(reversed(list(free)), key=self._open.__getitem__, default=None)
        if node is None:
            return None
        choice = node.untried.pop(0)
        self._update(node)
        self._busy.add(node)
        prefix = [(edge.node.options, edge.choice) for edge in _path_to(node)]
        return Ticket(Branch((*prefix, (node.options, choice)), node.sleep_set(), self._ticks), node)

    def report(self, ticket: Ticket, steps: Sequence[Taken], last_options: Options) -> None:
        """Add a branch's steps to the tree, and plan the reversal of their races.

        Args:
            ticket: the branch.
            steps: all steps from the start; none if the branch could not be run.
            last_options: what was possible after the last step.
        """
        node = ticket.node
        self._busy.discard(node)
        path = _path_to(node) if node else []
        asleep, cost = dict(ticket.branch.asleep), 0
        for depth in range(len(path), len(steps)):
            taken = steps[depth]
            actor = taken.choice.actor
            if node is None:
                node = _Node(taken.options, path[-1] if path else None, asleep, cost)
                self._want(node, actor, already_taken=taken.choice)
                for option in node.options:
                    if not self._reduce or option.actor == CLOCK:  # no race leads to a pause
                        self._want(node, option.actor)
            else:
                cost = node.cost_of(taken.choice)
            node.unfinished[actor] -= 1
            node.footprints[actor] = node.footprints.get(actor, frozenset()) | taken.footprint
            path.append(_Edge(node, taken.choice, taken.footprint))
            if self._reduce:
                after = steps[depth + 1].options if depth + 1 < len(steps) else last_options
                for option in node.options:
                    if option not in after:  # the step disabled it
                        self._want(node, option.actor)
                self._reverse_races(path)
                asleep = still_asleep(asleep, taken)
            else:
                node.footprints.clear()
            node = None

    def _want(self, node: _Node, actor: str, already_taken: Option | None = None) -> None:
        if actor in node.wanted or actor in node.asleep:
            return
        node.wanted.add(actor)
        own = [option for option in node.options if option.actor == actor]
        node.unfinished[actor] = len(own)
        node.untried += [option for option in own if option != already_taken]
        self._update(node)

    def _update(self, node: _Node) -> None:
        if node.untried:
            self._open[node] = node.cost_of(node.untried[0])
        else:
            self._open.pop(node, None)

    def _reverse_races(self, path: list[_Edge]) -> None:
        """Compute what happens before the last step, and reverse each race with it."""
        last, races = path[-1], []
        for index in reversed(range(len(path) - 1)):
            earlier = path[index]
            is_own = earlier.choice.actor == last.choice.actor
            if not last.before >> index & 1 and (is_own or conflict(earlier.footprint, last.footprint)):
                last.before |= earlier.before | 1 << index
                if not is_own:
                    races.append(index)
        for index in races:
            self._reverse(path, index)

    def _reverse(self, path: list[_Edge], index: int) -> None:
        """Ensure that some branch from before step ``index`` takes the last step of the path first."""
        independent, initials = 0, []
        for later in range(index + 1, len(path)):
            if later == len(path) - 1 or not path[later].before >> index & 1:
                if not path[later].before & independent:
                    initials.append(path[later].choice.actor)
                independent |= 1 << later
        node = path[index].node
        enabled = list(dict.fromkeys(option.actor for option in node.options))
        initials = [actor for actor in initials if actor in enabled]
        if not any(actor in node.wanted or actor in node.asleep for actor in initials):
            for actor in initials[:1] or enabled:
                self._want(node, actor)


def _path_to(node: _Node) -> list[_Edge]:
    path = []
    while node.edge is not None:
        path.append(node.edge)
        node = node.edge.node
    return path[::-1]
