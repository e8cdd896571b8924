"""A replay in a fresh interpreter that cannot be done is stated as an assumption."""

import os
import signal
import time

import pytest
from attrs import frozen

from everyway import Protocol, always, check
from everyway.code import clean_replay, client, process

pytestmark = pytest.mark.skipif(not hasattr(os, "fork"), reason="needs os.fork")


@frozen
class Token:
    def __reduce__(self):
        raise RuntimeError("not picklable")


@frozen
class Sealed:
    def __reduce__(self):
        return int, ("fails when it is unpickled",)


async def accept(value):
    return None


def assumptions(value=1):
    async def send(server):
        await server.accept(value)

    @frozen
    class Pair(Protocol):
        def nodes(self):
            return {"user": client(send, server="server"), "server": process(accept)}

    report = check(Pair(), always(lambda world: True, name="true"))
    assert report.outcome.value == "holds"
    return [one.text for one in report.findings if one.code == "clean-replay-skipped" and one.is_assumption]


def skipped(reason):
    return [
        f"{node} keeps no hidden state between runs, such as in a C extension; this was not tested in a "
        f"fresh interpreter, because {reason}"
        for node in ("user", "server")
    ]


def test_a_completed_replay_adds_no_assumption():
    assert assumptions() == []


def test_a_platform_without_fork_is_stated(monkeypatch):
    monkeypatch.delattr(os, "fork")
    assert assumptions() == skipped("this platform has no os.fork")


def test_a_failed_fork_is_stated(monkeypatch):
    def fail():
        raise BlockingIOError(11, "too many processes")

    monkeypatch.setattr(os, "fork", fail)
    assert assumptions() == skipped("the interpreter could not be forked (too many processes)")


def test_a_history_that_cannot_be_pickled_is_stated():
    assert assumptions(Token()) == skipped("its messages cannot be pickled (RuntimeError)")


def test_a_history_that_cannot_be_unpickled_is_stated():
    assert assumptions(Sealed()) == skipped("its messages cannot be unpickled (ValueError)")


@pytest.mark.parametrize(
    ("name", "reason"), [("SIGALRM", "the replay took more than 30 s"), ("SIGKILL", "the replay crashed")]
)
def test_a_replay_that_does_not_finish_is_stated(monkeypatch, name, reason):
    # _difference runs only in the fork, so the signal ends only that process.
    monkeypatch.setattr(
        clean_replay.CleanReplay, "_difference", lambda *_: signal.raise_signal(getattr(signal, name))
    )
    assert assumptions() == skipped(reason)


def compute(cpu_seconds):
    end = time.process_time() + cpu_seconds
    while time.process_time() < end:
        pass


def test_a_replay_that_gets_little_cpu_time_is_finished(monkeypatch):
    def replay_on_busy_machine(*_):
        for _ in range(8):
            compute(0.04)
            time.sleep(0.3)
        return ""

    monkeypatch.setattr(clean_replay, "MAX_SECONDS", 2)
    monkeypatch.setattr(clean_replay, "MAX_REPLAYS", 1)
    monkeypatch.setattr(clean_replay.CleanReplay, "_difference", replay_on_busy_machine)
    assert assumptions() == []


@pytest.mark.parametrize("wait", [compute, time.sleep])
def test_a_replay_that_loops_or_blocks_is_ended(monkeypatch, wait):
    monkeypatch.setattr(clean_replay, "MAX_SECONDS", 0.1)
    monkeypatch.setattr(clean_replay, "CPU_TICKS", 10)
    monkeypatch.setattr(clean_replay.CleanReplay, "_difference", lambda *_: wait(60))
    assert assumptions() == skipped("the replay took more than 0.1 s")
