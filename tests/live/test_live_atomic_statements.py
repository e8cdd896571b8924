"""The statements that ``everyway.code`` takes for atomic have only serial outcomes on a server with real overlaps."""

import random
from functools import partial

import pytest
from live_support import ACCOUNTS, psycopg, sql

from everyway.code.databases.postgres.atomic import AtomicStatements
from everyway.postgres.lexer import split
from everyway.testing import CounterexampleFound

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore::everyway.testing.NoticeWarning")]
STATEMENTS = [
    "SELECT * FROM account ORDER BY id",
    "INSERT INTO account VALUES (1, 5)",
    "INSERT INTO account VALUES (3, 5) ON CONFLICT DO NOTHING",
    "INSERT INTO account VALUES (1, 5) ON CONFLICT (id) DO UPDATE SET cents = account.cents * 2 RETURNING cents",
    "UPDATE account SET cents = cents + 1 WHERE id = 1 AND cents < 1 RETURNING cents",
    "UPDATE account SET id = 3 WHERE id = 1",
    "DELETE FROM account WHERE id = 1 AND cents = 0",
]


def run(statement):
    try:
        with psycopg.connect() as db:
            cursor = db.execute(statement)
            return cursor.fetchall() if cursor.description else cursor.rowcount
    except psycopg.errors.UniqueViolation:
        return "duplicate"


def are_atomic(statements):
    with psycopg.connect() as db:
        known = AtomicStatements(db)
    return all(known.tables_without_key(list(split(one))) == set() for one in statements)


def verify(live, statements):
    actors = {f"a{number}": partial(run, one) for number, one in enumerate(statements)}
    live.verify_serializable(actors, on=1, within=300)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("seed", range(8))
def test_atomic_statements_are_serializable(live, seed):
    sql(ACCOUNTS)
    statements = random.Random(seed).choices(STATEMENTS, k=3)
    assert are_atomic(statements)
    verify(live, statements)


def test_updates_without_a_key_are_not(live):
    sql(f"{ACCOUNTS}; UPDATE account SET cents = id")
    statements = [
        "UPDATE account SET cents = 2 WHERE cents = 1",
        "UPDATE account SET cents = 1 WHERE cents = 2",
    ]
    assert not are_atomic(statements)
    with pytest.raises(CounterexampleFound, match="no serial order ends like this"):
        verify(live, statements)
