"""What a first model is likely to contain: messages without ``@frozen``, and alternatives in the order of a set."""

import pickle
from typing import ClassVar, Generic, TypeVar, final

import pytest
from attrs import evolve, field, fields, frozen
from attrs.exceptions import FrozenInstanceError

from everyway import Message, ModelError, Node, Protocol, System, always, check, choice, durable


class Vote(Message):
    term: int
    voters: frozenset = field(factory=frozenset)
    limit: ClassVar[int] = 3


class LateVote(Vote):
    delay: int = 1


@frozen(kw_only=True)
class Veto(Vote):
    reason: str


def test_a_message_without_frozen_is_a_frozen_value():
    assert [one.name for one in fields(LateVote)] == ["term", "voters", "delay"]
    assert len({Vote(1), Vote(term=1), Vote(2), LateVote(1), LateVote(1, delay=2)}) == 4
    assert repr(evolve(LateVote(1), delay=5)) == "LateVote(term=1, voters=frozenset(), delay=5)"
    assert pickle.loads(pickle.dumps(LateVote(4, delay=2))) == LateVote(4, delay=2)
    with pytest.raises(FrozenInstanceError):
        Vote(1).term = 2


def test_a_message_is_frozen_wherever_it_is_defined():
    T = TypeVar("T")
    for _ in range(20):  # Python specialises the code that runs often

        class Proposal(Message, Generic[T]):
            value: T

        @final
        class Refused(Message):
            reason: str

        class Accepted(Proposal[int]):
            ballot: int = 0

        class Renamed(Accepted): ...

        assert Refused("late") != Refused("early")
        assert (str(Renamed(1, 2)), Proposal[int](1)) == ("renamed 1 2", Proposal(1))
    made = type("Made", (Message,), {"__annotations__": {"term": int}})
    assert made(1) == made(term=1) != made(2)


def test_a_message_is_unpickled_before_any_was_created(monkeypatch):
    def define():
        kind = type("Sent", (Message,), {"__annotations__": {"term": int}, "__module__": __name__})
        monkeypatch.setitem(globals(), "Sent", kind)
        return kind

    stored = pickle.dumps(define()(3))
    kind = define()
    assert pickle.loads(stored) == kind(3)


def test_invalid_fields_of_a_message_are_reported():
    class Late(Message):
        term: int = 0
        reason: str

    with pytest.raises(ModelError, match="the fields of Late are invalid"):
        Late(1, "slow")


def test_a_decorator_keeps_its_options():
    assert Veto(term=1, reason="late").reason == "late"
    with pytest.raises(TypeError):
        Veto(1, frozenset(), "late")


def test_a_message_can_still_be_frozen_by_a_call():
    class Ballot(Message):
        number: int = 2

    decorated = frozen(Ballot)
    assert decorated() == decorated(2) != decorated(3)


@frozen
class Controller(Node):
    brokers: frozenset
    leader: str = durable("")

    @choice
    def elect(self):
        yield from self.candidacies()

    def candidacies(self):
        return [self.become(leader=broker) for broker in self.brokers]


@frozen
class FirstTwo(Controller):
    def elect(self):
        return self.candidacies()[:2]


@frozen
class Cluster(Protocol):
    controller: type = Controller

    def nodes(self):
        return {"c": self.controller(frozenset("abcdefg"))}

    def promises(self):
        return [always(lambda world: True, name="fine")]


def test_alternatives_in_the_order_of_a_set_are_accepted():
    assert check(Cluster(), deadlock=False).statistics.states == 8


def test_their_order_does_not_depend_on_the_hash_seed():
    system = System(Cluster())
    steps = system.steps(next(iter(system.initial())))
    assert [(action.outcome, after["c"].leader) for action, after in steps] == list(enumerate("abcdefg"))


def test_a_selection_by_the_order_of_a_set_is_still_refused():
    with pytest.raises(ModelError, match="returned something else for the same arguments"):
        check(Cluster(FirstTwo))
