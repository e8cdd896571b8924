"""State outside the servers, in files or in an actor's memory, earns no pass, and ordinary uses of it are accepted."""

import io
import itertools
import json
import logging
import logging.handlers
import multiprocessing
import os
import shutil
import sqlite3
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest import mock

import pytest
from live_support import ACCOUNTS, connect_redis, sql

from everyway import Outcome, UsageError
from everyway.live import UnsupportedError


def with_request(effect):
    def actor():
        connect_redis().incr("n")
        effect()

    return {"a": actor, "b": actor}


def count():
    return int(connect_redis().get("n"))


def insert(path):
    with sqlite3.connect(path) as db:
        db.execute("CREATE TABLE IF NOT EXISTS mail (x)")
        db.execute("INSERT INTO mail VALUES (1)")


def append(path):
    with path.open("a") as file:
        file.write("line\n")


@pytest.mark.parametrize(
    ("effect", "read"),
    [
        (Path.touch, Path.exists),
        (append, Path.read_text),
        (Path.mkdir, os.path.isdir),
        (append, lambda path: list(path.parent.iterdir())),
        (lambda path: subprocess.run(["touch", path], check=True), os.path.exists),
        (lambda path: path.exists() or path.touch(), None),
        (lambda path: path.with_name("old").unlink(missing_ok=True), None),
        (insert, None),
    ],
    ids=["exists", "read", "folder", "listing", "program", "flag", "removal", "sqlite"],
)
def test_a_file_that_changes_and_is_read_is_refused(live, tmp_path, effect, read):
    (tmp_path / "old").touch()
    path = tmp_path / "state"
    with pytest.raises(UnsupportedError, match=f"uses {tmp_path}.*, which changes during the search"):
        live.verify(
            with_request(lambda: effect(path)), lambda: [count(), read and read(path)], raises=OSError, on=1
        )


def test_a_file_that_the_test_holds_open_is_refused_unless_it_is_ignored(live, tmp_path):
    with (tmp_path / "mail").open("w+") as file:
        actors = with_request(lambda: append(tmp_path / "mail"))
        with pytest.raises(UnsupportedError, match=f"the test has opened {file.name}"):
            live.verify(actors, count, on=1)
        assert live.verify(actors, count, ignore_files=[tmp_path / "m*"], on=1).outcome is Outcome.HOLDS


def test_a_temporary_file_of_the_test_may_be_written_but_not_read(live):
    with tempfile.NamedTemporaryFile() as file:
        actors = with_request(lambda: append(Path(file.name)))
        assert live.verify(actors, count, on=1).outcome is Outcome.HOLDS
        with pytest.raises(UsageError, match="a changes 'file', which the check reads"):
            live.verify(actors, lambda: count() and file.read(), on=1)


def test_logs_temporary_files_settings_and_late_imports_are_accepted(live, tmp_path, monkeypatch):
    (tmp_path / "settings.json").write_text("{}")
    (tmp_path / "late_module.py").write_text("")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.chdir(tmp_path)

    def work():
        if not os.path.exists("logs"):
            os.makedirs("logs")
        log = logging.Logger("application")
        log.addHandler(logging.handlers.RotatingFileHandler("logs/a.log", maxBytes=10, backupCount=2))
        log.addHandler(logging.handlers.WatchedFileHandler(Path("b.log").resolve()))
        log.error("longer than ten bytes")
        append(Path("audit.log"))
        sys.dont_write_bytecode = False
        __import__("late_module")
        json.loads(Path("settings.json").read_text())
        with tempfile.TemporaryDirectory() as folder, tempfile.NamedTemporaryFile() as file:
            insert(f"{folder}/scratch.db")
            shutil.copy(file.name, "copy")
            os.listdir(folder)
        Path("report.new").write_text("done")
        Path("report.new").replace("report")
        assert Path("report").read_text() == "done"

    assert live.verify(with_request(work), lambda: count() == 2, on=1).outcome is Outcome.HOLDS


APPLICATION = """
import os, redis
SENT, CACHE, mailer = [], {}, None

class Counter:
    def __init__(self):
        self._value = 0
    def add(self):
        self._value += 1
    def total(self):
        return self._value

def count_sent():
    return len(SENT)

def read():
    CACHE["reads"] = CACHE.get("reads", 0) + 1
    return redis.Redis.from_url(os.environ["REDIS_URL"]).get("n")

def summarize():
    return len(SENT) if redis.Redis.from_url(os.environ["REDIS_URL"]).get("n") else 0

class Shop:
    def __init__(self):
        self.store, self.sent = redis.Redis.from_url(os.environ["REDIS_URL"]), 0
    def send(self):
        self.sent += 1
    def summarize(self):
        return self.sent if redis.Redis(connection_pool=self.store.connection_pool).get("n") else 0

def count_mails():
    return read() and mailer.call_count
"""


