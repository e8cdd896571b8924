"""A search that is slow because of one part of the state names it, and says what to do."""

import io
import sys

import pytest
from attrs import evolve, frozen
from testkit.counters import Counter

from everyway import Limits, Message, Node, Protocol, Shared, System, action, always, check, choice, each, on
from everyway.cli.progress import ADVICE_SECONDS, progress
from everyway.explorer import Statistics
from everyway.explorer.control import bottleneck
from everyway.explorer.control.bottleneck import Bottleneck
from everyway.explorer.engines.tables.search import TableSearch
from everyway.models.gray_lamport import TwoPhase
from everyway.reports.wording import describe_coverage


class Alone(Protocol):
    def nodes(self):
        return {"A": Counter()}


def test_a_search_that_stops_at_a_limit_names_the_node():
    report = check(Alone(), [], limits=Limits(max_states=1200))
    assert list(describe_coverage(report))[1] == (
        f"the search is slow because of 1,201 distinct values of node A: {bottleneck.SHRINK_NODE}"
    )


@frozen
class Collector(Node):
    """Counts in binary, with a set of bits."""

    @choice
    def collect(self, now):
        now.seen ^= set(range(1 + min(set(range(12)) - now.seen)))


class Collecting(Protocol):
    def variables(self):
        return {"seen": frozenset()}

    def nodes(self):
        return {"A": Collector()}


@pytest.mark.slow
def test_a_set_that_is_not_split_is_named():
    found = TableSearch(System(Collecting()), limits=Limits(max_states=1100)).run().statistics.bottleneck
    assert (found.part, found.advice) == ("seen", bottleneck.SHRINK_VARIABLE)


def test_many_states_of_small_parts_are_no_bottleneck():
    statistics = TableSearch(System(TwoPhase(5))).run().statistics
    assert (statistics.states, statistics.bottleneck) == (8832, None)


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.mark.parametrize(("seconds", "is_shown"), [(0.5, False), (ADVICE_SECONDS, True)])
def test_progress_shows_the_bottleneck_after_a_while(monkeypatch, seconds, is_shown):
    from rich.status import Status

    shown = []
    monkeypatch.setattr(sys, "stderr", Terminal())
    monkeypatch.setattr(Status, "update", lambda _, group: shown.extend(map(str, group.renderables)))
    statistics = Statistics(bottleneck=Bottleneck("log", 5000, "limit it"))
    with progress() as show:
        show(evolve(statistics, seconds=seconds), 1)
    assert shown[1:] == ["the search is slow because of 5,000 distinct values of log: limit it"] * is_shown


class Lamps(Shared):
    def variables(self):
        return {"level": each(range(7), 0)}

    @action
    def brighten(self, now):
        lamp = now.pick(range(7))
        if now.level[lamp] < 2:
            now.level[lamp] += 1


@pytest.mark.parametrize(("limit", "is_violated"), [(1, True), (2, False)])
def test_the_statistics_name_a_violated_promise(limit, is_violated):
    dim = always(lambda now: now.level[0] <= limit, name="dim")
    statistics = TableSearch(Lamps(), [dim]).run().statistics
    assert statistics.violated == (("dim",) if is_violated else ())


@frozen
class Numbered(Message):
    number: int


@frozen
class Sender(Node):
    sent: int = 0

    @choice
    def send_next(self):
        return self.become(sent=(self.sent + 1) % 3).send("B", Numbered(self.sent))


@frozen
class Receiver(Node):
    @on(Numbered)
    def take(self):
        return self.stay()


class Streaming(Protocol):
    def nodes(self):
        return {"A": Sender(), "B": Receiver()}


@pytest.mark.parametrize(("bound", "names_link"), [(None, True), ("messages=30", False)])
def test_a_bound_on_messages_is_not_advised_again(monkeypatch, bound, names_link):
    monkeypatch.setattr(bottleneck, "MIN_VALUES", 40)
    reads_links = always(
        lambda world: all(one.message.number >= 0 for one in world.in_flight()), name="valid"
    )
    found = check(Streaming(), [reads_links], bound=bound, max_states=600).statistics.bottleneck
    assert (found is not None and found.is_link) == names_link
