"""The cheap checks that change the answer come first, and the plan has an end. Work is counted, so this is exact."""

import pytest
from attrs import frozen
from testkit.planning import bare_climb, keep_stages, omit_stages, set_limits
from testkit.transfer import Careful

from everyway import Message, Node, Outcome, Protocol, always, climb, durable, on, timeout, volatile
from everyway.explorer.automatic.frontier.results.progress import stop_after
from everyway.models.raft import Raft
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.reports.frontier_wording import describe_standing, undecided_faults


def search(model, max_work, *promises, **options):
    return bare_climb(model, promises or None, max_work=max_work, stop_at_bug=True, **options)


@pytest.mark.campaign
@pytest.mark.slow
def test_a_bug_that_needs_one_more_term_is_found_early():
    class VotesByLength(Raft):
        server_class = Raft.variants()["longest-log"].server_class

    stop = stop_after(10**9, 10**9, stop_at_first_bug=True)
    assert search(VotesByLength(), 5, on_progress=stop).outcome is Outcome.VIOLATED


@pytest.mark.slow
def test_pairs_of_faults_come_before_many_of_one_kind():
    breaks = search(ThreePhaseCommit(), 1.5, "agreement")["agreement"].breaks
    assert {"losses": 1, "premature": 1} in [found.combination.faults for found in breaks]


def test_a_counterexample_is_ready_after_the_first_stage():
    stages = []

    def note(running):
        if running.has_counterexample:
            stages.append(running.stage)

    assert search(Careful(), 100, on_progress=note).is_done
    assert list(dict.fromkeys(stages))[:2] == ["single faults", "all faults at once"]


@pytest.mark.campaign
@pytest.mark.slow
def test_a_cell_is_tried_after_a_smaller_one_has_needed_a_second_try(monkeypatch):
    keep_stages(monkeypatch, "the table", "remaining cells")
    set_limits(monkeypatch, CELL_WORK=0.05, WIDE_SAMPLE_SCALE=1)
    found = climb(ThreePhaseCommit(participants=3), "non-blocking", max_work=100, workers=1, stop_at_bug=True)
    assert found["non-blocking"].most_survived("restarts") >= 1


STORES = frozenset({"A", "B"})


class Begin(Message): ...


class Go(Message): ...


class Prepare(Message): ...


class Prepared(Message): ...


@frozen
class Coordinator(Node):
    phase: str = volatile("idle")
    votes: frozenset = volatile(frozenset())
    committed: bool = durable(False)

    @timeout
    def start_round(self):
        if not self.committed:
            return self.become(phase="asking", votes=frozenset()).send("A", Begin())

    @on(Go)
    def prepare(self):
        if self.phase == "asking":
            return self.become(phase="preparing").send(STORES, Prepare())

    @on(Prepared)
    def count(self, message, sender):
        if self.phase == "preparing":
            votes = self.votes | {sender}
            return self.become(votes=votes, committed=votes == STORES)


@frozen
class Store(Node):
    prepared: bool = durable(False)

    @on(Begin)
    def allow(self):
        return self.send("C", Go())

    @on(Prepare)
    def prepare(self):
        return self.become(prepared=True).send("C", Prepared())


@always
def validity(world):
    return not world["C"].committed or all(store.prepared for store in world.nodes(Store))


class Rounds(Protocol):
    """Each round sends another request to a store that is cut off."""

    def nodes(self):
        return {"C": Coordinator(), "A": Store(), "B": Store()}

    def promises(self):
        return [validity]


@pytest.mark.slow
def test_all_faults_are_tried_at_once_although_fewer_have_infinitely_many_states():
    def lines(found):
        return [line for line, _ in describe_standing(found, found["validity"])]

    expected = ["survives any number of faults"]

    def stop(progress):
        if lines(progress.preview()) == expected:
            raise KeyboardInterrupt

    interrupted = "undecided: interrupted before slow choices and cut links were tried"
    found = climb(Rounds(), max_work=5, workers=1, stop_at_bug=True, on_progress=stop)
    assert lines(found) == [*expected, interrupted]


@pytest.mark.usefixtures("without_reduced_search")
def test_a_link_that_keeps_growing_gets_a_bound(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    set_limits(monkeypatch, MAX_DEPTH=4)
    found = search(Rounds(), 3, quick=True)
    assert ([name for name, _ in found.bound.limits], undecided_faults(found)) == (["messages"], [])
