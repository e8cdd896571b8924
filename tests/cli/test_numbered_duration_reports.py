"""What the commands say about designs with durations that need a bound."""

import pytest
from testkit import numbered_designs

from everyway.cli import automatic_search
from everyway.proofs.commands import timing

DESIGNS = numbered_designs.__file__
LEASE = ("timing", f"{DESIGNS}:Pruned", "--crashes", 0, "-p", "two-at-work", "--timeout-of", "expire=unknown")

pytestmark = pytest.mark.slow


def words(result):
    return " ".join(result.output.split())


def test_timing_reports_its_progress_and_takes_the_end_of_the_boundary_for_no_border(everyway, monkeypatch):
    monkeypatch.setattr(timing, "FIRST_NOTE_SECONDS", 0)
    monkeypatch.setattr("everyway.explorer.control.time_limit.TICK_SECONDS", 0.001)
    result = everyway(*LEASE)
    assert result.exit_code == 3
    assert "so far holds with" in words(result)
    assert "timeout expire of lock cannot expire before runs leave within_boundary" in words(result)
    assert "if and only if" not in words(result)


def test_the_automatic_search_widens_the_bound_until_the_lease_expires(everyway):
    result = everyway("check", f"{DESIGNS}:Job", "--quick", "--on", 1, "--quiet")
    assert result.exit_code == 1
    assert "✗ never two at work: broken without faults" in result.stdout


@pytest.mark.campaign
def test_a_long_timer_that_does_not_matter_costs_no_tick(everyway, monkeypatch):
    monkeypatch.setattr(automatic_search, "FIRST_NOTE_SECONDS", 0)
    result = everyway("check", f"{DESIGNS}:Housekeeping", "--quick", "--on", 1, "--max-work", 4)
    assert "does not fire" not in words(result)
    assert "so far no bug found in" in words(result)


def test_a_duration_is_not_taken_for_the_end_of_a_stall(everyway):
    result = everyway("check", f"{DESIGNS}:Election", "--quick", "--on", 1)
    assert result.exit_code == 3
    assert "Probable bug:" in words(result)
    assert "ends near" not in words(result)


def test_timing_finds_at_once_that_no_length_of_a_fault_matters(everyway):
    options = ("--variant", "timed", "--crashes", "1:C", "-p", "agreement", "--lasting", "crashes=unknown")
    assert "agreement holds for all values of these times" in words(everyway("timing", "2pc", *options))


def test_a_length_without_its_fault_gets_a_warning(everyway):
    options = ("--crashes", 1, "--lasting", "crashes=1s,partitions=5s", "--max-depth", 1)
    output = words(everyway("check", f"{DESIGNS}:Watched", *options))
    assert "--lasting partitions has no effect without such a fault; add --partitions 1" in output
    assert "--lasting crashes has no effect" not in output
