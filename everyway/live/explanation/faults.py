"""Proposes what crashes, lost answers and pauses did to the writes around them."""

import itertools
from collections.abc import Iterator, Sequence

from ..events import LiveEvent, UnsentRequest
from ..search.schedule import FAULTS, Move
from .conflict import Candidate, Conflict, Pattern
from .operations import POSTGRES, REDIS, Operation
from .statements import table_uses

MAX_WRITES_BEFORE_CRASH = 8
_REDIS_WRITES = ("SET", "DEL", "UNLINK", "PUSH", "ADD", "INCR", "DECR", "PUBLISH", "REM", "XACK")
"""Parts of the names of commands that write. The server never saw an unsent command, so it cannot be asked."""


def find_fault_effects(events: Sequence[LiveEvent], operations: Sequence[Operation]) -> Iterator[Candidate]:
    """Yield the conflicts that involve a fault."""
    for number, event in enumerate(events, 1):
        own = [one for one in operations if one.actor == event.option.actor]
        if event.option.move in (Move.CRASH, Move.LOSS):
            yield from _repeated_write(number, events, own, operations)
        if event.option.move is Move.CRASH:
            yield from _interrupted(number, events, own)
    yield from _expired_lock(events, operations)


def _repeated_write(
    fault: int, events: Sequence[LiveEvent], own: Sequence[Operation], operations: Sequence[Operation]
) -> Iterator[Candidate]:
    is_crash = events[fault - 1].option.move is Move.CRASH
    for first in own:
        if not first.committed or first.is_pop or first.step > fault:
            continue
        if not is_crash and fault not in (first.step, first.committed):
            continue
        request = events[first.step - 1].request
        for again in operations:
            is_same = again.place == first.place and events[again.step - 1].request == request
            is_retry = again.actor == first.actor or (is_crash and first.server not in (POSTGRES, REDIS))
            is_idempotent = first.verb in ("SET", "HSET", "DEL", "PUT", "DELETE", "EXPIRE", "PEXPIRE")
            if is_same and is_retry and not is_idempotent and again.step > fault and again.committed:
                cause = f"{first.actor} crashes in step {fault}" if is_crash else "the answer is lost"
                description = (
                    f"The {first.verb} of {first.actor} on {first.subject} takes effect in step {first.committed}, "
                    f"but {cause}. In step {again.step}, {again.actor} sends the same request again."
                )
                steps, culprit = (first.step, fault, again.step), fault if is_crash else again.step
                conflict = Conflict.on(first, Pattern.REPEATED_WRITE, description, steps, culprit=culprit)
                if is_crash:
                    yield Candidate(conflict, ((first.step, fault),), repetition=again.step)
                else:
                    yield Candidate(conflict, fault=fault)
                break


def _interrupted(crash: int, events: Sequence[LiveEvent], own: Sequence[Operation]) -> Iterator[Candidate]:
    """Yield a candidate cause for each of the last committed writes before the crash."""
    starts = [n for n, one in enumerate(events[:crash], 1) if one.option.move is Move.RESTART]
    before = [one for one in own if max(starts, default=0) < one.step < crash and one.has_effect]
    for write in [one for one in before if one.committed][-MAX_WRITES_BEFORE_CRASH:]:
        uncommitted = [one for one in before if not one.committed and not 0 < one.closed < crash]
        undone = [one for one in uncommitted if one.server != write.server]
        conflict = _describe_crash(write, crash, undone, events[crash - 1].unsent)
        yield Candidate(conflict, ((write.step, crash),))


def _describe_crash(
    write: Operation, crash: int, undone: Sequence[Operation], unsent: UnsentRequest | None
) -> Conflict:
    """Describe a crash after a write. It is a dual write if a write to another server is left undone."""
    verb = "takes an item from" if write.is_pop else "writes to"
    when = f"in step {write.step}"
    if write.committed != write.step:
        when = f"(step {write.step}, committed in {write.committed})"
    start = f"{write.actor} {verb} {write.subject} {when}, and crashes in step {crash}"
    is_dual, steps, end = bool(undone), [write.step, crash], ""
    if undone:
        end = f", before it commits its write to {undone[-1].subject}"
        steps.append(undone[-1].step)
    elif unsent is not None:
        is_write = _is_write(unsent.server, unsent.request)
        is_dual = is_write and unsent.server != write.server
        end = f", before its {'write' if is_write else 'next request'} to {unsent.server}"
    pattern = Pattern.DUAL_WRITE if is_dual and not write.is_pop else Pattern.CRASH_AFTER_WRITE
    return Conflict.on(write, pattern, f"{start}{end}.", steps, culprit=crash)


def _is_write(server: str, request: str) -> bool:
    if server == POSTGRES:
        return any(use.verb != "SELECT" for use in table_uses(request))
    if server == REDIS:
        names = [command.partition(" ")[0].upper() for command in request.split("; ")]
        return any(part in name for name in names for part in _REDIS_WRITES)
    return request.startswith(("POST ", "PUT ", "PATCH ", "DELETE "))


def _expired_lock(events: Sequence[LiveEvent], operations: Sequence[Operation]) -> Iterator[Candidate]:
    writes = sorted(
        (one for one in operations if one.server == REDIS and one.has_effect), key=lambda one: one.target
    )
    writes = [one for one in writes if "EXPIRE" not in one.verb]
    for first, second in itertools.pairwise(writes):
        if not (
            first.locks and second.locks and first.target == second.target and first.actor != second.actor
        ):
            continue
        between = range(first.step + 1, second.step)
        passes = [n for n in between if events[n].time > events[n - 1].time and not events[n - 1].server]
        has_crashed = any(
            (one.option.actor, one.option.move) == (first.actor, Move.CRASH) for one in events[first.step :]
        )
        later = [one for one in operations if one.actor == first.actor and passes and one.step > passes[0]]
        if later and not has_crashed:
            longest = max(passes, key=lambda n: events[n].time - events[n - 1].time)
            description = (
                f"{first.actor} acquires {first.subject} in step {first.step}. It expires, and {second.actor} acquires "
                f"it in step {second.step}, although {first.actor} has not released it, and goes on in step "
                f"{later[0].step}."
            )
            steps = (first.step, longest, second.step, later[0].step)
            conflict = Conflict.on(first, Pattern.EXPIRED_LOCK, description, steps, culprit=longest)
            if events[longest - 1].option.move in FAULTS:
                yield Candidate(conflict, fault=longest)
            elif later[-1].step > second.step:  # the holder sleeps
                yield Candidate(conflict, ((second.step, later[-1].committed or later[-1].step),))
