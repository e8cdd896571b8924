"""axe-core finds no accessibility violations in the pages, on phones and desktops, in both themes."""

import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from testkit.browser import PROGRAM, Browser, one_chromium  # noqa: F401

from everyway import Report, check, climb
from everyway.api.views.run_page import run_page
from everyway.claims import claims_of
from everyway.claims.deciding import judge
from everyway.claims.page import as_html
from everyway.cli.server import PageBackend, create_server, page_url
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.reports.frontier_page import frontier_page

axe = pytest.importorskip("axe_core_python.base", reason="needs axe-core (pip install axe-core-python)")

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)"),
]

RULES = Path(axe.__file__).with_name("axe.min.js").read_text(encoding="utf-8")
FOUND = """axe.run({resultTypes: ['violations'], iframes: false}).then(({violations}) =>
  violations.flatMap(({id, nodes}) => nodes.map(({html}) => `${id}: ${html.slice(0, 200)}`)))"""


@pytest.fixture(scope="module")
def report() -> Report:
    return check(ThreePhaseCommit(), partitions=1)


def saved(text: str, folders: pytest.TempPathFactory) -> Path:
    path = folders.mktemp("pages") / "page.html"
    path.write_text(text, encoding="utf-8")
    return path


@pytest.fixture(scope="module")
def run(report: Report, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return saved(run_page(report), tmp_path_factory)


@pytest.fixture(scope="module")
def claims(tmp_path_factory: pytest.TempPathFactory) -> Path:
    judged = judge(claims_of("2pc.blocking") + claims_of("2pc.stable"), pictures=True, workers=1)
    return saved(as_html(list(judged)), tmp_path_factory)


@pytest.fixture(scope="module")
def frontier(tmp_path_factory: pytest.TempPathFactory) -> Path:
    found = climb(TwoPhaseCommit(participants=1), max_work=1, workers=1)
    return saved(frontier_page(found), tmp_path_factory)


@pytest.fixture(scope="module")
def explore(report: Report) -> Iterator[str]:
    walker = PageBackend(report)
    server = create_server(walker)
    thread = threading.Thread(target=server.serve_forever)
    thread.start()
    yield page_url(walker, server)
    server.shutdown()
    thread.join()
    server.server_close()


@pytest.mark.sampled(1)
@pytest.mark.parametrize("theme", ["light", "dark"])
@pytest.mark.parametrize(("width", "height"), [(390, 844), (1400, 1000)])
@pytest.mark.parametrize("name", ["run", "claims", "frontier", "explore"])
def test_axe_finds_nothing(
    request: pytest.FixtureRequest, name: str, width: int, height: int, theme: str
) -> None:
    page = request.getfixturevalue(name)
    with Browser(width, height, theme) as browser:
        browser.open(page)
        browser(f"{RULES}; 0")
        assert browser(FOUND) == []
        # Check again in the middle of the run, with all collapsible parts open.
        browser.press("ArrowLeft", "ArrowLeft")
        browser("document.querySelectorAll('details').forEach((one) => { one.open = true })")
        browser("document.getElementById('side')?.classList.add('open')")
        browser("for (const image of document.images) image.loading = 'eager'")
        browser("Promise.all([...document.images].map((image) => image.decode())).then(() => true)")
        assert browser(FOUND) == []
        assert browser.errors == []
