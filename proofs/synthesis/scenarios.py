"""The theorem of Gilbert & Lynch for strategies with unlimited memory, as a z3 query about three runs.

A replica's behaviour is an uninterpreted function over an uninterpreted sort of states, so z3 may choose any memory,
any messages and any deterministic behaviour. In all three runs N1 is partitioned from the other replicas. As a control,
the query can also be run without the partition.

- ``write``: N1's client writes, and then N1's side runs for some rounds.
- ``read``: without a write, N2's client reads, and then N2's side runs for some rounds.
- ``both``: the write of the first run, followed by the read of the second.

In a round, each replica of a side in turn receives its pending messages from that side and then a tick. Availability
requires a reply within the given rounds. Linearizability requires that a read returns 0 before any write, and the
written value after the write was acknowledged. That N2 cannot distinguish the second run from the third is not assumed:
it follows because the terms are equal (Gilbert & Lynch, SIGACT News 2002, section 3).

Induction extends the result to any number of rounds and any order of steps on N2's side. The inductive step is one more
query: if that side has equal states in both runs and a replica handles the same trigger, then the states, messages and
replies are equal afterwards.
"""

import time
from typing import Any, NamedTuple

from attrs import define, field, frozen

from everyway.language import EverywayError, UsageError
from everyway.proofs.solver import Engine, SolverLimits, answer_of, load_z3, new_context, new_solver

CONSISTENCY, AVAILABILITY = "consistency", "availability"
TIMEOUT_SECONDS = 60
"""Time limit for each z3 query."""


@frozen
class ScenarioAnswer:
    """Whether some strategy meets the demands on the three runs."""

    replicas: int
    rounds: int
    """The deadline for a reply, in rounds."""
    demanded: tuple[str, ...]
    is_cut: bool
    result: str
    """"sat": some strategy does; "unsat": none does; "unknown": z3 gave up."""
    seconds: float


@frozen
class Induction:
    """The z3 results of the induction over rounds. "unsat" means that the part is proved."""

    replicas: int
    start: str
    step: str
    conclusion: str
    """Whether a strategy can meet the demands if N2 gives the same reply in both runs."""
    seconds: float

    @property
    def is_proved(self) -> bool:
        """Whether the base case, the step and the conclusion are all proved."""
        return self.start == self.step == self.conclusion == "unsat"


class _Side(NamedTuple):
    """The state of one side of the partition in a run, as z3 terms."""

    states: dict[int, Any]
    links: dict[tuple[int, int], tuple[tuple[Any, Any], ...]]
    """The pending messages on each link within the side, as pairs of "was sent" and the message."""
    replies: dict[int, Any]
    """The first answer to each replica's client: an element of ``Answer``."""


@define
class _Replicas:
    """The uninterpreted strategy of all replicas."""

    z3: Any
    context: Any
    _functions: dict[str, Any] = field(factory=dict)

    def __attrs_post_init__(self) -> None:
        z3 = self.z3
        self.state = z3.DeclareSort("State", self.context)
        self.message = z3.DeclareSort("Message", self.context)
        self.value = z3.DeclareSort("Value", self.context)
        answer = z3.Datatype("Answer", self.context)
        answer.declare("nothing")
        answer.declare("answer", ("value", self.value))
        self.answer = answer.create()
        self.old, self.new = z3.Consts("old new", self.value)

    state: Any = field(init=False)
    message: Any = field(init=False)
    value: Any = field(init=False)
    answer: Any = field(init=False)
    old: Any = field(init=False)
    new: Any = field(init=False)

    def function(self, name: str, *sorts: Any) -> Any:
        """Return the uninterpreted function with this name, declaring it if necessary."""
        if name not in self._functions:
            self._functions[name] = self.z3.Function(name, *sorts)
        return self._functions[name]

    def start(self, side: tuple[int, ...]) -> _Side:
        """Return the initial state of a side, with no messages and no replies."""
        states = {replica: self.z3.Const(f"start {replica + 1}", self.state) for replica in side}
        links: dict[tuple[int, int], tuple[tuple[Any, Any], ...]] = {}
        return _Side(states, links, dict.fromkeys(side, self.answer.nothing))

    def moved(
        self, local: _Side, replica: int, trigger: str, message: Any = None, given: Any = True
    ) -> _Side:
        """Return the state of a side after a replica handles a trigger. The step happens only if ``given`` holds."""
        z3 = self.z3
        side = tuple(local.states)
        state = local.states[replica]
        inputs = (state,) if message is None else (state, message)
        sorts = tuple(term.sort() for term in inputs)
        name = f"{replica + 1} on {trigger}"
        happens = z3.BoolVal(True, self.context) if given is True else given
        after = self.function(f"next {name}", *sorts, self.state)(*inputs)
        reply = self.function(f"reply {name}", *sorts, self.answer)(*inputs)
        links = dict(local.links)
        for other in side:
            if other != replica:
                sends = self.function(f"sends to {other + 1} {name}", *sorts, z3.BoolSort(self.context))(
                    *inputs
                )
                sent = self.function(f"sent to {other + 1} {name}", *sorts, self.message)(*inputs)
                links[replica, other] = (*links.get((replica, other), ()), (z3.And(happens, sends), sent))
        before = local.replies[replica]
        is_first = z3.And(happens, before == self.answer.nothing)
        replies = local.replies | {replica: z3.If(is_first, reply, before)}
        states = local.states | {replica: z3.If(happens, after, state)}
        return _Side(states, links, replies)

    def round(self, local: _Side) -> _Side:
        """Return the state of a side after each replica has handled its pending messages and a tick."""
        for replica in tuple(local.states):
            for sender in tuple(local.states):
                in_flight = local.links.get((sender, replica), ())
                local = local._replace(links={**local.links, (sender, replica): ()})
                for is_there, message in in_flight:
                    local = self.moved(local, replica, f"message from {sender + 1}", message, is_there)
            local = self.moved(local, replica, "tick")
        return local


