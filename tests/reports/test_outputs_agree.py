"""The terminal, both JSON formats, the page and an assertion state the same outcome, caveats and remedy."""

import base64
import html
import json
import re
import zlib
from typing import NamedTuple

import pytest
from designs.design import DESIGNS
from typer.testing import CliRunner

from everyway import check
from everyway.answer.answer import answer_of
from everyway.answer.caveats import wording
from everyway.cli.program import app
from everyway.language.finding_kinds import KINDS
from everyway.testing import CounterexampleFound, assert_holds, load_module

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")

EXIT_CODES = {"holds": 0, "violated": 1}
REMEDY = r"Holds (?:with|if) .*?\.(?=\s|$)"
WHOLE_TEXTS = {kind.summary: kind.text for kind in KINDS.values()}
SAMPLE = [
    ("fencing", "Right", "holds", ["other-timeouts-late"], 0),
    ("timed_flush", "Right", "holds", ["ideal-time", "no-pauses"], 0),
    ("timed_lease", "Wrong", "violated", [], 1),
]
"""The design, the model, the outcome, the codes of the caveats, and the number of remedies."""


class Statement(NamedTuple):
    outcome: str
    caveats: list[str]
    remedies: list[str]


def save(design, model, folder):
    """Return a file in which the model of a design makes its promises."""
    path = folder / f"{design.name}_{model}.py"
    subclass = f"class Design({model}):\n    def promises(self):\n        return promises\n"
    path.write_text(f"{design.model_source}{design.promise_source}\n{subclass}", encoding="utf-8")
    return path


def run(*words):
    return CliRunner().invoke(app, [*map(str, words)], env={"COLUMNS": "400"}, catch_exceptions=False)


def remedies_in(lines):
    return re.findall(REMEDY, "\n".join(lines))


def of_terminal(result):
    [outcome] = [outcome for outcome, code in EXIT_CODES.items() if code == result.exit_code]
    section = re.search(r"^assumes +(.*(?:\n +.*)*)", result.stdout, re.MULTILINE)
    caveats = [line.strip() for line in section[1].splitlines()] if section else []
    return Statement(outcome, caveats, remedies_in([result.stdout]))


def of_brief(result):
    values = json.loads(result.stdout)
    first = values.get("first_mistake") or next(iter(values.get("violated", [])), {})
    return Statement(values["outcome"], values.get("assumptions", []), remedies_in(first.get("notes", [])))


def of_json(result):
    values = json.loads(result.stdout)
    runs = values["verdicts"]
    if "promises" in values:
        runs = [found for promise in values["promises"] for found in promise["broken_by"]]
    remedies = [remedy["text"] for one in runs if one["trace"] for remedy in one["trace"]["remedies"]]
    return Statement(values["outcome"], values["assumptions"], remedies)


def of_run_page(text):
    packed = re.search(r"\beN[\w+/=]{100,}", text)[0]
    data = json.loads(zlib.decompress(base64.b64decode(packed)))
    tab = data["tabs"][data["chosen"]]
    return Statement(tab["outcome"], data["assumptions"], remedies_in(tab.get("advice", [])))


def of_assertion(model, faults):
    try:
        return Statement("holds", answer_of(assert_holds(model, **faults)).assumptions(), [])
    except CounterexampleFound as failure:
        caveats = re.findall(r"^assumes: (.*)", str(failure), re.MULTILINE)
        return Statement("violated", caveats, remedies_in(failure.__notes__))


@pytest.mark.parametrize(("name", "model", "outcome", "codes", "remedy_count"), SAMPLE)
def test_the_outputs_of_a_single_check_agree(tmp_path, name, model, outcome, codes, remedy_count):
    design, page = DESIGNS[name], tmp_path / "run.html"
    path = save(design, model, tmp_path)
    words = ["check", f"{path}:Design", *(f"--{kind}={count}" for kind, count in design.faults.items())]
    subject = load_module(path).Design()
    answer = answer_of(check(subject, **design.faults))
    asserted = of_assertion(subject, design.faults)
    assert [caveat.code for caveat in answer.caveats()] == codes
    assert (asserted.outcome, asserted.caveats) == (outcome, answer.assumptions())
    assert len(asserted.remedies) == remedy_count

    assert of_terminal(run(*words, "--report", page)) == asserted._replace(caveats=wording(answer.caveats()))
    assert of_run_page(page.read_text(encoding="utf-8")) == asserted
    assert of_brief(run(*words, "--brief")) == asserted
    assert of_json(run(*words, "--json")) == asserted._replace(caveats=answer.assumptions(is_verbose=True))


@pytest.mark.parametrize(("name", "model"), [("stale_request", "Right"), ("timed_lease", "Wrong")])
def test_the_outputs_of_an_automatic_search_agree(tmp_path, name, model):
    page = tmp_path / "run.html"
    words = ["check", f"{save(DESIGNS[name], model, tmp_path)}:Design", "--quick", "--on=1", "--max-work=0.3"]
    terminal, text = of_terminal(run(*words, "--report", page)), page.read_text(encoding="utf-8")
    terminal = terminal._replace(caveats=[WHOLE_TEXTS.get(line, line) for line in terminal.caveats])
    whole = of_json(run(*words, "--json"))
    assert terminal.caveats or terminal.remedies
    assert of_brief(run(*words, "--brief")) == terminal
    assert (whole.outcome, whole.remedies) == (terminal.outcome, terminal.remedies)
    assert set(terminal.caveats) <= set(whole.caveats)
    assert re.findall(r"<b>Assumes:</b> (.*)</p>", html.unescape(text)) == whole.caveats
    if terminal.remedies:
        assert of_run_page(text).remedies == terminal.remedies
