"""Symmetry: states that differ only in the names of interchangeable nodes count as one, and nothing else changes."""

from collections.abc import Iterable
from functools import cache
from itertools import pairwise, permutations
from typing import ClassVar

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Faults,
    Limits,
    Message,
    ModelError,
    Node,
    NodeId,
    Observer,
    Outcome,
    Protocol,
    System,
    always,
    at_most,
    choice,
    every_step,
    implements,
    never,
    on,
    possible,
    timeout,
    volatile,
)
from everyway.explorer import Exploration
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.renaming import rename_nodes, serialize
from everyway.language import REMOVED
from everyway.models.gray_lamport import TwoPhase
from everyway.models.two_phase_commit import TwoPhaseCommit

Everything = Limits(max_states=None)


def searched(protocol, faults=None, *, properties=None, **how) -> TableSearch:
    promises = list(protocol.promises()) if properties is None else properties
    system = System(protocol, faults or Faults(), **how)
    return TableSearch(system, promises, symmetry=True, limits=Everything).run()


def orbits(states, symmetry) -> int:
    """Return the number of orbits of the states under swaps of neighbours, by brute force."""
    number = {world: k for k, world in enumerate(states)}
    root = list(range(len(states)))

    def find(k: int) -> int:
        while root[k] != k:
            k = root[k]
        return k

    for world, k in number.items():
        for column in symmetry.swappable_columns():
            root[find(k)] = find(number[symmetry.world_renamed(world, symmetry.swap(column))])
    return len({find(k) for k in range(len(states))})


@pytest.mark.slow
@pytest.mark.parametrize(("managers", "count"), [(1, 12), (2, 34), (3, 80), (4, 166)])
def test_the_orbit_count_of_gray_and_lamports_two_phase_commit(managers, count):
    # 4^n + 2^n + 6^n states; as many orbits as there are multisets: C(n+3,3) + (n+1) + C(n+5,5).
    assert searched(TwoPhase(managers)).statistics.states == count


CASES = [
    (TwoPhaseCommit(2), {"crashes": 1, "losses": 1}, {}),
    (TwoPhaseCommit(2), {"duplicates": 1}, {"network": "fifo"}),
    (TwoPhaseCommit(2), {"partitions": 1, "suspicions": 1}, {"network": "set", "timeouts": "early"}),
    (TwoPhase(3), {}, {"timeouts": "early"}),
]


@pytest.mark.parametrize(("protocol", "budgets", "how"), CASES)
def test_symmetry_counts_orbits_and_keeps_the_verdicts(protocol, budgets, how):
    plain = Exploration(
        System(protocol, Faults(**budgets), **how), list(protocol.promises()), limits=Everything
    ).run()
    found = searched(protocol, Faults(**budgets), **how)
    assert found.symmetry is not None
    assert found.statistics.states == orbits(plain.states, found.symmetry) < plain.statistics.states
    assert found.statistics.depth == plain.statistics.depth
    for ours, theirs in zip(found.verdicts(), plain.verdicts(), strict=True):
        assert (ours.outcome, ours.length) == (theirs.outcome, theirs.length)
        system = System(protocol, Faults(**budgets), **how)
        for before, after in pairwise(ours.path or ()):
            assert (after.action, after.state) in list(system.steps(before.state))


# Nodes that point at each other, so that sorting leaves ties that matter.


class Poke(Message): ...


@frozen
class Friend(Node):
    others: frozenset[NodeId]
    likes: NodeId = volatile("")
    poked: frozenset[NodeId] = volatile(frozenset())

    @choice
    def choose(self):
        if not self.likes:
            for other in sorted(self.others):
                yield self.become(likes=other).send(other, Poke())

    @on(Poke)
    def note(self, message, sender):
        return self.become(poked=self.poked | {sender})


@frozen
class Friends(Protocol):
    names: ClassVar[tuple[str, ...]] = ("A", "B", "C", "D")

    def nodes(self):
        return {name: Friend(frozenset(self.names) - {name}) for name in self.names}

    def interchangeable(self) -> Iterable[Iterable[NodeId]]:
        return [self.names]


@cache
def states_of_friends():
    return Exploration(System(Friends()), limits=Everything).run().states


@pytest.mark.slow
@pytest.mark.parametrize("in_kernel", [True, False])
def test_ties_that_matter_are_resolved(monkeypatch, in_kernel):
    if not in_kernel:
        monkeypatch.setattr("everyway.explorer.engines.tables.symmetry.canonical.MAX_TIED_ORDERS", 0)
    everyone_has_chosen = possible(lambda world: all(node.likes for node in world), name="all chose")
    found = searched(Friends(), properties=[everyone_has_chosen])
    assert in_kernel or found.symmetry.canonicalizer._exact, (
        "no row had ties that matter; the test shows nothing"
    )
    assert found.statistics.states == orbits(states_of_friends(), found.symmetry)
    assert found.verdicts()[0].length == 4


