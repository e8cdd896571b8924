"""The saved state of an SQLite database is complete."""

import pickle
import random
import sqlite3
from contextlib import closing
from functools import cache, partial

import pytest
from database_cases import SqliteSql, after, call, last_result

from everyway import ModelError, UsageError
from everyway.code import sqlite

SCHEMA = """
PRAGMA foreign_keys = ON;
CREATE TABLE t (x); INSERT INTO t VALUES ('a'), ('b');
CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, twice AS (2 * id)); INSERT INTO parent DEFAULT VALUES;
CREATE TABLE child (id REFERENCES parent ON DELETE CASCADE); INSERT INTO child VALUES (1);
CREATE TABLE pairs (k PRIMARY KEY, v) WITHOUT ROWID;
CREATE VIRTUAL TABLE words USING fts5(text);
CREATE TRIGGER indexed AFTER INSERT ON t BEGIN INSERT INTO words VALUES (new.x); END;
CREATE TEMP TRIGGER counted AFTER DELETE ON t BEGIN INSERT OR REPLACE INTO pairs VALUES (old.x, 1); END;
"""
STATEMENTS = [
    *("INSERT INTO t VALUES ('c')", "INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (1.0)"),
    *("DELETE FROM t WHERE rowid = (SELECT min(rowid) FROM t)", "SELECT rowid, x, typeof(x) FROM t"),
    *("INSERT INTO parent DEFAULT VALUES RETURNING twice", "DELETE FROM parent", "SELECT * FROM child"),
    *("INSERT INTO child VALUES (2)", "SELECT * FROM pairs", "SELECT rowid FROM words WHERE words MATCH 'c'"),
    *("PRAGMA user_version = 3", "PRAGMA user_version", "PRAGMA foreign_keys = OFF"),
    *("PRAGMA case_sensitive_like = ON", "SELECT 'a' LIKE 'A'", "VACUUM"),
    *("CREATE TEMP TABLE IF NOT EXISTS notes AS SELECT * FROM t", "SELECT name FROM temp.sqlite_master"),
    *("CREATE TABLE IF NOT EXISTS late (x)", "DROP TABLE IF EXISTS late", "SELECT name FROM sqlite_master"),
]


def real_results(statements):
    results = []
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.executescript(SCHEMA)
        for sql in statements:
            try:
                results.append(SqliteSql(connection).run(sql))
            except sqlite3.IntegrityError as error:
                results.append(type(error))
    return results


def test_calls_in_any_branch_answer_as_one_real_connection_does():
    db, generator = sqlite(SqliteSql, SCHEMA), random.Random(1)
    reached, first_equal = [(db.state, [])], {}
    for _ in range(150):
        state, history = generator.choice(reached[-4:])
        history = [*history, generator.choice(STATEMENTS)]
        state, result = call(db, state, history[-1])
        assert result == real_results(history)[-1], history
        reached.append((first_equal.setdefault(state, state), history) if len(history) < 12 else reached[0])


def test_equal_contents_are_one_state_whatever_their_bytes():
    db = sqlite(SqliteSql, "CREATE TABLE t (x)")
    assert after(db, "INSERT INTO t VALUES (zeroblob(50000))", "DELETE FROM t") == db.state
    values = ("1", "1.0", "'1'", "x'31'", "NULL", "CAST(x'ff' AS TEXT)")
    assert len({after(db, f"INSERT INTO t VALUES ({value})") for value in values}) == len(values)


def test_a_database_may_be_empty_or_attach_one_in_memory():
    assert last_result(sqlite(SqliteSql, ""), "CREATE TABLE t AS SELECT 1", "SELECT * FROM t") == [(1,)]
    db = sqlite(SqliteSql, "ATTACH ':memory:' AS other; CREATE TABLE other.t (x)")
    assert last_result(db, "INSERT INTO other.t VALUES (1)", "SELECT * FROM other.t") == [(1,)]


class Remembering(SqliteSql):
    def __init__(self, connection):
        super().__init__(connection)
        self.cursor, self.cache = connection.cursor(), {}

    def cached(self, sql):
        return self.cache.setdefault(sql, self.run(sql))

    def first(self, sql):
        return self.cursor.execute(sql).fetchone()

    def next(self):
        return self.cursor.fetchone()

    def write(self, sql):
        with self.connection:
            return self.cursor.execute(sql).lastrowid


