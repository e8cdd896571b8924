"""A wrong connection to an invariant module shows in the scope or in a notice, and a right one does not."""

import re

import pytest
from attrs import frozen, make_class
from testkit.one_search import one_search

from everyway import Envelope, Message, Node, Outcome, Protocol, check, durable, on, volatile
from everyway.invariants import atomic_commit, consensus, delivery, leader_election
from everyway.invariants.atomic_commit import Decision, Vote
from everyway.invariants.machinery.attribute_fields import may_be_volatile
from everyway.models import raft, raft_server, ring_election


class Go(Message): ...


def node(name, constants=None, **fields):
    """Return a node of a new class. Each field has a pair of values: before and after the node's only step."""
    final = {field: after for field, (_, after) in fields.items()}

    def advance(self):
        return self.become(is_done=True, **final)

    declared = {field: durable(before) for field, (before, _) in fields.items()} | {"is_done": durable(False)}
    body = {"advance": on(Go)(advance), **(constants or {})}
    return make_class(name, declared, bases=(Node,), class_body=body, frozen=True, slots=True)()


def report_of(promise, *members):
    class Given(Protocol):
        def nodes(self):
            return dict(zip("ABCD", members, strict=False))

        def in_flight(self):
            return [Envelope(name, name, Go()) for name in self.nodes()]

    report = check(Given(), promise)
    assert report.outcome is (Outcome.UNKNOWN if report.notices else Outcome.HOLDS)
    return report


def causes(promise, *members):
    notices = report_of(promise, *members).notices
    return [notice.text.partition(": ")[2].partition(";")[0] for notice in notices]


def test_the_scope_names_ignored_nodes_and_the_meaning_of_termination():
    report = report_of(consensus.termination, node("Learner", decided_value=(None, 1)), node("Other"))
    assert report.check.promise_scope == [
        "B has no `decided_value`, and is ignored by the promises that read it",
        "termination: every live node can still decide; livelocks are not excluded",
    ]


def test_one_coordinator_is_expected_not_to_vote():
    aborts = None, Decision.ABORT
    voter, other = node("Site", decision=aborts, vote=(None, Vote.NO)), node("Other", decision=aborts)
    assert report_of(atomic_commit.commit_validity, voter, voter, other).check.promise_scope == []
    assert report_of(atomic_commit.commit_validity, voter, other, other).check.promise_scope == [
        "B and C have no `vote`, and are ignored by the promises that read it"
    ]


@pytest.mark.parametrize(
    ("voters", "others", "named"), [(1, 0, []), (3, 1, []), (1, 1, ["B"]), (2, 2, ["C and D"])]
)
def test_only_a_single_node_beside_several_voters_is_taken_for_the_coordinator(voters, others, named):
    voter, other = node("Site", {"decision": None, "vote": None}), node("Other", {"decision": None})
    report = report_of(atomic_commit.commit_validity, *[voter] * voters, *[other] * others)
    assert [re.split(" has | have ", line)[0] for line in report.check.promise_scope] == named


def test_an_output_must_change_on_each_class():
    right, zero = node("Right", decided_value=(None, 0)), node("Zero", decided_value=(0, 0))
    assert causes(consensus.agreement, right, right) == []
    assert causes(consensus.agreement, right, zero) == ["Zero.decided_value never changes"]


def test_a_fixed_primary_and_a_constant_are_meant():
    primary, witness = node("Primary", is_leader=(True, True)), node("Witness", {"is_leader": False})
    assert causes(leader_election.one_leader, primary, witness) == []
    standby = node("Standby", is_leader=(False, False))
    assert causes(leader_election.one_leader, primary, standby) == ["Standby.is_leader never changes"]


@pytest.mark.parametrize(("other", "expected"), [(1, ["no two proposals ever differ"]), (2, [])])
def test_proposals_must_conflict(other, expected):
    peers = [node("Peer", {"proposed_value": value}, decided_value=(None, 1)) for value in (1, other)]
    assert causes(consensus.agreement, *peers) == expected


@pytest.mark.parametrize(("vote", "expected"), [(Vote.YES, ["no participant ever votes no"]), (Vote.NO, [])])
def test_votes_must_conflict(vote, expected):
    site = node("Site", decision=(None, Decision.ABORT), vote=(None, vote))
    assert causes(atomic_commit.commit_validity, site) == expected


def test_terms_must_conflict():
    members = [node("Member", {"term": (1, name)}, is_leader=(False, True)) for name in "AB"]
    assert causes(leader_election.election_safety, *members) == ["no two nodes ever have the same `term`"]


def test_items_must_be_distinct():
    sender, receiver = node("Sender", {"sent_items": (1,)}), node("Receiver", delivered_items=((), (1,)))
    assert causes(delivery.at_least_once, sender, receiver) == []
    assert causes(delivery.at_least_once, sender, sender, receiver) == ["item 1 is in `sent_items` twice"]


def test_a_proposal_must_not_be_an_estimate():
    peer = node("Peer", proposed_value=(0, 2), decided_value=(None, 2))
    assert causes(consensus.validity, peer) == ["a message changes A.proposed_value from 0 to 2"]


def cached_outcome(site):
    return site.cache


def test_a_volatile_field_is_found_behind_a_branch_and_a_helper():
    @frozen
    class Site(Node):
        log: int = durable(0)
        cache: int = volatile(0)
        vote = property(lambda self: self.log)
        decision = property(lambda self: self.log and cached_outcome(self))

    assert [may_be_volatile(Site(), name) for name in ("vote", "decision")] == [False, True]


@pytest.mark.parametrize(
    "helper", [lambda self: False, property(lambda self: "yes")], ids=["method", "property"]
)
def test_a_subclass_of_a_library_node_may_reuse_the_name_of_an_attribute(helper):
    class Server(raft_server.Server):
        is_leader = helper

    class Variant(raft.Raft):
        server_class = Server

    assert one_search(Variant(servers=2, terms=1), "a leader is elected").outcome is Outcome.HOLDS


def test_that_also_holds_for_an_attribute_of_any_type():
    class Process(ring_election.Process):
        def decided_value(self):
            return "helper"

    class Variant(ring_election.RingElection):
        process_class = Process

    assert one_search(Variant(processes=2), consensus).outcome is Outcome.HOLDS
