"""Random walks are the same on every engine, and the violations that they find are real."""

import numpy as np
import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.plain_systems import Counting, Graph, Move, fault

from everyway import (
    Faults,
    ModelError,
    Node,
    Outcome,
    Protocol,
    System,
    UsageError,
    always,
    always_eventually,
    choice,
    eventually,
    eventually_always,
    every_step,
    leads_to,
    never,
    possible,
    recoverable,
    until,
    volatile,
)
from everyway.api.simulate import simulate
from everyway.explorer.check import promised
from everyway.explorer.engines.simulation import table_walks as table_walks
from everyway.explorer.engines.simulation import walks as walks_module
from everyway.explorer.engines.simulation.engine import walk
from everyway.explorer.engines.simulation.rng import (
    KINDS,
    choose_step,
    choose_steps,
    key_stream,
    random_index,
    random_indices,
)
from everyway.invariants.machinery.refinement import implements
from everyway.models.gray_lamport import TwoPhase
from everyway.models.ring_election import RingElection
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit

ENGINES = ["reference", "auto"]
WHATEVER_HAPPENS = Faults(losses=1, duplicates=1, crashes=1, restarts=1)
SYSTEMS = {
    "no faults": lambda: System(ThreePhaseCommit()),
    "early timeouts": lambda: System(ThreePhaseCommit(), Faults(crashes=1), timeouts="early"),
    "every fault": lambda: System(TwoPhaseCommit(), WHATEVER_HAPPENS),
    "partitions": lambda: System(TwoPhaseCommit(), Faults(partitions=1), network="fifo"),
    "a set": lambda: System(TwoPhaseCommit(), Faults(crashes=1), network="set"),
    "step properties": lambda: System(
        TwoPhaseCommit.variants()["participant-log-lost"](), Faults(crashes=1, restarts=1)
    ),
    "promises over time": lambda: System(RingElection(), Faults(crashes=1, restarts=1)),
}


def seen(walked):
    """Return the results of a simulation as comparable values."""
    text = [(v.property.name, v.outcome, v.path, v.broken, v.why) for v in walked.verdicts()]
    return (
        walked.statistics,
        text,
        walked.taken,
        walked.begun,
        walked.done,
        walked.distinct,
        walked.stopped_by,
    )


def walked(system, *, engine="reference", walks=100, steps=40, seed=7, **options):
    ran = walk(
        system,
        promised(system),
        engine=engine,
        walks=walks,
        steps=steps,
        seed=seed,
        fault_rate=0.1,
        **options,
    )
    ran.statistics.seconds = 0.0
    return ran


# Random numbers.


def test_the_numbers_are_those_of_the_published_generator():
    assert random_index(0, 0, 1 << 16) == 0xE220A8397B1DCDAF >> 48
    assert random_index(0, 1, 1 << 16) == 0x6E789E6AA1B965F4 >> 48


def test_vectorised_draws_match_scalar_ones():
    walks, at, counts = key_stream(3)(500), np.arange(500), np.arange(1, 501)
    one_by_one = [
        random_index(int(key), int(n), int(count)) for key, n, count in zip(walks, at, counts, strict=True)
    ]
    assert random_indices(walks, at, counts).tolist() == one_by_one


def test_a_seed_gives_the_same_keys_on_every_machine():
    assert key_stream(0)(2).tolist() == [11749869230777074271, 4976686463289251617]
    together, stream = key_stream(0)(5).tolist(), key_stream(0)
    assert [*stream(2).tolist(), *stream(3).tolist()] == together


def test_vectorised_step_choices_match_scalar_ones():
    dice = np.random.default_rng(5)
    sizes = dice.integers(1, 9, 400)
    kinds = np.where(dice.random(sizes.sum()) < 0.5, 0, dice.integers(1, KINDS, sizes.sum()))
    ends = np.cumsum(sizes)
    begins = ends - sizes
    kinds[begins] = 0  # there is always a step that is no fault
    walks, steps = key_stream(3)(400), np.arange(1, 401)
    for rate in (0.0, 0.1, 0.7, 1.0):
        together = choose_steps(walks, steps, kinds, begins, ends, rate) - begins
        one_by_one = [
            choose_step(int(key), int(step), kinds[begin:end].tolist(), rate)
            for key, step, begin, end in zip(walks, steps, begins, ends, strict=True)
        ]
        assert together.tolist() == one_by_one


