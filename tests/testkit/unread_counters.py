"""Adds a counter that nobody reads to a finite model. Under a bound, the verdicts must be those of the finite twin."""

import random
from functools import cache
from typing import NamedTuple

from attrs import evolve, frozen, make_class

from everyway import (
    Fairness,
    Faults,
    Message,
    Node,
    Outcome,
    Protocol,
    System,
    action,
    always_eventually,
    check,
    choice,
    durable,
    eventually,
    eventually_always,
    leads_to,
    never,
    on,
    recoverable,
    timeout,
)
from everyway.explorer import Exploration
from everyway.explorer.verdict import Waits

MIN_BOUND = 4
FAULTS = [{"crashes": 0}, {"losses": 1}, {"crashes": 1, "restarts": 1}, {"duplicates": 1}, {"premature": 1}]
LINK_FAULTS = [{"partitions": 1}, {"cuts": 1}]
ALLOWED_ANSWERS = {True: ("pass", "starved"), False: ("violated", "stall", "starved")}
"""By whether the finite twin keeps the promise. A timer still starves if its numbered cycle is not confirmed."""


class Token(Message): ...


class Rule(NamedTuple):
    state: int
    sends: bool
    counts: bool


@frozen
class Machine(Node):
    """A random automaton. It may pass a token to its peer, and its timer runs only while it has none."""

    peer: str
    rules: tuple
    increase: int
    awaits_peer: bool
    has_token: bool = durable(False)
    state: int = durable(0)
    unread: int = durable(0)

    def apply(self, rule, has_token):
        if rule is None:
            return None
        sends = rule.sends and has_token
        unread = self.unread + self.increase * rule.counts
        step = self.become(state=rule.state, unread=unread, has_token=has_token and not sends)
        return step.send(self.peer, Token()) if sends else step

    @choice
    def first(self):
        return self.apply(self.rules[0][self.state], self.has_token)

    @choice
    def second(self):
        return self.apply(self.rules[1][self.state], self.has_token)

    @on(Token)
    def receive(self):
        return self.apply(self.rules[2][self.state] or Rule(self.state, False, False), True)

    @timeout(awaiting=lambda self: self.peer if self.awaits_peer else None)
    def expire(self):
        if not self.has_token:
            return self.apply(self.rules[3][self.state], False)


