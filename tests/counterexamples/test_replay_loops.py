"""Liveness counterexamples are replayed, described, and drawn with their loop marked."""

import re

import pytest
from attrs import evolve
from testkit.one_search import one_search
from testkit.terminal_text import to_text

from everyway import Fairness, Faults
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.replaying.replay import ReplayError, replayed
from everyway.json_report import as_json
from everyway.models.duel import Duel, something_is_accepted


@pytest.fixture(scope="module")
def report():
    return one_search(Duel(), something_is_accepted)


@pytest.fixture(scope="module")
def trace(report):
    return report.trace(report.verdicts[0])


def test_the_trace_has_the_loop(report, trace):
    assert trace.loop == report.verdicts[0].loop == 3
    assert list(trace.repeated) == list(range(4, 12))
    assert trace.states[3] == trace.states[-1]
    assert trace.sentence == "No value was ever accepted: steps 4 to 11 repeat forever."
    assert "weak fairness of deliveries" in trace.summary
    assert "shortest" not in trace.summary


@pytest.mark.parametrize("ascii_only", [False, True])
@pytest.mark.parametrize("width", [80, 30])
def test_the_terminal_marks_where_the_loop_begins_and_ends(trace, width, ascii_only):
    lines = to_text(trace, width, ascii_only).splitlines()
    marked = [
        number for number, line in enumerate(lines) if "loop: steps 4" in line or "back to step" in line
    ]
    first, last = marked[0], marked[-1]
    assert lines[first + 1].split()[0] == "4"
    assert [line.split()[0] for line in lines[first + 1 : last] if re.match(r"\s+\d+ ", line)][-1] == "11"
    assert all(len(line) <= width for line in lines)
    if ascii_only:
        assert "".join(lines).isascii()
        assert "restart" not in "".join(lines)


def test_pictures_mark_the_loop(trace):
    assert "stroke-dasharray" in to_svg(trace)
    assert "steps 4 to 11 repeat forever" in to_svg(trace)


def test_a_run_that_stops_is_described_without_a_loop():
    report = one_search(Duel(proposers=1), something_is_accepted, faults=Faults(losses=1))
    (verdict,) = report.verdicts
    trace = report.trace(verdict)
    assert verdict.loop == verdict.length == 2
    assert trace.sentence == "No value was ever accepted."
    assert not trace.repeated
    assert "repeat" not in to_svg(trace)


def test_the_json_report_has_the_loop(report):
    verdict = as_json(report)["verdicts"][0]
    assert (verdict["loop"], verdict["length"]) == (3, 11)
    assert as_json(report)["bounds"]["fairness"] == report.check.fairness


def test_an_invalid_lasso_is_refused(report):
    (verdict,) = report.verdicts
    schedule = [(visit.action, visit.state) for visit in verdict.path]

    def replay(system, loop):
        return replayed(system, verdict.property, schedule, loop=loop)

    with pytest.raises(ReplayError, match="does not come back"):
        replay(report.system, 2)
    with pytest.raises(ReplayError, match="is not fair"):
        replay(report.system, len(schedule) - 1)
    kept = evolve(verdict.property, formula=(~verdict.property).formula)
    with pytest.raises(ReplayError, match="does not violate"):
        replayed(report.system, kept, schedule, loop=3)


def test_fairness_is_described_in_words():
    assert str(Fairness()) == "weak fairness of deliveries, choices, timeouts and suspicions"
    assert str(Fairness.parsed("none")) == "no fairness"
    assert str(Fairness.parsed("none,exempt=begin")) == "no fairness; begin need never happen"
