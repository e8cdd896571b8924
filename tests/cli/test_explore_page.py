"""In a browser, ``everyway explore`` keeps the reader's run, exports that run, and says what it cannot do."""

import runpy
import threading
from contextlib import contextmanager
from pathlib import Path

import pytest
from testkit.browser import PROGRAM, Browser, one_chromium  # noqa: F401
from testkit.racing_designs import LEASE, stale_lease
from testkit.shop import Store

from everyway import always, check, eventually, possible
from everyway.api.views import run_page
from everyway.cli.server import PageBackend, create_server, page_url
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.testing import CounterexampleFound, load_module

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)"),
]


@pytest.fixture(autouse=True)
def few_states(monkeypatch):
    monkeypatch.setattr(run_page, "MAX_EXPANDED_STATES", 1)


@contextmanager
def exploring(report, size=(1280, 800)):
    """Yield a browser with the served page of a report, and a function that stops the server."""
    backend = PageBackend(report)
    server = create_server(backend)
    thread = threading.Thread(target=server.serve_forever)
    thread.start()

    def stop():
        if thread.is_alive():
            server.shutdown()
            thread.join()
            server.server_close()

    try:
        with Browser(*size) as browser:
            browser.open(page_url(backend, server))
            yield browser, stop
    finally:
        stop()


@pytest.fixture(scope="module")
def commit():
    return check(TwoPhaseCommit(participants=2), crashes=1)


def take(browser, *texts):
    """For each text, take the first step that contains it."""
    for text in texts:
        before = browser("location.hash")
        browser(
            f"[...document.querySelectorAll('.next')].find((one) => one.innerText.includes({text!r})).click()"
        )
        browser.wait_for(f"location.hash !== {before!r}")


def rows(browser):
    return browser(
        "[...document.querySelectorAll('.row .text .say:first-child')].map((one) => one.textContent)"
    )


def select_tab(browser, name):
    names = browser("[...document.querySelectorAll('#promises button')].map((one) => one.innerText)")
    browser.click(f"#promises button:nth-child({names.index(name) + 1})")


def export(browser):
    """Return the note and the test in the dialog of the export."""
    assert browser.is_in_view("#export")
    browser.click("#export")
    browser.wait_for("!document.getElementById('test-note').textContent.startsWith('Writing')")
    shown = browser.text("#test-note"), browser("document.getElementById('test').textContent")
    browser.press("Escape")
    return shown


def run_test(source):
    defined = {"__file__": str(Path.cwd() / "test_it.py")}
    exec(source, defined)
    [test] = [value for name, value in defined.items() if name.startswith("test_")]
    test()


@pytest.mark.campaign
@pytest.mark.slow
def test_the_export_is_of_the_current_run(commit):
    with exploring(commit) as (browser, _):
        take(browser, "C asks for votes", "P2 receives")
        _, harmless = export(browser)
        take(browser, "C crashes")
        _, blocking = export(browser)
        assert browser.errors == []
    assert "all runs" not in harmless + blocking
    run_test(harmless)
    with pytest.raises(CounterexampleFound, match="violated by this schedule"):
        run_test(blocking)


BOTH_BUY = ("ann: buy", "bob: buy", "receives buy from ann", "receives buy from bob")


def test_racing_steps_name_their_requests_and_the_panel_lists_each_worker():
    with exploring(check(Store(), "first-wins", crashes=0)) as (browser, _):
        take(browser, *BOTH_BUY)
        assert rows(browser)[2] == "shop (worker 1) receives buy from ann: begin"
        assert sorted(
            browser("[...document.querySelectorAll('.next .what')].map((one) => one.innerText)")
        ) == [
            "db receives read-stock from shop (for ann): read",
            "db receives read-stock from shop (for bob): read",
        ]
        panel = " ".join(browser.text("#detail").split())
        assert "shop (worker 1) caller ann calls {db} doing read shop (worker 2) caller bob" in panel
        assert "shop (worker 2) caller None bob" in " ".join(browser.text(".diff").split())
        assert "read-stock shop (for bob) → db" in panel
        assert "other_workers" not in panel


