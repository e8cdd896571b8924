"""The timers that a boundary keeps waiting, on random systems whose nodes count some of their steps.

No handler reads the count. So the same system without counting shows what the boundary has hidden.
"""

import math
import random
from functools import cache

import pytest
from attrs import frozen
from testkit.random_cases import CAMPAIGN

from everyway import Faults, Kind, Message, Node, Protocol, System, choice, durable, on, timeout
from everyway.explorer.control.limits import Limits
from everyway.explorer.dead_messages.search import DeadMessageSearch
from everyway.explorer.reference import Exploration
from everyway.explorer.tables.search import TableSearch
from everyway.language.action import is_fault, is_repair
from everyway.language.semantics.due_timeouts import timer_of, without_due

MAX_STATES = 400
SEEDS = [*range(16), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(16, 400))]


class Ping(Message): ...


class Pong(Message): ...


@frozen
class Peer(Node):
    target: str
    awaited: str | None
    sends_on: str
    reaction: str
    timer_runs: str
    counted: str
    count: int = durable(0)
    is_waiting: bool = durable(False)
    was_pinged: bool = durable(False)
    has_expired: bool = durable(False)

    def counting(self, event, **fields):
        return self.become(count=self.count + (self.counted == event), **fields)

    @choice
    def ping(self):
        if self.sends_on == "choice" or (self.sends_on == "expiry" and self.has_expired):
            return (
                None if self.is_waiting else self.counting("send", is_waiting=True).send(self.target, Ping())
            )

    @timeout(awaiting="target")
    def retry(self):
        if self.sends_on == "timer":
            return self.counting("send").send(self.target, Ping())

    @on(Ping)
    def react(self, message, sender):
        if self.reaction == "reply":
            return self.send(sender, Pong())
        if self.reaction == "hear":
            return self.counting("receive", was_pinged=self.timer_runs == "pinged").send(sender, Pong())

    @on(Pong)
    def settle(self):
        if self.is_waiting:
            return self.become(is_waiting=False)

    @timeout(awaiting=lambda self: self.id if self.awaited == "id" else self.awaited)
    def expire(self):
        if self.timer_runs == "pinged":
            return self.become(has_expired=True) if self.was_pinged and not self.has_expired else None
        is_running = self.timer_runs == "always" or (self.timer_runs == "waiting" and self.is_waiting)
        if is_running and not self.has_expired:
            return self.become(has_expired=True)


@frozen
class Peers(Protocol):
    seed: int
    bound: int
    counts: bool = True

    def nodes(self):
        rng, nodes = random.Random(self.seed), {}
        for name, others in {"A": "B", "B": "A", "C": "AB"}.items():
            counted = rng.choice(["send"] if name == "A" else ["send", "receive", ""])
            nodes[name] = Peer(
                target=rng.choice(others),
                awaited=rng.choice([None, "id", *others, *others]),
                sends_on=rng.choice(["choice", "timer", "expiry"] + ([] if name == "A" else [""] * 6)),
                reaction=rng.choice(["reply", "hear", "hear", "ignore"]),
                timer_runs=rng.choice(["always", "waiting", "pinged", "pinged", ""]),
                counted=counted if self.counts else "",
            )
        return nodes | {"D": nodes["C"]} if self.interchangeable() else nodes

    def interchangeable(self):
        return [["C", "D"]] if self.seed % 4 == 0 else []

    def within_boundary(self, world):
        return all(node.count <= self.bound for node in world)


def system_of(seed, bound, counts=True):
    faults = [Faults(), Faults(losses=1), Faults(crashes=1)][seed % 3]
    return System(Peers(seed, bound, counts), faults)