def test_faults_occur_at_their_rate_and_kinds_are_equally_likely():
    kinds = [0, 0, *[1] * 50, 2]
    drawn = np.bincount([kinds[choose_step(int(key), 1, kinds, 0.1)] for key in key_stream(0)(20_000)])
    assert abs(drawn - [18_000, 1_000, 1_000]).max() < 120


def test_rate_zero_takes_no_faults_and_rate_one_always_does():
    assert simulate(TwoPhaseCommit(), faults=Faults(crashes=1), walks=50, fault_rate=0).statistics.spent == {}
    report = simulate(TwoPhaseCommit(), faults=Faults(crashes=1), walks=50, fault_rate=1)
    assert report.statistics.spent["crashes"] == report.distinct - 1  # it strikes in the first step


def test_faults_do_not_crowd_out_protocol_steps():
    report = simulate(TwoPhaseCommit(), faults=Faults(crashes=1), walks=500)
    assert report["commit is possible"].outcome is Outcome.HOLDS


def test_every_choice_is_equally_likely():
    counts = np.bincount(
        random_indices(key_stream(0)(60_000), np.zeros(60_000), np.full(60_000, 6)), minlength=6
    )
    assert abs(counts - 10_000).max() < 300


# The same with every engine.


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize("name", SYSTEMS)
def test_tables_walk_as_the_plain_semantics_do(name):
    expected = seen(walked(SYSTEMS[name]()))
    assert seen(walked(SYSTEMS[name](), engine="auto")) == expected


@pytest.mark.slow
def test_engines_agree_when_tables_grow_and_walks_run_in_batches(monkeypatch):
    monkeypatch.setattr(table_walks, "MAX_WIDTH", 70)
    one, other = (
        walked(System(TwoPhase(4), Faults(crashes=1)), engine=engine, walks=140) for engine in ENGINES
    )
    assert seen(one) == seen(other)


def test_the_same_seed_gives_the_same_results():
    report = simulate(ThreePhaseCommit(), timeouts="early", walks=1000)
    assert (report.steps_taken, report.distinct, report.statistics.ends) == (8807, 869, 1000)
    assert [verdict.length for verdict in report.verdicts] == [8, None, None, None, 10, None]


@pytest.mark.slow
def test_more_walks_include_the_earlier_ones():
    few = walked(SYSTEMS["early timeouts"](), walks=40)
    many = walked(SYSTEMS["early timeouts"](), walks=60)
    longer = walked(SYSTEMS["early timeouts"](), walks=40, steps=400)
    for prop, sighting in few.found.items():
        assert many.found[prop] <= sighting
    assert longer.found == few.found


# What is found.


def test_3pc_with_early_timeouts_is_inconsistent():
    report = simulate(ThreePhaseCommit(), timeouts="early", walks=1000)
    verdict = report["agreement"]
    assert (report.outcome, verdict.outcome, verdict.is_shortest) == (
        Outcome.VIOLATED,
        Outcome.VIOLATED,
        False,
    )
    system = System(ThreePhaseCommit(), timeouts="early")
    assert verdict.path[0].state in list(system.initial())
    for before, after in zip(verdict.path, verdict.path[1:], strict=False):
        assert (after.action, after.state) in list(system.steps(before.state))
    assert verdict.property.judge(verdict.path[-1].state) == verdict.broken
    assert all(verdict.property.judge(visit.state) is None for visit in verdict.path[:-1])
    assert report.trace(verdict).headline == "Agreement violated"


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("variant", "broken"),
    [
        ("abort-after-yes", {"agreement": 6}),
        ("commit-after-yes", {"agreement": 4, "commit validity": 3}),
        ("commit-on-majority", {"agreement": 6, "commit validity": 5}),
        ("coordinator-log-lost", {"agreement": 7}),
        ("participant-log-lost", {"agreement": 10, "decision stability": 3}),
        ("presumed-abort", {}),
    ],
)
def test_bugs_in_variants_of_2pc_are_found(variant, broken):
    protocol = TwoPhaseCommit.variants()[variant]()
    safety = [promise for promise in protocol.promises() if promise.name != "non-blocking"]
    report = simulate(protocol, safety, faults=Faults(crashes=1, restarts=1), walks=1000)
    violated = [verdict for verdict in report.verdicts if verdict.outcome is Outcome.VIOLATED]
    assert {verdict.property.name: verdict.length for verdict in violated} == broken
    for verdict in violated:
        assert report.trace(verdict).is_violation


