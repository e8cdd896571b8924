"""Conformance: the unit tests that a model gives for somebody else's implementation of one of its nodes.

What a node does depends on its state and on its next input, and in all the states of a system there are few such pairs.
Each is one test: the first run that has it, as that node saw it, and what may follow. So a handful of tests stands for
every step that the node takes under the bounds. An implementation conforms if all that it does is something that the
model may do, given the same inputs (Tretmans, "Test generation with inputs, outputs and repetitive quiescence", 1996).
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Unpack

import numpy as np
from attrs import evolve, frozen

from everyway.explorer.check import Check, SystemOptions
from everyway.explorer.engine import explore
from everyway.explorer.limits import Limits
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
from everyway.language.behaviour import Answer, NeedsCell
from everyway.language.handler import Occasion, handler_groups, handlers_of
from everyway.language.handler_outcome import HandlerOutcome
from everyway.language.message import Call, Envelope
from everyway.language.naming import enumerated, spaced
from everyway.language.node import after_crash
from everyway.language.quantity import Count

MOST_STATES = 1_000_000
"""So many states are visited for a suite, unless more are asked for."""
NOT_COVERED = (
    "inputs that only come about under more faults, or with greater parameters",
    "two inputs at once: each comes when the node has dealt with the one before",
    "messages that the model leaves for later: they come when it takes them",
    "on a set network, messages that the model ignores",
)
"""What no suite tells of an implementation."""


@frozen
class Input:
    """Something that happens to a node."""

    kind: Kind
    """A delivery, a timeout, a choice, a restart (after a crash), or a suspicion."""
    name: str = ""
    """Of a timeout or a choice: the handler in the model."""
    envelope: Envelope | None = None
    """The message that is delivered."""
    about: NodeId | None = None
    """The node that is suspected, or whose answer does not come."""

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
        return "crashes and restarts"


@frozen
class Reaction:
    """What a node may do with an input."""

    name: str
    """The step in words, e.g. "vote yes"."""
    sent: tuple[tuple[NodeId, Any], ...]
    """The messages that it sends, each with its receiver."""
    state: Node
    """The model's node afterwards."""

    def __str__(self) -> str:
        return f"sends {enumerated([f'{message} to {to}' for to, message in self.sent]) or 'nothing'}"


@frozen
class Stage:
    """One input of a test, and what may follow."""

    input: Input
    reactions: tuple[Reaction, ...]
    """All that the model may do here, as far as messages told what it did before. With the first the test goes on."""


@frozen
class Case:
    """One unit test of a node."""

    name: str
    start: Node
    """The model's node in the initial state."""
    stages: tuple[Stage, ...]
    about: int
    """Which stage the test is about. Those before it lead there; one may follow that shows what the node remembers."""

    @property
    def node(self) -> NodeId:
        """The node that is tested."""
        return self.start.id


@frozen
class Suite:
    """All unit tests of some nodes of a protocol; see ``suite_of``."""

    system: System
    cases: tuple[Case, ...]
    steps: int
    """How many steps of these nodes the tests stand for."""
    states: int
    is_complete: bool
    """Whether all states under the bounds were visited."""

    @property
    def nodes(self) -> tuple[NodeId, ...]:
        """The nodes that are tested."""
        return tuple(dict.fromkeys(case.node for case in self.cases))

    def keeps_order(self, sender: NodeId, to: NodeId) -> bool:
        """Return whether it matters in which order a node sends messages to another."""
        return self.system.network_between(sender, to).is_ordered

    def __str__(self) -> str:
        part = "" if self.is_complete else "the first "
        return (
            f"{len(self.cases):,} tests stand for {self.steps:,} steps of {enumerated(self.nodes)} in {part}"
            f"{self.states:,} states of {self.system} ({self.system.bounds})"
        )


def suite_of(
    protocol: Protocol | type[Protocol],
    role: str,
    *,
    max_states: Count = MOST_STATES,
    **options: Unpack[SystemOptions],
) -> Suite:
    """Return the unit tests for an implementation of one role of a protocol.

    Interchangeable nodes have the same tests, so only the first of them is tested.

    Args:
        protocol: the protocol.
        role: a role, or the name of a node.
        max_states: the most states to visit.
        options: the faults, timeouts and network, as for ``everyway.check``; timeouts are early ones by default, as an
            implementation cannot know that nothing else will happen.

    Raises:
        ModelError: if the model breaks a rule of the language.
        UsageError: if there is no such role, or its nodes depend on more than messages.
    """
    if not issubclass(protocol if isinstance(protocol, type) else type(protocol), Protocol):
        raise UsageError("unit tests are for the nodes of a protocol; this model has none.")
    options["timeouts"] = options.get("timeouts") or "early"
    asked = Check.of(
        protocol, (), deadlock=False, symmetry=False, limits=Limits(max_states=max_states), **options
    )
    names = _nodes_of(asked.system, role)
    search: Any = explore(asked)
    steps = {name: _Steps(search, name) for name in names}
    cases = [case for name in names for case in _Local(asked.system, name).cases(steps[name])]
    return Suite(
        asked.system,
        _with_own_names(cases, are_many=len(names) > 1),
        sum(times for taken in steps.values() for times in taken.times.values()),
        search.statistics.states,
        search.is_complete,
    )


