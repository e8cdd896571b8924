"""A pause may fall between a test of a deadline and the transaction on the shared variables.

The holder's lease of 8 s begins at 0 s, and a rival takes the table over at 10 s.
"""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    LATER,
    PASSED,
    Deadline,
    Kind,
    Message,
    ModelError,
    Observer,
    Process,
    Protocol,
    Timing,
    choice,
    deadline,
    durable,
    never,
    on,
    restart,
    suspect,
    timeout,
)
from everyway.api.schedules import follow, spell, unknown_name
from everyway.explorer.engines.timed import runner


class Start(Message):
    until: Deadline


class Saved(Message): ...


@frozen
class Rival(Process):
    can_fail = False
    usable = deadline("8s")
    term = deadline("10s")
    has_started: bool = durable(False)

    @choice
    def start(self, now):
        if not self.has_started:
            now.expires = self.term()
            return self.become(has_started=True).call("A", Start(self.usable()))

    @timeout(after="0s")
    def take_over(self, now):
        if self.has_started and not now.is_taken and now.expires.has_passed:
            now.is_taken = True

    @on(Saved)
    def hear(self):
        return self.stay()


@frozen
class Holder(Process):
    until: Deadline = durable(PASSED)
    has_saved: bool = durable(False)

    @on(Start)
    def start(self, start):
        return self.become(until=start.until).answer(Saved())

    @property
    def may_save(self):
        return not self.has_saved and not self.until.has_passed

    def try_to_save(self, now):
        if self.may_save:
            return self.write(now)

    def write(self, now):
        now.is_stale = now.is_taken
        now.writes += 1
        return self.become(has_saved=True)


class Chooses(Holder):
    @choice
    def save(self, now):
        return self.try_to_save(now)


class TimesOut(Holder):
    @timeout(after="7..8s", awaiting="id")
    def save(self, now):
        return self.try_to_save(now)


class Restarts(Holder):
    @restart
    def save(self, now):
        return self.try_to_save(now)


class Suspects(Holder):
    @suspect
    def save(self, _, now):
        return self.try_to_save(now)


class ChecksTheRequest(Holder):
    def start(self, start, now):
        if not start.until.has_passed:
            return self.write(now).answer(Saved())


class ReadsFirst(Chooses):
    def save(self, now):
        if not now.writes and self.may_save:
            return self.write(now)


class WaitsForTheRow(Chooses):
    """Before its pause, the handler has no step."""

    def save(self, now):
        if self.may_save and now.is_taken:
            return self.write(now)


class Fenced(Chooses):
    def write(self, now):
        return None if now.is_taken else super().write(now)


class FencedRequest(ChecksTheRequest):
    def start(self, start, now):
        if not start.until.has_passed and not now.is_taken:
            return self.write(now).answer(Saved())


class AsksTheTable(Chooses):
    """The deadline in the row is tested within the transaction, although the node has tested its own before."""

    def write(self, now):
        return None if now.expires.has_passed else super().write(now)


class WritesFirst(Chooses):
    def save(self, now):
        now.writes = 0
        return self.try_to_save(now)


@frozen
class Saves(Observer):
    count: int = 0
    pauses: int = 0

    def observe(self, event):
        is_save = event.kind is not Kind.RESUME and event.action.handler == "save"
        return Saves(self.count + is_save, self.pauses + (event.kind is Kind.PAUSE))


@frozen
class Table(Protocol):
    holder: type

    def variables(self):
        return {"expires": PASSED, "is_taken": False, "is_stale": False, "writes": 0}

    def nodes(self):
        return {"A": self.holder(), "B": Rival()}


class Observed(Table):
    def observers(self):
        return {"saves": Saves()}


@never
def stale_write(world):
    return world.is_stale


def report(model, promise=stale_write, length="any", pauses="1:A", **faults):
    timing = Timing("0s", lasting={"pauses": length})
    return one_search(model, [promise], pauses=pauses, timing=timing, deadlock=False, **faults)


def outcome(holder, **options):
    return report(Table(holder), **options).verdicts[0].outcome.value


@pytest.fixture(params=[1, 10_000], ids=["compiled", "python"])
def both_searches(request, monkeypatch):
    monkeypatch.setattr(runner, "AUDITED_ZONES", request.param)


