"""Adapters and helpers for the tests of database nodes."""

from everyway.code.messages import Failure, Request, decode_value


class SqliteSql:
    """Runs any statements as one transaction, and returns the rows of the last."""

    def __init__(self, connection):
        self.connection = connection

    def run(self, *statements):
        with self.connection:
            return [self.connection.execute(sql).fetchall() for sql in statements][-1]


class PostgresSql:
    """The same for psycopg."""

    def __init__(self, connection):
        self.connection = connection

    async def run(self, *statements):
        async with self.connection.transaction():
            for sql in statements:
                cursor = await self.connection.execute(sql)
            return await cursor.fetchall() if cursor.description else []

    async def autocommit(self, *statements):
        await self.connection.set_autocommit(True)
        for sql in statements:
            await self.connection.execute(sql)


def call(db, state, *arguments, method="run"):
    """Return the state after a call, and its result or the class of its exception."""
    state, answer = db.engine.called(state, Request(method, arguments))
    return state, answer.kind if isinstance(answer, Failure) else decode_value(answer.value)


def after(db, *statements):
    """Return the state after one call for each statement."""
    state = db.state
    for sql in statements:
        state, _ = call(db, state, sql)
    return state


def last_result(db, *statements):
    """Make one call for each statement, and return the last result."""
    return call(db, after(db, *statements[:-1]), statements[-1])[1]
