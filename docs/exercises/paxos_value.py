"""Paxos: which value may a proposer propose?

Three acceptors choose one value: a value that two of them accept in the same ballot is chosen
forever. Each ballot has a proposer with a preferred value, its wish. It first asks two acceptors.
They promise to ignore older ballots, and report what they accepted last. Then it
proposes a value, and each acceptor may accept it.

Your turn: the proposer of a later ballot may not know whether a value is chosen already. What
does it propose?
"""

from everyway import Shared, action, always, each, possible

ACCEPTORS = ("A1", "A2", "A3")
QUORUMS = (("A1", "A2"), ("A1", "A3"), ("A2", "A3"))
WISHES = {1: "red", 2: "green", 3: "blue"}


def value_for(wish, accepted):
    """Return the value to propose.

    `accepted` lists the last acceptance of each acceptor that was asked, as pairs of ballot and value: [(1,
    "red")]. Acceptors that have accepted nothing are left out.
    """
    return wish  # your turn


def chosen(now):
    """Return the values that were accepted by a majority in some ballot."""
    return {now.proposal[ballot] for ballot in WISHES if now.votes[ballot] >= 2}


@always
def one_value(now):
    """At most one value is chosen."""
    return len(chosen(now)) <= 1


@possible
def a_wish_comes_true(now):
    """The second proposer can get its wish, if nothing was accepted before."""
    return chosen(now) == {"green"}


@possible
def later_ballots_can_end(now):
    """A third ballot can still finish after a value was chosen in an earlier one."""
    return now.votes[3] >= 2 and max(now.votes[1], now.votes[2]) >= 2


class Paxos(Shared):
    def variables(self):
        return {
            "promised": each(ACCEPTORS, 0),
            "accepted": each(ACCEPTORS, None),
            "proposal": each(WISHES, None),
            "votes": each(WISHES, 0),
        }

    @action(ballot=WISHES)
    def ask_and_propose(self, now, ballot):
        quorum = now.pick(QUORUMS)
        if now.proposal[ballot] is None and all(now.promised[acceptor] < ballot for acceptor in quorum):
            for acceptor in quorum:
                now.promised[acceptor] = ballot
            accepted = [now.accepted[acceptor] for acceptor in quorum if now.accepted[acceptor]]
            now.proposal[ballot] = value_for(WISHES[ballot], accepted)

    @action(ballot=WISHES, acceptor=ACCEPTORS)
    def accept(self, now, ballot, acceptor):
        has_accepted = now.accepted[acceptor] is not None and now.accepted[acceptor][0] == ballot
        if now.proposal[ballot] is not None and now.promised[acceptor] <= ballot and not has_accepted:
            now.promised[acceptor] = ballot
            now.accepted[acceptor] = (ballot, now.proposal[ballot])
            now.votes[ballot] += 1

    def promises(self):
        return [one_value, a_wish_comes_true, later_ballots_can_end]


# For the judge.
FAULTS = {}
HINTS = {
    "one value": (
        "If a value was chosen, one of the two acceptors has accepted and reported it. If they report two "
        "values, only one can have been chosen. Which?"
    ),
    "a wish comes true": "If no acceptor reports a value, the proposer may use its own.",
    "later ballots can end": "The function must return a value in every case.",
}
LESSON = (
    "Propose the value of the highest ballot among the replies: this is the core of Paxos. `everyway check "
    "paxos` checks the full protocol."
)
