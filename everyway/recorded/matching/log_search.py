"""The search behind trace validation: finds a run of a system that matches recorded logs.

Each node's log is ordered, but clocks are not compared. A run explains the logs if every node takes its logged steps in
order, in any interleaving. A line may be incomplete and match several steps. The search is a complete depth-first
search that only considers each node's next line, with two reductions:

- A step of one node never disables a step of another. If no future message can add a match for a line, only its current
  matches are explored (persistent sets). Independent steps are explored in one order only (sleep sets). See Godefroid,
  "Partial-order methods for the verification of concurrent systems", 1996.
- If a line describes a local step, such as a timeout, that the node's state does not enable, the branch is pruned.

Both require steps of different nodes to commute. All interleavings are explored where they may not: for processes,
which can abort each other's calls; for nodes with shared variables; for nodes that only suspect crashed nodes; and on
connections, where a disconnect loses everything sent so far.
"""

import itertools
import random
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import attrs
from attrs import evolve, field, frozen

from everyway.language import (
    FAULT_KINDS,
    Action,
    Envelope,
    Faults,
    Kind,
    Network,
    Node,
    NodeId,
    Process,
    Protocol,
    System,
    Timeouts,
    World,
)
from everyway.language.handler import Occasion, handlers_for, handlers_of
from everyway.language.network import replace_at
from everyway.language.node import is_exempt
from everyway.language.workers import view
from everyway.recorded.plain_values import plain_fields
from everyway.support.naming import enumerated, shown, spaced

from .comparison import Agreement, Comparison

LOCAL_KINDS = frozenset({Kind.TIMEOUT, Kind.CHOICE, Kind.RESTART, Kind.CRASH})
"""The kinds of steps that depend on nothing but the node's own state."""
STEPS = frozenset({Kind.DELIVERY, Kind.TIMEOUT, Kind.CHOICE, Kind.SUSPICION})
MAX_BACKLOG = 16
"""A node with more messages in flight to it moves first. Without times, nodes take turns of this many lines."""
Step = tuple[Action, World]


