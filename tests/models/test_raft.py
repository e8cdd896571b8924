"""Each of Raft's rules is needed: omitting one violates a promise, with a known shortest counterexample."""

import pytest
from attrs import frozen

from everyway import Node, System, choice, durable
from everyway.models.raft import TURNS, Raft, can_commit, can_elect, everybody_can_catch_up
from everyway.models.raft_server import Append, Appended, Entry, Server, State
from everyway.testing import assert_holds, assert_violated

ONCE_DOWN = {"crashes": 1, "restarts": 1}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "faults", "promise", "length"),
    [
        ("as-noted", {}, "election safety", 6),
        ("notes-no-terms", {}, "election safety", 6),
        ("notes-vote-once", {}, "everybody can catch up", 3),
        ("vote-twice", {}, "election safety", 6),
        ("volatile-vote", ONCE_DOWN, "election safety", 7),
        ("count-old-votes", {}, "election safety", 7),
        ("no-step-down", {}, "election safety", 6),
        ("no-up-to-date-check", {}, "leader completeness", 9),
        ("longest-log", {}, "leader completeness", 14),
        ("no-consistency-check", {}, "everybody can catch up", 8),
        ("truncate-always", {}, "leader completeness", 10),
        ("never-walk-back", {}, "everybody can catch up", 8),
        ("count-unacknowledged", {}, "leader completeness", 10),
        ("commit-at-once", {}, "leader completeness", 7),
        pytest.param("commit-old-terms", {}, "leader completeness", 20, marks=pytest.mark.slow),
        ("commit-unchecked", {}, "state machine safety", 12),
        pytest.param("notes-log", {}, "leader completeness", 15, marks=pytest.mark.slow),
        ("volatile-log", ONCE_DOWN, "leader completeness", 10),
        ("heartbeat-timer", {}, "the leader is kept", 4),
    ],
)
def test_omitting_a_rule_is_detected_at_the_variants_default_bounds(variant, faults, promise, length):
    kind = Raft.variants()[variant]
    assert_violated(kind(), promise, length=length, **faults)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("bounds", "states"),
    [({"terms": 1, "entries": 2}, 2_026), ({"heartbeats": 1, **TURNS}, 9_212)],
    ids=str,
)
def test_the_protocol_itself_keeps_its_promises(bounds, states):
    assert assert_holds(Raft(**bounds), crashes=0).statistics.states == states


@pytest.mark.slow
@pytest.mark.parametrize(
    ("faults", "network", "bounds"),
    [
        ({"crashes": 1}, "set", TURNS),
        (ONCE_DOWN, "set", {"terms": 1}),
        ({"losses": 1}, "bag", {"servers": 2, "terms": 1, "heartbeats": 1}),
        ({"partitions": 1}, "set", {"terms": 1}),
    ],
    ids=str,
)
def test_an_exhausted_bound_is_not_reported_as_a_failure_to_catch_up(faults, network, bounds):
    report = assert_holds(Raft(**bounds), [everybody_can_catch_up, can_elect], network=network, **faults)
    assert report.statistics.premises["everybody can catch up"] > 20


@pytest.mark.slow
def test_a_permanently_isolated_server_does_not_catch_up():
    assert_violated(Raft(terms=1), everybody_can_catch_up, partitions=1, heals=0, length=5)


def test_a_subclass_may_add_a_promise_that_raft_lists_too():
    class Committing(Raft):
        def promises(self):
            return [*super().promises(), can_commit]

    report = assert_holds(Committing(servers=1), crashes=0)
    assert [verdict.property.name for verdict in report.verdicts].count("can commit") == 1


def test_the_promises_tolerate_a_node_that_is_no_server():
    @frozen
    class Client(Node):
        is_done: bool = durable(False)

        @choice
        def finish(self):
            return self.become(is_done=True)

    class WithClient(Raft):
        def nodes(self):
            return {**super().nodes(), "C": Client()}

    assert_holds(WithClient(servers=1), ["leader append only", "role transitions"], crashes=0)


# A follower's log: figure 2, "AppendEntries RPC".

OLD = tuple(Entry(1, "S1", number) for number in (1, 2, 3))
NEW = tuple(Entry(2, "S2", number) for number in (1, 2))


def follower(log: tuple[Entry, ...] = ()) -> Server:
    server = System(Raft(entries=3)).start["S3"]
    assert isinstance(server, Server)
    return server.become(term=2, log=log).state


@pytest.mark.parametrize(
    ("previous", "entries", "log"),
    [
        (0, (), OLD),  # a heartbeat
        (0, OLD[:1], OLD),  # a delayed append
        (1, OLD[1:], OLD),
        (1, NEW[:1], (OLD[0], NEW[0])),
        (0, (OLD[0], *NEW), (OLD[0], *NEW)),
        (3, NEW, (*OLD, *NEW)),
    ],
)
def test_only_conflicting_entries_are_deleted(previous, entries, log):
    append = Append(2, previous, 1 if previous else 0, entries, commit=0)
    assert follower(OLD).append(append, "S2").state.log == log


def test_a_follower_applies_what_the_leader_sent_and_no_more():
    assert follower(OLD).append(Append(2, 1, 1, (), commit=3), "S2").state.commit == 1
    assert follower(OLD).append(Append(2, 1, 1, NEW, commit=2), "S2").state.commit == 2


def test_an_entry_is_refused_if_the_one_before_is_missing():
    for previous, term in ((1, 2), (4, 1)):
        answer = follower(OLD).append(Append(2, previous, term, NEW, commit=0), "S2")
        assert answer.state == follower(OLD)
        assert [str(one.message) for one in answer.sends] == [f"append-rejected term=2 prev={previous}"]


def test_an_idle_heartbeat_is_a_step():
    """It changes no state and needs no reply, but it must reset the election timer."""
    heartbeat = Append(2, 0, 0, (), commit=0)
    assert follower().append(heartbeat, "S2") == follower().stay().named("follow the leader")


def test_commands_are_distinct():
    """Otherwise replacing one command by another would go unnoticed."""
    leader = follower().become(state=State.LEADER).state
    first = leader.take_command().state
    assert first.take_command().state.log == (Entry(2, "S3", 1), Entry(2, "S3", 2))


def test_an_answer_to_an_old_append_does_not_count_for_a_newer_entry():
    leader = System(Raft(terms=1, entries=2)).start["S1"].become(term=1).state.lead().state
    leader = leader.take_command().state.take_command().state
    assert leader.note_success(Appended(1, 1), "S2").state.commit == 1
    assert leader.note_success(Appended(1, 2), "S2").state.commit == 2
