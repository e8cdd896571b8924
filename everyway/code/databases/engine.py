"""The state of a database node, and how an engine restores it for a call.

Every call runs on a new connection with a new adapter. Usually it is enough to load the saved content first. State that
cannot be loaded (the adapter's attributes, the connection's settings, a changed PostgreSQL catalog) is restored by
replaying the calls made since the last loadable state.
"""

from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Callable, Hashable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from typing import Any, Protocol

from everyway.code.messages import Failure, Request, Result
from everyway.code.state.memory import refuse_open_connections
from everyway.language import ModelError
from everyway.language.purity.determinism import confirming, is_repeating
from everyway.support.naming import shown

from .adapter import run_on_event_loop, snapshot_adapter

FROZEN_TIME = "2000-01-01 00:00:00"
"""The fixed time, in UTC, that the SQL of adapters, schemas and promises sees."""

Replay = tuple[Request | None, ...]
"""A sequence of calls. None stands for a crash, which replaces the connection and the adapter."""


class Content(Protocol):
    """The contents of a database, as a hashable value whose ``str`` shows the rows."""

    @property
    def is_loadable(self) -> bool:
        """Whether the engine can load this content directly, without replaying the calls that produced it."""

    def rows(self) -> Mapping[str, Sequence[Sequence[Any]]]:
        """Return the rows of each table."""


class Session(Protocol):
    """A connection to a scratch database, with an adapter."""

    adapter: Any
    constructor_ran_sql: bool

    @property
    def connections(self) -> Sequence[Any]:
        """The connection that the adapter was given, and the driver's objects behind it."""

    async def call(self, request: Request) -> Result | Failure:
        """Call a method of the adapter."""

    async def reconnect(self) -> None:
        """Replace the connection and the adapter by new ones, and keep the content."""

    async def content(self) -> Content:
        """Return the contents of the database."""

    async def settings(self) -> Hashable:
        """Return the connection state that persists between calls."""


class Observations:
    """The features that a node's SQL has used so far.

    They are not part of the state; findings are derived from them.
    """

    def __init__(self) -> None:
        self.reads_clock = False
        self.statements: set[str] = set()
        """The SQL that calls and promises have run."""
        self.reads_counters = False
        """Whether SQL has used SQLite's changes(), total_changes() or last_insert_rowid()."""
        self.generates_ids = False
        self.changes_adapter = False
        self.has_row_security = False
        self.bypasses_row_security: set[str] = set()
        """Methods that ran as the owner of tables with row security, to whom no policy applies."""
        self.weak_isolation: set[str] = set()
        """Descriptions of the ways in which calls had weaker isolation than SERIALIZABLE."""
        self.compound_methods: set[str] = set()
        """The methods that are not known to be atomic under such isolation."""
        self.changes_without_key: set[tuple[str, str]] = set()
        """Pairs of a method and a table. The method is atomic unless the table is in ``tables_with_several_rows``."""
        self.tables_with_several_rows: set[str] = set()
        self.uncommitted: set[str] = set()
        """Methods whose writes were rolled back because they did not commit."""
        self.unknown_types: set[str] = set()
        """Types in the adapter's attributes that cannot be compared."""


class DatabaseState:
    """A database with its connection and adapter. States are equal if their ``content`` and ``session`` are.

    Args:
        engine: the engine that made it.
        content: what the database stores.
        session: the connection's settings and the adapter's attributes; None if they are those of a new connection.
        base: the content to load in order to restore this state; None for that of the schema.
        replay: the calls to make after that.
    """

    _is_compared_exactly = True
    __slots__ = ("_hash", "base", "content", "engine", "replay", "session")

    def __init__(
        self, engine: Engine, content: Content, session: Hashable, base: Content | None, replay: Replay
    ) -> None:
        self.engine, self.content, self.session = engine, content, session
        self.base, self.replay = base, replay
        self._hash = hash((content, session))

    def after_crash(self) -> DatabaseState:
        """Return the state with a new connection and a new adapter."""
        if self.session is None:
            return self
        if self.content.is_loadable:
            return DatabaseState(self.engine, self.content, None, self.content, ())
        return DatabaseState(self.engine, self.content, None, self.base, (*self.replay, None))

    def __eq__(self, other: object) -> bool:
        return self is other or (
            isinstance(other, DatabaseState)
            and (self.content, self.session) == (other.content, other.session)
        )

    def __hash__(self) -> int:
        return self._hash

    def __reduce__(self) -> Any:
        if self.session is None:
            return DatabaseState, (self.engine, self.content, None, self.base, self.replay)
        return self.engine.state_after, (self.base, self.replay)  # a snapshot cannot be pickled

    def __repr__(self) -> str:
        return f"<{self}>"

    def __str__(self) -> str:
        return str(self.content)


