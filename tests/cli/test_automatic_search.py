"""``everyway check`` without bounds."""

from __future__ import annotations

import json

import pytest
import transfer as accounts
from attrs import frozen

from everyway import Node, Protocol, always, climb
from everyway.reports.frontier_wording import commands


@pytest.fixture
def transfer():
    return accounts.__file__


def test_the_fewest_faults_are_named_and_their_run_is_drawn(everyway, transfer):
    result = everyway("check", transfer, "--within", "100s")
    assert result.exit_code == 1
    assert " ✗ no money from nowhere\n     broken by 1 duplicate, 4 steps:" in result.stdout
    assert "4 steps · 1 duplicate · shortest" in result.stdout
    assert max(map(len, result.stdout.splitlines())) <= 80


def test_what_is_assumed_away_is_no_mistake(everyway, transfer):
    result = everyway("check", transfer, "--variant", "careful", "--within", "100s", "--ascii")
    assert result.exit_code == 0
    assert "not meant to survive 1 duplicate (4 steps)" in result.stdout
    assert "transfer.py --variant careful --duplicates 1 -p no-money-from-nowhere" in " ".join(
        result.stdout.replace("'", "").split()
    )
    assert result.stdout.isascii()


def test_json_has_the_frontier(everyway, transfer):
    report = json.loads(everyway("check", transfer, "--within", "100s", "--json").stdout)
    assert (report["schema"], report["outcome"], report["exit_code"]) == (
        "everyway-frontier/1",
        "violated",
        1,
    )
    (promise,) = report["promises"]
    (found,) = promise["broken_by"]
    assert (found["faults"], found["parameters"], found["length"]) == ({"duplicates": 1}, {}, 4)
    assert len(found["trace"]["steps"]) == 4


@pytest.mark.slow
def test_where_a_timeout_comes_too_soon_it_is_told_how_long_is_enough(everyway):
    asked = ("check", "redlock", "--servers", 1, "--premature", 1, "--climb", "--within", "60s")
    result = everyway(*asked, "-p", "mutual-exclusion", "--on", 1)
    assert "everyway timing redlock -p mutual-exclusion" in result.stdout
    assert "holds iff server > client - 2·dmin" in " ".join(result.stdout.split())


def test_a_climb_begins_where_it_is_told(everyway, transfer):
    result = everyway("check", transfer, "--duplicates", "1", "--climb", "--within", "100s", "--json")
    (promise,) = json.loads(result.stdout)["promises"]
    assert promise["broken_by"][0]["faults"] == {"duplicates": 1}


def test_a_bound_asks_for_one_check(everyway, transfer):
    assert "holds in all" in everyway("check", transfer, "--crashes", "0").stdout


def test_what_is_for_a_single_check_is_refused(everyway, transfer):
    assert "--max-states is for a single check" in everyway.complaint(
        "check", transfer, "--climb", "--max-states", "5"
    )
    assert "unknown unit" in everyway.complaint("check", transfer, "--within", "5y")


def test_the_report_of_a_climb_is_a_page_with_each_run(everyway, transfer, tmp_path):
    page = tmp_path / "frontier.html"
    result = everyway("check", transfer, "--within", "100s", "--report", page)
    assert "frontier.html: open it in a browser" in " ".join(result.stdout.split())
    written = page.read_text(encoding="utf-8")
    assert "is broken by 1 duplicate" in written
    assert "survives 1 loss" in written
    assert written.count("data:image/svg+xml") == 1


def test_json_also_has_the_base_check(everyway, transfer):
    asked = ("check", transfer, "--json", "--on", 1)
    plain = json.loads(everyway(*asked, "--within", "100s").stdout)
    single = json.loads(everyway(*asked[:3], "--crashes", 0).stdout)
    for key in ("verdicts", "is_complete", "stopped", "stopped_by", "findings", "growth", "search"):
        assert plain[key] == single[key]
    assert plain["statistics"]["states"] == single["statistics"]["states"]
    assert plain["statistics"].keys() == single["statistics"].keys()
    assert (plain["outcome"], single["outcome"]) == ("violated", "holds")


def test_a_memory_limit_applies_to_a_climb(everyway, transfer):
    result = everyway("check", transfer, "--within", "100s", "--memory", "2M")
    assert result.exit_code == 3
    assert "the memory limit ended some checks" in result.stdout


@frozen
class Rock(Node):
    can_fail = False


class Idle(Protocol):
    def nodes(self):
        return {"a": Rock()}

    def promises(self):
        return [always(lambda world: True, name="anything")]


def test_suggested_commands_keep_the_network_and_the_timeouts():
    found = climb(Idle(), within=60, workers=1, network="fifo", timeouts="early")
    assert list(commands(found, ["idle.py"])) == ["everyway strength idle.py --network fifo --timeouts early"]
    assert list(commands(climb(Idle(), within=60, workers=1), ["idle.py"])) == ["everyway strength idle.py"]