def test_the_adapters_attributes_are_state_until_a_crash():
    db = sqlite(Remembering, "CREATE TABLE t (x); INSERT INTO t VALUES (1)")
    state, _ = call(db, db.state, "SELECT x FROM t", method="cached")
    assert state != db.state
    state, _ = call(db, state, "UPDATE t SET x = 2")
    assert pickle.loads(pickle.dumps(state)) == state
    assert call(db, state, "SELECT x FROM t", method="cached") == (state, [(1,)])
    assert call(db, state.after_crash(), "SELECT x FROM t", method="cached")[1] == [(2,)]


@cache
def cached_rows(connection):
    return connection.execute("SELECT x FROM t").fetchall()


class CachedMethod(SqliteSql):
    @cache  # noqa: B019
    def rows(self):
        return self.run("SELECT x FROM t")


class CachedFunction(SqliteSql):
    def rows(self):
        return cached_rows(self.connection)


@pytest.mark.parametrize("adapter", [CachedMethod, CachedFunction])
def test_a_function_cache_goes_stale_as_in_reality(adapter):
    db = sqlite(adapter, "CREATE TABLE t (x)")
    state, _ = call(db, db.state, method="rows")
    state, _ = call(db, state, "INSERT INTO t VALUES (1)")
    assert call(db, state, method="rows")[1] == []
    assert call(db, after(db, "INSERT INTO t VALUES (1)"), method="rows")[1] == [(1,)]


def test_memory_that_adapters_share_is_refused():
    class Given(Remembering):
        def __init__(self, connection, cache):
            self.connection, self.cache = connection, cache

    db = sqlite(partial(Given, cache={}), "")
    with pytest.raises(ModelError, match="after a call of cached, a new adapter's attributes differ"):
        call(db, db.state, "SELECT 1", method="cached")


def test_a_cursor_is_state_as_long_as_it_has_rows():
    db = sqlite(Remembering, "CREATE TABLE t (x); INSERT INTO t VALUES (1), (2)")
    state, _ = call(db, db.state, "SELECT x FROM t", method="first")
    assert call(db, state, method="next") == (db.state, (2,))


def test_the_last_rowid_is_state_for_an_adapter_that_reads_it():
    db = sqlite(Remembering, "CREATE TABLE t (x UNIQUE)")
    state = after(db, "INSERT INTO t VALUES ('a')", "INSERT INTO t VALUES ('b')")
    assert call(db, state, "INSERT OR IGNORE INTO t VALUES ('a')", method="write")[1] == 2


@pytest.mark.parametrize("function", ["changes", "total_changes", "last_insert_rowid"])
def test_counters_of_earlier_calls_are_refused(function):
    with pytest.raises(ModelError, match="run depends on the value that an earlier call left"):
        last_result(sqlite(SqliteSql, "CREATE TABLE t (x)"), f"SELECT {function}()")


def test_counters_of_the_same_call_work():
    db = sqlite(SqliteSql, "CREATE TABLE t (x)")
    assert call(db, db.state, "INSERT INTO t VALUES (1)", "SELECT changes(), last_insert_rowid()")[1] == [
        (1, 1)
    ]


def test_the_constructor_runs_once_for_each_connection():
    class Starting(SqliteSql):
        def __init__(self, connection):
            super().__init__(connection)
            self.run("INSERT INTO starts VALUES (1)")

    db = sqlite(Starting, "CREATE TABLE starts (x); CREATE TABLE t (x)")
    state = after(db, "INSERT INTO t VALUES (1)", "INSERT INTO t VALUES (2)")
    assert call(db, state, "SELECT count(*) FROM starts")[1] == [(1,)]
    assert call(db, state.after_crash(), "SELECT count(*) FROM starts")[1] == [(2,)]


@pytest.mark.parametrize(
    "statement", ["INSERT INTO t VALUES ('c'), ('d')", "DELETE FROM parent", "SELECT * FROM words('c')"]
)
def test_what_a_statement_triggers_is_part_of_its_transaction(statement):
    db = sqlite(SqliteSql, SCHEMA, connect=partial(sqlite3.connect, isolation_level=None))
    call(db, db.state, statement)
    with pytest.raises(ModelError, match="run makes 2 transactions"):
        call(db, db.state, statement, statement)