class Engine(ABC):
    """Runs an adapter on one kind of database. Engines created with the same arguments are equal.

    Args:
        adapter: the adapter class, or a function that creates an adapter from a connection.
        schema: the SQL that creates the tables.
        connect: the function that opens a connection.
        url: the server given by the user, if any.
    """

    _is_compared_exactly = True
    overlap_advice: str
    """What to do about calls that can overlap and are not atomic."""

    def __init__(
        self, adapter: Callable[..., Any], schema: str, connect: Callable[..., Any], url: str = ""
    ) -> None:
        self.adapter, self.schema, self.connect, self.url = adapter, schema, connect, url
        self.observed = Observations()
        self._new_session: tuple[Hashable, Hashable] | None = None
        """The settings of a new connection and the attributes of a new adapter; known after the first session."""
        self._constructor_runs_sql = False
        self._confirmed: set[tuple[DatabaseState, Request]] = set()
        self._outcomes: dict[tuple[DatabaseState, Request], tuple[DatabaseState, Result | Failure]] = {}

    def __reduce__(self) -> Any:
        return type(self), (self.adapter, self.schema, self.connect, self.url)

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, Engine) and self.__reduce__() == other.__reduce__())

    def __hash__(self) -> int:
        return hash(self.schema)

    def __repr__(self) -> str:
        return f"<{getattr(self.adapter, '__name__', 'adapter')} on {type(self).__name__}>"

    @abstractmethod
    def open(self, content: Content | None) -> AbstractAsyncContextManager[Session]:
        """Open a session on a database with the given content. None stands for the schema's initial content."""

    @abstractmethod
    def query(self, state: DatabaseState, sql: str, parameters: Sequence[Any]) -> list[tuple[Any, ...]]:
        """Return the rows of a query. Raises ``ModelError`` if it fails or writes."""

    def created(self) -> DatabaseState:
        """Return the initial state."""
        refuse_open_connections(self.adapter)
        return self.state_after(None, ())

    def state_after(self, base: Content | None, replay: Replay) -> DatabaseState:
        """Return the state that results from loading ``base`` and replaying the calls."""

        async def run() -> DatabaseState:
            async with self._replayed(base, replay) as session:
                return await self._capture(session, base, replay)

        if base is not None or replay:
            self._describe_new_session()
        return run_on_event_loop(run())

    def cached_call(self, state: DatabaseState, request: Request) -> tuple[DatabaseState, Result | Failure]:
        """Like ``called``, but cached for all callers. The cache is bypassed while the adapter's purity is checked."""
        if is_repeating() and (state, request) not in self._confirmed:
            with confirming(self._confirmed, (state, request)):
                return self.called(state, request)
        if (state, request) not in self._outcomes:
            self._outcomes[state, request] = self.called(state, request)
        return self._outcomes[state, request]

    def called(self, state: DatabaseState, request: Request) -> tuple[DatabaseState, Result | Failure]:
        """Return the state after a call, and the answer."""
        return self._call(state, request, None)

    def _call(
        self, state: DatabaseState, request: Request, prepare: Callable[[Any], Any] | None
    ) -> tuple[DatabaseState, Result | Failure]:
        """Like ``called``; ``prepare(session)`` is awaited just before the call."""

        async def run() -> tuple[DatabaseState, Result | Failure]:
            async with self._replayed(state.base, state.replay) as session:
                if state.replay and await session.content() != state.content:
                    raise ModelError(
                        f"stores something else when these calls are made again: "
                        f"{'; '.join(str(one) for one in state.replay if one)}.\n"
                        f"An adapter may depend on nothing but its arguments, its attributes and the database.",
                        code="impure",
                    )
                if prepare:
                    await prepare(session)
                message = await session.call(request)
                after = await self._capture(session, state.base, (*state.replay, request))
                return (state if after == state else after), message

        self._describe_new_session()
        after, message = run_on_event_loop(run())
        if self.observed.changes_adapter and after.session != state.session:
            run_on_event_loop(self._confirm_new_adapter(request))
        return after, message

    async def _confirm_new_adapter(self, request: Request) -> None:
        """Raise ``ModelError`` if a newly created adapter has other attributes than the first one had.

        Replay creates new adapters, so they must all start in the same state.
        """
        async with self.open(None) as session:
            attributes, _ = await snapshot_adapter(session.adapter, session.connections)
        if self._new_session is not None and attributes != self._new_session[1]:
            raise ModelError(
                f"after a call of {request.method}, a new adapter's attributes differ from those of the first one.\n"
                f"Let the constructor create whatever the methods change, and use no clock or random value in it.",
                code="impure",
            )

    def _describe_new_session(self) -> None:
        if self._new_session is None:  # this engine was unpickled
            self.created()

    @asynccontextmanager
    async def _replayed(self, base: Content | None, replay: Replay) -> AsyncIterator[Session]:
        async with self.open(base) as session:
            for request in replay:
                await (session.reconnect() if request is None else session.call(request))
            yield session

    async def _capture(self, session: Session, base: Content | None, replay: Replay) -> DatabaseState:
        content, settings = await session.content(), await session.settings()
        attributes, unknown = await snapshot_adapter(session.adapter, session.connections)
        if self._new_session is None:
            self._new_session, self._constructor_runs_sql = (
                (settings, attributes),
                session.constructor_ran_sql,
            )
        self.observed.changes_adapter |= attributes != self._new_session[1]
        key: Any = None
        if unknown and replay:
            self.observed.unknown_types |= unknown
            key = base, replay
        elif (settings, attributes) != self._new_session or self._constructor_runs_sql:
            # A constructor that runs SQL may behave differently on other content, so this session cannot be recreated.
            key = settings, attributes
        elif content.is_loadable:
            base, replay = content, ()
        return DatabaseState(self, content, key, base, replay)


def format_tables(tables: Mapping[str, Sequence[Sequence[Any]]]) -> str:
    """Return the rows of some tables as text."""
    texts = {
        name: " | ".join(" ".join(map(shown, row)) for row in rows) for name, rows in tables.items() if rows
    }
    if len(texts) > 1:
        return ", ".join(f"{name}: {text}" for name, text in texts.items())
    return "".join(texts.values()) or "empty"