class Definition:
    """The rule of ``wait_graph.py``, with a search from each state."""

    def __init__(self, system, states):
        self.system, self.is_within = system, cache(system.protocol.within_boundary)
        self.states = {without_due(state) for state in states if self.is_within(state)}
        self.steps = {state: self.fault_free_steps(state) for state in self.states}
        self.timers = {state: self.running_timers(state) for state in self.states}
        self.futures = {state: self.future(state) for state in self.states}
        self.kinds_within = {
            self.kind(action)
            for state in filter(self.is_within, states)
            for action, after in self.fault_free_steps(state)
            if self.is_within(after)
        }

    def fault_free_steps(self, state):
        steps = self.system.steps(state)
        return [
            (action, without_due(after))
            for action, after in steps
            if not (is_fault(action) or is_repair(action))
        ]

    def running_timers(self, state):
        outcomes = [outcome for node in state.live() for outcome in self.system.outcomes_of(state, node.id)]
        return {
            timer_of(outcome.action): outcome.awaited or "ABCD"
            for outcome in outcomes
            if outcome.action.kind is Kind.TIMEOUT and list(self.system.taken(state, outcome))
        }

    def future(self, start):
        found, waiting = {start}, [start]
        while waiting:
            new = {after for _, after in self.steps[waiting.pop()] if self.is_within(after)} - found
            found |= new
            waiting += new
        return found

    def handler(self, action):
        return action.node.replace("D", "C"), action.handler

    def kind(self, action):
        return self.handler(action), action.envelope and action.envelope.sender.replace("D", "C")

    def exits_and_full_round(self, start):
        def likeness(action):
            return action.node, action.handler, action.envelope and action.envelope.sender

        steps = [step for state in self.futures[start] for step in self.steps[state]]
        exits = [action for action, after in steps if not self.is_within(after)]
        staying = {likeness(action) for action, after in steps if self.is_within(after)}
        required = {likeness(action) for action in exits if self.kind(action) in self.kinds_within}
        return bool(exits), required <= staying

    def fired(self, state):
        return {timer_of(action) for action, _ in self.steps[state] if action.kind is Kind.TIMEOUT}

    def ends_wait(self, state, timer, awaited, has_full_round):
        future, fired = self.futures[state], self.fired(state)
        if timer in fired or (fired and timer not in self.timers[state]):
            return True
        for action, _ in self.steps[state]:
            is_awaited = action.node == timer.node and action.envelope and action.envelope.sender in awaited
            if is_awaited and (
                action.is_sign_of_life or (action.is_mere_reply and any(map(self.fired, future)))
            ):
                return True
        return has_full_round and not any(timer in self.timers[later] for later in future)

    def waiting_timers(self):
        rounds = {state: self.exits_and_full_round(state) for state in self.states}
        found = set()
        for timer, awaited in {pair for timers in self.timers.values() for pair in timers.items()}:
            ends = {state for state in self.states if self.ends_wait(state, timer, awaited, rounds[state][1])}
            if any(all(rounds[state]) and ends.isdisjoint(self.futures[state]) for state in self.states):
                found.add(timer)
        return found | self.waiting_in_last_round(rounds)

    def exits(self, states):
        steps = [step for state in states for step in self.steps[state]]
        return {self.handler(action) for action, after in steps if not self.is_within(after)}

    def helping_steps(self, ends, stuck):
        counted = self.exits(stuck)
        steps = [
            (state, self.handler(action), after)
            for state in self.states
            for action, after in self.steps[state]
        ]
        distance, previous = dict.fromkeys(ends, 0), None
        while distance != previous:
            previous = dict(distance)
            for state, handler, after in steps:
                if after in distance:
                    distance[state] = min(
                        distance.get(state, math.inf), distance[after] + (handler in counted)
                    )
        return {
            (state, handler)
            for state, handler, after in steps
            if after in distance and distance[after] < distance[state]
        }

    def waiting_in_last_round(self, rounds):
        pauses = {state for state in self.states if self.fired(state) or not self.steps[state]}
        busy = {state for state in self.states if pauses.isdisjoint(self.futures[state])}
        endless = self.exits({later for state in busy if rounds[state][1] for later in self.futures[state]})
        found = set()
        for timer, awaited in {pair for timers in self.timers.values() for pair in timers.items()}:
            ends = {
                state
                for state in self.states
                if timer not in self.timers[state] or self.ends_wait(state, timer, awaited, False)
            }
            stuck = {state for state in self.states if ends.isdisjoint(self.futures[state])}
            steps = self.helping_steps(ends, stuck)
            for state in stuck:
                exits = self.exits(self.futures[state])
                helping = {handler for source, handler in steps if source in busy or state not in busy}
                if exits and exits.isdisjoint(helping) and (state not in busy or exits & endless):
                    found.add(timer)
        return found


def up_to_symmetry(timers):
    return {(timer.node.replace("D", "C"), timer.handler) for timer in timers}


def complete_search(system, max_states=MAX_STATES):
    search = TableSearch(system, limits=Limits(max_states=max_states)).run()
    if not search.is_complete:
        pytest.skip("the system is too large")
    return search


def expiries(search):
    """Return the combinations of expired timers and remaining faults that a search has reached."""
    worlds = map(search.world, range(search.statistics.states))
    return {(world.left, *(node.has_expired for node in world)) for world in worlds}


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_every_engine_finds_the_timers_of_the_definition(seed):
    system = system_of(seed, bound=seed // 3 % 3)
    tables, reference = complete_search(system), Exploration(system).run()
    expected = Definition(system, reference.states).waiting_timers()
    assert tables.statistics.waiting_timers == reference.statistics.waiting_timers == expected
    reduced = DeadMessageSearch(system.again(), symmetry=True).run()
    assert up_to_symmetry(reduced.statistics.waiting_timers) == up_to_symmetry(expected)


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_counting_hides_no_timeout_unless_a_timer_is_reported(seed):
    counting = complete_search(system_of(seed, bound=1 + seed // 3 % 3), 10 * MAX_STATES)
    cyclic = complete_search(system_of(seed, bound=3, counts=False), 10 * MAX_STATES)
    assert counting.statistics.waiting_timers or expiries(cyclic) <= expiries(counting)
