"""What ``pytest --races`` reads before each request, and the caches that its actors share."""

import asyncio
import multiprocessing
import random
from contextlib import suppress

import pytest
from live_support import psycopg, sql

from everyway.live.postgres.snapshot import PostgresSnapshot
from everyway.live.races import tables
from everyway.live.races.capture import ServerReader
from everyway.live.races.frameworks.caches import share_caches
from everyway.live.races.viewing import viewing

CHANGES = [
    "INSERT INTO {table} VALUES ({number})",
    "INSERT INTO {table} VALUES ({number})",
    "UPDATE {table} SET n = {number}",
    "DELETE FROM {table} WHERE n % 2 = 0",
    "TRUNCATE {table}",
    "TRUNCATE {table}; INSERT INTO {table} VALUES ({number})",
    "ALTER TABLE {table} ADD COLUMN c{number} int DEFAULT 7",
    "SELECT * FROM {table}",
    "BEGIN",
    "BEGIN; SAVEPOINT s",
    "ROLLBACK TO s",
    "ROLLBACK",
    "COMMIT",
]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("seed", range(3))
def test_the_updated_snapshot_equals_a_new_one(live, seed):
    sql(
        f"CREATE TABLE a (n int); CREATE TABLE b (n int); CREATE {'' if seed else 'UNLOGGED'} TABLE c (n int)"
    )
    generator, reader, session = random.Random(seed), ServerReader(live._session), live._session
    with psycopg.connect(autocommit=True) as db:
        for number in range(50):
            change = generator.choice(CHANGES).format(table=generator.choice("abc"), number=number)
            is_idle = db.info.transaction_status == psycopg.pq.TransactionStatus.IDLE
            with suppress(psycopg.Error):
                (sql if is_idle and generator.random() < 0.2 else db.execute)(change)
            if db.info.transaction_status == psycopg.pq.TransactionStatus.INERROR:
                db.execute("ROLLBACK")
            if generator.random() < 0.6:
                snapshot = reader.capture().postgres["postgres"]
                with viewing(session, set()) as view:
                    assert snapshot == PostgresSnapshot.take(view.reader("postgres")), (number, change)


def test_a_table_that_nobody_writes_is_not_looked_at(live, monkeypatch):
    if int(sql("SHOW server_version_num")[0][0]) < 150000:
        pytest.skip("needs PostgreSQL 15")
    looked_at, read_versions = [], tables._read_versions

    def note(session, suspects):
        looked_at.extend(listed.name for listed in suspects.values())
        return read_versions(session, suspects)

    with psycopg.connect(autocommit=True) as db:
        db.execute("CREATE TABLE small AS SELECT 0 AS n; CREATE TABLE large AS SELECT 0 AS n")
        reader = ServerReader(live._session)
        before = reader.capture()
        monkeypatch.setattr(tables, "_read_versions", note)
        db.execute("UPDATE small SET n = 1")
        with db.transaction():
            db.execute("UPDATE small SET n = 2")
            assert reader.find_written_tables(before) == {"small"}
    assert looked_at == ["public.small"]


def lock_in_cachelib():
    cache = pytest.importorskip("cachelib").SimpleCache()
    return lambda: cache.add("lock", 1)


def lock_in_fakeredis():
    client = pytest.importorskip("fakeredis").FakeRedis()
    client.flushall()
    return lambda: client.set("lock", 1, nx=True)


def lock_in_aiocache():
    cache = pytest.importorskip("aiocache").SimpleMemoryCache()
    return lambda: asyncio.run(cache.increment("lock")) == 1


def lock_in_dogpile():
    region = pytest.importorskip("dogpile.cache").make_region().configure("dogpile.cache.memory")
    return lambda: not region.get("lock") and not region.set("lock", 1)


@pytest.mark.parametrize(
    "make_lock", [lock_in_cachelib, lock_in_fakeredis, lock_in_aiocache, lock_in_dogpile]
)
def test_only_one_fork_gets_a_lock_in_a_shared_cache(tmp_path, make_lock):
    acquire, context = make_lock(), multiprocessing.get_context("fork")
    winners = context.Value("i")

    def act():
        share_caches(tmp_path / "caches")
        winners.value += bool(acquire())

    for _ in range(2):
        process = context.Process(target=act)
        process.start()
        process.join()
    assert winners.value == 1


def test_rows_that_a_policy_hides_from_the_tests_role_are_read(live):
    sql(
        "CREATE ROLE app LOGIN; CREATE TABLE note AS SELECT 'hidden' AS tenant; GRANT ALL ON note TO app;"
        "ALTER TABLE note ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON note USING (tenant = 'own')"
    )
    with psycopg.connect(user="app") as db:
        db.execute("INSERT INTO note VALUES ('own')")
        relations = ServerReader(live._session).capture().postgres["postgres"].relations.values()
        [note] = [relation for relation in relations if tables.table_name(relation) == "note"]
        assert (b"hidden" in note.content, b"own" in note.content) == (True, True)
        assert db.execute("SELECT current_user, tenant FROM note").fetchall() == [("app", "own")]