@pytest.mark.slow
def test_nothing_is_found_that_a_check_does_not_find():
    shortest = one_search(ThreePhaseCommit(), timeouts="early")
    report = simulate(ThreePhaseCommit(), timeouts="early", walks=3000)
    for verdict in report.verdicts:
        if verdict.path is not None:
            assert verdict.length >= shortest[verdict.property.name].length
            assert verdict.outcome is shortest[verdict.property.name].outcome


def test_witnesses_are_found_but_no_invariant_holds():
    report = simulate(TwoPhaseCommit(), walks=100)
    outcomes = {verdict.property.name: (verdict.outcome, verdict.why) for verdict in report.verdicts}
    not_violated = (Outcome.UNKNOWN, "not violated in 100 random walks of at most 200 steps")
    assert outcomes == {
        "agreement": not_violated,
        "commit validity": not_violated,
        "decision stability": not_violated,
        "non-blocking": (
            Outcome.UNKNOWN,
            "not violated by any of 100 random walks of at most 200 steps that terminated; "
            "`everyway check` can decide it",
        ),
        "commit is possible": (Outcome.HOLDS, ""),
    }
    assert report.outcome is Outcome.UNKNOWN
    assert (
        simulate(TwoPhaseCommit(), report["commit is possible"].property, walks=100).outcome
        is Outcome.UNKNOWN
    )


def test_an_unseen_possible_promise_is_unknown():
    rare = possible(lambda state: state == 99, name="rare")
    (verdict,) = simulate(Graph({0: [1]}), rare, walks=1, steps=1).verdicts
    assert (verdict.outcome, verdict.why) == (Outcome.UNKNOWN, "not seen in 1 random walk of at most 1 step")


def test_of_the_walks_that_break_a_promise_the_first_of_the_shortest_is_kept():
    ring = Graph({0: [0, 1, 2], 1: [3], 2: [4], 3: [4], 4: [5]})
    (verdict,) = simulate(ring, never(lambda state: state == 4, name="four"), walks=50).verdicts
    assert [visit.state for visit in verdict.path] == [0, 2, 4]


def test_a_violating_step_is_found_even_if_the_walk_takes_another():
    graph = Graph({0: [(Move(f"{n}"), n) for n in range(1, 1000)]})
    calm = every_step(lambda before, action, after: action.name != "500", name="calm")
    report = simulate(graph, calm, walks=1)
    assert [str(visit.action) for visit in report["calm"].path] == ["None", "500"]
    assert report.statistics.states == 2


def test_a_deadlock_is_where_nothing_but_faults_can_happen():
    graph = Graph({0: [1, 2], 1: [(fault(), 3)], 2: [2], 3: []}, final={1})
    report = simulate(graph, walks=20)
    (verdict,) = report.verdicts
    assert [visit.state for visit in verdict.path] == [0, 2]
    assert (report.statistics.ends, report.statistics.states) == (20, 3)
    assert simulate(graph, [], deadlock=False, walks=5).verdicts == ()


@frozen
class Clock(Node):
    time: int = volatile(0)

    @choice
    def tick(self):
        return self.become(time=self.time + 1) if self.time < 9 else None


@frozen
class Clocks(Protocol):
    def nodes(self):
        return {"A": Clock(), "B": Clock()}

    def is_final(self, world):
        return world["A"].time < 9

    def promises(self):
        return [
            always(lambda world: world["B"].time < 8, name="not late", when=lambda world: world["A"].time > 4)
        ]


@pytest.mark.parametrize("engine", ENGINES)
def test_deadlocks_and_premises_on_tables(engine):
    report = simulate(Clocks(), walks=200, engine=engine)
    assert [(verdict.property.name, verdict.length) for verdict in report.verdicts] == [
        ("not late", 13),
        ("no deadlock", 18),
    ]
    assert report.statistics.premises["not late"] == 1855
    assert (report.statistics.ends, report.distinct, report.steps_taken) == (200, 100, 3600)


def test_walks_begin_at_every_start():
    graph = Graph({n: [] for n in range(5)}, starts=range(5))
    assert simulate(graph, [], walks=100).statistics.states == 5


