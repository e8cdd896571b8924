"""Seeded random systems of nodes with timers, retries and polls. Each node records what has ended its phases."""

from typing import NamedTuple

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, on, timeout


class Note(Message): ...


class Reply(Message): ...


class Query(Message):
    """Ends no phase, and is no sign of life."""


class Timer(NamedTuple):
    awaits: str
    """Names of nodes, one letter each. The node's own name stands for ``awaiting="id"``."""
    to: str
    is_retry: bool


class Phase(NamedTuple):
    first: Timer | None = None
    second: Timer | None = None
    polls: str = ""
    """The node that a choice polls."""
    may_leave: bool = False
    """Whether that choice may end the phase instead."""
    ends_on: str = ""
    """The senders whose note ends the phase."""
    alive_on: str = ""
    """The senders whose note is a sign of life."""
    replies_to: str = ""
    """The senders whose note gets a mere reply."""
    requests: tuple[Message, ...] = (Note(),)
    """The alternatives with which the choice polls."""


@frozen
class Actor(Node):
    phases: tuple[Phase, ...]
    history: str = durable("")
    """What ended each phase: "1" or "2" for a timer, "c" for the choice, or the name of a sender."""

    @property
    def phase(self):
        return self.phases[len(self.history)] if len(self.history) < len(self.phases) else Phase()

    def end(self, cause):
        return self.become(history=self.history + cause)

    def expire(self, timer, cause):
        if timer:
            step = self.stay() if timer.is_retry else self.end(cause)
            return step.send(tuple(timer.to), Note())

    @timeout(awaiting=lambda self: self.phase.first and tuple(self.phase.first.awaits))
    def first(self):
        return self.expire(self.phase.first, "1")

    @timeout(awaiting=lambda self: self.phase.second and tuple(self.phase.second.awaits))
    def second(self):
        return self.expire(self.phase.second, "2")

    @choice
    def poll(self):
        if self.phase.polls:
            polls = [self.send(self.phase.polls, request) for request in self.phase.requests]
            return [*polls, self.end("c")] if self.phase.may_leave else polls

    @on(Note)
    def hear(self, _, sender):
        if sender in self.phase.ends_on:
            return self.end(sender)
        if sender in self.phase.alive_on:
            return self.stay()
        if sender in self.phase.replies_to:
            return self.send(sender, Reply())

    @on(Reply, Query)
    def ignore(self):
        return None


@frozen
class Actors(Protocol):
    design: tuple[tuple[str, tuple[Phase, ...]], ...]
    merges_copies = True

    def nodes(self):
        return {name: Actor(phases) for name, phases in self.design}


def draw_timer(rng, name, others):
    is_retry = rng.random() < 0.35
    awaits = rng.choices(["", name, rng.choice(others), "".join(others)], [2, 2, 5, 1])[0]
    to = rng.choice(others)
    return Timer(awaits, to if is_retry or rng.random() < 0.7 else "", is_retry)


def draw_phase(rng, name, others):
    polled = rng.choice(others)
    polls = polled if rng.random() < 0.12 else ""
    reactions = {other: rng.choices(["end", "stay", "reply", "ignore"], [5, 2, 2, 1])[0] for other in others}
    return Phase(
        draw_timer(rng, name, others) if rng.random() < 0.85 else None,
        draw_timer(rng, name, others) if rng.random() < 0.15 else None,
        polls,
        bool(polls) and rng.random() < 0.4,
        *(
            "".join(other for other in others if reactions[other] == kind)
            for kind in ("end", "stay", "reply")
        ),
    )


def draw_design(rng, names):
    """Return the phases of some nodes, by name."""
    design = {}
    for name in names:
        others = [other for other in names if other != name]
        design[name] = tuple(draw_phase(rng, name, others) for _ in range(rng.choice([1, 1, 2])))
    return design


def with_phases(design, edit, name=None):
    """Return a design in which all phases are edited, or those of one node."""
    return {
        own: tuple(map(edit, phases)) if name in (None, own) else phases for own, phases in design.items()
    }


def with_timers(design, edit, name=None):
    """Return a design in which all timers are edited, or those of one node."""

    def edit_phase(phase):
        return phase._replace(
            first=phase.first and edit(phase.first), second=phase.second and edit(phase.second)
        )

    return with_phases(design, edit_phase, name)
