"""Proposes the correction of a tested cause, unless the data contradicts it or the application has applied it.

A unique constraint is proposed only if the race violates it, and neither the test's rows nor a serial order do. It is a
partial index where the check tests a flag, ``NULL`` or a status. If the check counts rows, or selects them only by
their parent, a lock comes first: a user with one key in the test may have several in production. An increment is
mentioned only if the serial orders add up.
"""

import re
from collections.abc import Callable, Sequence
from decimal import Decimal

from ..events import LiveEvent
from ..explanation import Conflict, Operation, Pattern, operations_of
from ..explanation.conditions import equal, fixed_values, is_number
from ..explanation.operations import POSTGRES, REDIS
from ..serial.observer import Observation
from .capture import SESSION_TABLES
from .constraints import UniqueIndex

_AGGREGATE = re.compile(r'(?i)\b(sum|avg|count|max)\((?:[\w"]+\.)*"?(\w*)')
_LOCK_ROW = "lock the row when it is read (SELECT ... FOR UPDATE)"
_LOCK_PARENT = (
    "In one transaction, lock the parent of these rows (SELECT ... FOR UPDATE) or take an advisory lock before the "
    "check."
)
_LOCK_ADVISORY = "In one transaction, take an advisory lock (pg_advisory_xact_lock) before the check."


def find_aggregate(conflict: Conflict, steps: Sequence[LiveEvent]) -> str:
    """Return the aggregate function that the check before an insert uses, or ""."""
    if conflict.pattern is not Pattern.CHECK_THEN_INSERT or conflict.stale_read is None:
        return ""
    found = _AGGREGATE.search(steps[conflict.stale_read - 1].request)
    return found[1].lower() if found else ""


def _find_references(read: Operation) -> set[str]:
    """Return the columns by which a read seems to select the rows of a parent."""
    return {
        column
        for column, value in fixed_values(read.conditions).items()
        if column != "id" and (column.endswith("_id") or is_number(value))
    }