@frozen(eq=False)
class Line:
    """The constraints that a log line puts on one step of a node. None or an empty value matches anything."""

    node: NodeId
    kinds: frozenset[Kind] = STEPS
    handlers: frozenset[str] | None = None
    messages: tuple[type, ...] | None = None
    """The possible classes of the received message."""
    content: Mapping[str, Any] = field(factory=dict)
    """Fields of that message, as JSON data."""
    sender: NodeId | None = None
    about: NodeId | None = None
    """The node that is suspected, or whose answer did not come."""
    sends: tuple[tuple[NodeId | None, Any], ...] = ()
    """Messages that were sent in this step, each with its receiver."""
    state: Mapping[str, Any] = field(factory=dict)
    """Fields of the node after the step, as JSON data."""
    label: str = ""
    """The node's label in diagrams after the step."""
    when: float = 0.0
    """The timestamp. Clocks differ between nodes, so it only determines the search order."""
    place: str = ""
    """The file and the line."""
    text: str = ""
    comparison: Comparison = field(factory=Comparison, repr=False)
    is_lenient: bool = False
    """Whether a value that cannot be interpreted matches anything, rather than nothing."""
    uninterpreted: dict[str, tuple[Any, Any]] = field(factory=dict, init=False, repr=False)
    """The values that could not be interpreted so far, by name, each with a value of the model."""
    _state_mismatches: dict[int, tuple[Node, str]] = field(factory=dict, init=False, repr=False)
    """Cached state mismatches by ``id`` of the node state. The state is stored so that its id is not reused."""

    @property
    def is_crash(self) -> bool:
        """Whether the line records a crash or a restart."""
        return self.kinds <= {Kind.RESTART, Kind.CRASH}

    def has_input_of(self, action: Action) -> bool:
        """Return whether an action has the logged kind and input, regardless of its result."""
        envelope = action.envelope
        return (
            action.kind in self.kinds
            and (
                self.messages is None
                or (envelope is not None and isinstance(envelope.message, self.messages))
            )
            and (self.sender is None or (envelope is not None and envelope.sender == self.sender))
            and (self.about is None or action.about == self.about)
            and all(
                envelope is not None
                and hasattr(envelope.message, name)
                and self._agrees(name, logged, getattr(envelope.message, name))
                for name, logged in self.content.items()
            )
        )

    def mismatch(self, action: Action, after: Node) -> str:
        """Return why a step does not match this line, or an empty string if it matches."""
        if not self.has_input_of(action):
            return "the line has a different input"
        if self.handlers is not None and action.handler not in self.handlers:
            return f"the line names {enumerated(sorted(map(spaced, self.handlers)))}"
        if self.sends and not self._are_among(action.sent):
            return (
                f"it sends {enumerated([f'{one.message} to {one.to}' for one in action.sent]) or 'nothing'}"
            )
        if id(after) not in self._state_mismatches:
            self._state_mismatches[id(after)] = after, self._state_mismatch(after)
        return self._state_mismatches[id(after)][1]

    def _agrees(self, name: str, logged: Any, value: Any) -> bool:
        return self._decide(self.comparison.compare(logged, value), name, logged, value)

    def _decide(self, agreement: Agreement, name: str, logged: Any, value: Any) -> bool:
        if agreement is None:
            self.uninterpreted.setdefault(name, (logged, value))
        return self.is_lenient if agreement is None else agreement

    def _are_among(self, sent: Sequence[Envelope]) -> bool:
        """Return whether each logged message is a different one of those sent: a bipartite matching (Kuhn)."""
        owners: dict[int, int] = {}

        def assign(i: int, tried: set[int]) -> bool:
            to, logged = self.sends[i]
            for k, one in enumerate(sent):
                if k not in tried and to in (None, one.to) and self._agrees("sends", logged, one.message):
                    tried.add(k)
                    if k not in owners or assign(owners[k], tried):
                        owners[k] = i
                        return True
            return False

        return all(assign(i, set()) for i in range(len(self.sends)))

    def _state_mismatch(self, after: Node) -> str:
        if self.label:
            agreement = self.comparison.compare_label(self.label, after)
            if not self._decide(agreement, "state", self.label, after):
                return f"its state becomes {after}, not {self.label}"
        for name, logged in self.state.items():
            value = getattr(after, name)
            if not self._agrees(name, logged, value):
                return f"{name} would be {shown(value)}, not {logged}"
        return ""

    def identifies(self, action: Action) -> bool:
        """Return whether the line gives the sender and every field, so that no other message can match."""
        if action.envelope is None or self.sender is None or self.messages is None:
            return False
        message = action.envelope.message
        if not attrs.has(type(message)) or len(self.messages) != 1:
            return False
        fields = plain_fields(message)
        # A printed object may omit fields, but a printed scalar describes only one value.
        return fields == self.content or (
            fields.keys() == self.content.keys()
            and all(
                fields[name] == logged
                or (
                    not isinstance(fields[name], (dict, list))
                    and self.comparison.compare(logged, getattr(message, name))
                )
                for name, logged in self.content.items()
            )
        )


@frozen(cache_hash=True)
class _State:
    """A search state: the system's state and the position in each log."""

    world: World
    at: tuple[int, ...]
    """The number of matched lines of each node."""
    lost: tuple[int, ...]
    """The number of unlogged steps of each node since its last matched line; in total with ``anywhere``."""


@frozen(eq=False)
class _Move:
    """A transition of the search: zero or more steps of one node."""

    node: int
    steps: tuple[Step, ...]
    explains: bool = True
    """Whether it explains the node's next line."""
    is_identified: bool = False

    @property
    def key(self) -> tuple[Any, ...]:
        return self.node, self.explains, *(action for action, _ in self.steps)


Trail = tuple[Any, "_Move"] | None


def _has_backlog(state: _State, node: int) -> bool:
    return state.world.mailboxes[node].count > MAX_BACKLOG


