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
from everyway.counterexamples.replaying.replay import replayed
from everyway.explorer.engines.reduction.search import ReducedSearch
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants.consistency import EverSeen
from everyway.language import Kind

MAX_WORK = 5_000_000
TARGETS = 3
"""How many reachable node states must be found as violations, with runs that can be replayed."""


class Note(Message):
    value: int


class Urgent(Note):
    pass


CHANCES = {"choice": 0.5, "note": 0.7, "timeout": 0.25, "restart": 0.4, "suspicion": 0.6}
"""How often a node reacts to each trigger."""


@cache
def rule(seed, role, trigger, term, *situation):
    """Return what a node does: LATER, or steps as (change, sends, whether it sends first)."""
    style, draw = random.Random(seed), random.Random(repr((seed, role, trigger, term, situation)))
    changes = ["advance"] * 6 + ["note"] * style.choice([0, 1, 3]) + ["nothing"] * style.choice([0, 0, 2, 4])
    is_opening = trigger == "choice" and term == role == 0  # or nothing would happen
    if draw.random() > CHANCES[trigger] and not is_opening:
        return LATER if trigger == "note" and draw.random() < 0.3 else ()
    steps = []
    for _ in range(draw.choice([1] * 6 + [2])):
        change = "advance" if is_opening else draw.choice(changes)
        count = {"advance": draw.choice([0, 1, 1, 1, 2]), "note": 0, "nothing": draw.choice([1, 1, 1, 0])}[
            change
        ]
        targets = draw.choices(["peers"] * 4 + ["sender"] * 4 + ["heard", "self"], k=max(count, is_opening))
        messages = draw.sample([Note(0), Note(1), Note(2), Urgent(0)], len(targets))
        steps.append((change, tuple(zip(targets, messages, strict=True)), draw.random() < 0.2))
    return tuple(steps)


@frozen
class Member(Node):
    seed: int
    role: int
    peers: frozenset
    last_term: int
    term: int = durable(0)
    """It only grows, and every step that both changes the state and sends raises it. So most systems are finite."""
    phase: int = volatile(0)
    """The value of the last message that changed the state, which shows their order."""
    heard: frozenset = volatile(frozenset())

    def act(self, trigger, value=None, sender=None, is_urgent=False):
        found = rule(self.seed, self.role, trigger, self.term, value, is_urgent, self.phase == 1)
        if found is LATER:
            return LATER
        senders = frozenset([sender] if sender else [])
        phase = self.phase if value is None else value
        updates = {
            "advance": {"term": self.term + 1, "phase": phase},
            "note": {"heard": self.heard | senders, "phase": phase},
            "nothing": {},
        }
        groups = {
            "peers": self.peers,
            "sender": senders or self.peers,
            "heard": self.heard or self.peers,
            "self": frozenset([self.id]),
        }
        steps = []
        for change, sends, sends_first in found:
            if change != "advance" or self.term < self.last_term:
                step = self.become(**updates[change])
                for target, message in sends:
                    step = step.send(groups[target], message)
                steps.append(step.sending_first() if sends and sends_first else step)
        return steps or None

    @on(Note)
    def note(self, message, sender):
        return self.act("note", message.value, sender, isinstance(message, Urgent))

    @choice
    def choose(self):
        return self.act("choice")

    @timeout(awaiting=lambda self: self.peers - self.heard)
    def expire(self):
        return self.act("timeout")

    @restart
    def recover(self):
        return self.act("restart")


