"""The user's databases are never touched, and nothing stays on the user's server.

The "user's server" is one that the tests start. PGHOST leads there, too.
"""

import os
import subprocess
import sys
import time
from urllib.parse import quote

import pytest
from database_cases import PostgresSql, call, last_result

from everyway import EverywayError, ModelError, UsageError
from everyway.code import postgres
from everyway.code.databases.postgres.cluster import Cluster
from everyway.code.databases.postgres.server import own_server

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("installed_postgres")]
psycopg = pytest.importorskip("psycopg")

SCHEMA = "CREATE TABLE IF NOT EXISTS orders (id int)"
SHARED = """SELECT array_agg(one ORDER BY one) FROM (
    SELECT concat(datname, datacl, datdba, datconnlimit) FROM pg_database UNION ALL SELECT r::text FROM pg_authid r
    UNION ALL SELECT s::text FROM pg_db_role_setting s JOIN pg_database d ON d.oid = setdatabase WHERE datname = 'shop'
    UNION ALL SELECT name FROM pg_file_settings UNION ALL SELECT slot_name FROM pg_replication_slots) shared (one)"""


@pytest.fixture(scope="module")
def folder(installed_postgres):
    with psycopg.connect(own_server(), autocommit=True) as server:
        server.execute("CREATE DATABASE shop")
    with psycopg.connect(own_server(), dbname="shop") as shop:
        shop.execute(f"{SCHEMA}; INSERT INTO orders VALUES (1)")
    return psycopg.conninfo.conninfo_to_dict(own_server())["host"]


