"""An actor behaves like a real process, or the report says how it does not."""

import asyncio
import atexit
import contextlib
import dataclasses
import fcntl
import gc
import logging.handlers
import multiprocessing
import os
import queue
import random
import secrets
import signal
import socket
import subprocess
import sys
import threading
import time
import urllib.request
import uuid
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.pool import ThreadPool

import filelock
import numpy.random
import pytest
from live_support import ACCOUNTS, balance, connect_redis, outcomes, psycopg, redis, sql

from everyway.language import UsageError
from everyway.live import UnsupportedError
from everyway.live.actors import zygote
from everyway.testing import CounterexampleFound

pytestmark = pytest.mark.slow

INSTANCE = uuid.uuid4().hex
TENANT = "6f9619ff8b86d011b42d00c04fc964ff"


def both(actor):
    return {"a": actor, "b": actor}


def counter():
    return int(connect_redis().get("n") or 0)


def increment():
    connect_redis().set("n", counter() + 1)


def assert_notices(report, outcome, *beginnings):
    assert report.outcome.value == outcome, str(report)
    assert [notice[: len(start)] for notice, start in zip(report.notices, beginnings, strict=True)] == [
        *beginnings
    ]


def assert_skipped(report, beginning):
    assert (report.outcome.value, report.stopped_by) == ("unknown", "skipped"), str(report)
    assert report.why.startswith(beginning)


# What an actor leaves.


async def leave_task():
    async def later():
        await asyncio.sleep(0.5)
        increment()

    leave_task.task = asyncio.create_task(later())


async def leave_callback():
    asyncio.get_running_loop().call_later(0.5, increment)


def leave_log_record():
    target = logging.Handler()
    target.emit = lambda record: increment()
    logger = logging.getLogger("buffered")
    logger.addHandler(logging.handlers.MemoryHandler(10, target=target))
    logger.warning("later")


LEFT_WORK = {
    "log record": leave_log_record,
    "callback": leave_callback,
    "task": leave_task,
    "daemon thread": lambda: threading.Thread(target=increment, daemon=True).start(),
    "exit handler": lambda: atexit.register(increment) and None,
    "process": lambda: multiprocessing.Process(target=increment).start(),
}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("work", LEFT_WORK)
def test_the_work_that_an_actor_leaves_is_run(live, work):
    connect_redis().ping()
    assert outcomes(live, both(LEFT_WORK[work]), counter) == [1, 2]
    assert_notices(live.reports[-1], "holds", *["the daemon thread from"] if work == "daemon thread" else [])


def test_an_actor_may_choose_the_start_method_of_multiprocessing(live):
    def choose():
        multiprocessing.set_start_method("spawn")
        increment()
        return multiprocessing.get_start_method()

    assert outcomes(live, {"a": choose}, lambda run: run.results["a"]) == ["spawn"]


def test_work_that_does_not_end_leaves_the_verdict_undecided(live):
    def thread():
        increment()
        threading.Thread(target=time.sleep, args=(60,), daemon=True).start()

    def program():
        increment()
        subprocess.Popen(["sleep", "60"])

    assert_skipped(live.explore({"a": thread}, counter), "the daemon thread from tests/live/")
    cancelled = live.explore({"a": lambda: increment() or asyncio.run(leave_task())}, counter)
    assert_skipped(cancelled, "the task from tests/live/")
    assert "raise run_for= (now 2 s)" in cancelled.why
    assert_skipped(live.explore({"a": program}, counter), "a child process was still running")
    with pytest.raises(AssertionError, match="Pass hunt=True"):
        live.verify({"a": thread}, counter)
    assert live.verify({"a": thread}, counter, hunt=True).stopped_by == "skipped"


@pytest.mark.parametrize(("timeout", "stopped_by"), [(None, ""), (60, "skipped")])
def test_a_thread_that_waits_for_ever_on_an_empty_queue_has_no_work_left(live, timeout, stopped_by):
    def drain(jobs):
        while True:
            jobs.get(timeout=timeout)()
            jobs.task_done()

    def submit():
        jobs = queue.Queue()
        threading.Thread(target=drain, args=(jobs,), daemon=True).start()
        jobs.put(increment)
        jobs.join()

    assert live.explore({"a": submit}, lambda: counter() == 1, on=1).stopped_by == stopped_by


