"""Conformance testing: generates unit tests for an implementation of one node of a model.

A node's behaviour depends only on its state and its next input, and even a large state space has few such pairs. Each
pair becomes one test: the node's inputs in the first run that reaches the pair, with the reactions that the model
allows. So a few tests cover every step that the node takes within the bounds. An implementation conforms if the model
allows each of its reactions (Tretmans, "Test generation with inputs, outputs and repetitive quiescence", 1996).
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Unpack

import numpy as np
from attrs import evolve, frozen

from everyway.explorer.check import Check, SystemOptions
from everyway.explorer.control.limits import Limits
from everyway.explorer.portfolio import explore
from everyway.inspection.places import member_place
from everyway.language import (
    Action,
    Kind,
    ModelError,
    Node,
    NodeId,
    Protocol,
    System,
    UsageError,
    did_you_mean,
)
from everyway.language.faults import FAULTS
from everyway.language.handler import Occasion, handler_groups, handlers_of
from everyway.language.message import Call, Envelope
from everyway.language.model import title_of
from everyway.language.node import after_crash, state_label
from everyway.language.semantics.behaviour import Answer, NeedsCell
from everyway.language.semantics.handler_outcome import HandlerOutcome
from everyway.support.naming import enumerated, spaced
from everyway.support.quantity import Count

DEFAULT_MAX_STATES = 1_000_000
"""Default state limit of the search that generates a suite."""
NOT_COVERED = (
    "inputs that need more faults or larger parameters",
    "concurrent inputs: each input arrives after the node has handled the previous one",
    "messages that the model defers: they arrive only when it accepts them",
    "on a set network, messages that the model ignores",
)
"""The behaviour that a suite does not test."""
_NODE_FAULTS = ("crashes", "restarts", "suspicions", "premature")
"""The faults of nodes that an implementation has a method for."""


@frozen
class Input:
    """An event that a node reacts to."""

    kind: Kind
    """A delivery, a timeout, a choice, a restart (after a crash), or a suspicion."""
    name: str = ""
    """For a timeout or a choice, the name of the model's handler."""
    envelope: Envelope | None = None
    """The message that is delivered."""
    about: NodeId | None = None
    """The node that is suspected, or that did not answer a call."""

    def __str__(self) -> str:
        match self.kind:
            case Kind.DELIVERY if self.envelope:
                return f"receives {self.envelope.message} from {self.envelope.sender}"
            case Kind.TIMEOUT:
                waiting = f", as {self.about} does not answer" if self.about else ""
                return f"times out ({spaced(self.name)}){waiting}"
            case Kind.CHOICE:
                return f"decides to {spaced(self.name)}"
            case Kind.SUSPICION:
                return f"suspects {self.about}"
            case Kind.RESTART:
                return "crashes and restarts"
        raise ValueError(f"a {self.kind.value} is no input of a node")


@frozen
class Reaction:
    """One response to an input that the model allows."""

    name: str
    """The label of the step, e.g. "vote yes"."""
    sent: tuple[tuple[NodeId, Any], ...]
    """The messages that it sends, each with its receiver."""
    state: Node
    """The model's node afterwards."""

    def __str__(self) -> str:
        return f"sends {enumerated([f'{message} to {to}' for to, message in self.sent]) or 'nothing'}"


@frozen
class Stage:
    """One input of a test, with the allowed reactions."""

    input: Input
    reactions: tuple[Reaction, ...]
    """The reactions that are consistent with the messages sent so far. The test continues after the first one."""


@frozen
class Case:
    """One unit test of a node."""

    name: str
    start: Node
    """The model's node in the initial state."""
    stages: tuple[Stage, ...]
    about: int
    """Index of the stage under test. Earlier stages set up the state; a later one checks the resulting state."""

    @property
    def node(self) -> NodeId:
        """The node that is tested."""
        return self.start.id


