"""Finds the change that shrinks an undecided design of functions most, by counting the states of smaller designs.

The sizes of such a design are in its code, where the automatic search cannot lower them.
"""

from __future__ import annotations

import copy
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING

from attrs import evolve, frozen

from everyway.explorer import Check, Limits
from everyway.explorer.automatic.frontier.checks.work import CodeLimit, work_of, work_of_code
from everyway.explorer.automatic.frontier.frontier import Ending
from everyway.explorer.control import prices
from everyway.explorer.control.check_limits import limiting_cpu
from everyway.language import Faults, Node, NodeId, Protocol, System, at_most
from everyway.language.action import Kind
from everyway.language.faults import FAULTS
from everyway.language.transition_system import fault_budgets, runs_code
from everyway.support.naming import enumerated

from .arguments import with_faults
from .follow_up import MAX_STAGE_CPU_SECONDS, search_code, skipping_unfit_checks
from .frontier_commands import blocking_check, open_cell_command

if TYPE_CHECKING:
    from everyway.explorer.automatic.frontier.checks.shared_tables import SharedTableSearch
    from everyway.explorer.automatic.frontier.frontier import Frontier

MIN_STATES, MAX_STATES = 2_000, 100_000
"""Each search may visit as many states as the automatic search has, within this range."""
MAX_WORK, MAX_TOTAL_WORK = 2.5, 8.0
"""The limits of each search and of all together, at the prices of production code."""
MIN_GAIN = 2
"""A node is worth leaving out only if that divides the states by at least this."""


@frozen
class _Size:
    """What one search has measured."""

    states: int
    is_complete: bool
    receivers: frozenset[NodeId | None]
    """The nodes that have received a message."""


def advise_on_size(frontier: Frontier, model: Sequence[str] = ()) -> list[str]:
    """Return what makes an open cell smaller, if it is large. This runs several short searches.

    Given the arguments that name the ``model``, the advice includes commands.
    """
    is_hurried = frontier.ended_by not in (Ending.DONE, Ending.MAX_WORK)
    if is_hurried or frontier.states < MIN_STATES or not runs_code(frontier.check.system):
        return []
    with skipping_unfit_checks(), limiting_cpu(MAX_STAGE_CPU_SECONDS):
        if (check := blocking_check(frontier)) is not None:
            promises = frontier.open_cells.get("partitions") or [prop.name for prop in check.properties]
            command = partial(open_cell_command, model=model, promises=promises) if model else None
            return describe_smaller_designs(
                check, min(frontier.states, MAX_STATES), frontier.deadline, command
            )
    return []


def describe_smaller_designs(
    check: Check, max_states: int, deadline: float, command: Callable[[Check], str] | None = None
) -> list[str]:
    """Return the best change that brings a check below ``max_states``; nothing if it is below that already.

    ``command`` returns the command line of a smaller check.
    """
    nodes = check.system.protocol.nodes()
    if not isinstance(nodes, Mapping):  # it has several initial states
        return []
    counter = _StateCounter(check, nodes, deadline)
    whole = counter.measure(max_states)
    if whole is None or whole.is_complete:
        return []
    faults = [FAULTS[kind].plural for kind, budget in check.system.faults if budget and kind != "heals"]
    scope = f"under {enumerated(faults)}" if faults else "without faults"
    size = f"{scope} there are more than {whole.states:,} states"
    if omission := _advise_on_omission(counter, whole, max_states):
        return [size + omission]
    if small := dict(counter.isolating_each_node(whole)):
        return list(_advise_on_partitions(check, small, size, command))
    return [f"{size}. Use fewer requests, keys or values; a bug that needs more is then missed"]


def _advise_on_omission(counter: _StateCounter, whole: _Size, max_states: int) -> str:
    """Return a clause on the node to leave out. Nodes are compared without faults, where more searches finish."""
    plain = counter.measure(max_states, faults=Faults()) if counter.has_faults else whole
    if plain is None:
        return ""
    sizes = dict(counter.without_each_node(plain))
    if not sizes:
        return ""
    name = min(sizes, key=sizes.__getitem__)
    tested = counter.measure(whole.states, omitted=name)
    warning = "a bug that needs it is then missed"
    if tested is not None and tested.is_complete:
        return f", but {tested.states:,} without {name}. Leave it out; {warning}"
    before = f"{plain.states:,}" if plain.is_complete else f"more than {plain.states:,}"
    return f". Leave out {name} first: without faults, {sizes[name]:,} states of {before} remain; {warning}"