def test_an_error_in_an_exit_handler_is_a_failure(live):
    report = live.explore({"a": lambda: increment() or (atexit.register(int, "x") and None)})
    assert report.failure.exception == "ValueError"


async def discard_executor_future():
    asyncio.get_running_loop().run_in_executor(None, int, "x")
    await asyncio.sleep(1)


def catch_error_of_map():
    with ThreadPoolExecutor(1) as pool, contextlib.suppress(ValueError):
        list(pool.map(int, "xy"))


@pytest.mark.parametrize(
    ("work", "exception"),
    [
        (lambda: ThreadPoolExecutor(1).submit(int, "x") and None, "ValueError"),
        (lambda: setattr(increment, "kept", ThreadPoolExecutor(1).submit(int, "x")), "ValueError"),
        (lambda: ThreadPool(1).apply_async(int, ["x"]).wait(), "ValueError"),
        (discard_executor_future, "ValueError"),
        (lambda: ThreadPoolExecutor(1).submit(int, "x").exception() and None, None),
        (catch_error_of_map, None),
    ],
    ids=["discarded", "kept", "multiprocessing", "asyncio", "read", "map"],
)
def test_an_error_in_a_pool_is_a_failure_unless_it_is_read(live, work, exception):
    report = live.explore({"a": lambda: increment() or work()}, on=1)
    assert (report.failure and report.failure.exception) == exception


def test_the_tests_exit_handlers_are_named_and_not_run(live):
    atexit.register(increment)
    try:
        report = live.explore({"a": increment}, lambda: counter() == 1)
    finally:
        atexit.unregister(increment)
    assert_notices(report, "holds", "the exit handler increment")


# Timers and waits.


def test_alarms_follow_the_virtual_clock(live):
    def count_alarms():
        began, rings = time.monotonic(), []
        signal.signal(signal.SIGALRM, lambda *_: rings.append(round(time.monotonic() - began)))
        signal.alarm(500)
        time.sleep(100)
        left = signal.alarm(0)
        signal.setitimer(signal.ITIMER_REAL, 10, 300)
        time.sleep(700)
        increment()
        return left, rings, subprocess.run(["timeout", "5", "sleep", "60"], check=False).returncode

    assert outcomes(live, {"a": count_alarms}, lambda run: run.results["a"]) == [(400, [110, 410, 710], 124)]


def test_polling_without_a_timeout_takes_no_time(live):
    def use_pool():
        with ThreadPool(1) as pool:
            pool.apply(increment)

    def poll():
        reader, _writer = multiprocessing.Pipe()
        return reader.poll() or increment()

    assert outcomes(live, {"a": use_pool, "b": poll}, counter) == [1, 2]


def test_an_actor_that_waits_for_ever_in_psycopg_is_stuck(live, monkeypatch):
    monkeypatch.setattr("everyway.live.scheduler.IDLE_WAITS_BEFORE_PROBE", 20)

    def listen(timeout):
        with psycopg.connect(autocommit=True) as db:
            db.execute("LISTEN jobs")
            return list(db.notifies(timeout=timeout))

    assert live.explore({"a": lambda: listen(None)}).failure.kind == "stuck"
    assert_notices(live.explore({"a": lambda: listen(5)}), "holds")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("lock", [fcntl.flock, fcntl.lockf])
def test_file_locks_are_steps(live, tmp_path, lock):
    def locked(mode):
        with (tmp_path / "lock").open("a+") as file:
            try:
                lock(file, mode)
            except BlockingIOError:
                return connect_redis().incr("turned away")
            return increment()

    (tmp_path / "lock").touch()
    assert outcomes(live, both(lambda: locked(fcntl.LOCK_EX)), counter) == [2]
    assert outcomes(live, both(lambda: locked(fcntl.LOCK_SH)), counter) == [1, 2]
    assert outcomes(live, both(lambda: locked(fcntl.LOCK_EX | fcntl.LOCK_NB)), counter) == [1, 2]