@frozen
class Suite:
    """The unit tests of one role of a protocol; see ``suite_of``."""

    system: System
    cases: tuple[Case, ...]
    steps: int
    """Number of the nodes' transitions in the state graph that the tests cover."""
    states: int
    is_complete: bool
    """Whether all states within the bounds were visited."""

    @property
    def nodes(self) -> tuple[NodeId, ...]:
        """The nodes that are tested."""
        return tuple(dict.fromkeys(case.node for case in self.cases))

    @property
    def gap(self) -> str:
        """What an incomplete suite lacks, in words."""
        return f"the tests cover only the first {self.states:,} states of the model"

    def keeps_order(self, sender: NodeId, to: NodeId) -> bool:
        """Return whether the link between two nodes is ordered, so that the order of sends matters."""
        return self.system.network_between(sender, to).is_ordered

    def __str__(self) -> str:
        part = "" if self.is_complete else "the first "
        return (
            f"{len(self.cases):,} tests cover {self.steps:,} steps of {enumerated(self.nodes)} in {part}"
            f"{self.states:,} states of {self.system} ({self.system.bounds})"
        )


def suite_of(
    protocol: Protocol | type[Protocol],
    role: str,
    *,
    max_states: Count = DEFAULT_MAX_STATES,
    **options: Unpack[SystemOptions],
) -> Suite:
    """Return the unit tests for an implementation of one role of a protocol.

    Interchangeable nodes have the same tests, so only the first of them is tested.

    Args:
        protocol: the protocol.
        role: a role, or the name of a node.
        max_states: the state limit of the search.
        options: the faults, timeouts and network, as for ``everyway.check``; timeouts are early by default, because
            an implementation cannot know that nothing else will happen.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if there is no such role, or its nodes use shared variables.
    """
    if not issubclass(protocol if isinstance(protocol, type) else type(protocol), Protocol):
        raise UsageError("conformance tests need a Protocol with nodes, but this model has none.")
    options["timeouts"] = options.get("timeouts") or "early"
    check = Check.of(
        protocol, (), deadlock=False, symmetry=False, limits=Limits(max_states=max_states), **options
    )
    for kind, budget in check.system.faults:
        if budget and FAULTS[kind].target == "node" and kind not in _NODE_FAULTS:
            raise UsageError(
                f"conformance tests cannot inject {kind} into an implementation; leave out {kind}."
            )
    names = _nodes_of(check.system, role)
    search: Any = explore(check)
    steps = {name: _NodeSteps(search, name) for name in names}
    cases = [case for name in names for case in _CaseBuilder(check.system, name).cases(steps[name])]
    if not cases and search.is_complete:
        raise UsageError(
            f"{enumerated(names)} takes no step under these faults, so there is nothing to test."
        )
    return Suite(
        check.system,
        _with_unique_names(cases, has_several_nodes=len(names) > 1),
        sum(times for taken in steps.values() for times in taken.times.values()),
        search.statistics.states,
        search.is_complete,
    )


def _nodes_of(system: System, role: str) -> list[NodeId]:
    """Return the nodes of a role, keeping one of each group of interchangeable nodes."""
    word = spaced(role.replace("-", " "))
    names = [name for name in system.roster.names if name == role or spaced(system.roles[name]) == word]
    if not names:
        known = dict.fromkeys([*system.roles.values(), *system.roster.names])
        raise UsageError(
            f"{title_of(system.protocol)} has no role or node '{role}'.{did_you_mean(role, known)} "
            f"Known: {', '.join(known)}."
        )
    for name in names:
        for handler in handlers_of(type(system.start[name])):
            if handler.uses_variables:
                raise UsageError(
                    f"{handler.full_name} uses shared variables, so messages alone do not determine what {name} does. "
                    f"Move the variables into a node that answers calls (`everyway learn calls`).",
                    place=member_place(system.start[name], handler.name),
                )
    alike = {name: group[0] for group in system.interchangeable for name in group}
    return [name for name in names if alike.get(name, name) == name or alike[name] not in names]