def ask(
    replicas: int,
    rounds: int,
    demanded: tuple[str, ...] = (CONSISTENCY, AVAILABILITY),
    *,
    is_cut: bool = True,
) -> ScenarioAnswer:
    """Check with z3 whether any strategy, with unlimited memory, meets the demands on the three runs.

    Args:
        replicas: the number of replicas. The partition isolates N1.
        rounds: the deadline for a reply, in rounds.
        demanded: ``CONSISTENCY``, ``AVAILABILITY`` or both.
        is_cut: whether the network is partitioned in all three runs. Otherwise every message arrives.

    Raises:
        UsageError: if there are fewer than two replicas, or no rounds.
    """
    z3, strategy = _begin(replicas)
    if rounds < 1:
        raise UsageError(f"rounds must be 1 or more, not {rounds}.")
    started = time.monotonic()
    solver = _solver(strategy)
    nothing, value = strategy.answer.nothing, strategy.answer.value
    everybody = tuple(range(replicas))
    if is_cut:
        writing = _rounds(strategy, strategy.moved(strategy.start((0,)), 0, "write"), rounds)
        reading = _rounds(strategy, strategy.moved(strategy.start(everybody[1:]), 1, "read"), rounds)
        # N2's side may be slow and take no step before the read. The write must still be acknowledged.
        both = _rounds(strategy, strategy.moved(strategy.start(everybody[1:]), 1, "read"), rounds)
    else:
        writing = _rounds(strategy, strategy.moved(strategy.start(everybody), 0, "write"), rounds)
        reading = _rounds(strategy, strategy.moved(strategy.start(everybody), 1, "read"), rounds)
        both = _rounds(strategy, strategy.moved(writing, 1, "read"), rounds)
    if AVAILABILITY in demanded:
        solver.add(writing.replies[0] != nothing, reading.replies[1] != nothing, both.replies[1] != nothing)
    if CONSISTENCY in demanded:
        acknowledged = writing.replies[0] != nothing
        solver.add(z3.Implies(reading.replies[1] != nothing, value(reading.replies[1]) == strategy.old))
        answered = z3.And(acknowledged, both.replies[1] != nothing)
        solver.add(z3.Implies(answered, value(both.replies[1]) == strategy.new))
    result = answer_of(solver).value
    return ScenarioAnswer(replicas, rounds, demanded, is_cut, result, time.monotonic() - started)


def induction(replicas: int) -> Induction:
    """Prove by induction that the impossibility holds for every number of rounds."""
    z3, strategy = _begin(replicas)
    started = time.monotonic()
    side = tuple(range(1, replicas))
    nothing, value = strategy.answer.nothing, strategy.answer.value

    one, other = (strategy.moved(strategy.start(side), 1, "read") for _ in range(2))
    start = _differs(z3, strategy, one, other)

    # Arbitrary states of N2's side. Earlier messages are equal in both runs and stay so, so they are omitted.
    def anywhere(run: str) -> _Side:
        states = {replica: z3.Const(f"state {replica} {run}", strategy.state) for replica in side}
        replies = {replica: z3.Const(f"reply {replica} {run}", strategy.answer) for replica in side}
        return _Side(states, {}, replies)

    one, other = anywhere("one"), anywhere("other")
    same = z3.Not(_difference(z3, one, other))
    message = z3.Const("any message", strategy.message)
    steps = []
    for replica in side:
        triggers = [("tick", None), ("read", None)]
        triggers += [(f"message from {sender + 1}", message) for sender in side if sender != replica]
        for trigger, given in triggers:
            after, after_too = (strategy.moved(moment, replica, trigger, given) for moment in (one, other))
            steps.append(_differs(z3, strategy, after, after_too, same))
    step = "unsat" if set(steps) == {"unsat"} else next(one for one in steps if one != "unsat")

    solver = _solver(strategy)
    first, second = (z3.Const(name, strategy.answer) for name in ("reading", "both"))
    solver.add(first == second, first != nothing, value(first) == strategy.old, value(second) == strategy.new)
    return Induction(replicas, start, step, answer_of(solver).value, time.monotonic() - started)


def _begin(replicas: int) -> tuple[Any, _Replicas]:
    z3 = load_z3()
    if replicas < 2:
        raise UsageError(f"replicas must be 2 or more, not {replicas}.")
    return z3, _Replicas(z3, new_context())


def _solver(strategy: _Replicas) -> Any:
    solver = new_solver(strategy.context, SolverLimits(TIMEOUT_SECONDS), Engine.AUTOMATIC)
    solver.add(strategy.old != strategy.new)
    return solver


def _rounds(strategy: _Replicas, local: _Side, rounds: int) -> _Side:
    for _ in range(rounds):
        local = strategy.round(local)
    return local


def _difference(z3: Any, one: _Side, other: _Side) -> Any:
    """Return the formula that a side's state differs between two runs."""
    differences = [one.states[replica] != other.states[replica] for replica in one.states]
    differences += [one.replies[replica] != other.replies[replica] for replica in one.replies]
    for link in one.links:
        for (is_there, message), (is_there_too, same) in zip(one.links[link], other.links[link], strict=True):
            differences += [is_there != is_there_too, message != same]
    return z3.Or(differences)


def _differs(z3: Any, strategy: _Replicas, one: _Side, other: _Side, given: Any = None) -> str:
    solver = _solver(strategy)
    if given is not None:
        solver.add(given)
    solver.add(_difference(z3, one, other))
    result = answer_of(solver).value
    if result not in ("sat", "unsat", "unknown"):
        raise EverywayError(f"z3 answered {result}.")
    return result
