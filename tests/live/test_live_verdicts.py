"""Verdicts fail closed, and counterexamples show their cause."""

import asyncio
import json
import mmap
import os
import queue
import re
import signal
import socket
import threading
import time
import types
from contextlib import suppress
from pathlib import Path

import pytest
from live_support import ACCOUNTS, balance, connect_redis, deposit, outcomes, psycopg, sql

from everyway import Outcome, UsageError
from everyway.live import UnsupportedError, exploration
from everyway.live.actors.source_lines import short_path
from everyway.testing import CounterexampleFound


def increment():
    return connect_redis().incr("n")


def increment_twice():
    return increment(), increment()


def check_both_deposits():
    assert balance() == 2


def test_the_green_verdict_states_what_was_explored(live):
    report = live.verify({"a": increment, "b": increment}, crashes="1:a", on=1, cache=False)
    assert report.outcome is Outcome.HOLDS
    assert str(report) == (
        "Holds for every order of the requests of a and b, from this starting data, with at most 1 crash (a only) "
        "(6 schedules). Not explored: races inside one statement or one process."
    )


def test_the_green_verdict_states_that_requests_were_reused(live):
    report = live.verify({"a": increment, "b": increment}, crashes="1:a", on=1)
    assert str(report).endswith("since an actor's earlier ones were reused (see cache=).")


def test_a_counterexample_shows_lines_values_and_answers(live, tmp_path):
    sql(ACCOUNTS)
    with pytest.raises(CounterexampleFound) as caught:
        live.verify({"a": deposit, "b": deposit}, check_both_deposits, on=1)
    first = deposit.__code__.co_firstlineno
    folder = short_path(__file__).removesuffix(Path(__file__).name)
    assertion = check_both_deposits.__code__.co_firstlineno + 1
    assert str(caught.value).splitlines()[:2] == [
        f"the check fails at {folder}test_live_verdicts.py:{assertion}: assert 1 == 2",
        " +  where 1 = balance()",
    ]
    report = live.reports[-1]
    read = (f"{folder}live_support.py:{first + 2}", "SELECT cents FROM account WHERE id = 1", "(0)")
    write = (f"{folder}live_support.py:{first + 3}", "UPDATE account SET cents = 1 WHERE id = 1", "UPDATE 1")
    commit = (f"{folder}live_support.py:{first + 1}", "COMMIT", "COMMIT")
    assert [(step.source, step.request, step.answer) for step in report.steps] == [
        read,
        read,
        *[write, commit] * 2,
    ]
    assert "".join(step.node for step in caught.value.trace.steps) in ("abbbaa", "baaabb")

    saved = json.loads(report.save(tmp_path / "run.json").read_text())
    mermaid = report.save(tmp_path / "run.mmd").read_text(encoding="utf-8")
    assert re.findall(r"Note over n\d: (\d)\. ", mermaid) == list("123456")
    manual = (Path(__file__).resolve().parents[2] / "docs" / "reference/json.md").read_text(encoding="utf-8")
    section = manual.partition(f"## `{saved['schema']}`")[2].partition("\n## ")[0]
    assert {*saved, *saved["failure"], *saved["steps"][0]} <= set(re.findall(r"`(\w+)`", section))
    assert (saved["outcome"], saved["steps"][2]["request"], len(saved["trace"]["steps"])) == (
        "violated",
        write[1],
        6,
    )
    assert "UPDATE account" in report.save(tmp_path / "run.svg").read_text()


def test_diagrams_abbreviate_hashes_and_the_listing_does_not(live):
    key = "0123456789abcdef" * 2
    report = live.explore({"a": lambda: connect_redis().get(key)}, lambda: False)
    [step] = report.trace.steps
    assert (step.chip, step.story.partition(": ")[2]) == ("GET 01234567…", "GET 01234567… → nil; returns")
    assert key in str(report)


def test_a_saved_schedule_is_a_regression_test(live, tmp_path):
    sql(ACCOUNTS)
    actors = {"a": deposit, "b": deposit}
    path = live.explore(actors, check_both_deposits, on=1).save(tmp_path / "lost-update.schedule")
    with pytest.raises(CounterexampleFound, match="Found in schedule 1"):
        live.replay(path, actors, check_both_deposits)
    assert live.replay(path, actors, lambda: balance() > 0).stopped_by == "replayed"
    # The fix changes the SQL, so the schedule no longer fits and all schedules are searched.
    fixed = dict.fromkeys("ab", lambda: deposit("FOR UPDATE"))
    assert live.replay(path, fixed, check_both_deposits, on=1).outcome is Outcome.HOLDS
    with pytest.raises(UsageError, match="is not a saved schedule"):
        live.replay(__file__, actors)


