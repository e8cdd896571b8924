"""A loop that starves a timer is no counterexample: a second search decides the promise."""

import pytest
from attrs import frozen
from testkit.automata import REPLY, Automaton
from testkit.one_search import one_search

from everyway import (
    Fairness,
    Kind,
    Node,
    Outcome,
    Protocol,
    always,
    always_eventually,
    choice,
    eventually,
    never,
    possible,
    timeout,
)
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.results.merging import frontier_of
from everyway.explorer.decide import decide
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.tables import retry_cycles
from everyway.explorer.liveness import lasso
from everyway.explorer.portfolio import PORTFOLIO
from everyway.testing import CounterexampleFound, assert_kept

ENGINES = pytest.mark.parametrize(
    "options", [{}, {"engine": "reference"}, {"search": "dfs"}, {"reduce": True}], ids=str
)
POLLS_OR_LEAVES = (0, "choice", 0, "B!x"), (0, "choice", 1)
EXPIRES = (0, "timeout", 1)


def model(**nodes):
    unused = ("choose", "optional", "expire", "recover", "notice")  # no table has every trigger
    return type("Design", (Protocol,), {"nodes": lambda self: nodes, "may_be_unused": unused})()


def leaves(name):
    return eventually(lambda world: world[name].phase > 0, name=f"{name} leaves")


def polled(*transitions, awaited=()):
    return model(A=Automaton(POLLS_OR_LEAVES), B=Automaton(transitions, awaited))


@ENGINES
@pytest.mark.parametrize("reaction", [(0, "x", REPLY, "A!y"), (0, "x", 0), (0, "z", 0)], ids=str)
def test_a_timer_that_awaits_its_own_node_fires_in_a_loop_that_could_be_left(reaction, options):
    assert (
        one_search(polled(EXPIRES, reaction, awaited=("B",)), leaves("B"), **options).outcome is Outcome.HOLDS
    )


@ENGINES
def test_a_timer_that_the_loop_resets_need_not_fire(options):
    assert one_search(polled(EXPIRES, (0, "x", 0)), leaves("B"), **options).outcome is Outcome.VIOLATED


@ENGINES
def test_a_bug_stays_if_the_loop_goes_on_after_the_timeout(options):
    report = one_search(polled(EXPIRES), leaves("A"), **options)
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
    assert one_search(design, leaves("C"), **options).outcome is Outcome.HOLDS


@ENGINES
def test_overdue_timers_keep_their_order(options):
    first = Automaton(((0, "timeout", 1),), ("B",))
    design = model(A=Automaton(POLLS_OR_LEAVES), B=first, C=Automaton((EXPIRES,), ("B",)))
    in_order = eventually(lambda world: (world["B"].phase, world["C"].phase) == (1, 0), name="B is first")
    assert one_search(design, in_order, **options).outcome is Outcome.HOLDS


@pytest.mark.parametrize("fairness", [Fairness(timeouts="none"), Fairness(exempt="expire")], ids=str)
def test_a_timeout_that_need_never_happen_may_starve(fairness):
    assert one_search(polled(EXPIRES), leaves("B"), fairness=fairness).outcome is Outcome.VIOLATED


def test_the_other_promises_do_not_depend_on_the_second_search():
    after_a = always(lambda world: world["B"].phase <= world["A"].phase, name="after A")
    report = one_search(polled(EXPIRES), [leaves("B"), after_a])
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.HOLDS, Outcome.HOLDS]


def test_a_promise_is_undecided_and_names_the_timer_if_the_second_search_reaches_a_limit(monkeypatch):
    monkeypatch.setattr(retry_cycles, "MAX_OVERDUE_STATES", 1)
    [verdict] = one_search(polled(EXPIRES), leaves("B")).verdicts
    assert (verdict.outcome, verdict.why) == (
        Outcome.UNKNOWN,
        "it fails in a loop in which timeout expire of B never fires; the loops in which timers could fire have too "
        "many states",
    )


@pytest.mark.campaign
@pytest.mark.slow
def test_a_timer_is_overdue_in_a_loop_of_hundreds_of_states():
    ring = Automaton((*((phase, "choice", (phase + 1) % 300) for phase in range(300)), (0, "choice", 300)))
    assert one_search(model(A=ring, B=Automaton((EXPIRES,))), leaves("B")).outcome is Outcome.HOLDS


IN_BOTH_ORDERS = pytest.mark.parametrize("requests", ["xy", "yx"])


def client(requests):
    """Return a node that sends B one request at a time, or leaves for phase 2."""
    return Automaton((*((0, "choice", 1, f"B!{name}") for name in requests), (0, "choice", 2), (1, "z", 0)))


def session(*transitions):
    """Return a node whose timer y resets, and x does not."""
    return Automaton(((0, "x", REPLY, "A!z"), (0, "y", 0, "A!z"), EXPIRES, *transitions), ("A",))


@ENGINES
@IN_BOTH_ORDERS
def test_a_loop_that_resets_a_timer_is_found_beside_one_that_starves_it(requests, options):
    [verdict] = one_search(
        model(A=client(requests), B=session()), leaves("B"), deadlock=False, **options
    ).verdicts
    assert verdict.outcome is Outcome.VIOLATED
    assert "y" in [
        str(visit.action.envelope.message)
        for visit in verdict.path[verdict.loop + 1 :]
        if visit.action.envelope
    ]


@ENGINES
@IN_BOTH_ORDERS
def test_a_loop_that_stops_and_restarts_a_timer_is_found_too(requests, options):
    replies = (0, "x", REPLY, "A!z"), (2, "x", REPLY, "A!z")
    server = Automaton((*replies, (0, "y", 2, "A!z"), (2, "y", 0, "A!z"), EXPIRES), ("B",))
    ends = eventually(lambda world: world["B"].phase == 1 or world["A"].phase == 2, name="it ends")
    assert (
        one_search(model(A=client(requests), B=server), ends, deadlock=False, **options).outcome
        is Outcome.VIOLATED
    )


