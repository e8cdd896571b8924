"""The unit tests that a model gives: another implementation passes them, and each of its mistakes fails some."""

from __future__ import annotations

import json
import unittest

import pytest
from attrs import frozen

from everyway import Message, Node, Process, Protocol, UsageError, choice, on, timeout, volatile
from everyway.conforms import as_json, play
from everyway.explorer.implementations.conformance import suite_of
from everyway.models.two_phase_commit import Abort, Commit, Inquire, No, Prepare, TwoPhaseCommit, Yes

NAMES = {Prepare: "can you commit?", Commit: "commit", Abort: "abort"}
ANSWERS = {"yes": Yes(), "no": No(), "what was decided?": Inquire()}
MISTAKES = (
    "votes twice",
    "says yes and aborts",
    "forgets its vote in a crash",
    "does not ask after a crash",
    "aborts alone when it waits too long",
    "does not ask when it waits too long",
    "waits for ever before it voted",
    "asks after a crash although all is over",
    "ignores aborts",
    "votes although it gave up",
)


class Shop:
    """Takes part in transactions: mutable, with words for messages, and a dict for a disk."""

    def __init__(self, disk: dict[str, str], mistake: str = "") -> None:
        self.disk, self.mistake, self.is_able = disk, mistake, True

    def handle(self, word: str) -> list[str]:
        state = self.disk.get("state", "")
        if word == "can you commit?":
            if state and not (self.mistake == "votes although it gave up" and state == "gave up"):
                return ["yes"] if self.mistake == "votes twice" else []
            self.disk["state"] = (
                "ready" if self.is_able and self.mistake != "says yes and aborts" else "aborted"
            )
            return ["yes" if self.is_able else "no"]
        is_over = state in ("committed", "aborted", "gave up")
        if word == "abort" and self.mistake == "ignores aborts":
            return []
        if not is_over:
            self.disk["state"] = {"commit": "committed", "abort": "aborted"}[word]
        return []

    def wake(self) -> list[str]:
        is_over = (
            self.disk.get("state") != "ready" and self.mistake != "asks after a crash although all is over"
        )
        return [] if is_over or self.mistake == "does not ask after a crash" else ["what was decided?"]

    def alarm(self) -> list[str]:
        if "state" not in self.disk:
            if self.mistake != "waits for ever before it voted":
                self.disk["state"] = "gave up"
            return []
        if self.mistake == "aborts alone when it waits too long":
            self.disk["state"] = "aborted"
        return ["what was decided?"] if self.mistake != "does not ask when it waits too long" else []


class Participant:
    """How inputs reach a ``Shop``."""

    mistake = ""

    def start(self, node):
        self.disk, self.coordinator = {}, node.coordinator
        self.shop = Shop(self.disk, self.mistake)

    def decide(self, reaction):
        self.shop.is_able = reaction.name == "vote yes"

    def receive(self, message):
        return self.told(self.shop.handle(NAMES[type(message)]))

    async def timeout(self):
        return self.told(self.shop.alarm())

    def restart(self):
        if self.mistake == "forgets its vote in a crash":
            self.disk.clear()
        self.shop = Shop(self.disk, self.mistake)
        return self.told(self.shop.wake())

    def told(self, words):
        return [(self.coordinator, ANSWERS[word]) for word in words]

    def state(self):
        words = {"ready": "PREPARED", "committed": "COMMITTED", "aborted": "ABORTED", "gave up": "ABORTED"}
        return {"phase": words.get(self.disk.get("state"), "INITIAL")}


@pytest.fixture(scope="module")
def suite():
    return suite_of(TwoPhaseCommit(), "participant", crashes=1, restarts=1, duplicates=1)


def failures(suite, implementation):
    found = {}
    for case in suite.cases:
        try:
            play(suite, case, implementation())
        except AssertionError as error:
            found[case.name] = str(error)
    return found


def test_few_tests_stand_for_all_steps_of_a_node():
    suite = suite_of(TwoPhaseCommit(), "participant", crashes=1, restarts=1)
    assert str(suite) == (
        "18 tests stand for 4,240 steps of P1 in 4,440 states of 2pc, 2 participants "
        "(crashes ≤ 1, restarts ≤ 1, early timeouts, bag network)"
    )


