"""Finds the races between actors. Lost update, write skew and read skew are as in Berenson et al. (1995)."""

from __future__ import annotations

import itertools
import re
from collections.abc import Iterator, Sequence

from .conditions import equal, fixed_values, is_literal, is_number, satisfies
from .conflict import Conflict, Pattern
from .operations import POSTGRES, REDIS, VALUE, Operation, brief

MAX_MISSES = 200
"""Only this many missed writes are analysed, those nearest to their reads, since pairs of them are compared."""
_STATUS = re.compile(r"'?[\w -]+'?")
"""A word or a truth value, as opposed to a document that both actors may have derived from the old one."""
Miss = tuple[Operation, Operation]
"""A read, and another actor's write that it did not see, but that may have changed its answer."""


def find_races(operations: Sequence[Operation], fatal: Sequence[Operation]) -> Iterator[Conflict]:
    """Yield the races of a schedule, in no particular order. ``fatal`` is the last request of an actor that failed."""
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
                yield from _stale_cache(read, write, own, writes)
            elif not own.is_write:
                yield from _read_skew(read, write, own, writes)
        yield from _read_before_commit(read, write, operations)
        yield from _stale_read(read, write, later)
    for first, second in itertools.combinations(misses, 2):
        yield from _write_skew(first, second)
    pairs = [(a, b) for a, b in itertools.combinations(writes, 2) if a.actor != b.actor and _overwrites(b, a)]
    for one, other in itertools.combinations(pairs[-MAX_MISSES:], 2):
        yield from _opposite_orders(one, other)
    yield from _overlaps(operations, fatal)
    yield from _deadlock(operations)


def find_rereads(operations: Sequence[Operation], checked: Sequence[Operation]) -> Iterator[Conflict]:
    """Yield the updates of a checked column whose actor read it both before and after another actor's update.

    An ORM may keep the first value in its identity map. The requests cannot show that, so no pattern is named.
    """
    updates = [one for one in operations if one.verb == "UPDATE" and one.committed]
    for other, own in itertools.combinations(updates, 2):
        if own.actor == other.actor or not _overwrites(own, other):
            continue
        names = {name for one in checked if one.place == own.place for name in one.selected | one.tested}
        columns = [name for name in other.changes if name in own.changes and names & {name, "*"}]
        reads = [
            one
            for one in operations
            if (one.actor, one.place, one.is_write) == (own.actor, own.place, False)
            and one.step < own.step
            and any(other.selects(row) and row.keys() & columns for row in one.rows)
        ]
        if (stale := [one for one in reads if not one.sees(other)]) and reads[-1].sees(other):
            old, new = stale[-1], reads[-1]
            description = (
                f"{own.actor} {_finds(old, other)} in step {old.step}, and {other.actor} {_does(other)} "
                f"({_when(other)}). {own.actor} then {_finds(new, other)} in step {new.step}, and {_does(own)} "
                f"in step {own.step}."
            )
            yield Conflict.on(own, None, description, (old.step, other.step, new.step, own.step), columns)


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


def _show(one: Operation, column: str, value: str) -> str:
    if one.server == REDIS and value == "NULL":
        value = "nil"
    return brief(value) if (one.server, column) == (REDIS, VALUE) else f"{column} = {brief(value)}"


def _does(write: Operation) -> str:
    """Return a write as a predicate, such as "writes stock = 4"."""
    literals = [
        _show(write, *one) for one in write.changes.items() if write.server == POSTGRES or is_literal(one[1])
    ]
    if write.verb == "INSERT":
        return "inserts a row"
    if write.verb in ("DELETE", "DEL", "UNLINK"):
        return "deletes it"
    return f"writes {', '.join(literals[:3])}" if literals else f"changes it with {write.verb}"


def _does_at(write: Operation) -> str:
    """Return a write as a predicate that names its row or key."""
    before, is_pronoun, after = f"{_does(write)} ".partition(" it ")
    if is_pronoun and not before.startswith("writes"):
        return f"{before} {write.subject} {after}".strip()
    return f"{_does(write)} {'into' if write.verb == 'INSERT' else 'in'} {write.subject}"


def _when(write: Operation) -> str:
    is_later = write.committed > write.ended + 1
    return f"step {write.step}, committed in {write.committed}" if is_later else f"step {write.step}"


def _finds(read: Operation, write: Operation) -> str:
    """Return a read as a predicate, with the columns that a write changes."""
    if read.is_empty:
        return (
            f"finds no row in {read.subject}"
            if read.server == POSTGRES
            else f"finds nothing at {read.subject}"
        )
    row = next(filter(write.selects, read.rows), {})
    if values := [_show(read, name, row[name]) for name in write.changes if name in row]:
        return f"reads {', '.join(values[:3])} from {write.subject}"
    if not read.rows and len(read.answer) < 20 and read.answer:
        return f"gets {read.answer.removeprefix('(').removesuffix(')')} from {read.subject}"
    return f"reads {read.subject}"


