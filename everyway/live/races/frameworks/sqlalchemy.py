"""Makes SQLAlchemy behave in an actor as in production, whatever the test has done to roll its changes back."""

import sys
from importlib import import_module
from typing import Any

from .request import FIRST_REFUSAL

_replaced: list[Any] = []
"""The test's pools and transactions. Their destructors would roll back."""


class SessionReset:
    """Gives every engine a new pool, and every session transactions of its own. Create it before the request."""

    def __init__(self) -> None:
        self._has_committed = False
        self._module: Any = sys.modules.get("sqlalchemy.orm.session")
        if "sqlalchemy.engine" in sys.modules:
            self._renew_pools()
        if self._module is not None:
            self._unbind_sessions()
            for session in list(self._module._sessions.values()):
                _forget_state(session)
            import_module("sqlalchemy.event").listen(self._module.Session, "after_commit", self._note_commit)

    def _note_commit(self, session: Any) -> None:
        self._has_committed |= not session.in_nested_transaction()

    def _renew_pools(self) -> None:
        engine_class = sys.modules["sqlalchemy.engine"].Engine
        connect, new_pools = engine_class.raw_connection, set()

        def raw_connection(engine: Any, *arguments: Any, **options: Any) -> Any:
            if engine.dialect.name == "postgresql" and engine.pool not in new_pools:
                _replaced.append(engine.pool)
                engine.pool = engine.pool.recreate()
                new_pools.add(engine.pool)
            return connect(engine, *arguments, **options)

        engine_class.raw_connection = raw_connection
        self._new_pools = new_pools

    def _unbind_sessions(self) -> None:
        """Let a session that is bound to a connection of the test use that connection's engine."""
        connect, engines = self._module.SessionTransaction._connection_for_bind, {}
        connection_class = sys.modules["sqlalchemy.engine"].Connection

        def connection_for_bind(transaction: Any, bind: Any, *arguments: Any, **options: Any) -> Any:
            if isinstance(bind, connection_class) and bind.dialect.name == "postgresql":
                if bind not in engines and getattr(bind.connection, "_pool", None) not in self._new_pools:
                    engines[bind] = bind.engine.execution_options(**bind.get_execution_options())
                bind = engines.get(bind, bind)
            return connect(transaction, bind, *arguments, **options)

        self._module.SessionTransaction._connection_for_bind = connection_for_bind

    def left_uncommitted(self, status: int) -> list[Any]:
        """Return the sessions that need a commit, because the test has overridden the dependency that makes it."""
        if self._module is None or self._has_committed or status >= FIRST_REFUSAL:
            return []
        return [one for one in list(self._module._sessions.values()) if one.in_transaction()]


def _is_async(session: Any) -> bool:
    module = sys.modules.get("sqlalchemy.ext.asyncio")
    return module is not None and module.async_session(session) is not None


def _forget_state(session: Any) -> None:
    """Make a session of the test read everything again, like the new session that a request gets in production."""
    _replaced.append(session._transaction)
    session._transaction = session._nested_transaction = None
    proxy = sys.modules["sqlalchemy.ext.asyncio"].async_session(session) if _is_async(session) else session
    for name in ("commit", "rollback", "close"):  # some tests replace them, as by flush
        vars(session).pop(name, None)
        vars(proxy).pop(name, None)
    if proxy is session:
        session.expire_all()
        return
    # An async session cannot reload an expired object on access, such as a user whom an overridden dependency returns.
    objects = list(session.identity_map.values())
    session.expunge_all()

    def attach_modified(*_: Any) -> None:
        for one in objects:
            state = import_module("sqlalchemy").inspect(one)
            if state.modified and state.detached and state.key not in session.identity_map:
                session.add(one)

    import_module("sqlalchemy.event").listen(session, "before_commit", attach_modified)


async def commit_in_loop(session: Any) -> None:
    """Commit a session, which may be that of an ``AsyncSession``."""
    if _is_async(session):
        await import_module("sqlalchemy.util").greenlet_spawn(session.commit)
    else:
        session.commit()
