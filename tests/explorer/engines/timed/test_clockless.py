"""The reduced search without clocks proves only what holds under all durations and with any number of copies."""

import pytest
from attrs import frozen
from testkit.random_cases import CAMPAIGN, assert_few_skips
from testkit.random_timed_cases import random_case

from everyway import (
    Limits,
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    durable,
    leads_to,
    on,
    possible,
    timeout,
)
from everyway.explorer import Check
from everyway.explorer.decide import decide
from everyway.explorer.engine import Allowance
from everyway.explorer.engines.timed.search import TimedSearch
from everyway.explorer.portfolio.adapters.reduced import CLOCKLESS


class Ping(Message): ...


@frozen
class Sender(Node):
    @timeout(after="1s")
    def ping(self):
        return self.send("receiver", Ping())


@frozen
class Receiver(Node):
    has_heard: bool = durable(False)
    has_given_up: bool = durable(False)

    @on(Ping)
    def hear(self):
        return self.become(has_heard=True)

    @timeout(after="5s")
    def give_up(self):
        if not (self.has_heard or self.has_given_up):
            return self.become(has_given_up=True)


@always
def is_a_flag(world):
    return world["receiver"].has_heard in (False, True)


@always
def never_gives_up(world):
    return not world["receiver"].has_given_up


@possible
def gives_up(world):
    return world["receiver"].has_given_up


class Pings(Protocol):
    receiver = Receiver

    def nodes(self):
        return {"sender": Sender(), "receiver": self.receiver()}

    def promises(self):
        return [is_a_flag, never_gives_up, gives_up]


def without_clocks(prepared):
    return decide(prepared, CLOCKLESS, Allowance(1))


def test_an_invariant_that_needs_no_durations_holds():
    decision = without_clocks(Check.of(Pings(), [is_a_flag], partitions=1))
    assert ([one.outcome for one in decision.verdicts], decision.audit.difference) == ([Outcome.HOLDS], "")


def test_no_run_counts():
    verdicts = without_clocks(Check.of(Pings(), [never_gives_up, gives_up])).verdicts
    assert [(one.outcome, one.path) for one in verdicts] == [(Outcome.UNKNOWN, None)] * 2


def test_no_handler_counts_as_used():
    statistics = without_clocks(Check.of(Pings(), [is_a_flag], crashes=1)).search.statistics
    assert {step.kind.value for step in statistics.action_counts} == {"crash"}


def test_a_withheld_copy_is_covered():
    @frozen
    class Counter(Node):
        """Pings pile up until it opens."""

        is_open: bool = durable(False)
        count: int = durable(0)

        @timeout(after="5s")
        def open(self):
            if not self.is_open:
                return self.become(is_open=True).send("sender", Stop())

        @on(Ping)
        def hear(self):
            if self.is_open:
                return self.become(count=min(2, self.count + 1))

    class Stop(Message): ...

    @frozen
    class Stopping(Node):
        is_stopped: bool = durable(False)

        @timeout(after="1s")
        def ping(self):
            if not self.is_stopped:
                return self.send("receiver", Ping())

        @on(Stop)
        def stop(self):
            return self.become(is_stopped=True)

    class Counting(Protocol):
        def nodes(self):
            return {"sender": Stopping(), "receiver": Counter()}

    few = always(lambda world: world["receiver"].count < 2, name="few")
    assert [one.outcome for one in without_clocks(Check.of(Counting(), [few])).verdicts] == [Outcome.UNKNOWN]


def test_a_deadline_is_refused():
    in_time = leads_to(
        lambda _: True, lambda world: world["receiver"].has_heard, within="0.5s", name="in time"
    )
    prepared = Check.of(Pings(), [in_time])
    assert CLOCKLESS.obstacle(prepared)
    assert [one.outcome for one in without_clocks(prepared).verdicts] == [Outcome.UNKNOWN]


def test_it_is_refused_where_a_duplicate_is_no_copy():
    @frozen
    class Reliable(Receiver):
        can_fail = False

    class ReliablePings(Pings):
        receiver = Reliable

    assert not CLOCKLESS.obstacle(Check.of(Pings(), [is_a_flag]))
    assert CLOCKLESS.obstacle(Check.of(Pings(), [is_a_flag], network="fifo"))
    assert CLOCKLESS.obstacle(Check.of(ReliablePings(), [is_a_flag]))


@pytest.mark.parametrize(
    "seeds", [range(30), pytest.param(range(30, 400), marks=CAMPAIGN)], ids=["first", "more"]
)
def test_each_world_of_the_zones_is_covered(seeds):
    compared = set()
    anything = always(lambda _: True, name="anything")
    for seed in seeds:
        case = random_case(seed)
        prepared = Check.of(case.model, [anything], **{**case.options, "deadlock": False})
        if CLOCKLESS.obstacle(prepared):
            continue
        search = CLOCKLESS.search(prepared, Allowance(0.3))
        if search.is_complete:
            zones = TimedSearch(prepared.system, prepared.timing, limits=Limits(max_states=300)).run()
            is_covered, _ = search.recall(list(zones.worlds), ())
            assert all(is_covered), seed
            compared.add(seed)
    assert_few_skips((seed not in compared for seed in seeds), 0.95)
