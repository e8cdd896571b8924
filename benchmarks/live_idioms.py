"""What ``everyway.live`` says about 25 correct programs in ordinary idioms, and about a broken twin of each.

    pytest -q -s benchmarks/live_idioms.py

A broken program must fail or get a notice, and a correct one must hold or get a notice or a refusal.
"""

import asyncio
import atexit
import contextlib
import fcntl
import json
import multiprocessing
import os
import queue
import random
import sched
import secrets
import select
import signal
import subprocess
import sys
import threading
import time
import urllib.request
import uuid
import weakref
import zlib
from collections import Counter
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor

import asyncpg
import psycopg
import psycopg2
import pytest
import redis
import redis.asyncio

from everyway import UsageError

NODE_ID = secrets.token_hex(8)
PROGRAMS = []


class TooSlowError(Exception):
    pass


def program(function):
    """Register a function that searches the correct program, or its twin if ``broken`` is true."""
    PROGRAMS.append(function)
    return function


def sql(statement, *values):
    with psycopg.connect() as db:
        cursor = db.execute(statement, values or None)
        return cursor.fetchall() if cursor.description else None


def keys():
    return redis.Redis.from_url(os.environ["REDIS_URL"], retry=None, socket_timeout=None)


def count():
    return int(keys().get("n") or 0)


def add(is_racy=True):
    if is_racy:
        keys().set("n", count() + 1)
    else:
        keys().incr("n")


def search(live, actor, check=lambda: count() == 2, **options):
    actors = actor if isinstance(actor, dict) else {"a": actor, "b": actor}
    return live.explore(actors, check, on=1, **options)


# Work in the background.


@program
def set_of_background_tasks(live, broken):
    background = set()

    async def count_view():
        client = redis.asyncio.from_url(os.environ["REDIS_URL"])
        if broken:
            await client.set("n", int(await client.get("n") or 0) + 1)
        else:
            await client.incr("n")

    async def view():
        task = asyncio.ensure_future(count_view())
        background.add(task)
        task.add_done_callback(background.discard)

    return search(live, view)


@program
def debounce_with_a_daemon_timer(live, broken):
    def view():
        timer = threading.Timer(0.5, add, [broken])
        timer.daemon = True
        timer.start()

    return search(live, view)


@program
def buffer_with_a_finalizer(live, broken):
    class Buffer:
        pass

    def job():
        Buffer.current = Buffer()
        weakref.finalize(Buffer.current, add, broken)

    return search(live, job)


@program
def writer_thread_that_is_drained_at_exit(live, broken):
    def job():
        items = queue.Queue()

        def write():
            while items.get():
                add(broken)

        writer = threading.Thread(target=write, daemon=True)
        writer.start()
        atexit.register(lambda: items.put(None) or writer.join())
        items.put("view")

    return search(live, job)


@program
def heartbeat_that_extends_a_lease(live, broken):
    def job(delay):
        time.sleep(delay)
        client, done = keys(), threading.Event()
        if not client.set("lease", 1, nx=True, ex=10):
            return

        def beat():
            while not done.wait(15 if broken else 5):
                client.expire("lease", 10)

        threading.Thread(target=beat, daemon=True).start()
        live.record("in")
        time.sleep(18)
        live.record("out")
        done.set()

    actors = {"a": lambda: job(0), "b": lambda: job(12)}
    return search(live, actors, lambda run: run.records[:2] == ["in", "out"])


@program
def executor_without_shutdown(live, broken):
    return search(live, lambda: ThreadPoolExecutor(1).submit(add, broken) and None)


@program
def process_pool(live, broken):
    def job():
        with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
            pool.submit(add, broken).result()

    return search(live, job)


@program
def multiprocessing_pool(live, broken):
    def job():
        with multiprocessing.get_context("fork").Pool(1) as pool:
            pool.map(add, [broken])

    return search(live, job)


# Timers.


