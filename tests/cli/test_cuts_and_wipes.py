"""Cuts and wipes in every command and format."""

import json

import pytest
from attrs import frozen

from everyway import Limits, Outcome, UsageError, assume, check, climb, simulate
from everyway.explorer.automatic.frontier.space.axes import axes_of
from everyway.language import Faults, System
from everyway.models.split_brain import SplitBrain
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import CounterexampleFound, assert_survives

BREAKS = [("3pc", "cuts", 2), ("3pc", "wipes", 1)]
KINDS = ["cuts", "wipes"]


@pytest.mark.slow
@pytest.mark.parametrize(("model", "kind", "count"), BREAKS)
def test_a_counterexample_is_reported_drawn_and_stored(everyway, tmp_path, model, kind, count):
    test, picture = tmp_path / "test_it.py", tmp_path / "run.svg"
    words = ["check", model, "-p", "agreement", f"--{kind}", count]
    done = everyway(*words, "--json", "--as-test", test, "--diagram", picture)
    report = json.loads(done.stdout)
    assert report["bounds"]["faults"][kind] == {"count": count, "only": []}
    faults = [step for step in report["verdicts"][0]["trace"]["steps"] if step["is_fault"]]
    assert [step["kind"] for step in faults] == [kind[:-1]] * count
    for step in faults:
        text = "link from {} to {} is cut".format(*step["link"]) if kind == "cuts" else "with an empty disk"
        assert text in test.read_text(encoding="utf-8")
    drawn = picture.read_text(encoding="utf-8").count(
        ">link cut<" if kind == "cuts" else "with an empty disk"
    )
    assert drawn >= count
    defined = {}
    exec(test.read_text(encoding="utf-8"), defined)
    with pytest.raises(CounterexampleFound, match="violated by this schedule"):
        defined["test_agreement"]()


@pytest.mark.parametrize("kind", KINDS)
def test_walks_are_the_same_on_both_engines(kind):
    reports = [
        simulate(TwoPhaseCommit(), "agreement", walks=20, seed=1, engine=engine, **{kind: 2})
        for engine in ("auto", "reference")
    ]
    assert reports[0].statistics.action_counts == reports[1].statistics.action_counts
    assert kind[:-1] in {action.kind.value for action in reports[0].statistics.action_counts}


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
def test_every_way_to_search_has_the_same_verdicts(tmp_path, kind):
    def run(**options):
        report = check(TwoPhaseCommit(), ["agreement", "non-blocking"], **{kind: 1}, **options)
        return [verdict.outcome for verdict in report.verdicts], report.statistics.states

    plain = run(engine="reference", symmetry=False)
    run(symmetry=False, checkpoints=tmp_path / "kept", limits=Limits(max_states=30))
    assert run(symmetry=False, checkpoints=tmp_path / "kept", resumes=True) == plain
    for options in ({"engine": "diagrams"}, {"spill": tmp_path / "spill"}, {"search": "dfs"}):
        assert run(symmetry=False, **options) == plain, options
    for options in ({"symmetry": True}, {"reduce": True}):
        assert run(**options)[0] == plain[0], options


@pytest.mark.parametrize("kind", KINDS)
def test_the_automatic_search_raises_them_only_on_request(kind):
    @frozen
    class Asking(TwoPhaseCommit):
        assumes = (assume(**{kind: 0}),)

    systems = System(TwoPhaseCommit()), System(TwoPhaseCommit(), Faults(**{kind: 1})), System(Asking())
    found = [[axis.usual for axis in axes_of(system) if axis.name == kind] for system in systems]
    assert found == [[], [0], [0]]


@pytest.mark.slow
def test_a_fault_that_is_assumed_away_is_a_known_limit():
    @frozen
    class OnGoodDisks(TwoPhaseCommit):
        assumes = (assume(wipes=0),)

    standing = climb(OnGoodDisks(1), "agreement", workers=1, max_work=3, quick=True)["agreement"]
    assert standing.outcome is Outcome.HOLDS
    assert [one.combination.describe() for one in standing.known_limits] == ["1 wipe"]


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "count"), [one[1:] for one in BREAKS])
def test_assert_survives_tries_them(kind, count):
    with pytest.raises(CounterexampleFound, match=f"{count} {kind[:-1]}"):
        assert_survives(ThreePhaseCommit(), "agreement", **{kind: count})


def test_a_parameter_called_cuts_is_not_the_fault(everyway):
    report = json.loads(
        everyway("check", "split-brain", "--param", "cuts=0", "--crashes", 0, "--json").stdout
    )
    assert (report["model"]["parameters"]["cuts"], report["bounds"]["faults"]["cuts"]["count"]) == (0, 0)
    with pytest.raises(UsageError, match="has a parameter 'cuts'"):
        climb(SplitBrain(), cuts=1, workers=1)


@pytest.mark.parametrize("kind", KINDS)
def test_a_model_without_nodes_refuses_them_by_name(everyway, kind):
    assert f"Leave out {kind}." in " ".join(everyway.complaint("check", "job-table", f"--{kind}", 1).split())


def test_conformance_tests_refuse_wipes(everyway):
    assert "cannot inject wipes" in everyway.complaint(
        "conform", "2pc", "--role", "participant", "--wipes", 1
    )
