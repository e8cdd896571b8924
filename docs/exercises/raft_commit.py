"""Raft commit: when is an entry safe?

Each server has a log; an entry is written as the term in which its leader got it. The leader
copies its log to the others. A new leader needs the votes of two servers whose logs are not
newer than its own: a higher term in the last entry, or the same term and a longer log. Committed
entries have been acknowledged to clients, and must never change.

Your turn: when may the leader commit its log? Having it on two servers is not enough.
"""

from everyway import Shared, action, each, every_step, possible

SERVERS = ("S1", "S2", "S3")
LAST_TERM = 4


def may_commit(log, term, copies):
    """Return whether the leader may commit its log, such as (1, 2).

    `term` is the leader's, and `copies` says how many servers have this log, the leader itself included.
    """
    return copies >= 2  # your turn


@every_step
def committed_entries_stay(before, step, after):
    """Committed entries never change."""
    return after.committed[: len(before.committed)] == before.committed


@possible
def one_server_may_be_slow(now):
    """Entries can be committed that the third server lacks."""
    return any(log[: len(now.committed)] != now.committed for log in now.log.values())


@possible
def old_entries_are_committed_too(now):
    """Entries of an earlier leader can still be committed."""
    return len(set(now.committed)) >= 2


class RaftCommit(Shared):
    def variables(self):
        return {"log": each(SERVERS, ()), "leader": None, "term": 0, "committed": ()}

    @action(server=("S1", "S3"))  # S2 only votes
    def elect(self, now, server):
        voter = now.pick(other for other in SERVERS if other != server)
        mine, others = now.log[server], now.log[voter]
        if now.term < LAST_TERM and (mine[-1:], len(mine)) >= (others[-1:], len(others)):
            now.leader, now.term = server, now.term + 1

    @action()
    def write(self, now):
        if now.leader and now.term not in now.log[now.leader]:
            now.log[now.leader] += (now.term,)

    @action(server=SERVERS)
    def copy(self, now, server):
        if now.leader and server != now.leader and now.log[server] != now.log[now.leader]:
            now.log[server] = now.log[now.leader]

    @action()
    def commit(self, now):
        if now.leader and now.log[now.leader]:
            log = now.log[now.leader]
            copies = sum(other[: len(log)] == log for other in now.log.values())
            if log != now.committed and may_commit(log, now.term, copies):
                now.committed = log

    def promises(self):
        return [committed_entries_stay, one_server_may_be_slow, old_entries_are_committed_too]


# For the judge.
FAULTS = {}
HINTS = {
    "committed entries stay": (
        "In the diagram an old entry is on two servers, but the third has a newer one and wins the next "
        "election. Which entry on two servers would have prevented that?"
    ),
    "one server may be slow": "Two of three are a majority, and enough.",
    "old entries are committed too": (
        "Old entries are committed together with a new entry that follows them."
    ),
}
LESSON = (
    "A leader counts copies only for entries of its own term; older entries are committed with them. This "
    "is figure 8 of the Raft paper, and an easy rule to miss."
)
