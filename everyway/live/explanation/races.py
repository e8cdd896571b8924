"""Proposes the races between actors. Lost update, write skew and read skew are as in Berenson et al. (1995)."""

import itertools
import re
from collections.abc import Iterator, Sequence

from attrs import evolve

from .conditions import equal, fixed_values, is_literal, is_number, satisfies
from .conflict import NEXT_COMMIT, Candidate, Conflict, Pattern, Swap
from .operations import POSTGRES, REDIS, Operation, brief
from .wording import does, does_at, finds, format_value, when

MAX_MISSES = 200
"""Only this many missed writes are analysed, those nearest to their reads, since pairs of them are compared."""
_STATUS = re.compile(r"'?[\w -]+'?")
"""A word or a truth value, as opposed to a document that both actors may have derived from the old one."""
Miss = tuple[Operation, Operation]
"""A read, and another actor's write that it did not see, but that may have changed its answer."""


def find_races(operations: Sequence[Operation]) -> Iterator[Candidate]:
    """Yield the races of a schedule, in no particular order."""
    reads = [one for one in operations if not one.is_write and one.ended and not one.has_failed]
    writes = [one for one in operations if one.has_effect]
    misses = [
        (read, write)
        for read, write in itertools.product(reads, writes)
        if read.actor != write.actor and not read.sees(write) and affects(write, read) is not False
    ]
    misses.sort(key=lambda one: abs(one[0].step - one[1].step))
    current = (one for one in misses if not _reads_again(*one, reads, operations))
    misses = sorted(itertools.islice(current, MAX_MISSES), key=lambda one: one[0].step)
    for read, write in misses:
        later = [one for one in operations if one.actor == read.actor and one.step > read.step]
        for own in later:
            if own.is_write and write.committed:
                yield from _lost_update(read, write, own)
                yield from _check_then_insert(read, write, own, misses)
                yield from _stale_cache(read, write, own, operations)
            elif not own.is_write:
                yield from _read_skew(read, write, own, writes)
        yield from _read_before_commit(read, write, operations)
    for first, second in itertools.combinations(misses, 2):
        yield from _write_skew(first, second)
    pairs = [(a, b) for a, b in itertools.combinations(writes, 2) if a.actor != b.actor and _overwrites(b, a)]
    for one, other in itertools.combinations(pairs[-MAX_MISSES:], 2):
        yield from _opposite_orders(one, other)
    yield from _deadlock(operations)


def affects(write: Operation, read: Operation) -> bool | None:
    """Return whether a write changes the answer to a read; None if that cannot be told."""
    if write.place != read.place:
        return False
    changed, used = write.changes.keys(), read.tested | read.selected
    if write.server != POSTGRES:
        return "*" in used or not write.values or not used.isdisjoint(changed)
    if write.verb in ("INSERT", "UPSERT"):
        return satisfies(write.values, read.conditions)
    if write.verb == "UPDATE" and write.values and "*" not in used and used.isdisjoint(changed):
        return False
    if any(map(write.selects, read.rows)):
        return True
    if read.rows and read.tested.isdisjoint(changed) and all(_excludes(write, row) for row in read.rows):
        return False
    old = write.before | fixed_values(write.conditions)
    answers = {satisfies(row, read.conditions) for row in (old, old | write.values)}
    return True if True in answers else None if None in answers else False


def _excludes(write: Operation, row: dict[str, str]) -> bool:
    return satisfies(row, write.conditions) is False


def _reads_again(
    read: Operation, write: Operation, reads: Sequence[Operation], operations: Sequence[Operation]
) -> bool:
    """Return whether the actor repeats the read before it writes anything, so that the first answer is obsolete."""
    own = (one for one in operations if one.actor == read.actor and one.has_effect and one.step > read.step)
    until = next((one.step for one in own if one.place == read.place), None)
    return any(
        (one.actor, one.place) == (read.actor, read.place)
        and read.step < one.step < (until or one.step + 1)
        and (one.sees(write) or (one.conditions, one.selected) == (read.conditions, read.selected))
        and ("*" in one.selected or one.selected >= read.selected & write.changes.keys())
        and affects(write, one) is not False
        for one in reads
    )


