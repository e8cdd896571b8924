"""Claims about Raft."""

from collections.abc import Callable
from fractions import Fraction
from math import floor
from typing import Any

from everyway.invariants import always, every_step, possible
from everyway.language import Action, System, Timing, World, at_most
from everyway.models import raft, raft_membership
from everyway.models.raft import (
    TURNS,
    CommitOldTerms,
    HeartbeatTimer,
    NotesLog,
    NoUpToDateCheck,
    Raft,
    Textbook,
    VolatileLog,
    VolatileVote,
    WithoutTerms,
    WithoutTermsForGood,
)
from everyway.models.raft_leases import FromTheAnswer, NoMargin, RaftLeases
from everyway.models.raft_membership import RaftMembership, a_member_is_removed
from everyway.models.raft_reads import (
    LocalReads,
    NoEntryOfOwnTerm,
    RaftReads,
    a_read_is_answered,
    reads_are_fresh,
)
from everyway.models.raft_server import Append, RequestVote, Server
from everyway.models.split_vote import SplitVote, is_split, somebody_wins

from .claim import Calculation, Ruling, holds, make_claim, reachable, violated

ELECTION: dict[str, Any] = {"terms": 1, "entries": 0}
RESTART: dict[str, int] = {"crashes": 1, "restarts": 1}
HEARTBEAT, MIN_DELAY, MAX_DELAY, DRIFT = 10, 1, 3, Fraction(1, 10)
"""The heartbeat interval and the minimum and maximum message delay, in milliseconds, and the clock drift."""


def shortest_timeout(subject: HeartbeatTimer, check: Callable[..., Any]) -> int | None:
    """Return the shortest election timeout, in whole milliseconds, with which a follower keeps its leader."""
    for wait in range(HEARTBEAT, 3 * HEARTBEAT):
        waits = {"server.repeat": HEARTBEAT, "S1.stand-for-election": 1, "S2.stand-for-election": wait}
        timing = Timing(
            f"{MIN_DELAY}..{MAX_DELAY}ms",
            timeouts={name: f"{time}ms" for name, time in waits.items()},
            drift=f"{float(100 * DRIFT)}%",
        )
        (verdict,) = check(subject, [raft.the_leader_is_kept], network="bag", timing=timing).verdicts
        if verdict.outcome.value == "holds":
            return wait
    return None


@every_step
def a_leader_writes_first(before: World, action: Action, after: World) -> bool:
    """A leader replicates only entries that are in its own log."""
    appends = [one.message for one in (*action.sent, *action.unsent) if isinstance(one.message, Append)]
    log = raft.server(after, action.node).log if appends and action.node else ()
    return all(log[one.previous_index :][: len(one.entries)] == one.entries for one in appends)


@every_step
def a_candidate_asks_all_others(before: World, action: Action, after: World) -> bool:
    """A candidate requests votes from all other servers."""
    asked = {one.to for one in (*action.sent, *action.unsent) if isinstance(one.message, RequestVote)}
    return not asked or asked == {server.id for server in after.nodes(Server)} - {action.node}


@possible
def no_tie_and_no_winner(world: World) -> bool:
    """One candidate has two votes, three have one each, and all have voted."""
    votes = [server.voted_for for server in world.nodes(Server)]
    return None not in votes and sorted(map(votes.count, set(votes))) == [1, 1, 1, 2]


def chance_of_a_split(subject: SplitVote, _: object) -> Fraction:
    """Return the exact probability that a round elects no leader, by recursion over the round's states."""
    system = System(subject)
    chances: dict[World, Fraction] = {}

    def chance(world: World) -> Fraction:
        if is_split(world):
            return Fraction(1)
        if world not in chances:
            steps = list(system.steps(world))
            chances[world] = sum(
                (Fraction(action.chance or 0) * chance(then) for action, then in steps), Fraction()
            )
        return chances[world]

    (start,) = system.initial()
    return chance(start)


@always
def deposed_leaders_give_no_stale_answer(world: World) -> Any:
    """A leader of an outdated term does not answer a read with stale data."""
    stale = world.observer("reads").stale
    if stale is None:
        return True
    name, *_ = stale
    newest_term = max(server.term for server in world.nodes(Server))
    return world[name].term == newest_term or reads_are_fresh.predicate(world)


