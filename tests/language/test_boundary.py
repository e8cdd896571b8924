"""``within_boundary`` prunes the search, and causes no violation."""

import pytest
from attrs import evolve, frozen
from testkit.marks import slow_cases
from testkit.one_search import one_search

from everyway import (
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    Shared,
    Timing,
    action,
    always,
    always_eventually,
    check,
    choice,
    climb,
    durable,
    eventually,
    leads_to,
    on,
    possible,
    recoverable,
    simulate,
)
from everyway.explorer.liveness.boundary import GOAL_UNMET, GOAL_UNREACHED

ENGINES = ["auto", "reference"]


@frozen
class Counter(Shared):
    def variables(self):
        return {"n": 0, "stuck": False}

    @action()
    def count(self, now):
        if not now.stuck:
            now.n += 1

    def within_boundary(self, state):
        return state.n <= 3

    def is_final(self, state):
        return False

    def value(self, state):
        return state.n


@frozen
class Counting(Node):
    n: int = durable(0)

    @choice
    def count(self):
        return self.become(n=self.n + 1)


@frozen
class Nodes(Protocol):
    def nodes(self):
        return {"A": Counting()}

    def within_boundary(self, world):
        return world["A"].n <= 3

    def is_final(self, world):
        return False

    def value(self, world):
        return world["A"].n


def promises(value):
    return [
        always(lambda state: value(state) >= 0, name="natural"),
        always(lambda state: value(state) < 4, name="small"),
        recoverable(lambda state: value(state) == 9, name="can reach 9"),
        eventually(lambda state: value(state) == 9, name="reaches 9"),
        possible(lambda state: value(state) == 9, name="may be 9"),
    ]


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("model", [Counter(), Nodes()], ids=["variables", "nodes"])
def test_states_outside_are_checked_but_not_expanded(model, engine):
    report = check(model, promises(model.value), engine=engine)
    statistics = report.statistics
    assert (statistics.states, statistics.pruned, statistics.transitions, statistics.ends) == (5, 1, 4, 0)
    assert {verdict.property.name: verdict.outcome.value for verdict in report.verdicts} == {
        "natural": "holds",
        "small": "violated",
        "can reach 9": "holds",
        "reaches 9": "holds",
        "may be 9": "unknown",
        "no deadlock": "holds",
    }


@pytest.mark.parametrize("engine", ENGINES)
def test_deadlocks_traps_and_loops_within_the_boundary_are_found(engine):
    class Sticking(Counter):
        @action()
        def stick(self, now):
            if now.n == 1 and not now.stuck:
                now.stuck = True

    report = one_search(Sticking(), promises(Sticking().value), engine=engine)
    for name in ("can reach 9", "reaches 9", "no deadlock"):
        assert (report[name].outcome, report[name].length) == (Outcome.VIOLATED, 2)


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("model", [Counter(), Nodes()], ids=["variables", "nodes"])
def test_random_walks_stop_at_the_boundary(model, engine):
    report = simulate(model, promises(model.value), walks=3, engine=engine)
    assert report.statistics.states == 5
    assert [one.property.name for one in report.verdicts if one.outcome is Outcome.VIOLATED] == ["small"]


def at_least(number):
    return lambda world: world["A"].n >= number


def is_one(world):
    return world["A"].n == 1


UNQUALIFIED, UNMET, UNREACHED = (
    (Outcome.HOLDS, ""),
    (Outcome.UNKNOWN, GOAL_UNMET),
    (Outcome.UNKNOWN, GOAL_UNREACHED),
)
STALLED = (Outcome.UNKNOWN, "no progress while A.n grew 16 more times")
NEVER_DUE = leads_to(at_least(8), at_least(9), name="never due")
GOALS = {
    eventually(is_one, name="met on the way"): UNQUALIFIED,
    eventually(at_least(4), name="met just outside"): UNQUALIFIED,
    recoverable(at_least(4), name="recovers just outside"): UNQUALIFIED,
    NEVER_DUE: UNQUALIFIED,
    always_eventually(is_one, name="met only once"): STALLED,
    recoverable(is_one, name="recovers only early"): STALLED,
    recoverable(lambda world: 1 / (4 - world["A"].n) == 1, name="undefined outside"): UNQUALIFIED,
    always_eventually(is_one) | eventually(at_least(9), name="either"): UNMET,
    eventually(is_one) & eventually(at_least(9), name="both"): UNQUALIFIED,
    eventually(at_least(8)) | eventually(at_least(9), name="either far outside"): UNREACHED,
    eventually(at_least(9), name="met far outside"): UNQUALIFIED,
    recoverable(at_least(9), name="recovers far outside"): UNQUALIFIED,
    leads_to(is_one, at_least(9), name="answered far outside"): UNQUALIFIED,
    ~always(at_least(0), name="natural"): STALLED,
}


class NodesWithGoals(Nodes):
    may_be_unused = (NEVER_DUE,)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "options", [{}, {"engine": "reference"}, *slow_cases({"engine": "diagrams"}, {"reduce": True})], ids=str
)
def test_a_verdict_says_whether_it_rests_on_the_boundary(options):
    report = check(NodesWithGoals(), list(GOALS), deadlock=False, **options)
    assert [(verdict.outcome, verdict.why) for verdict in report.verdicts] == list(GOALS.values())


def test_the_automatic_search_says_the_same():
    class Reliable(Counting):
        can_fail = False

    class Clock(NodesWithGoals):
        def nodes(self):
            return {"A": Reliable()}

    standings = climb(Clock(), list(GOALS), workers=1).standings[: len(GOALS)]
    assert [(standing.outcome, standing.boundary_note) for standing in standings] == list(GOALS.values())


class Tick(Message): ...


@frozen
class Source(Node):
    @choice
    def tick(self):
        return self.send("sink", Tick())


@frozen
class Sink(Node):
    n: int = durable(0)

    @on(Tick)
    def count(self):
        return self.become(n=self.n + 1)

    @choice
    def take_back(self):
        return self.become(n=self.n - 1) if self.n else None


@frozen
class Pipeline(Protocol):
    def nodes(self):
        return {"left": Source(), "sink": Sink(), "right": Source()}

    def within_boundary(self, world):
        return world["sink"].n + len(world.in_flight()) <= 3


@pytest.mark.parametrize("faults", [{}, {"crashes": 1, "restarts": 1}, {"duplicates": 1}])
def test_both_engines_prune_the_same_states(faults):
    tables, reference = (one_search(Pipeline(), [], engine=engine, **faults).statistics for engine in ENGINES)
    assert evolve(tables, seconds=0) == evolve(reference, seconds=0)
    assert tables.pruned == reference.pruned > 0


def test_a_search_with_time_bounds_is_pruned():
    report = one_search(Pipeline(), [], timing=Timing("1..2ms"))
    assert report.is_complete
    assert report.statistics.pruned > 0


@pytest.mark.parametrize("engine", ENGINES)
def test_a_boundary_must_return_a_truth_value(engine):
    class Forgetful(Counter):
        def within_boundary(self, state):
            return None

    with pytest.raises(
        ModelError, match=r"Forgetful.within_boundary returned None, but it must return True or False"
    ):
        check(Forgetful(), [], engine=engine)
