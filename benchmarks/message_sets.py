"""Models for ``cliffs.py`` that keep all messages in one variable, as TLA+ specifications do.

Each has a subclass with the same states that keeps one flag for each possible message.
"""
# ruff: noqa: D102

from __future__ import annotations

from collections.abc import Iterator
from itertools import combinations, product
from typing import Any

from attrs import frozen

from everyway import Map, Shared, action, always, each

MANAGERS, ACCEPTORS, BALLOTS = ("r1", "r2"), ("a1", "a2", "a3"), (0, 1)
MAJORITIES = list(combinations(ACCEPTORS, 2))
VOTES, OUTCOMES = ("prepared", "aborted"), ("committed", "aborted")


class PaxosCommit(Shared):
    """Gray and Lamport's Paxos Commit, with tuples as messages: 1,321,761 states."""

    def variables(self) -> dict[str, Any]:
        acceptors = each(product(MANAGERS, ACCEPTORS), (0, -1, None))
        return {"manager": each(MANAGERS, "working"), "acceptor": acceptors, "msgs": frozenset()}

    def send(self, now: Any, *message: Any) -> None:
        now.msgs |= {message}

    def is_sent(self, now: Any, *message: Any) -> bool:
        return message in now.msgs

    def sent(self, now: Any, *prefix: Any) -> Iterator[tuple[Any, ...]]:
        return (m for m in now.msgs if m[: len(prefix)] == prefix)

    @action(r=MANAGERS, vote=VOTES)
    def vote(self, now: Any, r: str, vote: str) -> None:
        if now.manager[r] == "working":
            now.manager[r] = vote
            self.send(now, "2a", r, 0, vote)

    @action(r=MANAGERS, outcome=OUTCOMES)
    def learn(self, now: Any, r: str, outcome: str) -> None:
        if self.is_sent(now, outcome):
            now.manager[r] = outcome

    @action(r=MANAGERS, b=BALLOTS[1:])
    def phase1a(self, now: Any, r: str, b: int) -> None:
        self.send(now, "1a", r, b)

    @action(r=MANAGERS, a=ACCEPTORS, b=BALLOTS[1:])
    def phase1b(self, now: Any, r: str, a: str, b: int) -> None:
        promised, *last = now.acceptor[r, a]
        if self.is_sent(now, "1a", r, b) and promised < b:
            now.acceptor[r, a] = (b, *last)
            self.send(now, "1b", r, b, a, *last)

    @action(r=MANAGERS, b=BALLOTS[1:], quorum=MAJORITIES)
    def phase2a(self, now: Any, r: str, b: int, quorum: tuple[str, ...]) -> None:
        reports = [m[4:] for a in quorum for m in self.sent(now, "1b", r, b, a)]
        if len(reports) == len(quorum) and not any(self.sent(now, "2a", r, b)):
            self.send(now, "2a", r, b, max(reports)[1] or "aborted")

    @action(r=MANAGERS, a=ACCEPTORS)
    def phase2b(self, now: Any, r: str, a: str) -> None:
        _, _, b, vote = now.pick(self.sent(now, "2a", r))
        if now.acceptor[r, a][0] <= b:
            now.acceptor[r, a] = (b, b, vote)
            self.send(now, "2b", r, b, a, vote)

    @action(outcome=OUTCOMES)
    def decide(self, now: Any, outcome: str) -> None:
        def is_chosen(r: str, vote: str) -> bool:
            rounds = product(BALLOTS, MAJORITIES)
            return any(all(self.is_sent(now, "2b", r, b, a, vote) for a in quorum) for b, quorum in rounds)

        if outcome == "committed" and all(is_chosen(r, "prepared") for r in MANAGERS):
            self.send(now, outcome)
        if outcome == "aborted" and any(is_chosen(r, "aborted") for r in MANAGERS):
            self.send(now, outcome)

    def promises(self) -> list[Any]:
        return [always(lambda state: not set(OUTCOMES) <= set(state.manager.values()), name="consistent")]


LAST_VOTES = ((-1, None), *product(BALLOTS, VOTES))
COMMIT_MESSAGES: tuple[tuple[Any, ...], ...] = (
    *product(OUTCOMES),
    *product(["1a"], MANAGERS, BALLOTS[1:]),
    *(("1b", r, 1, a, *last) for r, a, last in product(MANAGERS, ACCEPTORS, LAST_VOTES)),
    *product(["2a"], MANAGERS, BALLOTS, VOTES),
    *product(["2b"], MANAGERS, BALLOTS, ACCEPTORS, VOTES),
)


