"""Derives a unique index from the check before an insert, and asks PostgreSQL whether the rows allow it."""

import re
from collections.abc import Callable, Sequence

from attrs import frozen

from ..errors import UnsupportedError
from ..explanation import Operation
from ..explanation.conditions import Condition
from ..runner import Runner
from ..search.schedule import Option, Options, Policy, Taken

_STATUS_COLUMN = re.compile(r"(\w+_)?(status|state|stage|phase|kind|type)")
_SHORT_VALUE = re.compile(r"'[\w -]{0,40}'|-?\d{1,4}")
_FLAGS = ("true", "false", "null")


@frozen
class UniqueIndex:
    """A unique index, which is partial if it has ``conditions``."""

    table: str
    columns: tuple[str, ...]
    conditions: tuple[Condition, ...] = ()

    @classmethod
    def for_check(cls, read: Operation) -> UniqueIndex | None:
        """Return the index that enforces what a read checks; None unless the read looks for equal values only.

        A status or a flag is a constant of the code. One open cart for each buyer says nothing about the paid ones.
        """
        if not read.is_empty or not read.conditions:
            return None
        constant = tuple(dict.fromkeys(filter(_is_constant, read.conditions)))
        keys = [condition for condition in read.conditions if condition not in constant]
        if any(key.operator != "=" or len(key.values) != 1 for key in keys):
            return None
        keys = keys or [one for one in constant if one.operator == "=" and not _is_null(one)]
        columns = tuple(dict.fromkeys(key.column for key in keys))
        return cls(read.target, columns, constant) if columns else None

    def __str__(self) -> str:
        place = f"on {self.table} ({', '.join(self.columns)})"
        if not self.conditions:
            return f"a unique constraint {place}"
        where = " AND ".join(_format(condition, condition.column) for condition in self.conditions)
        return f"a partial unique index {place} WHERE {where}"

    def is_violated(self, runner: Runner) -> bool:
        """Return whether the committed rows of the running schedule have a duplicate."""
        schema, _, name = self.table.rpartition(".")
        find_table = (
            f"SELECT c.oid::regclass FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace "
            f"WHERE relkind IN ('r', 'p') AND relname = {_literal(name)} AND nspname !~ '^pg_|^information_schema$'"
        )
        if schema:
            find_table += f" AND nspname = {_literal(schema)}"
        columns = [_identifier(column) for column in self.columns]
        conditions = [f"{column} IS NOT NULL" for column in columns]
        conditions += [_format(condition, _identifier(condition.column)) for condition in self.conditions]
        for database in runner.stores.start.postgres or ():
            admin = runner.stores.postgres.server.admin(database)
            for [table] in admin.query(find_table):
                if admin.query(
                    f"LOCK TABLE {table} IN ACCESS SHARE MODE NOWAIT; SELECT 1 FROM {table} "
                    f"WHERE {' AND '.join(conditions)} GROUP BY {', '.join(columns)} HAVING count(*) > 1 LIMIT 1"
                ):
                    return True
        return False


def separates(
    index: UniqueIndex, runner: Runner, run: Callable[[Policy], bool], racy: Policy, serial: Sequence[Policy]
) -> bool:
    """Return whether an index rejects the outcome of a race, but neither the captured rows nor any serial order.

    An index that exists already is not violated by the race, so it is not proposed again. ``run`` runs a schedule, and
    returns whether it has ended.
    """

    def is_violated_in(policy: Policy) -> bool | None:
        answers: list[bool | None] = []

        def ask() -> None:
            try:
                answers.append(index.is_violated(runner))
            except UnsupportedError:  # a type without equality, or a locked table
                answers.append(None)

        has_ended = run(_Probing(policy, ask))
        return True if True in answers else False if has_ended and None not in answers else None

    return all(is_violated_in(policy) is False for policy in serial) and is_violated_in(racy) is True


class _Probing:
    """A policy that calls a function at the start, at each switch between the actors, and at the end."""

    ticks = False

    def __init__(self, policy: Policy, probe: Callable[[], None]) -> None:
        self._policy, self._probe = policy, probe

    def choose(self, history: Sequence[Taken], options: Options) -> Option | None:
        choice = self._policy.choose(history, options)
        if not history or choice is None or choice.actor != history[-1].choice.actor:
            self._probe()
        return choice


def _is_constant(condition: Condition) -> bool:
    if condition.operator not in ("=", "<>"):
        return False
    if len(condition.values) == 1 and condition.values[0].lower() in _FLAGS:
        return True
    is_status = _STATUS_COLUMN.fullmatch(condition.column) is not None
    return is_status and all(map(_SHORT_VALUE.fullmatch, condition.values))


def _is_null(condition: Condition) -> bool:
    return condition.values[0].upper() == "NULL"


def _format(condition: Condition, column: str) -> str:
    is_equal = condition.operator == "="
    if _is_null(condition):
        return f"{column} IS NULL" if is_equal else f"{column} IS NOT NULL"
    if len(condition.values) > 1:
        return f"{column} IN ({', '.join(condition.values)})"
    return f"{column} {condition.operator} {condition.values[0]}"


def _literal(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


def _identifier(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