@pytest.mark.parametrize("mode", [fcntl.LOCK_EX, fcntl.LOCK_EX | fcntl.LOCK_NB], ids=["waits", "tries"])
def test_a_removed_lock_file_is_refused(live, tmp_path, mode):
    def locked():
        with (tmp_path / "lock").open("w") as file:
            try:
                fcntl.flock(file, mode)
            except BlockingIOError:
                return connect_redis().ping()
            (tmp_path / "lock").unlink(missing_ok=True)
            return increment()

    with pytest.raises(UnsupportedError, match=r"a and b lock /.*/lock, which is removed or replaced"):
        live.explore(both(locked), on=1)


def test_the_package_filelock_takes_steps(live, tmp_path):
    def locked(kind):
        with kind(tmp_path / "lock"):
            increment()

    assert outcomes(live, both(lambda: locked(filelock.FileLock)), counter) == [2]
    with pytest.raises(UnsupportedError, match="which changes during the search"):
        live.explore(both(lambda: locked(filelock.SoftFileLock)), on=1)


def test_a_lock_file_that_is_named_after_a_process_is_named(live, tmp_path):
    def explore(name):
        def locked():
            with filelock.FileLock(tmp_path / f"{name}.lock"):
                connect_redis().incr("n")

        return live.explore(both(locked), on=1)

    beginning = "a and b lock a file whose path contains"
    assert_notices(explore(INSTANCE), "holds", f"{beginning} INSTANCE of tests/live/")
    assert_notices(explore(os.getpid()), "holds", beginning)
    assert_notices(explore(TENANT), "holds")


def test_a_filelock_from_before_the_fork_is_refused_even_if_its_error_is_caught(live, tmp_path):
    lock = filelock.FileLock(tmp_path / "lock")
    if not hasattr(lock, "_raise_if_inherited"):
        pytest.skip("this version of filelock allows it")

    def locked():
        connect_redis().ping()
        with contextlib.suppress(RuntimeError), lock:
            increment()

    with pytest.raises(UsageError, match=r"a uses a \w*FileLock on .* in a fork of the test"):
        live.explore({"a": locked}, on=1)


def test_an_error_about_a_fork_says_that_actors_are_forks(live):
    def use_client():
        connect_redis().ping()
        raise RuntimeError("the client cannot be used in a forked process")

    assert_notices(live.explore({"a": use_client}, on=1), "violated", "the error mentions a fork")


def test_a_lock_on_a_private_copy_and_on_its_original_is_refused(live, tmp_path):
    def locked(mode):
        with (tmp_path / "lock").open(mode) as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            increment()

    (tmp_path / "lock").touch()
    with pytest.raises(UnsupportedError, match="but not the same file"):
        live.explore({"a": lambda: locked("r"), "b": lambda: locked("a")}, on=1)


@pytest.mark.parametrize("kind", ["Lock", "RLock", "Semaphore", "Condition"])
def test_a_request_under_a_lock_of_multiprocessing_is_refused_and_leaves_it_free(live, kind):
    lock = getattr(multiprocessing.get_context("fork"), kind)()

    def locked():
        connect_redis().incr("requests")
        with lock:
            increment()

    with pytest.raises(UnsupportedError, match=r"a sends a request \(\S+\.py:\d+\) while it holds a lock"):
        live.explore(both(locked), on=1)
    assert lock.acquire(False)


def test_a_lock_of_multiprocessing_may_be_held_between_requests(live):
    lock = multiprocessing.get_context("fork").Lock()

    def count():
        with lock:
            client = connect_redis()
        client.incr("n")

    assert outcomes(live, both(count), lambda: connect_redis().get("n")) == [b"2"]


def test_other_waits_in_the_system_are_refused(live):
    reader, writer = multiprocessing.Pipe(duplex=False)

    def first():
        increment()
        writer.send("done")

    with pytest.raises(UnsupportedError, match="b waits for another actor through the operating system"):
        live.explore({"a": first, "b": reader.recv}, on=1)


