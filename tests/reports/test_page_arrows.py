"""The run page draws the arrows that ``--diagram`` draws, for the runs that a check finds and that a reader builds."""

import random

import pytest
from designs.design import DESIGNS
from testkit.browser import PROGRAM, Browser, one_chromium  # noqa: F401
from testkit.function_designs import Backfill
from testkit.racing_code import Counting
from testkit.random_cases import campaign_except
from testkit.shop import Store

from everyway import check
from everyway.api.views import run_page
from everyway.counterexamples.drawing.layout import lay_out_picture, routes
from everyway.counterexamples.page import as_html
from everyway.counterexamples.runs.continuation import continued
from everyway.counterexamples.runs.recording import record
from everyway.counterexamples.runs.stopped import MERGED

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)"),
]

WALKS, MAX_STEPS = 8, 25
ARROWS = "[...document.querySelectorAll('[data-arrow]')].map((one) => one.dataset.arrow)"
WITH_NODES = [name for name, design in DESIGNS.items() if design.node_names]


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    monkeypatch.setattr(run_page, "MAX_EXPANDED_STATES", 1)
    monkeypatch.setattr(run_page, "_roles", lambda *_: None)


@pytest.fixture(scope="module")
def browser():
    with Browser() as opened:
        yield opened


def arrows_of_diagram(run):
    """Return the arrows of a trace or a recording, as the page writes them."""
    nodes = [lifeline.node for lifeline in run.lifelines]
    return sorted(
        f"{route.message.number} {route.message.sender} {route.message.to} {route.sent} {route.end} "
        f"{route.side} {route.track} {route.fate}"
        for route in routes(run.messages, nodes, run.steps)
        if route.fate != MERGED
    )


def random_walk(space, start, generator):
    """Return the indices of the steps of a walk, and the walk as a run."""
    number, edges, run = start, [], [(None, space.states[start])]
    while len(edges) < MAX_STEPS and (steps := space.expand(number)):
        # Faults are many, and would otherwise use up their budgets before any message is in flight.
        weights = [0.2 if action.is_fault else 1 for action, _ in steps]
        edges += generator.choices(range(len(steps)), weights)
        action, number = steps[edges[-1]]
        run.append((action, space.states[number]))
    return edges, run


def assert_same_arrows(browser, report, path):
    data, space = run_page.page_data(report)
    tab, generator = data["tabs"][data["chosen"]], random.Random(0)
    walks = [] if data["isTimed"] else [random_walk(space, tab["start"], generator) for _ in range(WALKS)]
    path.write_text(as_html(data | space.tables()), encoding="utf-8")
    browser.open(path)
    trace = report.trace(report.verdicts[data["chosen"]])
    if tab["callRows"]:
        drawn = [str(route.message.number) for route in lay_out_picture(trace).routes if route.fate != MERGED]
        assert sorted(arrow.split()[0] for arrow in browser(ARROWS)) == sorted(drawn)
        browser("document.querySelector('#walk button').click()")
    assert sorted(browser(ARROWS)) == arrows_of_diagram(continued(trace))
    for edges, run in walks:
        if edges != tab["taken"]:
            address = f"#{tab['name']}/0~{'.'.join(map(str, edges))}"
            browser(f"history.replaceState(null, '', {address!r}); dispatchEvent(new Event('hashchange'))")
            assert browser("document.querySelectorAll('.row').length") == len(edges)
            assert sorted(browser(ARROWS)) == arrows_of_diagram(record(report.system, run))
    assert browser.errors == []


@pytest.mark.sampled(1)
@pytest.mark.parametrize("name", WITH_NODES)
def test_the_arrows_of_a_design(name, browser, tmp_path):
    design = DESIGNS[name]
    wrong, broken = next(iter(design.breaks.items()))
    promises = [promise for promise in design.variables["promises"] if promise.name == broken]
    report = check(design.variables[wrong](), promises, stop_when_decided=True, **design.faults)
    assert_same_arrows(browser, report, tmp_path / "run.html")


UNDER_FAULTS = {
    "workers": (Store(), "first-is-not-refused", {"losses": 1, "crashes": 1, "restarts": 1, "partitions": 1}),
    "functions": (Counting(), "all-are-counted", {"losses": 1, "premature": 2, "duplicates": 1}),
    "bag": ("2pc", "non-blocking", {"crashes": 1, "losses": 1, "duplicates": 2}),
    "set": ("2pc", "non-blocking", {"crashes": 1, "network": "set"}),
    "connection": ("2pc", "non-blocking", {"crashes": 1, "losses": 1, "network": "connection"}),
}


@pytest.mark.parametrize("name", campaign_except(UNDER_FAULTS, "bag"))
def test_the_arrows_under_faults(name, browser, tmp_path):
    model, promise, options = UNDER_FAULTS[name]
    report = check(model, promise, stop_when_decided=True, **options)
    assert_same_arrows(browser, report, tmp_path / "run.html")


def test_overlapping_requests_keep_their_arrows(browser, tmp_path):
    report = check(Store(), "first-is-not-refused", crashes=0)
    assert_same_arrows(browser, report, tmp_path / "run.html")
    browser.open(tmp_path / "run.html")
    arrows = [arrow.split()[1:5] for arrow in browser(ARROWS)]
    assert ["shop", "db", "3", "8"] in arrows
    assert ["shop", "db", "4", "5"] in arrows


def test_a_run_of_four_nodes_fits_beside_the_panel_of_a_small_laptop(tmp_path):
    data, space = run_page.page_data(check(Store()))
    path = tmp_path / "run.html"
    path.write_text(as_html(data | space.tables()), encoding="utf-8")
    with Browser(1100, 800) as small:
        small.open(path)
        assert small("document.querySelector('.writes-head') !== null")
        assert not small("document.getElementById('run').classList.contains('scrolls')")


def test_a_run_of_functions_has_one_row_for_each_call_until_all_steps_are_asked_for(browser, tmp_path):
    numbers = "[...document.querySelectorAll('.row .number')].map((one) => Number(one.textContent))"
    assert_same_arrows(browser, check(Backfill(), crashes=0), tmp_path / "calls.html")
    browser.open(tmp_path / "calls.html")
    assert browser(numbers) == [11, 12, 13, 16, 17, 19, 20, 21]
    browser.press("ArrowLeft", "ArrowLeft", "ArrowLeft")
    assert browser("document.querySelector('.now .say').textContent") == (
        "user: app.save(key=x, value=fresh) returns saved"
    )
    browser.click(".fold")
    assert browser(numbers) == list(range(1, 22))
    assert browser.errors == []