def test_an_exception_fails_unless_it_is_declared(live):
    sql("CREATE TABLE tag (name text UNIQUE)")
    actors = dict.fromkeys("ab", lambda: sql("INSERT INTO tag VALUES ('python')"))
    with pytest.raises(CounterexampleFound, match=r"b fails at \S*live_support.py:\d+: UniqueViolation"):
        live.verify(actors)
    assert outcomes(live, actors, lambda run: list(run.errors), raises=psycopg.IntegrityError) == [
        ["a"],
        ["b"],
    ]


@pytest.mark.parametrize(
    ("actor", "check", "complaint"),
    [
        (
            lambda: connect_redis(socket_timeout=None).blpop(["never"]),
            None,
            "a waits forever in BLPOP never 0",
        ),
        (lambda: (increment(), os._exit(3)), None, "a fails: the process died"),
        (["sh", "-c", "echo broken >&2; exit 3"], None, "exit code 3"),
        (increment, lambda: False, "the check fails: it returned False"),
        (increment, lambda: pytest.fail("no"), "Failed: no"),
        (lambda: [increment() for _ in range(99)], None, "had not ended after 20 steps"),
    ],
)
def test_other_ways_to_fail(live, actor, check, complaint):
    with pytest.raises(CounterexampleFound, match=complaint):
        live.verify({"a": actor}, check, max_steps=20, hunt=True)


def test_an_unfinished_search_passes_only_as_a_hunt(live):
    actors = {"a": increment_twice, "b": increment_twice}
    with pytest.raises(CounterexampleFound, match=r"Undecided after 3 schedules .* limit .* hunt=True"):
        live.verify(actors, max_schedules=3, on=1)
    assert live.verify(actors, max_schedules=3, hunt=True, on=1).outcome is Outcome.UNKNOWN


def test_an_actor_that_never_blocks_runs_into_the_time_limit(live):
    def spin():
        while True:
            pass

    with pytest.raises(CounterexampleFound, match=r"time limit of 0.2 s was reached while a was busy"):
        live.verify({"a": spin}, within="200ms", hunt=True)


def test_ctrl_c_ends_the_search_with_an_unknown_verdict(live):
    def interrupt(progress):
        signal.raise_signal(signal.SIGINT)

    with pytest.raises(KeyboardInterrupt, match=r"Undecided .* the search was interrupted"):
        live.verify({"a": increment_twice, "b": increment_twice}, on_progress=interrupt, hunt=True)


@pytest.mark.parametrize("others", [{}, {"b": increment}])
def test_a_replay_that_diverges_is_unknown(live, others):
    def leak_real_state():
        with open("/proc/self/stat") as file:
            connect_redis().set("n", file.read().split()[0])

    report = live.explore({"a": leak_real_state, **others}, on=1)
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, "diverged")
    assert "after the same answers, a first sent" in report.why


def test_a_failure_that_does_not_repeat_is_no_counterexample(live):
    runs = mmap.mmap(-1, 1)

    def check():
        runs[0] += 1
        return connect_redis().get("n") and runs[0] > 1

    report = live.explore({"a": increment}, check, on=1, ignore_memory=["runs"])
    assert (report.outcome, report.stopped_by) == (Outcome.UNKNOWN, "not_reproduced")


def test_an_actor_that_writes_files_really_runs_in_every_schedule(live, tmp_path):
    runs = mmap.mmap(-1, 1)

    def log():
        increment_twice()
        (tmp_path / "log").write_text(".")
        runs[0] += 1

    report = live.verify({"a": log, "b": increment_twice}, on=1)
    assert (runs[0], report.not_explored[-1]) == (6, "races on files")


def test_a_connection_to_another_server_is_refused_even_if_the_actor_ignores_that(live):
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]

        def actor():
            socket.socket().connect_ex(("127.0.0.1", port))
            increment()

        with pytest.raises(UnsupportedError, match=f"a tried to reach 127.0.0.1:{port}"):
            live.verify({"a": actor})
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()


def test_an_inherited_connection_to_another_server_cannot_be_used(live):
    ours, theirs = socket.socketpair()

    def actor():
        with suppress(OSError):
            theirs.send(b"x")
            theirs.recv(1)
        increment()

    with ours, theirs:
        with pytest.raises(UnsupportedError, match="a used a socket that the test had opened"):
            live.verify({"a": actor})
        with pytest.raises(BlockingIOError):
            ours.recv(1, socket.MSG_DONTWAIT)


def fail_in_a_thread():
    thread = threading.Thread(target=lambda: increment() / 0)
    thread.start()
    thread.join()


async def fail_in_a_task():
    async def divide():
        return increment() / 0

    await asyncio.wait([asyncio.create_task(divide())])


