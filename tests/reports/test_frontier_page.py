"""In a browser, each failing cell of the table of faults opens a run to step through and export."""

import shlex
from pathlib import Path

import pytest
from testkit.browser import PROGRAM, Browser, one_chromium  # noqa: F401
from testkit.random_cases import CAMPAIGN
from typer.testing import CliRunner

from everyway import climb
from everyway.cli.program import app
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports.frontier_page import draw_runs, frontier_page
from everyway.testing import CounterexampleFound

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)"),
]

DISPATCH = Path(__file__).parents[1] / "testkit" / "dispatch.py"
FAILING_CELLS = """[...document.querySelectorAll('.table td:is(.bad, .limit):not([colspan])')].map((cell, at) => {
  cell.id = `cell-${at}`
  const heading = cell.closest('table').rows[0].cells[cell.cellIndex]
  return [cell.id, cell.parentElement.cells[0].textContent.slice(2), heading.textContent]
})"""


@pytest.fixture(scope="module")
def found():
    return climb("3pc", variant="textbook", max_work=1.5, workers=1)


@pytest.fixture(scope="module")
def runs(found):
    return draw_runs(found, ["3pc", "--variant", "textbook"])


@pytest.fixture(scope="module")
def page(found, runs, tmp_path_factory):
    path = tmp_path_factory.mktemp("pages") / "table.html"
    path.write_text(frontier_page(found, runs=runs), encoding="utf-8")
    return path


def follow(browser, link):
    """Click on a link, and wait for the page's handler. Its scrolling would otherwise make the next click miss."""
    browser(f"window.isFollowed = document.querySelector({link!r}).hash === location.hash")
    browser("addEventListener('hashchange', () => { window.isFollowed = true }, {once: true})")
    browser.click(link)
    browser.wait_for("window.isFollowed")


@pytest.mark.parametrize(
    ("size", "stride"),
    [((390, 844), 5), *(pytest.param(size, 1, marks=CAMPAIGN) for size in [(390, 844), (1280, 800)])],
)
def test_each_failing_cell_opens_a_run_to_step_through_and_export(page, size, stride):
    with Browser(*size) as browser:
        browser.open(page)
        assert "red: a bug · purple: a known limit" in browser.text(".frontier")
        cells = browser(FAILING_CELLS)
        assert len(cells) > 5
        for cell, promise, fault in cells[::stride]:
            browser(f"document.getElementById('{cell}').scrollIntoView({{inline: 'end'}})")
            follow(browser, f"#{cell} a")
            assert browser.is_in_view("#head h1")
            assert browser.text("#head b") == promise
            assert f"1 {fault.removesuffix(' + restart')}" in browser.text(".caption:not([hidden])")
            browser.press("Home", "ArrowRight")
            assert browser.text("#detail h2").startswith("C asks for votes")
            assert browser("document.querySelector('#run.scrolls')") is None
            assert browser("document.documentElement.scrollWidth") <= size[0]
            browser("document.getElementById('export').click()")
            assert f'"{promise}",' in browser.text("#test")
            browser.press("Escape")
        assert browser.errors == []


def test_the_test_of_each_run_fails(runs):
    for run in runs.ordered:
        defined = {}
        exec(run.data["tabs"][0]["test"], defined)
        [test] = [value for name, value in defined.items() if name.startswith("test_")]
        with pytest.raises(CounterexampleFound, match="violated by this schedule"):
            test()


def test_only_the_leading_run_has_alternative_steps_so_the_page_is_small(runs, page):
    assert [run.data["isAbridged"] for run in runs.ordered] == [False] + [True] * (len(runs.ordered) - 1)
    assert page.stat().st_size < 160_000


def test_a_run_without_alternative_steps_gives_the_command_that_has_them(page, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with Browser(1280, 800) as browser:
        browser.open(f"file://{page}#run-2")
        assert browser.is_in_view("#run-2")
        headline, command = browser.text("#head h1"), browser.text("#why .command")
        browser.press("Home", "ArrowRight", "2")
        browser.reload()
        assert (browser.text("#head h1"), browser.text("#count")[:6]) == (headline, "Step 1")
        assert (browser("document.querySelectorAll('.next').length"), browser.text("#detail .command")) == (
            1,
            command,
        )
        assert CliRunner().invoke(app, shlex.split(command)[1:]).exit_code == 1
        browser("document.querySelectorAll('h1').forEach((one) => one.remove())")  # so that open waits
        browser.open(tmp_path / "single-run.html")
        browser.press("Home", "ArrowRight")
        assert browser.text("#head h1") == headline
        assert browser("document.querySelectorAll('.next').length") > 1


def test_a_stall_is_exported_as_a_check_of_all_runs(tmp_path):
    path = tmp_path / "table.html"
    path.write_text(frontier_page(climb(str(DISPATCH), losses=1, max_work=1, workers=1)), encoding="utf-8")
    with Browser(1280, 800) as browser:
        browser.open(path)
        assert browser.text(".caption").startswith("Undecided, with 1 loss")
        browser.click("#export")
        assert "so this test checks all runs" in browser.text("#test-note")
        assert "assert_holds(" in browser.text("#test")


def test_the_readers_run_is_kept_when_a_cell_opens_another_and_after_a_reload(page):
    with Browser(1280, 800) as browser:
        browser.open(page)
        browser.press("Home", "ArrowRight", "2")
        browser.wait_for("location.hash.includes('~')")
        own = browser.text("#story")
        follow(browser, "a[href='#run-2']")
        browser.reload()
        assert browser.text("#walk span") == "Your run of 2 steps is kept."
        browser.click("#walk button")
        assert (browser.text("#story"), browser.errors) == (own, [])


def test_runs_are_listed_without_links_if_there_is_no_time_to_prepare_them(found, runs):
    text = frontier_page(found, runs=draw_runs(found, must_abort=lambda: True))
    assert "<li>✗ agreement: broken by 1 crash" in text
    assert "<a " not in text


def test_the_window_scrolls_to_the_selected_step_and_to_the_explanation(page):
    with Browser(1280, 800) as browser:
        browser.open(page)
        assert browser("scrollY") == 0
        for key in ("End", "Home", "ArrowRight"):
            browser.press(key)
            assert browser.is_in_view(".row:is(.now, .later) .pick")
        assert (
            browser("{ const run = document.getElementById('run'); run.scrollHeight - run.clientHeight }")
            <= 1
        )


def test_a_phone_shows_the_last_lines_and_keeps_the_names_of_the_promises(page):
    with Browser(390, 844) as phone:
        phone.open(page)
        assert (
            phone("{ const table = document.querySelector('.table'); table.scrollWidth - table.clientWidth }")
            == 0
        )
        assert phone("getComputedStyle(document.querySelector('.table td'), '::before').content") == '"loss"'
        assert phone.is_in_view("th[scope=row]")
        phone("scrollTo(0, document.body.scrollHeight)")
        assert phone.is_in_view(".frontier:last-of-type > p:last-child")
        assert not phone.is_in_view("#dock")
        assert phone("document.documentElement.scrollWidth") == 390


def test_the_extent_says_that_it_is_about_all_promises():
    found = climb(TwoPhaseCommit(participants=1), max_work=1, workers=1)
    assert "<b>Decided for all promises:</b>" in frontier_page(found)
