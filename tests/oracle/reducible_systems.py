"""Seeded random protocols for the reduced search, and its comparison with the reference semantics.

The nodes count votes, ignore old messages, resend, defer and forget, so that every reduction has something to do. What
a node does in a situation is drawn from a generator seeded with that situation, so nodes of one role are symmetric.

The comparison is of the sets of reachable node states: the nodes, whether they are up, and the observers. If these are
equal, so is the verdict on every promise about them.
"""

import random
from collections import Counter
from functools import cache

import attrs
from attrs import frozen

from everyway import (
    LATER,
    Envelope,
    Faults,
    Limits,
    Message,
    Network,
    Node,
    Observer,
    Outcome,
    Protocol,
    System,
    Timeouts,
    always,
    at_most,
    choice,
    durable,
    every_step,
    never,
    on,
    restart,
    suspect,
    timeout,
    volatile,
)
from everyway.counterexamples.replay import replayed
from everyway.explorer.reduction.search import ReducedSearch
from everyway.explorer.tables.search import TableSearch
from everyway.invariants.consistency import EverSeen
from everyway.language import Kind

MAX_WORK = 5_000_000
TARGETS = 3
"""How many reachable node states must be found as violations, with runs that can be replayed."""


class Note(Message):
    value: int


class Urgent(Note):
    pass


@cache
def rule(seed, role, trigger, *situation):
    """Return what a node does: LATER, or steps as (changes, targets, value, whether it sends first)."""
    style, draw = random.Random(seed), random.Random(repr((seed, role, trigger, situation)))
    acts, sends = style.uniform(0.5, 0.95), style.uniform(0.3, 0.8)
    keeps_state = style.choice([0, 0, 0.15, 0.3])
    if draw.random() > acts:
        return LATER if trigger == "note" and draw.random() < 0.25 else ()
    steps = []
    for _ in range(draw.choice([1, 1, 1, 2])):
        changes = draw.sample(["term", "phase", "hear", "hear", "forget"], draw.choice([1, 2]))
        if draw.random() < keeps_state:
            changes = []
        targets = ()
        if draw.random() < (sends if changes else 0.8):
            known = ["peers", "peers", "sender", "sender", "heard", "self", "all"]
            targets = tuple(draw.sample(known, draw.choice([1, 1, 2])))
        steps.append((tuple(changes), targets, draw.randrange(2), draw.random() < 0.2))
    return tuple(steps)


@frozen
class Member(Node):
    seed: int
    role: int
    peers: frozenset
    fuel: int = durable(1)
    """How many more steps may both change the state and send. It keeps most systems finite."""
    term: int = durable(0)
    phase: int = volatile(0)
    heard: frozenset = volatile(frozenset())

    def act(self, trigger, value=0, sender=None):
        found = rule(self.seed, self.role, trigger, value, self.term, self.phase, len(self.heard) > 1)
        if found is LATER:
            return LATER
        senders = frozenset([sender] if sender else [])
        updates = {
            "term": {"term": min(self.term + 1, 2)},
            "phase": {"phase": 1 - self.phase},
            "hear": {"heard": self.heard | senders},
            "forget": {"heard": frozenset()},
        }
        groups = {
            "peers": self.peers,
            "sender": senders or self.peers,
            "heard": self.heard,
            "self": frozenset([self.id]),
            "all": self.peers | {self.id},
        }
        steps = []
        for changes, targets, value, sends_first in found:
            fields = {name: new for change in changes for name, new in updates[change].items()}
            receivers = [groups[target] for target in targets if groups[target]]
            if receivers and (changes or trigger == "restart"):
                if not self.fuel:
                    continue
                fields["fuel"] = self.fuel - 1
            step = self.become(**fields)
            for kind, to in zip((Note, Urgent), receivers, strict=False):
                step = step.send(to, kind(self.term + value))
            steps.append(step.sending_first() if receivers and sends_first else step)
        return steps or None

    @on(Note)
    def note(self, message, sender):
        if message.value >= self.term or self.seed % 3 == 0:
            return self.act("note", message.value + 10 * isinstance(message, Urgent), sender)

    @choice
    def choose(self):
        if self.term == self.phase == 0:
            return self.act("choice")

    @timeout(awaiting=lambda self: self.peers - self.heard)
    def expire(self):
        if self.phase:
            return self.act("timeout")

    @restart
    def recover(self):
        return self.act("restart")


@frozen
class Detector(Member):
    @suspect
    def doubt(self, node):
        if node not in self.heard:
            return self.act("suspicion", sender=node)


