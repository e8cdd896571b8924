"""Random designs with deadlines, and a naive explorer for them that has whole seconds, timestamps and call ids.

The explorer shares only the random rules with the model. It stores a timestamp as its distance from now, and every past
one as -1.
"""

import random
from typing import NamedTuple

from attrs import frozen

from everyway import (
    PASSED,
    Deadline,
    Message,
    Process,
    Protocol,
    choice,
    deadline,
    durable,
    on,
    timeout,
    volatile,
)

NAMES = ("A", "B")
FUEL = 3
"""How many steps of a node have an effect."""
BEGIN, TICK, NOTE, REQUEST, ANSWER = range(5)
"""The events, as positions in ``Role.rules``. The last three are also the kinds of messages."""
PAST = -1
BUDGETS = [
    {"losses": 1},
    {"pauses": 1},
    {"pauses": 1},
    {"pauses": 2},
    {"crashes": 1},
    {"partitions": 1},
    {"partitions": 1},
    {"pauses": 1, "crashes": 1},
    {"pauses": 1, "partitions": 1},
]


class Effect(NamedTuple):
    phase: int
    target: str
    value: str
    sends: tuple
    """The kind, the receiver and the timestamp of each message."""


class Rule(NamedTuple):
    phases: tuple
    test: str
    if_passed: Effect
    otherwise: Effect


class Role(NamedTuple):
    rules: tuple
    period: int
    short: int
    long: int


class Case(NamedTuple):
    roles: tuple
    delay: tuple
    budgets: dict
    lengths: dict


def random_case(seed):
    draw = random.Random(seed)

    def effect(event, other, sources):
        values = ["short", "short", "long", *sources]
        sends = [(NOTE, draw.choice(NAMES), draw.choice(values)) for _ in range(draw.choice([0, 0, 1, 1]))]
        if event == REQUEST or draw.random() < 0.5:
            kind = ANSWER if event == REQUEST else REQUEST
            sends.insert(draw.randint(0, len(sends)), (kind, other, draw.choice(values)))
        return Effect(
            draw.randrange(2), draw.choice(["disk", "ram", "cell", ""]), draw.choice(values), tuple(sends)
        )

    def rule(event, other, phases):
        sources = ["disk", "ram", "cell", *["message"] * (3 if event >= NOTE else 0)]
        return Rule(
            phases, draw.choice(sources), effect(event, other, sources), effect(event, other, sources)
        )

    def role(other):
        phases = [(0,) if other == "B" else (), draw.choice([(0,), (1,), (1,), ()]), (0, 1), (0, 1), (0, 1)]
        rules = tuple(rule(event, other, own) for event, own in enumerate(phases))
        return Role(rules, draw.randint(1, 3), draw.randint(1, 2), draw.randint(3, 4))

    low, budgets = draw.randrange(2), BUDGETS[seed % len(BUDGETS)]
    lengths = {fault: draw.randint(1, 3) for fault in ("pauses", "crashes", "partitions")}
    return Case((role("B"), role("A")), (low, low + draw.randrange(2)), budgets, lengths)


def react(node, event, rule, read, has_passed):
    """Return the changed fields, the value for the shared cell and the sends; None if the rule is off."""
    if node.phase not in rule.phases or not node.fuel:
        return None
    is_late = has_passed(read(rule.test))
    effect = rule.if_passed if is_late else rule.otherwise
    fields = {"phase": effect.phase, "fuel": node.fuel - 1, "seen": (*node.seen, (event, is_late))}
    if effect.target in ("disk", "ram"):
        fields[effect.target] = read(effect.value)
    sends = [(kind, to, read(value)) for kind, to, value in effect.sends if node.fuel > 1 or kind == ANSWER]
    return fields, read(effect.value) if effect.target == "cell" else None, sends


# The model.


class Note(Message):
    stamp: Deadline


class Request(Message):
    stamp: Deadline


class Answer(Message):
    stamp: Deadline


