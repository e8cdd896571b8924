"""``assert_holds(up_to_depth=N)`` passes only if no run of at most N steps violates a promise."""

import random

import pytest
from testkit.automata import RAISE, REPLY, Automata, X, Y, Z, automata, awaiting, in_phase
from testkit.one_search import one_search

from everyway import Limits, Outcome, UsageError, eventually, every_step, never, possible, recoverable
from everyway.explorer.engines.tables import quiescence
from everyway.explorer.safeguards.audit import Audit
from everyway.testing import CounterexampleFound, NoticeWarning, assert_holds

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
each_engine = pytest.mark.parametrize("engine", ["auto", "reference"])

CHAIN = tuple((phase, "choice", phase + 1) for phase in range(5))
NEVER_FOUR = never(in_phase("A", 4), name="four")


def assert_first_fails_at(depth, system, promise, **options):
    assert_holds(system, promise, up_to_depth=depth - 1, **options)
    with pytest.raises(CounterexampleFound, match=f"violated in {depth} steps"):
        assert_holds(system, promise, up_to_depth=depth, **options)


@each_engine
@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_an_invariant_fails_from_the_length_of_its_shortest_counterexample(engine, search):
    system = automata([*CHAIN, (0, "choice", 2)])
    assert_first_fails_at(3, system, NEVER_FOUR, engine=engine, search=search)


@each_engine
@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_a_step_back_to_a_known_state_counts_towards_the_depth(engine, search):
    rises = every_step(lambda before, action, after: after["A"].phase > before["A"].phase, name="rises")
    assert_first_fails_at(6, automata([*CHAIN, (5, "choice", 0)]), rises, engine=engine, search=search)


class NeverFinal(Automata):
    def is_final(self, world):
        return not world.is_up("A")


@each_engine
def test_a_deadlock_at_the_limit_is_found_although_a_crash_leads_beyond_it(engine):
    assert_first_fails_at(5, automata(CHAIN, protocol=NeverFinal, crashes=1), "no-deadlock", engine=engine)


def test_a_retry_beside_its_original_is_tried():
    sender = [(0, "timeout", REPLY, "B!x")]
    system = automata(sender, [], CHAIN, timeouts="early")
    assert_first_fails_at(
        2,
        system,
        never(lambda world: len(list(world.in_flight())) == 2, name="two"),
    )


class OnlyChoices(Automata):
    may_be_unused = (X, Y, Z, "receive", "optional", "expire", "recover", "notice")


def test_the_report_claims_nothing_about_longer_runs():
    assert assert_holds(automata(CHAIN), NEVER_FOUR, up_to_depth=0).outcome is Outcome.UNKNOWN
    short = automata(CHAIN[:2], protocol=OnlyChoices)
    assert assert_holds(short, NEVER_FOUR, up_to_depth="1k").outcome is Outcome.HOLDS


@pytest.mark.parametrize("limits", [{"up_to_depth": 3, "max_states": 2}, {"max_depth": 3}])
def test_any_other_limit_fails_the_assertion(limits):
    with pytest.raises(CounterexampleFound, match="is undecided"):
        assert_holds(automata(CHAIN), NEVER_FOUR, **limits)


def test_a_goal_must_be_reached_within_the_depth():
    goal = possible(in_phase("A", 3), name="three")
    assert_holds(automata(CHAIN), goal, up_to_depth=3)
    with pytest.raises(CounterexampleFound, match="three is undecided: cut at depth 2"):
        assert_holds(automata(CHAIN), goal, up_to_depth=2)


def test_what_needs_more_steps_gets_a_notice():
    with pytest.warns(NoticeWarning, match="within 1 step, "):
        assert_holds("2pc", "agreement", losses=1, up_to_depth=1)
    with pytest.raises(CounterexampleFound, match="a strict check allows no notice"):
        assert_holds("2pc", "agreement", losses=1, up_to_depth=1, strict=True)


WAYS = {"rest": "_comes_to_rest", "early": "DepthBound._holds_with_early_timeouts", "whole": "_at_any_depth"}
PATIENT = never(in_phase("B", 1), name="patient")
TIMER = awaiting("A", (0, "timeout", 1))


def settle_only_by(monkeypatch, *ways):
    """Switch off the look-ahead beyond the depth, and the other ways to rule out a missed timeout."""
    monkeypatch.setattr("everyway.explorer.engines.tables.search.MAX_STATES_BEYOND_DEPTH", 0)
    for way, function in WAYS.items():
        if way not in ways:
            monkeypatch.setattr(f"everyway.api.depth_bound.{function}", lambda *_: None)


@pytest.mark.parametrize("way", WAYS)
def test_each_further_search_can_rule_out_a_missed_timeout(monkeypatch, way):
    settle_only_by(monkeypatch, way)
    assert_holds("2pc", "agreement", crashes=1, up_to_depth=3)


@pytest.mark.parametrize("way", ["rest", "whole"])
def test_a_design_that_needs_late_timeouts_passes(monkeypatch, way):
    settle_only_by(monkeypatch, way, "early")
    assert_first_fails_at(6, automata(CHAIN, TIMER), PATIENT)


def test_a_timeout_before_a_choice_that_it_does_not_await_counts_within_the_depth():
    with pytest.raises(CounterexampleFound, match="violated in 1 step"):
        assert_holds(automata(CHAIN, TIMER.transitions), PATIENT, up_to_depth=2)


