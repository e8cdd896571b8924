"""Random promises and search options for the generated systems."""

from attrs import frozen
from hypothesis import strategies as st

from everyway import Limits, always, every_step, never, possible, recoverable
from everyway.invariants import PropertyKind, no_deadlock
from testkit.generated_systems import Case, Ping, Pong

FEW = Limits(max_states=400)
"""Few cases have more states, and bugs that affect large cases also show in small ones."""


# Properties of every kind, which together read every part of a world.


def total(world) -> int:
    return sum(actor.memory + actor.disk for actor in world)


@frozen
class Question:
    """The properties to check on a case."""

    goal: int
    sees_steps: bool
    """Whether there is a step property. Without one, and without observers, sleep sets apply."""


questions = st.builds(Question, goal=st.integers(1, 5), sees_steps=st.booleans())


def properties_for(case: Case, question: Question):
    goal = question.goal
    first, last = case.protocol.names[0], case.protocol.names[-1]

    def is_goal(world):
        return total(world) == goal

    def is_steady(before, action, after):
        return before[first].memory <= after[first].memory or action.is_fault

    def hears_gladly(before, action, after):
        return not (action.node == last and after[last].memory == 1)

    def stays_apart(before, action, after):
        return before.sides == after.sides or not after.in_flight()

    properties = [
        always(lambda world: not is_goal(world), name="avoids the goal"),
        always(
            lambda world: world[last].disk == 0, name="writes nothing", when=lambda world: world.is_up(first)
        ),
        always(
            lambda world: len(world.live()) == len(world), name="all up", when=lambda world: world.start == 0
        ),
        always(
            lambda world: len(world.in_flight()) < 3,
            name="few in flight",
            when=lambda world: world[first].memory == 1,
        ),
        always(
            lambda world: world.can_reach(first, last) or not world.in_flight(),
            name="silent while apart",
            when=lambda world: world.is_partitioned,
        ),
        never(
            lambda world: any(actor.disk and world.is_up(actor) for actor in world), name="no disk is written"
        ),
        never(
            lambda world: world.is_partitioned,
            name="is whole",
            when=lambda world: world.faults_left("partitions") == 0,
        ),
        never(
            lambda world: len(world.in_flight(Ping)) > 1 and not world.in_flight(Pong), name="no pings alone"
        ),
        possible(is_goal, name="can reach the goal"),
        possible(
            lambda world: world.is_partitioned or world.faults_left("crashes") == 1, name="can be struck"
        ),
        recoverable(is_goal, name="recovers"),
        recoverable(lambda world: all(world.is_up(actor) for actor in world), name="rises again"),
        recoverable(lambda world: world[first].memory == 2, name="recovers alone", repairs=False),
        every_step(is_steady, name="steady"),
        every_step(
            hears_gladly, name="hears", when=lambda before, action, after: action.kind.value == "delivery"
        ),
        every_step(stays_apart, name="stays apart"),
        every_step(lambda before, action, after: len(after.in_flight()) < 3, name="sends few"),
        every_step(
            lambda before, action, after: before.left == after.left,
            name="no fault at the goal",
            when=lambda before, action, after: is_goal(before),
        ),
        no_deadlock(lambda world: total(world) >= goal),
    ]
    if case.protocol.is_observed:
        properties += [
            always(lambda world: world.observer("ledger").vanished < 2, name="few vanish"),
            never(
                lambda world: world.observer("ledger").writer == last,
                name="the last never writes",
                when=lambda world: world.observer("ledger").struck,
            ),
            every_step(
                lambda before, action, after: before.observer("ledger") == after.observer("ledger"),
                name="nothing to note",
                when=lambda before, action, after: not action.is_fault,
            ),
        ]
    return [prop for prop in properties if question.sees_steps or prop.kind is not PropertyKind.EVERY_STEP]
