"""Saves the schedule and the report of each scenario in the working directory."""

from pathlib import Path

import pytest
import scenarios


@pytest.mark.parametrize(
    ("name", "faults"),
    [("lost_update", {}), ("retried_increment", {"losses": 1}), ("dropped_write", {"losses": 1})],
)
def test_save(live, name, faults):
    report = live.explore(*getattr(scenarios, name)(), on=1, **faults)
    report.save(Path(f"{name}.schedule"))
    report.save(Path(f"{name}.json"))