def _swap_of(read: Operation, write: Operation) -> Swap:
    """Return the steps that decide whether a read sees a write: the one that takes its snapshot, and the commit."""
    if (
        read.locks and read.rows and read.step < write.step
    ):  # once the write has begun, the read would wait for it
        return read.step, write.step
    return min(read.step, read.snapshot), write.committed or NEXT_COMMIT


def _blame_read(read: Operation, write: Operation, conflict: Conflict) -> Candidate:
    return Candidate(evolve(conflict, stale_read=read.step), (_swap_of(read, write),))


def _lost_update(read: Operation, other: Operation, own: Operation) -> Iterator[Candidate]:
    if own.place != read.place or not own.committed or own.ended <= other.committed:
        return
    if read.server == POSTGRES and (own.verb, other.verb) != ("UPDATE", "UPDATE"):
        return
    for row in (one for one in read.rows if own.selects(one) and other.selects(one)):
        columns = [
            name
            for name, value in other.changes.items()
            if name in row
            and is_literal(own.values.get(name, ""))
            and name not in own.tested
            and (equal(value, row[name]) is False or not is_literal(value))
            and equal(own.before.get(name, row[name]), row[name]) is not False
        ]
        # First the columns that are put back, then numbers, then such as a status, and last those that are cleared.
        columns.sort(
            key=lambda name: (
                name in own.changes,
                not is_number(own.values[name]),
                own.values[name] == "NULL",
            )
        )
        if not columns:
            continue
        column = columns[0]
        old, lost, new = row[column], other.values[column], own.values[column]
        if read.is_empty and not is_number(new):
            continue
        start = (
            f"{own.actor} reads {format_value(read, column, old)} from {own.subject} in step {read.step}, "
            f"and misses that {other.actor} "
            + (f"writes {brief(lost, own.all_values)}" if is_literal(lost) else f"changes it with {lost}")
            + f" ({when(other)}). In step {own.step}, {own.actor} "
        )
        pattern, end = Pattern.LOST_UPDATE, f"overwrites that with {brief(new, own.all_values)}."
        if column not in own.changes:
            end = f"writes the old {brief(new, own.all_values)} back."
        elif equal(new, lost) and not is_number(new) and (old == "NULL" or _STATUS.fullmatch(new)):
            pattern, end = Pattern.CHECK_THEN_UPDATE, "makes the same change again."
        elif equal(new, lost):
            end = f"writes {brief(new, own.all_values)} too, so one of the two changes is lost."
        steps = (read.step, other.step, own.step)
        conflict = Conflict.on(
            own, pattern, start + end, steps, columns, culprit=own.step, read=old, written=(lost, new)
        )
        yield _blame_read(read, other, conflict)
        return


def _check_then_insert(
    read: Operation, other: Operation, own: Operation, misses: Sequence[Miss]
) -> Iterator[Candidate]:
    is_duplicate = "duplicate key" in own.answer or "exclusion constraint" in own.answer
    if own.place != read.place or not (own.committed or is_duplicate or own.verb == "SADD"):
        return
    if own.step < other.step and not is_duplicate:  # this read was still valid when its actor relied on it
        return
    if read.server == POSTGRES:
        # Where the condition cannot be evaluated, it suffices that both actors ask the same before they insert.
        is_match = affects(other, read) or any(
            write is own and (one.actor, one.request) == (other.actor, read.request) and one.step < other.step
            for one, write in misses
        )
        if (own.verb, other.verb) != ("INSERT", "INSERT") or not is_match or affects(own, read) is False:
            return
    elif not _sets_missing_key(read, other, own):
        return
    ending = " and fails on the constraint" if is_duplicate else ""
    row = "a matching row" if affects(other, read) else "a row"
    what = f"inserts {row}" if read.server == POSTGRES else "sets it"
    again = "inserts one" if read.server == POSTGRES else "sets it"
    description = (
        f"{read.actor} {finds(read, other)} in step {read.step}, and misses that {other.actor} {what} "
        f"({when(other)}). In step {own.step}, {own.actor} {again} too{ending}."
    )
    columns = [name for name in own.values if name in read.tested]
    steps = (read.step, other.step, own.step)
    conflict = Conflict.on(read, Pattern.CHECK_THEN_INSERT, description, steps, columns, culprit=own.step)
    yield _blame_read(read, other, conflict)


