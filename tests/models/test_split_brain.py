"""Split brain, and elections among peers."""

import itertools

import pytest
from testkit.random_cases import CAMPAIGN

from everyway import Outcome, always, check, possible
from everyway.models import split_brain
from everyway.models.split_brain import AnonymousElection, Election, SplitBrain, Stand, Voter, leaders
from everyway.testing import NoticeWarning, assert_holds, assert_violated

VARIANTS = SplitBrain.variants()
NOT_SMALLER, TIE_BREAK = VARIANTS["as-noted"], VARIANTS["tie-break"]
NO_RULE, SUICIDE = VARIANTS["no-rule"], VARIANTS["suicide"]


def one_committing_piece(needed, *, name):
    """Return the promise that at most one side can commit, given the write quorum for a number of nodes."""

    def one_piece(world):
        able = split_brain.committers(world, needed(len(world.nodes(split_brain.Member))))
        pieces = split_brain.wiring(world).pieces
        return len({piece for piece in pieces for leader in able if leader.id in piece}) <= 1

    return always(one_piece, name=name)


def test_only_a_majority_keeps_serving():
    report = assert_holds(SplitBrain(), crashes=0)
    assert report.statistics.states == 132


@pytest.mark.parametrize(("members", "states"), [(3, 33), (4, 225), (5, 1_633)])
def test_the_state_count_follows_from_partitions_and_notifications(members, states):
    # The network is connected or in one of (Bell number - 1) partitions, which each member has detected or
    # not.
    report = assert_holds(SplitBrain(members=members, heal=False), split_brain.smaller_stops, crashes=0)
    assert report.statistics.states == states


def rules(nodes):
    """Yield every rule for anonymous nodes with two states."""
    asked = [
        (own, others)
        for own in (0, 1)
        for others in itertools.combinations_with_replacement((0, 1), nodes - 1)
    ]
    for answers in itertools.product((0, 1), repeat=len(asked)):
        table = dict(zip(asked, answers, strict=True))
        yield lambda own, others, table=table: table[own, others]


@pytest.mark.parametrize("nodes", [2, pytest.param(3, marks=CAMPAIGN)])
def test_decen_anonymous_election(nodes):
    for rule in rules(nodes):
        election = AnonymousElection(rule, nodes)
        alike, elected = check(
            election, [split_brain.all_stay_alike, split_brain.anonymous_election]
        ).verdicts
        assert alike.outcome is Outcome.HOLDS
        assert elected.outcome is Outcome.VIOLATED


def test_decen_election_possible():
    assert_holds(Election(), ["two are elected", "election possible"], crashes=0)
    assert_holds(SplitBrain(), split_brain.heal_recovers, crashes=0)


@pytest.mark.slow
def test_a_leader_that_goes_down_is_replaced():
    assert assert_holds(Election(), crashes=1).statistics.states == 6_423

    @possible
    def another_leads(world):
        """A node that had followed the leader leads."""
        return any(voter.state is Stand.LEADS and voter.down for voter in world.live(Voter))

    assert_holds(Election(), another_leads, crashes=1)


def test_a_restarted_node_does_not_vote():
    assert assert_holds(Election(voters=2), crashes=2, restarts=2).statistics.states == 296


@pytest.mark.slow
def test_a_restarted_node_does_not_vote_among_three():
    assert assert_holds(Election(), crashes=1, restarts=1).statistics.states == 16_288


@pytest.mark.slow
def test_a_node_that_forgets_its_vote_votes_twice():
    assert_violated(
        Election.variants()["forgotten-votes"](), "two are elected", crashes=1, restarts=1, length=11
    )


@pytest.mark.slow
def test_an_election_without_terms_needs_accurate_suspicions_and_reliable_messages():
    assert_violated(Election(), "two are elected", suspicions=1, length=9)
    assert_violated(Election(), "election possible", losses=1, length=3)


def test_decen_election_terminates():
    assert_violated(Election(), split_brain.election_terminates, length=15)
    assert_violated(Election(voters=2), split_brain.election_terminates, length=6)


def test_split_two_leaders():
    assert_holds(NO_RULE(), split_brain.two_leaders, crashes=0)
    assert_violated(NO_RULE(), split_brain.one_leader_at_every_instant, length=2)
    assert_violated(NO_RULE(), split_brain.smaller_stops, length=4)


@pytest.mark.slow
@pytest.mark.parametrize("members", [3, 4])
def test_split_smaller_stops(members):
    assert_holds(SplitBrain(members=members), split_brain.smaller_stops, crashes=0)
    assert_holds(TIE_BREAK(members=members), split_brain.smaller_stops, crashes=0)