@frozen
class LastPromoted(Observer):
    """Ignores most steps without reading its state. The order of the others matters."""

    node: str = ""

    def observe(self, event):
        if event.after is None or event.after.term <= event.before.term or self.node == event.node:
            return self
        return LastPromoted(event.node)


@frozen
class LastMishap(Observer):
    """Notices faults, also those of messages that their receiver would ignore."""

    kinds: frozenset = attrs.field(eq=False)
    last: str = ""

    def observe(self, event):
        kind = Kind.CRASH if event.action.crashed else event.kind
        return attrs.evolve(self, last=kind.value) if kind in self.kinds else self


def phases(event):
    return (
        [(event.node, event.after.term)] if event.after and event.after.phase and event.action.handler else []
    )


def arrivals(event):
    return [event.node] if event.kind is Kind.DELIVERY and event.message.value == 0 else []


def false_alarms(event):
    return [event.kind.value] if event.action.is_false else []


def receivers(event):
    return [envelope.to for envelope in event.action.sent if envelope.message.value == 2]


def drops(event):
    return [event.action.envelope.to] if event.kind is Kind.DROP else []


OBSERVERS = {
    "phases": EverSeen(phases),
    "arrivals": EverSeen(arrivals),
    "false alarms": EverSeen(false_alarms),
    "receivers": EverSeen(receivers),
    "drops": EverSeen(drops),
    "promoted": LastPromoted(),
    "vanished": LastMishap(frozenset([Kind.LOSS, Kind.DROP, Kind.DUPLICATION])),
    "struck": LastMishap(frozenset([Kind.CRASH, Kind.RESTART, Kind.WIPE, Kind.HEAL])),
}


@frozen
class Assembly(Protocol):
    seed: int
    roles: tuple
    fuel: int = 1
    has_detectors: bool = False
    watchers: tuple = ()
    cables: tuple = ()
    has_choice_of_start: bool = False
    has_first_messages: bool = False
    lies_about_symmetry: bool = False

    @property
    def names(self):
        return "ABC"[: len(self.roles)]

    @property
    def links(self):
        return dict(self.cables)

    def nodes(self):
        kind = Detector if self.has_detectors else Member
        for ahead in self.names if self.has_choice_of_start else [""]:
            yield {
                name: kind(
                    self.seed, role, frozenset(self.names) - {name}, self.fuel, phase=int(name == ahead)
                )
                for name, role in zip(self.names, self.roles, strict=True)
            }

    def in_flight(self):
        return [Envelope(name, name, Note(1)) for name in self.names if self.has_first_messages]

    def interchangeable(self):
        roles = dict(zip(self.names, self.roles, strict=True))
        return [[name for name in roles if roles[name] == role] for role in sorted(set(self.roles))]

    def observers(self):
        observers = {name: OBSERVERS[name] for name in self.watchers}
        return observers | {"B": EverSeen(promotions_of_b)} if self.lies_about_symmetry else observers


def promotions_of_b(event):
    return [event.after.term] if event.node == "B" else []


def random_system(seed):
    """Return the system of a seed."""
    draw = random.Random(f"system {seed}")

    def is_drawn(chance):
        return draw.random() < chance

    roles = draw.choice([(0, 0), (0, 0), (0, 1), (0, 1), (0, 0, 0), (0, 1, 1), (0, 1, 2)])
    protocol = Assembly(
        seed,
        roles,
        fuel=2 if len(roles) == 2 and is_drawn(0.6) else 1,
        has_detectors=is_drawn(0.25),
        watchers=tuple(draw.sample(sorted(OBSERVERS), draw.choice([0, 0, 0, 1, 1, 2]))),
        cables=((("A", "B"), draw.choice(list(Network))),) if is_drawn(0.2) else (),
        has_choice_of_start=is_drawn(0.15),
        has_first_messages=is_drawn(0.2),
        lies_about_symmetry=is_drawn(0.05),
    )
    timeouts = draw.choice([Timeouts.EARLY] * 4 + [Timeouts.NEVER, Timeouts.LATE])
    kinds = [
        "losses",
        "losses",
        "duplicates",
        "crashes",
        "restarts",
        "restarts",
        "wipes",
        "partitions",
        "cuts",
    ]
    kinds += ["suspicions"] * 2 * protocol.has_detectors + ["premature"] * (timeouts is Timeouts.LATE)
    struck = set(draw.sample(kinds, draw.choice([0, 1, 1, 2, 2, 3])))
    budgets = {}
    for kind in sorted(struck | ({"crashes"} if "restarts" in struck else set())):
        only = (
            [draw.choice(["A", "Urgent"] if kind in ("losses", "duplicates") else ["A"])]
            if is_drawn(0.2)
            else []
        )
        unlimited = [] if kind in ("duplicates", "wipes") else ["any"]
        budgets[kind] = at_most(draw.choice([1, 1, 2, *unlimited]), *only)
    networks = [Network.BAG] * 3 + [Network.FIFO] * 3 + [Network.SET, Network.SET, Network.CONNECTION]
    return System(protocol, Faults(**budgets), timeouts=timeouts, network=draw.choice(networks))


