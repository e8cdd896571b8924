"""LogSearch: a run of a system that explains recorded logs, if there is one.

Each node's log is in its own order, and nothing is known of clocks. So a run explains the logs if each node takes the
steps that its lines tell of, in their order, whatever the others do in between. A line may tell little, and fit several
steps. The search is depth-first and complete, and asks a node only about its own next line:

- What one node does takes no step from another. So where a line fits in some ways, and no message that may still come
  adds another, these are tried alone (persistent sets). Of steps that do not affect each other, one order is tried
  (sleep sets; both: Godefroid, "Partial-order methods for the verification of concurrent systems", 1996).
- Where a line tells of something that only the node's own state allows, and that does not, nothing can help.

Both need that steps of different nodes commute. Those of processes, which hang up on each other, of nodes that share
variables, and of those that only suspect whoever is down do not always, so there all orders are tried; likewise where
a connection may break off, which loses whatever was sent until then.
"""

from __future__ import annotations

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
from everyway.language.naming import enumerated, shown, spaced
from everyway.language.plain import agrees, alike, plain_fields

LOCAL_KINDS = frozenset({Kind.TIMEOUT, Kind.CHOICE, Kind.RESTART, Kind.CRASH})
"""The kinds of steps that depend on nothing but the node's own state."""
STEPS = frozenset({Kind.DELIVERY, Kind.TIMEOUT, Kind.CHOICE, Kind.SUSPICION})
Step = tuple[Action, World]


@frozen(eq=False)
class Line:
    """What a line of a log tells of one step of a node; whatever is None or empty it does not tell."""

    node: NodeId
    kinds: frozenset[Kind] = STEPS
    handlers: frozenset[str] | None = None
    messages: tuple[type, ...] | None = None
    """The classes that the message that was received may be of."""
    content: Mapping[str, Any] = field(factory=dict)
    """Fields of that message, in plain values."""
    sender: NodeId | None = None
    about: NodeId | None = None
    """The node that is suspected, or whose answer did not come."""
    sends: tuple[tuple[NodeId | None, Any], ...] = ()
    """Messages that were sent in this step, each with its receiver."""
    state: Mapping[str, Any] | str = field(factory=dict)
    """Fields of the node after the step, in plain values; or the word that stands for it in diagrams."""
    when: float = 0.0
    """The time of its clock. Clocks differ, so it only says what to try first."""
    place: str = ""
    """The file and the line."""
    text: str = ""
    _judged: dict[int, tuple[Node, str]] = field(factory=dict, init=False, repr=False)
    """What speaks against each state of the node, which is kept so that its id stays its own."""

    @property
    def is_crash(self) -> bool:
        """Whether it tells of a crash, or of the restart after one."""
        return self.kinds <= {Kind.RESTART, Kind.CRASH}

    def has_input_of(self, action: Action) -> bool:
        """Return whether it tells of the same input as a step, whatever came of it."""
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
                envelope is not None and agrees(told, getattr(envelope.message, name, _MISSING))
                for name, told in self.content.items()
            )
        )

    def mismatch(self, action: Action, after: Node) -> str:
        """Return what speaks against a step of the node, in words; nothing if the line may tell of it."""
        if not self.has_input_of(action):
            return "the line has a different input"
        if self.handlers is not None and action.handler not in self.handlers:
            return f"the line names {enumerated(sorted(map(spaced, self.handlers)))}"
        left = list(action.sent)
        for to, told in self.sends:
            found = next((one for one in left if to in (None, one.to) and agrees(told, one.message)), None)
            if found is None:
                return f"it sends {enumerated([f'{one.message} to {one.to}' for one in action.sent]) or 'nothing'}"
            left.remove(found)
        if id(after) not in self._judged:
            self._judged[id(after)] = after, self._state_mismatch(after)
        return self._judged[id(after)][1]

    def _state_mismatch(self, after: Node) -> str:
        if isinstance(self.state, str):
            return "" if alike(self.state, str(after)) else f"it is {after} then, not {self.state}"
        for name, told in self.state.items():
            value = getattr(after, name, _MISSING)
            if not agrees(told, value):
                return f"{name} is {shown(value)} then, not {told}"
        return ""

    def identifies(self, action: Action) -> bool:
        """Return whether it tells all of a message, so that no other message can be meant."""
        if action.envelope is None or self.sender is None or self.messages is None:
            return False
        message = action.envelope.message
        return attrs.has(type(message)) and len(self.messages) == 1 and plain_fields(message) == self.content


_MISSING = object()


@frozen(cache_hash=True)
class _State:
    """How far an explanation has come."""

    world: World
    at: tuple[int, ...]
    """For each node how many of its lines are explained."""
    lost: tuple[int, ...]
    """For each node how many steps it took since then of which no line tells."""


