"""The novelty search finds deep violations, reproducibly, and only within the protocol's assumptions."""

import pytest
from attrs import evolve, frozen

from everyway import Faults, Message, ModelError, Node, Protocol, System, always, choice, durable, on
from everyway.explorer.automatic.frontier.space.axes import axes_of
from everyway.explorer.automatic.frontier.space.configurations import ConfigurationSpace
from everyway.explorer.automatic.frontier.space.novelty_bounds import Bounds, choose_bounds
from everyway.explorer.automatic.frontier.space.novelty_schedule import FIRST_WORK, STRATEGIES, Schedule
from everyway.explorer.automatic.novelty.search import NoveltySearch
from everyway.explorer.automatic.novelty.strategy import Strategy
from everyway.explorer.engines.tables.search import TableSearch
from everyway.models.alternating_bit import AlternatingBit
from everyway.models.job_table import JobTable, ReadThenWrite
from everyway.models.paxos import AdoptLowest, Paxos
from everyway.models.raft import CountingServer, Raft
from everyway.models.tcc import Expiring, Tcc
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit


class Figure8(Raft):
    server_class = CountingServer


def search(system, strategy=STRATEGIES[0], **options):
    return NoveltySearch(system, list(system.protocol.promises()), strategy, **options)


@pytest.mark.slow
def test_figure_8_is_found_without_narrowing_parameters():
    system = System(Figure8(terms=4))
    sample = search(system).advance(4).sample
    prop = next(one for one in system.protocol.promises() if one.name == sample.property_name)
    assert prop.name == "leader completeness"
    assert prop.judge(sample.replay(system.again(), prop)[-1].state) is not None


@pytest.mark.slow
def test_the_result_depends_neither_on_slices_nor_on_shared_tables():
    system = System(AdoptLowest(proposers=3, learners=0))
    whole = search(system, seed=1).advance(5)
    other = search(system.again(), seed=2).advance(5)
    sliced = search(other.worker.tables.system, seed=1, known=other.worker)
    while sliced.sample is None and not sliced.is_exhausted:
        sliced.advance(0.01)
    assert whole.sample is not None
    assert (sliced.sample, sliced.expanded, sliced.work) == (whole.sample, whole.expanded, whole.work)


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_without_skipping_it_visits_every_state(network):
    system = System(TwoPhaseCommit(participants=1), Faults(crashes=1, partitions=1), network=network)
    found = search(system, Strategy()).advance(100)
    assert (found.sample, found.is_exhausted) == (None, True)
    assert found.expanded == TableSearch(system.again()).run().store.count


@pytest.mark.parametrize("model", [ThreePhaseCommit(), Paxos()])
def test_every_choice_of_bounds_is_within_the_assumptions(model):
    system = System(model)
    axes, names = axes_of(system), [prop.name for prop in model.promises()]
    space, shares = ConfigurationSpace(model, axes, system.faults), choose_bounds(system, axes, names)
    assert len(shares) > 5
    for bounds in shares:
        evolve(model, **space.subject(bounds.levels)[0])
        assert all(space.is_within_assumptions(name, bounds.levels) for name in bounds.properties)


def test_late_timeouts_get_false_alarms_with_the_raised_parameters():
    system = System(AlternatingBit())
    axes = axes_of(system)
    tried = [
        {
            axis.name: axis.value(level)
            for axis, level in zip(axes, bounds.levels, strict=True)
            if level != axis.usual
        }
        for bounds in choose_bounds(system, axes, ["any"])
    ]
    assert {"items": 5, "premature": 3} in tried


def test_an_attempt_that_runs_out_of_states_counts_only_with_the_work_that_it_did():
    small, large = Bounds((0,), frozenset()), Bounds((1,), frozenset())
    schedule = Schedule({small: 2, large: 1})
    first = schedule.next()
    schedule.record_exhausted(first, STRATEGIES[0], FIRST_WORK / 100)
    second, third = schedule.next(), schedule.next()
    assert [(one.bounds, one.strategy) for one in (first, second, third)] == [
        (small, STRATEGIES[0]),
        (small, STRATEGIES[1]),
        (large, STRATEGIES[0]),
    ]


@pytest.mark.parametrize("strategy", [STRATEGIES[0], Strategy()])
@pytest.mark.parametrize(
    ("wrong", "correct"),
    [
        (ReadThenWrite(), JobTable()),
        (System(Expiring()), System(Tcc())),
    ],
    ids=["shared variables", "calls"],
)
def test_it_searches_other_styles_of_models(wrong, correct, strategy):
    def run(system):
        return NoveltySearch(system, list(getattr(system, "protocol", system).promises()), strategy).advance(
            50
        )

    found = run(wrong)
    prop = next(one for one in found.properties if one.name == found.sample.property_name)
    assert prop.judge(found.sample.replay(wrong, prop)[-1].state) is not None
    complete = run(correct)
    assert (complete.sample, complete.is_exhausted) == (None, True)
    assert complete.expanded == TableSearch(correct).run().store.count


class Hello(Message): ...


@frozen
class Greeter(Node):
    """Greets B once, and then counts to 2."""

    count: int = durable(0)

    @choice
    def act(self):
        if self.count < 3:
            step = self.become(count=self.count + 1)
            return step if self.count else step.send("B", Hello())


class Deaf(Node):
    @on(Hello)
    def ignore(self):
        return None


class Greeting(Protocol):
    network = "set"

    def nodes(self):
        return {"A": Greeter(), "B": Deaf()}


@pytest.mark.parametrize(
    "predicate",
    [
        lambda world: not world["A"].count or bool([*world.in_flight(Hello)]),
        lambda world: not world["A"].count or min(world.in_flight(Hello)).to == "B",
    ],
    ids=["false", "raises"],
)
def test_a_dropped_message_causes_no_false_alarm(predicate):
    found = NoveltySearch(System(Greeting()), [always(predicate, name="sent")], STRATEGIES[0]).advance(1)
    assert (found.sample, found.is_exhausted, found.effective_strategy) == (
        None,
        True,
        Strategy(drops_ignored=True),
    )


class Failing(Greeter):
    def act(self):
        assert self.count < 3, "too far"
        return super().act()


def test_an_error_of_a_handler_is_reported_although_messages_were_dropped():
    class FailingGreeting(Greeting):
        def nodes(self):
            return {"A": Failing(), "B": Deaf()}

    with pytest.raises(ModelError, match=r"(?s)too far.*It occurs in the step after this schedule:.*3\. A"):
        NoveltySearch(System(FailingGreeting()), [], STRATEGIES[0]).advance(1)


@frozen
class Arbitrary(Node):
    picked: str = durable("")

    @choice
    def pick(self):
        return self.become(picked=next(iter({"x", "y"})))


def test_a_violation_that_depends_on_the_order_of_a_set_is_an_error():
    class Picking(Protocol):
        def nodes(self):
            return {"A": Arbitrary()}

    system, prop = System(Picking()), always(lambda world: not world["A"].picked, name="nothing picked")
    sample = NoveltySearch(system, [prop]).advance(1).sample
    with pytest.raises(ModelError, match="returned something else for the same arguments"):
        sample.replay(system, prop)
