"""Describes faults and pairs of steps that have passed their test as causes, but fit no pattern."""

import itertools
from collections.abc import Sequence
from typing import NamedTuple

from everyway.support.naming import truncate

from ..events import LiveEvent
from ..search.schedule import Move
from .conflict import Conflict, Swap
from .operations import POSTGRES, Operation
from .races import affects
from .shortening import shorten_statement
from .wording import acts, does, does_at, finds, when

MAX_REQUEST_CHARACTERS = 60


class _Part(NamedTuple):
    """What one fault or pair contributes to the conflict."""

    sentences: str
    steps: tuple[int, ...]
    culprit: int
    operation: Operation | None = None
    stale_read: int | None = None
    is_valid_read: bool = False
    """Whether the pair begins with a read whose actor had written something before the value changed."""


class UnnamedCauses:
    """Describes the causes of one schedule.

    Args:
        events: its steps, and then those that the actors would have taken next.
        length: the number of its own steps.
        operations: those of its own steps.
    """

    def __init__(self, events: Sequence[LiveEvent], length: int, operations: Sequence[Operation]) -> None:
        self._events, self._length, self._operations = events, length, operations

    def without_valid_reads(self, swaps: Sequence[Swap]) -> list[Swap]:
        """Return the pairs without those whose read was valid when it was used, if another read was stale."""
        parts = {swap: self._describe_swap(*swap) for swap in swaps}
        has_stale_read = any(part.stale_read and not part.is_valid_read for part in parts.values())
        return [swap for swap, part in parts.items() if not (has_stale_read and part.is_valid_read)]

    def describe(self, faults: Sequence[int], swaps: Sequence[Swap]) -> Conflict:
        """Return one conflict for some faults and pairs. It blames a fault, a stale read, or else the latest pair."""
        of_faults = [self._describe_fault(number) for number in faults]
        of_swaps = [self._describe_swap(*swap) for swap in sorted(swaps)]
        stale = [part for part in of_swaps if part.stale_read]
        main = [*of_faults, *stale, *reversed(of_swaps)][0]
        parts = sorted([*of_faults, *of_swaps], key=lambda part: part.steps)
        # The description of a stale read has its effect too, so that pair needs no sentence of its own.
        told = [part for part in parts if not any(set(part.steps) < set(other.steps) for other in stale)]
        description = " ".join(dict.fromkeys(part.sentences for part in told))
        steps = sorted({number for part in parts for number in part.steps if number <= self._length})
        culprit = main.culprit if main.culprit in steps else steps[-1]
        if (operation := main.operation) is None:
            server = self._events[culprit - 1].server
            return Conflict(None, server, "", "", (), description, tuple(steps), culprit)
        return Conflict.on(
            operation,
            None,
            description,
            steps,
            operation.changes,
            culprit=culprit,
            stale_read=main.stale_read,
        )

    def _describe_fault(self, number: int) -> _Part:
        event = self._events[number - 1]
        actor, move = event.option.actor, event.option.move
        if move is Move.LOSS:
            sentence = f"{actor} {self._runs(number)} in step {number}, but the answer is lost."
        elif move is Move.DROP:
            sentence = f"In step {number}, the connection of {actor} breaks before it {self._runs(number)}."
        elif move is Move.CRASH:
            unsent = event.unsent and _shorten(event.unsent.server, event.unsent.request)
            sentence = f"{actor} crashes in step {number}" + (
                f", before it runs {unsent}." if unsent else "."
            )
        else:
            waiting = "the actors are paused" if move is Move.PAUSE else "a request is pending"
            sentence = f"In step {number}, {event.request} pass while {waiting}."
        return _Part(sentence, (number,), number)

    def _describe_swap(self, first: int, second: int) -> _Part:
        pair = self._find_operations(first, second)
        if pair is None:
            return self._describe_requests(first, second)
        early, late = pair
        # A write may read too, as an UPDATE does with its conditions.
        misses_commit = early.is_write and late.has_effect and second not in (late.step, late.ended)
        link = "and does not see that" if misses_commit else "before"
        sentence = (
            f"{early.actor} {acts(early, late)} {_in_step(early)}, {link} {late.actor} {acts(late, early)} "
            f"{_in_step(late)}."
        )
        neutral = _Part(sentence, (early.step, late.step), early.step, early)
        if early.is_write or early.has_failed or not late.has_effect:
            return neutral
        writes = [own for own in self._operations if own.actor == early.actor and own.is_write]
        before = [own for own in writes if early.step <= own.step < late.step]
        after = [own for own in writes if own.step > late.step]
        if before and not after:
            return neutral._replace(is_valid_read=True)
        # Which write relies on the read is not tested, so only one on the same table or key is mentioned.
        effect = next((own for own in after if own.place in (early.place, late.place)), None)
        return self._describe_stale_read(early, late, effect)._replace(
            is_valid_read=bool(before) and not effect
        )

    def _find_operations(self, first: int, second: int) -> tuple[Operation, Operation] | None:
        """Return the operations through which two steps interfere, if their text shows them."""
        early, late = self._operations_at(first), self._operations_at(second)
        pairs = itertools.product(early, late)
        related = [(a, b) for a, b in pairs if a.place == b.place and (a.is_write or b.is_write or a.locks)]
        if related:
            return max(related, key=lambda pair: _relevance(*pair))
        # A view or a trigger joins different tables.
        return (early[0], late[0]) if len(early) == len(late) == 1 else None

    def _describe_stale_read(self, read: Operation, write: Operation, effect: Operation | None) -> _Part:
        """Describe a read that misses a write, and what its actor then does there."""
        missed = does(write) if write.place == read.place else does_at(write)
        sentences = (
            f"{read.actor} {finds(read, write)} in step {read.step}, and misses that {write.actor} {missed} "
            f"({when(write)})."
        )
        sequel = []
        if effect is not None:
            between = [own for own in self._operations if max(read.step, write.step) < own.step < effect.step]
            rereads = [own for own in between if (own.actor, own.place) == (read.actor, read.place)]
            sequel = [*rereads[-1:], effect]
        for own in sequel:
            sentences += f" In step {own.step}, {own.actor} {acts(own, write).removesuffix(',')}."
        steps = (read.step, write.step, *(own.step for own in sequel))
        return _Part(sentences, steps, effect.step if effect else read.step, write, read.step)

    def _describe_requests(self, first: int, second: int) -> _Part:
        """Describe a pair by the text of its requests."""
        actor, other = (self._events[number - 1].option.actor for number in (first, second))
        ending = f" in step {second}" if second <= self._length else ", which it is about to do"
        sentence = (
            f"{actor} {self._runs(first)} in step {first}, before {other} {self._runs(second)}{ending}."
        )
        steps = [
            self._previous_request(number) if self._events[number - 1].summary == "autocommit" else number
            for number in (first, second)
        ]
        return _Part(
            sentence, (*steps, first, second), steps[0], next(iter(self._operations_at(first)), None)
        )

    def _previous_request(self, number: int) -> int:
        option = self._events[number - 1].option
        return max(
            earlier
            for earlier, event in enumerate(self._events[: number - 1], 1)
            if (event.option.actor, event.option.link) == (option.actor, option.link)
            and event.summary != "lock"
        )

    def _operations_at(self, number: int) -> list[Operation]:
        """Return the operations that a step sends, completes or commits, or whose snapshot it takes."""
        event = self._events[number - 1]
        own = [operation for operation in self._operations if operation.actor == event.option.actor]
        if number > self._length:
            is_commit = event.summary in ("COMMIT", "autocommit")
            return [
                operation for operation in own if is_commit and operation.has_effect and not operation.closed
            ]
        return [
            operation
            for operation in own
            if number in (operation.step, operation.ended, operation.committed, operation.snapshot)
        ]

    def _runs(self, number: int) -> str:
        event = self._events[number - 1]
        if event.summary == "autocommit":
            return (
                f"commits {_shorten(event.server, self._events[self._previous_request(number) - 1].request)}"
            )
        is_phrase = event.request == event.option.label and not event.request[:1].isupper()
        return event.request if is_phrase else f"runs {_shorten(event.server, event.request)}"


def _relevance(early: Operation, late: Operation) -> tuple[bool, ...]:
    """Rank the pairs of operations of two steps, such as a read and each write of a commit."""
    read, write = (late, early) if early.is_write else (early, late)
    answer = affects(write, read) if not read.is_write else None
    return answer is not False, answer is True, early.has_effect, late.has_effect


def _in_step(operation: Operation) -> str:
    return f"({when(operation)})" if operation.has_effect else f"in step {operation.step}"


def _shorten(server: str, request: str) -> str:
    return truncate(shorten_statement(request, ()) if server == POSTGRES else request, MAX_REQUEST_CHARACTERS)