@ENGINES
@IN_BOTH_ORDERS
def test_a_loop_that_renews_a_lease_by_another_alternative_of_one_choice_is_found(requests, options):
    @frozen
    class Holder(Node):
        is_odd: bool = False

        @choice
        def work_or_renew(self, now):
            if now.pick(requests) == "y":
                now.stamp = not now.stamp
            return self.become(is_odd=not self.is_odd)

    @frozen
    class Reaper(Node):
        phase: int = 0

        @timeout(awaiting=lambda self: "A")
        def expire(self, now):
            if not self.phase and now.stamp is not None:
                return self.become(phase=1)

    class Lease(Protocol):
        def nodes(self):
            return {"A": Holder(), "B": Reaper()}

        def variables(self):
            return {"stamp": False}

    assert one_search(Lease(), leaves("B"), **options).outcome is Outcome.VIOLATED


@IN_BOTH_ORDERS
def test_the_second_search_does_not_discard_a_resetting_loop_that_the_first_has_missed(requests, monkeypatch):
    monkeypatch.setattr(lasso, "MAX_DETOURS", 0)
    assert one_search(model(A=client(requests), B=session()), leaves("B")).outcome is not Outcome.HOLDS


@ENGINES
@IN_BOTH_ORDERS
def test_a_promise_that_the_resetting_step_keeps_is_undecided_and_names_the_timer(requests, options):
    def is_renewed_or_ended(world):
        return world["B"].phase == 1 or "y" in [str(one.message) for one in world.in_flight()]

    promise = always_eventually(is_renewed_or_ended)
    [verdict] = one_search(
        model(A=client(requests), B=session()), promise, deadlock=False, **options
    ).verdicts
    assert (verdict.outcome, verdict.why) == (
        Outcome.UNKNOWN,
        "it fails in a loop in which timeout expire of B never fires; it does not fire in the second search either",
    )


def lock(*after_expiry):
    """Return a model in which A retries until the lock of B has expired, or gives up."""
    worker = Automaton(((0, "choice", 1, "B!x"), (0, "choice", 2), (1, "y", 0), (1, "z", 3)))
    return model(A=worker, B=Automaton(((0, "x", REPLY, "A!y"), *after_expiry), ("B",)))


EXPIRING, ONLY_MARKED = lock(EXPIRES, (1, "x", REPLY, "A!z")), lock(EXPIRES, (1, "x", REPLY, "A!y"))
IS_DONE = eventually(lambda world: world["A"].phase >= 2, name="done")


@pytest.mark.parametrize(
    ("other", "expected"),
    [
        (never(lambda world: world["A"].phase == 3, name="no takeover"), ["message-never-sent"]),
        (possible(lambda world: world["A"].phase == 3, name="takeover"), ["message-never-sent"]),
        (possible(lambda world: world["A"].phase == 2, name="gives up"), []),
    ],
    ids=["a pass", "an unreached goal", "a reached goal"],
)
def test_what_happened_only_in_the_second_search_is_a_gap_for_the_other_claims(other, expected):
    report = one_search(EXPIRING, [IS_DONE, other])
    assert [one.code for one in report.notices if one.subject == "z"] == expected


def test_the_graph_of_a_run_of_the_second_search_is_drawn(tmp_path):
    one_search(ONLY_MARKED, IS_DONE).draw_graph(tmp_path / "graph.dot")
    assert "expire" in (tmp_path / "graph.dot").read_text(encoding="utf-8")


def test_a_saved_loop_passes_after_a_fix_by_a_timer_but_not_after_a_wrong_one():
    loop = ["A: choose", "B receives x from A: receive", "A receives y from B: receive"]
    assert_kept(EXPIRING, IS_DONE, loop, loop=0)
    for design in (lock(), ONLY_MARKED):
        with pytest.raises(CounterexampleFound):
            assert_kept(design, IS_DONE, loop, loop=0)


@frozen
class Uploader(Node):
    sent: int = 0

    @choice
    def upload_or_finish(self):
        if self.sent < 600:
            return [self.become(sent=self.sent + 1), self.become(sent=600)]


def test_a_false_violation_that_ends_the_first_search_leaves_no_promise_undecided():
    poller = Automaton(((0, "choice", 1), (1, "choice", 0), (0, "choice", 2), (1, "choice", 2)))
    design = model(A=poller, B=Automaton((EXPIRES,), ("B",)), C=Uploader())
    upload_ends = eventually(lambda world: world["C"].sent == 600, name="the upload ends")
    asked = Check.of(design, [leaves("B"), upload_ends], stop_when_decided=True, deadlock=False)
    decided = decide(asked, PORTFOLIO, allowance=Allowance(max_states_with_violation=1_000))
    assert [verdict.outcome for verdict in decided.verdicts] == [Outcome.HOLDS, Outcome.HOLDS]


@pytest.mark.parametrize(("name", "expected"), [("B", Outcome.HOLDS), ("A", Outcome.VIOLATED)])
def test_the_automatic_search_agrees(name, expected):
    design = polled(EXPIRES, awaited=("B",))
    climb = Climb(design, CheckTemplate((leaves(name),), ()), axes=[], work=0.5)
    climb.run()
    found = frontier_of(climb)
    assert any(not run.combination.size for run in found.mistakes) is (expected is Outcome.VIOLATED)
    assert bool(found[f"{name} leaves"].survived) is (expected is Outcome.HOLDS)
