"""A retried call is sent although its original is still in flight, unless the check sets ``copies=1``."""

import warnings

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import LATER, Message, Outcome, Process, Protocol, always, check, choice, durable, on, timeout
from everyway.api.schedules import replay_schedule, spell
from everyway.explorer import Check
from everyway.explorer.mistakes.vacuity import assumptions
from everyway.invariants import no_deadlock
from everyway.models.tcc import Tcc
from everyway.testing import CounterexampleFound, assert_holds

engines = pytest.mark.parametrize("engine", ["auto", "reference", "diagrams"])


class Put(Message):
    version: int


class Done(Message): ...


@frozen
class Client(Process):
    can_crash = False
    acknowledged: int = durable(0)

    @choice
    def put(self):
        if self.acknowledged < 2 and not self.calls:
            return self.call("store", Put(self.acknowledged + 1))

    @on(Done)
    def note(self):
        return self.become(acknowledged=self.acknowledged + 1)

    @timeout(awaiting="calls")
    def retry(self):
        return self.put()


@frozen
class Store(Process):
    version: int = durable(0)

    @on(Put)
    def put(self, request):
        return self.become(version=request.version).answer(Done())


class Writes(Protocol):
    def nodes(self):
        return {"client": Client(), "store": Store()}


class MergingWrites(Writes):
    merges_copies = True


@always
def writes_stay(world):
    return world["store"].version >= world["client"].acknowledged


@always
def is_small(world):
    return len(world.in_flight()) <= 5


def codes(report):
    return [finding.code for finding in assumptions(report.findings)]


@engines
@pytest.mark.parametrize("model", [Writes, MergingWrites])
def test_the_first_search_lets_a_retry_overtake_its_original(model, engine):
    report = one_search(model(), writes_stay, premature=1, engine=engine)
    assert (report.outcome, report.verdicts[0].length, report.system.copies) == (Outcome.VIOLATED, 8, None)


@engines
def test_one_copy_withholds_the_retry_and_says_so(engine):
    report = one_search(Writes(), writes_stay, premature=1, copies=1, engine=engine)
    assert (report.outcome, codes(report)) == (Outcome.HOLDS, ["copy-withheld"])


@engines
@pytest.mark.parametrize("options", [{"premature": "any"}, {"timeouts": "early"}])
def test_unlimited_retries_leave_two_abandoned_requests_of_each_kind(options, engine):
    report = one_search(Writes(), is_small, engine=engine, **options)
    assert (report.outcome, codes(report)) == (Outcome.HOLDS, ["requests-merged"])
    assert report.statistics.states == 61


class Alternating(Client):
    @on(Done)
    def note(self):
        return self.become(acknowledged=1 - self.acknowledged)


@frozen
class SlowCounter(Process):
    """Counts up for one request and down for the other, but only after its client has timed out."""

    clients: tuple[str, ...] = ("client",)
    count: int = durable(0)
    is_awake: bool = durable(False)

    @timeout(awaiting="clients")
    def wake(self):
        if not self.is_awake:
            return self.become(is_awake=True)

    @on(Put)
    def put(self, request):
        if not self.is_awake:
            return LATER
        count = self.count + 1 if request.version == 1 else max(0, self.count - 1)
        return self.become(count=count, is_awake=False).answer(Done())


class Drifting(Protocol):
    def nodes(self):
        return {"client": Alternating(), "store": SlowCounter()}


@pytest.mark.slow
def test_a_count_that_only_stale_requests_let_grow_is_named():
    assert check(Drifting(), is_small, copies=1).is_complete
    with pytest.raises(CounterexampleFound, match=r"store\.count keeps growing"):
        assert_holds(Drifting(), is_small, crashes=0, max_states=1_000)


def test_a_deadlock_that_was_stored_without_the_retry_does_not_count_as_fixed():
    ends = no_deadlock(lambda world: world["client"].acknowledged == 2)
    stored, present = (
        one_search(Writes(), ends, crashes=1, copies=copies).verdicts[0] for copies in (1, None)
    )
    assert (stored.length, present.length) == (2, 4)
    schedule = [spell(visit.action) for visit in stored.path[1:]]
    replay = replay_schedule(Check.of(Writes(), ends, crashes=1), schedule, None)
    assert (replay.violation, replay.followed, replay.is_conclusive) == (None, 2, False)


def test_the_retries_of_a_library_model_give_no_warning():
    with warnings.catch_warnings(action="error"):
        assert_holds(Tcc(), crashes=0)