@pytest.mark.parametrize(
    ("holder", "python_zones"),
    [(Chooses, 10_000), *((one, 1) for one in (Chooses, TimesOut, ReadsFirst, WritesFirst, WaitsForTheRow))],
)
@pytest.mark.parametrize(("length", "expected"), [("1.9s", "holds"), ("2s", "violated")])
def test_the_margin_must_outlast_a_pause_between_the_test_and_the_write(
    holder, python_zones, length, expected, monkeypatch
):
    monkeypatch.setattr(runner, "AUDITED_ZONES", python_zones)
    assert outcome(holder, length=length) == expected


@pytest.mark.parametrize(
    ("holder", "faults"),
    [(ChecksTheRequest, {}), (Restarts, {"crashes": "1:A", "restarts": 1}), (Suspects, {"partitions": 1})],
)
@pytest.mark.parametrize(("length", "expected"), [("1.9s", "holds"), ("2s", "violated")])
def test_any_kind_of_handler_may_be_interrupted(holder, faults, length, expected):
    delay = "0..8s" if holder is ChecksTheRequest else "0s"
    timing = Timing(delay, lasting={"pauses": length})
    found = one_search(Table(holder), [stale_write], pauses="1:A", timing=timing, deadlock=False, **faults)
    assert found.verdicts[0].outcome.value == expected


@pytest.mark.parametrize(("length", "expected"), [("0.9s", "holds"), ("1s", "violated")])
def test_two_pauses_may_interrupt_one_step(length, expected):
    assert outcome(Chooses, length=length, pauses="2:A") == expected


@pytest.mark.usefixtures("both_searches")
@pytest.mark.parametrize("holder", [Fenced, FencedRequest, AsksTheTable])
def test_a_test_within_the_transaction_survives_any_pause(holder):
    assert outcome(holder) == "holds"


def test_a_test_after_a_read_without_a_write_reads_the_clock_again():
    class Reader(Chooses):
        def save(self, now):
            if self.may_save and now.is_taken and self.may_save:
                return self.become(has_saved=True)

    class HastyReader(Chooses):
        def save(self, now):
            if self.may_save and now.is_taken:
                return self.become(has_saved=True)

    stale_read = never(lambda world: world["A"].has_saved, name="stale read")
    assert [outcome(one, promise=stale_read) for one in (Reader, HastyReader)] == ["holds", "violated"]


def test_a_test_after_the_last_write_reads_the_clock_again():
    class Verifies(Chooses):
        def write(self, now):
            now.is_stale = now.is_taken
            return self.become(has_saved=self.may_save)

    unnoticed = never(lambda world: world.is_stale and world["A"].has_saved, name="unnoticed")
    assert [outcome(Verifies, promise=one) for one in (stale_write, unnoticed)] == ["violated", "holds"]


def test_a_deadline_that_passes_during_the_pause_has_passed_afterwards():
    still_running = never(lambda world: world.is_stale and not world["A"].until.has_passed, name="running")
    assert outcome(Chooses, promise=still_running) == "holds"


@pytest.mark.usefixtures("both_searches")
def test_an_observer_sees_the_step_and_the_pause_once():
    @never
    def miscounted(world):
        return world.observer("saves") != Saves(world.writes, 2 - world.faults_left("pauses"))

    assert report(Observed(Chooses), miscounted, "1s", "2:A").verdicts[0].outcome.value == "holds"


def test_the_run_shows_both_halves_and_can_be_replayed():
    found = report(Table(Chooses))
    trace = found.trace(found.verdicts[0])
    schedule = [spell(step.action) for step in trace.steps]
    assert [line for line in schedule if ": save" in line] == [
        "A: save, but pauses after testing a deadline",
        "A resumes: save (is_stale = yes, writes = 1)",
    ]
    assert {unknown_name(found.system, line) for line in schedule} == {""}
    *_, replayed = follow(found.system, schedule)
    assert tuple(visit.state for visit in replayed.path) == trace.states


def test_a_message_that_would_be_deferred_after_the_pause_is_refused():
    class Defers(Holder):
        def start(self, start, now):
            if not start.until.has_passed:
                return LATER if now.is_taken else self.write(now).answer(Saved())

    with pytest.raises(ModelError, match="Split the step"):
        outcome(Defers)
