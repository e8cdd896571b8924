"""A loop that starves a timer is no counterexample: a second search decides the promise."""

import pytest
from testkit.automata import REPLY, Automaton

from everyway import Fairness, Kind, Outcome, Protocol, always, check, climb, eventually
from everyway.explorer.engines.tables import retry_cycles

ENGINES = pytest.mark.parametrize(
    "options", [{}, {"engine": "reference"}, {"search": "dfs"}, {"reduce": True}], ids=str
)
POLLS_OR_LEAVES = (0, "choice", 0, "B!x"), (0, "choice", 1)
EXPIRES = (0, "timeout", 1)


def model(**nodes):
    return type("Design", (Protocol,), {"nodes": lambda self: nodes})()


def leaves(name):
    return eventually(lambda world: world[name].phase > 0, name=f"{name} leaves")


def polled(*transitions, awaited=()):
    return model(A=Automaton(POLLS_OR_LEAVES), B=Automaton(transitions, awaited))


@ENGINES
@pytest.mark.parametrize("reaction", [(0, "x", REPLY, "A!y"), (0, "x", 0), (0, "z", 0)], ids=str)
def test_a_timer_that_awaits_its_own_node_fires_in_a_loop_that_could_be_left(reaction, options):
    assert check(polled(EXPIRES, reaction, awaited=("B",)), leaves("B"), **options).outcome is Outcome.HOLDS


@ENGINES
def test_a_timer_that_the_loop_resets_need_not_fire(options):
    assert check(polled(EXPIRES, (0, "x", 0)), leaves("B"), **options).outcome is Outcome.VIOLATED


@ENGINES
def test_a_bug_stays_if_the_loop_goes_on_after_the_timeout(options):
    report = check(polled(EXPIRES), leaves("A"), **options)
    [verdict] = report.verdicts
    assert verdict.outcome is Outcome.VIOLATED
    assert [
        visit.action.node for visit in verdict.path[1 : verdict.loop + 1] if visit.action.kind is Kind.TIMEOUT
    ] == ["B"]
    assert len(report.trace(verdict).steps) == verdict.length
    assert "engine-fault" not in [finding.code for finding in report.findings]


@ENGINES
def test_a_timer_fires_behind_a_retry_that_could_succeed_but_need_not(options):
    flaky = Automaton(((0, "x", 0), (0, "x", 1, "A!y")))
    design = model(
        A=Automaton(((0, "timeout", 0, "B!x"), (0, "y", 1))), B=flaky, C=Automaton((EXPIRES,), ("A",))
    )
    assert check(design, leaves("C"), **options).outcome is Outcome.HOLDS


@ENGINES
def test_overdue_timers_keep_their_order(options):
    first = Automaton(((0, "timeout", 1),), ("B",))
    design = model(A=Automaton(POLLS_OR_LEAVES), B=first, C=Automaton((EXPIRES,), ("B",)))
    in_order = eventually(lambda world: (world["B"].phase, world["C"].phase) == (1, 0), name="B is first")
    assert check(design, in_order, **options).outcome is Outcome.HOLDS


@pytest.mark.parametrize("fairness", [Fairness(timeouts="none"), Fairness(exempt="expire")], ids=str)
def test_a_timeout_that_need_never_happen_may_starve(fairness):
    assert check(polled(EXPIRES), leaves("B"), fairness=fairness).outcome is Outcome.VIOLATED


def test_the_other_promises_do_not_depend_on_the_second_search():
    after_a = always(lambda world: world["B"].phase <= world["A"].phase, name="after A")
    report = check(polled(EXPIRES), [leaves("B"), after_a])
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.HOLDS, Outcome.HOLDS]


def test_a_promise_is_undecided_and_names_the_timer_if_the_second_search_reaches_a_limit(monkeypatch):
    monkeypatch.setattr(retry_cycles, "MAX_OVERDUE_STATES", 1)
    [verdict] = check(polled(EXPIRES), leaves("B")).verdicts
    assert (verdict.outcome, verdict.why) == (
        Outcome.UNKNOWN,
        "it fails in a loop in which timeout expire of B never fires; the loops in which timers could fire have too "
        "many states",
    )


@pytest.mark.slow
@pytest.mark.parametrize(("name", "expected"), [("B", Outcome.HOLDS), ("A", Outcome.VIOLATED)])
def test_the_automatic_search_agrees(name, expected):
    design = polled(EXPIRES, awaited=("B",))
    found = climb(design, leaves(name), workers=1, max_work=0.5)
    assert any(not run.combination.size for run in found.mistakes) is (expected is Outcome.VIOLATED)
