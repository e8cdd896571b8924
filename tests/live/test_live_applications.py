"""The counterexamples of applications that use Django's ORM and SQLAlchemy, with wide tables.

``python tests/live/test_live_applications.py`` regenerates the snapshots beside the applications, and the manual's
picture.
"""

import json
import re
import tempfile
from pathlib import Path

import pytest
from testkit.pytest_processes import run_pytest

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).with_name("applications")
DOCS = Path(__file__).parents[2] / "docs"
PICTURE = DOCS / "pictures" / "live-lost-update.svg"
CASES = {
    # The scenario: its pattern, the table or key, and the start of the request that a person would blame.
    "checkout": ("lost update", "shop_product", 'UPDATE "shop_product"'),
    "edit_product": ("lost update", "shop_product", 'UPDATE "shop_product"'),
    "redeem": ("check then insert", "shop_redemption", 'INSERT INTO "shop_redemption"'),
    "place_order": ("dual write", "shop_order", "crash"),
    "invoice_worker": ("read before commit", "shop_order", "RPUSH jobs:invoice"),
    "cached_stock": ("stale cache", "stock:tea", "SET stock:tea 5"),
    "go_off_call": ("write skew", "doctors", "UPDATE doctors"),
    "give_leave_day": ("deadlock", "doctors", "SELECT doctors.id"),
    "register": ("check then insert", "patients", "INSERT INTO patients"),
    "collect": ("repeated write", "/charges", "crash"),
}


def run_scenarios(output):
    options = ["-p", "pytest_django.plugin", "-p", "no:cacheprovider", "scenarios.py"]
    text = run_pytest(FOLDER, {}, *options, OUTPUT_FOLDER=str(output))
    assert f" {len(CASES)} passed" in text.splitlines()[-1], text


def snapshot(path):
    """Return the terminal output without the traceback, which has process ids and the lines of libraries."""
    return re.sub(r'(?s)  File ".*?\n\n', "", path.read_text(encoding="utf-8"))


@pytest.fixture(scope="module")
def output(tmp_path_factory):
    for module in ("live_support", "pytest_django", "sqlalchemy", "asyncpg", "requests"):
        pytest.importorskip(module)
    folder = tmp_path_factory.mktemp("applications")
    run_scenarios(folder)
    return folder


@pytest.mark.campaign
def test_the_terminal_output_is_the_snapshot_and_leads_with_the_conflict(output):
    """One test for all cases, because each process of pytest-xdist would run all scenarios."""
    for name, (pattern, target, blamed) in CASES.items():
        text = snapshot(output / f"{name}.txt")
        assert text == (FOLDER / f"{name}.txt").read_text(encoding="utf-8")
        assert len(text.partition("\nThe schedule (")[0].splitlines()) <= 25
        assert max(map(len, text.splitlines()[1:])) <= 70

        report = json.loads((output / f"{name}.json").read_text(encoding="utf-8"))
        conflict = report["conflicts"][0]
        culprit = report["steps"][conflict["culprit"] - 1]
        assert (conflict["pattern"], conflict["target"]) == (pattern, target)
        assert (culprit["request"] or culprit["move"]).startswith(blamed)

        picture = (output / f"{name}.svg").read_text(encoding="utf-8")
        servers = {step["server"] for step in report["steps"]} - {None}
        assert [one for one in [*servers, "cause"] if f">{one}</text>" not in picture] == []

    manual = (DOCS / "applications/live.md").read_text(encoding="utf-8")
    quoted = manual.partition("```text\n")[2].partition("```")[0]
    lead, experiment = quoted.split("...\n")
    assert lead.partition("\n")[2] in snapshot(output / "checkout.txt")
    assert experiment in snapshot(output / "checkout.txt")
    assert (output / "checkout.auto.svg").read_bytes() == PICTURE.read_bytes()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        run_scenarios(results := Path(scratch))
        PICTURE.write_bytes((results / "checkout.auto.svg").read_bytes())
        for case in CASES:
            (FOLDER / f"{case}.txt").write_text(snapshot(results / f"{case}.txt"), encoding="utf-8")
