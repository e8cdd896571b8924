"""Work that an actor hands to a thread of the test runs, or is refused with the thread's name."""

import asyncio
import logging
import logging.handlers
import queue
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from multiprocessing.pool import ThreadPool

import pytest
from live_support import connect_redis, outcomes

from everyway import Outcome, UsageError


def send():
    connect_redis().incr("mails")


def mails():
    return int(connect_redis().get("mails") or 0)


def send_once(in_background):
    def actor():
        if not connect_redis().get("sent"):
            connect_redis().set("sent", 1)
            in_background(send)

    return {"a": actor, "b": actor}


@contextmanager
def running(target, stop, *arguments):
    thread = threading.Thread(target=target, args=arguments, name="mailer", daemon=True)
    thread.start()
    try:
        yield
    finally:
        stop()
        thread.join()


def consume(jobs):
    while job := jobs.get():
        job()


@pytest.mark.parametrize("waits", [False, True])
def test_an_executor_that_the_test_has_used_gets_new_threads(live, waits):
    with ThreadPoolExecutor(1) as executor:
        executor.submit(int).result()
        submit = (lambda job: executor.submit(job).result()) if waits else executor.submit
        assert outcomes(live, send_once(submit), mails) == [1, 2]
        assert executor.submit(int).result() == 0


def test_sync_to_async_works_after_the_test_has_used_it(live):
    sync_to_async = pytest.importorskip("asgiref.sync").sync_to_async
    asyncio.run(sync_to_async(int)())
    assert outcomes(live, {"a": lambda: sync_to_async(send)(), "b": send}, mails) == [2]


@pytest.mark.slow
@pytest.mark.sampled(2)
@pytest.mark.parametrize("kind", [queue.Queue, queue.SimpleQueue])
@pytest.mark.parametrize("waits", [False, True])
def test_a_queue_that_a_thread_of_the_test_consumes_is_refused(live, kind, waits):
    jobs = kind()

    def submit(job):
        jobs.put(job)
        return waits and threading.Event().wait()

    with running(consume, lambda: jobs.put(None), jobs):
        with pytest.raises(
            UsageError, match=r"a hands work to the thread 'mailer'.*ignore_threads=\['mailer'\]"
        ):
            live.verify(send_once(submit), lambda: mails() <= 1, on=1)
        assert outcomes(live, send_once(jobs.put), mails, ignore_threads=["mail*"]) == [0]
        assert outcomes(live, {"a": send, "b": send}, mails) == [2]


def test_a_list_that_a_thread_of_the_test_polls_is_refused(live):
    jobs, stop = [], threading.Event()

    def poll():
        while not stop.wait(0.05):
            while jobs:
                jobs.pop()()

    with running(poll, stop.set), pytest.raises(UsageError, match="to the thread 'mailer' through 'jobs'"):
        live.verify(send_once(jobs.append), lambda: mails() <= 1, on=1)


def test_a_librarys_pool_of_threads_is_refused(live):
    with ThreadPool(1) as pool, pytest.raises(UsageError, match="a hands work to the thread 'Thread-"):
        live.verify(send_once(pool.apply), lambda: mails() <= 1, on=1)


def test_a_thread_that_only_writes_logs_is_accepted(live):
    records, log = queue.Queue(), logging.Logger("shop")
    log.addHandler(logging.handlers.QueueHandler(records))
    listener = logging.handlers.QueueListener(records)
    listener.start()
    try:
        report = live.verify({"a": lambda: (log.error("x"), send()), "b": send}, lambda: mails() == 2, on=1)
    finally:
        listener.stop()
    assert report.outcome is Outcome.HOLDS


def test_a_thread_of_the_test_that_uses_a_server_during_the_search_is_refused(live):
    messages = connect_redis().pubsub(ignore_subscribe_messages=True)
    messages.subscribe("jobs")

    def listen():
        for message in messages.listen():
            if message["data"] == b"stop":
                return
            send()

    def publish(job):
        connect_redis().publish("jobs", "mail")

    with (
        running(listen, lambda: connect_redis().publish("jobs", "stop")),
        pytest.raises(
            UsageError, match=r"the thread 'mailer', .* uses PostgreSQL or Redis during the search"
        ),
    ):
        live.verify(send_once(publish), lambda: mails() >= 0, on=1)