# The comparison.


def node_state(world):
    """Return all that the reductions preserve of a world, as plain values."""
    nodes = tuple((*attrs.astuple(node, recurse=False), world.is_up(node)) for node in world)
    observers = map(world.observer, world.roster.observers)
    return nodes, tuple(attrs.astuple(observer, recurse=False) for observer in observers)


def node_step(before, action, after):
    """Return the same for a step; None if it changes none of this."""
    step = node_state(before), action.node, node_state(after)
    return None if step[0] == step[2] else step


class Collector:
    """A promise that holds, and remembers each value that it computes."""

    def __init__(self, kind, compute):
        self._values = []
        self.promise = kind(
            lambda *arguments: self._values.append(compute(*arguments)) or True, name=compute.__name__
        )

    @property
    def values(self):
        """The first evaluation only shows what the promise reads; the search then starts over."""
        return set(self._values[1:]) - {None}


def explore_by_reference(system, max_states):
    """Return all reachable worlds and their steps between node states; None if there are too many."""
    worlds = list(dict.fromkeys(system.initial()))
    known, steps = set(worlds), set()
    for world in worlds:
        if len(worlds) > max_states:
            return None
        for action, after in system.steps(world):
            steps.add(node_step(world, action, after))
            if after not in known:
                known.add(after)
                worlds.append(after)
    return worlds, steps - {None}


def explore_on_tables(system, max_states):
    """Like ``explore_by_reference``, but faster, and without the steps."""
    search = TableSearch(system, limits=Limits(max_states=max_states), symmetry=False).run()
    return (
        ([search.world(number) for number in range(search.store.count)], None) if search.is_complete else None
    )


def compare(system, max_states, max_states_on_tables=0):
    """Assert that the reduced search agrees with the reference. Return counts that say what was compared.

    A system with more than ``max_states`` states is compared with the table engine, up to the other limit.
    """
    size = TableSearch(
        system, limits=Limits(max_states=max(max_states, max_states_on_tables)), symmetry=False
    ).run()
    if not size.is_complete:
        return Counter(["too large"])
    is_small = size.statistics.states <= max_states
    worlds, steps = explore_by_reference(system, max_states) if is_small else explore_on_tables(system, None)
    expected = set(map(node_state, worlds))

    draw = random.Random(len(worlds))
    targets = [node_state(world) for world in (worlds[-1], *draw.choices(worlds, k=TARGETS - 1))]
    avoided = [
        never(lambda world, target=target: node_state(world) == target, name=f"target {number}")
        for number, target in enumerate(targets)
    ]
    search = ReducedSearch(
        system.again(), [*avoided, always(lambda world: True, name="open")], max_work=MAX_WORK
    ).run()
    if not search.is_complete:
        return Counter([f"refused: {search.obstacle or 'too much work'}"])
    for verdict in search.verdicts()[:TARGETS]:
        is_excused = search.is_over_approximation and verdict.outcome is Outcome.UNKNOWN
        assert verdict.outcome is Outcome.VIOLATED or is_excused, f"{verdict}: {verdict.why}"
        if verdict.path is not None:
            run = [(visit.action, visit.state) for visit in verdict.path]
            replayed(system, verdict.property, run, is_violation=True)
    assert all(search.recall(worlds, [])[0]), "a reachable state is not covered"

    states, changes = Collector(always, node_state), Collector(every_step, node_step)
    promises = [states.promise] if steps is None else [states.promise, changes.promise]
    collecting = ReducedSearch(system.again(), promises, symmetry=not search.statistics.asymmetry).run()
    assert {verdict.outcome for verdict in collecting.verdicts()} == {Outcome.HOLDS}
    for collector, wanted in ((states, expected), (changes, steps or set())):
        assert wanted <= collector.values, f"{collector.promise}: {len(wanted - collector.values)} missing"
        assert wanted == collector.values or search.is_over_approximation, f"{collector.promise}: too many"
    features = {
        "compared": 1,
        "with the reference": is_small,
        "states": len(worlds),
        "reduced states": search.statistics.states,
        "with several attempts": search.attempts > 1,
        "with symmetry": bool(search.statistics.alike),
        "with a false symmetry": bool(search.statistics.asymmetry),
    }
    return Counter({name: int(count) for name, count in features.items()})