class Remedies:
    """The remedies for the conflicts of one schedule.

    Args:
        steps: the schedule.
        serial: the outcomes of the serial orders.
        failed: the actors that got an error 500.
        is_safe: tests whether an index prevents the race, and nothing else that is known to happen.
    """

    def __init__(
        self,
        steps: Sequence[LiveEvent],
        serial: Sequence[Observation],
        failed: Sequence[str],
        is_safe: Callable[[UniqueIndex], bool],
    ) -> None:
        self._steps, self._serial, self._failed, self._is_safe = steps, serial, failed, is_safe
        self._operations = operations_of(steps)

    def propose(self, conflict: Conflict) -> str:
        """Return the remedy in sentences, or "" if none is known to fit."""
        if not conflict.experiment:
            return ""
        if conflict.target in SESSION_TABLES:
            return (
                "Sessions are not locked. Keep what may happen only once in a row, and use an atomic update."
            )
        if conflict.pattern is Pattern.DEADLOCK:
            return "Lock the rows in the same order everywhere, or retry the transaction."
        if numbered := self._find_numbered_column(conflict):
            return (
                f"Both requests compute the next {numbered} from the same MAX. Lock the parent row or a counter row "
                "before reading it (SELECT ... FOR UPDATE), or use a sequence. With a unique constraint, retry after "
                "its error and read the MAX again; ignoring the error loses a row."
            )
        if remedy := self._for_unhandled_error(conflict):
            return remedy
        reads = [one for one in self._operations if one.step == conflict.stale_read and not one.is_write]
        read = next((one for one in reads if one.target == conflict.target), reads[0] if reads else None)
        if read is None:
            return ""
        if conflict.pattern is Pattern.STALE_CACHE:
            return "Invalidate the key after the commit, and put the row's version into the key, or let it expire soon."
        if read.server == REDIS:
            return (
                "WATCH the key, or use one atomic command, such as INCR or SET NX, and decide by its answer."
            )
        if conflict.pattern is Pattern.READ_SKEW:
            return "Read both in one statement, or in one REPEATABLE READ transaction."
        if conflict.pattern is Pattern.CHECK_THEN_INSERT:
            return self._for_insert(conflict, read)
        if conflict.pattern in (Pattern.LOST_UPDATE, Pattern.CHECK_THEN_UPDATE):
            return self._for_update(conflict, read)
        return self._for_stale_read(conflict, read) if read.server == POSTGRES else ""

    def _for_unhandled_error(self, conflict: Conflict) -> str:
        for one in self._operations:
            if one.step in conflict.steps and "duplicate key" in one.answer and one.actor in self._failed:
                remedy = "The unique constraint holds, but its error is not handled. Catch it"
                # After this error, get_or_create looks for the row again.
                has_looked_again = any(
                    later.actor == one.actor and later.step > one.step and later.place == one.place
                    for later in self._operations
                )
                if has_looked_again or "ON CONFLICT" in one.request.upper():
                    return f"{remedy}, or look for the row by the columns of that constraint."
                return (
                    f"{remedy}, or use get_or_create or INSERT ... ON CONFLICT, and go on as if the check had found "
                    "the row."
                )
        return ""

    def _for_insert(self, conflict: Conflict, read: Operation) -> str:
        function, index = find_aggregate(conflict, self._steps), UniqueIndex.for_check(read)
        lock = self._for_missing_rows(read)
        if index is None or function not in ("", "count") or not self._is_safe(index):
            return lock
        # Outside the test, a limit may be higher, or a parent may have several such rows, as a user has keys.
        if function == "count" or _find_references(read).issuperset(index.columns):
            return f"{lock} If only one row may match, add {index} and handle its error.".lstrip()
        return f"Add {index} and handle its error."

    def _for_update(self, conflict: Conflict, read: Operation) -> str:
        column = conflict.columns[0]
        if conflict.pattern is Pattern.LOST_UPDATE and equal(conflict.read, conflict.written[-1]):
            remedy = "Write only the columns that the request changes (update_fields in Django)"
        elif self._is_additive(conflict):
            # The statements do not show whether the code has compared the value with a limit.
            lock = self._for_stale_read(conflict, read) if read.locks else f"In one transaction, {_LOCK_ROW}."
            return (
                f"{lock} An increment (SET {column} = {column} + ...) is enough only if its WHERE repeats each "
                f"check of the row, such as a limit on {column}."
            ).lstrip()
        else:
            remedy = (
                f"Before any other effect, use an atomic update with the old `{column}` in its WHERE, and go on only "
                "if it changed a row (otherwise read it again)"
            )
        if read.locks:
            return f"{remedy}. {self._for_stale_read(conflict, read)}".rstrip()
        return f"{remedy}{';' if ',' in remedy else ','} or {_LOCK_ROW}."

    def _is_additive(self, conflict: Conflict) -> bool:
        """Return whether each serial order ends with the sum of both changes, which an increment would give too."""
        values = (conflict.read or "", *conflict.written)
        if conflict.pattern is not Pattern.LOST_UPDATE or not all(map(is_number, values)):
            return False
        old, lost, new = (Decimal(value.strip("'")) for value in values)
        total = str(lost + new - old)
        return all(
            any(
                equal(dict(change.cells).get(conflict.columns[0]), total)
                for change in order.changes
                if change.table.rpartition(".")[2] == conflict.target.rpartition(".")[2]
            )
            for order in self._serial
        )

    def _for_stale_read(self, conflict: Conflict, read: Operation) -> str:
        later = [one for one in self._operations if one.actor == read.actor and one.step > read.step]
        # Of the tables of a join, only the first is marked as empty.
        is_empty = any(other.step == read.step and other.is_empty for other in self._operations)
        if read.locks and not is_empty:
            if any(one.is_write and one.step > read.closed > 0 for one in later):
                return f"The lock of step {read.step} ends before the write. Do both in one transaction."
            return ""
        locked = [one for one in later if one.place == read.place and one.locks and not one.is_empty]
        if locked and not is_empty:
            return f"The row is locked only in step {locked[0].step}. Use the values that this step reads."
        if is_empty or _AGGREGATE.search(read.request):
            return self._for_missing_rows(read)
        if conflict.pattern is Pattern.WRITE_SKEW:
            return "In one transaction, lock the rows that the decision depends on (SELECT ... FOR UPDATE)."
        fixed = fixed_values(read.conditions)
        if "id" not in fixed and len(read.conditions) > len(fixed) and _find_references(read):
            # Such as a search for another administrator. Requests that lock each other's row would deadlock.
            return self._for_missing_rows(read)
        return f"In one transaction, {_LOCK_ROW}, and handle a row that has changed or gone."

    def _for_missing_rows(self, read: Operation) -> str:
        """Return the lock for a check that misses new rows. They have a parent only if it selects them by an id."""
        if self._holds_lock(read):
            return ""
        return _LOCK_PARENT if _find_references(read) else _LOCK_ADVISORY

    def _holds_lock(self, read: Operation) -> bool:
        """Return whether the actor has taken a lock before a read, in the same transaction or as an advisory one."""
        earlier = [one for one in self._operations if one.actor == read.actor and one.step < read.step]
        has_row_lock = any(
            one.server == POSTGRES and one.locks and not one.is_empty and one.closed == read.closed
            for one in earlier
        )
        requests = [step.request for step in self._steps[: read.step] if step.option.actor == read.actor]
        return has_row_lock or any(
            re.search(r"(?i)\bpg_(try_)?advisory_(xact_)?lock", one) for one in requests
        )

    def _find_numbered_column(self, conflict: Conflict) -> str:
        """Return the column of which a conflict reads the maximum, and into which it inserts one number twice."""
        operations = [one for one in self._operations if one.target == conflict.target]
        for read in (one for one in operations if one.step in conflict.steps and not one.is_write):
            for function, column in _AGGREGATE.findall(read.request):
                values = (
                    one.values.get(column, "") for one in operations if one.verb in ("INSERT", "UPSERT")
                )
                numbers = [*filter(is_number, values)]
                if function.lower() == "max" and len(set(numbers)) < len(numbers):
                    return str(column)
        return ""
