"""The terminal, both JSON formats, the pages, the assertions and the results in Python state the same.

Each statement is parsed from what a user gets, and compared with the texts in this file.
"""

import base64
import html
import json
import math
import re
import warnings
import zlib
from collections.abc import Sequence
from typing import NamedTuple

import pytest
from designs.design import DESIGNS
from typer.testing import CliRunner

from everyway import check, climb
from everyway.cli.program import app
from everyway.cli.terminal import MAX_WIDTH
from everyway.language.finding_kinds import KINDS
from everyway.testing import CounterexampleFound, NoticeWarning, assert_holds, load_module

OUTCOMES = {0: "holds", 1: "violated", 3: "unknown"}
REMEDY = r"Holds (?:with|if) .*?\.(?=\s|$)"
WHOLE_TEXTS = {kind.summary: kind.text for kind in KINDS.values()}
SHOP = """
from attrs import frozen

from everyway import Message, Node, Protocol, always, assume, choice, durable, on, parameter, timeout


class Pay(Message): ...


class Complain(Message): ...


@frozen
class Buyer(Node):
    orders: int = durable(1)

    @choice
    def pay(self):
        if self.orders:
            return self.become(orders=self.orders - 1).send("shop", Pay()).send("shop", Complain())


@frozen
class Shop(Node):
    is_paid: bool = durable(False)
    is_cancelled: bool = durable(False)

    @on(Pay)
    def charge(self):
        return self.become(is_paid=True)

    @on(Complain)
    def refund(self):
        if self.is_paid and self.is_cancelled:
            return self.become(is_paid=False)

    @timeout(awaiting=lambda shop: "buyer")
    def cancel(self):
        if not self.is_paid and not self.is_cancelled:
            return self.become(is_cancelled=True)


@always
def no_cancelled_order_is_charged(world):
    return not (world["shop"].is_paid and world["shop"].is_cancelled)


@frozen
class Partitioned(Protocol):
    orders: int = parameter(1, no_more_than=1)
    assumes = (assume(premature=0, crashes=0),)

    def nodes(self):
        return {"buyer": Buyer(orders=self.orders), "shop": Shop()}

    def promises(self):
        return [no_cancelled_order_is_charged]


class Connected(Partitioned):
    assumes = (assume(premature=0, crashes=0, partitions=0, cuts=0),)


@frozen
class Empty(Connected):
    orders: int = parameter(0)
"""
LATE = "timeouts fire only when nothing else can happen"
IGNORED = "message complain was delivered, but always ignored"
IDLE = "shop: handler refund never did anything"
EMPTY = (
    'with 0 orders, "no cancelled order is charged" reads nothing that changes; to test it, use --orders 1'
)
IDEAL_TIME = "messages take no time and clocks do not drift (see --delay, --drift)"
NO_PAUSES = "no process pauses (--pauses 1 tries one)"
LONGER_LEASE = "Holds with expire from 24 to 48 ms (now 20 ms)."
QUICK = ("--quick", "--on=1", "--max-work=0.3")


class Statement(NamedTuple):
    outcome: str
    caveats: Sequence[str] = ()
    notices: Sequence[str] = ()
    remedies: Sequence[str] = ()


def statement(outcome, caveats=(), notices=(), remedies=()):
    """Return a statement without the terminal's abbreviations and examples."""
    return Statement(
        outcome,
        tuple(WHOLE_TEXTS.get(text, text) for text in caveats),
        tuple(text.partition("; for example, ")[0] for text in notices),
        tuple(re.findall(REMEDY, "\n".join(remedies))),
    )


@pytest.fixture(scope="module")
def save(tmp_path_factory):
    """Return a function that saves "shop:CLASS" or "DESIGN:CLASS", and returns its command and its model."""
    folder = tmp_path_factory.mktemp("models")

    def save(target):
        name, model = target.split(":")
        if name == "shop":
            source = f"{SHOP}\nclass Design({model}): ...\n"
        else:
            subclass = f"class Design({model}):\n    def promises(self):\n        return promises\n"
            source = f"{DESIGNS[name].model_source}{DESIGNS[name].promise_source}\n{subclass}"
        path = folder / f"{name}_{model}.py"
        path.write_text(source, encoding="utf-8")
        return ["check", f"{path}:Design"], load_module(path).Design()

    return save


def run(*words):
    return CliRunner().invoke(app, [*map(str, words)], env={"COLUMNS": "400"}, catch_exceptions=False)


def section(label, text):
    """Return the entries under a label of the terminal's report. An entry that fills its line continues on the next."""
    found = re.search(rf"^{label} .*(?:\n +.*)*", text, re.MULTILINE)
    entries, previous = [], ""
    for line in found[0].splitlines() if found else ():
        words = line.removeprefix(label).strip()
        if len(f"{previous} {words.split()[0]}") > MAX_WIDTH:
            entries[-1] += f" {words}"
        else:
            entries.append(words)
        previous = line
    return entries


def of_terminal(result):
    text = result.stdout
    return statement(OUTCOMES[result.exit_code], section("assumes", text), section("notice", text), [text])