@program
def time_limit_as_a_context_manager(live, broken):
    @contextlib.contextmanager
    def time_limit(seconds):
        def stop(*_):
            raise TooSlowError

        signal.signal(signal.SIGALRM, stop)
        signal.setitimer(signal.ITIMER_REAL, seconds)
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)

    def job():
        with contextlib.ExitStack() as stack:
            keys().set("busy", 1)
            if not broken:
                stack.callback(keys().delete, "busy")
            with time_limit(30):
                keys().blpop(["replies"], 60)
            keys().delete("busy")

    return search(live, {"job": job}, lambda: not keys().exists("busy"), raises=TooSlowError)


@program
def alarm_in_an_event_loop(live, broken):
    async def job():
        rung = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGALRM, rung.set)
        signal.alarm(60)
        await rung.wait()
        add(broken)

    return search(live, job)


@program
def periodic_job_with_sched(live, broken):
    def once_a_minute():
        key, client = f"ran:{int(time.time() // 60)}", keys()
        if (not client.exists(key) and client.set(key, 1)) if broken else client.set(key, 1, nx=True):
            client.incr("n")

    def job():
        scheduler = sched.scheduler()
        for delay in (1, 61):
            scheduler.enter(delay, 0, once_a_minute)
        scheduler.run()

    return search(live, job)


# Locks.


