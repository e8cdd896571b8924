"""What a pytest user writes first works, or is refused with the remedy."""

import pytest
from attrs import frozen

from everyway import (
    Limits,
    ModelError,
    Node,
    Protocol,
    UsageError,
    always,
    check,
    choice,
    durable,
    every_step,
    never,
    simulate,
)
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import assert_holds, assert_violated

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")


@always
def all_up(world):
    for node in world:
        assert world.is_up(node), f"{node.id} is down"


def test_an_invariant_may_consist_of_asserts():
    @every_step
    def no_fault(before, action, after):
        assert not action.is_fault

    assert_holds("2pc", [all_up, no_fault], crashes=0)
    report = assert_violated("2pc", [all_up, no_fault], crashes=1, length=1)
    assert report["all up"].broken.reason == "C is down"


def forgets_to_return(world):
    assert len(world) == 3
    if world.is_partitioned:
        return False


def never_calls_its_assert(world):
    def verify():
        assert len(world) == 0


@pytest.mark.parametrize(
    "promise", [always(forgets_to_return), always(never_calls_its_assert), never(all_up.predicate)], ids=str
)
def test_none_is_an_error_in_any_other_predicate(promise):
    with pytest.raises(ModelError, match="returned None"):
        check("2pc", promise)


def test_assert_violated_ignores_goals_unless_they_are_named():
    class WithGoal(TwoPhaseCommit):
        def promises(self):
            return [all_up, *(goal for goal in super().promises() if goal.name == "commit is possible")]

    assert_violated(WithGoal(), crashes=1)
    with pytest.raises(AssertionError, match="commit is possible was expected to be violated"):
        assert_violated(WithGoal(), ["all up", "commit is possible"], crashes=1)


def test_limits_have_the_names_of_their_flags():
    report = check("2pc", all_up, limits=Limits(max_states=99), max_depth=2, max_seconds="1h", memory="64G")
    assert report.check.limits == Limits(2, 99, 3600, "64G")
    with pytest.raises(UsageError, match="random walks do not take max_depth"):
        simulate("2pc", max_depth=2)


def test_a_library_model_is_found_by_its_name():
    assert assert_holds("two-phase-commit", "agreement", crashes=1).statistics.states == 190
    with pytest.raises(UsageError, match="Did you mean 'paxos'"):
        assert_holds("paxso")


def test_a_constructor_that_assigns_is_told_to_declare_parameters():
    class Sized(Protocol):
        def __init__(self, size=2):
            self.size = size

    with pytest.raises(ModelError, match=r"Sized.__init__ assigns to self.*parameter\(2\)"):
        Sized()


@frozen
class Counter(Node):
    role: str = durable("follower")
    count = durable(0)

    @choice
    def increment(self):
        if self.count == 2_500:
            raise RuntimeError("the search went on")
        return self.become(count=self.count + 1)


class Counting(Protocol):
    def nodes(self):
        return {"counter": Counter()}


@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_failing_assertion_does_not_wait_for_the_end_of_an_infinite_search(monkeypatch, engine):
    monkeypatch.setattr("everyway.testing._MAX_STATES_WITH_VIOLATION", 500)

    def is_natural(world):
        return world["counter"].count >= 0

    def large(world):
        return world["counter"].count >= 3

    with pytest.raises(AssertionError, match="never large violated in 3 steps") as failure:
        assert_holds(Counting(), [always(is_natural), never(large)], engine=engine)
    assert str(failure.value.trace.states[-1]["counter"]) == "count 3"


def test_a_passing_assertion_about_a_goal_still_visits_every_state():
    assert assert_holds("2pc", "commit is possible", crashes=1).statistics.states == 190


def test_a_node_that_is_read_as_an_attribute_gets_the_right_spelling():
    with pytest.raises(ModelError, match=r"write world\['counter'\] for the node"):
        check(Counting(), always(lambda world: world.counter.count < 3))


class Announcer(Node):
    @choice
    def announce(self):
        return self.stay().broadcast("hello")


def test_a_broadcast_gets_its_remedy():
    class Single(Protocol):
        def nodes(self):
            return {"node": Announcer()}

    with pytest.raises(ModelError, match=r"give send\(\) several ids"):
        check(Single(), all_up)
