"""What the tests of everyway.live share. Importing it skips a module if a server or a basic driver is missing."""

import asyncio
import inspect
import os
import warnings

import pytest

from everyway import UsageError
from everyway.live.redis.server import find_program
from everyway.live.shim import load_shim
from everyway.postgres.programs import find_programs
from everyway.testing import NoticeWarning

psycopg = pytest.importorskip("psycopg")
redis = pytest.importorskip("redis")
pytest.importorskip("h11")
try:
    load_shim(), find_programs(), find_program()
except UsageError as error:
    pytest.skip(str(error), allow_module_level=True)

ACCOUNTS = "CREATE TABLE account (id int PRIMARY KEY, cents int); INSERT INTO account VALUES (1, 0), (2, 0)"


def sql(statement, *parameters):
    """Run a statement in a transaction of its own, and return its rows."""
    with psycopg.connect(autocommit=True) as db:
        cursor = db.execute(statement, parameters or None)
        return cursor.fetchall() if cursor.description else None


def balance(account=1):
    return sql("SELECT cents FROM account WHERE id = %s", account)[0][0]


def connect_redis(**options):
    return redis.Redis.from_url(os.environ["REDIS_URL"], **options)


def deposit(lock=""):
    with psycopg.connect() as db:
        [cents] = db.execute(f"SELECT cents FROM account WHERE id = 1 {lock}").fetchone()
        db.execute("UPDATE account SET cents = %s WHERE id = 1", (cents + 1,))


def outcomes(live, actors, check, **options):
    """Return the sorted values of the check over a complete search."""
    takes_run = any(one.default is one.empty for one in inspect.signature(check).parameters.values())

    def wrapped(run):  # a false value would be a failure
        value = check(run) if takes_run else check()
        return [[asyncio.run(value) if inspect.iscoroutine(value) else value]]

    with warnings.catch_warnings(action="ignore", category=NoticeWarning):
        report = live.verify(actors, wrapped, **{"on": 1, "within": 300, **options})
    return sorted((value for [[value]] in report.returned), key=repr)