@frozen
class Peer(Process):
    workers = 1
    part: Role
    short = deadline(lambda node: f"{node.part.short}s")
    long = deadline(lambda node: f"{node.part.long}s")
    phase: int = durable(0)
    fuel: int = durable(FUEL)
    seen: tuple = durable(())
    disk: Deadline = durable(PASSED)
    ram: Deadline = volatile(PASSED)

    def run(self, event, now, message=None):
        def read(name):
            value = now.row if name == "cell" else message if name == "message" else getattr(self, name)
            return value() if callable(value) else value

        if (found := react(self, event, self.part.rules[event], read, lambda one: one.has_passed)) is None:
            return None
        fields, cell, sends = found
        if cell is not None:
            now.row = cell
        step = self.become(**fields)
        for kind, to, stamp in sends:
            if kind == ANSWER:
                step = step.answer(Answer(stamp))
            else:
                step = step.call(to, Request(stamp)) if kind == REQUEST else step.send(to, Note(stamp))
        return step

    @choice
    def begin(self, now):
        return None if self.seen else self.run(BEGIN, now)

    @timeout(after=lambda node: f"{node.part.period}s", awaiting="id")
    def tick(self, now):
        return self.run(TICK, now)

    @on(Note)
    def hear(self, note, now):
        return self.run(NOTE, now, note.stamp)

    @on(Request)
    def serve(self, request, now):
        return self.run(REQUEST, now, request.stamp)

    @on(Answer)
    def learn(self, answer, now):
        return self.run(ANSWER, now, answer.stamp)


@frozen
class Design(Protocol):
    roles: tuple

    def variables(self):
        return {"row": PASSED}

    def nodes(self):
        return dict(zip(NAMES, map(Peer, self.roles), strict=True))


# The naive explorer.


class Packet(NamedTuple):
    kind: int
    sender: int
    to: int
    call: int
    """The id of its call; 0 for a note."""
    stamp: int
    age: int = 0


class Local(NamedTuple):
    """``timer``, ``down`` and ``paused`` are ages, and None while they do not run."""

    phase: int = 0
    fuel: int = FUEL
    seen: tuple = ()
    disk: int = PAST
    ram: int = PAST
    call: int = 0
    """The id of the call whose answer it awaits."""
    timer: int | None = None
    down: int | None = None
    paused: int | None = None
    held: tuple = ()
    unfinished: tuple = ()
    """The event and the packet of a step that has found its deadline running, and then paused."""


class State(NamedTuple):
    nodes: tuple = (Local(), Local())
    cell: int = PAST
    flight: tuple = ()
    split: int | None = None
    """The age of the partition."""
    pauses: int = 0
    crashes: int = 0
    losses: int = 0
    partitions: int = 0


