"""A query that z3 cannot decide is unknown, whatever the reason."""

import signal
import sys
import threading
import time
from types import SimpleNamespace

import pytest
import z3
from endless import Endless, Moment

from everyway.explorer.control.unraisable import UnraisableFilter, is_from_interrupted_solver
from everyway.proofs.induction import Outcome, prove
from everyway.proofs.language import Formula, initially
from everyway.proofs.solver import Engine, SolverLimits, answer_of, check, new_context, new_solver
from everyway.proofs.theories.paxos import Paxos


@pytest.mark.slow
def test_a_query_without_a_finite_answer_is_unknown():
    found = prove(Endless.specification(), SolverLimits(timeout=0.2))
    outcomes = {one.name: one.outcome for one in found.obligations}
    assert outcomes["consecution of nothing-gets-marked under mark"] is Outcome.UNKNOWN
    assert found.outcome is Outcome.UNKNOWN
    assert found.can_start is None
    assert "z3 could not decide whether there is an initial state." in found.vacuities


def test_too_little_effort_is_unknown():
    found = prove(Paxos.specification(), SolverLimits(effort=1))
    unknown = [one for one in found.obligations if one.outcome is Outcome.UNKNOWN]
    assert found.outcome is Outcome.UNKNOWN
    assert {one.outcome for one in found.obligations} <= {Outcome.UNKNOWN, Outcome.PROVED}
    assert unknown
    assert all(one.why for one in unknown)


def test_a_contradictory_initial_condition_is_detected_despite_unknown_queries():
    class Both(Endless):
        @initially
        def everything_is_marked(self, t: Moment) -> Formula:
            return self.marked(t)

    # There is no initial state. z3 finds the contradiction even though it cannot decide consecution.
    found = prove(Both.specification(), SolverLimits(timeout=0.2))
    assert found.outcome is Outcome.UNKNOWN
    assert found.can_start is False


@pytest.mark.parametrize("engine", Engine)
def test_every_engine_words_the_limit_on_effort_alike(engine):
    context = new_context()
    solver = new_solver(context, SolverLimits(effort=1), engine)
    solver.add(z3.Distinct([z3.BitVec(f"pigeon{number}", 3, context) for number in range(8)]))
    assert check(solver).why == "a limit was reached"


def test_an_object_whose_construction_was_interrupted_is_destroyed_silently(monkeypatch):
    reported = []
    monkeypatch.setattr(sys, "unraisablehook", lambda unraisable: reported.append(unraisable.exc_type))

    class Other:
        def __del__(self):
            raise AttributeError

    UnraisableFilter(is_from_interrupted_solver).install()
    for kind in (z3.Context, z3.Solver, z3.AstRef, Other):
        kind.__new__(kind)
    assert reported == [AttributeError]


def test_an_interrupt_stops_the_query():
    is_interrupted = threading.Event()

    def run_until_interrupted():
        time.sleep(0.05)  # so that the main thread is usually waiting
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
        is_interrupted.wait(60)

    solver = SimpleNamespace(check=run_until_interrupted, ctx=SimpleNamespace(interrupt=is_interrupted.set))
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        with pytest.raises(KeyboardInterrupt):
            answer_of(solver)
    finally:
        signal.signal(signal.SIGINT, previous)
    assert is_interrupted.is_set()


def test_a_query_that_runs_out_of_memory_raises_memory_error():
    def fail():
        raise z3.Z3Exception(b"out of memory")

    raising = SimpleNamespace(check=fail)
    giving_up = SimpleNamespace(check=lambda: z3.unknown, reason_unknown=lambda: "max. memory exceeded")
    for solver in (raising, giving_up):
        with pytest.raises(MemoryError):
            check(solver)