def _lost_update(read: Operation, other: Operation, own: Operation) -> Iterator[Conflict]:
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
            f"{own.actor} reads {_show(read, column, old)} from {own.subject} in step {read.step}, and misses that "
            f"{other.actor} "
            + (f"writes {brief(lost)}" if is_literal(lost) else f"changes it with {lost}")
            + f" ({_when(other)}). In step {own.step}, {own.actor} "
        )
        pattern, end = Pattern.LOST_UPDATE, f"overwrites that with {brief(new)}."
        if column not in own.changes:
            end = f"writes the old {brief(new)} back."
        elif equal(new, lost) and not is_number(new) and (old == "NULL" or _STATUS.fullmatch(new)):
            pattern, end = Pattern.CHECK_THEN_UPDATE, "makes the same change again."
        elif equal(new, lost):
            end = f"writes {brief(new)} too, so one of the two changes is lost."
        steps = (read.step, other.step, own.step)
        yield Conflict.on(
            own, pattern, start + end, steps, columns, culprit=own.step, read=old, written=(lost, new)
        )
        return


def _check_then_insert(
    read: Operation, other: Operation, own: Operation, misses: Sequence[Miss]
) -> Iterator[Conflict]:
    is_duplicate = "duplicate key" in own.answer or "exclusion constraint" in own.answer
    if own.place != read.place or not (own.committed or is_duplicate or own.verb == "SADD"):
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
    first, last = sorted((other, own), key=lambda one: one.ended)
    ending = " and fails on the constraint" if is_duplicate else ""
    row = "a matching row" if affects(other, read) else "a row"
    what = f"inserts {row}" if read.server == POSTGRES else "sets it"
    again = "inserts one" if read.server == POSTGRES else "sets it"
    start, missed = (
        f"{read.actor} {_finds(read, other)} in step {read.step}",
        f"{other.actor} {what} ({_when(other)})",
    )
    description = f"{start}, and misses that {missed}. In step {own.step}, {own.actor} {again} too{ending}."
    if own.step < other.step and not ending:
        description = f"{start}, and {again} in step {own.step}. It misses that {missed}."
    columns = [name for name in own.values if name in read.tested]
    yield Conflict.on(
        read,
        Pattern.CHECK_THEN_INSERT,
        description,
        (read.step, first.step, last.step),
        columns,
        culprit=last.step,
    )


def _sets_missing_key(read: Operation, other: Operation, own: Operation) -> bool:
    is_blind = not own.locks and (own.verb == "SADD" or all(map(is_literal, own.values.values())))
    return (
        is_blind
        and read.is_empty
        and read.verb != "HGETALL"
        and bool(own.values.keys() & other.values.keys())
    )


def _write_skew(first: Miss, second: Miss) -> Iterator[Conflict]:
    (read_a, write_b), (read_b, write_a) = first, second
    if (read_a.actor, read_b.actor) != (write_a.actor, write_b.actor):
        return
    if not all(
        read.step < write.step and write.committed for read, write in ((read_a, write_a), (read_b, write_b))
    ):
        return
    if not all(affects(write, read) or (not read.rows and write.changes) for read, write in (first, second)):
        return
    if write_a.place == write_b.place and not _excludes(
        write_a, write_b.before | fixed_values(write_b.conditions)
    ):
        return
    description = " ".join(
        f"{read.actor} {_finds(read, missed)} in step {read.step}, then {_does_at(own)} in step {own.step}."
        for read, missed, own in ((read_a, write_b, write_a), (read_b, write_a, write_b))
    )
    last = max(write_a, write_b, key=lambda one: one.step)
    yield Conflict.on(
        last,
        Pattern.WRITE_SKEW,
        f"{description} Neither read sees the other's write, and both writes succeed.",
        (one.step for one in (*first, *second)),
        dict.fromkeys([*write_a.changes, *write_b.changes]),
        culprit=last.step,
    )


def _stale_cache(
    read: Operation, other: Operation, own: Operation, writes: Sequence[Operation]
) -> Iterator[Conflict]:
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
    updates = [one for one in writes if (one.actor, one.place) == (other.actor, own.place)]
    if copies and updates and updates[-1].step < own.step:
        description = (
            f"{read.actor} {_finds(read, other)} in step {read.step}. {other.actor} {_does(other)} ({_when(other)}), "
            f"and runs {updates[-1].verb} on {own.subject} in step {updates[-1].step}. In step {own.step}, "
            f"{own.actor} stores the old {brief(row[copies[0]])} there."
        )
        steps = (read.step, other.step, updates[-1].step, own.step)
        yield Conflict.on(
            own, Pattern.STALE_CACHE, description, steps, copies, culprit=own.step, read=row[copies[0]]
        )


def _contains(document: str, name: str, value: str) -> bool:
    """Return whether JSON text has a field with a value."""
    text, plain = document.replace('"', "").replace(": ", ":"), value.strip("'")
    return any(f"{name}:{plain}{end}" in text for end in ",}")


