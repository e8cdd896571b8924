"""Node names are renamed inside dataclasses, as inside attrs classes."""

from dataclasses import InitVar, dataclass, field

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Message, Node, Protocol, always, choice, durable, on
from everyway.explorer.renaming import rename_nodes, serialize

SWAP = {"a": "b", "b": "a"}


@frozen
class AttrsLease:
    holder: str


@dataclass(frozen=True)
class Lease:
    holder: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Grant:
    leases: frozenset
    size: int = field(init=False)

    def __post_init__(self):
        object.__setattr__(self, "size", len(self.leases))


@dataclass(frozen=True)
class Salted:
    holder: str
    salt: InitVar[int]


class Take(Message): ...


@frozen
class Client(Node):
    has_asked: bool = durable(False)

    @choice
    def ask(self):
        if not self.has_asked:
            return self.become(has_asked=True).send("lock", Take())


def locking(kind):
    @frozen
    class Lock(Node):
        lease: object = durable(None)

        @on(Take)
        def take(self, message, sender):
            return self.become(lease=self.lease or kind(sender))

    class Locking(Protocol):
        def nodes(self):
            return {"a": Client(), "b": Client(), "lock": Lock()}

        def interchangeable(self):
            return [["a", "b"]]

    return Locking()


@always
def holder_has_asked(world):
    lease = world["lock"].lease
    return lease is None or world[lease.holder].has_asked


@always
def b_never_holds(world):
    lease = world["lock"].lease
    return lease is None or lease.holder != "b"


def test_nested_dataclasses_are_renamed_and_serialized_alike():
    of_a, of_b = (Grant(leases=frozenset({Lease(name)})) for name in "ab")
    assert rename_nodes(of_a, SWAP) == of_b
    assert serialize(of_a, {"a": "0"}) == serialize(of_b, {"b": "0"}) != serialize(of_a, {"a": "1"})


def test_a_dataclass_that_cannot_be_copied_keeps_its_names():
    value = Salted("a", 1)
    assert rename_nodes(value, SWAP) is value


@pytest.mark.parametrize("reduce", [False, True])
def test_a_dataclass_keeps_the_symmetry_of_a_model(reduce):
    found, expected = (
        one_search(locking(kind), holder_has_asked, reduce=reduce) for kind in (Lease, AttrsLease)
    )
    assert (bool(found), found.statistics.asymmetry) == (True, "")
    assert found.statistics.states == expected.statistics.states


def test_a_promise_that_tells_the_holders_apart_is_still_violated():
    assert one_search(locking(Lease), b_never_holds)["b never holds"].length == 2
