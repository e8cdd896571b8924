"""The order of the checks, what is inferred instead of searched, and results under unlimited faults."""

import json
import math

import pytest
from attrs import frozen
from testkit.dials import Dials
from testkit.planning import bare_climb, set_limits

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    Timeouts,
    always,
    assume,
    choice,
    climb,
    durable,
    on,
    parameter,
    possible,
    restart,
    timeout,
)
from everyway.answer.case import case_of
from everyway.answer.frontier_commands import deciding_commands
from everyway.explorer.automatic.frontier.planning import requests
from everyway.explorer.automatic.frontier.results.standings import combination
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports.frontier_json import as_json
from everyway.reports.frontier_verdict import describe_outcome
from everyway.reports.frontier_wording import describe_standing


def search(model, *properties, max_work=5, **options):
    return bare_climb(model, properties or None, max_work=max_work, **options)


@pytest.fixture
def checked(monkeypatch):
    """The configuration of each check that has run on the tables, in words."""
    names, record = [], requests.History.record

    def note(self, request, result):
        if not result.is_from_reduced_search:
            names.append(combination(self._evidence, request.config).describe())
        record(self, request, result)

    monkeypatch.setattr(requests.History, "record", note)
    return names


def cells(frontier, name):
    (promise,) = [one for one in as_json(frontier)["promises"] if one["property"] == name]
    return {kind: cell.get("survives", cell) for kind, cell in promise["by_fault"].items()}


def lines(frontier, name):
    return [line for line, _ in describe_standing(frontier, frontier[name])]


@pytest.mark.slow
@pytest.mark.usefixtures("without_reduced_search")
def test_single_faults_come_first(checked):
    search(TwoPhaseCommit(), "agreement", max_work=0.8)
    assert checked[:7] == [
        "no faults",
        *("1 loss", "1 duplicate", "1 crash", "1 crash with restart", "1 partition", "1 early timeout"),
    ]
    # A sample of a single fault may be followed by its complete search.
    assert [one for one in checked[7:] if one not in checked[:7]][:2] == ["2 losses", "1 loss + 1 duplicate"]


def test_agreement_survives_any_number_of_faults():
    found = search(TwoPhaseCommit(), "agreement", max_work=0.5)
    assert lines(found, "agreement") == ["survives any number of faults"]
    json.dumps(as_json(found), allow_nan=False)


class Ping(Message): ...


@frozen
class Sender(Node):
    has_sent: bool = durable(False)

    @choice
    def start(self):
        return None if self.has_sent else self.become(has_sent=True).send("R", Ping())


@frozen
class Receiver(Node):
    has_heard: bool = durable(False)
    has_given_up: bool = durable(False)

    @on(Ping)
    def hear(self):
        return self.become(has_heard=True)

    @timeout
    def give_up(self):
        return None if self.has_heard or self.has_given_up else self.become(has_given_up=True)


class Late(Protocol):
    def nodes(self):
        return {"S": Sender(), "R": Receiver()}


class Early(Late):
    timeouts = Timeouts.EARLY


def test_any_number_of_partitions_is_decided_on_ordered_links():
    found = search(Early(), always(lambda world: True, name="anything"), network="fifo", quick=True)
    assert cells(found, "anything")["partitions"] == "any"


def test_with_late_timeouts_a_delay_is_not_harmless():
    found = search(Late(), always(lambda world: not world["R"].has_given_up, name="patient"), quick=True)
    assert cells(found, "patient")["partitions"] == cells(found, "patient")["losses"] == {"broken_by": 1}


def test_nothing_is_inferred_for_a_promise_that_reads_a_partition_in_disguise():
    def is_connected_or_up(world):
        return all(world.up) or not getattr(world, "IS_PARTITIONED".lower())

    found = search(Early(), always(is_connected_or_up, name="one at a time"), stop_at_bug=True)
    assert [str(one.combination) for one in found.mistakes] == ["1 crash + 1 partition"]


def test_no_budget_is_unlimited_for_a_promise_that_reads_it(checked):
    search(Late(), always(lambda world: world.faults_left("losses") >= 0, name="counts"), max_work=0.3)
    assert not [one for one in checked if "any number" in one]


def test_a_violation_with_early_timeouts_alone_is_not_reported():
    class Quiet(Late):
        assumes = assume(losses=0, partitions=0, premature=0, crashes=0)

    found = search(Quiet(), always(lambda world: not world["R"].has_given_up, name="patient"), quick=True)
    assert found.outcome is Outcome.HOLDS
    assert cells(found, "patient")["duplicates"] in range(3, 100)