@frozen
class Chime(Message): ...


@frozen
class Follower(Node):
    """Follows any of the other nodes, or none."""

    others: frozenset[NodeId]
    leader: NodeId = ""

    @choice
    def follow(self):
        for other in sorted(self.others | {self.id}):
            yield self.become(leader=other)


@frozen
class Clock(Node):
    """Chimes after some steps."""

    hour: int = 0

    @choice
    def tick(self):
        if self.hour < 3:
            step = self.become(hour=self.hour + 1)
            return step.send(self.id, Chime()) if self.hour == 2 else step

    @on(Chime)
    def hear(self): ...


class Followers(Protocol):
    def nodes(self):
        return {**{name: Follower(frozenset("ABCD") - {name}) for name in "ABCD"}, "clock": Clock()}

    def interchangeable(self):
        return [tuple("ABCD")]


def test_a_channel_that_is_found_late_changes_no_canonical_row():
    """There are 45 ways for four nodes to follow each other, and 5 states of the clock."""
    search = TableSearch(System(Followers()), symmetry=True, block=3).run()
    assert search.statistics.states == 45 * 5


class Quiet(Friend):
    """Picks another node without sending a message."""

    @choice
    def choose(self):
        if not self.likes:
            for other in sorted(self.others):
                yield self.become(likes=other)


@frozen
class QuietFriends(Friends):
    names = ("A", "B", "C", "D", "E")

    def nodes(self):
        return {name: Quiet(frozenset(self.names) - {name}) for name in self.names}


@pytest.mark.slow
def test_tied_nodes_that_differ_are_tried_in_every_order():
    # Two who like each other, and three who like each other in a circle: each likes one and is liked by one.
    # There are 1, 3, 7, 19, 47 partial functions without a fixed point on 1 to 5 unlabelled elements.
    assert searched(QuietFriends(), properties=[]).statistics.states == 47


@pytest.mark.slow
def test_all_renamings_of_a_state_have_one_canonical_row():
    found = searched(Friends())
    for world in states_of_friends()[:400:23]:
        numbers = set()
        for order in permutations(Friends.names):
            names = dict(zip(Friends.names, order, strict=True))
            numbers.update(found.numbers_of([found.symmetry.world_renamed(world, names)]))
        assert len(numbers) == 1
        assert numbers != {-1}


# Asymmetry is detected.


def asymmetry(protocol, properties, **budgets):
    report = one_search(protocol, properties, faults=Faults(**budgets), deadlock=False)
    expected = one_search(protocol, properties, faults=Faults(**budgets), deadlock=False, symmetry=False)
    assert report.statistics.states == expected.statistics.states
    assert not report.statistics.alike
    assert [v.outcome for v in report.verdicts] == [v.outcome for v in expected.verdicts]
    return report.statistics.asymmetry


def test_a_property_that_names_a_node_is_detected():
    first = always(lambda world: world["P1"].phase.name != "ABORTED", name="P1 never aborts")
    last = possible(lambda world: world["P2"].phase.name == "ABORTED", name="P2 aborts")
    assert "'P1 never aborts' tells P1 and P2 apart" in asymmetry(TwoPhaseCommit(2), [first])
    assert "'P2 aborts' tells P1 and P2 apart" in asymmetry(TwoPhaseCommit(2), [last])


@pytest.mark.slow
def test_an_asymmetric_property_of_two_nodes_is_detected():
    both = always(
        lambda world: {world["P1"].phase.name, world["P3"].phase.name} != {"ABORTED", "PREPARED"},
        name="first and last",
    )
    assert "tells P2 and P3 apart" in asymmetry(TwoPhaseCommit(3), [both], crashes=1)


@frozen
class Vain(Friend):
    @choice
    def choose(self):
        if not self.likes and self.id == "B":
            return self.become(likes="A")


@frozen
class VainFriends(Friends):
    def nodes(self):
        return {name: Vain(frozenset(self.names) - {name}) for name in self.names}


def test_a_handler_that_reads_its_own_name_is_detected():
    assert "acts differently when" in asymmetry(VainFriends(), [])


@frozen
class Sheep(Friend):
    """Picks the node whose name comes first, which stays the same if A and B, or B and C, swap names."""

    @choice
    def choose(self):
        if not self.likes:
            return self.become(likes=min(self.others)).send(min(self.others), Poke())