class LogSearch:
    """One search for a run that explains logs.

    Args:
        protocol: the protocol.
        logs: the lines of each node, in its order.
        network: the kind of network; by default the protocol's.
        lost: how many steps may be missing from a node's log right before each crash.
        anywhere: if true, ``lost`` limits the total number of missing steps, which may be at any position.
        at_end: like ``anywhere``, but steps may only be missing after a node's last line.
        max_states: the state limit.
        max_seconds: the time limit.
        grace_seconds: additional time in which the best partial run is extended without backtracking.
    """

    def __init__(
        self,
        protocol: Protocol,
        logs: Mapping[NodeId, Sequence[Line]],
        *,
        network: Network | str | None = None,
        lost: int = 0,
        anywhere: bool = False,
        at_end: bool = False,
        max_states: int = 200_000,
        max_seconds: float = 60.0,
        grace_seconds: float = 1.0,
    ) -> None:
        unlimited = 1 + sum(map(len, logs.values()))
        crashes = sum(line.is_crash for lines in logs.values() for line in lines)
        budgets: Any = {"losses": unlimited, "crashes": crashes, "restarts": crashes, "suspicions": unlimited}
        never = protocol.timeouts in (Timeouts.NEVER, Timeouts.NEVER.value)
        self.system = System(
            protocol,
            Faults(**budgets),
            timeouts="never" if never else "early",
            network=network,
            allows_resending=True,  # a message that is sent twice can be received twice
        )
        self.names = self.system.roster.names
        self.logs = [tuple(logs.get(name, ())) for name in self.names]
        self.total = sum(map(len, self.logs))
        self._is_timed = any(line.when for lines in self.logs for line in lines)
        self._anywhere, self._grace_seconds = anywhere or at_end, grace_seconds
        self._at_end = at_end
        self.lost, self._max_states, self._deadline = lost, max_states, time.monotonic() + max_seconds
        kinds = [type(self.system.start[name]) for name in self.names]
        self._can_crash = [not is_exempt(kind, "crashes") for kind in kinds]
        self._uses_variables = [
            any(handler.uses_variables for handler in handlers_of(kind)) for kind in kinds
        ]
        self._is_process = [issubclass(kind, Process) for kind in kinds]
        self._has_connections = Network.CONNECTION in self.system.networks
        self._sees_crashes = any(
            not kind.can_fail and handlers_for(kind, Occasion.SUSPICION) for kind in kinds
        )
        self.visited = 0
        self.is_explained = False
        self.gave_up = False
        """Whether a limit ended the search."""
        self.vague: set[tuple[int, int]] = set()
        """The lines that matched several steps, as pairs of node index and line index."""
        self.done = -1
        self._best: tuple[_State, Trail, World] | None = None

    def run(self) -> LogSearch:
        """Search until all lines are explained, the search space is exhausted, or a limit is reached.

        A wrong early choice can be very expensive, so the search restarts with a random order and a growing state
        budget (Gomes, Selman and Kautz, "Boosting combinatorial search through randomization", 1998).
        """
        rng, budget = None, self.total + 100
        while not self._attempt(budget, rng):
            if self.visited >= self._max_states or time.monotonic() > self._deadline:
                self.gave_up = True
                break
            rng, budget = rng or random.Random(0), int(budget * 1.2)
        if not self.is_explained:
            self._extend_greedily()
        return self

    def _extend_greedily(self) -> None:
        """Extend the best partial run with further matching steps, without backtracking."""
        assert self._best is not None
        state, trail, start = self._best
        while time.monotonic() < self._deadline + self._grace_seconds:
            waiting = [(i, line) for i, at in enumerate(state.at) if (line := self.next_line(i, at))]
            moves = (self._matching_moves(state, i, line) for i, line in waiting)
            move = next(itertools.chain.from_iterable(moves), None)
            if move is None:
                break
            state, trail = self._apply(state, move), (trail, move)
        self.done, self._best = sum(state.at), (state, trail, start)
        if self.done == self.total:
            self.is_explained, self.gave_up = True, False

    def _attempt(self, budget: int, rng: random.Random | None) -> bool:
        """Visit at most ``budget`` states, and return whether the search reached a verdict."""
        seen: dict[_State, list[frozenset[Any]]] = {}
        nothing = (0,) * len(self.names)
        stack: list[tuple[_State, frozenset[Any], Trail, World]] = []
        for world in self.system.initial():
            start = evolve(world, memory=())  # observer state would distinguish equivalent interleavings
            stack.append((_State(start, nothing, nothing), frozenset(), None, world))
        last = self.visited + budget
        while stack:
            state, sleep_set, trail, start = stack.pop()
            before = seen.setdefault(state, [])
            if any(earlier <= sleep_set for earlier in before):
                continue
            before.append(sleep_set)
            self.visited += 1
            if sum(state.at) > self.done:
                self.done, self._best = sum(state.at), (state, trail, start)
            if self.done == self.total:
                self.is_explained = True
                return True
            if self.visited >= last or time.monotonic() > self._deadline:
                return False
            following = []
            moves = self._moves(state, drains=rng is None)
            for move in moves if rng is None else self._shuffle(moves, rng):
                if move.key in sleep_set:
                    continue
                kept = frozenset(key for key in sleep_set if self._commute(key[0], move.node))
                following.append((self._apply(state, move), kept, (trail, move), start))
                sleep_set |= {move.key}
            stack += reversed(following)
        return True

    def _shuffle(self, moves: list[_Move], rng: random.Random) -> list[_Move]:
        """Return the moves in random order. With timestamps, only the first node's moves are shuffled."""
        if not moves:
            return []
        first = [move for move in moves if move.node == moves[0].node or not self._is_timed]
        others = [move for move in moves if move not in first]
        return [*rng.sample(first, len(first)), *others]

    def _commute(self, one: int, other: int) -> bool:
        """Return whether the steps of two nodes always commute."""
        return (
            one != other
            and not self._sees_crashes
            and not self._has_connections
            and not (self._is_process[one] and self._is_process[other])
            and not (self._uses_variables[one] and self._uses_variables[other])
        )

    def _apply(self, state: _State, move: _Move) -> _State:
        i, world = move.node, move.steps[-1][1] if move.steps else state.world
        if move.explains:
            lost = state.lost if self._anywhere else replace_at(state.lost, i, 0)
            return _State(world, replace_at(state.at, i, state.at[i] + 1), lost)
        is_own = bool(move.steps[0][0].handler)
        return _State(world, state.at, replace_at(state.lost, i, state.lost[i] + is_own))

    def next_line(self, i: int, at: int) -> Line | None:
        """Return a line of a node; None after the last one."""
        return self.logs[i][at] if at < len(self.logs[i]) else None

    def _moves(self, state: _State, *, drains: bool) -> list[_Move]:
        """Return the moves that must be explored, the most likely first.

        With ``drains``, a persistent set is preceded by the matching moves of the nodes that have a backlog.
        """
        found: list[_Move] = []
        waiting = [(i, line) for i, at in enumerate(state.at) if (line := self.next_line(i, at))]
        for i, line in sorted(waiting, key=lambda one: self._priority(state, *one)):
            moves = list(self._matching_moves(state, i, line))
            may_miss_steps = self._may_miss_steps(state, i, line)
            if len(moves) > 1:
                self.vague.add((i, state.at[i]))
            if not may_miss_steps and not self._uses_variables[i]:
                if not moves and line.kinds <= LOCAL_KINDS and not self._is_process[i]:
                    return []  # not for a process, whose state an ignored reply may still change
                is_persistent = line.kinds <= LOCAL_KINDS or (
                    bool(moves) and all(move.is_identified for move in moves)
                )
                if is_persistent and not (self._is_process[i] or self._sees_crashes or self._has_connections):
                    return [
                        one for one in found if drains and one.explains and _has_backlog(state, one.node)
                    ] + moves
            found += moves
            if may_miss_steps:
                found += self._unlogged_moves(state.world, i)
            if Kind.DELIVERY in line.kinds or self._has_connections:
                found += self._loss_moves(state.world, i)
            if self._is_process[i]:
                found += self._ignored_calls(state.world, i)
        if self._anywhere and sum(state.lost) < self.lost:
            for i, at in enumerate(state.at):
                if self.next_line(i, at) is None:
                    found += self._unlogged_moves(state.world, i)
        found.sort(key=lambda move: not move.explains)
        return found

    def _priority(self, state: _State, i: int, line: Line) -> tuple[bool, float, float]:
        """Return the smallest value for the node that should move next.

        Each state holds all messages in flight, so a sender that ran far ahead would make the search quadratic.
        """
        progress = (state.at[i] - state.at[i] % MAX_BACKLOG) / len(self.logs[i])
        return not _has_backlog(state, i), line.when, progress

    def _may_miss_steps(self, state: _State, i: int, line: Line) -> bool:
        """Return whether steps may be missing from a node's log before a line."""
        if self._anywhere:
            return not self._at_end and sum(state.lost) < self.lost
        return line.is_crash and state.lost[i] < self.lost

    def _matching_moves(self, state: _State, i: int, line: Line) -> Iterator[_Move]:
        """Yield the moves of a node that match its next line."""
        world, name, at = state.world, self.names[i], state.at[i]
        if line.is_crash:
            if line.kinds == {Kind.CRASH} and not world.is_up(name):
                # The line records the crash that interrupted the previous step. Two crash lines in a row never match.
                if at == 0 or self.logs[i][at - 1].kinds != {Kind.CRASH}:
                    yield _Move(i, ())
                return
            yield from self._crash_moves(world, i, line)
            return
        later = self.next_line(i, at + 1)
        crashes = later is not None and later.is_crash
        delivered = set()
        for outcome in self.system.outcomes_of(world, name):
            delivered.add(outcome.action.envelope)
            if line.mismatch(outcome.action, view(outcome.state, outcome.action.worker)):
                continue
            for action, after in self.system.taken(world, outcome):
                # A crash after the state was written is covered by the restart line's own move.
                if not action.crashed or (crashes and not action.wrote):
                    yield _Move(i, ((action, after),), is_identified=line.identifies(action))
        # If messages stay in flight after delivery, ignoring one changes nothing and is not a step of the system.
        for envelope in (
            world.mailboxes[i].deliverable() if Kind.DELIVERY in line.kinds and world.is_up(name) else ()
        ):
            ignored = Action(Kind.DELIVERY, node=name, envelope=envelope)
            is_step = envelope in delivered or not self.system.is_kept(envelope)
            if not is_step and not line.mismatch(ignored, world[name]):
                yield _Move(i, (), is_identified=line.identifies(ignored))
                break

    def _crash_moves(self, world: World, i: int, line: Line) -> Iterator[_Move]:
        name = self.names[i]
        steps: tuple[Step, ...] = ()
        if world.is_up(name):
            if not self._can_crash[i]:
                return
            steps = (self.system.crash(world, name),)
            world = steps[-1][1]
        if line.kinds == {Kind.CRASH}:
            yield _Move(i, steps)
            return
        for action, after in self.system.restarts(world, name):
            if not action.crashed and not line.mismatch(action, after[name]):
                yield _Move(i, (*steps, (action, after)))

    def _unlogged_moves(self, world: World, i: int) -> Iterator[_Move]:
        """Yield the steps of a node that its log may lack."""
        for outcome in self.system.outcomes_of(world, self.names[i]):
            for action, after in self.system.taken(world, outcome):
                if action.handler and (not action.crashed or not action.wrote):
                    yield _Move(i, ((action, after),), explains=False)

    def _ignored_calls(self, world: World, i: int) -> Iterator[_Move]:
        """Yield deliveries of calls and replies that a process ignores. They end the call but are never logged."""
        for outcome in self.system.outcomes_of(world, self.names[i]):
            action = outcome.action
            if action.envelope and action.envelope.call and not action.handler:
                yield _Move(i, (next(self.system.taken(world, outcome)),), explains=False)

    def _loss_moves(self, world: World, i: int) -> Iterator[_Move]:
        """Yield the message losses on ordered links that let a node receive later messages."""
        for sender, link in world.mailboxes[i].by_sender():
            if self.system.network_between(sender, self.names[i]).is_ordered:
                for envelope in (
                    link.messages.content() if self._has_connections else link.messages.deliverable()
                ):
                    for step in self.system.losses(world, envelope):
                        yield _Move(i, (step,), explains=False)

    # Results

    def path(self) -> tuple[System, list[tuple[Any, World]]]:
        """Return the run that explains the most lines, and a system with exactly that run's fault budget.

        The run is a list of ``(action, resulting state)``, starting with ``(None, initial state)``.
        """
        assert self._best is not None
        state, trail, start = self._best
        moves = []
        while trail is not None:
            trail, move = trail
            moves.append(move)
        unused, system = state.world.left, self.system
        crashes = FAULT_KINDS.index("crashes")
        can_crash = start.left[crashes] > unused[crashes]

        def with_exact_budget(world: World) -> World:
            left = tuple(had - more for had, more in zip(world.left, unused, strict=True))
            return evolve(world, left=left, start=world.start if can_crash else 0)

        run: list[tuple[Any, World]] = [(None, with_exact_budget(start))]
        for action, world in (step for move in reversed(moves) for step in move.steps):
            adjusted = evolve(with_exact_budget(world), memory=run[-1][1].memory)
            run.append(system.with_observation(run[-1][1], action, adjusted, action.node))
        budgets: Any = dict(zip(FAULT_KINDS, run[0][1].left, strict=True)) | {"heals": None}
        return system.replace(faults=Faults(**budgets)), run

    def unlogged(self) -> list[Action]:
        """Return the handler steps in the best run that have no log line."""
        trail = self._best[1] if self._best else None
        found = []
        while trail is not None:
            trail, move = trail
            found += [action for action, _ in move.steps if action.handler and not move.explains]
        return found[::-1]

    def uninterpreted(self) -> list[Line]:
        """Return the lines that match their steps in the best run only leniently, with the values concerned."""
        assert self._best is not None
        state, trail, _ = self._best
        at, found = list(state.at), []
        while trail is not None:
            trail, move = trail
            at[move.node] -= move.explains
            if move.explains and (line := self.logs[move.node][at[move.node]]).uninterpreted:
                if move.steps and not move.steps[-1][0].crashed:
                    action, world = move.steps[-1]
                    line = evolve(line)  # without the values that other steps left uninterpreted
                    line.mismatch(action, view(world[line.node], action.worker))
                found += [line] if line.uninterpreted else []
        return found[::-1]

    def obstacle(self) -> Obstacle | None:
        """Return the line at which the longest explanation ends; None if there is none.

        If a stuck node is waiting for a message from another stuck node, the sender's line is reported.
        """
        assert self._best is not None
        state = self._best[0]
        stuck = {}
        for i, at in enumerate(state.at):
            line = self.next_line(i, at)
            if line is not None:
                steps = self._alternatives(state.world, i, line)
                stuck[self.names[i]] = Obstacle(line, state.world[self.names[i]], tuple(steps))
        if not stuck:
            return None
        in_order = sorted(stuck.values(), key=lambda one: (one.is_waiting, one.line.when))
        found, seen = in_order[0], set[NodeId]()
        while found.is_waiting and found.line.sender in stuck.keys() - seen:
            seen.add(found.line.node)
            found = stuck[found.line.sender]
        return found

    def _alternatives(self, world: World, i: int, line: Line) -> Iterator[tuple[Action, str]]:
        """Yield the enabled steps of a node, each with the reason why it does not match the line."""
        if line.is_crash:
            steps: Iterator[tuple[Action, Node]] = (
                (move.steps[-1][0], move.steps[-1][1][self.names[i]])
                for move in self._crash_moves(
                    world, i, evolve(line, state={}, label="", sends=(), handlers=None)
                )
                if move.steps
            )
        else:
            steps = ((one.action, one.state) for one in self.system.outcomes_of(world, self.names[i]))
        for action, after in steps:
            if action.kind is not Kind.SUSPICION or Kind.SUSPICION in line.kinds:
                yield action, line.mismatch(action, after)


@frozen
class Obstacle:
    """A log line that no step of the model matches."""

    line: Line
    state: Node
    """The node's state before that line."""
    ways: tuple[tuple[Action, str], ...]
    """The node's enabled steps, each with the reason why it does not match."""

    @property
    def is_waiting(self) -> bool:
        """Whether the line records the receipt of a message that is not in flight."""
        return Kind.DELIVERY in self.line.kinds and not any(
            self.line.has_input_of(action) for action, _ in self.ways
        )