def test_what_never_happened_is_reported():
    findings = simulate(TwoPhaseCommit(), faults=Faults(losses=1), timeouts="never", walks=1).findings
    assert "no timeout ever fired" not in str(findings)
    # The model lists its timeout in ``may_be_unused``.
    assert {one.code for one in simulate(TwoPhaseCommit(), walks=50).findings} == {"message-never-sent"}


@pytest.mark.parametrize("engine", ENGINES)
def test_a_premise_that_no_walk_made_true_is_reported(engine):
    vain = recoverable(lambda world: False, name="vain", when=lambda world: world["A"].time > 9)
    findings = simulate(Clocks(), vain, walks=5, engine=engine).findings
    assert [finding.code for finding in findings] == ["premise-never-true"]


# Limits.


def test_no_walk_is_longer_than_was_asked():
    report = simulate(Counting(), [], walks=10, steps=25)
    assert (report.statistics.depth, report.statistics.cut, report.statistics.ends) == (25, 10, 0)
    assert (report.steps_taken, report.distinct) == (250, 26)
    assert (report.is_complete, report.stopped_by) == (False, "walks")
    assert report.stopped == "10 random walks of at most 25 steps, seed 0"


@pytest.mark.slow
def test_distinct_states_are_counted_only_up_to_a_limit(monkeypatch):
    monkeypatch.setattr(walks_module, "MAX_DISTINCT_STATES", 100)
    monkeypatch.setattr(table_walks, "MAX_DISTINCT_STATES", 100)
    assert simulate(ThreePhaseCommit(), timeouts="early", walks=500).distinct is None
    assert simulate(Counting(), [], walks=1, steps=150).distinct is None


@pytest.mark.parametrize("engine", ENGINES)
def test_a_zero_time_limit_gives_unknown_verdicts(engine):
    report = simulate(TwoPhaseCommit(), max_seconds=0, engine=engine)
    assert report.stopped_by == "max_seconds"
    assert report.walks == 0
    assert report.stopped.startswith("stopped after 0 s, at 0 random walks of at most 200 steps and ")


@pytest.mark.parametrize("engine", ENGINES)
def test_ctrl_c_keeps_partial_results(engine):
    def press(statistics, left):
        assert left <= 100_000
        if statistics.transitions:
            raise KeyboardInterrupt

    report = simulate(ThreePhaseCommit(), timeouts="early", walks=100_000, on_progress=press, engine=engine)
    assert report.stopped_by == "interrupt"
    assert 0 < report.steps_taken < 900_000
    assert "unfinished" in report.stopped


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"walks": 0}, "walks must be a whole number, 1 or more, not 0"),
        ({"walks": 2.5}, "walks must be a whole number"),
        ({"steps": 0}, "steps must be a whole number, 1 or more, not 0"),
        ({"seed": -1}, "seed must be a whole number, 0 or more, not -1"),
        ({"max_seconds": -1}, "max_seconds must be 0 or more"),
        ({"fault_rate": 1.5}, "fault_rate must be a number from 0 to 1, not 1.5"),
        ({"engine": "table"}, "unknown engine 'table'"),
        ({"deadlock": True}, "is_final"),
    ],
)
def test_invalid_options_are_refused(options, words):
    with pytest.raises(UsageError, match=words):
        simulate(TwoPhaseCommit(), **options)


def test_unhashable_states_are_refused():
    with pytest.raises(ModelError, match="cannot be compared and stored"):
        simulate(Graph({}, starts=[[]]))


# Whole runs.


def is_at(*states):
    def there(state):
        return state in states

    return there


BROKEN_BY_RESTING_IN_3 = {
    "eventually": eventually(is_at(9), name="promise"),
    "always eventually": always_eventually(is_at(1), name="promise"),
    "eventually always": eventually_always(is_at(1, 2), name="promise"),
    "leads to": leads_to(is_at(2), is_at(1), name="promise"),
    "until": until(is_at(0, 1, 2), is_at(9), name="promise"),
    "nested": leads_to(is_at(1), eventually_always(is_at(2)), name="promise"),
    "combined": eventually(is_at(3), name="one") & eventually(is_at(9), name="other"),
    "recoverable": recoverable(is_at(9), name="promise"),
    "recoverable under a premise": recoverable(is_at(9), name="promise", when=is_at(3)),
}
KEPT_BY_RESTING_IN_3 = {
    "eventually": eventually(is_at(1), name="promise"),
    "always eventually": always_eventually(is_at(3), name="promise"),
    "eventually always": eventually_always(is_at(3), name="promise"),
    "leads to": leads_to(is_at(1), is_at(2), name="promise"),
    "until": until(is_at(0, 1), is_at(2), name="promise"),
    "recoverable": recoverable(is_at(3), name="promise"),
    "recoverable under a premise": recoverable(is_at(9), name="promise", when=is_at(1)),
}