def _nodes_of(system: System, role: str) -> list[NodeId]:
    """Return the nodes of a role, without those that are like another one but for their names."""
    word = spaced(role.replace("-", " "))
    names = [name for name in system.roster.names if name == role or spaced(system.roles[name]) == word]
    if not names:
        known = dict.fromkeys([*system.roles.values(), *system.roster.names])
        raise UsageError(
            f"{system.protocol.title()} has no role or node '{role}'.{did_you_mean(role, known)} "
            f"Known: {', '.join(known)}."
        )
    for name in names:
        for handler in handlers_of(type(system.start[name])):
            if handler.uses_variables:
                raise UsageError(
                    f"{handler.full_name} uses variables that nodes share, so messages do not tell what {name} does. "
                    f"Make a node of them that answers calls (docs/calls.md), and test against that."
                )
    alike = {name: group[0] for group in system.interchangeable for name in group}
    return [name for name in names if alike.get(name, name) == name or alike[name] not in names]


class _Steps:
    """All steps that a node takes in a search that has ended, each where it is taken first."""

    def __init__(self, search: Any, name: NodeId) -> None:
        self._search, self._actions = search, search.model.actions
        count = search.store.count
        self._parents = search.store.read("parents", slice(0, count))
        by = np.zeros(count, np.int64)  # for each state the move by which it was found
        own, found = np.zeros(0, np.bool_), []
        for before, after, taken in search.steps(search.expanded_numbers(), are_all=True):
            new = [_is_own(action, name) for action in self._actions[len(own) :]]
            own = np.concatenate([own, np.array(new, np.bool_)])
            is_own = own[taken]
            found.append(np.stack([before[is_own], taken[is_own]]))
            first = np.flatnonzero(after >= 0)[::-1]  # of several steps the first counts: it is written last
            first = first[self._parents[after[first]] == before[first]]
            by[after[first]] = taken[first]
        self._by, self._own = by, own
        before, taken = np.concatenate([np.zeros((2, 0), np.int64), *found], axis=1)
        moves, at, times = np.unique(taken, return_index=True, return_counts=True)
        self.first = dict(zip(moves.tolist(), before[at].tolist(), strict=True))
        """For each step the first state in which it is taken."""
        self.times = dict(zip(moves.tolist(), times.tolist(), strict=True))
        is_last = own[by] | (self._parents < 0)
        last = np.where(is_last, np.arange(count), self._parents)  # where the node acted last
        for _ in range(count.bit_length()):
            last = last[last]
        pairs, at = np.unique(by[last[before]] * len(own) + taken, return_index=True)
        self.next: dict[int, list[tuple[int, int]]] = {}
        """For each step those that may come next, each with the first state in which it does."""
        for pair, number in zip(pairs.tolist(), before[at].tolist(), strict=True):
            self.next.setdefault(pair // len(own), []).append((pair % len(own), number))

    def action(self, move: int) -> Action:
        """Return what a step is in terms of the model."""
        action: Action = self._actions[move]
        return action

    def run(self, move: int, number: int) -> tuple[Node, list[Action]]:
        """Return the node's first state and all that it does up to a step that is taken in some state."""
        run = [self._actions[move]]
        while (parent := int(self._parents[number])) >= 0:
            if self._own[self._by[number]]:
                run.append(self._actions[self._by[number]])
            number = parent
        return self._search.world(number)[run[0].node], run[::-1]


def _is_own(action: Any, name: NodeId) -> bool:
    """Return whether a move is a step of a node; a crash is told by the restart after it."""
    return action is not None and action.node == name and action.kind is not Kind.CRASH


class _Local:
    """One node by itself."""

    def __init__(self, system: System, name: NodeId) -> None:
        self._system, self._name = system, name
        self._told: dict[Input, tuple[dict[Node, Any], Counter[Any]]] = {}
        """For each input what the node may send then, in each of its states; and in how many it is the same."""

    def cases(self, steps: _Steps) -> Iterator[Case]:
        """Yield a test for each step.

        Whoever sees nothing but messages does not see whether the node has come into the right state. So the test goes
        on with the input that tells most of the node's states from that one, of those that may come next.
        """
        found: dict[tuple[Node, Input, Reaction], tuple[int, int]] = {}
        for move, number in sorted(steps.first.items(), key=lambda one: one[1]):
            if not steps.action(move).crashed:
                before, stage = self._stages(*steps.run(move, number))[-1]
                found.setdefault((before, stage.input, stage.reactions[0]), (move, number))
        states = dict.fromkeys(state for before, _, reaction in found for state in (before, reaction.state))
        for (before, _, reaction), (move, number) in found.items():
            told, last, at = 0, move, number
            for after, first in steps.next.get(move, ()):
                if not steps.action(after).crashed:
                    tells = self._tells(states, reaction.state, _input(steps.action(after)))
                    told, last, at = max((told, last, at), (tells, after, first), key=lambda one: one[0])
            start, run = steps.run(last, at)
            stages = tuple(stage for _, stage in self._stages(start, run))
            about = len(stages) - (2 if told else 1)
            yield Case(_name(before, stages[about]), start, stages, about)

    def _tells(self, states: Iterable[Node], state: Node, given: Input) -> int:
        """Return from how many states an input tells one by what is sent."""
        if given not in self._told:
            told = {one: frozenset(_reaction(o).sent for o in self._outcomes(one, given)) for one in states}
            self._told[given] = told, Counter(told.values())
        told, alike = self._told[given]
        return len(told) - alike[told[state]]

    def _stages(self, start: Node, run: Sequence[Action]) -> list[tuple[Node, Stage]]:
        """Return the stages of a run, each with the node's state before it."""
        state, stages = start, []
        may_be = {start: None}  # as far as its messages tell
        for action in run:
            if action.crashed and not action.wrote:
                continue
            given = _input(action)
            if given.kind is Kind.RESTART:
                state = after_crash(state, start)
                may_be = dict.fromkeys(after_crash(one, start) for one in may_be)
            step = action.handler, action.outcome
            taken = next(
                one
                for one in self._outcomes(state, given)
                if (one.action.handler, one.action.outcome) == step
            )
            others = (one for other in may_be for one in self._outcomes(other, given))
            reactions = tuple(dict.fromkeys(map(_reaction, (taken, *others))))
            stages.append((state, Stage(given, reactions)))
            state = taken.state
            may_be = dict.fromkeys(one.state for one in reactions if one.sent == reactions[0].sent)
        return stages

    def _outcomes(self, state: Node, given: Input) -> Sequence[HandlerOutcome]:
        """Return what a node may do with an input in one of its states, whatever is on its way."""
        try:
            return self._asked(state, given)
        except ModelError:  # where the two never come together, a model need not know what to do
            return ()

    def _asked(self, state: Node, given: Input) -> Sequence[HandlerOutcome]:
        behaviour = self._system._behaviour
        found: list[HandlerOutcome] = []
        if given.envelope:
            found += _read(behaviour.on_delivery(state, given.envelope))
        elif given.about and given.kind is Kind.SUSPICION:
            found += _read(behaviour.on_suspicion(state, given.about, is_false=False))
        else:
            occasion = Occasion(given.kind.value)
            for handlers in handler_groups(type(state), occasion):
                found += _read(behaviour.on_occasion(occasion, state, handlers=handlers))
            if given.kind is not Kind.RESTART:
                return [
                    one
                    for one in found
                    if (one.action.handler, one.action.about) == (given.name, given.about)
                ]
        # What the model does not react to happens all the same.
        return found or [HandlerOutcome(Action(given.kind, self._name), state, state)]


def _name(before: Node, stage: Stage) -> str:
    """Return the name of a test, e.g. "PREPARED-commit-from-C"."""
    given = stage.input
    words = [str(before), given.name or given.kind.value, given.about or ""]
    if given.envelope:
        words[1:] = [str(given.envelope.message), "from", given.envelope.sender]
    if len(stage.reactions) > 1:
        words.append(stage.reactions[0].name)
    return re.sub(r"[^\w.=]+|_", "-", " ".join(words)).strip("-")


def _input(action: Action) -> Input:
    envelope = action.envelope
    if envelope and envelope.call is Call.FORGOTTEN:
        envelope = evolve(envelope, call=Call.REQUEST)  # the node does not know that nobody waits any more
    is_own = action.kind in (Kind.TIMEOUT, Kind.CHOICE)
    return Input(action.kind, action.handler if is_own else "", envelope, action.about)


def _reaction(outcome: HandlerOutcome) -> Reaction:
    sent = tuple((envelope.to, envelope.message) for envelope in outcome.action.sent)
    return Reaction(outcome.action.label, sent, outcome.state)


def _read(answer: Answer) -> tuple[HandlerOutcome, ...]:
    assert not isinstance(answer, NeedsCell)  # nodes that read variables were refused
    return answer


def _with_own_names(cases: Iterable[Case], *, are_many: bool) -> tuple[Case, ...]:
    """Return the cases, with their nodes' names if there are many nodes; those of equal names are numbered."""
    times: Counter[str] = Counter()
    named = []
    for case in cases:
        name = f"{case.node}-{case.name}" if are_many else case.name
        times[name] += 1
        named.append(evolve(case, name=f"{name}-{times[name]}" if times[name] > 1 else name))
    return tuple(named)