def test_a_timeout_in_a_livelock_across_the_limit_is_found_or_fails_the_assertion(monkeypatch):
    system = automata([*CHAIN, (5, "choice", 0)], TIMER)
    with pytest.raises(CounterexampleFound, match="violated in 1 step"):
        assert_holds(system, PATIENT, up_to_depth=2)
    settle_only_by(monkeypatch, *WAYS)
    with pytest.raises(CounterexampleFound, match="violated in 1 step"):
        assert_holds(system, PATIENT, up_to_depth=2)
    settle_only_by(monkeypatch, "rest", "early")
    monkeypatch.setattr("everyway.explorer.engines.tables.search.MAX_STATES_BEYOND_DEPTH", 2)
    with pytest.raises(CounterexampleFound, match="crosses the depth limit"):
        assert_holds(system, PATIENT, up_to_depth=2)


def test_an_error_beyond_the_depth_rules_out_no_timeout(monkeypatch):
    settle_only_by(monkeypatch, *WAYS)
    system = automata([*CHAIN, (5, "choice", RAISE)], TIMER)
    monkeypatch.setattr(
        "everyway.explorer.decide.audited_search.audit",
        lambda system, search, verdicts, *_, **__: Audit(verdicts),
    )  # its look-ahead would raise the error
    # So would the sample that looks for slow choices. The timer awaits the only choice, so there are none.
    monkeypatch.setattr("everyway.explorer.conclusion.slow_choices.required_choices", lambda _: frozenset())
    with pytest.raises(CounterexampleFound, match="crosses the depth limit"):
        assert_holds(system, PATIENT, up_to_depth=2)


def test_a_search_of_all_states_that_does_not_finish_rules_out_no_timeout(monkeypatch):
    settle_only_by(monkeypatch, "whole")
    with pytest.raises(CounterexampleFound, match="crosses the depth limit"):
        assert_holds(automata(CHAIN, TIMER), PATIENT, up_to_depth=2, max_states=4)


def test_a_retry_cycle_across_the_limit_is_no_rest(monkeypatch):
    settle_only_by(monkeypatch, "rest")
    retries = tuple((phase, "timeout", (phase + 1) % 6) for phase in range(6))
    system = automata(retries, TIMER)
    with pytest.raises(CounterexampleFound):
        assert_holds(system, PATIENT, up_to_depth=2)


def random_automata(seed):
    """Return a node that may loop by choices or by retries, and a timer that may await it."""
    rng = random.Random(seed)
    kinds = rng.choice([["choice"], ["timeout"], ["choice", "timeout"]])
    steps = [(phase, rng.choice(kinds), phase + 1) for phase in range(4)]
    steps += [(rng.randint(3, 4), rng.choice(kinds), rng.randrange(3)) for _ in range(rng.randrange(3))]
    # A timer may fire before any choice that it does not await, so it would fail in the first step.
    awaited = "A" if "choice" in kinds else rng.choice(["", "A"])
    return automata(steps, awaiting(awaited, *TIMER.transitions))


@pytest.mark.sampled(10)
@pytest.mark.parametrize("seed", range(20))
def test_a_pass_without_the_look_ahead_agrees_with_the_reference_engine(monkeypatch, seed):
    settle_only_by(monkeypatch, *WAYS)
    system = random_automata(seed)
    shortest = one_search(system, PATIENT, engine="reference")["patient"].length
    assert_holds(system, PATIENT, up_to_depth=shortest - 1)
    with pytest.raises(CounterexampleFound, match=f"violated in {shortest} step"):
        assert_holds(system, PATIENT, up_to_depth=shortest)


@pytest.mark.parametrize("kind", [eventually, recoverable])
def test_a_promise_of_progress_is_refused(kind):
    with pytest.raises(UsageError, match="up_to_depth cannot decide 'ends'"):
        assert_holds(automata(CHAIN), [NEVER_FOUR, kind(in_phase("A", 5), name="ends")], up_to_depth=9)


@pytest.mark.parametrize("depth", [-1, 2.5, True, "deep", float("inf"), [3]])
def test_the_depth_is_a_whole_number(depth):
    with pytest.raises(UsageError, match="up_to_depth needs a whole number"):
        assert_holds(automata(CHAIN), NEVER_FOUR, up_to_depth=depth)


@pytest.mark.parametrize("options", [{"max_depth": 2}, {"limits": Limits(max_depth=2)}, {"search": "walks"}])
def test_an_option_that_would_skip_short_runs_is_refused(options):
    with pytest.raises(UsageError, match="leave out"):
        assert_holds(automata(CHAIN), NEVER_FOUR, up_to_depth=3, **options)


def test_one_block_that_comes_to_rest_does_not_excuse_another(monkeypatch):
    monkeypatch.setattr(quiescence, "BLOCK_SIZE", 1)
    monkeypatch.setattr("everyway.explorer.engines.tables.search.MAX_STATES_BEYOND_DEPTH", 0)
    circle = [(0, "choice", 6), (6, "choice", 7), (7, "choice", 8), (8, "choice", 6)]
    assert quiescence.comes_to_rest(one_search(automata(CHAIN, TIMER), PATIENT, max_depth=2).search)
    assert not quiescence.comes_to_rest(
        one_search(automata([*CHAIN, *circle], TIMER), PATIENT, max_depth=2).search
    )
