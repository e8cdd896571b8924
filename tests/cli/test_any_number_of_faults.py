"""Budgets without a limit: ``--crashes any``."""

import json
import math

import pytest

from everyway import Faults, Limits, Outcome, System, UsageError, at_most, check, climb, simulate
from everyway.models.alternating_bit import AlternatingBit
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import CounterexampleFound, assert_survives

ANY = {"crashes": "any", "restarts": "any", "losses": "any", "partitions": "any"}


def test_it_is_written_as_any_or_as_infinity():
    assert Faults(crashes="any") == Faults(crashes=math.inf) == Faults(crashes=at_most("any"))
    assert Faults(heals="any") == Faults()
    system = System(TwoPhaseCommit(), Faults(crashes="any:C", restarts=1, losses="any", premature="any"))
    assert (
        system.fault_bounds
        == "any number of crashes (C only), restarts ≤ 1, any number of losses and premature timeouts"
    )


@pytest.mark.slow
def test_every_way_to_search_has_the_same_states(tmp_path):
    def run(symmetry=False, **options):
        report = check(TwoPhaseCommit(1), ["agreement", "non-blocking"], symmetry=symmetry, **ANY, **options)
        return [verdict.outcome for verdict in report.verdicts], report.statistics.states

    plain = run(engine="reference")
    assert plain[0] == [Outcome.HOLDS, Outcome.VIOLATED]
    run(checkpoints=tmp_path / "kept", limits=Limits(max_states=30))
    assert run(checkpoints=tmp_path / "kept", resumes=True) == plain
    for options in ({"engine": "diagrams"}, {"spill": tmp_path / "spill"}, {"search": "dfs"}):
        assert run(**options) == plain, options
    assert run(reduce=True)[0] == plain[0]


def test_liveness_assumes_that_faults_eventually_stop():
    promise = "everything is delivered"
    assert check(AlternatingBit(), promise, losses="any")[promise].outcome is Outcome.HOLDS


@pytest.mark.slow
def test_a_counterexample_is_reported_and_stored(everyway, tmp_path):
    words, test = ["check", "2pc", "-p", "non-blocking", "--crashes", "any:C"], tmp_path / "test_it.py"
    report = json.loads(everyway(*words, "--json", "--as-test", test).stdout)
    assert report["bounds"]["faults"]["crashes"] == {"count": "any", "only": ["C"]}
    assert "a crash: without one the promise holds" in everyway(*words, "-v").stdout
    assert 'crashes="any:C"' in test.read_text(encoding="utf-8")
    defined = {}
    exec(test.read_text(encoding="utf-8"), defined)
    with pytest.raises(CounterexampleFound, match="violated by this schedule"):
        defined["test_non_blocking"]()


def test_walks_are_the_same_on_both_engines_and_are_shrunk():
    reports = [
        simulate(TwoPhaseCommit(), "non-blocking", walks=30, seed=1, engine=engine, **ANY)
        for engine in ("auto", "reference")
    ]
    assert reports[0].verdicts == reports[1].verdicts
    assert reports[0]["non-blocking"].outcome is Outcome.VIOLATED


@pytest.mark.parametrize("search", [climb, assert_survives])
def test_the_automatic_search_refuses_it(search):
    with pytest.raises(UsageError, match="crashes has no limit"):
        search(TwoPhaseCommit(), crashes="any", **{"workers": 1} if search is climb else {})
