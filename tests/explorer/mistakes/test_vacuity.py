"""Anything that never happened is reported, so that no promise holds vacuously without notice."""

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.plain_systems import Graph

from everyway import (
    REMOVED,
    Faults,
    Limits,
    Message,
    Node,
    Protocol,
    always,
    check,
    choice,
    durable,
    on,
    restart,
    suspect,
    timeout,
    volatile,
)


class Used(Message):
    pass


class Unsent(Message):
    pass


class Unknown(Message):
    pass


class Ignored(Message):
    pass


@frozen
class Actor(Node):
    done: int = durable(0)
    heard: int = volatile(0)

    @choice
    def act(self):
        if not self.done and self.id == "A":
            return self.become(done=1).send("B", Used())

    @on(Used)
    def hear(self):
        return self.become(heard=1)


@frozen
class Pair(Protocol):
    kind: type = Actor

    def nodes(self):
        return {"A": self.kind(), "B": self.kind()}

    def promises(self):
        return [always(lambda world: True, name="anything")]


def words(kind=Actor, properties=None, **options):
    """Return the findings of one search, as (code, text)."""
    return [
        (finding.code, finding.text) for finding in one_search(Pair(kind), properties, **options).findings
    ]


def test_there_are_no_findings_if_everything_happens():
    assert words() == []


def test_a_message_that_was_never_sent_is_reported_once():
    class Deaf(Actor):
        @on(Unsent)
        def listen(self):
            return self.stay()

    # The handler is not reported too, since it could not run.
    assert words(Deaf) == [("message-never-sent", "message unsent was never sent")]


def test_a_message_that_nobody_handles_is_reported():
    class Talking(Actor):
        def act(self):
            if not self.done and self.id == "A":
                return self.become(done=1).send("B", Used()).send("B", Unknown())

    assert words(Talking) == [
        (
            "message-without-handler",
            "message unknown was sent, but no node has a handler for it; if it is meant to be ignored, "
            "add Unknown to may_be_unused",
        )
    ]


def test_a_message_that_was_always_ignored_is_reported():
    class Ignoring(Actor):
        def hear(self):
            return None

    assert words(Ignoring) == [
        ("message-always-ignored", "message used was delivered, but always ignored"),
        ("handler-never-ran", "actor: handler hear never did anything"),
    ]


def test_a_message_that_never_arrived_is_reported():
    class Sending(Actor):
        def act(self):
            if not self.done and self.id == "A":
                return self.become(done=1).send("B", Used())

        hear = REMOVED

        @on(Used)
        def listen(self):
            from everyway import LATER

            return LATER

    assert ("message-never-received", "message used was sent, but never received") in words(Sending)


def test_a_handler_that_never_did_anything_is_reported():
    class Idle(Actor):
        @choice
        def sleep(self):
            return None

    assert words(Idle) == [("handler-never-ran", "actor: handler sleep never did anything")]


def test_what_the_bounds_rule_out_is_not_reported():
    class Careful(Actor):
        @restart
        def recover(self):
            return self.become(heard=2)

        @suspect
        def doubt(self, node):
            return None if self.heard else self.become(heard=3)

        @timeout
        def tire(self):
            return None if self.heard else self.become(heard=4)

    assert words(Careful, timeouts="never") == []
    assert words(Careful, timeouts="never", faults=Faults(crashes=1, restarts=1)) == []


def test_timeouts_that_never_fired_are_reported():
    class Patient(Actor):
        @timeout
        def tire(self):
            return None

    late = "no timeout ever fired: late timeouts fire only when nothing else can happen and their guard holds"
    assert words(Patient) == [("timeouts-never-fired", late)]
    assert words(Patient, timeouts="early") == [("timeouts-never-fired", "no timeout ever fired")]
    assert words(Patient, timeouts="never") == []


class Silent(Actor):
    hear = REMOVED

    def act(self):
        return None if self.done else self.become(done=1)


class Infallible(Actor):
    can_fail = False


@pytest.mark.parametrize(
    ("kind", "options", "text"),
    [
        (
            Actor,
            {"suspicions": 1},
            "false suspicions cannot occur in this model: no node has a @suspect handler",
        ),
        (
            Actor,
            {"premature": 1},
            "early timeouts cannot occur in this model: no node has a timeout",
        ),
        (Silent, {"losses": 1}, "losses cannot occur in this model: no node sends a message"),
        (Silent, {"duplicates": 1}, "duplicates cannot occur in this model: no node sends a message"),
        (Silent, {"partitions": 3}, "partitions affect no message: none is sent within these bounds"),
        (
            Infallible,
            {"crashes": 1},
            "crashes cannot occur in this model: every node has can_fail = False",
        ),
        (
            Infallible,
            {"losses": 1},
            "losses cannot occur in this model: no message travels between nodes that can fail, under these faults",
        ),
        (
            Actor,
            {"duplicates": 1, "network": "connection"},
            "duplicates cannot occur in this model: a connection never repeats a message",
        ),
        (
            Actor,
            {"losses": 2, "network": "set"},
            "losses cannot occur in this model: on a set network any message may be lost or repeated anyway, "
            "without a budget",
        ),
    ],
)
@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_fault_that_never_struck_cannot_occur_and_the_reason_is_given(kind, options, text, engine):
    report = check(Pair(kind), engine=engine, **options)
    assert [(finding.code, finding.text) for finding in report.findings] == [("fault-never-spent", text)]


class Impatient(Actor):
    @timeout
    def give_up(self):
        if self.id == "B" and not self.heard and not self.done:
            return self.become(done=1)


@pytest.mark.parametrize(("kind", "codes"), [(Impatient, []), (Actor, ["fault-never-spent"])])
def test_the_reduced_search_denies_premature_timeouts_only_if_no_timeout_fires(kind, codes):
    report = check(Pair(kind), premature=1, reduce=True)
    assert report.statistics.engine == "reduced"
    assert [finding.code for finding in report.findings] == codes


def test_an_incomplete_search_does_not_claim_that_a_fault_cannot_occur():
    found = words(crashes=1, restarts=1, limits=Limits(max_depth=1))
    assert ("fault-never-spent", "restarts ≤ 1 was allowed, but none has struck") in found


def test_what_the_protocol_expects_to_be_unused_is_a_finding_but_no_notice():
    class Recovering(Actor):
        @on(Unsent)
        def listen(self):
            return self.stay()

        @choice
        def sleep(self):
            return None

        @timeout
        def tire(self):
            return None

    class Declared(Pair):
        may_be_unused = (Unsent, "timeouts")

    report = one_search(Declared(Recovering))
    assert report.findings != report.notices
    assert [one.text for one in report.findings] == [one.text for one in one_search(Pair(Recovering)).notices]
    assert [one.text for one in report.notices] == ["actor: handler sleep never did anything"]


def test_faults_that_were_spent_are_not_reported():
    assert words(faults=Faults(crashes=1, restarts=1, losses=1, duplicates=1, partitions=1)) == []


def test_a_premise_that_was_never_true_is_reported():
    vain = always(lambda world: False, name="vain", when=lambda world: world["A"].heard == 9)
    assert words(properties=[vain]) == [
        ("premise-never-true", "the premise of 'vain' was never true, so it says nothing")
    ]
    assert words(properties=[always(lambda world: True, name="fine", when=lambda world: True)]) == []


def test_premises_of_plain_systems_are_reported_too():
    vain = always(lambda state: False, name="vain", when=lambda state: state == 9)
    assert [finding.code for finding in one_search(Graph({0: [1]}), [vain]).findings] == [
        "premise-never-true"
    ]