def _read_before_commit(
    read: Operation, write: Operation, operations: Sequence[Operation]
) -> Iterator[Conflict]:
    if not (write.step < read.step and not 0 < write.closed < read.step and affects(write, read)):
        return
    for sent, taken in itertools.combinations(
        (one for one in operations if write.step < one.step < read.step), 2
    ):
        is_handed_over = (sent.actor, taken.actor, sent.place) == (write.actor, read.actor, taken.place)
        if is_handed_over and sent.server == REDIS and sent.has_effect and taken.is_pop and taken.has_effect:
            description = (
                f"{write.actor} {_does_at(write)} in step {write.step}, and writes to {sent.subject} "
                f"in step {sent.step}, before it commits. {read.actor} takes an item from there in step {taken.step}, "
                f"and {_finds(read, write)} in step {read.step}."
            )
            steps = (write.step, sent.step, taken.step, read.step)
            yield Conflict.on(
                read, Pattern.READ_BEFORE_COMMIT, description, steps, read.tested, culprit=sent.step
            )
            return


def _read_skew(
    read: Operation, write: Operation, again: Operation, writes: Sequence[Operation]
) -> Iterator[Conflict]:
    for other in writes:
        is_together = other is not write and other.actor == write.actor and other.committed == write.committed
        if is_together and again.sees(other) and affects(write, read) and affects(other, again):
            description = (
                f"{read.actor} {_finds(read, write)} in step {read.step}, before {write.actor} commits its changes "
                f"in step {write.committed}, and {_finds(again, other)} in step {again.step}, after that."
            )
            steps = (read.step, write.step, other.step, again.step)
            yield Conflict.on(write, Pattern.READ_SKEW, description, steps, write.changes, culprit=again.step)
            return


def _stale_read(read: Operation, write: Operation, later: Sequence[Operation]) -> Iterator[Conflict]:
    """Yield a write that comes between a read and a later request of the reader, without naming a pattern."""
    after = [
        one
        for one in later
        if (one.ended or one.step) > write.step and (one.is_write or one.place == read.place)
    ]
    own = next((one for one in after if one.place == read.place), after[0] if after else None)
    if own and (affects(write, read) or (own.place == read.place and own.has_effect and write.committed)):
        outcome = "fails" if own.has_failed else "changes nothing" if own.ended else "waits"
        action = _does_at(own) if own.has_effect else f"tries {own.verb} on {own.subject}, which {outcome}"
        action = action if own.is_write else _finds(own, write)
        description = (
            f"{read.actor} {_finds(read, write)} in step {read.step}, and misses that {write.actor} {_does(write)} "
            f"({_when(write)}). In step {own.step}, {own.actor} {action}."
        )
        yield Conflict.on(write, None, description, (read.step, write.step, own.step), write.changes)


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


def _opposite_orders(one: Miss, other: Miss) -> Iterator[Conflict]:
    (a, b), (c, d) = one, other
    if (a.actor, b.actor) == (d.actor, c.actor) and a.server != c.server:
        description = " ".join(
            f"In {y.subject}, {x.actor} {_does(x)} in step {x.step}, and then {y.actor} {_does(y)} in step {y.step}."
            for x, y in (one, other)
        )
        last = max(b, d, key=lambda write: write.step)
        description += " So the two servers keep the values of different actors."
        steps = (write.step for write in (a, b, c, d))
        yield Conflict.on(
            last, Pattern.DUAL_WRITE, description, steps, [*a.values, *c.values], culprit=last.step
        )


def _overlaps(operations: Sequence[Operation], fatal: Sequence[Operation]) -> Iterator[Conflict]:
    """Yield the requests that fail on, overwrite unseen, or see half of another actor's work, without a pattern."""
    for other, own in itertools.combinations(operations[-MAX_MISSES:], 2):
        if own.actor == other.actor or own.place != other.place or not other.has_effect:
            continue
        steps = [other.step, own.step]
        if not own.is_write:
            rest = [
                one
                for one in operations
                if one.actor == other.actor and one.has_effect and one.step > other.step and not own.sees(one)
            ]
            if not (own.sees(other) and affects(other, own) and (rest or own.is_empty or own in fatal)):
                continue
            result = _finds(own, other)
            if rest:
                result += f", but does not see that {other.actor} {_does_at(rest[0])} ({_when(rest[0])})"
                steps.append(rest[0].step)
        elif "duplicate key" in own.answer and other.verb == "INSERT":
            result = "inserts one too, and fails on the constraint"
        elif _overwrites(own, other) and not own.before:
            result = f"{_does(own)}, without having read it"
        else:
            continue
        description = (
            f"{other.actor} {_does_at(other)} ({_when(other)}). In step {own.step}, {own.actor} {result}."
        )
        yield Conflict.on(other, None, description, steps, other.changes)


def _deadlock(operations: Sequence[Operation]) -> Iterator[Conflict]:
    victim = next((one for one in operations if "deadlock detected" in one.answer), None)
    if victim is None:
        return
    now, sentences, steps = victim.ended, [], []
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
    sentences.append(f"PostgreSQL aborts the transaction of {victim.actor} in step {now}.")
    culprit = max(steps, default=None)
    yield Conflict.on(victim, Pattern.DEADLOCK, " ".join(sentences), steps or [now], culprit=culprit)
