"""Both engines give the same report, and unknown engines and searches are refused."""

import pytest
from testkit.one_search import one_search
from testkit.plain_systems import Graph

from everyway import Faults, Limits, Outcome, System, UsageError, check, possible
from everyway.explorer import Check, Exploration, explore
from everyway.explorer.engines.tables.search import TableSearch
from everyway.models.gray_lamport import TwoPhase
from everyway.models.three_phase_commit import Textbook
from everyway.models.two_phase_commit import TwoPhaseCommit

ENGINES = ("auto", "reference")
every_engine = pytest.mark.parametrize("engine", ENGINES)


def everything(report):
    """Return the contents of a report, except its duration."""
    report.statistics.seconds = 0
    verdicts = [
        (v.property.name, v.outcome, v.path, v.broken, v.is_shortest, v.why, set(v.trapped))
        for v in report.verdicts
    ]
    text = (report.outcome, report.check.bounds, report.is_complete, report.stopped, report.stopped_by)
    return text, verdicts, report.statistics, report.findings


@pytest.mark.parametrize(
    ("protocol", "options"),
    [
        (TwoPhaseCommit(), {"faults": Faults(crashes=1)}),
        (
            TwoPhaseCommit(),
            {
                "faults": Faults(losses=1),
                "network": "fifo",
                "timeouts": "early",
                "limits": Limits(max_depth=5),
            },
        ),
        (TwoPhase(3), {}),
    ],
    ids=["2pc", "2pc fifo", "gray-lamport"],
)
def test_the_report_does_not_depend_on_the_engine(protocol, options):
    expected = everything(check(protocol, engine="reference", **options))
    assert everything(check(protocol, symmetry=False, **options)) == expected


@pytest.mark.slow
def test_a_counterexample_is_replayed_whichever_engine_found_it():
    report = one_search(Textbook(), faults=Faults(crashes=1), symmetry=False)
    expected = one_search(Textbook(), faults=Faults(crashes=1), engine="reference")
    assert report.outcome is Outcome.VIOLATED
    for verdict, other in zip(report.verdicts, expected.verdicts, strict=True):
        if verdict.path is not None:
            assert str(report.trace(verdict)) == str(expected.trace(other))


@every_engine
def test_both_engines_report_a_state_limit_alike(engine):
    report = one_search(
        TwoPhaseCommit(), faults=Faults(crashes=1), engine=engine, limits=Limits(max_states=50)
    )
    assert (report.stopped_by, report.statistics.states) == ("max_states", 50)
    assert report.stopped == "stopped at the limit of 50 states"


# Choice of engine.


def test_protocols_are_explored_on_tables_unless_the_reference_is_asked_for():
    system = System(TwoPhase(2))
    kinds = {engine: type(explore(Check(system, engine=engine))) for engine in ENGINES}
    assert kinds == {"auto": TableSearch, "reference": Exploration}


@every_engine
def test_depth_first_search_runs_on_tables_also_when_its_depth_is_limited(engine):
    exploration = explore(Check(System(TwoPhase(2)), search="dfs", engine=engine, symmetry=False))
    assert isinstance(exploration, Exploration) == (engine == "reference")
    assert exploration.statistics.states == 56
    limited = explore(
        Check(System(TwoPhase(2)), search="dfs", engine=engine, symmetry=False, limits=Limits(max_depth=3))
    )
    assert isinstance(limited, Exploration) == (engine == "reference")
    # The same count as breadth-first: a state first seen deep is expanded again when reached by a shorter path.
    broad = explore(Check(System(TwoPhase(2)), limits=Limits(max_depth=3), symmetry=False))
    assert limited.statistics.states == broad.statistics.states == 28


def test_a_checkpoint_that_cannot_be_written_is_reported(tmp_path, monkeypatch):
    def refuse(*_):
        raise OSError(28, "No space left on device")

    monkeypatch.setattr("everyway.explorer.engines.tables.checkpoints.checkpoint._write_array", refuse)
    monkeypatch.setattr("everyway.explorer.engines.tables.checkpoints.checkpoint.MAX_INTERVAL_SECONDS", 0.0)
    limits = Limits(max_seconds=0)
    report = check(TwoPhase(2), limits=limits, checkpoints=tmp_path / "kept")
    assert "No space left on device" in report.statistics.checkpoint_error


def test_an_unknown_search_is_refused():
    with pytest.raises(UsageError, match="unknown search 'bsf'"):
        explore(Check(System(TwoPhase(2)), search="bsf"))


@every_engine
def test_plain_transition_systems_are_explored_whatever_the_engine(engine):
    graph = Graph({0: [1, 2], 1: [3], 2: [3], 3: [3]})
    reaches = possible(lambda state: state == 3, name="reaches three")
    assert isinstance(explore(Check(graph, [reaches], engine=engine)), Exploration)
    report = one_search(graph, [reaches], engine=engine)
    assert (report.statistics.states, report.statistics.transitions) == (4, 5)
    assert [visit.state for visit in report.verdicts[0].path] == [0, 1, 3]


# Unknown engines.


@pytest.mark.parametrize("subject", [TwoPhase(2), Graph({0: [1]})], ids=["protocol", "graph"])
def test_an_unknown_engine_is_refused_with_the_known_names(subject):
    with pytest.raises(UsageError) as caught:
        check(subject, [], engine="referee")
    assert (
        str(caught.value)
        == "unknown engine 'referee'. Did you mean 'reference'? Known: auto, reference, diagrams."
    )