@pytest.fixture
def application(tmp_path, monkeypatch):
    (tmp_path / "shop_application.py").write_text(APPLICATION)
    monkeypatch.syspath_prepend(tmp_path)
    yield __import__("shop_application")
    del sys.modules["shop_application"]


@pytest.mark.parametrize(
    "kind",
    [
        "autospec",
        "caplog",
        "capsys",
        "buffer",
        "iterator",
        "nested iterator",
        "helper",
        "object",
        "hidden mock",
        "application",
        "service",
        "sqlite",
        "shared",
    ],
)
def test_memory_that_the_check_reads_beside_a_server_is_refused(live, caplog, capsys, application, kind):
    send, buffer, numbers = mock.create_autospec(append), io.StringIO(), itertools.count()
    counter, application.mailer, count_sent = application.Counter(), mock.Mock(), application.count_sent
    shop, chained = application.Shop(), itertools.chain(itertools.cycle(range(9)))
    next(chained)
    db, shared = sqlite3.connect(":memory:"), multiprocessing.Value("i")
    db.execute("CREATE TABLE mail (x)")
    effect, check = {
        "autospec": (lambda: send(1), lambda: count() and send.call_count <= 1),
        "caplog": (lambda: logging.getLogger("shop").error("x"), lambda: count() and not caplog.text),
        "capsys": (lambda: print("x"), lambda: count() and not capsys.readouterr().out),
        "buffer": (lambda: buffer.write("x"), lambda: count() and not buffer.getvalue()),
        "iterator": (lambda: next(numbers), lambda: count() and next(numbers) <= 1),
        "nested iterator": (lambda: next(chained), lambda: count() and next(chained) <= 2),
        "helper": (lambda: application.SENT.append(1), lambda: count() and count_sent() <= 1),
        "object": (counter.add, lambda: count() and counter.total() <= 1),
        "hidden mock": (application.mailer, lambda: application.count_mails() <= 1),
        "application": (lambda: application.SENT.append(1), lambda: application.summarize() <= 1),
        "service": (shop.send, lambda: shop.summarize() <= 1),
        "shared": (lambda: setattr(shared, "value", 1), lambda: count() and shared.value <= 1),
        "sqlite": (lambda: db.execute("INSERT INTO mail VALUES (1)"), count),
    }[kind]
    with pytest.raises(UsageError, match=r"a changes .*\. Each actor is a process of its own"):
        live.verify(with_request(lambda: effect() and None), check, on=1)
    db.close()


class TestMethodAsCheck:
    def check(self):
        assert len(self.sent) <= count()

    def test_its_attributes_are_watched(self, live):
        self.sent = []
        with pytest.raises(UsageError, match="a changes 'self', which the check reads"):
            live.verify(with_request(lambda: self.sent.append(1)), self.check, on=1)


def test_clients_loggers_and_the_applications_caches_may_change(live, application, tmp_path):
    client, log = connect_redis(), logging.getLogger("shop")

    def work():
        os.environ["WORKER"] = str(tmp_path)
        log.error("%s %s", application.read(), client.get("n"))

    def check():
        log.info("%s %s", os.environ["REDIS_URL"], tmp_path)
        assert client.get("n") == application.read()

    assert live.verify(with_request(work), check, on=1).outcome is Outcome.HOLDS


@pytest.mark.slow
def test_a_row_of_an_orm_may_change_because_the_check_reloads_it(live):
    sqlalchemy, orm = pytest.importorskip("sqlalchemy"), pytest.importorskip("sqlalchemy.orm")

    class Account(orm.declarative_base()):
        __tablename__ = "account"
        id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
        cents: orm.Mapped[int]

    sql(ACCOUNTS)
    engine = sqlalchemy.create_engine(os.environ["DATABASE_URL"].replace(":", "+psycopg:", 1))
    session = orm.Session(engine, expire_on_commit=False)
    row = session.get(Account, 1)
    session.commit()

    def deposit():
        session.refresh(row, with_for_update=True)
        row.cents += 1
        session.commit()

    def check():
        session.refresh(row)
        assert row.cents == 2

    assert live.verify({"a": deposit, "b": deposit}, check, on=1).outcome is Outcome.HOLDS
