"""The plan samples rounds within the model's assumptions, and reports a run with the faults that it needs."""

import math

import pytest
from attrs import frozen
from testkit import figure_8, pre_vote
from testkit.planning import bare_climb, keep_stages, replace_stage, set_limits

from everyway import (
    Fairness,
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    assume,
    choice,
    climb,
    durable,
    on,
    parameter,
    recoverable,
    timeout,
)
from everyway.api.recheck import finding_again
from everyway.explorer.automatic.frontier import agenda
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.planning import plan
from everyway.explorer.automatic.frontier.planning.stages import deep_bugs, rounds
from everyway.explorer.automatic.rounds.search import RoundSearch
from everyway.language import System
from everyway.reports.frontier_table import cell
from everyway.support.catalogue import PLACES


class Claim(Message):
    term: int


@frozen
class Candidate(Node):
    can_crash = False
    term: int = durable(0)

    @timeout
    def campaign(self):
        return self.become(term=self.term + 1).send("voter", Claim(self.term + 1))


@frozen
class Voter(Node):
    can_crash = False
    term: int = durable(0)

    @on(Claim)
    def follow(self, claim):
        return self.become(term=max(self.term, claim.term))


@frozen
class Election(Protocol):
    def nodes(self):
        return {"candidate": Candidate(), "voter": Voter()}

    def promises(self):
        return [always(lambda world: world["candidate"].term - world["voter"].term <= 3, name="close")]


@pytest.fixture
def only_rounds(monkeypatch):
    monkeypatch.setattr(plan, "STAGES", [plan.Stage("probes", rounds.sample_early)])
    monkeypatch.setattr(agenda, "after_rounds", lambda *_: [])


def search(model, promises=None, **options):
    return bare_climb(model, promises, max_work=100, quick=True, stop_at_bug=True, **options)


def needed_faults(found):
    return [dict(mistake.combination.faults) for mistake in found.mistakes]


@pytest.mark.usefixtures("only_rounds")
@pytest.mark.parametrize("network", ["bag", "fifo"])
@pytest.mark.parametrize(
    ("limits", "faults"),
    [
        ({"losses": 0}, [{"premature": 3}]),
        ({"premature": 0}, [{"losses": 3}]),
        ({"premature": 2, "losses": 0}, []),
        ({"premature": 0, "losses": 0}, []),
    ],
)
def test_a_run_has_only_faults_that_the_assumptions_allow(network, limits, faults):
    class Assuming(Election):
        assumes = (assume(**limits),)

    found = search(Assuming(), network=network)
    assert (needed_faults(found), list(found.known_limits)) == (faults, [])
    assert found["close"].outcome is (Outcome.VIOLATED if faults else Outcome.UNKNOWN)


def test_a_single_fault_is_reported_although_the_rounds_have_used_several(monkeypatch):
    monkeypatch.setattr(plan, "STAGES", [plan.Stage("probes", rounds.sample_early)])
    set_limits(monkeypatch, MIN_SLICE_WORK=0.1)
    assert needed_faults(search(Election()))[0] == {"partitions": 1}


@pytest.mark.usefixtures("only_rounds")
def test_no_fault_strikes_a_node_that_cannot_fail(monkeypatch):
    monkeypatch.setattr(Candidate, "can_fail", False)
    assert needed_faults(search(Election())) == []


@pytest.mark.usefixtures("only_rounds")
def test_a_violation_that_rests_on_an_unlimited_budget_is_dropped():
    limited = always(lambda world: world.faults_left("losses") < math.inf, name="limited")
    assert needed_faults(search(Election(), limited)) == []


@frozen
class Repeater(Node):
    @choice
    def repeat(self):
        return self.send("voter", Claim(1))


@pytest.mark.usefixtures("only_rounds")
def test_a_trap_that_rests_on_a_withheld_copy_is_dropped():
    class Repeating(Protocol):
        def nodes(self):
            return {"candidate": Repeater(), "voter": Voter()}

        assumes = (assume(crashes=0, duplicates=0),)

    found = search(Repeating(), recoverable(lambda world: len(world.in_flight()) > 1, name="two copies"))
    assert (needed_faults(found), list(found.unconfirmed)) == ([], [])


@pytest.mark.parametrize(("strength", "restarts"), [("none", 0), ("weak", 1)])
def test_a_node_stays_down_in_a_trap_only_if_restarts_are_not_fair(strength, restarts):
    class Model(pre_vote.Right):
        fairness = Fairness(restarts=strength)

    evidence = Climb(Model(), CheckTemplate(None, ())).evidence
    trap, _ = rounds.choose_targets(evidence, evidence.space.default)
    assert [evidence.space.level(kind, trap.levels) for kind in ("crashes", "restarts")] == [1, restarts]


def test_the_late_search_also_tries_one_more_node_and_doubled_limits():
    @frozen
    class Sized(Election):
        voters: int = parameter(1)
        terms: int = parameter(4)

        def nodes(self):
            return super().nodes() | {f"V{number}": Voter() for number in range(self.voters)}

    state = Climb(Sized(), CheckTemplate(None, ())).plan.state
    tried = [state.space.subject(request.config)[0] for [request] in rounds.sample_late(state)]
    assert tried == [{}, {"voters": 2, "terms": 8}]


