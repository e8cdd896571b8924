"""The command that comes with a bug finds that bug, and passes on the fixed design."""

import shlex

import pytest
from attrs import frozen

from everyway import (
    REMOVED,
    Message,
    Node,
    Protocol,
    always,
    choice,
    durable,
    eventually,
    on,
    parameter,
    timeout,
    volatile,
)

pytestmark = pytest.mark.slow


@frozen
class Log(Node):
    batch: int
    written: int = durable(0)
    tail: int = durable(0)
    snapshot: int = volatile(0)

    @choice
    def append(self):
        if self.tail + 1 == self.batch:
            return self.become(written=self.written + 1, tail=0, snapshot=self.snapshot + self.batch)
        return self.become(written=self.written + 1, tail=self.tail + 1)


@frozen
class DurableLog(Log):
    snapshot: int = durable(0)


class Near(Protocol):
    """The bug ends the search before it has chosen a bound."""

    log = Log(1)

    def nodes(self):
        return {"log": self.log}

    def promises(self):
        return [
            always(lambda world: all(log.written == log.snapshot + log.tail for log in world), name="kept")
        ]


class NearFixed(Near):
    log = DurableLog(1)


class Far(Near):
    log = Log(30)


class FarFixed(Near):
    log = DurableLog(30)


class IdleLog(Log):
    append = REMOVED


@frozen
class Large(Near):
    logs: int = parameter(1, at_least=1)
    follower = Log(1)

    def nodes(self):
        return {"log": IdleLog(1)} | {f"F{number}": self.follower for number in range(1, self.logs)}


class LargeFixed(Large):
    follower = DurableLog(1)


class Charge(Message): ...


@frozen
class Shop(Node):
    can_fail = False

    @timeout
    def retry(self):
        return self.send("bank", Charge())


@frozen
class Bank(Node):
    can_fail = False

    @on(Charge)
    def charge(self):
        return self.stay()


class Copies(Protocol):
    capacity = 2

    def nodes(self):
        return {"shop": Shop(), "bank": Bank()}

    def promises(self):
        return [always(lambda world: len(list(world.in_flight())) <= self.capacity, name="kept")]


class CopiesFixed(Copies):
    capacity = 3


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("model", "options", "expected"),
    [
        ("Near", [], "--bound"),
        ("Near", ["--crashes=1:log"], "--crashes 1:log"),
        ("Far", [], "=30"),
        ("Large", [], "--logs 2"),
        ("Copies", ["--timeouts=early"], "--timeouts early --copies 3"),
    ],
)
def test_the_printed_check_finds_the_bug_and_ends_on_the_fix(everyway, model, options, expected):
    output = everyway("check", f"{__file__}:{model}", "--on=1", "--max-work=20", *options).stdout
    [command] = [line for line in output.replace("\\\n", "").splitlines() if line.startswith("everyway ")]
    _, _, target, *arguments = shlex.split(command)
    assert expected in " ".join(arguments)
    wrong = everyway("check", target, *arguments)
    assert (wrong.exit_code, " violated (kept)" in wrong.stdout) == (1, True)
    assert everyway("check", f"{target}Fixed", *arguments, "--max-states=20000").exit_code == 0


@frozen
class Candidate(Node):
    can_crash = False
    term: int = durable(0)
    has_won: bool = durable(False)

    @choice
    def campaign(self):
        if not self.has_won:
            yield self.become(term=self.term + 1)
            yield self.become(has_won=True)


class Elections(Protocol):
    def nodes(self):
        return {"candidate": Candidate()}

    def promises(self):
        return [eventually(lambda world: world["candidate"].has_won, name="elected")]


@pytest.mark.campaign
def test_the_check_of_a_stall_has_the_bound_from_which_it_was_found(everyway):
    result = everyway("check", f"{__file__}:Elections", "--on=1", "--max-work=2")
    assert result.exit_code == 3
    assert "--bound candidate.term=2 " in result.stdout
