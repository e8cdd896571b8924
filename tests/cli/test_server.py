"""The server of ``everyway explore`` expands states for its page, and refuses all other clients."""

import socket
import threading
from collections.abc import Iterator
from contextlib import suppress
from http.client import HTTPConnection

import pytest
from testkit.browser import PROGRAM, Browser, one_chromium  # noqa: F401

from everyway import ModelError, Protocol, UsageError, check
from everyway.api.views import run_page
from everyway.cli.server import HOST, PageBackend, create_server, page_url
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.testing import CounterexampleFound


@pytest.fixture
def protocol() -> Protocol:
    """Return a small model, for the tests that do not look at the page."""
    return ThreePhaseCommit(participants=1)


@pytest.fixture
def served(protocol: Protocol, monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[PageBackend, int]]:
    monkeypatch.setattr(run_page, "MAX_EXPANDED_STATES", 1)
    walker = PageBackend(check(protocol, "agreement", partitions=1))
    server = create_server(walker)
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    yield walker, server.server_port
    server.shutdown()
    thread.join()
    server.server_close()


def status(port: int, path: str, host: str = "") -> int:
    connection = HTTPConnection(HOST, port, timeout=10)
    connection.request("GET", path, headers={"Host": host or f"{HOST}:{port}"})
    return connection.getresponse().status


def test_requests_need_the_token_and_a_loopback_host(
    served: tuple[PageBackend, int],
) -> None:
    walker, port = served
    assert status(port, f"/?token={walker.token}") == 200
    assert status(port, "/") == 403
    assert status(port, "/more?state=0&token=wrong") == 403
    assert status(port, f"/?token={walker.token}", host="evil.example") == 403
    assert status(port, f"/more?state=99999999&token={walker.token}") == 404
    assert status(port, f"/test?tab=0&start=0&way=999&token={walker.token}") == 404


def test_idle_and_unfinished_connections_do_not_block_others(served: tuple[PageBackend, int]) -> None:
    walker, port = served
    with socket.create_connection((HOST, port)), socket.create_connection((HOST, port)) as unfinished:
        unfinished.sendall(b"GET / HTTP/1.1\r\n")
        assert status(port, f"/more?state=0&token={walker.token}") == 200


def test_the_model_runs_in_the_thread_that_serves(served, monkeypatch):
    walker, _ = served
    threads = []
    monkeypatch.setattr(walker, "answer", lambda *_: threads.append(threading.current_thread()))
    with create_server(walker) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        statuses = [status(server.server_port, f"/?token={walker.token}") for _ in range(2)]
        server.shutdown()
        thread.join()
    assert (statuses, threads) == ([404, 404], [thread, thread])


def test_a_model_error_is_reported_without_a_traceback(served, monkeypatch, capsys):
    def fail(number, known):
        raise ModelError("Counter.tick raised KeyError")

    walker, port = served
    monkeypatch.setattr(walker, "_expand", fail)
    assert status(port, f"/more?state=0&token={walker.token}") == 500
    assert status(port, f"/?token={walker.token}") == 200
    assert capsys.readouterr().err == "error: Counter.tick raised KeyError\n"


def test_a_port_in_use_is_a_usage_error(served):
    walker, port = served
    with pytest.raises(UsageError, match=f"port {port} cannot be used"):
        create_server(walker, port)


@pytest.mark.campaign
@pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)")
@pytest.mark.slow
@pytest.mark.parametrize("protocol", [ThreePhaseCommit()], ids=["3pc"])
def test_the_page_expands_new_states_and_exports_the_path_as_a_test(
    served: tuple[PageBackend, int],
) -> None:
    walker, port = served
    with Browser() as browser:
        browser.open(f"http://{HOST}:{port}/?token={walker.token}")
        assert browser.text("#detail h2") == "The start"
        for number in range(1, 8):
            browser.press("1")
            browser.wait_for(f"document.getElementById('count').textContent == 'Step {number} of {number}'")
        browser.click("#export")
        browser.wait_for("document.getElementById('test').textContent.includes('def test_')")
        source = browser("document.getElementById('test').textContent")
        assert browser.errors == []
    assert source.count(" receives ") >= 3
    defined: dict[str, object] = {}
    exec(source, defined)
    test = defined["test_agreement"]
    assert callable(test)
    with suppress(CounterexampleFound):  # the test replays the path that was taken
        test()


def walk(browser, choices):
    """Take some steps, and return the rows of the run."""
    for choice in choices:
        before = browser("location.hash")
        browser(f"{{ const all = document.querySelectorAll('.next'); all[{choice} % all.length].click() }}")
        browser.wait_for(f"location.hash !== {before!r}")
    return browser("[...document.querySelectorAll('.row .pick')].map((row) => row.textContent)")


@pytest.mark.campaign
@pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)")
@pytest.mark.slow
@pytest.mark.parametrize("protocol", [ThreePhaseCommit()], ids=["3pc"])
def test_a_run_survives_a_reload_and_goes_on_in_a_second_tab(served):
    walker, port = served
    with Browser() as first, Browser() as second:
        first.open(f"http://{HOST}:{port}/?token={walker.token}")
        assert first.text("h1") == "Choose the first step."
        chosen = walk(first, [0, 0, 1])
        assert first.text("h1") == "Your run keeps “agreement”."
        second.open(first("location.href"))
        assert walk(second, []) == chosen
        longer = walk(second, [0, 0])
        assert walk(first, [0, 0]) == longer
        first("window.isOld = true; location.reload()")
        first.wait_for("!window.isOld && !!document.querySelector('h1')")
        assert walk(first, []) == longer
        first.press("Home", "ArrowRight")
        marked = first(
            "[...document.querySelectorAll('#roles .current')].map((box) => box.textContent.trim())"
        )
        assert marked == ["waiting", "ask_for_votes / CanCommit", "initial"]
        first.press("Escape")
        assert "committed although" in first.text("h1")
        assert first.errors == second.errors == []


def test_the_address_has_the_token(served: tuple[PageBackend, int]) -> None:
    walker, _ = served
    server = create_server(walker)
    assert page_url(walker, server) == f"http://127.0.0.1:{server.server_port}/?token={walker.token}"
    server.server_close()
