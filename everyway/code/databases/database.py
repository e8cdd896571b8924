"""Databases as nodes: an adapter's own SQL, with each call as one transaction."""

import sqlite3
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NoReturn, Self

from attrs import frozen

from everyway.code.captions import describe_row_changes, parameters_of_method
from everyway.code.facade import Facade
from everyway.code.messages import Request, at_node
from everyway.code.service import Service
from everyway.language import ModelError, NodeId, Process, UsageError, durable, on, volatile
from everyway.language.finding import Basis, Finding, assumption
from everyway.language.node import Node, Server
from everyway.language.step import Step
from everyway.support.naming import enumerated

from .clock_use import depends_on_clock
from .engine import FROZEN_TIME, DatabaseState, Engine, Observations
from .interruptions import reraising_interruptions
from .sqlite.engine import SQLite


@frozen(cache_hash=True)
class Database(Facade, Process):
    """A node for a database and its adapter. Each call is one transaction, and committed data survives a crash."""

    _is_under_test = True
    engine: Engine
    state: DatabaseState = durable()
    """The durable state: what would remain after a crash."""
    connected: DatabaseState | None = volatile(None)
    """The full state, if the adapter or its connection holds state that a crash would lose; otherwise None."""

    @on(Request)
    def serve(self, request: Request) -> Step:
        """Call a method of the adapter."""
        before = self.connected or self.state
        with at_node(self.id, self.engine.adapter):
            after, message = self.engine.cached_call(before, request)
        connected = None if after.session is None else after
        step = self.stay() if after == before else self.become(state=after.after_crash(), connected=connected)
        return step.answer(message).named(f"answer {message}")

    def query(self, sql: str, *parameters: Any) -> list[tuple[Any, ...]]:
        """Run a read-only query, for properties: ``world["db"].query("SELECT status FROM payments")``."""
        self.engine.observed.statements.add(sql)
        with reraising_interruptions():
            return self.engine.query(self.state, sql, parameters)

    def _runs(self) -> tuple[Any, ...]:
        return (self.engine.adapter,)

    def _findings(self, nodes: Mapping[NodeId, Node]) -> Iterator[Finding]:
        # Two nodes may have equal engines, and the search may have used either one for both.
        seen = [
            node.engine.observed
            for node in nodes.values()
            if isinstance(node, Database) and node.engine == self.engine
        ]
        weak = sorted({text for one in seen for text in one.weak_isolation})
        compound = _compound_methods(seen)
        if weak and compound and self._calls_may_overlap(nodes):
            yield assumption(
                "database-calls-serial",
                f"calls to {self.id} ran one at a time, but they can overlap {enumerated(weak)}, and races inside "
                f"{enumerated(compound)} were not explored. {self.engine.overlap_advice}",
            )
        if any(one.reads_clock for one in seen):
            yield self._clock_assumption(seen)
        if any(one.generates_ids for one in seen):
            yield assumption(
                "database-ids-fixed",
                f"the random ids of {self.id} were one fixed, descending sequence of distinct values",
            )
        if any(one.changes_adapter for one in seen):
            yield assumption(
                "database-adapter-shared",
                f"the adapter of {self.id} changes its attributes, but all callers shared one adapter, which survived "
                f"their crashes; keep that state in a table, or in the `process`",
            )
        if methods := sorted({method for one in seen for method in one.uncommitted}):
            yield assumption(
                "database-writes-rolled-back",
                f"what {enumerated(methods)} wrote to {self.id} was rolled back, although a later call might commit "
                f"it; commit or roll back in the same method",
            )
        if methods := sorted({method for one in seen for method in one.bypasses_row_security}):
            yield assumption(
                "database-row-security",
                f"the row security policies of {self.id} did not apply to {enumerated(methods)}; create the "
                f"application's role in the schema, and run SET ROLE in connect= or in each call",
            )
        if types := sorted({name for one in seen for name in one.unknown_types}):
            yield Finding(
                "database-adapter-unknown",
                f"the adapter of {self.id} holds {enumerated(types)}, which cannot be compared, so no two histories of "
                f"calls were merged",
                rests_on=Basis.SAMPLE,
            )

    def _clock_assumption(self, seen: Sequence[Observations]) -> Finding:
        if depends_on_clock(self.engine.schema, {sql for one in seen for sql in one.statements}):
            return assumption(
                "database-clock-compared",
                f"the SQL of {self.id} depends on the clock, which stood still, so nothing ever expired or became "
                f"due; pass the time as a parameter",
            )
        return assumption("database-clock-still", f"every time that {self.id} stored was {FROZEN_TIME} UTC")

    def _calls_may_overlap(self, nodes: Mapping[NodeId, Node]) -> bool:
        callers = [node for node in nodes.values() if _may_call(node, self.id)]
        return len(callers) > 1 or any(node._may_overlap_calls(self.id) for node in callers)

    def _caption(self, before: Self, received: Any, sent: Sequence[Any]) -> tuple[str, str]:
        if self.state == before.state:
            return "", ""
        return describe_row_changes(before.state.content.rows(), self.state.content.rows()), ""

    def _parameter_names(self, method: str) -> Sequence[str]:
        return parameters_of_method(self.engine.adapter, method)

    def _how_to_read(self) -> str:
        return f'A promise reads a database with SQL: world["{self.id}"].query("SELECT ... FROM ...")'

    def _read(self, name: str) -> Any:
        if name in ("id", "query", "__class__"):
            return getattr(self, name)
        raise AttributeError(f"a database has no attribute '{name}'. {self._how_to_read()}")

    def _part_names(self) -> list[str]:
        return []

    def __getitem__(self, key: Any) -> NoReturn:
        raise ModelError(f"a database has no item {key!r}. {self._how_to_read()}.")

    def __str__(self) -> str:
        return str(self.state)


