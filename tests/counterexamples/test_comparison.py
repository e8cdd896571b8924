"""A violation without a reason shows the values that its predicate compared."""

import pytest
from attrs import frozen
from pings import Receiver, trace_to

from everyway import Node, Protocol, always, check, choice, one_of, volatile


def is_idle(node):
    return node.pings == 0


def with_locals(world):
    total = sum(node.pings for node in world.nodes(Receiver))
    if world["A"].sent:
        return total < 1
    return True


def with_a_loop(world):
    for node in world.nodes(Receiver):  # noqa: SIM110
        if node.pings > 0:
            return False
    return True


@pytest.mark.parametrize(
    ("predicate", "sentence"),
    [
        (lambda w: w["B"].pings == w["C"].pings, "B.pings == C.pings failed: B.pings = 1, C.pings = 0."),
        (lambda w: all(is_idle(n) for n in w.nodes(Receiver)), "B.pings == 0 failed: B.pings = 1."),
        (lambda w: not w["A"].sent or w["B"].pings < 1, "A.sent = yes; B.pings < 1 failed: B.pings = 1."),
        (with_locals, "total < 1 failed: total = 1."),
        (with_a_loop, "B.pings > 0 is true: B.pings = 1."),
        (eval("lambda w: w['B'].pings < 1"), "B's pings = 1."),  # no source
    ],
)
def test_the_headline_has_the_compared_values(predicate, sentence):
    assert trace_to(predicate, kind=always).sentence == sentence


def test_the_start_is_shown_if_there_are_several():
    @frozen
    class Caller(Node):
        failed: bool = volatile(False)

        @choice
        def call(self, now):
            if now.broken_link and not self.failed:
                return self.become(failed=True)

    class Link(Protocol):
        def variables(self):
            return {"broken_link": one_of(False, True), "fixed": 0}

        def nodes(self):
            return {"A": Caller()}

    report = check(Link(), always(lambda w: not w["A"].failed, name="no failure"))
    assert report.trace(report.verdicts[0]).promise.endswith("Start: broken_link = yes.")
