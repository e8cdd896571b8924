"""Every output of a result shows the same run, with the same mark."""

import base64
import json
import re
import zlib
from pathlib import Path
from typing import NamedTuple

import pytest

from everyway import check, climb
from everyway.json_report import as_json
from everyway.reports.frontier_table import cell, columns
from everyway.testing import CounterexampleFound, assert_holds

TESTS = Path(__file__).parents[1]
DISPATCH = TESTS / "testkit" / "dispatch.py"
JOBS = TESTS / "explorer" / "conclusion" / "test_seen_broken.py"
DELIVERIES = TESTS / "testkit" / "deliveries.py"
TRANSFER = TESTS / "testkit" / "transfer.py"
AT_REST = {"property": f"{JOBS}:comes_to_rest"}
AUTOMATIC = {"on": 1, "max_work": 1}


class Row(NamedTuple):
    model: object
    options: dict
    exit_code: int
    mark: str
    promise: str
    step: str
    """A word of the run's steps; empty if there is no run."""


RESULTS = {
    "violation": Row(TRANSFER, {"duplicates": 1}, 1, "✗", "no money from nowhere", "duplicate"),
    "loop": Row(f"{DELIVERIES}:Looping", {"losses": 1}, 1, "✗", "finishes", "blink"),
    "trap": Row("2pc", {"crashes": 1}, 1, "✗", "non-blocking", "crash"),
    "stall": Row(DISPATCH, {"losses": 1, "bound": "leader.attempt=4"}, 3, "?", "leader finishes", "done"),
    "unconfirmed": Row(f"{JOBS}:BoundedJobs", {**AT_REST, "losses": 1}, 3, "?", "comes to rest", "time"),
    "witness": Row(
        "2pc", {"crashes": 0, "property": "commit-is-possible"}, 0, "✓", "commit is possible", "yes"
    ),
    "undecided": Row(TRANSFER, {"crashes": 0, "max_states": 2}, 3, "?", "no money from nowhere", ""),
    "pass": Row(TRANSFER, {"crashes": 0}, 0, "✓", "no money from nowhere", ""),
    "known limit": Row(f"{TRANSFER}:Careful", AUTOMATIC, 0, "!", "no money from nowhere", "duplicate"),
    "automatic stall": Row(DISPATCH, {**AUTOMATIC, "losses": 1}, 3, "?", "leader finishes", "done"),
    "automatic unconfirmed": Row(
        f"{JOBS}:BoundedJobs", {**AT_REST, **AUTOMATIC, "max_work": 0.5}, 3, "?", "comes to rest", "time"
    ),
    "bug beside a dead node": Row(f"{DELIVERIES}:NoRetry", AUTOMATIC, 1, "✗", "finishes", "los"),
    "stall beside a dead node": Row(
        DISPATCH, {**AUTOMATIC, "max_work": 2, "fairness": "restarts=none"}, 1, "?", "leader finishes", "done"
    ),
}


def words_in(picture):
    return " ".join(re.sub(r"<[^>]+>", " ", picture.read_text("utf-8")).lower().split())


def opened_tab(page):
    packed = re.search(r'id="data">([^<]+)<', page.read_text("utf-8").replace("&quot;", '"'))[1]
    data = json.loads(zlib.decompress(base64.b64decode(packed)))[0]
    return data["tabs"][data["chosen"]]


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("row", RESULTS.values(), ids=RESULTS)
def test_every_output_has_the_same_run_and_mark(everyway, tmp_path, monkeypatch, row):
    # The page's further searches do not affect its run, and take most of the time.
    monkeypatch.setattr("everyway.api.views.run_page.MAX_EXPANDED_STATES", 1)
    diagram, mermaid, graph, page = (
        tmp_path / name for name in ("run.svg", "run.mmd", "all.svg", "run.html")
    )
    command = [
        "check",
        row.model,
        *(f"--{key.replace('_', '-')}={value}" for key, value in row.options.items()),
    ]
    terminal = everyway(*command)
    assert terminal.exit_code == row.exit_code, terminal.output
    marked = re.findall(r"^([✗!?✓]) ([^:\n]+?)(?::|  |$)", terminal.stdout, re.MULTILINE)
    assert marked[0] == (row.mark, row.promise)
    assert ("✗" in dict(marked)) == (row.exit_code == 1)

    files = ["--diagram", diagram, "--diagram", mermaid, "--graph", graph, "--report", page]
    shown = json.loads(everyway(*command, *files, "--json").stdout)["shown"]
    tab = opened_tab(page)
    assert (tab["mark"], tab["name"]) == (row.mark, row.promise)
    if not row.step:
        assert (shown, tab["taken"], diagram.exists(), mermaid.exists()) == (None, [], False, False)
        return
    assert (shown["mark"], shown["property"]) == (row.mark, row.promise)
    assert tab["taken"] or tab["continuation"]
    assert re.search("[✗!?✓]", mermaid.read_text("utf-8"))[0] == row.mark
    for words in map(words_in, (diagram, mermaid, graph)):
        assert row.promise in words
        assert row.step in words
        assert ("undecided" in words, " ! " in words) == (row.mark == "?", row.mark == "!")
    assert (">?<" in diagram.read_text("utf-8")) == (row.mark == "?")
    if row.mark != "✓":
        assert row.promise in " ".join(terminal.stdout.splitlines()[-3:])

    if row.exit_code and "on" not in row.options:
        options = dict(row.options)
        with pytest.raises(CounterexampleFound, match=f"^{row.promise}") as failure:
            assert_holds(str(row.model), options.pop("property", None), **options)
        assert failure.value.trace.mark == row.mark
        assert failure.value.__notes__[0].startswith("?") == (row.mark == "?")


@pytest.mark.slow
def test_a_run_that_the_model_excludes_does_not_hide_the_advice_on_a_dead_majority(everyway):
    text = " ".join(everyway("check", f"{DELIVERIES}:Quorum", "--on=1", "--max-work=10").stdout.split())
    assert 'assume("finishes", crashes=1)' in text
    assert text.endswith('Bug found: 2 crashes break "finishes" if A and B never restart.')


@pytest.mark.slow
def test_a_run_with_an_excluded_loss_is_not_the_second_answer():
    found = climb(f"{DELIVERIES}:Quorum", max_work=10, workers=1, stop_at_bug=True)
    assert found["finishes"].despite_repairs.combination.faults == {"crashes": 2, "restarts": 2}


@pytest.mark.campaign
@pytest.mark.slow
def test_each_open_cell_beside_a_stall_has_a_reason():
    found = climb(str(DISPATCH), max_work=2, workers=1, fairness="restarts=none")
    open_kinds = {kind for kind in columns(found) for one in found.standings if cell(one, kind).text == "?"}
    assert open_kinds == set(found.undecided_reasons)


def test_json_has_the_steps_that_the_round_of_a_stall_refers_to():
    report = check(str(DISPATCH), "leader finishes", losses=1, bound={"leader.attempt": 4})
    run = as_json(report)["verdicts"][0]["unconfirmed_run"]
    assert [*run["steps"], *run["continuation"]][-1]["number"] == run["round"]["last"]


def test_the_graph_of_a_report_shows_its_stall(tmp_path):
    report = check(str(DISPATCH), losses=1, bound={"leader.attempt": 4})
    assert "leader finishes" in words_in(report.draw_graph(tmp_path / "states.svg"))