@frozen
class Flock(Friends):
    names = ("A", "B", "C")

    def nodes(self):
        return {name: Sheep(frozenset(self.names) - {name}) for name in self.names}


def test_a_handler_that_picks_the_first_of_several_names_is_detected():
    assert "acts differently when B and C swap names" in asymmetry(Flock(), [])


@frozen
class Generous(Friend):
    """Pokes C twice, and everybody else once."""

    @choice
    def choose(self):
        if not self.likes:
            for other in sorted(self.others):
                step = self.become(likes=other).send(other, Poke())
                yield step.send(other, Poke()) if other == "C" else step


@frozen
class GenerousFriends(Friends):
    def nodes(self):
        return {name: Generous(frozenset(self.names) - {name}) for name in self.names}


def test_asymmetry_in_the_number_of_messages_is_detected():
    assert "acts differently when" in asymmetry(GenerousFriends(), [])


@frozen
class Mention(Message):
    who: NodeId


@frozen
class Talkative(Friend):
    """Sends its chosen node a message about each node, in the order of their names."""

    @choice
    def choose(self):
        if not self.likes:
            for other in sorted(self.others):
                step = self.become(likes=other)
                for who in sorted(self.others):
                    step = step.send(other, Mention(who))
                yield step


@frozen
class TalkativeFriends(Friends):
    names = ("A", "B", "C")

    def nodes(self):
        return {name: Talkative(frozenset(self.names) - {name}) for name in self.names}


def test_the_order_of_sending_matters_on_ordered_networks():
    limits = Limits(max_depth=2)
    reports = {
        network: one_search(TalkativeFriends(), [], network=network, limits=limits)
        for network in ("bag", "fifo")
    }
    assert reports["bag"].statistics.alike == "A, B and C"
    assert "acts differently when B and C swap names" in reports["fifo"].statistics.asymmetry


@frozen
class Gossip(Observer):
    """Records whether D was poked."""

    is_excited: bool = False

    def observe(self, event):
        return self if event.node != "D" or event.kind.value != "delivery" else Gossip(True)


@frozen
class WatchedFriends(Friends):
    def observers(self):
        return {"gossip": Gossip()}


@pytest.mark.slow
def test_an_observer_that_distinguishes_nodes_is_detected():
    assert "the observer gossip tells" in asymmetry(WatchedFriends(), [])


@frozen
class Courteous(Friend):
    """Waits for the first of the other nodes, whose timeouts would all fire at the same time."""

    @property
    def first(self):
        return min(self.others)

    @timeout(awaiting="first")
    def give_up(self):
        if not self.likes:
            return self.become(likes=self.id)

    choose = REMOVED


@frozen
class CourteousFriends(Friends):
    def nodes(self):
        return {name: Courteous(frozenset(self.names) - {name}) for name in self.names}


def test_asymmetry_in_the_node_that_a_timeout_awaits_is_detected():
    assert "acts differently when" in asymmetry(CourteousFriends(), [])


@frozen
class Ring(Friends):
    def nodes(self):
        nexts = dict(pairwise((*self.names, self.names[0])))
        return {name: Friend(frozenset({nexts[name]})) for name in self.names}


def test_asymmetric_initial_states_are_detected():
    assert "the initial states change when A and B swap names" in asymmetry(Ring(), [])


class Called(Message):
    """Some node is done."""


@frozen
class Counter(Node):
    """Counts to two, and then notifies one of the other nodes, or all."""

    others: frozenset[NodeId]
    count: int = volatile(0)

    @choice
    def go_on(self):
        if self.count < 2:
            return self.become(count=self.count + 1).named(f"{self.id} counts to {self.count + 1}")

    @choice
    def tell_one(self):
        if self.count == 2:
            return [self.become(count=3).send(other, Called()) for other in sorted(self.others)]

    @choice
    def tell_all(self):
        if self.count == 2:
            return self.become(count=3).send(self.others, Called())


@frozen
class LastOfB(Observer):
    """Records whether B counted to two, which it reads from the step's wording."""

    is_over: bool = False

    def observe(self, event):
        return LastOfB(self.is_over or event.action.label == "B counts to 2")


@frozen
class Counters(Protocol):
    is_watched: bool = False

    def nodes(self):
        return {name: Counter(frozenset("ABC") - {name}) for name in "ABC"}

    def interchangeable(self):
        return [["A", "B", "C"]]

    def observers(self):
        return {"words": LastOfB()} if self.is_watched else {}


def is_first_told(count, before, action):
    """Return whether the first receiver has the given count, when the three nodes have counted to 0, 1 and 2."""
    return before[action.sent[0].to].count == count and sum(node.count for node in before) == 3