@pytest.mark.campaign
@pytest.mark.slow
def test_the_export_of_overlapping_requests_is_the_run_that_is_shown():
    sources = {}
    with exploring(check(Store(), "first-wins", crashes=0)) as (browser, _):
        take(browser, *BOTH_BUY)
        for buyer in ("ann", "bob"):
            take(browser, f"from shop (for {buyer}): read", "receives stock")
            _, sources[buyer] = export(browser)
            browser.press("ArrowLeft", "ArrowLeft")
    run_test(sources["ann"])
    with pytest.raises(CounterexampleFound, match="violated by this schedule"):
        run_test(sources["bob"])


COUNTER = """
from everyway import always

class Counter:
    def initial(self):
        return [0]

    def steps(self, state):
        return [("Add one", state + 1), ("Add two", state + 2)] if state < 2 else []

    def promises(self):
        return [always(lambda state: state != 2, name="not two")]
"""


def test_an_export_loads_a_model_from_another_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "designs").mkdir()
    (tmp_path / "designs/counter.py").write_text(COUNTER, encoding="utf-8")
    model = load_module(tmp_path / "designs/counter.py").Counter()
    with exploring(check(model, deadlock=False)) as (browser, _):
        take(browser, "Add one", "Add one")
        _, own = export(browser)
        browser.press("Escape")
        _, found = export(browser)
    assert own != found
    for source in (own, found):
        assert 'load_module(Path(__file__).parent / "designs/counter.py")' in source
        (tmp_path / "test_it.py").write_text(source, encoding="utf-8")
        with pytest.raises(CounterexampleFound, match="violated by this schedule"):
            runpy.run_path(str(tmp_path / "test_it.py"))["test_not_two"]()


def test_the_export_can_be_copied_and_saved(commit, tmp_path):
    with exploring(commit) as (browser, _):
        browser.allow_downloads_and_clipboard(tmp_path)
        take(browser, "C asks for votes")
        browser.click("#export")
        browser.wait_for("!document.getElementById('copy').hidden")
        source = browser("document.getElementById('test').textContent")
        browser.click("#copy")
        browser.wait_for("document.getElementById('test-note').textContent === 'Copied.'")
        assert browser("navigator.clipboard.readText()") == source
        browser.click("#save")
        saved = tmp_path / "test_non_blocking.py"
        browser.wait_until(saved.exists)
        assert saved.read_text(encoding="utf-8") == source


def test_another_tab_judges_the_same_run(commit):
    with exploring(commit) as (browser, _):
        take(browser, "C asks for votes", "P2 receives", "C crashes")
        own = rows(browser)
        select_tab(browser, "agreement")
        assert (rows(browser), browser.text("h1")) == (own, "Your run keeps “agreement”.")
        assert '"agreement"' in export(browser)[1]
        assert rows(browser) == own
        assert browser.errors == []


@pytest.mark.sampled(1)
@pytest.mark.parametrize("undo", ["history.back()", "document.querySelector('#walk button').click()"])
def test_the_run_can_be_restored_after_escape(commit, undo):
    with exploring(commit) as (browser, _):
        take(browser, "C asks for votes", "P2 receives", "P1 receives")
        own = rows(browser)
        browser.press("Escape")
        assert browser.text("h1").startswith("P1 waits forever")
        browser(undo)
        browser.wait_for("document.querySelector('h1').textContent.startsWith('Your run')")
        assert (rows(browser), browser.errors) == (own, [])


def test_the_kept_run_survives_a_reload(commit):
    with exploring(commit) as (browser, _):
        take(browser, "C asks for votes", "P2 receives", "P1 receives", "C receives")
        own = rows(browser)
        browser.click("#walk button")
        browser.reload()
        assert browser.text("#walk span") == "Your run of 4 steps is kept."
        browser.click("#walk button")
        browser.wait_for("document.querySelector('h1').textContent.startsWith('Your run')")
        assert (rows(browser), browser.errors) == (own, [])