@pytest.fixture(autouse=True)
def shop(folder, monkeypatch):
    """Return a connection to the user's database, and confirm afterwards that it is unchanged."""
    for name in [name for name in os.environ if name.startswith("PG")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PGHOST", folder)
    monkeypatch.setenv("PGUSER", "postgres")
    written = (
        "SELECT (SELECT array_agg(xmin::text) FROM orders), count(*), sum(xmin::text::int) FROM pg_class"
    )
    with psycopg.connect(own_server(), dbname="shop", autocommit=True) as connection:
        before = connection.execute(written).fetchall()
        yield connection
        assert connection.execute(written).fetchall() == before


def shared(shop):
    return set(shop.execute(SHARED).fetchone()[0])


@pytest.mark.parametrize(
    ("url", "environment"),
    [
        ("postgresql://postgres@?host={folder}&dbname=shop", {}),
        ("postgres:///postgres?dbname=postgres&db%6Eame=shop", {}),
        ("postgresql://postgres:p%40ss@{encoded}:5432/shop?connect_timeout=10&application_name=a%20b", {}),
        ("postgresql://{encoded}%2Fnone:5432,{encoded}:5432/shop?target_session_attrs=read-write", {}),
        ("host={folder}/none,{folder} dbname = 'shop' options='-c search_path=other'", {}),
        ("postgresql://", {"PGDATABASE": "shop"}),
        ("service=shop", {}),
        ("postgresql://?service=shop", {}),
        ("user=postgres", {"PGSERVICE": "shop"}),
        ("dbname=shop", {"PGOPTIONS": "-c default_transaction_read_only=on -c statement_timeout=60000"}),
    ],
)
def test_every_form_of_connection_string_leads_to_the_database_asked_for(
    url, environment, folder, monkeypatch, tmp_path
):
    services = tmp_path / "services"
    services.write_text(f"[shop]\nhost={folder}\ndbname=shop\n")
    for name, value in {"PGSERVICEFILE": str(services), **environment}.items():
        monkeypatch.setenv(name, value)
    cluster = Cluster(url.format(folder=folder, encoded=quote(folder, safe="")), is_temporary=True)
    with cluster.connect("postgres") as connection:
        assert connection.execute("SELECT current_database(), now() IS NULL").fetchone() == (
            "postgres",
            False,
        )


def test_calls_run_in_the_scratch_database(monkeypatch):
    monkeypatch.setenv("PGDATABASE", "shop")
    db = postgres(PostgresSql, SCHEMA, url="postgresql://?dbname=shop")
    assert last_result(db, "DELETE FROM orders RETURNING id") == []


def test_a_url_that_reaches_another_database_is_refused(monkeypatch):
    cluster = Cluster("dbname=shop", is_temporary=True)
    monkeypatch.setattr(cluster, "url_of", lambda _: "dbname=shop")
    with pytest.raises(UsageError, match="url= leads to the database shop when other is asked for"):
        cluster.connect("other")


def test_bad_urls_are_explained_without_their_password(folder):
    with pytest.raises(UsageError, match="url= is not a PostgreSQL connection string") as raised:
        postgres(PostgresSql, SCHEMA, url="postgresql+asyncpg://ann:secret@/shop")
    assert "secret" not in str(raised.value)
    with pytest.raises(UsageError, match=r"url= cannot be used: .*none"):
        postgres(PostgresSql, SCHEMA, url=f"host={folder}/none")


async def ignore_url(_url):
    return await psycopg.AsyncConnection.connect("dbname=shop")


def migrate_elsewhere(url):
    psycopg.connect(url, dbname="shop", autocommit=True).execute("DELETE FROM orders")


def asyncpg_elsewhere(url):
    return pytest.importorskip("asyncpg").connect(url, database="shop")


def test_a_connect_that_leads_elsewhere_is_refused():
    bound = psycopg.AsyncConnection.connect
    for connect in (ignore_url, migrate_elsewhere, lambda url: bound(url, dbname="shop"), asyncpg_elsewhere):
        with pytest.raises(UsageError, match="connect= opens the database shop"):
            postgres(PostgresSql, SCHEMA, url="postgresql://?dbname=shop", connect=connect)


def test_an_adapter_may_not_connect_by_itself():
    class OwnConnection(PostgresSql):
        def run(self, sql):
            psycopg.connect("dbname=shop", autocommit=True).execute(sql)

    with pytest.raises(ModelError, match="run opens a connection of its own with psycopg"):
        last_result(postgres(OwnConnection, SCHEMA, url="postgresql://?dbname=shop"), "DELETE FROM orders")


OUTSIDE = [
    "DO $$ BEGIN EXECUTE 'CREATE ' || 'ROLE app'; END $$",
    "ALTER ROLE postgres PASSWORD 'x'",
    "ALTER DATABASE shop SET timezone = 'CET'",
    "ALTER SYSTEM SET work_mem = '1MB'",
    "CREATE DATABASE other",
]


def test_neither_a_schema_nor_a_call_changes_the_server(shop):
    url = "postgresql://?dbname=shop"
    db, before = postgres(PostgresSql, SCHEMA, url=url), shared(shop)
    for statement in OUTSIDE:
        with pytest.raises(ModelError, match="A call has no privileges outside its scratch database"):
            call(db, db.state, statement, method="autocommit")
    for statement in (*OUTSIDE, "CREATE ROLE app", "\\connect shop\nDELETE FROM orders"):
        with pytest.raises(EverywayError, match=r"line 1 of the schema"):
            postgres(PostgresSql, statement, url=url)
    postgres(PostgresSql, f"{SCHEMA}; ALTER TABLE orders OWNER TO app; GRANT ALL ON orders TO app", url=url)
    assert [one for one in before ^ shared(shop) if "everyway_" not in one] == []


PROGRAM = """
import multiprocessing, sys
from everyway.code import postgres

def use(schema):
    postgres(lambda connection: None, schema, url="dbname=shop")

def fork(schema):
    worker = multiprocessing.get_context("fork").Process(target=use, args=(schema,))
    worker.start()
    worker.join()
    assert worker.exitcode == 0

fork("CREATE TABLE first ()")
use("CREATE TABLE t ()")
fork("CREATE TABLE t ()")
print("ready", flush=True)
sys.stdin.read()
"""


@pytest.mark.sampled(1)
@pytest.mark.parametrize("is_killed", [False, True])
def test_no_database_or_role_is_left_behind_even_by_forks(shop, is_killed):
    before = shared(shop)
    command = [sys.executable, "-c", PROGRAM]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
        assert program.stdout.readline() == "ready\n"
        assert shared(shop) != before
        if is_killed:
            program.kill()
    for _ in range(1000 if is_killed else 0):
        if shared(shop) == before:
            break
        time.sleep(0.1)
    assert shared(shop) == before
