"""The audit gives each actor a new interpreter, with its own hash seed and its own ids made on import."""

import importlib
import os
import pickle
import socket
import sys
import threading
import time
import uuid
from types import SimpleNamespace

import pytest
from live_support import connect_redis, psycopg, sql

from everyway.live.errors import NoInterpreterError
from everyway.testing import CounterexampleFound, NoticeWarning

pytestmark = pytest.mark.slow
pytest.importorskip("cloudpickle")

REQUEST_KEY = uuid.uuid4().hex
APPLICATION = """
import hashlib, uuid

NODE = hashlib.md5(uuid.uuid4().bytes).hexdigest
REGION = uuid.uuid4().hex
TAGS = {"a", "b"}

def claim(keys):
    keys.set("owner", NODE(), nx=True)
    if keys.get("owner") == NODE().encode():
        keys.set("done", 1)
"""


@pytest.fixture(autouse=True)
def two_interpreters(monkeypatch):
    monkeypatch.delenv("EVERYWAY_INTERPRETERS")
    monkeypatch.setattr("everyway.live.audits.interpreters.MIN_INTERPRETERS", 2)
    monkeypatch.setattr("everyway.live.audits.interpreters.LARGE_SAMPLE", 10)


@pytest.fixture
def import_application(tmp_path, monkeypatch):
    def load(source):
        (tmp_path / "application.py").write_text(source)
        monkeypatch.syspath_prepend(tmp_path)
        return importlib.import_module("application")

    yield load
    sys.modules.pop("application", None)


def both(actor):
    return {"a": actor, "b": actor}


def test_a_deadlock_that_needs_other_hash_seeds_is_found_and_replayed(live, tmp_path):
    sql("CREATE TABLE tag AS SELECT unnest(ARRAY['a', 'b', 'c', 'd', 'e']) AS name")

    def lock_tags():
        names = set("abcde")
        with psycopg.connect() as db:
            while names:
                db.execute("SELECT FROM tag WHERE name = %s FOR UPDATE", [names.pop()])

    report = live.explore(both(lock_tags), on=1)
    assert report.failure.exception == "DeadlockDetected"
    assert report.schedule[0].endswith("interpreters 1 2")
    assert report.as_json()["variations"] == ["interpreters"]
    [note] = report.notices
    assert "its own hash seed" in note
    assert "In one interpreter a sends \"SELECT FROM tag WHERE name = '" in note
    assert "at tests/live/test_live_interpreters.py:" in note
    with pytest.raises(CounterexampleFound, match=r"new interpreter(?s:.*)Found in schedule 1\."):
        live.replay(report.save(tmp_path / "tags.schedule"), both(lock_tags))


def test_a_restart_imports_the_application_again(live, import_application):
    application, keys = import_application(APPLICATION), connect_redis()
    keys.ping()
    actors = {"worker": lambda: application.claim(keys)}
    report = live.explore(
        actors, lambda run: keys.exists("done") or "worker" not in run.results, crashes=1, restarts=1
    )
    assert report.outcome.value == "violated"
    assert "worker [restart]" in report.schedule
    assert 'In one interpreter worker sends "SET owner ' in report.notices[0]


def test_what_the_test_has_made_or_patched_stays_shared(live, import_application, monkeypatch):
    application, keys = import_application(APPLICATION), connect_redis()
    monkeypatch.setattr(application, "REGION", "eu")

    def submit():
        assert REQUEST_KEY
        live.record(keys.sadd(application.REGION, REQUEST_KEY))

    report = live.explore(both(submit), lambda run: sum(run.records) == 1, on=1)
    assert (report.outcome.value, "interpreters" in report.variations) == ("holds", True)


def test_a_harmless_dependence_is_named(live):
    keys = connect_redis()
    with pytest.warns(NoticeWarning, match="a request depends on the hash seed or on an id made on import"):
        live.verify_serializable(both(lambda: keys.sadd("tags", *set("abcde"))), on=1)


def test_a_counterexample_names_a_hidden_id_from_the_import(live, import_application):
    application, keys = import_application(APPLICATION), connect_redis()
    report = live.explore(
        both(lambda: keys.sadd("nodes", application.NODE())), lambda: keys.scard("nodes") == 2, on=1
    )
    assert report.outcome.value == "violated"
    assert report.notices[0].startswith(f"a and b send the same value {application.NODE()}, which differs")