@frozen
class Counter(Node):
    most: int
    starts: int = durable(0)

    @restart
    def count(self):
        return self.become(starts=min(self.most, self.starts + 1))


@frozen
class Restarting(Protocol):
    most: int = parameter(6, at_least=6, no_more_than=6)

    def nodes(self):
        return {"N": Counter(self.most)}


def test_a_violation_under_unlimited_faults_is_reported_with_the_fewest():
    found = search(Restarting(), always(lambda world: world["N"].starts < 5, name="few"))
    (bug,) = found.mistakes
    assert (bug.combination.describe(), len(case_of(bug).counterexample().steps)) == (
        "5 crashes with restart",
        10,
    )
    assert cells(found, "few") == {"crashes": "any", "restarts": {"broken_by": 5}}


@frozen
class EndlessCounter(Counter):
    @restart
    def count(self):
        return self.become(starts=self.starts + 1)


class Endless(Protocol):
    def nodes(self):
        return {"N": EndlessCounter(0)}


@pytest.mark.slow
def test_numbers_remain_if_unlimited_faults_have_infinitely_many_states():
    found = search(Endless(), always(lambda world: True, name="anything"), max_work=math.inf)
    assert found.is_done
    assert cells(found, "anything")["restarts"] in range(6, 200)


def test_a_goal_that_needs_a_fault_is_no_bug():
    restarted = possible(lambda world: world["N"].starts == 1, name="restarted")
    found = search(Restarting(), restarted, stop_at_bug=True)
    assert (found.outcome, lines(found, "restarted")) == (
        Outcome.HOLDS,
        ["reached, for example with 1 crash with restart"],
    )
    assert as_json(found)["promises"][0]["needs_faults"] == {"crashes": 1, "restarts": 1}


def test_a_goal_that_no_fault_reaches_is_a_bug_once_the_faults_were_tried():
    never = possible(lambda world: world["N"].starts == 7, name="seven")
    found = search(Restarting(), never, stop_at_bug=True)
    assert (found.outcome, describe_outcome(found), lines(found, "seven")) == (
        Outcome.VIOLATED,
        'Bug found: "seven" is never reached.',
        [
            "not reached without faults, nor with any number of crashes or crashes with restart, one kind at a time"
        ],
    )
    found = search(Restarting(), never, max_work=0.01)
    assert found.outcome is Outcome.UNKNOWN
    assert list(deciding_commands(found, ["m.py"])) == ["everyway check m.py --max-work 100"]


@pytest.mark.slow
@pytest.mark.usefixtures("without_reduced_search")
def test_a_check_that_hits_its_limit_is_continued(monkeypatch, checked, tmp_path):
    set_limits(monkeypatch, CELL_WORK=0.05, PROBES=0, DEEP_ATTEMPTS=0)
    stopped = climb(Dials(), max_work=1, workers=1, checkpoints=tmp_path)
    assert stopped.outcome is Outcome.UNKNOWN
    assert list(deciding_commands(stopped, ["m.py"])) == ["everyway check m.py --crashes 0 --reduce"]
    assert len(checked) >= 2
    assert climb(Dials(), max_work=5, workers=1, checkpoints=tmp_path, resumes=True).outcome is Outcome.HOLDS


@frozen
class Ticker(Node):
    most: float
    ticks: int = durable(0)

    @choice
    def tick(self):
        return self.become(ticks=self.ticks + 1) if self.ticks < self.most else None


class Ticking(Protocol):
    def nodes(self):
        return {"T": Ticker(math.inf)}


class Wide(Protocol):
    def nodes(self):
        return {f"T{number}": Ticker(9) for number in range(6)}


@pytest.mark.slow
@pytest.mark.parametrize(("model", "component"), [(Ticking(), "node T, field ticks"), (Wide(), None)])
def test_a_counter_without_a_bound_is_named_and_a_larger_limit_is_not_advised(model, component, monkeypatch):
    set_limits(monkeypatch, MAX_DEPTH=2)
    found = search(model, always(lambda world: True, name="anything"), max_work=0.01)
    assert (found.growth and found.growth.component) == component
    assert bool(list(deciding_commands(found, ["model"]))) == (component is None)


def test_a_counter_is_named_if_the_first_check_is_interrupted(monkeypatch):
    def interrupt(_):
        raise KeyboardInterrupt

    monkeypatch.setattr(
        "everyway.explorer.automatic.frontier.results.undecided.HURRIED_PROBE_SECONDS", math.inf
    )
    found = search(Ticking(), always(lambda world: True, name="anything"), on_progress=interrupt)
    assert (found.checks, found.growth.component) == (0, "node T, field ticks")