@pytest.mark.parametrize(("minimises", "text"), [(False, "fails at ≤3"), (True, "fails at 3")])
def test_a_cell_claims_the_fewest_faults_only_if_one_less_is_survived(monkeypatch, minimises, text):
    class Lossy(Capped):
        assumes = (assume(premature=0, partitions=0),)

    keep_stages(monkeypatch, "probes")
    replace_stage(monkeypatch, "probes", rounds.sample_early)
    if not minimises:
        monkeypatch.setattr(agenda, "after_rounds", lambda *_: [])
    assert cell(search(Lossy(terms=4, retries=1))["close"], "losses").text == text


@frozen
class CappedCandidate(Candidate):
    terms: int = 0

    @timeout
    def campaign(self):
        return Candidate.campaign(self) if self.term < self.terms else None


@frozen
class Capped(Election):
    """Its bug needs four terms and a retry."""

    terms: int = parameter(2)
    retries: int = parameter(0)
    lease_ms: int = parameter(30_000)

    def nodes(self):
        return {"candidate": CappedCandidate(terms=self.terms if self.retries else 1), "voter": Voter()}


@pytest.mark.slow
def test_a_quick_search_finds_a_bug_beyond_the_limits_of_a_small_model():
    found = search(Capped())
    [bug] = found.mistakes
    assert bug.combination.parameters == {"terms": 4, "retries": 1}
    assert cell(found["close"], "losses").text == "any"


def test_a_limit_rises_only_as_far_as_the_model_accepts():
    @frozen
    class Validated(Capped):
        terms: int = parameter(2, no_more_than=5)
        quorum: int = parameter(2)
        patience: int = parameter(2, more="helps")

        def __attrs_post_init__(self):
            if self.quorum > 3:
                raise ValueError("there are only three nodes")

    state = Climb(Validated(), CheckTemplate(None, ())).plan.state
    state.is_large = True
    tried = [state.space.subject(request.config)[0] for [request] in rounds.sample_larger_instances(state)]
    assert tried == [{"terms": 5, "retries": 1}]


def test_a_model_need_not_be_written_for_the_raised_limits(monkeypatch):
    keep_stages(monkeypatch, "cheap cells", "larger sizes")
    set_limits(monkeypatch, FULL_WORK_AFTER=0.1)
    monkeypatch.setattr(Capped, "assumes", (assume(losses=0, premature=0, crashes=0),))
    named = always(lambda world: "abc"[world["candidate"].term] != "z", name="named")
    assert search(Capped(), named).outcome is Outcome.HOLDS


def test_a_run_at_raised_limits_is_not_searched_for_again_in_a_large_model(monkeypatch):
    def as_large(state):
        state.is_large = True
        return rounds.sample_larger_instances(state)

    monkeypatch.setattr(plan, "STAGES", [plan.Stage("larger sizes", as_large)])
    found = search(Capped())
    [bug] = found.mistakes
    assert (found.checks, finding_again(found, bug, math.inf)) == (0, None)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "sampler"), [(Election(), "sample_early"), (Capped(retries=1), "_attempts")]
)
def test_cheap_cells_do_not_wait_for_a_sampler(monkeypatch, model, sampler):
    open_cells = []

    def note(state, *_):
        open_cells.append(state.has_open_cells)
        raise KeyboardInterrupt

    def first_sample(state):
        yield state.samples([state.space.default])
        state.is_large = True

    replace_stage(monkeypatch, "single faults", first_sample)
    monkeypatch.setattr(rounds if sampler == "sample_early" else deep_bugs, sampler, note)
    search(model, always(lambda world: world["voter"].term <= world["candidate"].term, name="behind"))
    assert open_cells == [False]


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize("model", PLACES)
def test_raised_limits_accuse_no_model_of_the_library(monkeypatch, model):
    keep_stages(monkeypatch, "single faults", "larger sizes")
    set_limits(monkeypatch, FULL_WORK_AFTER=0.1)
    found = climb(model, max_work=100, workers=1, quick=True, stop_at_bug=True)
    assert [bug for bug in found.mistakes if bug.combination.parameters] == []


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize(
    ("model", "promise"),
    [(figure_8.RaftLog, "state machine safety"), (pre_vote.Wrong, "a leader can be elected")],
)
def test_a_quick_search_finds_the_classic_mistakes_of_raft(model, promise):
    found = climb(model(), max_work=100, workers=1, quick=True, stop_at_bug=True)
    assert (found.mistakes[0].verdict.property.name, found.work < 15) == (promise, True)


def test_a_run_ends_before_a_value_that_doubles_in_each_step_is_huge():
    @frozen
    class Historian(Node):
        past: tuple = durable(())

        @choice
        def update(self):
            return self.become(past=(*self.past, self.past))

    class Histories(Protocol):
        def nodes(self):
            return {"historian": Historian(), "voter": Voter()}

    def reaches(length):
        short = always(lambda world: len(world["historian"].past) < length, name="short")
        return RoundSearch(System(Histories()), [short], 0, 0.02, 0.02).run().sample is not None

    assert (reaches(9), reaches(10)) == (True, False)
