"""The plan samples rounds within the model's assumptions, and reports a run with the faults that it needs."""

import math

import pytest
from attrs import frozen
from testkit import figure_8, pre_vote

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
from everyway.automatic.frontier import agenda
from everyway.automatic.frontier.agenda import Agenda
from everyway.automatic.frontier.checks.tasks import CheckTemplate
from everyway.automatic.frontier.climb import Climb
from everyway.automatic.frontier.planning import plan
from everyway.automatic.frontier.planning.stages import rounds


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
    monkeypatch.setattr(Agenda, "_minimise", lambda *_, **__: None)
    monkeypatch.setattr(agenda, "single_faults", lambda *_: [])


def search(model, promises=None, **options):
    return climb(
        model, promises, within=math.inf, max_work=100, workers=1, quick=True, stop_at_bug=True, **options
    )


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


@pytest.mark.slow
@pytest.mark.campaign
@pytest.mark.parametrize(
    ("model", "promise"),
    [(figure_8.RaftLog, "state machine safety"), (pre_vote.Wrong, "a leader can be elected")],
)
def test_a_quick_search_finds_the_classic_mistakes_of_raft(model, promise):
    found = search(model())
    assert (found.mistakes[0].verdict.property.name, found.work < 15) == (promise, True)