class _NodeSteps:
    """The distinct steps of one node in a finished search, each with the first state that enables it."""

    def __init__(self, search: Any, name: NodeId) -> None:
        self._search, self._actions = search, search.model.actions
        count = search.store.count
        self._parents = search.store.read("parents", slice(0, count))
        by = np.zeros(count, np.int64)  # for each state, the action that discovered it
        own, found = np.zeros(0, np.bool_), []
        for before, after, taken in search.steps(search.expanded_numbers(), are_all=True):
            new = [_is_own(action, name) for action in self._actions[len(own) :]]
            own = np.concatenate([own, np.array(new, np.bool_)])
            is_own = own[taken]
            found.append(np.stack([before[is_own], taken[is_own]]))
            first = np.flatnonzero(after >= 0)[::-1]  # reversed, so that the first step is assigned last
            first = first[self._parents[after[first]] == before[first]]
            by[after[first]] = taken[first]
        self._by, self._own = by, own
        before, taken = np.concatenate([np.zeros((2, 0), np.int64), *found], axis=1)
        moves, at, times = np.unique(taken, return_index=True, return_counts=True)
        self.first = dict(zip(moves.tolist(), before[at].tolist(), strict=True))
        """For each step, the first state in which it is taken."""
        self.times = dict(zip(moves.tolist(), times.tolist(), strict=True))
        is_last = own[by] | (self._parents < 0)
        last = np.where(is_last, np.arange(count), self._parents)  # the state after the node's last step
        for _ in range(count.bit_length()):
            last = last[last]
        pairs, at = np.unique(by[last[before]] * len(own) + taken, return_index=True)
        self.next: dict[int, list[tuple[int, int]]] = {}
        """For each step, the node's possible next steps, each with the first state in which it is taken."""
        for pair, number in zip(pairs.tolist(), before[at].tolist(), strict=True):
            self.next.setdefault(pair // len(own), []).append((pair % len(own), number))

    def action(self, move: int) -> Action:
        """Return the action with this number."""
        action: Action = self._actions[move]
        return action

    def run(self, move: int, number: int) -> tuple[Node, list[Action]]:
        """Return the node's initial state and its actions on the path to state ``number``, followed by ``move``."""
        run = [self._actions[move]]
        while (parent := int(self._parents[number])) >= 0:
            if self._own[self._by[number]]:
                run.append(self._actions[self._by[number]])
            number = parent
        return self._search.world(number)[run[0].node], run[::-1]


def _is_own(action: Any, name: NodeId) -> bool:
    """Return whether an action is a step of this node. A crash is represented by the restart that follows it."""
    return action is not None and action.node == name and action.kind is not Kind.CRASH


class _CaseBuilder:
    """Builds the tests of one node from its handlers."""

    def __init__(self, system: System, name: NodeId) -> None:
        self._system, self._name = system, name
        self._outputs: dict[Input, tuple[dict[Node, Any], Counter[Any]]] = {}
        """For each input, the possible outputs in each state, and the number of states with each set of outputs."""

    def cases(self, steps: _NodeSteps) -> Iterator[Case]:
        """Yield a test for each step.

        Messages alone do not show whether the node has reached the right state. So each test ends with the possible
        next input that distinguishes the expected state from the largest number of other states.
        """
        found: dict[tuple[Node, Input, Reaction], tuple[int, int]] = {}
        for move, number in sorted(steps.first.items(), key=lambda one: one[1]):
            if not steps.action(move).crashed:
                before, stage = self._stages(*steps.run(move, number))[-1]
                found.setdefault((before, stage.input, stage.reactions[0]), (move, number))
        states = dict.fromkeys(state for before, _, reaction in found for state in (before, reaction.state))
        for (before, _, reaction), (move, number) in found.items():
            best, last, at = 0, move, number
            for after, first in steps.next.get(move, ()):
                if not steps.action(after).crashed:
                    count = self._count_distinguished(states, reaction.state, _input(steps.action(after)))
                    best, last, at = max((best, last, at), (count, after, first), key=lambda one: one[0])
            start, run = steps.run(last, at)
            stages = tuple(stage for _, stage in self._stages(start, run))
            about = len(stages) - (2 if best else 1)
            yield Case(_name(before, stages[about]), start, stages, about)

    def _count_distinguished(self, states: Iterable[Node], state: Node, given: Input) -> int:
        """Return the number of states whose output for this input differs from that of ``state``."""
        if given not in self._outputs:
            outputs = {
                one: frozenset(_reaction(o).sent for o in self._outcomes(one, given)) for one in states
            }
            self._outputs[given] = outputs, Counter(outputs.values())
        outputs, alike = self._outputs[given]
        return len(outputs) - alike[outputs[state]]

    def _stages(self, start: Node, run: Sequence[Action]) -> list[tuple[Node, Stage]]:
        """Return the stages of a run, each with the node's state before it."""
        state, stages = start, []
        candidates = {start: None}  # the states that are consistent with the messages sent so far
        for action in run:
            if action.crashed and not action.wrote:
                continue
            given = _input(action)
            if given.kind is Kind.RESTART:
                state = after_crash(state, start)
                candidates = dict.fromkeys(after_crash(one, start) for one in candidates)
            step = action.handler, action.outcome
            taken = next(
                one
                for one in self._outcomes(state, given)
                if (one.action.handler, one.action.outcome) == step
            )
            others = (one for other in candidates for one in self._outcomes(other, given))
            reactions = tuple(dict.fromkeys(map(_reaction, (taken, *others))))
            stages.append((state, Stage(given, reactions)))
            state = taken.state
            candidates = dict.fromkeys(one.state for one in reactions if one.sent == reactions[0].sent)
        return stages

    def _outcomes(self, state: Node, given: Input) -> Sequence[HandlerOutcome]:
        """Return the node's outcomes for an input in a state, regardless of the messages in flight."""
        try:
            return self._call_handlers(state, given)
        except ModelError:  # a handler may fail on an unreachable pair of state and input
            return ()

    def _call_handlers(self, state: Node, given: Input) -> Sequence[HandlerOutcome]:
        behaviour = self._system.behaviour
        found: list[HandlerOutcome] = []
        if given.envelope:
            found += _expect_outcomes(behaviour.on_delivery(state, given.envelope))
        elif given.about and given.kind is Kind.SUSPICION:
            found += _expect_outcomes(behaviour.on_suspicion(state, given.about, is_false=False))
        else:
            occasion = Occasion(given.kind.value)
            for handlers in handler_groups(type(state), occasion):
                found += _expect_outcomes(behaviour.on_occasion(occasion, state, handlers=handlers))
            if given.kind is not Kind.RESTART:
                return [
                    one
                    for one in found
                    if (one.action.handler, one.action.about) == (given.name, given.about)
                ]
        # An input that no handler accepts still occurs, and leaves the state unchanged.
        return found or [HandlerOutcome(Action(given.kind, self._name), state, state)]


def _name(before: Node, stage: Stage) -> str:
    """Return the name of a test, e.g. "PREPARED-commit-from-C"."""
    given = stage.input
    words = [state_label(before), given.name or given.kind.value, given.about or ""]
    if given.envelope:
        words[1:] = [str(given.envelope.message), "from", given.envelope.sender]
    if len(stage.reactions) > 1:
        words.append(stage.reactions[0].name)
    return re.sub(r"[^\w.=]+|_", "-", " ".join(words)).strip("-")


def _input(action: Action) -> Input:
    envelope = action.envelope
    if envelope and envelope.call is Call.FORGOTTEN:
        envelope = evolve(envelope, call=Call.REQUEST)  # the node cannot see that the caller has hung up
    is_own = action.kind in (Kind.TIMEOUT, Kind.CHOICE)
    return Input(action.kind, action.handler if is_own else "", envelope, action.about)


def _reaction(outcome: HandlerOutcome) -> Reaction:
    sent = tuple((envelope.to, envelope.message) for envelope in outcome.action.sent)
    return Reaction(outcome.action.label, sent, outcome.state)


def _expect_outcomes(answer: Answer) -> tuple[HandlerOutcome, ...]:
    assert not isinstance(answer, NeedsCell)  # nodes that read variables were refused
    return answer


def _with_unique_names(cases: Iterable[Case], *, has_several_nodes: bool) -> tuple[Case, ...]:
    """Make the names unique: prefix the node if there are several nodes, and number the duplicates."""
    times: Counter[str] = Counter()
    named = []
    for case in cases:
        name = f"{case.node}-{case.name}" if has_several_nodes else case.name
        times[name] += 1
        named.append(evolve(case, name=f"{name}-{times[name]}" if times[name] > 1 else name))
    return tuple(named)
