"""In a browser, each failing cell of the table of faults leads to its run, and nothing covers the page."""

import pytest
from testkit.browser import PROGRAM, Browser, one_chromium  # noqa: F401

from everyway import climb
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports.frontier_page import frontier_page

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)"),
]

FAILING_CELLS = """[...document.querySelectorAll('.table td:is(.bad, .limit):not([colspan])')].map((cell, at) => {
  cell.id = `cell-${at}`
  const heading = cell.closest('table').rows[0].cells[cell.cellIndex]
  return [cell.id, cell.parentElement.cells[0].textContent.slice(2), heading.textContent]
})"""


@pytest.fixture(scope="module")
def page(tmp_path_factory):
    path = tmp_path_factory.mktemp("pages") / "table.html"
    found = climb("3pc", variant="textbook", max_work=1.5, workers=1)
    path.write_text(frontier_page(found), encoding="utf-8")
    return path


def follow(browser, link):
    """Click on a link, and wait for the page's handler. Its scrolling would otherwise make the next click miss."""
    browser(f"window.isFollowed = document.querySelector({link!r}).hash === location.hash")
    browser("addEventListener('hashchange', () => { window.isFollowed = true }, {once: true})")
    browser.click(link)
    browser.wait_for("window.isFollowed")


def test_each_failing_cell_leads_to_its_run(page):
    with Browser(1280, 800) as browser:
        browser.open(page)
        assert "red: a bug · purple: a known limit" in browser.text(".frontier")
        cells, targets = browser(FAILING_CELLS), []
        assert len(cells) > 5
        for cell, promise, fault in cells:
            follow(browser, f"#{cell} a")
            target = browser("location.hash")
            heading = target if target == "#head" else f"{target}[open] summary"
            assert browser.is_in_view(heading)
            assert f"{promise}:" in browser.text(heading)
            assert f"1 {fault.removesuffix(' + restart')}" in browser.text(heading)
            targets += [target] if target != "#head" else []
        pictures = browser("[...document.querySelectorAll('details')].map((one) => `#${one.id}`)")
        assert pictures[: len(set(targets))] == list(dict.fromkeys(targets))
        assert browser.errors == []


def test_a_cell_leads_to_its_run_after_the_reader_has_left_it(page):
    with Browser(1280, 800) as browser:
        browser.open(page)
        headline = browser.text("#head h1")
        browser.click("a[href='#head']")
        browser.press("Home", "ArrowRight", "2")
        browser.wait_for("location.hash.includes('~')")
        assert browser.text("#head h1") != headline
        browser.click("a[href='#head']")
        browser.wait_until(lambda: browser.text("#head h1") == headline)
        assert browser.text("#walk").startswith("Your run of 2 steps is kept.")
        assert browser.errors == []


def test_the_address_of_a_cell_opens_its_run(page):
    with Browser(1280, 800) as browser:
        browser.open(f"file://{page}#run-2")
        assert browser("location.hash") == "#run-2"
        assert browser.is_in_view("#run-2[open] summary")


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
        phone("document.querySelector('.table').scrollLeft = 1000")
        assert phone.is_in_view("th[scope=row]")
        phone("scrollTo(0, document.body.scrollHeight)")
        assert phone.is_in_view(".frontier:last-of-type > p:last-child")
        assert not phone.is_in_view("#dock")
        assert phone("document.documentElement.scrollWidth") == 390


def test_the_extent_says_that_it_is_about_all_promises():
    found = climb(TwoPhaseCommit(participants=1), max_work=1, workers=1)
    assert "<b>Decided for all promises:</b>" in frontier_page(found)