def test_autocommit_may_be_off():
    class Manual(SqliteSql):
        def bare(self, sql):
            return self.connection.execute(sql).fetchall()

    db = sqlite(Manual, "CREATE TABLE t (x)", connect=partial(sqlite3.connect, autocommit=False))
    assert call(db, after(db, "INSERT INTO t VALUES (1)"), "SELECT x FROM t", method="bare")[1] == [(1,)]
    with pytest.raises(ModelError, match="leaves a transaction open"):
        call(db, db.state, "INSERT INTO t VALUES (1)", method="bare")


@pytest.mark.parametrize(
    "now", ["datetime('NOW')", "datetime()", "CURRENT_TIMESTAMP", "strftime('%Y-%m-%d %H:%M:%S')"]
)
def test_seeds_calls_and_promises_see_one_clock(now):
    db = sqlite(SqliteSql, f"CREATE TABLE t AS SELECT {now}")
    wanted = [("2000-01-01 00:00:00",)]
    assert (
        db.query("SELECT * FROM t") == db.query(f"SELECT {now}") == last_result(db, f"SELECT {now}") == wanted
    )


def test_random_ids_are_distinct_and_random_numbers_are_refused():
    db = sqlite(SqliteSql, "CREATE TABLE t (id PRIMARY KEY DEFAULT (hex(randomblob(16))))")
    inserts = ["INSERT INTO t DEFAULT VALUES"] * 2
    assert after(db, *inserts) == after(db, *inserts)
    assert last_result(db, *inserts, "SELECT length(id) FROM t") == [(32,), (32,)]
    with pytest.raises(ModelError, match=r"run calls random\(\) in SQL"):
        last_result(db, "SELECT random()")


def test_an_interruption_within_a_callback_is_not_lost(monkeypatch):
    def interrupted(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr("everyway.code.databases.sqlite.sandbox.SQLiteSandbox._time", interrupted)
    db = sqlite(SqliteSql, "CREATE TABLE interrupted (x)")
    for use in (db.query, partial(last_result, db)):
        with pytest.raises(KeyboardInterrupt):
            use("SELECT date()")


def test_the_users_files_are_not_touched(tmp_path):
    file, connect = tmp_path / "shop.db", sqlite3.connect
    with closing(connect(file)) as connection:
        connection.executescript("CREATE TABLE t (x); INSERT INTO t VALUES (1)")
    before = file.read_bytes()

    class OwnConnection(SqliteSql):
        def run(self, sql):
            SqliteSql(sqlite3.connect(file)).run(sql)

    for ignoring in (lambda _: sqlite3.connect(file), lambda _: connect(file)):
        with pytest.raises(UsageError, match=r"connect= opens the file .*shop.db"):
            sqlite(SqliteSql, "DELETE FROM t", connect=ignoring)
    with pytest.raises(ModelError, match=r"the schema opens the file .*shop.db by ATTACH"):
        sqlite(SqliteSql, f"ATTACH '{file}' AS shop; DELETE FROM shop.t")
    with pytest.raises(ModelError, match=r"run opens the file .*copy.db by ATTACH or VACUUM INTO"):
        last_result(sqlite(SqliteSql, "CREATE TABLE t (x)"), f"VACUUM INTO '{tmp_path / 'copy.db'}'")
    with pytest.raises(ModelError, match="run opens a connection of its own with sqlite3"):
        last_result(sqlite(OwnConnection, ""), "DELETE FROM t")
    assert (list(tmp_path.iterdir()), file.read_bytes()) == ([file], before)


def test_bad_schemas_and_queries_are_explained(tmp_path):
    with pytest.raises(UsageError, match='the schema fails: near "TABEL"'):
        sqlite(SqliteSql, "CREATE TABEL t (x)")
    with pytest.raises(UsageError, match=r"for a file write Path\('schema.sql'\)"):
        sqlite(SqliteSql, "schema.sql")
    with pytest.raises(UsageError, match=r"missing.sql cannot be read"):
        sqlite(SqliteSql, tmp_path / "missing.sql")
    with pytest.raises(ModelError, match="the query 'DELETE FROM t' fails: attempt to write a readonly"):
        sqlite(SqliteSql, "CREATE TABLE t (x)").query("DELETE FROM t")