def _sets_missing_key(read: Operation, other: Operation, own: Operation) -> bool:
    is_blind = not own.locks and (own.verb == "SADD" or all(map(is_literal, own.values.values())))
    return (
        is_blind
        and read.is_empty
        and read.verb != "HGETALL"
        and bool(own.values.keys() & other.values.keys())
    )


def _write_skew(first: Miss, second: Miss) -> Iterator[Candidate]:
    (read_a, write_b), (read_b, write_a) = first, second
    if (read_a.actor, read_b.actor) != (write_a.actor, write_b.actor):
        return
    for read, missed, own in ((read_a, write_b, write_a), (read_b, write_a, write_b)):
        is_affected = affects(missed, read) or (not read.rows and missed.changes)
        if not (read.server == POSTGRES and read.step < own.step and own.committed and is_affected):
            return
    if write_a.place == write_b.place and not _excludes(
        write_a, write_b.before | fixed_values(write_b.conditions)
    ):
        return
    description = " ".join(
        f"{read.actor} {finds(read, missed)} in step {read.step}, then {does_at(own)} in step {own.step}."
        for read, missed, own in ((read_a, write_b, write_a), (read_b, write_a, write_b))
    )
    # The actor that writes first has acted on a value that was still valid.
    stale, last = max((read_a, write_a), (read_b, write_b), key=lambda pair: pair[1].step)
    conflict = Conflict.on(
        last,
        Pattern.WRITE_SKEW,
        f"{description} Neither read sees the other's write, and both writes succeed.",
        (one.step for one in (*first, *second)),
        dict.fromkeys([*write_a.changes, *write_b.changes]),
        culprit=last.step,
        stale_read=stale.step,
    )
    yield Candidate(conflict, (_swap_of(*first), _swap_of(*second)))


def _stale_cache(
    read: Operation, other: Operation, own: Operation, operations: Sequence[Operation]
) -> Iterator[Candidate]:
    if (read.server, own.server) != (POSTGRES, REDIS) or not own.committed or own.step < other.step:
        return
    row = next(filter(other.selects, read.rows), {})
    copies = [
        name
        for name, new in other.changes.items()
        for value in own.values.values()
        if name in row
        and (equal(row[name], value) or _contains(value, name, row[name]))
        and not equal(new, row[name])
    ]
    # A pickle or a rendered page does not show its values. It is a cache if its actor had found the key missing.
    on_key = [one for one in operations if one.place == own.place]
    has_missed = any(one.actor == own.actor and one.is_empty and one.step < read.step for one in on_key)
    is_fill = has_missed and any(map(is_literal, own.values.values()))
    updates = [one for one in on_key if one.actor == other.actor and one.has_effect]
    if not (copies or is_fill) or not updates or updates[-1].step > own.step:
        return
    update = updates[-1]
    early = ", before it commits" if update.step < other.committed else ""
    stored = (
        f"stores the old {brief(row[copies[0]], own.all_values)} there"
        if copies
        else "fills the key from its old read"
    )
    description = (
        f"{read.actor} {finds(read, other)} in step {read.step}. {other.actor} {does(other)} ({when(other)}), "
        f"and runs {update.verb} on {own.subject} in step {update.step}{early}. In step {own.step}, "
        f"{own.actor} {stored}."
    )
    steps, old = (read.step, other.step, update.step, own.step), row[copies[0]] if copies else None
    conflict = Conflict.on(own, Pattern.STALE_CACHE, description, steps, copies, culprit=own.step, read=old)
    yield _blame_read(read, other, conflict)


def _contains(document: str, name: str, value: str) -> bool:
    """Return whether JSON text has a field with a value."""
    text, plain = document.replace('"', "").replace(": ", ":"), value.strip("'")
    return any(f"{name}:{plain}{end}" in text for end in ",}")


def _read_before_commit(
    read: Operation, write: Operation, operations: Sequence[Operation]
) -> Iterator[Candidate]:
    if not (write.step < read.step and not 0 < write.closed < read.step and affects(write, read)):
        return
    for sent, taken in itertools.combinations(
        (one for one in operations if write.step < one.step < read.step), 2
    ):
        is_handed_over = (sent.actor, taken.actor, sent.place) == (write.actor, read.actor, taken.place)
        if is_handed_over and sent.server == REDIS and sent.has_effect and taken.is_pop and taken.has_effect:
            description = (
                f"{write.actor} {does_at(write)} in step {write.step}, and writes to {sent.subject} "
                f"in step {sent.step}, before it commits. {read.actor} takes an item from there in step {taken.step}, "
                f"and {finds(read, write)} in step {read.step}."
            )
            steps = (write.step, sent.step, taken.step, read.step)
            conflict = Conflict.on(
                read, Pattern.READ_BEFORE_COMMIT, description, steps, read.tested, culprit=sent.step
            )
            yield Candidate(conflict, (_swap_of(read, write),))
            return


