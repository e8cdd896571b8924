"""A result is reused in all states that agree on what its own call has read."""

import pytest
from attrs import frozen

from everyway import Message, Node, Outcome, Protocol, System, always, choice, on
from everyway.explorer.engines.tables import property_cache
from everyway.explorer.engines.tables.arrays import NONE
from everyway.explorer.engines.tables.caches import result_tree
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.symmetry.symmetry import NotSymmetricError
from everyway.invariants.quantified import every, every_pair


class Version(Message):
    number: int


@frozen
class Peer(Node):
    others: frozenset
    published: int = 0
    newest: int = 0

    @choice
    def publish(self):
        if self.published < 2:
            return self.become(published=self.published + 1).send(self.others, Version(self.published + 1))

    @on(Version)
    def note(self, version):
        return self.become(newest=max(self.newest, version.number))


class Gossip(Protocol):
    def nodes(self):
        return {name: Peer(frozenset("ABC") - {name}) for name in "ABC"}

    def interchangeable(self):
        return [["A", "B"]]


@frozen
class Counter(Node):
    count: int = 0

    @choice
    def tick(self):
        if self.count < 9:
            return self.become(count=self.count + 1)


class Counters(Protocol):
    def nodes(self):
        return dict.fromkeys("ABCD", Counter())


@pytest.fixture(autouse=True)
def trace_early(monkeypatch):
    monkeypatch.setattr(property_cache, "MANY_EVALUATIONS", 20)


def searched(protocol, promise, **options):
    return TableSearch(System(protocol), [promise], **options).run()


@pytest.mark.parametrize("symmetry", [False, True])
def test_a_rare_read_of_the_messages_is_cheap(symmetry):
    rare = always(lambda world: any(peer.published for peer in world) or not world.in_flight(), name="rare")
    search = searched(Gossip(), rare, symmetry=symmetry)
    assert search.verdicts()[0].outcome is Outcome.HOLDS
    assert search.worker.property_tables._caches[rare].evaluations < search.statistics.states / 5


@pytest.mark.parametrize(("one", "other"), ["AB", "BA"])
def test_a_hit_does_not_hide_an_asymmetry_in_what_only_a_renamed_state_reads(monkeypatch, one, other):
    monkeypatch.setattr(property_cache, "EVALUATIONS_PER_TRACE", 1)

    @always
    def biased(world):
        return world[one].published <= world[other].published or len(world.in_flight()) < 10

    with pytest.raises(NotSymmetricError, match="tells"):
        searched(Gossip(), biased, symmetry=True)


@pytest.mark.parametrize(
    ("promise", "length"),
    [
        (every(Counter, name="small")(lambda node: node.count < 10), None),
        (every_pair(Counter, name="small")(lambda one, other: one.count + other.count < 19), None),
        (every_pair(Counter, name="small")(lambda one, other: one.count + other.count < 18), 18),
    ],
)
def test_each_node_or_pair_has_its_own_cache(promise, length):
    search = searched(Counters(), promise)
    assert (search.statistics.states, search.verdicts()[0].length) == (10_000, length)
    assert search.worker.property_tables.evaluations < 1_500


def test_calls_may_read_in_different_orders():
    tree = result_tree.ResultTree()
    tree.add([0, 0, 0], [(0,), (1,)], 1)
    tree.add([0, 1, 0], [(2,), (0,)], 2)
    keys = [[0, 0, 7], [0, 1, 0], [0, 1, 7], [7, 1, 0]]
    assert [tree.find(key) for key in keys] == [1, 2, NONE, NONE]


def test_a_full_tree_starts_again(monkeypatch):
    monkeypatch.setattr(result_tree, "MAX_BRANCHES", 1)
    tree = result_tree.ResultTree()
    tree.add([0, 0], [(0,)], 1)
    tree.add([1, 0], [(0,)], 2)
    assert [tree.find([0, 7]), tree.find([1, 7])] == [NONE, 2]