def test_an_event_of_multiprocessing_is_refused_by_name_and_without_internal_frames(live):
    done = multiprocessing.get_context("fork").Event()

    def first():
        increment()
        done.set()

    def poll():
        while not done.is_set():
            time.sleep(1)
        increment()

    with pytest.raises(UnsupportedError, match="a signals through an Event") as raised:
        live.explore({"a": first, "b": poll}, on=1)
    assert {entry.path.name for entry in raised.traceback} == {"test_live_differences.py", "fixture.py"}


def test_an_inherited_value_of_multiprocessing_may_be_read_but_not_written(live):
    is_sent = multiprocessing.get_context("fork").Value("b", 0)

    def read():
        increment()
        return is_sent.value

    def send_once():
        increment()
        if not is_sent.value:
            increment()
            is_sent.value = 1

    live.verify({"a": read, "b": read}, lambda: None, on=1)
    with pytest.raises(UnsupportedError, match="sees a write to a Value"):
        live.explore({"a": send_once, "b": send_once}, on=1)


def test_a_socket_that_the_test_has_dropped_does_not_disturb_the_actors(live, monkeypatch):
    clients, make_child = [socket.socket() for _ in range(20)], zygote.Child

    def drop_clients_and_make_child(*arguments):
        if gc.isenabled():  # as a collection would, after the fork server has listed the sockets
            for client in clients:
                client.close()
        return make_child(*arguments)

    def count():
        assert gc.isenabled()
        connect_redis().incr("n")

    monkeypatch.setattr(zygote, "Child", drop_clients_and_make_child)
    assert outcomes(live, both(count), lambda: connect_redis().get("n")) == [b"2"]
    for client in clients:
        client.close()


# What forks have in common.


def test_uses_of_the_hash_seed_are_named(live):
    keys = connect_redis()

    def loop(names):
        for name in names:
            keys.incr(name)

    def deduplicate():
        for name in list(set("xyx")):
            keys.incr(name)

    def copy(names):
        for name in tuple(names):
            keys.incr(name)

    def explore(actor):
        return live.explore(both(actor), on=1)

    assert_notices(explore(lambda: keys.incr(hash("x"))), "holds", "a uses hash() of a string")
    assert_notices(explore(lambda: loop({"x", "y"})), "holds", "a sends requests in the order of a set")
    assert_notices(explore(deduplicate), "holds", "a sends requests in the order of a set")
    assert_notices(explore(lambda: copy({"x", "y"})), "holds", "a sends requests in the order of a set")
    assert_notices(explore(lambda: copy({1, 2})), "holds")
    assert_notices(explore(lambda: loop(sorted({"x", "y"}))), "holds")
    assert_notices(explore(lambda: loop({hash(1), 2})), "holds")


def test_the_hash_of_an_object_is_named_if_it_includes_a_string(live):
    keys, event = connect_redis(), dataclasses.make_dataclass("Event", ["kind"], frozen=True)

    def explore(key):
        return live.explore(both(lambda: keys.incr(key())), on=1)

    assert_notices(explore(lambda: hash(event("paid"))), "holds", "a uses hash() of a string")
    assert_notices(explore(lambda: hash(event(1)) + len({event("paid"): 1})), "holds")


def test_the_programs_of_each_actor_have_their_own_hash_seed(live):
    def run_python():
        connect_redis().ping()
        return subprocess.check_output([sys.executable, "-Sc", "print(hash('x'))"])

    assert outcomes(live, both(run_python), lambda run: len(set(run.results.values()))) == [2]


def test_an_id_that_was_made_on_import_is_named(live):
    keys = connect_redis()

    def lead(name):
        keys.set("leader", name, nx=True)
        return keys.get("leader") == name.encode() and keys.incr("n")

    report = live.explore(both(lambda: lead(INSTANCE)), lambda: counter() == 1)
    assert_notices(report, "violated", "a and b send the same INSTANCE of tests/live/")
    assert "Note: a and b send the same INSTANCE" in str(report)
    assert_notices(live.explore(both(lambda: lead(TENANT)), lambda: counter() == 1), "violated")


