"""A promise that was seen broken gets a tick only from a complete search that does not rest on the boundary."""

import pytest
from attrs import frozen

from everyway import (
    Message,
    ModelError,
    Network,
    Node,
    Outcome,
    Protocol,
    always,
    assume,
    check,
    choice,
    climb,
    durable,
    eventually,
    on,
    parameter,
    possible,
    recoverable,
    timeout,
)
from everyway.testing import CounterexampleFound, assert_holds, assert_survives


class Poll(Message): ...


class Job(Message): ...


@frozen
class Queue(Node):
    can_crash = False
    is_taken: bool = durable(False)

    @on(Poll)
    def hand_out(self):
        if not self.is_taken:
            return self.become(is_taken=True).send("W", Job())


@frozen
class Worker(Node):
    can_crash = False
    is_done: bool = durable(False)

    @choice
    def poll(self):
        return self.send("Q", Poll())

    @on(Job)
    def work(self):
        return self.become(is_done=True)


class Jobs(Protocol):
    """One loss destroys the job."""

    def nodes(self):
        return {"Q": Queue(), "W": Worker()}


class BoundedJobs(Jobs):
    def within_boundary(self, world):
        return len(world.in_flight()) <= 5


def is_done(world):
    return not world.in_flight(Job) and world["W"].is_done


@recoverable
def comes_to_rest(world):
    """It reads the polls, so no violation of it can be confirmed."""
    return not world.in_flight() and world["W"].is_done


def plain_check(model, promise, **options):
    return climb(model, promise, workers=1, max_work=0.5, **options)


@pytest.mark.parametrize("model", [Jobs, BoundedJobs])
@pytest.mark.parametrize("kind", [recoverable, eventually])
def test_a_lost_job_is_confirmed_although_polls_leave_the_boundary(model, kind):
    report = check(model, kind(is_done), losses=1)
    assert (report.outcome, report.system.copies) == (Outcome.VIOLATED, None)


@pytest.mark.parametrize("model", [Jobs, BoundedJobs])
def test_an_unconfirmed_violation_is_undecided_and_has_its_run(model):
    report = check(model, comes_to_rest, losses=1)
    assert (report.outcome, report.system.copies) == (Outcome.UNKNOWN, None)
    assert len(report.unconfirmed_trace(report.verdicts[0]).steps) == 3


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("model", [Jobs, BoundedJobs])
def test_plain_check_agrees_also_after_a_resume(model, tmp_path):
    for resumes in (False, True):
        found = plain_check(model, comes_to_rest, checkpoints=tmp_path, resumes=resumes)
        assert (found.outcome, found.standings[0].most_survived("losses")) == (Outcome.UNKNOWN, 0)
        assert [(str(run.combination), run.length) for run in found.unconfirmed] == [("1 loss", 3)]


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_an_assertion_fails_with_the_reason_and_the_run(assertion):
    with pytest.raises(CounterexampleFound, match="a further one is withheld") as failure:
        assertion(BoundedJobs, comes_to_rest, losses=1)
    assert len(failure.value.trace.steps) == 3


def test_an_unconfirmed_violation_outside_the_assumptions_costs_only_its_cell():
    class Lossless(Jobs):
        assumes = (assume(losses=0),)

    [standing] = plain_check(Lossless, comes_to_rest).standings
    assert (standing.outcome, standing.most_survived("losses")) == (Outcome.HOLDS, 0)


class Charge(Message): ...


class Sweeper(Node):
    can_fail = False

    @choice
    def sweep(self, now):
        if not now.charges:
            return self.send("biller", Charge())

    @choice
    def beat(self):
        return self.send("biller", Poll())


class Biller(Node):
    can_fail = False

    @on(Charge)
    def charge(self, now):
        now.charges = min(2, now.charges + 1)
        return self.stay()

    @on(Poll)
    def hear(self):
        return self.stay()


class Billing(Protocol):
    """Two copies of a charge are both booked."""

    def variables(self):
        return {"charges": 0}

    def nodes(self):
        return {"sweeper": Sweeper(), "biller": Biller()}


@pytest.mark.parametrize("search", [check, plain_check])
def test_a_pass_with_one_copy_does_not_outweigh_a_violation_with_two(search):
    settles = recoverable(lambda world: not world.in_flight() and world.charges == 1, name="settles")
    assert check(Billing, settles, copies=1).outcome is Outcome.HOLDS
    assert search(Billing, settles).outcome is Outcome.UNKNOWN


class Begin(Message): ...


class End(Message): ...


class Flusher(Node):
    @timeout
    def flush(self):
        return self.send("db", Begin()).send("db", End())


@frozen
class Database(Node):
    asserts: bool
    depth: int = durable(0)

    @on(Begin)
    def begin(self):
        assert not (self.asserts and self.depth), "nested transaction"
        return self.become(depth=min(2, self.depth + 1))

    @on(End)
    def end(self):
        return self.become(depth=0)


class Batches(Protocol):
    """Transactions seem to nest if the end of a second flush is withheld."""

    network = Network.FIFO
    asserts = False

    def nodes(self):
        return {"job": Flusher(), "db": Database(self.asserts)}

    def promises(self):
        return [always(lambda world: world["db"].depth < 2, name="flat")]


class AssertingBatches(Batches):
    asserts = True


@pytest.mark.filterwarnings("ignore::everyway.testing.AssumptionWarning")
@pytest.mark.parametrize("model", [Batches, AssertingBatches])
@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_a_complete_search_with_more_copies_removes_the_doubt(model, assertion):
    assert assertion(model, premature=1).outcome is Outcome.HOLDS


def test_a_pruned_search_removes_no_doubt_about_a_safety_promise():
    class Bounded(Batches):
        def within_boundary(self, world):
            return len(world.in_flight()) <= 2

    assert check(Bounded, premature=1, copies=1)["flat"].unconfirmed is not None
    assert check(Bounded, premature=1).outcome is Outcome.UNKNOWN


def test_an_error_under_a_given_bound_says_that_it_is_unconfirmed():
    with pytest.raises(ModelError, match=r"(?s)nested transaction.*a further one is withheld"):
        check(AssertingBatches, premature=1, copies=1)


def test_a_run_that_needs_a_withheld_copy_reaches_no_goal():
    nested = possible(lambda world: world["db"].depth == 2, name="nested")
    assert check(Batches, nested, premature=1, copies=1).outcome is Outcome.UNKNOWN
    assert check(Batches, nested, premature=1).outcome is Outcome.VIOLATED


def test_a_promise_that_is_broken_without_faults_gets_no_notice_about_the_boundary():
    class Refusal(Message): ...

    class Closing(Queue):
        @on(Poll)
        def hand_out(self):
            return self.send("W", Refusal() if self.is_taken else Job())

        @choice
        def close(self):
            return self.become(is_taken=True)

    @frozen
    class Tight(Jobs):
        room: int = parameter(3)

        def nodes(self):
            return {"Q": Closing(), "W": Worker()}

        def within_boundary(self, world):
            return len(world.in_flight()) <= self.room

    found = plain_check(Tight, recoverable(is_done))
    assert found.outcome is Outcome.VIOLATED
    assert "progress-rests-on-boundary" not in [finding.code for finding in found.findings]