def test_another_implementation_passes(suite):
    assert failures(suite, Participant) == {}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_each_mistake_fails_a_test(suite, mistake):
    assert failures(suite, type("Wrong", (Participant,), {"mistake": mistake}))


@pytest.mark.parametrize("mistake", [one for one in MISTAKES if "commit" not in one and "ignores" not in one])
def test_messages_alone_tell_of_most_mistakes(suite, mistake):
    assert failures(suite, type("Wrong", (Participant,), {"mistake": mistake, "state": None}))


class Ask(Message): ...


class Read(Message): ...


class Found(Message): ...


class Sorry(Message): ...


class Api(Process):
    @on(Ask)
    def look(self):
        return self.call("db", Read())

    @on(Found)
    def pass_on(self, found):
        return self.answer(found)

    @timeout(awaiting="calls")
    def give_up(self):
        return self.answer(Sorry())


@frozen
class Client(Process):
    asked: bool = volatile(False)

    @choice
    def ask(self):
        if not self.asked:
            return self.become(asked=True).call("api", Ask())


class Database(Process):
    @on(Read)
    def find(self):
        return self.answer(Found())


class Service(Protocol):
    def nodes(self):
        return {"client": Client(), "api": Api(), "db": Database()}


class Handler:
    """An API as a coroutine function, which gets what it awaits from the test."""

    def start(self):
        self.asked = None

    async def receive(self, message, sender):
        if isinstance(message, Ask):
            self.asked = sender
            return [("db", Read())]
        return [(self.asked, message)]

    def timeout(self, name, node):
        assert (name, node) == ("give_up", "db")
        return [(self.asked, Sorry())]


def test_calls_are_inputs_and_what_is_sent():
    suite = suite_of(Service(), "api")
    assert [case.name for case in suite.cases] == ["ask-from-client", "give-up-db", "found-from-db"]
    assert failures(suite, Handler) == {}
    silent = type("Silent", (Handler,), {"timeout": lambda self: None})
    assert failures(suite, silent)["give-up-db"] == (
        "api does something else:\n"
        "  1  receives ask from client: sends read to db\n"
        "  2  times out (give up), as db does not answer: sends nothing\n"
        "     but the model sends sorry to client"
    )


def test_whoever_decides_alone_skips_what_comes_after_another_choice(suite):
    always_yes = type("Willing", (Participant,), {"decide": None})
    skipped = []
    for case in suite.cases:
        try:
            play(suite, case, always_yes())
        except unittest.SkipTest as reason:
            skipped.append(str(reason))
    assert len(skipped) == 3
    assert all(
        "this test is about what comes if it sends no to C: define decide(reaction)" in one for one in skipped
    )


@pytest.mark.parametrize(
    ("methods", "complaint"),
    [
        ({"restart": None}, "Wrong needs a method restart"),
        (
            {"told": lambda self, words: words},
            "Wrong.receive returned ['yes'], but it returns what was sent, as pairs",
        ),
        ({"state": lambda self: {"phrase": 1}}, "Participant has no such field. Did you mean 'phase'?"),
    ],
)
def test_a_mistake_in_the_test_class_is_explained(suite, methods, complaint):
    with pytest.raises(UsageError) as raised:
        failures(suite, type("Wrong", (Participant,), methods))
    assert complaint in str(raised.value)


def test_nodes_that_share_variables_are_refused():
    class Worker(Node):
        @choice
        def work(self, now):
            now.done += 1

    class Jobs(Protocol):
        def variables(self):
            return {"done": 0}

        def nodes(self):
            return {"W": Worker()}

    with pytest.raises(UsageError, match=r"Worker\.work uses variables that nodes share"):
        suite_of(Jobs(), "worker")


def test_the_tests_as_json(suite):
    told = json.loads(json.dumps(as_json(suite)))
    (test,) = [test for test in told["tests"] if test["name"] == "PREPARED-restart"]
    prepare, restart, _ = test["stages"]
    assert (prepare["event"], prepare["message"], prepare["from"]) == ("receive", {"type": "Prepare"}, "C")
    assert [reaction["name"] for reaction in prepare["reactions"]] == ["vote yes", "vote no"]
    assert restart["reactions"][0]["sends"] == [{"to": "C", "message": {"type": "Inquire"}}]
    assert restart["reactions"][0]["state"] == {"coordinator": "C", "phase": "PREPARED", "vote": "YES"}
