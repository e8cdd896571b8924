"""Consistency during the search: observers that record operations, and properties of what they recorded.

You write a function that returns the operations that a step invokes and completes::

    def calls(event):
        if isinstance(event.after, Client):
            if event.after.is_reading and not event.before.is_reading:
                yield Invoked(Call(event.node, "read"))
            elif event.before.is_reading and not event.after.is_reading:
                yield Returned(event.node, event.after.result)
"""

from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import lru_cache, reduce
from itertools import count
from typing import Any

from attrs import evolve, field, frozen

from everyway.invariants.machinery.ever_seen import EverSeen as EverSeen  # stored files have this path
from everyway.invariants.machinery.needs import needs, vacuous_if
from everyway.invariants.machinery.property import Property, always, never
from everyway.language.observer import Event, Observer
from everyway.language.world import World
from everyway.support.errors import ModelError
from everyway.support.naming import shown

from .checker import Judgement, sequentially_consistent
from .history import Call, Gone, Happening, History, Invoked, Operation, Returned
from .objects import SequentialObject, normalize_for
from .sessions import WRITES
from .vacuity import history_probes, replica_probe

Calls = Callable[[Event], Iterable[Happening]]
Configuration = tuple[Hashable, frozenset[tuple[str, Any]]]
"""A possible state of the object, and the pending operations that have taken effect, with their results."""


@frozen
class Linearizability(Observer):
    """Tracks all possible linearizations of the operations so far; at least one must remain.

    It stores the possible configurations instead of the history, so it stays small. Operations take effect only when
    a result requires it, which is complete (Lowe 2017, section 4).
    """

    kind: SequentialObject
    calls: Calls = field(eq=False, repr=False)
    possible: frozenset[Configuration] = field()
    pending: frozenset[Call] = frozenset()
    """The pending operations."""
    broken: str = ""
    """The first result that no linearization explains; after that nothing is tracked any more."""

    @possible.default
    def _begin(self) -> frozenset[Configuration]:
        return frozenset([(self.kind.begin(), frozenset())])

    def observe(self, event: Event) -> Linearizability:
        """Return the observer's state after a step."""
        seen = self
        for happening in _happenings(self.calls, event):
            seen = seen.after(happening)
        return seen

    def after(self, happening: Happening) -> Linearizability:
        """Return the observer's state after one event.

        Raises ``ModelError`` for a return without an invocation, and for overlapping operations of one client.
        """
        if self.broken:
            return self
        match happening:
            case Invoked(call):
                if any(one.client == call.client for one in self.pending):
                    raise ModelError(
                        f"client {call.client} invokes {call} before its previous operation has returned."
                    )
                return evolve(self, pending=self.pending | {call})
            case Returned(client, result):
                return self._returned(client, result)
            case Gone(client):
                return self._gone(client)

    def _returned(self, client: str, result: Any) -> Linearizability:
        call = self._call_of(client)
        if call is None:
            raise ModelError(
                f"client {client} got the result {shown(result)}, but has no operation pending.\n"
                f"Yield Returned only where the client accepts an answer, not for a late or repeated one."
            )
        entry = (client, normalize_for(self.kind, Operation(call, result)).result)
        explained = frozenset(
            (state, taken - {entry}) for state, taken in self._until(client) if entry in taken
        )
        pending = self.pending - {call}
        if not explained:
            answers = sorted(
                {shown(answer) for _, taken in self._until(client) for who, answer in taken if who == client}
            )
            could = (
                f", but a single copy would have returned {' or '.join(answers)}"
                if answers
                else ", which nothing explains"
            )
            return evolve(
                self,
                possible=frozenset(),
                pending=frozenset(),
                broken=f"{client}'s {call.operation} returned {shown(result)}{could}",
            )
        return evolve(self, possible=explained, pending=pending)._without_settled_clients()

    def _gone(self, client: str) -> Linearizability:
        call = self._call_of(client)
        if call is None:
            return self
        # The operation may still take effect, so it stays pending under a name that no client has.
        gone = [one.client for one in self.pending if one.client.startswith(f"{client}, gone")]
        name = f"{client}, gone{next(k for k in count() if f'{client}, gone{k}' not in gone)}"
        possible = frozenset(
            (state, frozenset((name, None) if who == client else (who, answer) for who, answer in taken))
            for state, taken in self.possible
        )
        pending = self.pending - {call}
        reads = getattr(self.kind, "is_reading", lambda call, result: False)
        if reads(call, None):
            possible = frozenset((state, taken - {(name, None)}) for state, taken in possible)
        else:
            pending |= {evolve(call, client=name)}
        return evolve(self, possible=possible, pending=pending)._without_settled_clients()

    def _without_settled_clients(self) -> Linearizability:
        """Forget the abandoned operations that have taken effect in every configuration."""
        settled = frozenset.intersection(*(frozenset(who for who, _ in taken) for _, taken in self.possible))
        settled &= {one.client for one in self.pending if ", gone" in one.client}
        if not settled:
            return self
        return evolve(
            self,
            possible=frozenset(
                (state, frozenset(one for one in taken if one[0] not in settled))
                for state, taken in self.possible
            ),
            pending=frozenset(one for one in self.pending if one.client not in settled),
        )

    def _call_of(self, client: str) -> Call | None:
        return next((call for call in self.pending if call.client == client), None)

    def _until(self, client: str) -> Iterator[Configuration]:
        """Yield the reachable configurations in which a client's operation has taken effect."""
        waiting = list(self.possible)
        visited = set(waiting)
        while waiting:
            state, taken = configuration = waiting.pop()
            done = {who for who, _ in taken}
            if client in done:
                yield configuration
                continue
            for call in self.pending:
                if call.client in done:
                    continue
                for answer, after in self.kind.apply(state, call):
                    ahead = (after, taken | {(call.client, answer)})
                    if ahead not in visited:
                        visited.add(ahead)
                        waiting.append(ahead)