def test_a_phone_offers_the_first_steps_and_the_way_back_on_every_tab(commit):
    with exploring(commit, (390, 844)) as (phone, _):
        assert (phone.text("h1"), phone.is_in_view(".next")) == ("Choose the first step.", True)
        take(phone, "C asks for votes", "P2 receives")
        for name in ("commit is possible", "agreement"):
            select_tab(phone, name)
            assert phone.is_in_view("#walk button")
        assert phone.text("#walk button") == "Show the run of “non-blocking”"
        phone.click("#walk button")
        assert phone.text("h1").startswith("P1 waits forever")
        assert phone.errors == []


class Dial:
    def initial(self):
        return [0, 10]

    def steps(self, state):
        return [(f"Add {number}", state + number) for number in range(1, 8)] if state % 10 < 3 else []

    def promises(self):
        return [
            always(lambda state: state != 11, name="not eleven"),
            always(lambda state: state != 1, name="not one"),
            possible(lambda state: state == 17, name="seventeen"),
            eventually(lambda state: state % 10 == 9, name="nine"),
        ]


def test_a_run_keeps_its_initial_state_and_is_marked_when_it_reaches_a_goal():
    with exploring(check(Dial(), deadlock=False)) as (browser, _):
        assert browser.text("#promises [aria-current]") == "not eleven"
        take(browser, "Add 7")
        select_tab(browser, "not one")
        assert browser.text("#detail table").split() == ["state", "17"]
        browser.reload()
        assert browser.text("#detail table").split() == ["state", "17"]
        assert "seventeen (reached)" in browser.text(".kept")


def test_each_digit_takes_the_step_beside_it():
    with exploring(check(Dial(), "nine", deadlock=False)) as (browser, _):
        browser.press("7")
        browser.wait_for("document.querySelectorAll('.row').length === 1")
        assert rows(browser) == ["Add 7"]


def test_a_goal_is_reached_by_a_run_that_the_check_did_not_find():
    with exploring(check(Dial(), "seventeen", deadlock=False)) as (browser, _):
        take(browser, "Add 2", "Add 5")
        assert (browser.text("h1"), browser.text(".fate")) == ("Your run reaches “seventeen”.", "Reached")


def test_the_export_says_if_it_checks_all_runs():
    with exploring(check(Dial(), "nine", deadlock=False)) as (browser, _):
        take(browser, "Add 2")
        _, source = export(browser)
    assert "# These steps cannot decide the promise, so this test checks all runs." in source


def test_a_timed_model_says_that_it_has_only_the_runs_that_were_found():
    limit = "With time bounds, this page has only the runs that the check found."
    report = check(LEASE, [stale_lease, always(lambda world: True, name="true")], partitions=1)
    with exploring(report) as (browser, _):
        found = rows(browser)
        assert len(found) == report.verdicts[0].length
        browser.press("Home", "2", "1")
        assert limit in browser.text("#detail")
        assert (rows(browser), browser.text(".row.now .number")) == (found, "1")
        select_tab(browser, "true")
        browser.press("1")
        assert rows(browser) == []
        assert limit in browser.text("#detail")
        assert "ends here" not in browser.text("main")
        assert browser("document.getElementById('export').hidden")
        assert browser.errors == []


@pytest.mark.campaign
@pytest.mark.slow
def test_the_export_of_a_timed_run_says_that_it_checks_all_runs():
    with exploring(check("raft", "the-leader-is-kept", variant="timed", losses="2:append")) as (browser, _):
        note, source = export(browser)
    assert note.startswith("A schedule has no times, so this test checks all runs, not only this one.")
    assert "assert_kept(" in source


def test_a_stopped_server_is_reported(commit):
    with exploring(commit) as (browser, stop):
        take(browser, "C asks for votes", "P2 receives")
        export(browser)
        stop()
        browser.press("1")
        browser.wait_for("document.getElementById('error').textContent !== ''")
        assert browser.is_in_view("#error")
        assert browser.text("#error").startswith("The server of this page does not answer.")
        assert export(browser) == (browser.text("#error"), "")
        assert len(rows(browser)) == 2