@frozen(eq=False)
class _Move:
    """One way to go on, for one node."""

    node: int
    steps: tuple[Step, ...]
    explains: bool = True
    """Whether it explains the node's next line."""
    is_identified: bool = False

    @property
    def key(self) -> tuple[Any, ...]:
        return self.node, self.explains, *(action for action, _ in self.steps)


Trail = tuple[Any, "_Move"] | None


class LogSearch:
    """One search for a run that explains logs.

    Args:
        protocol: the protocol.
        logs: the lines of each node, in its order.
        network: the kind of network; by default the protocol's.
        lost: how many steps may be missing from a node's log right before each crash.
        anywhere: whether as many may be missing from all logs together, wherever that is.
        at_end: like ``anywhere``, but steps may only be missing after a node's last line.
        max_states: when to give up.
        max_seconds: likewise.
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
        most = 1 + sum(map(len, logs.values()))
        crashes = sum(line.is_crash for lines in logs.values() for line in lines)
        budgets: Any = {"losses": most, "crashes": crashes, "restarts": crashes, "suspicions": most}
        never = protocol.timeouts in (Timeouts.NEVER, Timeouts.NEVER.value)
        self.system = System(
            protocol, Faults(**budgets), timeouts="never" if never else "early", network=network
        )
        self.system.allows_resending = True  # a node that says something again is heard again
        self.names = self.system.roster.names
        self.logs = [tuple(logs.get(name, ())) for name in self.names]
        self.total = sum(map(len, self.logs))
        self._is_timed = any(line.when for lines in self.logs for line in lines)
        self._anywhere, self._grace_seconds = anywhere or at_end, grace_seconds
        self._at_end = at_end
        self.lost, self._max_states, self._deadline = lost, max_states, time.monotonic() + max_seconds
        kinds = [type(self.system.start[name]) for name in self.names]
        self._can_fail = [kind.can_fail for kind in kinds]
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
        """The lines that fitted several messages or steps, by node and number."""
        self.done = -1
        self._best: tuple[_State, Trail, World] | None = None

    def run(self) -> LogSearch:
        """Search, until all lines are explained, nothing is left to try, or a limit is reached.

        A wrong guess early on can lead astray for very long. So the search soon begins anew with other guesses, and has
        longer each time (Gomes, Selman and Kautz, "Boosting combinatorial search through randomization", 1998).
        """
        rng, most = None, self.total + 100
        while not self._attempt(most, rng):
            if self.visited >= self._max_states or time.monotonic() > self._deadline:
                self.gave_up = True
                break
            rng, most = rng or random.Random(0), int(most * 1.2)
        if not self.is_explained:
            self._extend_greedily()
        return self

    def _extend_greedily(self) -> None:
        """Explain what can still be explained behind the line at which the search gave up."""
        assert self._best is not None
        place, trail, start = self._best
        while time.monotonic() < self._deadline + self._grace_seconds:
            waiting = [(i, line) for i, at in enumerate(place.at) if (line := self.next_line(i, at))]
            moves = (self._matching_moves(place, i, line) for i, line in waiting)
            move = next(itertools.chain.from_iterable(moves), None)
            if move is None:
                break
            place, trail = self._after(place, move), (trail, move)
        self.done, self._best = sum(place.at), (place, trail, start)
        if self.done == self.total:
            self.is_explained, self.gave_up = True, False

    def _attempt(self, most: int, rng: random.Random | None) -> bool:
        """Search so many places; return whether it is decided whether there is an explanation."""
        seen: dict[_State, list[frozenset[Any]]] = {}
        nothing = (0,) * len(self.names)
        stack: list[tuple[_State, frozenset[Any], Trail, World]] = []
        for world in self.system.initial():
            start = evolve(world, memory=())  # observers only watch, but would tell orders apart
            stack.append((_State(start, nothing, nothing), frozenset(), None, world))
        last = self.visited + most
        while stack:
            place, asleep, trail, start = stack.pop()
            before = seen.setdefault(place, [])
            if any(slept <= asleep for slept in before):
                continue
            before.append(asleep)
            self.visited += 1
            if sum(place.at) > self.done:
                self.done, self._best = sum(place.at), (place, trail, start)
            if self.done == self.total:
                self.is_explained = True
                return True
            if self.visited >= last or time.monotonic() > self._deadline:
                return False
            following = []
            moves = self._moves(place)
            for move in moves if rng is None else self._shuffled(moves, rng):
                if move.key in asleep:
                    continue
                kept = frozenset(key for key in asleep if self._commute(key[0], move.node))
                following.append((self._after(place, move), kept, (trail, move), start))
                asleep |= {move.key}
            stack += reversed(following)
        return True

    def _shuffled(self, moves: list[_Move], rng: random.Random) -> list[_Move]:
        """Return the ways to go on in another order; where lines tell the time, the nodes keep theirs."""
        if not moves:
            return []
        first = [move for move in moves if move.node == moves[0].node or not self._is_timed]
        others = [move for move in moves if move not in first]
        return [*rng.sample(first, len(first)), *others]

    def _commute(self, one: int, other: int) -> bool:
        """Return whether it never matters which of two nodes takes its step first."""
        return (
            one != other
            and not self._sees_crashes
            and not self._has_connections
            and not (self._is_process[one] and self._is_process[other])
            and not (self._uses_variables[one] and self._uses_variables[other])
        )

    def _after(self, place: _State, move: _Move) -> _State:
        i, world = move.node, move.steps[-1][1] if move.steps else place.world
        if move.explains:
            lost = place.lost if self._anywhere else _replaced(place.lost, i, 0)
            return _State(world, _replaced(place.at, i, place.at[i] + 1), lost)
        is_own = bool(move.steps[0][0].handler)
        return _State(world, place.at, _replaced(place.lost, i, place.lost[i] + is_own))

    def next_line(self, i: int, at: int) -> Line | None:
        """Return a line of a node; None after the last one."""
        return self.logs[i][at] if at < len(self.logs[i]) else None

    def _moves(self, place: _State) -> list[_Move]:
        """Return the ways to go on that must be tried, the most likely first."""
        found: list[_Move] = []
        waiting = [(line.when, i, line) for i, at in enumerate(place.at) if (line := self.next_line(i, at))]
        for _, i, line in sorted(waiting, key=lambda one: one[:2]):
            moves = list(self._matching_moves(place, i, line))
            may_miss_steps = self._may_miss_steps(place, i, line)
            if len(moves) > 1:
                self.vague.add((i, place.at[i]))
            if not may_miss_steps and not self._uses_variables[i]:
                if not moves and line.kinds <= LOCAL_KINDS and not self._is_process[i]:
                    return []  # of a process an answer that it ignores may still change the state
                is_settled = line.kinds <= LOCAL_KINDS or (
                    bool(moves) and all(move.is_identified for move in moves)
                )
                if is_settled and not (self._is_process[i] or self._sees_crashes or self._has_connections):
                    return moves
            found += moves
            if may_miss_steps:
                found += self._unlogged_moves(place.world, i)
            if Kind.DELIVERY in line.kinds or self._has_connections:
                found += self._loss_moves(place.world, i)
            if self._is_process[i]:
                found += self._ignored_calls(place.world, i)
        if self._anywhere and sum(place.lost) < self.lost:
            for i, at in enumerate(place.at):
                if self.next_line(i, at) is None:
                    found += self._unlogged_moves(place.world, i)
        found.sort(key=lambda move: not move.explains)
        return found

    def _may_miss_steps(self, place: _State, i: int, line: Line) -> bool:
        """Return whether steps may be missing from a node's log before a line."""
        if self._anywhere:
            return not self._at_end and sum(place.lost) < self.lost
        return line.is_crash and place.lost[i] < self.lost

    def _matching_moves(self, place: _State, i: int, line: Line) -> Iterator[_Move]:
        """Yield the steps of a node that its next line may tell of."""
        world, name, at = place.world, self.names[i], place.at[i]
        if line.is_crash:
            if line.kinds == {Kind.CRASH} and not world.is_up(name):
                # A crash cut the step before it short, and this line tells of that one; but nobody crashes twice.
                if at == 0 or self.logs[i][at - 1].kinds != {Kind.CRASH}:
                    yield _Move(i, ())
                return
            yield from self._crash_moves(world, i, line)
            return
        later = self.next_line(i, at + 1)
        crashes = later is not None and later.is_crash
        heard = set()
        for outcome in self.system.outcomes_of(world, name):
            heard.add(outcome.action.envelope)
            if line.mismatch(outcome.action, outcome.state):
                continue
            for action, after in self.system.taken(world, outcome):
                # A crash that struck after the state was written is the restart's.
                if not action.crashed or (crashes and not action.wrote):
                    yield _Move(i, ((action, after),), is_identified=line.identifies(action))
        # Where messages stay on their way, one that is ignored changes nothing, and is no step of the system.
        for envelope in (
            world.mailboxes[i].deliverable() if Kind.DELIVERY in line.kinds and world.is_up(name) else ()
        ):
            ignored = Action(Kind.DELIVERY, node=name, envelope=envelope)
            is_step = envelope in heard or not self.system.is_kept(envelope)
            if not is_step and not line.mismatch(ignored, world[name]):
                yield _Move(i, (), is_identified=line.identifies(ignored))
                break

    def _crash_moves(self, world: World, i: int, line: Line) -> Iterator[_Move]:
        name = self.names[i]
        steps: tuple[Step, ...] = ()
        if world.is_up(name):
            if not self._can_fail[i]:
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
        """Yield the calls and answers that a process has no use for. That ends them, but nobody logs it."""
        for outcome in self.system.outcomes_of(world, self.names[i]):
            action = outcome.action
            if action.envelope and action.envelope.call and not action.handler:
                yield _Move(i, (next(self.system.taken(world, outcome)),), explains=False)

    def _loss_moves(self, world: World, i: int) -> Iterator[_Move]:
        """Yield the losses without which a node does not get what comes behind."""
        for sender, link in world.mailboxes[i].links:
            if self.system.network_between(sender, self.names[i]).is_ordered:
                for envelope in (
                    link.messages.content() if self._has_connections else link.messages.deliverable()
                ):
                    for step in self.system.losses(world, envelope):
                        yield _Move(i, (step,), explains=False)

    # What came of it.

    def path(self) -> tuple[System, list[tuple[Any, World]]]:
        """Return the run that explains the most lines, and the system with as many faults as it has.

        The run is a list of actions, each with the world after it; first None with the world at the start.
        """
        assert self._best is not None
        place, trail, start = self._best
        moves = []
        while trail is not None:
            trail, move = trail
            moves.append(move)
        spare, system = place.world.left, self.system
        crashes = FAULT_KINDS.index("crashes")
        can_crash = start.left[crashes] > spare[crashes]

        def spent(world: World) -> World:
            left = tuple(had - more for had, more in zip(world.left, spare, strict=True))
            return evolve(world, left=left, start=world.start if can_crash else 0)

        run: list[tuple[Any, World]] = [(None, spent(start))]
        for action, world in (step for move in reversed(moves) for step in move.steps):
            watched = evolve(spent(world), memory=run[-1][1].memory)
            run.append(system._observed(run[-1][1], action, watched, action.node))
        budgets: Any = dict(zip(FAULT_KINDS, run[0][1].left, strict=True)) | {"heals": None}
        exact = System(system.protocol, Faults(**budgets), timeouts=system.timeouts, network=system.network)
        exact.allows_resending = True
        return exact, run

    def unlogged(self) -> list[Action]:
        """Return the steps of nodes in that run of which no line tells."""
        trail = self._best[1] if self._best else None
        found = []
        while trail is not None:
            trail, move = trail
            found += [action for action, _ in move.steps if action.handler and not move.explains]
        return found[::-1]

    def obstacle(self) -> Obstacle | None:
        """Return the line at which the longest explanation ends; None if there is none.

        If several nodes are stuck, one may only wait for what another one should have sent.
        """
        assert self._best is not None
        place = self._best[0]
        stuck = {}
        for i, at in enumerate(place.at):
            line = self.next_line(i, at)
            if line is not None:
                steps = self._alternatives(place.world, i, line)
                stuck[self.names[i]] = Obstacle(line, place.world[self.names[i]], tuple(steps))
        if not stuck:
            return None
        in_order = sorted(stuck.values(), key=lambda one: (one.is_waiting, one.line.when))
        found, seen = in_order[0], set[NodeId]()
        while found.is_waiting and found.line.sender in stuck.keys() - seen:
            seen.add(found.line.node)
            found = stuck[found.line.sender]
        return found

    def _alternatives(self, world: World, i: int, line: Line) -> Iterator[tuple[Action, str]]:
        """Yield what a node may do instead of what a line tells, with what speaks against it."""
        if line.is_crash:
            steps: Iterator[tuple[Action, Node]] = (
                (move.steps[-1][0], move.steps[-1][1][self.names[i]])
                for move in self._crash_moves(world, i, evolve(line, state={}, sends=(), handlers=None))
                if move.steps
            )
        else:
            steps = ((one.action, one.state) for one in self.system.outcomes_of(world, self.names[i]))
        for action, after in steps:
            if action.kind is not Kind.SUSPICION or Kind.SUSPICION in line.kinds:
                yield action, line.mismatch(action, after)


@frozen
class Obstacle:
    """A line that nothing explains."""

    line: Line
    state: Node
    """The node before it, as the lines before tell it."""
    ways: tuple[tuple[Action, str], ...]
    """What the node may do there, each with what speaks against it."""

    @property
    def is_waiting(self) -> bool:
        """Whether it tells of a message that nobody has sent."""
        return Kind.DELIVERY in self.line.kinds and not any(
            self.line.has_input_of(action) for action, _ in self.ways
        )


def _replaced(numbers: tuple[int, ...], i: int, number: int) -> tuple[int, ...]:
    return (*numbers[:i], number, *numbers[i + 1 :])
