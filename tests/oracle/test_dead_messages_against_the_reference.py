"""Removing dead messages changes no verdict on random protocols, and its counterexamples are real runs."""

from attrs import evolve
from generated_systems import Ping, cases
from hypothesis import event
from hypothesis import strategies as st
from random_cases import tried

from everyway import Limits, Network, Outcome, always, every_step, never, possible, recoverable
from everyway.counterexamples.replay import replayed
from everyway.explorer import Exploration
from everyway.explorer.dead_messages.search import DeadMessageSearch
from everyway.invariants import no_deadlock


def total(world):
    return sum(actor.memory + actor.disk for actor in world)


def properties(goal, extras):
    optional = {
        "deadlock": no_deadlock(lambda world: total(world) >= goal),
        "steps": every_step(
            lambda before, action, after: bool(action.handler) or total(after) < goal, name="steps"
        ),
        "pings": never(lambda world: len(world.in_flight(Ping)) > 1, name="pings"),
        "messages": possible(lambda world: len(world.in_flight()) > goal, name="messages"),
        "budget": possible(
            lambda world: total(world) == goal and not world.faults_left("losses"), name="budget"
        ),
    }
    return [
        always(lambda world: total(world) != goal, name="avoids"),
        possible(lambda world: total(world) > goal, name="exceeds"),
        recoverable(lambda world: total(world) >= goal, name="reaches"),
        recoverable(lambda world: total(world) >= goal, name="reaches without repairs", repairs=False),
        *(optional[name] for name in sorted(extras)),
    ]


def without_network(worlds):
    return {evolve(world, mailboxes=(), left=()) for world in worlds}


EXTRAS = st.sets(st.sampled_from(["deadlock"] * 4 + ["steps", "pings", "messages", "budget"]), max_size=2)
UNORDERED = st.sampled_from([Network.BAG, Network.BAG, Network.SET])


@tried(6, 50, case=cases(network=UNORDERED), goal=st.integers(1, 5), extras=EXTRAS)
def test_the_reduced_search_has_the_same_verdicts_and_node_states(case, goal, extras):
    asked = properties(goal, extras)
    reference = Exploration(case.system(), asked, limits=Limits(max_states=300)).run()
    if not reference.is_complete:
        return
    reduced = DeadMessageSearch(case.system(), asked).run()
    event(f"reduced: {reduced.store.count < len(reference.states)}, repeated: {reduced.discarded.states > 0}")
    assert reduced.is_complete
    assert without_network(map(reduced.world, range(reduced.store.count))) == without_network(
        reference.states
    )
    for expected, verdict in zip(reference.verdicts(), reduced.verdicts(), strict=True):
        assert (verdict.property.name, verdict.outcome) == (expected.property.name, expected.outcome)
        assert without_network(verdict.trapped) == without_network(expected.trapped)
        if verdict.path is not None:
            run = [(visit.action, visit.state) for visit in verdict.path]
            replayed(case.system(), verdict.property, run, is_violation=verdict.outcome is Outcome.VIOLATED)
            assert verdict.length == expected.length or not verdict.is_shortest


@tried(3, 15, case=cases(network=UNORDERED), goal=st.integers(1, 5), most=st.integers(2, 30))
def test_a_reduced_search_that_is_stopped_early_reports_only_real_violations(case, goal, most):
    asked = properties(goal, {"deadlock"})
    reference = Exploration(case.system(), asked, limits=Limits(max_states=300)).run()
    if not reference.is_complete:
        return
    reduced = DeadMessageSearch(case.system(), asked, limits=Limits(max_states=most)).run()
    for expected, verdict in zip(reference.verdicts(), reduced.verdicts(), strict=True):
        assert verdict.outcome in (expected.outcome, Outcome.UNKNOWN)
