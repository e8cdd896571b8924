"""Observers see what a step wrote, although a crash interrupts the step and resets the value."""

import pytest
from attrs import frozen
from testkit.marks import slow_cases
from testkit.one_search import one_search

from everyway import (
    Kind,
    Message,
    Node,
    Observer,
    Outcome,
    Protocol,
    always,
    choice,
    climb,
    durable,
    on,
    volatile,
)
from everyway.invariants.consistency import EverSeen
from everyway.language import Faults, System


class Wrote(Message): ...


@frozen
class Writer(Node):
    value: int = volatile(0)

    @choice
    def write(self):
        if not self.value:
            return self.become(value=1).send("R", Wrote()).send("R", Wrote())


@frozen
class Reader(Node):
    heard: frozenset = durable(frozenset())

    @on(Wrote)
    def hear(self, message, sender):
        return self.become(heard=self.heard | {sender})


def writers(event):
    if isinstance(event.after, Writer) and event.after.value:
        yield event.node


@frozen
class Writers(Observer):
    values: frozenset = frozenset()

    def observe(self, event):
        return Writers(self.values | set(writers(event)))


@always
def writes_are_seen(world):
    return world["R"].heard <= world.observer("seen").values


def observed_by(observer):
    class Observed(Protocol):
        def nodes(self):
            return {"A": Writer(), "B": Writer(), "R": Reader()}

        def interchangeable(self):
            return [["A", "B"]]

        def observers(self):
            return {"seen": observer}

    return Observed()


@pytest.mark.parametrize("observer", [Writers(), EverSeen(writers)], ids=["own", "ever seen"])
@pytest.mark.parametrize(
    "options",
    [{}, {"engine": "reference"}, *slow_cases({"symmetry": False}, {"engine": "diagrams"}, {"reduce": True})],
    ids=str,
)
def test_every_engine_shows_the_written_value(observer, options):
    assert one_search(observed_by(observer), writes_are_seen, crashes=2, **options).outcome is Outcome.HOLDS


def test_the_step_and_the_crash_are_one_event_each():
    @frozen
    class Diary(Observer):
        lines: tuple = ()

        def observe(self, event):
            line = event.kind.value, event.action.crashed, event.before.value, event.after.value
            return Diary((*self.lines, line))

    system = System(observed_by(Diary()), Faults(crashes="1:A"))
    diaries = {
        after.observer("seen").lines
        for action, after in system.steps(next(system.initial()))
        if action.crashed
    }
    assert diaries == {(("choice", False, 0, 1), ("crash", True, 1, 0))}


@frozen
class DurableWriter(Node):
    sends_first: bool
    value: int = durable(0)

    @choice
    def write(self):
        if not self.value:
            step = self.become(value=1).send("R", Stored())
            return step.sending_first() if self.sends_first else step


class Stored(Message): ...


def crashed_nodes(event):
    return [event.node] if event.kind is Kind.CRASH else []


@frozen
class DurableWrite(Protocol):
    sends_first: bool

    def nodes(self):
        return {"A": DurableWriter(self.sends_first), "R": Reader()}

    def observers(self):
        return {"crashed": EverSeen(crashed_nodes)}


@always
def crashes_are_seen(world):
    return world.is_up("A") or "A" in world.observer("crashed").values


@pytest.mark.parametrize("sends_first", [False, True])
@pytest.mark.parametrize(
    "options", [{}, {"engine": "reference"}, *slow_cases({"engine": "diagrams"}, {"reduce": True})], ids=str
)
def test_a_crash_that_resets_nothing_is_an_event_too(sends_first, options):
    assert (
        one_search(DurableWrite(sends_first), crashes_are_seen, crashes=1, **options).outcome is Outcome.HOLDS
    )


class WithLambda(Protocol):
    def nodes(self):
        return {"A": Writer(), "R": Reader()}

    def observers(self):
        return {"seen": EverSeen(lambda event: [event.node] if event.action.resets_node else [])}

    def promises(self):
        return [always(lambda world: not world.observer("seen").values, name="no crash")]


def test_a_counterexample_whose_observer_cannot_be_pickled():
    found = climb(WithLambda, max_work=0.5, workers=2)
    assert found["no crash"].breaks[0].combination.faults == {"crashes": 1}


def test_a_run_shows_the_erased_write_that_an_observer_saw():
    @always
    def writers_are_up(world):
        return all(map(world.is_up, world.observer("seen").values))

    report = one_search(observed_by(Writers()), writers_are_up, crashes=1)
    [step] = report.trace(report["writers are up"]).steps
    assert step.short_story.endswith("(after writing value = 1)")