@pytest.mark.parametrize(
    ("prop", "length"),
    [
        (
            every_step(
                lambda before, action, after: (
                    action.label != "B counts to 2" or any(node.count > 1 for node in before)
                ),
                name="label",
            ),
            2,
        ),
        (
            every_step(
                lambda before, action, after: (
                    action.handler != "tell_one"
                    or action.outcome != 0
                    or not is_first_told(1, before, action)
                ),
                name="outcome",
            ),
            4,
        ),
        (
            every_step(
                lambda before, action, after: (
                    action.handler != "tell_all" or not is_first_told(1, before, action)
                ),
                name="order of sending",
            ),
            4,
        ),
    ],
    ids=lambda value: getattr(value, "name", ""),
)
def test_a_property_that_reads_name_dependent_details_of_a_step_is_detected(prop, length):
    report = one_search(Counters(), prop)
    assert [(verdict.outcome, verdict.length) for verdict in report.verdicts] == [(Outcome.VIOLATED, length)]
    assert report.statistics.asymmetry


def test_an_observer_that_reads_the_label_of_a_step_is_detected():
    over = never(lambda world: world.observer("words").is_over and world["A"].count == 0, name="over")
    report = one_search(Counters(is_watched=True), over)
    assert [(verdict.outcome, verdict.length) for verdict in report.verdicts] == [(Outcome.VIOLATED, 2)]
    assert "the observer words reads the labels or the order of steps" in report.statistics.asymmetry


class FirstLeads:
    """The first node always leads."""

    def initial(self):
        return ["A"]

    def steps(self, leader):
        return []


@frozen
class Leading(Node):
    leads: bool = volatile(False)


class OneLeads(Protocol):
    def nodes(self):
        return [{"A": Leading(True), "B": Leading()}, {"A": Leading(), "B": Leading(True)}]

    def interchangeable(self):
        return [["A", "B"]]


def test_a_specification_with_only_some_of_the_initial_states_is_detected():
    first = implements(FirstLeads(), lambda world: next(node.id for node in world if node.leads))
    report = one_search(OneLeads(), first)
    assert [(verdict.outcome, verdict.length) for verdict in report.verdicts] == [(Outcome.VIOLATED, 0)]
    assert (
        report.statistics.asymmetry
        == "'implements first leads' distinguishes initial states that differ only in names"
    )
    assert one_search(OneLeads(), []).statistics.states == 1


def test_a_node_named_in_a_fault_budget_is_not_interchangeable():
    report = one_search(TwoPhaseCommit(3), [], faults=Faults(crashes=at_most(1, "P2")))
    assert report.statistics.alike == "P1 and P3"


@frozen
class Misnamed(Friends):
    def interchangeable(self):
        return [["A", "Z"]]


def test_an_unknown_node_is_refused():
    with pytest.raises(ModelError, match="interchangeable names 'Z'"):
        one_search(Misnamed(), [])


def test_no_symmetry_counts_every_state():
    assert one_search(TwoPhase(3), symmetry=False).statistics.states == 288
    assert one_search(TwoPhase(3)).statistics.states == 80
    assert all(v.outcome is Outcome.HOLDS for v in one_search(TwoPhase(3)).verdicts)


def test_values_are_renamed_wherever_they_mention_a_node():
    names = {"A": "B", "B": "A"}
    friend = Friend(frozenset({"B", "C"}), "B", id="A")
    assert rename_nodes(friend, names) == Friend(frozenset({"A", "C"}), "A", id="B")
    assert rename_nodes((("A", 1), frozenset({("B", None)})), names) == (("B", 1), frozenset({("A", None)}))
    assert rename_nodes(rename_nodes(friend, names), names) == friend
    assert serialize(1, {}) == serialize(True, {}) == serialize(1.0, {}) != serialize("1", {})


@frozen
class Taker(Node):
    offers: tuple[object, ...]
    taken: object = volatile(None)

    @choice
    def take(self):
        return [self.become(taken=offer) for offer in self.offers] if self.taken is None else None


@frozen
class Takers(Protocol):
    offers: tuple[object, ...] = ()

    def nodes(self):
        return {name: Taker(self.offers) for name in "AB"}

    def interchangeable(self):
        return [["A", "B"]]


@pytest.mark.parametrize(
    ("offers", "states"),
    [
        ((float("inf"), 0.5), 6),
        ((one_search, searched), 6),
        ((lambda: 1, lambda: 2), 7),  # functions are distinguished only by name
    ],
    ids=["infinity", "functions", "functions without a name"],
)
def test_nodes_may_hold_objects_without_a_repr(offers, states):
    assert one_search(Takers(offers), []).statistics.states == states
    assert one_search(Takers(offers), [], symmetry=False).statistics.states == 9
