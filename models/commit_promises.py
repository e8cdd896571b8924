"""The promises that two-phase and three-phase commit share."""

from attrs import evolve

from everyway.invariants import Broken, Property, always_eventually, atomic_commit, broken
from everyway.language import World

decision_stability = evolve(
    atomic_commit.decision_is_durable,
    name="decision stability",
    promise="A participant that has decided never changes its decision.",
)
"""Unlike ``atomic_commit.decision_stability``, this ignores the coordinator, and a participant may not forget."""

no_decision_is_reversed = evolve(atomic_commit.decision_stability, name="no decision is reversed")
"""Stability for all nodes, including the coordinator."""

promises: tuple[Property, ...] = tuple(
    decision_stability if promise is atomic_commit.decision_stability else promise
    for promise in atomic_commit.promises
)


def yes_voters_have_decided(world: World) -> bool | Broken:
    """Every live participant that has voted yes knows the decision."""
    for node in atomic_commit.participants(world):
        if world.is_up(node) and node.vote is atomic_commit.Vote.YES and not node.decision:
            return broken(f"{node.id} waits", node)
    return True


def decided_in_time(participants: int) -> Property:
    """Return the promise that a yes voter decides in time. The deadline is 2 s per participant, plus 1 s."""
    deadline = f"{2 * participants + 1}s"
    return always_eventually(yes_voters_have_decided, within=deadline, name="decided in time")
