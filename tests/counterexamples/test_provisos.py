"""A point of no return mentions an optional step only if such a step may lead to the goal."""

import pytest
from attrs import frozen

from everyway import Fairness, Node, Protocol, check, choice, durable, eventually


@frozen
class Job(Node):
    can_revive: bool
    phase: str = durable("new")
    is_archived: bool = durable(False)

    @choice
    def run(self):
        if self.phase == "new":
            return [self.become(phase="done"), self.become(phase="failed")]

    @choice
    def archive(self):
        if self.phase == "failed" and not self.is_archived:
            return self.become(is_archived=True, phase="done" if self.can_revive else "failed")


@frozen
class Jobs(Protocol):
    can_revive: bool = False
    fairness = Fairness(exempt="archive")

    def nodes(self):
        return {"job": Job(self.can_revive)}


@pytest.mark.parametrize(
    ("can_revive", "proviso"), [(False, ""), (True, " unless an optional step is taken")]
)
def test_an_optional_step_is_offered_only_if_it_helps(can_revive, proviso):
    is_done = eventually(lambda world: world["job"].phase == "done", name="done")
    report = check(Jobs(can_revive), is_done, crashes=0)
    [setback] = report.trace(report.shown()).setbacks
    assert setback.note == f"After this step, the goal is unreachable{proviso}."
