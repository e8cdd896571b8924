"""Values that do not behave like their type are refused, and the audit notices if they are misread instead."""

from dataclasses import dataclass
from enum import Enum, IntEnum, StrEnum

import pytest
from attrs import frozen
from party import Hello, Host, attempt, party, with_host

from everyway import Observer, durable, on
from everyway.proofs.protocols import prover
from everyway.proofs.protocols.trusted.interpreter import classes


@pytest.fixture(autouse=True)
def _no_search(monkeypatch):
    monkeypatch.setattr(prover.LemmaSearch, "run", lambda *_: {})
    monkeypatch.setattr(prover, "STAGES", prover.STAGES[:1])


class Level(StrEnum):
    LOW = "low"
    HIGH = "high"

    def __lt__(self, other):
        return (self, other) == ("low", "high")


class Priority(IntEnum):
    URGENT = 0

    def __gt__(self, other):
        return self.value < other


class Lopsided(Enum):
    ONLY = 1

    def __lt__(self, other):
        return False

    def __gt__(self, other):
        return True


@dataclass
class Options:
    name: str
    is_lax = False

    def __post_init__(self):
        self.is_lax = True


OPTIONS = Options("shop")


@pytest.mark.parametrize(
    ("breaks", "reason"),
    [
        (
            lambda self, seen, _: not Level.HIGH > Level.LOW,
            "Level, which derives from str but has its own order",
        ),
        (
            lambda self, seen, _: len(seen) < Priority.URGENT,
            "Priority, which derives from int but has its own order",
        ),
        (
            lambda self, seen, _: OPTIONS.is_lax,
            "Options.is_lax, an attribute that is not declared as a field",
        ),
        (
            lambda self, seen, _: Lopsided.ONLY > Lopsided.ONLY,
            "could not show for all sizes that the promise holds",
        ),
    ],
)
def test_a_bug_behind_an_uncommon_value_is_not_proved(breaks, reason):
    assert reason in attempt(with_host(breaks=breaks)).reason


def test_hasattr_does_not_take_an_empty_slot_for_an_attribute():
    protocol = with_host(__slots__=("spare",), breaks=lambda self, seen, _: not hasattr(self, "spare"))
    assert "cannot read the attribute .spare of a Host" in attempt(protocol).reason


def in_a_block(self, seen, guest):
    if OPTIONS.is_lax:
        return len(seen) > 500
    return False


def after_a_return(self, seen, guest):
    if not OPTIONS.is_lax:
        return False
    return len(seen) > 500


@pytest.mark.parametrize(
    "breaks",
    [
        in_a_block,
        after_a_return,
        lambda self, seen, _: OPTIONS.is_lax and len(seen) > 500,
        lambda self, seen, _: len(seen) > 500 if OPTIONS.is_lax else False,
        lambda self, seen, _: len([name for name in seen if OPTIONS.is_lax]) > 500,
    ],
)
def test_the_audit_catches_a_branch_that_is_wrongly_taken_for_dead(monkeypatch, breaks):
    monkeypatch.setattr(classes, "attributes_of", lambda _: [])
    assert "a branch has run that the translation never takes" in attempt(with_host(breaks=breaks)).reason


@frozen
class Booking(Host):
    booked: int = durable(0)

    @on(Hello)
    def count(self, _, guest):
        return self.become(booked=self.booked + 1, is_broken=self.booked >= 1_000_000 and OPTIONS.is_lax)


def test_the_audit_tries_large_constants(monkeypatch):
    monkeypatch.setattr(classes, "attributes_of", lambda _: [])
    assert attempt(party(host_class=Booking)).obstacle == "audit"


def is_loud(volume):
    return volume > 1 and volume < 9


@frozen
class Listener(Observer):
    has_heard: bool = False

    def observe(self, event):
        return Listener(is_loud(2))


def test_an_unread_observer_may_take_other_branches_of_a_helper():
    host = with_host(breaks=lambda self, seen, _: is_loud(0)).host_class
    assert attempt(party(host_class=host, observers=lambda self: {"ear": Listener()})).reason == ""
