"""Random systems whose handlers compare the number of a heartbeat with a threshold, and their finite twins.

In the twin, the number stops rising at the highest threshold. No handler can tell the difference.
"""

import math
import random
import warnings
from typing import NamedTuple

from attrs import frozen

from everyway import (
    Fairness,
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    always_eventually,
    choice,
    durable,
    eventually,
    eventually_always,
    never,
    on,
    possible,
    recoverable,
    timeout,
)
from everyway.testing import CounterexampleFound, assert_holds

from .one_search import one_search
from .unread_counters import answer_of

PHASES = 3
FAILURE = "this rule raises"
FAULTS = [{"crashes": 0}, {"crashes": 0}, {"losses": 1}, {"crashes": 1, "restarts": 1}]
KINDS = ["never", "possible", "eventually", "error", "never", "recoverable", "always eventually", "lasts"]


class Beat(Message):
    number: int


class Ack(Message): ...


class Question(Message): ...


class Reply(Message): ...


class Effect(NamedTuple):
    phase: int
    sends: bool
    raises: bool


class Comparison(NamedTuple):
    threshold: int
    below: Effect | None
    otherwise: Effect | None


@frozen
class Comparer(Node):
    """A random automaton. For each handler and phase, ``rules`` has a comparison."""

    peer: str
    rules: tuple
    number: int = durable(0)
    phase: int = durable(0)

    def apply(self, handler, message=None):
        rule = self.rules[handler][self.phase]
        effect = rule.below if self.number < rule.threshold else rule.otherwise
        if effect is None:
            return None
        assert not effect.raises, FAILURE
        step = self.become(phase=effect.phase)
        return step.send(self.peer, message) if effect.sends and message is not None else step

    @timeout(awaiting="id")
    def expire(self):
        return self.apply(0, Question())

    @on(Question)
    def consider(self):
        return self.apply(1, Reply())

    @on(Reply)
    def conclude(self):
        return self.apply(2)


@frozen
class Sender(Comparer):
    cap: float = math.inf
    is_waiting: bool = durable(False)

    @choice
    def beat(self):
        if not self.is_waiting:
            number = min(self.number + 1, self.cap)
            return self.become(number=number, is_waiting=True).send(self.peer, Beat(number))

    @on(Ack)
    def go_on(self):
        return self.become(is_waiting=False)


class Receiver(Comparer):
    @on(Beat)
    def note(self, beat):
        return self.become(number=beat.number).send(self.peer, Ack())


class ComparedTwins(NamedTuple):
    kind: str
    finite: Protocol
    counting: Protocol
    promise: object
    faults: dict
    bound: dict


def random_compared_twins(seed):
    """Return a random system and its twin. The bound leaves room for some rounds above all thresholds."""
    rng = random.Random(seed)
    kind = KINDS[seed % len(KINDS)]
    highest = rng.choice([1, 1, 2, 3])

    def effect(phase, density, may_raise):
        if rng.random() >= density:
            return None
        next_phase = (phase + rng.randrange(1, PHASES)) % PHASES
        return Effect(next_phase, rng.random() < 0.8, may_raise and rng.random() < 0.4)

    def comparison(*arguments):
        usual = effect(*arguments)
        return Comparison(rng.randint(1, highest), effect(*arguments) if rng.random() < 0.7 else usual, usual)

    def rules(has_timer):
        timeouts = tuple(
            comparison(phase, has_timer * (0.3 if phase else 1), False) for phase in range(PHASES)
        )
        others = [tuple(comparison(phase, 0.8, kind == "error") for phase in range(PHASES)) for _ in range(2)]
        return timeouts, *others

    of_a, of_b = map(rules, rng.choice([(True, False), (False, True), (True, True)]))
    pairs = [(a, b) for a in range(PHASES) for b in range(PHASES) if a or b]
    chosen = frozenset(rng.sample(pairs, 2 if kind in ("never", "possible") else 4))

    @frozen
    class Comparers(Protocol):
        cap: float
        fairness = Fairness(restarts="weak")
        may_be_unused = ("expire", "consider", "conclude", Question, Reply)

        def nodes(self):
            return {"a": Sender("b", of_a, cap=self.cap), "b": Receiver("a", of_b)}

    def is_chosen(world):
        return kind != "error" and (world["a"].phase, world["b"].phase) in chosen

    make_promise = {
        "never": never,
        "error": never,
        "possible": possible,
        "eventually": eventually,
        "recoverable": recoverable,
        "always eventually": always_eventually,
        "lasts": eventually_always,
    }[kind]
    promise = make_promise(is_chosen, name=kind)
    bound = {"a.number": highest + 2}
    return ComparedTwins(kind, Comparers(highest), Comparers(math.inf), promise, rng.choice(FAULTS), bound)


def answer_and_length(model, twins, **options):
    """Return ``answer_of`` a search or "error", and the length of its counterexample."""
    try:
        verdict = one_search(model, twins.promise, deadlock=False, **twins.faults, **options).verdicts[0]
    except ModelError as error:
        if FAILURE not in str(error):
            raise
        return "error", None
    return answer_of(verdict), verdict.length if verdict.outcome is Outcome.VIOLATED else None


def answer_up_to(depth, twins):
    """Return "pass", "violated" or "undecided" for the counting model within its bound and a depth."""
    options = {"deadlock": False, "bound": twins.bound, **twins.faults}
    try:
        with warnings.catch_warnings(action="ignore"):
            assert_holds(twins.counting, twins.promise, up_to_depth=depth, **options)
    except CounterexampleFound as failure:
        return "undecided" if "is undecided" in str(failure) else "violated"
    return "pass"
