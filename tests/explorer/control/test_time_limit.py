"""A search stops at its time limit and reports its results, even if the model's code hangs."""

import math
import sys
import threading

import pytest
from attrs import frozen

from everyway import (
    Limits,
    Node,
    Observer,
    Outcome,
    Protocol,
    Timing,
    always,
    check,
    choice,
    eventually,
    recoverable,
    simulate,
    volatile,
)
from everyway.explorer.control import time_limit
from everyway.explorer.engines import bounded_search as searching
from everyway.explorer.portfolio.adapters import tables


def think_if(is_time: bool) -> None:
    """Hang if the test selected this place."""
    while is_time:
        pass


def interrupt_thinking(*_: object) -> None:
    """A progress callback that stops the search while the model hangs."""
    frame = sys._current_frames()[threading.main_thread().ident]
    while frame is not None:
        if frame.f_code.co_name == "think_if" and frame.f_locals["is_time"]:
            raise KeyboardInterrupt
        frame = frame.f_back


@frozen
class Counter(Node):
    """Counts to five."""

    thinks: str
    """The place at which the model hangs."""
    count: int = volatile(0)

    @choice
    def increment(self):
        think_if(self.thinks == "handler" and self.count == 3)
        if self.count < 5:
            return self.become(count=self.count + 1)


@frozen
class Audience(Observer):
    """An observer that may hang."""

    def observe(self, event):
        think_if(event.after.thinks == "observer" and event.after.count == 4)
        return self


def highest(world, place):
    """Return a node's count."""
    found = max(node.count for node in world)
    think_if(world["A"].thinks == place and found == 4)
    return found


@always
def below_three(world):
    """Nobody counts to three."""
    return highest(world, "") < 3


@always
def below_six(world):
    """Nobody counts to six."""
    return highest(world, "predicate") < 6


@recoverable
def back(world):
    """All can begin again."""
    return highest(world, "goal") == 0


@eventually
def high(world):
    """Somebody counts to five."""
    return highest(world, "promise over time") == 5


@frozen
class Counters(Protocol):
    """Two counters."""

    thinks: str

    def nodes(self):
        return {"A": Counter(self.thinks), "B": Counter(self.thinks)}

    def observers(self):
        return {"audience": Audience()} if self.thinks == "observer" else {}


@pytest.fixture(autouse=True)
def _impatient(monkeypatch):
    monkeypatch.setattr(time_limit, "GRACE_SECONDS", 0.02)
    monkeypatch.setattr(time_limit, "TICK_SECONDS", 0.01)


WAYS = {
    "tables": {},
    "reference": {"engine": "reference"},
    "depth first": {"search": "dfs"},
    "depth first to a depth": {"search": "dfs", "limits": Limits(max_depth=9)},
}


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("place", ["handler", "observer", "predicate", "goal", "promise over time"])
def test_partial_results_are_reported(place, way):
    other = {"goal": back, "promise over time": high}.get(place, below_six)
    report = check(Counters(place), [below_three, other], on_progress=interrupt_thinking, **WAYS[way])
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.VIOLATED, Outcome.UNKNOWN]


@pytest.mark.parametrize("place", ["handler", "observer", "predicate"])
@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_random_walks_stop_too(place, engine):
    report = simulate(
        Counters(place), [below_three, below_six], on_progress=interrupt_thinking, engine=engine
    )
    assert report.stopped_by == "interrupt"
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.VIOLATED, Outcome.UNKNOWN]


def test_zone_searches_stop_too():
    report = check(
        Counters("predicate"),
        [below_three, below_six],
        on_progress=interrupt_thinking,
        timing=Timing(delay="1..2ms"),
    )
    assert report.stopped_by == "interrupt"
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.VIOLATED, Outcome.UNKNOWN]


def test_the_time_limit_interrupts_a_hanging_model():
    report = check(Counters("handler"), below_six, limits=Limits(max_seconds=0.05))
    assert report.stopped_by == "max_seconds"
    assert report.verdicts[0].why.startswith("stopped after 0.05 s, at ")


@pytest.mark.parametrize(("thinks_at", "states"), [(0, 0), (4, 5)])
def test_plain_systems_stop_too(thinks_at, states):
    class Counting:
        def initial(self):
            think_if(thinks_at == 0)
            return [0]

        def steps(self, state):
            think_if(state == thinks_at)
            return [("count", state + 1)]

    report = check(Counting(), always(lambda state: state < 9, name="small"), on_progress=interrupt_thinking)
    assert (report.stopped_by, report.statistics.states) == ("interrupt", states)


class Clock:
    """A clock that advances one second on every call of the main thread. The calls of watchdogs vary with the load."""

    seconds = 0.0

    def monotonic(self) -> float:
        if threading.current_thread() is threading.main_thread():
            self.seconds += 1
        return self.seconds


@always
def first_is_no_laggard(world):
    """The first is not behind all others at the end."""
    return world["A"].count > 0 or world["B"].count < 5


class Alike(Counters):
    """Two counters that are declared interchangeable."""

    def interchangeable(self):
        return [["A", "B"]]


def test_a_restart_without_symmetry_gets_no_extra_time(monkeypatch):
    clock = Clock()
    monkeypatch.setattr(time_limit, "GRACE_SECONDS", math.inf)
    for module in (time_limit, tables, searching):
        monkeypatch.setattr(module, "time", clock)

    def seconds_of(**how):
        before = clock.seconds
        report = check(Alike(""), first_is_no_laggard, **how)
        return report, clock.seconds - before

    alone, enough = seconds_of(symmetry=False, limits=Limits(max_seconds=1e9))
    again, needed = seconds_of(limits=Limits(max_seconds=1e9))
    assert alone.is_complete
    assert again.is_complete
    assert needed > enough + 2
    assert seconds_of(symmetry=False, limits=Limits(max_seconds=enough))[0].is_complete
    assert seconds_of(limits=Limits(max_seconds=enough))[0].stopped_by == "max_seconds"