@pytest.mark.parametrize("actor", [fail_in_a_thread, fail_in_a_task])
def test_an_exception_in_the_background_fails_unless_it_is_declared(live, actor):
    with pytest.raises(
        CounterexampleFound, match=r"a fails at \S*test_live_verdicts.py:\d+: ZeroDivisionError"
    ):
        live.verify({"a": actor})
    with pytest.raises(CounterexampleFound, match=r"the check fails at .*: ZeroDivisionError"):
        live.verify({"a": increment}, actor)
    assert live.verify({"a": actor}, raises=ZeroDivisionError).outcome is Outcome.HOLDS


def test_a_check_that_is_a_generator_is_an_error(live):
    def check():
        yield False

    with pytest.raises(UsageError, match="the check returned a generator"):
        live.verify({"a": increment}, check)


def test_a_variable_that_the_check_reads_indirectly_is_an_error(live):
    mail, inbox, seen = types.ModuleType("mail"), queue.Queue(), []
    mail.outbox = []

    class Counter:
        calls = 0

    def count():
        return len(seen)

    for name, change, check in [
        ("mail", lambda: mail.outbox.append(1), lambda: not mail.outbox),
        ("inbox", lambda: inbox.put(1), lambda: not inbox.queue),
        ("Counter", lambda: setattr(Counter, "calls", 1), lambda: not Counter.calls),
        ("seen", lambda: seen.append(1), lambda: not count()),
    ]:
        with pytest.raises(UsageError, match=f"a changes '{name}', which the check reads"):
            live.verify({"a": lambda change=change: (increment(), change())}, check)


def test_an_actor_without_requests_is_an_error(live):
    with pytest.raises(UsageError, match="b made no request"):
        live.verify({"a": increment, "b": lambda: time.sleep(1)})


def test_a_variable_shared_with_the_check_is_an_error(live):
    seen = []

    def worker():
        while True:
            seen.append(increment())
            time.sleep(1)

    for actor in (lambda: seen.append(increment()), worker):
        with pytest.raises(UsageError, match="a changes 'seen', which the check reads"):
            live.verify({"a": actor}, lambda: len(seen) <= 1, forever=["a"])


def test_a_result_that_cannot_be_pickled_matters_only_if_the_check_uses_it(live):
    actors = {"a": lambda: increment() and (lambda: None)}
    live.verify(actors, lambda run: None)
    with pytest.raises(UsageError, match="cannot be pickled"):
        live.verify(actors, lambda run: run.results["a"] != 1)


def test_an_open_transaction_of_the_test_is_an_error(live):
    with psycopg.connect() as db:
        db.execute("SELECT 1")
        with pytest.raises(UsageError, match=r"still in a transaction .* after 'SELECT 1'"):
            live.verify({"a": increment})


@pytest.mark.parametrize(
    ("actors", "options", "complaint"),
    [
        ([increment], {}, "actors must be a dict"),
        ({"a": lambda x: x}, {}, "a must be a function without arguments"),
        ({"a": "node job.js"}, {}, "or a command such as"),
        ({"a": ["no-such-program"]}, {}, "'no-such-program' of the actor a was not found"),
        ({"clock": increment}, {}, "cannot be named 'clock'"),
        ({"a": increment}, {"crash": 1}, "no option 'crash'.*crashes"),
        ({"a": increment}, {"crashes": "1:b"}, "crashes names 'b', but the actors are a"),
        ({"a": increment}, {"losses": -1}, "losses must be a number"),
        ({"a": increment}, {"restarts": 1}, "no effect without crashes"),
        ({"a": increment}, {"pauses": 1}, "pauses and pause_for go together"),
        ({"a": increment}, {"forever": "worker"}, "forever names 'worker'"),
        ({"a": increment}, {"raises": "KeyError"}, "raises must be an exception class"),
        ({"a": increment}, {"on": "mpi"}, "on must be a number of processes"),
        ({"a": increment}, {"check": 3}, "the check must be a function"),
    ],
)
def test_wrong_arguments(live, actors, options, complaint):
    with pytest.raises(UsageError, match=complaint):
        live.verify(actors, **options)


@pytest.mark.slow
def test_workers_with_copies_of_the_servers_find_the_same_outcomes(live, monkeypatch):
    monkeypatch.setattr(exploration, "SOLO_SECONDS", 0)
    sql(ACCOUNTS + "; CREATE UNLOGGED TABLE note AS SELECT 7")
    connect_redis().sadd("names", *"abcdefgh")

    def actor():
        connect_redis().set("first", connect_redis().sscan("names")[1][0])
        deposit()

    def state():
        return balance(), sql("TABLE note")

    assert outcomes(live, {"a": actor, "b": actor}, state, on=2) == [(1, [(7,)]), (2, [(7,)])]
    assert balance() == 0
    assert not list(live._session.folder.glob("search-*"))