class NaiveExplorer:
    """Explores a case. ``at_tie`` lists the answers that ``has_passed`` may give when ``now == t``."""

    def __init__(self, case, at_tie):
        self._case, self._at_tie = case, at_tie

    def histories(self, max_states):
        """Return the reachable pairs of histories; None if there are more than ``max_states`` states."""
        first = self._with_node(self._with_node(State(**self._case.budgets), 0), 1)
        known, waiting = {first}, [first]
        while waiting:
            if len(known) > max_states:
                return None
            new = set(self._successors(waiting.pop())) - known
            known |= new
            waiting += new
        return {tuple(node.seen for node in state.nodes) for state in known}

    def _with_node(self, state, i, **fields):
        node = state.nodes[i]._replace(**fields)
        is_on = node.down is None and node.fuel and node.phase in self._case.roles[i].rules[TICK].phases
        node = node._replace(timer=(node.timer or 0) if is_on else None)
        return state._replace(nodes=(*state.nodes[:i], node, *state.nodes[i + 1 :]))

    def _crashed(self, state, i):
        spent = state._replace(crashes=state.crashes - 1)
        return self._with_node(spent, i, ram=PAST, call=0, down=0, paused=None, held=(), unfinished=())

    def _sending(self, state, i, packets):
        """Yield the state after some sends, and those in which a crash or a pause comes after any number of them."""
        for count in range(len(packets) + 1):
            after = state._replace(flight=tuple(sorted([*state.flight, *packets[:count]])))
            for packet in packets[:count]:
                after = self._with_node(after, i, call=packet.call) if packet.kind == REQUEST else after
            if count == len(packets):
                yield after
            if state.crashes:
                yield self._crashed(after, i)
            if state.pauses:
                yield self._with_node(
                    after._replace(pauses=state.pauses - 1), i, paused=0, held=packets[count:]
                )

    def _handled(self, state, i, event, packet=None, *, has_tested=False):
        node, role = state.nodes[i], self._case.roles[i]
        values = {
            "disk": node.disk,
            "ram": node.ram,
            "cell": state.cell,
            "short": role.short,
            "long": role.long,
        }
        values["message"] = packet and packet.stamp
        ids = {NOTE: 0, REQUEST: node.fuel, ANSWER: packet and packet.call}
        for answer in self._at_tie:
            rule, names = role.rules[event], []

            def read(name, names=names):
                names.append(name)
                return values[name]

            found = react(
                node, event, rule, read, lambda t, tie=answer: not has_tested and (tie if t == 0 else t < 0)
            )
            if found is not None:
                fields, cell, sends = found
                is_in_time = rule.test != "cell" and not fields["seen"][-1][1]
                if state.pauses and is_in_time and (cell is not None or "cell" in names):
                    spent = state._replace(pauses=state.pauses - 1)
                    yield self._with_node(spent, i, paused=0, unfinished=(event, packet))
                after = state if cell is None else state._replace(cell=cell)
                after = self._with_node(after, i, timer=0 if event == TICK else node.timer, **fields)
                packets = (Packet(kind, i, NAMES.index(to), ids[kind], stamp) for kind, to, stamp in sends)
                yield from self._sending(after, i, tuple(packets))
            elif packet is not None:
                yield state

    def _successors(self, state):
        for i in range(len(NAMES)):
            yield from self._steps_of_node(state, i)
        for at, packet in enumerate(state.flight):
            rest = state._replace(flight=state.flight[:at] + state.flight[at + 1 :])
            if state.losses:
                yield rest._replace(losses=state.losses - 1)
            if state.split is not None and packet.sender != packet.to:
                yield rest
            if not self._is_blocked(state, packet) and packet.age >= self._case.delay[0]:
                yield from self._arrival(rest, packet)
        if state.split is not None:
            yield state._replace(split=None)
        elif state.partitions:
            yield state._replace(split=0, partitions=state.partitions - 1)
        if not self._is_urgent(state):
            yield self._a_second_later(state)

    def _steps_of_node(self, state, i):
        node = state.nodes[i]
        if node.down is not None:
            yield self._with_node(state, i, down=None)
        elif node.unfinished:
            resumed = self._with_node(state, i, paused=None, unfinished=())
            yield from self._handled(resumed, i, *node.unfinished, has_tested=True)
        elif node.paused is not None:
            yield from self._sending(self._with_node(state, i, paused=None, held=()), i, node.held)
        else:
            yield from self._sending(state, i, ())
            if not node.seen:
                yield from self._handled(state, i, BEGIN)
            if node.timer == self._case.roles[i].period:
                yield from self._handled(state, i, TICK)

    def _arrival(self, state, packet):
        node = state.nodes[packet.to]
        if node.down is not None or (packet.kind == ANSWER and packet.call != node.call):
            yield state
        else:
            closed = self._with_node(state, packet.to, call=0) if packet.kind == ANSWER else state
            yield from self._handled(closed, packet.to, packet.kind, packet)

    def _is_blocked(self, state, packet):
        node = state.nodes[packet.to]
        is_cut_off = state.split is not None and packet.sender != packet.to
        return is_cut_off or node.paused is not None or (packet.kind == REQUEST and bool(node.call))

    def _is_urgent(self, state):
        lengths = self._case.lengths
        for node, role in zip(state.nodes, self._case.roles, strict=True):
            is_due = node.paused is None and node.timer == role.period
            if is_due or node.down == lengths["crashes"] or node.paused == lengths["pauses"]:
                return True
        overdue = (packet for packet in state.flight if packet.age == self._case.delay[1])
        return state.split == lengths["partitions"] or not all(
            self._is_blocked(state, one) for one in overdue
        )

    def _a_second_later(self, state):
        def nearer(stamp):
            return max(stamp - 1, PAST)

        def older(age, most=99):
            return None if age is None else min(age + 1, most)

        def waiting(event, packet):
            return event, packet and packet._replace(stamp=nearer(packet.stamp))

        nodes = tuple(
            node._replace(
                unfinished=node.unfinished and waiting(*node.unfinished),
                disk=nearer(node.disk),
                ram=nearer(node.ram),
                timer=older(node.timer, role.period),
                down=older(node.down),
                paused=older(node.paused),
                held=tuple(packet._replace(stamp=nearer(packet.stamp)) for packet in node.held),
            )
            for node, role in zip(state.nodes, self._case.roles, strict=True)
        )
        most = self._case.delay[1]
        flight = sorted(
            one._replace(stamp=nearer(one.stamp), age=older(one.age, most)) for one in state.flight
        )
        return state._replace(
            nodes=nodes, cell=nearer(state.cell), flight=tuple(flight), split=older(state.split)
        )
