"""Describes faults and pairs of steps that have passed their test as causes, but fit no pattern."""

from __future__ import annotations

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
from .wording import acts, does, finds, when

MAX_REQUEST_CHARACTERS = 60


class _Part(NamedTuple):
    """What one fault or pair contributes to the conflict."""

    sentences: str
    steps: tuple[int, ...]
    culprit: int
    operation: Operation | None = None
    stale_read: int | None = None
    is_valid_read: bool = False
    """Whether the pair begins with a read whose actor had made all its writes before the value changed."""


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
        """Return the pairs without those that begin with a valid read, if another begins with a stale one."""
        parts = {swap: self._describe_swap(*swap) for swap in swaps}
        has_stale_read = any(part.stale_read for part in parts.values())
        return [swap for swap, part in parts.items() if not (has_stale_read and part.is_valid_read)]

    def describe(self, faults: Sequence[int], swaps: Sequence[Swap]) -> Conflict:
        """Return one conflict for some faults and pairs. It blames a fault, a stale read, or else the latest pair."""
        of_faults = [self._describe_fault(number) for number in faults]
        of_swaps = [self._describe_swap(*swap) for swap in sorted(swaps)]
        stale = [part for part in of_swaps if part.stale_read]
        main = [*of_faults, *stale, *reversed(of_swaps)][0]
        parts = sorted([*of_faults, *of_swaps], key=lambda part: part.steps)
        description = " ".join(part.sentences for part in parts)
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
        pairs = itertools.product(self._operations_at(first), self._operations_at(second))
        related = [(a, b) for a, b in pairs if a.place == b.place and (a.is_write or b.is_write or a.locks)]
        if not related:  # as with a view, a trigger or a function
            return self._describe_requests(first, second)
        early, late = max(related, key=lambda pair: _relevance(*pair))
        later = [own for own in self._operations if own.actor == early.actor and own.step > early.step]
        is_read = not early.is_write and not early.has_failed
        writes = [own.step for own in later if own.is_write]
        is_valid = is_read and bool(writes) and max(writes) < late.step
        if is_read and late.has_effect and not is_valid:
            return self._describe_stale_read(early, late, [own for own in later if own.step > late.step])
        sentence = (
            f"{early.actor} {acts(early, late)} {_in_step(early)}, before {late.actor} {acts(late, early)} "
            f"{_in_step(late)}."
        )
        return _Part(sentence, (early.step, late.step), early.step, early, is_valid_read=is_valid)

    def _describe_stale_read(self, read: Operation, write: Operation, later: Sequence[Operation]) -> _Part:
        """Describe a read that misses a write, and what its actor does next."""
        sentences = (
            f"{read.actor} {finds(read, write)} in step {read.step}, and misses that {write.actor} {does(write)} "
            f"({when(write)})."
        )
        writes = [own for own in later if own.is_write]
        effect = next((own for own in writes if own.place == read.place), writes[0] if writes else None)
        rereads = [
            own
            for own in later
            if own.place == read.place and not own.is_write and (effect is None or own.step < effect.step)
        ]
        sequel = [*rereads[-1:], *filter(None, [effect])]
        for own in sequel:
            sentences += f" In step {own.step}, {own.actor} {acts(own, write).removesuffix(',')}."
        steps = (read.step, write.step, *(own.step for own in sequel))
        return _Part(sentences, steps, effect.step if effect else read.step, write, read.step)

    def _describe_requests(self, first: int, second: int) -> _Part:
        """Describe a pair by the text of its requests. The commit of a single write stands for that write."""
        numbers = []
        for number in (first, second):
            requests = {
                operation.step for operation in self._operations_at(number) if operation.committed == number
            }
            if self._events[number - 1].summary == "autocommit":
                requests = {self._previous_request(number)}
            numbers.append(requests.pop() if len(requests) == 1 else number)
        early, late = numbers
        actor, other = (self._events[number - 1].option.actor for number in numbers)
        ending = f" in step {late}" if late <= self._length else ", which it is about to do"
        sentence = f"{actor} {self._runs(early)} in step {early}, before {other} {self._runs(late)}{ending}."
        return _Part(sentence, (early, late), early, next(iter(self._operations_at(early)), None))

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
