"""What the commands say about outages and bounds under durations."""

import json
import subprocess
import sys

import pytest
from testkit import numbered_designs, outage_designs

HEARTBEATS = f"{outage_designs.__file__}:Heartbeats"
BORDER = ("timing", HEARTBEATS, "-p", "false-failover", "--partitions", 1, "--json", "--lasting")
TOLD = """
from testkit.random_bounded_designs import *

class Lease(Protocol):
    network = "fifo"

    def nodes(self):
        return {"main": Beater(5), "peer": Told(5)}

    def promises(self):
        return [goes_wrong]

class Bounded(Lease):
    def within_boundary(self, world):
        return world["main"].n <= 3
"""

pytestmark = pytest.mark.slow


def answer(result):
    return json.loads(result.stdout)


def test_timing_gives_the_border_of_either_network(everyway):
    dropping = answer(everyway(*BORDER, "partitions = Unknown"))
    assert (dropping["holds"], dropping["unknown_times"]) == (["partitions < 2 s"], ["partitions"])
    delaying = answer(everyway(*BORDER, "partitions=unknown", "--network", "at-least-once"))
    assert delaying["holds"] == ["partitions < 3 s"]


@pytest.fixture
def lease(tmp_path):
    (tmp_path / "lease.py").write_text(TOLD)
    return tmp_path / "lease.py"


@pytest.mark.campaign
def test_the_table_finds_the_border_of_a_lease_that_a_message_tells(everyway, lease):
    result = everyway("check", f"{lease}:Lease", "--quick", "--on", 1)
    assert "✗ never goes wrong fails at 4 " in " ".join(result.stdout.split())


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "unknown",
    [
        ("--partitions", 1, "--lasting", "partitions=unknown"),
        ("--losses", 4, "--timeout-of", "give_up=unknown"),
    ],
    ids=["a length", "a timeout"],
)
def test_timing_claims_no_border_that_the_boundary_has_made(everyway, lease, unknown):
    result = everyway("timing", f"{lease}:Bounded", "-p", "goes-wrong", *unknown, "--json")
    assert (result.exit_code, answer(result)["is_complete"]) == (3, False)


def test_timing_doubts_the_long_values_of_a_timer_although_short_ones_pass_in_full(everyway):
    options = ("--crashes", 0, "-p", "two-at-work", "--timeout-of", "finish=unknown")
    result = everyway("timing", f"{numbered_designs.__file__}:Pruned", *options)
    assert (result.exit_code, "for all values" in result.stdout) == (3, False)


def test_a_written_test_keeps_an_exact_length(everyway, tmp_path):
    written = tmp_path / "test_outage.py"
    everyway(
        "check",
        HEARTBEATS,
        "--partitions",
        1,
        "--lasting",
        "partitions=5..5s",
        "--quiet",
        "--as-test",
        written,
    )
    assert 'lasting={"partitions": "5..5s"}' in written.read_text()


@pytest.mark.campaign
def test_a_timed_check_at_its_memory_limit_does_not_advise_spilling():
    words = ("check", "raft", "--variant", "timed", "--partitions", "1", "--terms", "4", "--memory", "150M")
    done = subprocess.run(
        [sys.executable, "-m", "everyway", *words], capture_output=True, text=True, check=False
    )
    assert "memory" in done.stdout
    assert "--spill" not in done.stdout
