"""What a check reports when its time limit ends it."""

import pytest
from attrs import frozen
from typer.testing import CliRunner

from everyway import Limits, Node, Protocol, always, check, choice, durable, possible
from everyway.api.frontier import climb
from everyway.cli import pictures
from everyway.cli.program import app
from everyway.explorer.control import time_limit
from everyway.reports.frontier_wording import describe_standing


@frozen
class Counter(Node):
    count: int = durable(0)
    hangs: bool = durable(False)

    @choice
    def increment(self):
        while self.hangs:
            pass
        return self.become(count=self.count + 1)


@always
def small(world):
    return world["a"].count < 3


class Counting(Protocol):
    def nodes(self):
        return {"a": Counter()}

    def promises(self):
        return [small]


class Hanging(Counting):
    def nodes(self):
        return {"a": Counter(hangs=True)}


@pytest.fixture
def expiring_in_the_handler(monkeypatch):
    """Make time run out exactly when a call is first seen to be stuck, whatever the load."""
    supervise = time_limit.TimeLimit._supervise

    def expire(self, watchdog, sampler, thread):
        frames = watchdog.frames(thread)
        if frames and frames[0].f_code.co_name == "increment" and sampler._call in frames:
            sampler._since = self._deadline = -1000
        return supervise(self, watchdog, sampler, thread)

    monkeypatch.setattr(time_limit.TimeLimit, "_supervise", expire)


@pytest.mark.usefixtures("expiring_in_the_handler")
@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_check_names_the_handler_that_did_not_return(engine):
    stopped = check(Hanging(), limits=Limits(max_seconds=1000), engine=engine).stopped
    assert "Counter.increment (test_time_limit_reports.py:" in stopped
    assert stopped.endswith("did not return")


@pytest.mark.usefixtures("expiring_in_the_handler")
def test_the_automatic_search_names_the_handler_that_did_not_return():
    def stop(search):
        if search.stuck_call:
            raise KeyboardInterrupt

    frontier = climb(Hanging(), within=1000, workers=1, on_progress=stop)
    [(line, _)] = describe_standing(frontier, frontier["small"])
    assert line.startswith("undecided: Counter.increment (test_time_limit_reports.py:")


def test_a_search_with_a_violation_leaves_time_for_its_picture(tmp_path, monkeypatch):
    monkeypatch.setattr(pictures, "MIN_DRAWING_SECONDS", 1000)
    monkeypatch.setattr(pictures, "MAX_DRAWING_SHARE", 1)
    picture = tmp_path / "run.svg"
    words = ["check", f"{__file__}:Counting", "--max-seconds", "1000", "--diagram", str(picture)]
    result = CliRunner().invoke(app, words)
    assert result.exit_code == 1
    assert "to leave time for drawing" in " ".join(result.output.split())
    assert picture.exists()


def test_a_search_without_a_violation_uses_the_reserved_time():
    counts = possible(lambda world: world["a"].count == 1, name="counts")
    with time_limit.reserving(1000):
        report = check(Counting(), [counts], limits=Limits(max_states=20, max_seconds=1000))
    assert report.stopped_by == "max_states"