@pytest.mark.slow
def test_split_smaller_stops_for_any_number_of_cuts():
    assert_holds(SplitBrain(cuts=2), ["smaller stops", "one committer", "heal recovers"], crashes=0)


@pytest.mark.slow
@pytest.mark.parametrize("members", [3, 4])
def test_split_no_leader(members):
    assert_holds(SplitBrain(members=members), split_brain.no_leader, crashes=0)
    assert_violated(NO_RULE(members=members, heal=False), split_brain.no_leader, crashes=0)


def test_a_tie_break_keeps_a_leader_in_an_even_split():
    assert_violated(TIE_BREAK(members=2), split_brain.no_leader, crashes=0)
    assert_holds(SplitBrain(members=2), split_brain.no_leader, crashes=0)


def test_split_lag():
    # A partition leaves N1 in the minority, and the others detect it first.
    assert_violated(SplitBrain(), split_brain.one_leader_at_every_instant, length=2)
    assert_holds(SplitBrain(), split_brain.two_leaders_for_a_while, crashes=0)


@pytest.mark.slow
@pytest.mark.parametrize("model", [SplitBrain, TIE_BREAK])
def test_split_one_committer(model):
    assert_holds(model(members=4, cuts=1), split_brain.one_committer, crashes=0)
    assert_holds(model(members=3, cuts=2), split_brain.one_committer, crashes=0)


@pytest.mark.parametrize(("model", "length"), [(NOT_SMALLER, 5), (NO_RULE, 3)])
def test_without_the_majority_rule_two_sides_commit_unless_writes_need_a_majority(model, length):
    assert_violated(model(heal=False), split_brain.one_committer, length=length)
    majority = one_committing_piece(lambda count: count // 2 + 1, name="majority")
    assert_holds(model(heal=False), majority, crashes=0)


def test_notifications_that_stay_in_flight_excuse_nothing():
    assert_violated(NO_RULE(), split_brain.smaller_stops, network="set", length=4)
    assert_holds(SplitBrain(), network="set", crashes=0)


def test_half_quorums_let_two_sides_commit():
    half = one_committing_piece(lambda count: count // 2, name="half")
    assert_violated(NO_RULE(members=4), half, length=2)
    assert_violated(NOT_SMALLER(members=4), half, length=2)
    assert_holds(SplitBrain(members=4), half, crashes=0)


@pytest.mark.slow
def test_after_a_crash_the_others_continue_with_one_leader():
    assert assert_holds(SplitBrain(), crashes=1).statistics.states == 1_362
    assert_holds(SplitBrain(), crashes=2)

    @possible
    def the_second_leads(world):
        """The leader is down, and the next node leads."""
        return split_brain.has_settled(world) and not world.is_up("N1") and world["N2"] in leaders(world)

    assert_holds(SplitBrain(cuts=0), the_second_leads, crashes=1)


def test_a_restarted_node_leads_again_once_detected():
    assert assert_holds(SplitBrain(cuts=0), crashes=1, restarts=1).statistics.states == 83


@pytest.mark.slow
def test_a_restarted_node_leads_again_under_any_partition():
    assert assert_holds(SplitBrain(), crashes=1, restarts=1, copies=1).statistics.states == 7_971


def test_the_network_itself_does_not_fail():
    for fault in ("losses", "duplicates", "suspicions"):
        with pytest.warns(NoticeWarning, match=f"{fault} cannot occur in this model"):
            assert assert_holds(SplitBrain(), **{fault: 1}).statistics.states == 132


@pytest.mark.slow
def test_split_heal_recovers():
    for model in (SplitBrain, NOT_SMALLER, TIE_BREAK):
        assert_holds(model(members=3), split_brain.heal_recovers, crashes=0)
        assert_holds(model(members=4), split_brain.heal_recovers, crashes=0)
    # One partition that isolates every node makes all of them exit.
    assert_violated(SUICIDE(), split_brain.heal_recovers, length=1)


def test_split_heal_recovers_from_suicide_where_a_majority_is_left():
    @possible
    def without_one(world):
        """One node has exited, and the others continue after the partition has healed."""
        roles = [member.state for member in world.nodes(split_brain.Member)]
        whole = len(split_brain.wiring(world).pieces) == 1
        return whole and split_brain.Role.EXITED in roles and split_brain.Role.LEADS in roles

    assert_holds(SUICIDE(), without_one, crashes=0)