def _compound_methods(seen: Sequence[Observations]) -> list[str]:
    """Return the methods that are not known to be atomic without SERIALIZABLE."""
    tables = {table for one in seen for table in one.tables_with_several_rows}
    methods = {method for one in seen for method, table in one.changes_without_key if table in tables}
    return sorted(methods.union(*(one.compound_methods for one in seen)))


def _may_call(node: Node, database: NodeId) -> bool:
    """Return whether a node may call a database. Code can call only the nodes passed to it; a ``Process`` any."""
    if isinstance(node, Server):
        return database in node._knows()
    return isinstance(node, Process) and not isinstance(node, Database | Service)


def sqlite(
    adapter: Callable[..., Any], schema: str | Path, *, connect: Callable[..., Any] = sqlite3.connect
) -> Database:
    """Return a node that runs an adapter's own SQL on an in-memory SQLite database.

    >>> class Payments:
    ...     def __init__(self, connection):
    ...         self.connection = connection
    ...     async def insert(self, key):
    ...         with self.connection:
    ...             self.connection.execute("INSERT INTO payments VALUES (?)", (key,))
    >>> db = sqlite(Payments, "CREATE TABLE payments (id TEXT PRIMARY KEY)")

    Each method call is one atomic transaction: a crash comes before it or after it. An exception such as
    ``sqlite3.IntegrityError`` is raised in the caller, where the call is awaited. Promises read the tables with
    ``world["db"].query("SELECT id FROM payments")``.

    Args:
        adapter: the adapter class, whose constructor takes a connection. Its methods may be ``async``.
        schema: the SQL that creates the tables, or the ``Path`` of a file that contains it.
        connect: the function that opens a database from a path, such as ``aiosqlite.connect``.

    Raises ``UsageError`` if the schema cannot be read or fails, or if ``connect`` opens a file.
    """
    engine = SQLite(adapter, read_schema(schema), connect)
    return Database(engine=engine, state=engine.created())


def read_schema(schema: str | Path) -> str:
    """Return the SQL of a schema, which may be in a file."""
    if isinstance(schema, str):
        if schema.endswith(".sql") and len(schema.split()) == 1:
            raise UsageError(f"the schema must be SQL or a Path; for a file write Path({schema!r}).")
        return schema
    try:
        return schema.read_text(encoding="utf-8-sig")
    except (OSError, UnicodeDecodeError) as error:
        raise UsageError(f"the schema {schema} cannot be read: {error}.") from None