def _advise_on_partitions(
    check: Check, small: Mapping[NodeId, int], size: str, command: Callable[[Check], str] | None
) -> Iterator[str]:
    """Yield the advice to cut off one node at a time, and a command for each. ``small`` has their states."""
    faults = fault_budgets(check.system)
    options = [f"--partitions {faults.partitions.count}:{name}" for name in small]
    yield (
        f"cut off only {enumerated(list(small), 'or')}: {size}, but then at most {max(small.values()):,}. "
        "Other partitions are not checked" + (":" if command else f". Use {enumerated(options, 'or')}")
    )
    if command:
        yield from (command(with_faults(check, _isolating(faults, name))) for name in small)


def _isolating(faults: Faults, name: NodeId) -> Faults:
    return evolve(faults, partitions=at_most(faults.partitions.count, name))


class _StateCounter:
    """Searches variants of a check without its promises. They share their nodes, and so the results of their code."""

    def __init__(self, check: Check, nodes: Mapping[NodeId, Node], deadline: float) -> None:
        self._check, self._nodes, self._deadline = check, nodes, deadline
        self._system: System = check.system
        self.has_faults = any(budget for _, budget in self._system.faults)
        self._work_left = MAX_TOTAL_WORK
        self._known_code_states = 0
        """The most local states of production code in a search without faults. So many count as cached."""

    def without_each_node(self, plain: _Size) -> Iterator[tuple[NodeId, int]]:
        """Yield each node that the design can do without, and its states without that node and without faults.

        No other node may refer to it, and all others must still receive messages. So the only client is never left out.
        """
        max_states = plain.states // MIN_GAIN if plain.is_complete else plain.states
        for name in self._nodes:
            size = self.measure(max(1, max_states), omitted=name, faults=Faults())
            if size is not None and size.is_complete and plain.receivers - {name} <= size.receivers:
                yield name, size.states

    def isolating_each_node(self, whole: _Size) -> Iterator[tuple[NodeId, int]]:
        """Yield each node with the states if a partition may cut off only that node, if those are fewer."""
        faults = self._system.faults
        for name in self._nodes:
            if faults.partitions and self._system.may_strike("partitions", name):
                size = self.measure(whole.states, faults=_isolating(faults, name))
                if size is not None and size.is_complete:
                    yield name, size.states

    def measure(self, max_states: int, omitted: NodeId = "", faults: Faults | None = None) -> _Size | None:
        """Return the size of a variant; None if it is no valid model, or if no work or time is left."""
        seconds = self._deadline - time.monotonic()
        if self._work_left <= 0 or seconds <= 0:
            return None
        nodes = {name: node for name, node in self._nodes.items() if name != omitted}
        budgets = self._system.faults if faults is None else faults
        limits = Limits(max_states=max_states, max_seconds=seconds, max_memory=self._check.limits.max_memory)
        with skipping_unfit_checks():
            protocol = _with_nodes(self._system.protocol, nodes)
            system = self._system.replace(protocol=protocol, faults=budgets)
            search = self._search(Check(system, limits=limits, symmetry=False))
            statistics = search.statistics
            receivers = frozenset(one.node for one in statistics.action_counts if one.kind is Kind.DELIVERY)
            return _Size(statistics.states, search.is_complete, receivers)
        return None

    def _search(self, check: Check) -> SharedTableSearch:
        """Search a variant within the work that is left, and count its work."""
        system, known = check.system, self._known_code_states
        search = search_code(check, CodeLimit(min(MAX_WORK, self._work_left) / prices.CODE_FACTOR, known))
        effort = search.final_effort
        self._work_left -= prices.CODE_FACTOR * (work_of(effort) + work_of_code(effort.code_states - known))
        if not any(budget for _, budget in system.faults):
            self._known_code_states = max(known, effort.code_states)
        return search


def _with_nodes(protocol: Protocol, nodes: Mapping[NodeId, Node]) -> Protocol:
    """Return a copy of a protocol with other nodes, none of which are interchangeable."""
    members = {"__slots__": (), "nodes": lambda _: nodes, "interchangeable": lambda _: []}
    variant = copy.copy(protocol)
    object.__setattr__(variant, "__class__", type(type(protocol).__name__, (type(protocol),), members))
    return variant