def test_a_counterexample_names_an_id_from_the_import_that_only_one_actor_sends(live):
    keys = connect_redis()

    def lead():
        if keys.get("leader") is None:
            keys.set("leader", INSTANCE)
        return keys.get("leader") == INSTANCE.encode()

    report = live.explore(both(lead), lambda run: sum(run.results.values()) == 1, on=1)
    assert_notices(report, "violated", "b reads what a has sent, INSTANCE of tests/live/")


def test_a_race_behind_a_random_choice_is_found_and_replayed(live, tmp_path):
    def draw():
        return connect_redis().sadd("numbers", random.randrange(6))

    def check(run):
        assert sum(run.results.values()) == 2

    report = live.explore(both(draw), check, on=1)
    assert report.schedule[0].startswith("clock [variation]: seed")
    with pytest.raises(CounterexampleFound, match=r"other random numbers(?s:.*)Found in schedule 1\."):
        live.replay(report.save(tmp_path / "draw.schedule"), both(draw), check)


def test_a_random_choice_is_named_and_a_random_id_is_not(live):
    def explore(value):
        return live.explore({"a": lambda: connect_redis().set("n", value())}, on=1)

    assert_notices(explore(lambda: random.choice([1, 2])), "holds", "a makes a random choice at tests/live/")
    assert_notices(explore(lambda: f"{random.getrandbits(64)} {uuid.uuid4()}"), "holds")


def test_a_replaced_function_binds_in_a_class_like_the_original(live):
    def count():
        class Tools:
            jitter, digest, stat, token = random.random, hash, os.stat, secrets.token_hex

        tools = Tools()
        assert 0 <= tools.jitter() < 1
        assert tools.digest(1) == 1
        assert tools.stat(os.devnull)
        with pytest.raises(TypeError):
            tools.token(16)  # a plain function becomes a method
        connect_redis().incr("n")

    def check():
        assert connect_redis().get("n") == b"2"

    assert live.explore(both(count), check, on=1).outcome.value == "holds"


def test_annotations_of_actors_and_checks_are_not_evaluated(live):
    def count() -> Unknown:  # noqa: F821
        connect_redis().incr("n")

    def check(run: Unknown):  # noqa: F821
        assert connect_redis().get("n") == b"2"

    live.verify(both(count), check, on=1)


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("make_id", "is_named"),
    [
        (lambda: secrets.token_hex(1), True),
        (lambda: uuid.uuid4().hex[:1], True),
        (lambda: str(uuid.uuid4())[-4:], True),
        (lambda: "".join(random.choices("0123456789", k=4)), True),
        (lambda: uuid.uuid4().int % 50, True),
        (lambda: random.SystemRandom().randrange(50), True),
        (lambda: random.Random().randrange(50), True),
        (lambda: random.Random(7).randrange(50), False),
        (lambda: numpy.random.randint(50), True),
        (lambda: numpy.random.default_rng().random(), True),
        (lambda: numpy.random.default_rng(7).random(), False),
        (lambda: secrets.token_hex(8) + uuid.uuid4().hex[:8] + secrets.token_urlsafe(), False),
    ],
)
def test_a_short_random_id_is_named(live, monkeypatch, make_id, is_named):
    monkeypatch.setattr("everyway.live.audits.variations.LARGE_SAMPLE", 1)
    report = live.explore({"a": lambda: connect_redis().set("n", make_id())}, on=1)
    assert_notices(report, "holds", *["a makes a random choice"] if is_named else [])


@pytest.mark.parametrize(
    "choose",
    [
        lambda: sql("TABLE pick"),
        lambda: sql("SELECT 1 ORDER BY md5(random()::text)"),
        lambda: connect_redis().register_script("return math.random(1000)")(),
    ],
    ids=["view", "order", "Lua"],
)
def test_a_random_choice_in_a_server_is_named(live, monkeypatch, choose):
    monkeypatch.setattr("everyway.live.audits.variations.LARGE_SAMPLE", 1)
    sql("CREATE VIEW pick AS SELECT random() < 0.5")
    assert_notices(live.explore({"a": choose}, on=1), "holds", "a makes a random choice in")