@frozen
class Recording(Observer):
    """Records the whole history. The state space is finite only if the number of operations is bounded."""

    calls: Calls = field(eq=False, repr=False)
    happened: tuple[Happening, ...] = ()
    keeps_time: bool = True
    """Whether to keep the order between clients. Without it there are far fewer histories; they show only which of two
    writes of a key ended before the other began, as the session guarantees need."""

    def observe(self, event: Event) -> Recording:
        """Return the history after a step."""
        more = tuple(_happenings(self.calls, event))
        if not more:
            return self
        happened = self.happened + more if self.keeps_time else reduce(_insert, more, self.happened)
        return evolve(self, happened=happened)

    @property
    def history(self) -> History:
        """The history so far."""
        return History.of(self.happened)


def _happenings(calls: Calls, event: Event) -> Iterator[Happening]:
    """Yield what a step adds to the history. An answer that the network loses or copies has reached no client."""
    for happening in calls(event):
        if not (isinstance(happening, Returned) and happening.client is None and event.node is None):
            yield happening


def _insert(happened: tuple[Happening, ...], new: Happening) -> tuple[Happening, ...]:
    """Add to a history that is sorted by client, as far as program order and the order of the writes allow.

    Histories that agree on these orders get the same form: the lexicographically least one.
    """
    *calls, new_call = _calls_of((*happened, new))
    client, position = _client_of(new), 0
    for index, (old, old_call) in enumerate(zip(happened, calls, strict=True)):
        orders_writes = type(old) is not type(new) and _write_the_same_key(old_call, new_call)
        if orders_writes or _client_of(old) == client:
            position = index + 1
    while position < len(happened) and _client_of(happened[position]) < client:
        position += 1
    return (*happened[:position], new, *happened[position:])


def _calls_of(happened: Iterable[Happening]) -> Iterator[Call | None]:
    """Yield the call that each happening begins or ends."""
    pending: dict[str, Call] = {}
    for happening in happened:
        if isinstance(happening, Invoked):
            pending[happening.call.client] = happening.call
            yield happening.call
        else:
            yield pending.pop(happening.client, None)


def _write_the_same_key(call: Call | None, other: Call | None) -> bool:
    if call is None or other is None:
        return False
    return call.name in WRITES and other.name in WRITES and call.key == other.key


