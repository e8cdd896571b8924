"""Decides whether a recorded history is linearizable or sequentially consistent."""

import math
import time
from collections.abc import Callable, Hashable, Sequence
from typing import Any

from attrs import evolve, field, frozen

from everyway.support.naming import shown

from . import just_in_time
from .depth_first import SearchResult, depth_first
from .history import History, Operation
from .just_in_time import JustInTime
from .objects import OVERWRITTEN, Register, SequentialObject
from .program_order import ProgramOrder
from .state_sets import StateSets

MAX_LISTED = 4
"""Maximum number of preceding operations listed in an explanation."""
NIL_HINT_SECONDS = 2.0
"""The least time that is spent on finding out whether reads of None alone cause a violation."""


@frozen
class Judgement:
    """Whether a history satisfies a consistency model, and why."""

    ok: bool
    order: tuple[Operation, ...] = ()
    """A sequential order that explains all results; if there is none, the longest partial order found."""
    stuck: tuple[Operation, ...] = ()
    """The operations that cannot follow it. For linearizability this is one operation: the history up to its end is
    linearizable without it, but not with it."""
    explanation: str = ""
    answers: tuple[Any, ...] = field(default=(), eq=False)
    """For linearizability, the results that the stuck operation could have had after ``order``."""

    def __repr__(self) -> str:
        return "<consistent>" if self.ok else f"<inconsistent: {self.explanation}>"

    def __bool__(self) -> bool:
        return self.ok


def linearizable(
    history: History,
    kind: SequentialObject,
    *,
    max_seconds: float = math.inf,
    nil_matches_any: bool | None = None,
) -> Judgement:
    """Decide whether a history is linearizable (Herlihy & Wing, "Linearizability", TOPLAS 1990).

    Each operation must take effect at one moment between its invocation and its return. Incomplete operations may take
    effect at any time after their invocation, or never. Raises ``TimeoutError`` after ``max_seconds``.

    With ``nil_matches_any=True``, a read that returned None matches any value, as in Knossos. By default it does not,
    but the explanation says if that alone causes a register's violation; ``False`` saves this second search.

    >>> from everyway.invariants.consistency import Call, Invoked, Register, Returned
    >>> stale = [Invoked(Call("A", "write", 1)), Returned("A"), Invoked(Call("B", "read")), Returned("B", 0)]
    >>> linearizable(History.of(stale), Register(0)).explanation
    'after A: write(1) → none nothing explains B: read() → 0; one copy could have answered 1'
    """
    return _judge(_linearizable, history, kind, max_seconds, nil_matches_any)


def _judge(
    check: Callable[[History, SequentialObject, float], Judgement],
    history: History,
    kind: SequentialObject,
    max_seconds: float,
    nil_matches_any: bool | None,
) -> Judgement:
    """Run a check with one of the readings of None."""
    started = time.monotonic()
    deadline = started + max_seconds
    judgement = check(history.without_nil_reads() if nil_matches_any else history, kind, deadline)
    wants_hint = nil_matches_any is None and isinstance(kind, Register) and not judgement
    if wants_hint and is_caused_by_nil_reads(
        history, lambda rest, end: check(rest, kind, end), started, deadline
    ):
        hint = "Knossos would accept it, as it lets a read of None match any value; see nil_matches_any"
        return evolve(judgement, explanation=f"{judgement.explanation}. {hint}")
    return judgement


def is_caused_by_nil_reads(
    history: History, check: Callable[[History, float], Judgement], started: float, deadline: float
) -> bool:
    """Return whether a history that fails a check passes it without its reads of None; False if that takes too long.

    Args:
        history: the history.
        check: takes a history and a deadline.
        started: the value of ``time.monotonic()`` when the failed check began. This one may take twice as long.
        deadline: its value at which to give up in any case.
    """
    rest, now = history.without_nil_reads(), time.monotonic()
    try:
        seconds = max(NIL_HINT_SECONDS, 2 * (now - started))
        return len(rest) < len(history) and check(rest, min(deadline, now + seconds)).ok
    except TimeoutError:
        return False


def _linearizable(history: History, kind: SequentialObject, deadline: float) -> Judgement:
    part: Callable[[Any], Hashable] = getattr(kind, "part", lambda call: None)
    parts: dict[Hashable, list[Operation]] = {}
    for one in history:
        parts.setdefault(part(one.call), []).append(one)
    order: list[Operation] = []
    for operations in parts.values():
        search, found = _search_linearization(operations, kind, deadline)
        if not found.is_done:
            completed = [end.pending[0].operation for end in search.ends]
            return _first_unexplained(operations, kind, completed, found.last[0], deadline)
        order += [operations[k] for k in found.order]
    # Independent parts are searched separately, so there is no single order of the whole history.
    return Judgement(True, tuple(order) if len(parts) <= 1 else ())


