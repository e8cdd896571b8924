"""Two-phase commit: all of them, or none.

A coordinator asks three databases whether they can commit a transaction. A database that votes
yes must wait for the decision; one that votes no has aborted. The network may deliver
one message twice.

Your turn: what does the coordinator do with each vote?
"""

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, possible, recoverable

DATABASES = ("D1", "D2", "D3")


class Prepare(Message): ...


class Yes(Message): ...


class No(Message): ...


class Commit(Message): ...


class Abort(Message): ...


@frozen
class Coordinator(Node):
    asked: bool = durable(False)
    yes: frozenset[str] = durable(frozenset())
    decided: bool = durable(False)

    @choice
    def ask(self):
        if not self.asked:
            return self.become(asked=True).send(DATABASES, Prepare())

    @on(Yes, No)
    def count(self, vote, sender):
        if not self.decided:
            return self.decide(Commit())  # your turn

    def decide(self, decision):
        return self.become(decided=True).send(DATABASES, decision)


@frozen
class Database(Node):
    state: str = durable("working")

    @on(Prepare)
    def vote(self, _, sender):
        if self.state == "working":
            yield self.become(state="prepared").send(sender, Yes())
            yield self.become(state="aborted").send(sender, No())

    @on(Commit)
    def commit(self):
        return self.become(state="committed")

    @on(Abort)
    def abort(self):
        return self.become(state="aborted")


@always
def all_or_none(world):
    """No database commits if another one aborts."""
    return not {"committed", "aborted"} <= {database.state for database in world.nodes(Database)}


@recoverable
def everybody_learns_it(world):
    """Every database can always still learn the decision."""
    return all(database.state in ("committed", "aborted") for database in world.nodes(Database))


@possible
def committed(world):
    """The transaction can be committed."""
    return all(database.state == "committed" for database in world.nodes(Database))


class TwoPhaseCommit(Protocol):
    def nodes(self):
        return {"C": Coordinator()} | {name: Database() for name in DATABASES}

    def interchangeable(self):
        return [DATABASES]  # states that differ only in their names count as one

    def promises(self):
        return [all_or_none, everybody_learns_it, committed]


# For the judge.
FAULTS = {"duplicates": 1}
HINTS = {
    "all or none": (
        "Commit needs a yes from every database. Record the voters, as in self.become(yes=self.yes | "
        "{sender}). Counting messages is not enough, because one may arrive twice."
    ),
    "everybody learns it": "One no is enough to decide. Tell the others at once: self.decide(Abort()).",
    "committed": "When all have said yes, commit.",
}
LESSON = (
    "Now let the coordinator crash: everyway check 2pc --crashes 1. Every participant that voted yes is "
    "blocked, because only the coordinator may decide. That is the price of two-phase commit."
)