@program
def lock_file_for_a_cron_job(live, broken):
    def job():
        with open("cron.lock", "w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            if broken:
                file.close()
            add()

    return search(live, job)


@program
def advisory_lock_named_after_a_string(live, broken):
    def job():
        with psycopg.connect() as db:
            key = hash("reports") if broken else zlib.crc32(b"reports")
            db.execute("SELECT pg_advisory_xact_lock(%s)", [key % 2**31])
            add()

    return search(live, job)


@program
def transfer_that_locks_both_accounts(live, broken):
    sql("CREATE TABLE account AS SELECT unnest(ARRAY['ann', 'bob']) AS name")

    def transfer():
        with psycopg.connect() as db:
            names = ["ann", "bob", "ann"]
            for name in frozenset(names) if broken else sorted(set(names)):
                db.execute("SELECT FROM account WHERE name = %s FOR UPDATE", [name])

    return search(live, transfer, None)


@program
def batch_upsert_with_asyncpg(live, broken):
    sql("CREATE TABLE tag (name text PRIMARY KEY, uses int DEFAULT 1)")
    upsert = "INSERT INTO tag SELECT unnest($1::text[]) ON CONFLICT (name) DO UPDATE SET uses = tag.uses + 1"

    async def tag(names):
        db = await asyncpg.connect()
        await db.execute(upsert, names if broken else sorted(names))
        await db.close()

    return search(live, {"a": lambda: tag(["red", "blue"]), "b": lambda: tag(["blue", "green", "red"])}, None)


@program
def listener_with_psycopg2(live, broken):
    sql("CREATE TABLE job (id int)")

    def worker():
        db = psycopg2.connect("")
        db.autocommit, cursor = True, db.cursor()
        statements = ["LISTEN jobs", "TABLE job"]
        found = [
            cursor.execute(text) or cursor.rowcount for text in (statements[::-1] if broken else statements)
        ]
        while max(found) < 1 and not db.notifies:
            select.select([db], [], [], 5)
            db.poll()

    return search(
        live, {"worker": worker, "client": lambda: sql("INSERT INTO job VALUES (1); NOTIFY jobs")}, None
    )


# Identity, chance and time.


@program
def claim_that_survives_a_restart(live, broken):
    def job():
        owner = NODE_ID if broken else "worker-1"
        keys().set("owner", owner, nx=True)
        if keys().get("owner") == owner.encode():
            keys().set("n", 2)

    return search(live, {"worker": job}, crashes=1, restarts=1)


@program
def leader_by_process_id(live, broken):
    def job():
        name, client = str(os.getpid()), keys()
        client.set("leader", name, nx=not broken)
        if client.get("leader") == name.encode():
            client.incr("n")

    return search(live, job, lambda: count() == 1)


@program
def random_free_seat(live, broken):
    def book():
        while True:
            seat, client = random.choice("ABCD"), keys()
            if broken and not client.hexists("seats", seat):
                client.hset("seats", seat, 1)
                return seat
            if not broken and client.hsetnx("seats", seat, 1):
                return seat

    return search(live, book, lambda run: run.results["a"] != run.results["b"])


@program
def log_of_requests_in_a_window(live, broken):
    def hit():
        now = int(time.time() * 1000)
        with keys().pipeline(transaction=not broken) as pipe:
            pipe.zcount("hits", now - 1000, "inf").zadd("hits", {f"{now}-{uuid.uuid4()}": now})
            return pipe.execute()[0] < 1

    return search(live, hit, lambda run: sum(run.results.values()) == 1)


# Faults.


@program
def invalidation_with_a_retry(live, broken):
    keys().set("n", 1)

    def invalidate():
        for _ in range(1 if broken else 2):
            with contextlib.suppress(redis.ConnectionError):
                return keys().unlink("n")
        return None

    return search(live, {"a": invalidate}, lambda: count() == 0, losses=1)


@program
def webhook_that_is_marked_as_sent(live, broken):
    received = set()
    url = live.service("partner", lambda request: received.add(request.body) or "ok")

    def notify():
        for _ in range(2):
            try:
                return urllib.request.urlopen(url, b"order 1").read()
            except OSError:
                if broken:  # "it has probably arrived"
                    return None
        return None

    return search(live, {"a": notify}, lambda: received == {b"order 1"}, losses=1)


@program
def script_in_a_subprocess(live, broken):
    change = "r.set('n', int(r.get('n') or 0) + 1)" if broken else "r.incr('n')"
    script = f"import os, redis; r = redis.from_url(os.environ['REDIS_URL']); {change}"
    return search(live, lambda: subprocess.run([sys.executable, "-c", script], check=True).returncode)


# Without a check.


def search_serializable(live, actor):
    with contextlib.suppress(AssertionError):
        live.verify_serializable({"a": actor, "b": actor}, on=1)
    return live.reports[-1]


@program
def session_as_json_in_redis(live, broken):
    keys().set("session", json.dumps({"visits": 0}))

    def visit():
        def update(pipe):
            session = json.loads(pipe.get("session"))
            session |= {"visits": session["visits"] + 1, "seen": time.time(), "csrf": secrets.token_urlsafe()}
            pipe.multi()
            pipe.set("session", json.dumps(session))

        keys().transaction(update, "user" if broken else "session")

    return search_serializable(live, visit)


@program
def trial_that_is_extended(live, broken):
    sql("CREATE TABLE trial (id int PRIMARY KEY, ends timestamptz, changed timestamptz)")
    sql("INSERT INTO trial VALUES (1, now() + interval '1 hour', now())")

    def extend():
        with psycopg.connect() as db:
            [ends] = db.execute("SELECT ends FROM trial" + ("" if broken else " FOR UPDATE")).fetchone()
            db.execute("UPDATE trial SET ends = %s + interval '10 minutes', changed = now()", [ends])

    return search_serializable(live, extend)


@pytest.fixture(scope="module")
def totals():
    counts = Counter()
    yield counts
    print()
    for (twin, verdict), number in sorted(counts.items()):
        print(f"{twin:8} {verdict:26} {number}")


@pytest.mark.filterwarnings("ignore::everyway.testing.NoticeWarning")
@pytest.mark.parametrize("twin", ["correct", "broken"])
@pytest.mark.parametrize("run", PROGRAMS, ids=lambda function: function.__name__)
def test_program(live, run, twin, totals, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    keys().ping()
    try:
        report = run(live, twin == "broken")
        verdict, text = report.outcome.value + (" with a notice" if report.notices else ""), str(report)
    except UsageError as error:
        verdict, text = "refused", str(error)
    totals[twin, verdict] += 1
    print(f"\n{run.__name__:40} {twin:8} {verdict}", end="")
    assert verdict != ("holds" if twin == "broken" else "violated"), text