def _search_linearization(
    operations: Sequence[Operation], kind: SequentialObject, deadline: float
) -> tuple[JustInTime, SearchResult[just_in_time.Configuration]]:
    search = JustInTime(StateSets(kind, operations), deadline)
    return search, depth_first(search.begin(), search.successors, search.progress, len(search.ends), deadline)


def _first_unexplained(
    operations: Sequence[Operation],
    kind: SequentialObject,
    completed: Sequence[int],
    passed: int,
    deadline: float,
) -> Judgement:
    """Find the first operation at whose return the history stops being linearizable, by galloping search.

    Args:
        operations: the operations.
        kind: the object.
        completed: the completed operations in order of return.
        passed: how many returns the failed search got past; a lower bound, as its lookahead may reject early.
        deadline: the value of ``time.monotonic()`` at which to raise ``TimeoutError``.
    """
    first, last, step = passed, len(completed) - 1, 1
    while first < last:
        middle = min(first + step, last) - 1
        if _search_linearization(_prefix(operations, completed, middle + 1), kind, deadline)[1].is_done:
            first, step = middle + 1, 2 * step
        else:
            last, step = middle, 1
    # Treat that operation as incomplete: others may depend on its effect.
    stuck = operations[completed[first]]
    rest = _prefix(operations, completed, first, also=stuck.returned)
    place = sum(one.invoked <= stuck.returned for one in operations[: completed[first]])  # type: ignore[operator]
    possible, found = _search_linearization(rest, kind, deadline)
    is_taken = place in found.order
    answers = () if is_taken else possible.state_sets.answers(found.last[2], place)
    others = [one for one in answers if one is not OVERWRITTEN and one != stuck.result]
    return _unexplained(tuple(rest[k] for k in found.order), [stuck], others)


def _prefix(
    operations: Sequence[Operation], completed: Sequence[int], ends: int, also: float | None = None
) -> list[Operation]:
    """Return the history up to a number of returns, or up to time ``also``; later returns are removed."""
    ended = set(completed[:ends])
    until = also if also is not None else operations[completed[ends - 1]].returned
    assert until is not None
    return [
        one if k in ended else evolve(one, result=None, returned=None)
        for k, one in enumerate(operations)
        if one.invoked <= until
    ]


def sequentially_consistent(
    history: History,
    kind: SequentialObject,
    *,
    max_seconds: float = math.inf,
    nil_matches_any: bool | None = None,
) -> Judgement:
    """Decide whether a history is sequentially consistent (Lamport, IEEE ToC 1979).

    Some total order of the operations must explain all results and respect each client's program order. Raises
    ``TimeoutError`` after ``max_seconds``. ``nil_matches_any`` is as for ``linearizable``.
    """
    return _judge(_sequentially_consistent, history, kind, max_seconds, nil_matches_any)


def _sequentially_consistent(history: History, kind: SequentialObject, deadline: float) -> Judgement:
    operations = list(history)
    own: dict[str, list[int]] = {}
    for k, one in enumerate(operations):
        own.setdefault(one.call.client, []).append(k)
    search = ProgramOrder(StateSets(kind, operations), own.values())
    found = depth_first(search.begin(), search.successors, search.progress, search.end, deadline)
    order = tuple(operations[k] for k in found.order)
    if found.is_done:
        return Judgement(True, order)
    left = [operations[k] for _, k in search.next_operations(found.last)]
    return _unexplained(order, [one for one in left if one.is_complete])


def _unexplained(
    order: tuple[Operation, ...], stuck: Sequence[Operation], answers: Sequence[Any] = ()
) -> Judgement:
    """Return the judgement that ``stuck`` cannot follow the operations in ``order``."""
    text = ", ".join(map(str, order[-MAX_LISTED:]))
    if len(order) > MAX_LISTED:
        text = f"{len(order):,} operations, the last of them {text},"
    lead = f"after {text} " if order else ""
    could = (
        f"; one copy could have answered {' or '.join(sorted(set(map(shown, answers))))}" if answers else ""
    )
    which = " or ".join(map(str, stuck))
    return Judgement(False, order, tuple(stuck), f"{lead}nothing explains {which}{could}", tuple(answers))