class PaxosCommitWithFlags(PaxosCommit):
    """The same with flags."""

    def variables(self) -> dict[str, Any]:
        return {**super().variables(), "msgs": each(COMMIT_MESSAGES, False)}

    def send(self, now: Any, *message: Any) -> None:
        now.msgs[message] = True

    def is_sent(self, now: Any, *message: Any) -> bool:
        return bool(now.msgs[message])

    def sent(self, now: Any, *prefix: Any) -> Iterator[tuple[Any, ...]]:
        return (m for m in COMMIT_MESSAGES if m[: len(prefix)] == prefix and now.msgs[m])


SERVERS, TERMS = ("s1", "s2", "s3"), (1, 2)


@frozen(order=True)
class Note:
    """A request for a vote, or a vote."""

    kind: str
    term: int
    sender: str
    to: str


NOTES = tuple(Note(*fields) for fields in product(("request", "vote"), TERMS, SERVERS, SERVERS))


class Election(Shared):
    """Raft's election, with records as messages. They are removed when they arrive or are lost."""

    def variables(self) -> dict[str, Any]:
        servers = {"term": each(SERVERS, 0), "has_voted": each(SERVERS, False), "role": each(SERVERS, "")}
        return {**servers, "net": frozenset()}

    def send(self, now: Any, notes: list[Note]) -> None:
        now.net = frozenset({*now.net, *notes})

    def take(self, now: Any, to: str) -> Any:
        note = now.pick(sorted(m for m in now.net if m.to == to))
        now.net = frozenset(m for m in now.net if m != note)
        return note

    @action(i=SERVERS)
    def stand(self, now: Any, i: str) -> None:
        if now.term[i] < TERMS[-1] and now.role[i] != "leader":
            now.term[i], now.has_voted[i], now.role[i] = now.term[i] + 1, True, "candidate"
            self.send(now, [Note("request", now.term[i], i, j) for j in SERVERS if j != i])

    @action(i=SERVERS)
    def receive(self, now: Any, i: str) -> None:
        note = self.take(now, i)
        if note.term > now.term[i]:
            now.term[i], now.has_voted[i], now.role[i] = note.term, False, ""
        if note.term == now.term[i] and note.kind == "request" and not now.has_voted[i]:
            now.has_voted[i] = True
            self.send(now, [Note("vote", note.term, i, note.sender)])
        if note.term == now.term[i] and note.kind == "vote":
            now.role[i] = "leader"

    @action(i=SERVERS)
    def lose(self, now: Any, i: str) -> None:
        self.take(now, i)

    def promises(self) -> list[Any]:
        def has_one_leader(state: Any) -> bool:
            terms = [state.term[i] for i in SERVERS if state.role[i] == "leader"]
            return len(terms) == len(set(terms))

        return [always(has_one_leader)]


class ElectionWithFlags(Election):
    """The same with flags."""

    def variables(self) -> dict[str, Any]:
        return {**super().variables(), "net": each([m for m in NOTES if m.sender != m.to], False)}

    def send(self, now: Any, notes: list[Note]) -> None:
        for note in notes:
            now.net[note] = True

    def take(self, now: Any, to: str) -> Any:
        note = now.pick(m for m in now.net if m.to == to)
        if not now.net[note]:
            now.pick(())
        now.net[note] = False
        return note


PEERS = range(4)
ECHOES = tuple(product(("echo", "ready"), PEERS))


class Broadcast(Shared):
    """An echo broadcast, with a map from each process to the set of messages that it has received."""

    def variables(self) -> dict[str, Any]:
        return {"is_done": each(PEERS, False), "inbox": Map(default=frozenset())}

    def send(self, now: Any, to: int, message: tuple[str, int]) -> None:
        now.inbox = now.inbox.put(to, now.inbox[to] | {message})

    def count(self, now: Any, p: int, kind: str) -> int:
        return len([m for m in now.inbox[p] if m[0] == kind])

    @action(p=PEERS, q=PEERS)
    def echo(self, now: Any, p: int, q: int) -> None:
        if p != q:
            self.send(now, q, ("echo", p))

    @action(p=PEERS, q=PEERS)
    def ready(self, now: Any, p: int, q: int) -> None:
        if p < q and self.count(now, p, "echo") >= 2:
            self.send(now, q, ("ready", p))

    @action(p=PEERS)
    def accept(self, now: Any, p: int) -> None:
        if self.count(now, p, "ready"):
            now.is_done[p] = True

    def promises(self) -> list[Any]:
        return [
            always(lambda state: not state.is_done[1] or self.count(state, 0, "echo") >= 2, name="echoed")
        ]


class BroadcastWithFlags(Broadcast):
    """The same with flags."""

    def variables(self) -> dict[str, Any]:
        return {**super().variables(), "inbox": each(product(PEERS, ECHOES), False)}

    def send(self, now: Any, to: int, message: tuple[str, int]) -> None:
        now.inbox[to, message] = True

    def count(self, now: Any, p: int, kind: str) -> int:
        return sum(now.inbox[p, (kind, q)] for q in PEERS)