def _client_of(happening: Happening) -> str:
    return happening.call.client if isinstance(happening, Invoked) else happening.client


def _read(world: World, name: str, kind: type[Observer], member: str) -> Any:
    """Return a member of an observer. Raises ``ModelError`` if it cannot stand in for one of this kind."""
    observer = world.observer(name)
    if not hasattr(type(observer), member) and not hasattr(observer, member):
        raise ModelError(f"the observer '{name}' must be a {kind.__name__}, not a {type(observer).__name__}.")
    return getattr(observer, member)


def has_pending_call(world: World, client: str, observer: str = "history") -> bool:
    """Return whether a ``Linearizability`` observer of this name exists, and has an open operation of a client."""
    if observer not in world.roster.observers:
        return False
    return any(call.client == client for call in getattr(world.observer(observer), "pending", ()))


def is_linearizable(observer: str = "history", *, name: str = "linearizable") -> Property:
    """Return the property that the operations in a ``Linearizability`` observer are always linearizable."""

    @needs(*history_probes(observer))
    def linearizable(world: World) -> bool | str:
        """Every operation appears to take effect at one moment between its invocation and its return."""
        return _read(world, observer, Linearizability, "broken") or True

    made: Property = always(linearizable, name=name)
    return made


def is_sequentially_consistent(
    kind: SequentialObject, observer: str = "history", *, name: str = "sequentially consistent"
) -> Property:
    """Return the property that the history in a ``Recording`` observer is always sequentially consistent.

    This needs each client's whole history, as a new operation may explain an old one. So bound the number of
    operations, and create the observer with ``keeps_time=False``.
    """

    @lru_cache(maxsize=100_000)
    def explain_violation(own: frozenset[tuple[Operation, ...]]) -> str:
        history = History([one for operations in own for one in operations])
        judgement = sequentially_consistent(history, kind, nil_matches_any=False)
        return "" if judgement else judgement.explanation

    @needs(*history_probes(observer))
    def sequential(world: World) -> bool | str:
        """Some total order of all operations respects each client's program order."""
        history: History = _read(world, observer, Recording, "history")
        # Only program order matters, so normalising the times makes the cache effective.
        own = frozenset(
            tuple(
                evolve(one, invoked=2 * k, returned=2 * k + 1 if one.is_complete else None)
                for k, one in enumerate(operations)
            )
            for operations in history.by_client().values()
        )
        return explain_violation(own) or True

    made: Property = always(sequential, name=name)
    return made


def keeps_guarantee(
    guarantee: Callable[[History], Judgement], observer: str = "history", *, name: str = ""
) -> Property:
    """Return the property that the history in a ``Recording`` observer always satisfies a session guarantee.

    For example ``keeps_guarantee(monotonic_reads)``; if writes may overlap, give the order that they have in every run:
    ``keeps_guarantee(partial(monotonic_reads, order={"x": [1, 2]}), name="monotonic reads")``.
    """

    @needs(*history_probes(observer))
    def kept(world: World) -> bool | str:
        """Every session satisfies the guarantee."""
        return guarantee(_read(world, observer, Recording, "history")).explanation or True

    made: Property = always(
        kept, name=name or getattr(guarantee, "func", guarantee).__name__.replace("_", " ")
    )
    return made


def converged(value: Callable[[Any], Hashable]) -> Callable[[World], bool | str]:
    """Return the predicate that all live replicas hold the same value, for ``eventually_always`` and others.

    Args:
        value: returns a node's value; None if the node is not a replica.
    """

    def has_two_replicas(world: World) -> bool:
        return sum(value(node) is not None for node in world) >= 2

    @needs(
        replica_probe(value),
        vacuous_if(never(has_two_replicas, name="no two nodes have a value other than None")),
    )
    def converged(world: World) -> bool | str:
        """All live replicas hold the same value."""
        values = {node.id: value(node) for node in world.live() if value(node) is not None}
        return len(set(values.values())) <= 1 or ", ".join(
            f"{who} holds {shown(held)}" for who, held in values.items()
        )

    return converged
