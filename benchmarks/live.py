"""The speed and the memory of everyway.live: pytest -s benchmarks/live.py"""

import json
import os
import statistics
import subprocess
import sys
import time
from contextlib import suppress
from functools import partial

import psutil
import psycopg
import redis
from sqlalchemy import create_engine, orm

from everyway.live.stores import Stores


class Base(orm.DeclarativeBase):
    """The schema."""


class Account(Base):
    """One row that all transactions update."""

    __tablename__ = "account"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    cents: orm.Mapped[int]


def test_three_sqlalchemy_transactions(live):
    """Print the schedules a second on one core, with and without the cache of reactions."""
    engine = create_engine(live.database_url.replace(":", "+psycopg2:", 1))
    Base.metadata.create_all(engine)
    with orm.Session(engine) as session, session.begin():
        session.add(Account(id=1, cents=0))

    def deposit():
        with orm.Session(engine) as session, session.begin():
            session.get(Account, 1).cents += 1

    def balance():
        with orm.Session(engine) as session:
            return session.get(Account, 1).cents

    for cache, limit in ((True, 1000), (False, 20)):
        report = live.explore(dict.fromkeys("abc", deposit), balance, on=1, cache=cache, max_schedules=limit)
        print(f"\ncache={cache}: {report!r}, {report.schedules / report.seconds:.0f} a second")


def test_memory_over_ten_thousand_schedules(live):
    """Print the scheduler's resident memory after each 2,000 schedules."""
    client, megabytes = redis.from_url(os.environ["REDIS_URL"]), {}

    def write():
        for _ in range(4):
            client.set("key", 1)

    def measure(progress):
        megabytes.setdefault(progress.schedules // 2000 * 2000, psutil.Process().memory_info().rss >> 20)

    began = time.monotonic()
    live.explore(dict.fromkeys("abc", write), on=1, max_schedules=10_500, within="10min", on_progress=measure)
    print(f"\nMB by schedules: {megabytes}, in {time.monotonic() - began:.0f} s")


def test_new_interpreters(live):
    """Print the time of a check with two schedules, by default and with new interpreters, as a multiple of without."""
    client = redis.from_url(os.environ["REDIS_URL"])
    actors = dict.fromkeys("ab", lambda: client.incr("n"))
    options = {"without": {"interpreters": False}, "default": {}, "with": {"interpreters": True}}
    seconds = {name: [] for name in options}
    client.ping()
    for _ in range(5):
        for name, chosen in options.items():
            seconds[name].append(live.explore(actors, lambda: client.get("n"), on=1, **chosen).seconds)
    medians = {name: statistics.median(times) for name, times in seconds.items()}
    for name, median in medians.items():
        print(f"\n{name}: {median:.2f} s, {median / medians['without']:.2f} times")


def _execute(*statements):
    with psycopg.connect(autocommit=True) as db:
        for statement in statements:
            with suppress(psycopg.errors.DivisionByZero):
                db.execute(statement)


def test_deferrable_foreign_keys(live):
    """Print the schedules of two actors on unrelated tables, with plain foreign keys and with Django's."""
    for clause in ("", "DEFERRABLE INITIALLY DEFERRED"):
        actors = {}
        for name in "ab":
            _execute(
                f"DROP TABLE IF EXISTS child_{name}, parent_{name}",
                f"CREATE TABLE parent_{name} (id int PRIMARY KEY); INSERT INTO parent_{name} VALUES (1)",
                f"CREATE TABLE child_{name} (parent int REFERENCES parent_{name} {clause})",
            )
            work = [f"SELECT count(*) FROM child_{name}", f"INSERT INTO child_{name} VALUES (1)"] * 2
            actors[name] = partial(_execute, *work)
        print(f"\nforeign keys {clause or 'plain'}: {live.explore(actors, on=1).schedules} schedules")


def test_scripts_on_different_keys(live):
    """Print the schedules of two actors that poll a key of their own, with a command and with a Lua script."""
    client = redis.from_url(os.environ["REDIS_URL"])
    script = client.register_script("return redis.call('LLEN', KEYS[1])")
    script(["loads the script"])

    def poll(read, key):
        for _ in range(5):
            read(key)
            time.sleep(1)

    for kind, read in (("commands", client.llen), ("scripts", lambda key: script([key]))):
        report = live.explore({key: partial(poll, read, key) for key in "ab"}, on=1)
        print(f"\n{kind}: {report.schedules} schedules")


def test_reset_beside_a_million_rows(live, monkeypatch):
    """Print the median time of a reset after a write to a small table, without and with an SQL error."""
    _execute(
        "CREATE TABLE large AS SELECT id FROM generate_series(1, 1000000) id; ALTER TABLE large ADD PRIMARY KEY (id)",
        "CREATE TABLE small (id int REFERENCES large)",
    )
    seconds, reset = [], Stores.reset

    def timed_reset(stores):
        began = time.monotonic()
        reset(stores)
        seconds.append(time.monotonic() - began)

    monkeypatch.setattr(Stores, "reset", timed_reset)
    for query in ("SELECT 1", "SELECT 1 / 0"):
        seconds.clear()
        live.explore(dict.fromkeys("ab", partial(_execute, "INSERT INTO small VALUES (1)", query)), on=1)
        print(f"\n{query}: {1000 * statistics.median(seconds):.0f} ms, over {len(seconds)} resets")


def test_changes_of_the_schema(live):
    """Print the time for a schedule after which the server is restarted."""
    _execute("SELECT 1")
    migrate = partial(_execute, "SELECT pg_advisory_lock(1)", "CREATE TABLE IF NOT EXISTS job (id int)")
    report = live.explore(dict.fromkeys("abc", migrate), on=1, max_schedules=20)
    print(f"\n{report.seconds / report.schedules:.2f} s a schedule")


RECORDED_TESTS = """
import json, pathlib, statistics, time, flask, psycopg, pytest

app, db = flask.Flask(__name__), psycopg.connect(autocommit=True)
app.add_url_rule("/", "page", lambda: str(db.execute("SELECT n FROM small").fetchall()))
milliseconds = {}

@pytest.mark.parametrize("rows", [100, 100_000])
def test_pages(rows):
    db.execute("DROP TABLE IF EXISTS small, large; CREATE TABLE small AS SELECT 0 AS n")
    db.execute(f"CREATE TABLE large AS SELECT md5(n::text) FROM generate_series(1, {rows}) n")
    seconds = []
    for _ in range(40):
        db.execute("UPDATE small SET n = n + 1")
        began = time.monotonic()
        app.test_client().get("/")
        seconds.append(time.monotonic() - began)
    milliseconds[rows] = 1000 * statistics.median(seconds)
    pathlib.Path("times.json").write_text(json.dumps(milliseconds))
"""


def test_recording_a_request(tmp_path):
    """Print the median time of a GET under --races beside an unwritten table, and after --races-within is used up."""
    (tmp_path / "test_pages.py").write_text(RECORDED_TESTS)
    for options in ([], ["--races-within=0.2s"]):
        command = [sys.executable, "-m", "pytest", "--races", *options]
        subprocess.run(command, cwd=tmp_path, capture_output=True, check=False)
        small, large = json.loads((tmp_path / "times.json").read_text()).values()
        print(
            f"\n{options}: {small:.1f} ms at 100 rows, {large:.1f} ms at 100,000, ratio {large / small:.2f}"
        )