def test_interpreters_start_only_if_the_actors_may_depend_on_them(live, import_application, monkeypatch):
    def refuse(*_):
        raise NoInterpreterError("started")

    def starts(actor, **options):
        return bool(live.explore(both(actor), on=1, **options).why_no_interpreters)

    monkeypatch.setattr("everyway.live.runner.Runner.start_interpreters", refuse)
    application, keys, stored = import_application(APPLICATION), connect_redis(), uuid.uuid4().hex
    keys.sadd("members", stored, "other")
    assert not starts(lambda: keys.set(stored, uuid.uuid4().hex, exat=int(time.time()) + 5) in {True, None})
    assert starts(lambda: keys.ping(), interpreters=True)
    assert starts(lambda: keys.rpush("list", *application.TAGS))
    assert starts(lambda: keys.rpush("list", *keys.smembers("members")))
    assert not starts(lambda: keys.rpush("list", *application.TAGS), interpreters=False)
    assert starts(lambda: keys.incr(hash("x")))
    assert [one.stopped_by for one in live.reports] == ["", "skipped", "", "", "", "skipped"]


def assert_skipped(report, reason):
    assert (report.outcome.value, "interpreters" in report.variations) == ("unknown", False)
    assert report.as_json()["why_no_interpreters"].startswith(reason)
    assert f"the sample in new interpreters was not completed, since {reason}" in str(report)


def test_a_failure_that_any_new_import_has_is_no_counterexample(live, import_application):
    application, keys = import_application(APPLICATION), connect_redis()
    keys.set("owner", application.NODE())
    report = live.explore(
        both(lambda: application.claim(keys)), lambda: keys.exists("done"), on=1, interpreters=True
    )
    assert_skipped(report, "the test fails after a new import even if all actors share it")


def test_an_actor_that_cannot_be_pickled_is_skipped(live):
    keys, local = connect_redis(), threading.local()
    report = live.explore(both(lambda: local and keys.incr("n")), on=1, interpreters=True)
    assert_skipped(report, "an actor or a patch cannot be pickled")


def test_a_new_import_is_guarded(live, import_application, tmp_path):
    source = """
import contextlib, os, socket

with open({log!r}, "a") as log:
    log.write("imported\\n")
with contextlib.suppress(OSError):
    socket.create_connection({address}).close()

def work(keys):
    keys.incr("n")
"""
    log, keys = tmp_path / "log", connect_redis()
    with socket.create_server(("127.0.0.1", 0)) as server:
        application = import_application(source.format(log=os.fspath(log), address=server.getsockname()))
        server.accept()[0].close()
        report = live.explore(both(lambda: application.work(keys)), on=1, interpreters=True)
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()
    assert log.read_text() == "imported\n"
    assert_skipped(report, "the application uses 127.0.0.1:")


@pytest.mark.parametrize("driver", ["psycopg", "psycopg2"])
@pytest.mark.parametrize("has_creator", [False, True])
def test_an_engine_keeps_its_way_to_connect(live, driver, has_creator):
    from everyway.live.interpreters.pickling import dumps

    sqlalchemy, module = pytest.importorskip("sqlalchemy"), pytest.importorskip(driver)
    arguments = {"options": "-c search_path=shop"}
    options = {"creator": lambda: module.connect(**arguments)} if has_creator else {"connect_args": arguments}
    engine = sqlalchemy.create_engine(live.database_url.replace(":", f"+{driver}:", 1), **options)
    copy = pickle.loads(dumps(engine))
    with copy.connect() as connection:
        assert connection.exec_driver_sql("SHOW search_path").scalar() == "shop"
    copy.dispose()


def test_only_connections_are_dropped_under_redis_py_4(monkeypatch):
    from everyway.live.interpreters.pickling import dumps

    class Connection:
        """As in redis-py 4.3, it has no base class."""

    monkeypatch.setitem(sys.modules, "redis.connection", SimpleNamespace(Connection=Connection))
    copy = pickle.loads(dumps(SimpleNamespace(port=6379, connection=Connection())))
    assert (copy.port, type(copy.connection)) == (6379, object)