# Timestamps.


def test_a_failure_that_needs_tied_timestamps_says_so(live):
    def hit():
        keys = connect_redis()
        keys.get("limit")
        keys.sadd("hits", time.time())

    report = live.explore(both(hit), lambda: connect_redis().scard("hits") == 2)
    assert_notices(report, "violated", "this schedule passes if each step takes a microsecond")


@pytest.mark.sampled(1)
@pytest.mark.parametrize("unit", [1000, 1_000_000])
def test_the_time_is_noticed_in_any_encoding(live, unit):
    def publish():
        keys = connect_redis()
        keys.get("settings")
        keys.rpush("events", f"{time.time_ns() // unit:x}")

    def check():
        events = connect_redis().lrange("events", 0, -1)
        assert events == sorted(events)

    assert "clock [tick]" in live.explore(both(publish), check, on=1).schedule


# Steps that hide races.


def test_an_application_behind_a_service_is_named(live):
    def view(request):
        return increment() if request.path == "/racy" else connect_redis().incr("n")

    url = live.service("bank", lambda request: str(view(request)))
    connect_redis().ping()

    def explore(path):
        return live.explore(both(lambda: urllib.request.urlopen(url + path).read()), counter, on=1)

    assert_skipped(explore("/racy"), "the fake bank sends several requests")
    assert_notices(explore("/atomic"), "holds")


UPSERT = "INSERT INTO account VALUES ({}, 7), ({}, 7) ON CONFLICT (id) DO UPDATE SET cents = 7"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("first", "second", "is_named"),
    [
        (UPSERT.format(1, 2), UPSERT.format(2, 1), True),
        (UPSERT.format(1, 2), UPSERT.format(1, 2), False),
        (UPSERT.format(1, 2), UPSERT.format(4, 3), False),
        (f"WITH x AS ({UPSERT.format(1, 2)}) SELECT", f"WITH x AS ({UPSERT.format(2, 1)}) SELECT", True),
        ("SELECT 1, touch(1, 2)", "SELECT 1, touch(2, 1)", True),
        ("SELECT touch(1, 2)", "SELECT touch(1, 3)", False),
        (
            "SELECT FROM account ORDER BY id FOR UPDATE",
            "SELECT FROM account ORDER BY id DESC FOR UPDATE",
            True,
        ),
        (
            "SELECT FROM account ORDER BY id FOR UPDATE",
            "SELECT 1 FROM account a ORDER BY a.id FOR UPDATE",
            False,
        ),
    ],
)
def test_statements_that_lock_rows_in_different_orders_are_named(live, first, second, is_named):
    sql(
        f"{ACCOUNTS}; CREATE FUNCTION touch(int, int) RETURNS void LANGUAGE sql AS '{UPSERT.format('$1', '$2')}'"
    )
    report = live.explore({"a": lambda: sql(first), "b": lambda: sql(second)}, on=1)
    if is_named:
        assert_skipped(report, "a and b each lock several rows")
    else:
        assert_notices(report, "holds")


# Lost requests.


def test_a_request_can_fail_before_it_is_executed(live, tmp_path):
    def deposit():
        try:
            sql("UPDATE account SET cents = 1")
            connect_redis(retry=None).set("n", 1)
        except psycopg.OperationalError, redis.ConnectionError:
            pass

    sql(ACCOUNTS)
    assert outcomes(live, {"a": deposit}, lambda: (balance(), counter()), losses=1) == [
        (0, 0),
        (1, 0),
        (1, 1),
    ]
    report = live.explore({"a": deposit}, lambda: balance() == 1, losses=1)
    assert report.schedule == ["a [drop]: UPDATE account SET cents = ?"]
    assert "the connection breaks before it is executed" in str(report)
    path = report.save(tmp_path / "drop.schedule")
    assert path.read_text().startswith("# everyway-schedule/2\n")
    with pytest.raises(CounterexampleFound, match=r"Found in schedule 1\."):
        live.replay(path, {"a": deposit}, lambda: balance() == 1)
