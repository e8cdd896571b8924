"""Cuts: one direction of one link stops delivering."""

import pytest
from attrs import frozen
from runs import after, offered, start
from testkit.one_search import one_search
from testkit.random_cases import campaign_except

from everyway import (
    Faults,
    Message,
    Node,
    Outcome,
    Process,
    Protocol,
    System,
    choice,
    durable,
    eventually,
    on,
    timeout,
)


@frozen
class Append(Message):
    term: int


@frozen
class Ack(Message):
    term: int


@frozen
class Server(Node):
    """Raft without CheckQuorum, in which S1 leads at first and S2 takes over without an election."""

    peers: frozenset[str]
    term: int = durable(1)
    leader: str = durable("S1")
    committed: bool = durable(False)

    @choice
    def heartbeat(self):
        if self.leader == self.id:
            return self.send(self.peers, Append(self.term))

    @on(Append)
    def follow(self, append, leader):
        if append.term >= self.term:
            return self.become(term=append.term, leader=leader).send(leader, Ack(append.term))

    @on(Ack)
    def commit(self, ack):
        if self.leader == self.id and ack.term == self.term:
            return self.become(committed=True)

    @timeout(awaiting="leader")
    def take_over(self):
        if self.id == "S2" and self.term == 1:
            return self.become(term=2, leader=self.id)


@eventually
def something_commits(world):
    return any(server.committed for server in world)


@frozen
class Cluster(Protocol):
    def nodes(self):
        names = frozenset({"S1", "S2", "S3"})
        return {name: Server(names - {name}) for name in sorted(names)}

    def promises(self):
        return [something_commits]


def test_a_cut_delays_one_direction_until_it_heals():
    system = System(Cluster(), Faults(cuts=1))
    world = after(
        system, "the link from S2 to S1 is cut", "S1: heartbeat", "S2 receives append 1 from S1: follow"
    )
    assert (world.can_reach("S1", "S2"), world.can_reach("S2", "S1")) == (True, False)
    assert (world.cut_links, world.is_partitioned) == ({("S2", "S1")}, False)
    delivery = "S1 receives ack 1 from S2: commit"
    assert delivery not in offered(system, world)
    assert after(system, "the link from S2 to S1 heals", delivery, world=world)["S1"].committed


def test_cuts_and_partitions_share_the_budget_of_heals():
    system = System(Cluster(), Faults(cuts=1, partitions=1, heals=1))
    world = after(system, "the link from S2 to S1 is cut", "partition: S1 S2 | S3")
    heals = ["the partition heals", "the link from S2 to S1 heals"]
    assert [step for step in offered(system, world) if "heals" in step] == heals
    for heal in heals:
        assert not any("heals" in step for step in offered(system, after(system, heal, world=world)))


def test_a_restricted_budget_cuts_the_links_to_and_from_a_node():
    system = System(Cluster(), Faults(cuts="1:S3"))
    links = [action.link for action, _ in system.steps(start(system)) if action.link]
    assert links == [("S1", "S3"), ("S2", "S3"), ("S3", "S1"), ("S3", "S2")]


@frozen
class Peer(Process):
    asked: bool = durable(False)

    @choice
    def ask(self):
        if self.id == "A" and not self.asked:
            return self.become(asked=True).call("B", Append(1))

    @on(Append)
    def serve(self):
        return self.answer(Ack(1))

    @on(Ack)
    def finish(self):
        return self.stay()


@frozen
class Pair(Protocol):
    def nodes(self):
        return {"A": Peer(), "B": Peer()}


def test_an_answer_travels_on_the_link_from_the_callee():
    system = System(Pair(), Faults(cuts=1, heals=0))
    served = ("A: ask", "B receives append 1 from A: serve")
    assert offered(system, after(system, *served, "the link from B to A is cut")) == [
        "the partition drops ack 1 from B to A"
    ]
    assert offered(system, after(system, *served, "the link from A to B is cut")) == [
        "A receives ack 1 from B: finish"
    ]


@pytest.mark.slow
@pytest.mark.parametrize("engine", campaign_except(["auto", "reference"], "auto"))
def test_two_lasting_cuts_leave_a_leader_that_commits_nothing_and_is_never_replaced(engine):
    assert one_search(Cluster(), cuts=1, heals=0, engine=engine).outcome is Outcome.HOLDS
    verdict = one_search(Cluster(), cuts=2, heals=0, engine=engine)["something commits"]
    assert verdict.outcome is Outcome.VIOLATED
    end = verdict.path[-1].state
    assert ("S2", "S1") in end.cut_links or end["S2"].leader == "S2"
    assert len(end.cut_links) == 2


@pytest.mark.slow
def test_each_cut_link_heals_if_heals_are_fair():
    assert one_search(Cluster(), cuts=2).outcome is Outcome.VIOLATED
    assert one_search(Cluster(), cuts=2, fairness="weak,heals=weak").outcome is Outcome.HOLDS