@frozen
class Detector(Member):
    @suspect
    def doubt(self, node):
        return self.act("suspicion", 2, node)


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
    last_term: int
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

    @property
    def merges_copies(self):
        return self.seed % 10 not in (1, 3, 5)

    def nodes(self):
        kind = Detector if self.has_detectors else Member
        for ahead in self.names if self.has_choice_of_start else [""]:
            yield {
                name: kind(
                    self.seed, role, frozenset(self.names) - {name}, self.last_term, phase=int(name == ahead)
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

    roles = draw.choice([(0, 0), (0, 0), (0, 1), (0, 1), (0, 1), (0, 0, 0), (0, 1, 1), (0, 1, 2)])
    protocol = Assembly(
        seed,
        roles,
        last_term=draw.choice([2, 3, 3, 4] if len(roles) == 2 else [1, 2, 2]),
        has_detectors=is_drawn(0.25),
        watchers=tuple(draw.sample(sorted(OBSERVERS), draw.choice([0, 0, 0, 1, 1, 2]))),
        cables=((("A", "B"), draw.choice(list(Network))),) if is_drawn(0.2) else (),
        has_choice_of_start=is_drawn(0.15),
        has_first_messages=is_drawn(0.2),
        lies_about_symmetry=is_drawn(0.1),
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
            [draw.choice(["A", "Urgent", "Urgent"] if kind in ("losses", "duplicates") else ["A"])]
            if is_drawn(0.2)
            else []
        )
        unlimited = [] if kind in ("duplicates", "wipes") else ["any"]
        budgets[kind] = at_most(draw.choice([1, 1, 2, *unlimited]), *only)
    networks = [Network.BAG] * 3 + [Network.FIFO] * 3 + [Network.SET, Network.CONNECTION] * 2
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


class ValidatedSearch(ReducedSearch):
    """Evaluates promises only on states that are known to be reachable, so that a collector sees no others."""

    def _look_for_real_runs(self, tables, symmetry):
        pass


def explore_by_reference(system):
    """Return all reachable worlds, and their steps between node states."""
    worlds = list(dict.fromkeys(system.initial()))
    known, steps = set(worlds), set()
    for world in worlds:
        for action, after in system.steps(world):
            steps.add(node_step(world, action, after))
            if after not in known:
                known.add(after)
                worlds.append(after)
    return worlds, steps - {None}


def explore(system, max_states, max_states_on_tables):
    """Return the worlds and steps of a system; no steps if the table engine lists them; None if it is too large."""
    limits = Limits(max_states=max(max_states, max_states_on_tables))
    search = TableSearch(system, limits=limits, symmetry=False).run()
    if not search.is_complete:
        return None
    if search.store.count <= max_states:
        return explore_by_reference(system)
    return [search.world(number) for number in range(search.store.count)], None


def search_for(system, targets):
    """Run a complete reduced search, and assert that it finds a real run to each of some node states."""
    avoided = [
        never(lambda world, target=target: node_state(world) == target, name=f"target {number}")
        for number, target in enumerate(targets)
    ]
    search = ReducedSearch(
        system.again(), [*avoided, always(lambda world: True, name="open")], max_work=MAX_WORK
    ).run()
    for verdict in search.verdicts()[: len(targets)] if search.is_complete else ():
        is_excused = search.is_over_approximation and verdict.outcome is Outcome.UNKNOWN
        assert verdict.outcome is Outcome.VIOLATED or is_excused, f"no run: {verdict}: {verdict.why}"
        if verdict.path is not None:
            run = [(visit.action, visit.state) for visit in verdict.path]
            replayed(system, verdict.property, run, is_violation=True)
    return search


def collect(search, kind, compute):
    """Return the values of a function on all that a finished search covers, by repeating the search."""
    collector = Collector(kind, compute)
    again = ValidatedSearch(
        search.system, [collector.promise], symmetry=not search.statistics.asymmetry
    ).run()
    assert again.verdicts()[0].outcome is Outcome.HOLDS, again.verdicts()[0].why
    return collector.values


def assert_same(what, expected, found, search):
    assert expected <= found, f"{len(expected - found)} {what} are missing"
    assert expected == found or search.is_over_approximation, (
        f"{len(found - expected)} {what} are not reachable"
    )


def compare(system, max_states, max_states_on_tables=0):
    """Assert that the reduced search agrees with the reference. Return counts that say what was compared.

    A system with more than ``max_states`` states is compared with the table engine, up to the other limit.
    """
    if (explored := explore(system, max_states, max_states_on_tables)) is None:
        return Counter(["too large"])
    worlds, steps = explored
    expected = set(map(node_state, worlds))
    targets = [worlds[-1], *random.Random(len(worlds)).choices(worlds, k=TARGETS - 1)]
    search = search_for(system, list(map(node_state, targets)))
    if not search.is_complete:
        return Counter(["refused"])
    assert_same("node states", expected, collect(search, always, node_state), search)
    if steps is not None:
        assert_same("steps", steps, collect(search, every_step, node_step), search)
    assert all(search.recall(worlds, [])[0]), "the audit would find a state that is not covered"
    features = {
        "compared": 1,
        "with the reference": steps is not None,
        "states": len(worlds),
        "reduced states": search.statistics.states,
        "with several attempts": search.attempts > 1,
        "with symmetry": bool(search.statistics.alike),
        "with a false symmetry": bool(search.statistics.asymmetry),
        "with any duplicates": bool(system.faults.duplicates) and compare_any_duplicates(system, worlds),
    }
    return Counter({name: int(count) for name, count in features.items()})


def compare_any_duplicates(system, worlds):
    """No other engine finishes with any number of duplicates. They must include a few, and give real runs."""
    faults = attrs.evolve(system.faults, duplicates=at_most("any", *system.faults.duplicates.only))
    unlimited = System(system.protocol, faults, timeouts=system.timeouts, network=system.network)
    search = search_for(unlimited, [])
    if not search.is_complete:
        return False
    found, expected = collect(search, always, node_state), set(map(node_state, worlds))
    assert expected <= found, "node states are missing with any duplicates"
    assert all(search.recall(worlds, [])[0]), "a state is not covered with any duplicates"
    search_for(unlimited, list(found - expected)[:TARGETS])
    return True
