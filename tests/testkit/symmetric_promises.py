"""Promises for the random systems of `symmetric_systems`."""

from everyway import always, every_step, never, possible, recoverable
from everyway.invariants import no_deadlock
from testkit.symmetric_systems import Hello, SymmetricCase, Word


def total(world) -> int:
    return sum(node.memory + node.disk for node in world)


def befriended(world, node) -> bool:
    return any(other.friend == node.id for other in world)


def promises(case: SymmetricCase, goal: int):
    """Properties of every kind, that read every part of a state and no name."""
    found = [
        always(lambda world: total(world) != goal, name="avoids the goal"),
        always(
            lambda world: len({node.friend for node in world}) < 3,
            name="few friends",
            when=lambda world: any(node.seen for node in world),
        ),
        never(
            lambda world: any(befriended(world, node) and not world.is_up(node) for node in world),
            name="no friend is down",
        ),
        always(
            lambda world: all(letter.message.about != letter.to for letter in world.in_flight(Word)),
            name="no flattery",
        ),
        always(lambda world: len({one.to for one in world.in_flight(Hello)}) < 2, name="one is greeted"),
        always(
            lambda world: len(world.in_flight()) < 3,
            name="few in flight",
            when=lambda world: not world.is_partitioned,
        ),
        possible(lambda world: total(world) == goal, name="the goal"),
        possible(
            lambda world: any(
                one.friend == other.id and other.friend == one.id for one in world for other in world
            ),
            name="mutual friends",
        ),
        recoverable(lambda world: total(world) == goal, name="recovers"),
        recoverable(lambda world: all(world.is_up(node) for node in world), name="rises again"),
        every_step(
            lambda before, action, after: action.node is None or after[action.node].friend != action.node,
            name="no vanity",
        ),
        every_step(
            lambda before, action, after: total(before) <= total(after),
            name="progress",
            when=lambda before, action, after: not action.is_fault,
        ),
        no_deadlock(lambda world: total(world) >= goal),
    ]
    if case.protocol.has_table:
        found += [
            always(lambda world: not world.leader or world.is_up(world.leader), name="the leader is up"),
            possible(lambda world: all(world.marks.values()), name="all are marked"),
            every_step(
                lambda before, action, after: not after.leader or before.leader in ("", after.leader),
                name="one leader",
            ),
        ]
    if case.protocol.is_observed:
        found += [
            always(
                lambda world: world.observer("chronicle").writer not in world.observer("chronicle").struck,
                name="the struck never write",
            ),
            possible(
                lambda world: any(
                    world.observer("chronicle").writer == node.friend for node in world if node.friend
                ),
                name="a friend writes",
            ),
        ]
    return found
