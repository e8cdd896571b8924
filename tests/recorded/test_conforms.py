"""Conformance tests: a correct implementation passes them, and each seeded bug fails at least one."""

import json
import unittest

import pytest
from attrs import frozen

from everyway import Message, Node, Process, Protocol, UsageError, choice, on, timeout, volatile
from everyway.conforms import as_json, play
from everyway.models.two_phase_commit import Abort, Commit, Inquire, No, Prepare, TwoPhaseCommit, Yes
from everyway.recorded.conformance import suite_of

NAMES = {Prepare: "can you commit?", Commit: "commit", Abort: "abort"}
ANSWERS = {"yes": Yes(), "no": No(), "what was decided?": Inquire()}
BUGS = (
    "votes twice",
    "says yes and aborts",
    "forgets its vote in a crash",
    "does not ask after a crash",
    "aborts alone when it waits too long",
    "does not ask when it waits too long",
    "waits forever before it voted",
    "asks after a crash although all is over",
    "ignores aborts",
    "votes although it gave up",
)


class Shop:
    """An independent participant: mutable, with strings as messages and a dict as its disk."""

    def __init__(self, disk: dict[str, str], bug: str = "") -> None:
        self.disk, self.bug, self.is_able = disk, bug, True

    def handle(self, word: str) -> list[str]:
        state = self.disk.get("state", "")
        if word == "can you commit?":
            if state and not (self.bug == "votes although it gave up" and state == "gave up"):
                return ["yes"] if self.bug == "votes twice" else []
            self.disk["state"] = "ready" if self.is_able and self.bug != "says yes and aborts" else "aborted"
            return ["yes" if self.is_able else "no"]
        is_over = state in ("committed", "aborted", "gave up")
        if word == "abort" and self.bug == "ignores aborts":
            return []
        if not is_over:
            self.disk["state"] = {"commit": "committed", "abort": "aborted"}[word]
        return []

    def wake(self) -> list[str]:
        is_over = self.disk.get("state") != "ready" and self.bug != "asks after a crash although all is over"
        return [] if is_over or self.bug == "does not ask after a crash" else ["what was decided?"]

    def alarm(self) -> list[str]:
        if "state" not in self.disk:
            if self.bug != "waits forever before it voted":
                self.disk["state"] = "gave up"
            return []
        if self.bug == "aborts alone when it waits too long":
            self.disk["state"] = "aborted"
        return ["what was decided?"] if self.bug != "does not ask when it waits too long" else []


class Participant:
    """Adapts a ``Shop`` to the conformance tests."""

    bug = ""

    def start(self, node):
        self.disk, self.coordinator = {}, node.coordinator
        self.shop = Shop(self.disk, self.bug)

    def decide(self, reaction):
        self.shop.is_able = reaction.name == "vote yes"

    def receive(self, message):
        return self.to_messages(self.shop.handle(NAMES[type(message)]))

    async def timeout(self):
        return self.to_messages(self.shop.alarm())

    def restart(self):
        if self.bug == "forgets its vote in a crash":
            self.disk.clear()
        self.shop = Shop(self.disk, self.bug)
        return self.to_messages(self.shop.wake())

    def to_messages(self, words):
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


def test_a_few_tests_cover_all_steps_of_a_node():
    suite = suite_of(TwoPhaseCommit(), "participant", crashes=1, restarts=1)
    assert str(suite) == (
        "18 tests cover 4,240 steps of P1 in 4,440 states of 2pc, 2 participants "
        "(crashes ≤ 1, restarts ≤ 1, early timeouts, bag network)"
    )


def test_a_correct_implementation_passes(suite):
    assert failures(suite, Participant) == {}


@pytest.mark.parametrize("bug", BUGS)
def test_each_bug_fails_a_test(suite, bug):
    assert failures(suite, type("Wrong", (Participant,), {"bug": bug}))


@pytest.mark.parametrize("bug", [one for one in BUGS if "commit" not in one and "ignores" not in one])
def test_most_bugs_are_found_without_comparing_state(suite, bug):
    assert failures(suite, type("Wrong", (Participant,), {"bug": bug, "state": None}))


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
    """An API handler as a coroutine, whose awaited values come from the test."""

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


def test_calls_appear_as_inputs_and_as_sent_messages():
    suite = suite_of(Service(), "api")
    assert [case.name for case in suite.cases] == ["ask-from-client", "give-up-db", "found-from-db"]
    assert failures(suite, Handler) == {}
    silent = type("Silent", (Handler,), {"timeout": lambda self: None})
    assert failures(suite, silent)["give-up-db"] == (
        "api differs from the model:\n"
        "  1  receives ask from client: sends read to db\n"
        "  2  times out (give up), as db does not answer: sends nothing\n"
        "     but the model sends sorry to client"
    )


def test_without_decide_tests_that_need_another_reaction_are_skipped(suite):
    always_yes = type("Willing", (Participant,), {"decide": None})
    skipped = []
    for case in suite.cases:
        try:
            play(suite, case, always_yes())
        except unittest.SkipTest as reason:
            skipped.append(str(reason))
    assert len(skipped) == 3
    assert all(
        "this test needs the reaction that sends no to C: define decide(reaction)" in one for one in skipped
    )


@pytest.mark.parametrize(
    ("methods", "message"),
    [
        ({"restart": None}, "Wrong needs a method restart"),
        (
            {"to_messages": lambda self, words: words},
            "Wrong.receive returned ['yes'], but it must return None or the messages sent",
        ),
        ({"state": lambda self: {"phrase": 1}}, "Participant has no such field. Did you mean 'phase'?"),
    ],
)
def test_an_invalid_test_class_gets_a_clear_error(suite, methods, message):
    with pytest.raises(UsageError) as raised:
        failures(suite, type("Wrong", (Participant,), methods))
    assert message in str(raised.value)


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

    with pytest.raises(UsageError, match=r"Worker\.work uses shared variables"):
        suite_of(Jobs(), "worker")


def test_a_suite_converts_to_json(suite):
    to_messages = json.loads(json.dumps(as_json(suite)))
    (test,) = [test for test in to_messages["tests"] if test["name"] == "PREPARED-restart"]
    prepare, restart, _ = test["stages"]
    assert (prepare["event"], prepare["message"], prepare["from"]) == ("receive", {"type": "Prepare"}, "C")
    assert [reaction["name"] for reaction in prepare["reactions"]] == ["vote yes", "vote no"]
    assert restart["reactions"][0]["sends"] == [{"to": "C", "message": {"type": "Inquire"}}]
    assert restart["reactions"][0]["state"] == {"coordinator": "C", "phase": "PREPARED", "vote": "YES"}


def test_a_node_without_steps_is_refused():
    class Idle(Node):
        pass

    class Silence(Protocol):
        def nodes(self):
            return {"A": Idle()}

    with pytest.raises(UsageError, match="A takes no step under these faults"):
        suite_of(Silence(), "A")