def of_brief(result):
    values = json.loads(result.stdout)
    first = values.get("first_mistake") or next(iter(values.get("violated", [])), {})
    notices = [*values.get("never_happened", []), *values.get("notices", [])]
    return statement(values["outcome"], values.get("assumptions", []), notices, first.get("notes", []))


def of_json(result):
    values = json.loads(result.stdout)
    runs = values["verdicts"]
    if "promises" in values:
        runs = [found for promise in values["promises"] for found in promise["broken_by"]]
    remedies = [remedy["text"] for one in runs if one["trace"] for remedy in one["trace"]["remedies"]]
    return statement(values["outcome"], values["assumptions"], values["notices"], remedies)


def of_run_page(text):
    packed = re.search(r"\beN[\w+/=]{100,}", text)[0]
    data = json.loads(zlib.decompress(base64.b64decode(packed)))[0]
    tab = data["tabs"][data["chosen"]]
    caveats = [line for line in data["assumptions"] if not line.startswith("never ran: ")]
    return statement(tab["outcome"], caveats, data["notices"], tab.get("advice", []))


def on_table_page(label, text):
    """Return the entries under a label, except the model's own ``assumes``, which the JSON has in its cells."""
    entries = re.findall(rf"<b>{label}:</b> (.*)</p>", html.unescape(text))
    return tuple(entry for entry in entries if not entry.startswith("the model declares"))


def of_assertion(model, faults):
    """Return the statement of ``assert_holds``. A pass warns only of notices and unusual assumptions."""
    with warnings.catch_warnings(record=True, action="always") as caught:
        try:
            assert_holds(model, **faults)
        except CounterexampleFound as failure:
            caveats = re.findall(r"^assumes: (.*)", str(failure), re.MULTILINE)
            return statement("violated", caveats, (), failure.__notes__)
    notices = [str(one.message).partition(": ")[2] for one in caught if one.category is NoticeWarning]
    return statement("holds", (), notices)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("target", "faults", "expected"),
    [
        ("shop:Connected", {"losses": 1}, Statement("holds", (LATE,), (IGNORED, IDLE))),
        ("fencing:Right", None, Statement("holds", (f"other {LATE}",))),
        ("timed_flush:Right", None, Statement("holds", (IDEAL_TIME, NO_PAUSES))),
        ("timed_lease:Wrong", None, Statement("violated", remedies=(LONGER_LEASE,))),
    ],
)
def test_the_outputs_of_a_single_check_agree(save, tmp_path, target, faults, expected):
    (words, model), page = save(target), tmp_path / "run.html"
    faults = faults or DESIGNS[target.partition(":")[0]].faults
    words += [f"--{kind}={count}" for kind, count in faults.items()]
    assert of_terminal(run(*words, "--report", page)) == expected
    assert of_run_page(page.read_text(encoding="utf-8")) == expected
    assert of_brief(run(*words, "--brief")) == expected
    asserted = expected._replace(caveats=()) if expected.outcome == "holds" else expected
    assert of_assertion(model, faults) == asserted

    whole, report = of_json(run(*words, "--json")), check(model, **faults)
    assert whole._replace(caveats=expected.caveats) == expected
    assert set(expected.caveats) <= set(whole.caveats)
    assert of_terminal(run(*words, "-v")) == whole
    assert tuple(one.text for one in report.assumptions) == whole.caveats
    assert tuple(one.text for one in report.notices) == whole.notices


def test_every_output_says_that_a_promise_is_empty(save):
    words, model = save("shop:Empty")
    terminal = run(*words, "--losses=1")
    whole = of_json(run(*words, "--losses=1", "--json"))
    assert whole.outcome == "unknown"
    assert of_brief(run(*words, "--losses=1", "--brief")).notices == whole.notices
    assert (*of_terminal(terminal).notices, EMPTY) == whole.notices
    assert f"undecided: {EMPTY}" in " ".join(terminal.stdout.split())
    with pytest.raises(CounterexampleFound, match="reads nothing that changes"):
        assert_holds(model, losses=1)


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("target", "expected", "all_notices"),
    [
        ("shop:Connected", Statement("holds", (LATE,), (IGNORED, IDLE)), (IGNORED, IDLE)),
        ("shop:Partitioned", Statement("violated", (), (IDLE,)), (IGNORED, IDLE)),
        ("timed_lease:Wrong", Statement("violated", remedies=(LONGER_LEASE,)), ()),
    ],
)
def test_the_outputs_of_an_automatic_search_agree(save, tmp_path, target, expected, all_notices):
    (words, model), page = save(target), tmp_path / "run.html"
    assert of_terminal(run(*words, *QUICK, "--report", page)) == expected
    assert of_brief(run(*words, *QUICK, "--brief")) == expected

    whole, text = of_json(run(*words, *QUICK, "--json")), page.read_text(encoding="utf-8")
    assert whole._replace(caveats=expected.caveats) == expected._replace(notices=all_notices)
    assert set(expected.caveats) <= set(whole.caveats)
    assert (on_table_page("Assumes", text), on_table_page("Notice", text)) == (whole.caveats, whole.notices)
    if expected.remedies:
        assert of_run_page(text).remedies == expected.remedies
    found = climb(model, within=math.inf, max_work=0.3, stop_at_bug=True, quick=True, workers=1)
    assert (found.assumptions, found.notices) == (whole.caveats, whole.notices)