def _read_skew(
    read: Operation, write: Operation, again: Operation, writes: Sequence[Operation]
) -> Iterator[Candidate]:
    for other in writes:
        is_together = other is not write and other.actor == write.actor and other.committed == write.committed
        if is_together and again.sees(other) and affects(write, read) and affects(other, again):
            description = (
                f"{read.actor} {finds(read, write)} in step {read.step}, before {write.actor} commits its changes "
                f"in step {write.committed}, and {finds(again, other)} in step {again.step}, after that."
            )
            steps = (read.step, write.step, other.step, again.step)
            conflict = Conflict.on(
                write, Pattern.READ_SKEW, description, steps, write.changes, culprit=again.step
            )
            yield _blame_read(read, write, conflict)
            return


def _same_row(first: Operation, second: Operation) -> bool:
    if first.place != second.place:
        return False
    return any(
        a.verb != "INSERT"
        and a.selects(b.before | b.values | fixed_values(b.conditions) | (b.rows or [{}])[0])
        for a, b in ((first, second), (second, first))
    )


def _overwrites(second: Operation, first: Operation) -> bool:
    differs = any(equal(value, first.values.get(name)) is False for name, value in second.values.items())
    return differs and 0 < first.committed < second.committed and _same_row(first, second)


def _opposite_orders(one: Miss, other: Miss) -> Iterator[Candidate]:
    (a, b), (c, d) = one, other
    if (a.actor, b.actor) == (d.actor, c.actor) and a.server != c.server:
        description = " ".join(
            f"In {y.subject}, {x.actor} {does(x)} in step {x.step}, and then {y.actor} {does(y)} in step {y.step}."
            for x, y in (one, other)
        )
        last = max(b, d, key=lambda write: write.step)
        description += " So the two servers keep the values of different actors."
        steps = (write.step for write in (a, b, c, d))
        conflict = Conflict.on(
            last, Pattern.DUAL_WRITE, description, steps, [*a.values, *c.values], culprit=last.step
        )
        overwritten = a if last is b else c
        yield Candidate(conflict, ((overwritten.step, last.step),))


def _deadlock(operations: Sequence[Operation]) -> Iterator[Candidate]:
    victim = next((one for one in operations if "deadlock detected" in one.answer), None)
    if victim is None:
        return
    now, sentences, steps, swaps = victim.ended, [], [], []
    waiting = {
        one.step: one for one in reversed(operations) if one.step < now and not 0 < one.ended < now
    }.values()
    for one in sorted(waiting, key=lambda one: one.step):
        held = [
            other
            for other in operations
            if other.actor != one.actor
            and (other.has_effect or other.locks)
            and 0 < other.ended < now
            and not 0 < other.closed < now
            and _same_row(one, other)
        ]
        holder = f", which {held[0].actor} has locked in step {held[0].step}" if held else ""
        sentences.append(f"In step {one.step}, {one.actor} waits for {one.subject}{holder}.")
        steps += [one.step, *(other.step for other in held[:1])]
        swaps += [(min(other.step, one.step), max(other.step, one.step)) for other in held[:1]]
    sentences.append(f"PostgreSQL aborts the transaction of {victim.actor} in step {now}.")
    culprit = max(steps, default=None)
    conflict = Conflict.on(victim, Pattern.DEADLOCK, " ".join(sentences), steps or [now], culprit=culprit)
    # If the text does not show which rows are locked, the locks of the waiting actors on the same tables are tried.
    swaps = swaps or [
        (other.step, one.step)
        for one in waiting
        for other in operations
        if other.actor != one.actor and other.place == one.place and other.step < one.step
        if other.has_effect or other.locks
    ]
    yield from (Candidate(conflict, (swap,)) for swap in sorted(swaps, reverse=True))