@pytest.mark.parametrize("name", BROKEN_BY_RESTING_IN_3)
def test_a_terminated_walk_is_a_complete_run(name):
    report = simulate(Graph({0: [1], 1: [2], 2: [3], 3: [3]}), BROKEN_BY_RESTING_IN_3[name], walks=1)
    (verdict,) = report.verdicts
    path = [0] if name == "recoverable" else [0, 1, 2, 3]  # shrunk: the initial state is a trap already
    assert (verdict.outcome, [visit.state for visit in verdict.path]) == (Outcome.VIOLATED, path)
    assert report.trace(verdict).is_violation
    assert report.findings == ()


@pytest.mark.parametrize("name", KEPT_BY_RESTING_IN_3)
def test_a_complete_run_does_not_show_that_a_promise_holds(name):
    report = simulate(Graph({0: [1], 1: [2], 2: [3], 3: [3]}), KEPT_BY_RESTING_IN_3[name], walks=1)
    (verdict,) = report.verdicts
    assert (verdict.outcome, verdict.path) == (Outcome.UNKNOWN, None)
    assert report.findings == ()


def test_a_truncated_walk_is_not_a_complete_run():
    (verdict,) = simulate(Graph({0: [1], 1: [0]}), eventually(is_at(9), name="promise"), walks=3).verdicts
    assert verdict.outcome is Outcome.UNKNOWN


@pytest.mark.parametrize("engine", ENGINES)
def test_whole_runs_on_tables(engine):
    late = eventually(lambda world: world["A"].time > 9, name="late")
    ahead = leads_to(lambda world: world["A"].time > 4, lambda world: world["B"].time > 9, name="ahead")
    back = recoverable(lambda world: not world["A"].time, name="back", when=lambda world: world["B"].time > 4)
    report = simulate(Clocks(), [late, ahead, back], deadlock=False, walks=20, engine=engine)
    assert [(verdict.outcome, verdict.length, verdict.loop) for verdict in report.verdicts] == [
        (Outcome.VIOLATED, 18, 18),
        (Outcome.VIOLATED, 18, 18),
        (Outcome.VIOLATED, 6, None),  # shrunk to one step of A and five of B
    ]
    assert dict(report.statistics.premises) == {"ahead": 196, "back": 177}


@pytest.mark.slow
@pytest.mark.parametrize("engine", ENGINES)
def test_a_crashed_node_may_stay_down(engine):
    """A restart would still be possible, but need not come."""
    report = simulate(RingElection(), faults=Faults(crashes=1, restarts=1), walks=50, engine=engine)
    verdict = report["all know at last"]
    assert verdict.outcome is Outcome.VIOLATED
    assert report.system.spent(verdict.path[-1].state) == ("crashes",)


class Short(Clocks):
    def state_constraint(self, world):
        """The clocks go on."""
        return world["A"].time < 9 or world["B"].time < 9


@pytest.mark.parametrize("engine", ENGINES)
def test_a_bound_that_is_used_up_breaks_no_promise(engine):
    promises = [
        eventually(lambda world: world["A"].time > 9, name="late"),
        recoverable(lambda world: not world["A"].time, name="back"),
    ]
    report = simulate(Short(), promises, walks=20, engine=engine)
    assert {verdict.outcome for verdict in report.verdicts} == {Outcome.UNKNOWN}


@pytest.mark.parametrize("engine", ENGINES)
def test_an_initial_state_outside_the_specification_is_a_violation(engine):
    ends = implements(Graph({1: [2]}, starts=[1]), lambda world: world["A"].time)
    (verdict,) = simulate(Clocks(), ends, deadlock=False, walks=5, engine=engine).verdicts
    assert (verdict.outcome, verdict.length) == (Outcome.VIOLATED, 0)