def random_twins(seed, *, breaks_links=False):
    """Return a finite model, the same with a counter, one kind of promise, and the faults.

    With ``breaks_links``, the fault is a partition or a cut, whose heal is fair.
    """
    rng = random.Random(seed)
    size, has_timers = rng.choice([3, 4, 5]), rng.random() < 0.5

    def table(density, may_send):
        return tuple(
            Rule((state + rng.randrange(1, size)) % size, may_send and rng.random() < 0.5, rng.random() < 0.4)
            if rng.random() < density
            else None
            for state in range(size)
        )

    def rules():
        first = table(0.6 if has_timers else 1, True)
        return first, table(0.4, True), table(0.6, False), table(0.7 * has_timers, False)

    of_a, of_b, awaits = rules(), rules(), rng.random() < 0.5
    pairs = [(a, b) for a in range(size) for b in range(size)]
    goal = frozenset(rng.sample(pairs, rng.randint(len(pairs) // 5, 3 * len(pairs) // 4)))
    forbidden = rng.choice(pairs)

    @frozen
    class Machines(Protocol):
        increase: int
        fairness = Fairness.parsed(rng.choice(["weak", "strong"]) + ",restarts=weak,heals=weak")

        def nodes(self):
            return {"a": Machine("b", of_a, self.increase, awaits, True), "b": Machine("a", of_b, 0, awaits)}

    def is_goal(world):
        return (world["a"].state, world["b"].state) in goal

    def is_later_goal(world):
        """A goal that is true at the start leaves ``eventually`` undecided."""
        return is_goal(world) and (world["a"].state, world["b"].state) != (0, 0)

    def is_forbidden(world):
        return (world["a"].state, world["b"].state) == forbidden

    promises = [
        never(is_forbidden, name="never"),
        recoverable(is_goal, name="recoverable"),
        eventually(is_later_goal, name="eventually"),
        always_eventually(is_goal, name="always eventually"),
        leads_to(lambda world: world["a"].state == 1, name="leads to")(is_goal),
        eventually_always(lambda world: not is_forbidden(world), name="eventually always"),
    ]
    faults = rng.choice(LINK_FAULTS if breaks_links else FAULTS[: 4 + has_timers])
    return Machines(0), Machines(1), [promises[seed % len(promises)]], faults


def with_counter(model):
    """Return a model whose first class of nodes counts the changes of its fields, and the name of that counter.

    A model with shared variables gets an action that only counts.
    """
    base = type(model)
    if not isinstance(model, Protocol):

        class Ticking(base):
            def variables(self):
                return {**super().variables(), "unread": 0}

            @action
            def count_unread(self, now):
                now.unread += 1

        return Ticking(), "unread"
    node = next(iter(model.nodes().values()))

    class Counting(base):
        def nodes(self):
            nodes = super().nodes()
            return {name: _counting(one) if type(one) is type(node) else one for name, one in nodes.items()}

    return Counting(), f"{type(node).__name__}.unread"


def _counting(node):
    values = {field.alias: getattr(node, field.name) for field in node.__attrs_attrs__ if field.init}
    return _counting_class(type(node))(**values)


@cache
def _counting_class(base):
    def become(self, **changes):
        return base.become(self, **changes, unread=self.unread + (evolve(self, **changes) != self))

    fields = {"unread": durable(0)}
    return make_class(base.__name__, fields, (base,), {"become": become}, frozen=True, slots=True)


def is_unfollowed(verdict):
    """Return whether a promise is undecided only because some waits beyond the bound could not be followed."""
    return (verdict.outcome, verdict.waits, verdict.unconfirmed) == (Outcome.UNKNOWN, Waits.UNFOLLOWED, None)


def answer_of(verdict):
    """Return "pass", "partial", "violated", "stall", "starved" or "undecided"."""
    if verdict.is_partial or is_unfollowed(verdict):
        return "partial"
    if verdict.outcome is Outcome.UNKNOWN:
        return (
            "starved" if "does not fire" in verdict.why else "stall" if verdict.unconfirmed else "undecided"
        )
    return "violated" if verdict.outcome is Outcome.VIOLATED else "pass"


def compare_twins(finite, counting, promises, faults, counter="a.unread", *, search=check):
    """Yield for each promise its name, whether the finite model keeps it, and the answer with the counter.

    The bound leaves room for the steps of the finite model's run, up to its loop. ``search`` is ``check``, or
    ``one_search`` for a model that may have dead parts.
    """
    owner = counter.partition(".")[0]
    for promise in promises:
        truth = search(finite, promise, deadlock=False, **faults).verdicts[0]
        if truth.outcome is Outcome.UNKNOWN:
            continue
        stem = (truth.path or ())[1:][: truth.loop]
        steps = sum(owner != "a" or visit.action.node == "a" for visit in stem)
        bound = {counter: max(MIN_BOUND, steps)}
        verdict = search(counting, promise, deadlock=False, bound=bound, **faults).verdicts[0]
        answer = answer_of(verdict)
        if answer == "starved" and not has_timeout_in_cycle(finite, faults):
            answer = "wrongly starved"
        yield promise.name, truth.outcome is Outcome.HOLDS, answer


def has_timeout_in_cycle(model, faults):
    """Return whether a late timeout fires in a livelock or retry cycle. With a counter in that cycle, it starves."""
    system = System(model, Faults(**faults))
    states = Exploration(system).run().states
    return any(set(system.steps(state)) != set(system.steps_without_lookahead(state)) for state in states)