CLAIMS = (
    make_claim(
        "raft.scope",
        "Raft is a leader election protocol.",
        Ruling.DEFINITION,
        "It elects a leader in order to replicate a log; the model covers both.",
        (reachable(Raft(), raft.an_entry_is_applied_everywhere),),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.role-transitions",
        "A server is a follower, a candidate or a leader.",
        Ruling.TRUE,
        "The roles change as in figure 4 of the paper.",
        (
            holds(Raft(**TURNS), raft.role_transitions, "one candidate per term"),
            holds(Raft(), raft.role_transitions, "any server may be a candidate", slow=True),
        ),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.heartbeat-keeps-leader",
        "Heartbeats keep followers from starting an election.",
        Ruling.CONDITIONAL,
        "True only if they arrive in time: the election timeout must exceed the heartbeat interval plus the "
        "variation in message delay, allowing for clock drift.",
        (
            violated(Raft(entries=0), raft.the_leader_is_kept, "timeouts at any moment", length=4),
            holds(raft.Timed(), raft.the_leader_is_kept, losses=at_most(1, "append")),
            violated(raft.Timed(), raft.the_leader_is_kept, "150 ms of silence", losses=at_most(2, "append")),
            Calculation(
                HeartbeatTimer(),
                "shortest safe timeout in ms, with heartbeats every 10 ms, delays of 1 to 3 ms and 10% "
                "clock drift",
                shortest_timeout,
                floor((HEARTBEAT * (1 + DRIFT) + MAX_DELAY - MIN_DELAY) / (1 - DRIFT)) + 1,
            ),
        ),
        "Ongaro & Ousterhout 2014, section 5.6",
    ),
    make_claim(
        "raft.timeout-starts-election",
        "A follower that receives no heartbeat within a random timeout becomes a candidate.",
        Ruling.DEFINITION,
        "In the model the timeout may fire at any moment.",
        (reachable(Raft(**ELECTION), raft.a_leader_is_elected),),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.request-all",
        "A candidate requests votes from all other servers.",
        Ruling.DEFINITION,
        "The model does the same.",
        (holds(Raft(**ELECTION), a_candidate_asks_all_others),),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.election-safety",
        "A candidate becomes the only leader once more than half of the servers have replied.",
        Ruling.FALSE,
        "A reply is not a vote. There is at most one leader per term only if each server grants one vote "
        "per term.",
        (
            violated(Textbook(**ELECTION), raft.election_safety, "any reply counts", length=6),
            violated(WithoutTerms(**ELECTION), raft.election_safety, "votes, but no terms", length=6),
            violated(
                VolatileVote(**ELECTION), raft.election_safety, "a vote is not on disk", length=7, **RESTART
            ),
            holds(Raft(**ELECTION), raft.election_safety, "votes and terms on disk", **RESTART),
            holds(Raft(), raft.election_safety, "2 terms, 1 entry", slow=True),
            reachable(Raft(), raft.a_leader_is_elected),
        ),
        "Ongaro & Ousterhout 2014, section 5.2",
    ),
    make_claim(
        "raft.one-leader-at-a-time",
        "There is only one leader at a time.",
        Ruling.FALSE,
        "There is at most one per term. An old leader may not know of the new term; it cannot commit new "
        "entries, but it can serve stale reads.",
        (violated(Raft(terms=2, entries=0), raft.one_leader_at_a_time, length=6),),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.split-vote-retry",
        "If candidates get equal votes, the election is repeated.",
        Ruling.POSSIBLE,
        "A vote can also be split without a tie. A new election helps only because a new term lets the "
        "servers vote again.",
        (
            reachable(Raft(**ELECTION), raft.a_vote_is_split, length=3),
            reachable(Raft(servers=5, **ELECTION), no_tie_and_no_winner, "5 servers, 2:1:1:1", length=5),
            holds(Raft(terms=2, entries=0), raft.can_elect, "the next term can elect"),
            violated(WithoutTermsForGood(terms=2, entries=0), raft.can_elect, "without terms", length=3),
        ),
        "Ongaro & Ousterhout 2014, section 5.2",
    ),
    make_claim(
        "raft.split-vote-lasso",
        "Some election eventually succeeds.",
        Ruling.FALSE,
        "Timeouts that may fire at any moment can split the vote forever. Randomization only makes that "
        "unlikely.",
        (violated(SplitVote(), somebody_wins, "round after round"),),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.split-repeat-probability",
        "A repeated split vote is very unlikely.",
        Ruling.CONDITIONAL,
        "With K possible timeouts and two of three servers up, the probability is 1/K per round. It is low "
        "if timeouts vary much more than message delays.",
        tuple(
            Calculation(
                SplitVote(servers, live, slots),
                "probability that a round elects no leader",
                chance_of_a_split,
                Fraction(*chance),
            )
            for servers, live, slots, chance in (
                (3, 2, 5, (1, 5)),
                (3, 3, 2, (1, 4)),
                (3, 3, 5, (1, 25)),
                (4, 4, 2, (9, 16)),
                (5, 4, 5, (27, 125)),
                (5, 5, 2, (41, 96)),
                (3, 2, 1, (1, 1)),  # all timeouts are equal
            )
        ),
        "Ongaro & Ousterhout 2014, section 9.3",
    ),
    make_claim(
        "raft.election-deadline",
        "Staggered timeouts bound the time without a leader.",
        Ruling.TRUE,
        "With 150, 220 and 290 ms and one crash, it is at most 660 ms. Random timeouts may tie in every term.",
        (
            holds(raft.Staggered(), raft.elected_in_time, crashes=1),
            violated(raft.Timed(terms=7), raft.elected_in_time, "at most 7 terms fit into 1 s", crashes=1),
        ),
        "Ongaro & Ousterhout 2014, section 5.2",
    ),
    make_claim(
        "raft.leader-append-only",
        "A change is first written to the leader's log.",
        Ruling.TRUE,
        "It also stays there: a leader only appends to its own log.",
        (
            reachable(Raft(terms=1), raft.an_entry_is_applied_everywhere, "it then reaches all servers"),
            holds(Raft(**TURNS), a_leader_writes_first, "one candidate per term"),
            holds(Raft(**TURNS), raft.leader_append_only, "one candidate per term"),
            holds(Raft(), raft.leader_append_only, "any server may be a candidate", slow=True),
        ),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.log-matching",
        "The leader replicates each change to all followers.",
        Ruling.TRUE,
        "A follower gets the entries that it missed. Logs that have an entry with the same index and term "
        "are identical up to that entry.",
        (
            holds(Raft(**TURNS), raft.everybody_can_catch_up, "one candidate per term"),
            holds(Raft(), raft.everybody_can_catch_up, "any server may be a candidate", slow=True),
            holds(Raft(**TURNS), raft.log_matching, "one candidate per term"),
            # With fewer terms, logs match even if followers ignore the term of the preceding entry.
            holds(Raft(terms=3, entries=2, **TURNS), raft.log_matching, "3 terms", slow=True, reduce=True),
            holds(Raft(), raft.log_matching, "any server may be a candidate", slow=True),
        ),
        "Ongaro & Ousterhout 2014, section 5.3",
    ),
    make_claim(
        "raft.leader-completeness",
        "An entry committed in one term is in the log of every later leader.",
        Ruling.TRUE,
        "Servers vote only for candidates with up-to-date logs, and any two majorities intersect. A leader "
        "also counts replicas only for entries of its own term.",
        (
            holds(Raft(**TURNS), raft.leader_completeness, "one candidate per term"),
            holds(Raft(), raft.leader_completeness, "any server may be a candidate", slow=True),
            holds(Raft(terms=4, **TURNS), raft.leader_completeness, "4 terms, as figure 8 needs", slow=True),
            violated(NoUpToDateCheck(), raft.leader_completeness, "votes ignore the log"),
        ),
        "Ongaro & Ousterhout 2014, section 5.4",
    ),
    make_claim(
        "raft.state-machine-safety",
        "The leader commits a change once most followers have it, and it is then never lost.",
        Ruling.CONDITIONAL,
        "True with the paper's rules on votes and terms. Without them, a committed entry can be lost.",
        (
            holds(Raft(**TURNS), raft.state_machine_safety, "one candidate per term"),
            holds(Raft(), raft.state_machine_safety, "any server may be a candidate", slow=True),
            holds(
                Raft(terms=1),
                raft.state_machine_safety,
                "messages may be lost or duplicated",
                network="bag",
                losses=1,
                duplicates=1,
                slow=True,
            ),
            holds(
                Raft(bystanders=1),
                raft.state_machine_safety,
                "FIFO links",
                network="fifo",
                slow=True,
            ),
            holds(
                Raft(bystanders=1), raft.state_machine_safety, "a crash and a restart", slow=True, **RESTART
            ),
            violated(
                NotesLog(servers=4, bystanders=2),
                raft.state_machine_safety,
                "without the rules, 4 servers",
                length=17,
                slow=True,
            ),
            holds(
                NotesLog(servers=3, bystanders=1), raft.state_machine_safety, "3 servers do not show the bug"
            ),
            violated(
                NoUpToDateCheck(bystanders=1),
                raft.leader_completeness,
                "votes ignore the log",
                length=9,
                slow=True,
            ),
            violated(
                CommitOldTerms(terms=4, **TURNS),
                raft.leader_completeness,
                "figure 8, 4 terms",
                length=20,
                slow=True,
            ),
            holds(
                CommitOldTerms(terms=3, **TURNS),
                raft.leader_completeness,
                "3 terms do not show the bug",
                slow=True,
            ),
            violated(
                VolatileLog(bystanders=1),
                raft.leader_completeness,
                "a log is not on disk",
                length=10,
                slow=True,
                **RESTART,
            ),
        ),
        "Ongaro & Ousterhout 2014, section 5.4, figure 8",
    ),
    make_claim(
        "raft.commit-quorum",
        "A commit needs a majority of the followers.",
        Ruling.FALSE,
        "A majority of all servers is enough, including the leader. Counting only followers, one crash "
        "among three servers stops all commits.",
        (
            holds(Raft(), raft.can_commit, "1 of 3 stays down", crashes=1, slow=True),
            holds(
                Raft(bystanders=1),
                raft.can_commit,
                "1 of 3 stays down, 2 candidates",
                crashes=at_most(1, "S3"),
            ),
            violated(
                NotesLog(servers=3, bystanders=1),
                raft.can_commit,
                "counting only followers",
                crashes=at_most(1, "S3"),
            ),
        ),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.all-equal-at-commit",
        "When the leader has committed and notified the followers, all servers agree.",
        Ruling.FALSE,
        "Only a majority has the entry at that point; the others catch up later.",
        (
            violated(Raft(terms=1), raft.all_equal_at_commit, length=6),
            reachable(Raft(terms=1), raft.an_entry_is_applied_everywhere, "all can catch up later", length=8),
        ),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.eventual-equality",
        "All servers eventually agree.",
        Ruling.CONDITIONAL,
        "True once elections end, if no server stays down.",
        (
            holds(Raft(**TURNS), raft.eventual_equality, "one candidate per term"),
            holds(Raft(), raft.eventual_equality, "any server may be a candidate", slow=True),
            violated(Raft(terms=1), raft.eventual_equality, "one stays down", crashes=1),
        ),
        "Ongaro & Ousterhout 2014, section 5",
    ),
    make_claim(
        "raft.stale-read",
        "Reading from the leader returns the latest value.",
        Ruling.FALSE,
        "The leader may have been deposed without knowing it, and a new leader may not know yet what is "
        "committed. A read index prevents stale reads, and so does a lease if clocks are accurate.",
        (
            violated(LocalReads(), deposed_leaders_give_no_stale_answer, "an old leader answers at once"),
            holds(RaftReads(**TURNS), deposed_leaders_give_no_stale_answer, "with a read index"),
            violated(LocalReads(), reads_are_fresh, "any leader answers at once", length=10),
            violated(
                NoEntryOfOwnTerm(),
                reads_are_fresh,
                "confirms leadership before committing in its term",
                length=12,
                slow=True,
            ),
            holds(RaftReads(), reads_are_fresh, "with a read index", slow=True),
            holds(RaftLeases(), reads_are_fresh, "answers at once under a lease", slow=True),
            violated(NoMargin(), reads_are_fresh, "promises end before the lease", length=16, slow=True),
            violated(
                FromTheAnswer(), reads_are_fresh, "the lease starts at the replies", length=19, slow=True
            ),
            reachable(RaftReads(), a_read_is_answered),
        ),
        "Ongaro & Ousterhout 2014, section 8; Ongaro 2014, sections 6.4 and 6.4.1",
    ),
    make_claim(
        "raft.membership",
        "Membership can change one server at a time, if the leader has first committed an entry of its own "
        "term.",
        Ruling.TRUE,
        "Majorities of configurations that differ by one server intersect. Those of two different changes "
        "to one configuration need not.",
        (
            holds(RaftMembership(), raft.leader_completeness, "3 servers, 2 terms", slow=True),
            violated(
                raft_membership.NoEntryOfOwnTerm(),
                raft.leader_completeness,
                "no commit in its own term first",
                length=18,
                slow=True,
            ),
            holds(
                raft_membership.NoEntryOfOwnTerm(servers=3, bystanders=1),
                raft.leader_completeness,
                "3 servers do not show the bug",
            ),
            holds(
                raft_membership.NoEntryOfOwnTerm(terms=2),
                raft.leader_completeness,
                "2 terms do not show the bug",
                slow=True,
            ),
            reachable(RaftMembership(), a_member_is_removed),
        ),
        "Ongaro 2014, chapter 4; Ongaro 2015",
    ),
)
