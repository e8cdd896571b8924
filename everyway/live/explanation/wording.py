"""Phrases that say what an operation reads or writes, with its values."""

from .conditions import is_literal
from .operations import POSTGRES, REDIS, VALUE, Operation, brief

MAX_VALUES = 3
MAX_ANSWER_CHARACTERS = 20


def format_value(operation: Operation, column: str, value: str) -> str:
    """Return a value with its column, as in "stock = 4"."""
    if operation.server == REDIS and value == "NULL":
        value = "nil"
    value = brief(value, operation.all_values)
    return value if (operation.server, column) == (REDIS, VALUE) else f"{column} = {value}"


def does(write: Operation, target: str = "") -> str:
    """Return a write as a predicate, such as "writes stock = 4". Without a ``target``, its row or key is "it"."""
    literals = [
        format_value(write, column, value)
        for column, value in write.changes.items()
        if write.server == POSTGRES or is_literal(value)
    ]
    if write.verb == "INSERT":
        return f"inserts a row into {target}" if target else "inserts a row"
    if write.verb in ("DELETE", "DEL", "UNLINK"):
        return f"deletes {target or 'it'}"
    if not literals:
        return f"changes {target or 'it'} with {write.verb}"
    values = ", ".join(literals[:MAX_VALUES])
    return f"writes {values} in {target}" if target else f"writes {values}"


def does_at(write: Operation) -> str:
    """Return a write as a predicate that names its row or key."""
    return does(write, write.subject)


def when(write: Operation) -> str:
    """Return the step of a write, and that of its commit if other steps lie between them."""
    if write.has_effect and not write.closed and not write.committed:
        return f"step {write.step}, not committed yet"
    is_later = write.committed > write.ended + 1
    return f"step {write.step}, committed in {write.committed}" if is_later else f"step {write.step}"


def finds(read: Operation, write: Operation) -> str:
    """Return a read as a predicate, with the columns that a write changes."""
    if read.is_empty and read.server == POSTGRES and read.conditions and not read.row:
        return f"finds no matching row in {read.subject}"
    if read.is_empty:
        return f"finds {'no row in' if read.server == POSTGRES else 'nothing at'} {read.subject}"
    row = next(filter(write.selects, read.rows), {}) if write.place == read.place else {}
    if values := [format_value(read, name, row[name]) for name in write.changes if name in row]:
        return f"reads {', '.join(values[:MAX_VALUES])} from {write.subject}"
    if len(read.rows) == 1 and len(read.selected) <= MAX_VALUES:
        returned = {name: value for name, value in read.rows[0].items() if read.selected & {name, "*"}}
        if 0 < len(returned) <= MAX_VALUES:
            values = [format_value(read, name, value) for name, value in returned.items()]
            return f"reads {', '.join(values)} from {read.subject}"
    has_own_answer = read.server != POSTGRES or read.answer.startswith("(")  # a subquery of a write has none
    if not read.rows and has_own_answer and 0 < len(read.answer) < MAX_ANSWER_CHARACTERS:
        return f"gets {read.answer.removeprefix('(').removesuffix(')')} from {read.subject}"
    return f"reads {read.subject}"


def acts(operation: Operation, other: Operation) -> str:
    """Return any operation as a predicate. Of a read, the columns that the ``other`` one changes are shown."""
    if not operation.is_write and not operation.has_failed:
        return finds(operation, other)
    if not operation.has_effect:
        outcome = "fails" if operation.has_failed else "changes nothing" if operation.ended else "waits"
        return f"tries {operation.verb} on {operation.subject}, which {outcome},"
    return f"takes an item from {operation.subject}" if operation.is_pop else does_at(operation)
