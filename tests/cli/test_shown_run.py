"""The diagram, the state graph and the pages of a result show the same run."""

import base64
import json
import re
import zlib
from pathlib import Path

import pytest

from everyway import check

TESTS = Path(__file__).parents[1]
DISPATCH = TESTS / "testkit" / "dispatch.py"
JOBS = TESTS / "explorer" / "conclusion" / "test_seen_broken.py"
STALL = [DISPATCH, "--losses=1", "--bound=leader.attempt=4"]
UNCONFIRMED = [f"{JOBS}:BoundedJobs", "-p", f"{JOBS}:comes_to_rest"]
AUTOMATIC = ["--on=1", "--max-work=0.5"]
RESULTS = {
    "violation": (["3pc", "--participants=1", "--partitions=1", "-p", "agreement"], "agreement", "violated"),
    "trap": (["2pc", "--crashes=1"], "non-blocking", "violated"),
    "witness": (["2pc", "--crashes=0"], "commit is possible", "holds"),
    "stall": (STALL, "leader finishes", "unknown"),
    "unconfirmed": ([*UNCONFIRMED, "--losses=1"], "comes to rest", "unknown"),
    "automatic stall": (
        [DISPATCH, "--climb", "--losses=1", "--on=1", "--max-work=1"],
        "leader finishes",
        "unknown",
    ),
    "automatic unconfirmed": ([*UNCONFIRMED, *AUTOMATIC], "comes to rest", "unknown"),
}


def words_in(picture):
    return " ".join(re.sub(r"<[^>]+>", " ", picture.read_text("utf-8")).lower().split())


def opened_tab(page):
    packed = re.search(r'id="data">([^<]+)<', page.read_text("utf-8").replace("&quot;", '"'))[1]
    data = json.loads(zlib.decompress(base64.b64decode(packed)))
    return data["tabs"][data["chosen"]]


@pytest.mark.slow
@pytest.mark.parametrize(("arguments", "promise", "outcome"), RESULTS.values(), ids=RESULTS)
def test_every_file_of_a_command_shows_the_same_promise(everyway, tmp_path, arguments, promise, outcome):
    diagram, graph, page = (tmp_path / name for name in ("run.svg", "states.svg", "run.html"))
    result = everyway("check", *arguments, "--diagram", diagram, "--graph", graph, "--report", page)
    assert result.exit_code == {"holds": 0, "violated": 1, "unknown": 3}[outcome], result.output
    tab = opened_tab(page)
    assert (tab["name"], tab["outcome"]) == (promise, outcome)
    assert tab["taken"] or tab["continuation"]
    for words in (words_in(diagram), words_in(graph), f"{tab['name']} {tab['title']}"):
        assert (promise in words, "undecided" in words) == (True, outcome == "unknown")


def test_the_graph_of_a_report_shows_its_stall(tmp_path):
    report = check(str(DISPATCH), losses=1, bound={"leader.attempt": 4})
    assert "leader finishes" in words_in(report.draw_graph(tmp_path / "states.svg"))
