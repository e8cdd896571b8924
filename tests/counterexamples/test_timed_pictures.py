"""The picture of a timed run has a rule for each time, and a bar for each fault and each timer of its race."""

from __future__ import annotations

import itertools
from xml.etree import ElementTree

import pytest
from testkit.racing_designs import (
    HEARTBEAT,
    JOB,
    LEASE,
    PAYMENT,
    charged_once,
    is_done,
    stale_lease,
    two_lead,
)
from testkit.svg_boxes import words_of

from everyway import Timing, check, eventually
from everyway.counterexamples.drawing.layout import lay_out_picture
from everyway.counterexamples.drawing.mermaid import to_mermaid
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.terminal import to_text

CHECKS = {
    "lease": (LEASE, stale_lease, {"partitions": 1}),
    "payment": (PAYMENT, charged_once, {"crashes": 1, "restarts": 1}),
    "folded": (HEARTBEAT, two_lead, {"losses": 9, "timing": Timing(timeouts={"take_over": "10s"})}),
    "loop": (JOB, eventually(is_done), {}),
}


def trace_of(name):
    model, promise, options = CHECKS[name]
    report = check(model, promise, deadlock=False, **options)
    return report.trace(report.verdicts[0])


def rules_of(name):
    rules = lay_out_picture(trace_of(name)).rules.values()
    return [(rule.time, [(bar.node, bar.label) for bar in rule.bars]) for rule in rules]


def test_each_time_has_a_rule_and_the_late_timer_runs_until_it_is_due():
    renew = ("A", "renew (4 s)")
    assert rules_of("lease") == [
        ("4 s", []),
        ("8 s", [("store", "expire (10 s)"), renew]),
        ("9 s", [("", "the partition has lasted 6 s"), renew]),
        ("12 s", []),
        ("13 s", [renew]),
        ("14 s", []),
        ("renew is due by 16 s", []),
    ]


def test_a_downtime_shows_its_length():
    assert rules_of("payment") == [
        ("0 h", []),
        ("24 h", [("client", "client is down for 24 h"), ("provider", "forget (24 h)")]),
    ]


@pytest.mark.parametrize("name", CHECKS)
def test_no_text_covers_another_or_leaves_the_picture(name):
    picture = ElementTree.fromstring(to_svg(trace_of(name)))
    words = words_of(picture)
    assert not [(one, other) for (one, a), (other, b) in itertools.combinations(words, 2) if a.meets(b)]
    assert max(box.right for _, box in words) <= float(picture.attrib["width"])


@pytest.mark.parametrize("name", CHECKS)
def test_each_rule_lies_between_its_steps(name):
    layout = lay_out_picture(trace_of(name))
    for number, rule in layout.rules.items():
        assert layout.bottom(number - 1) - layout.above_rule(number - 1) == rule.height
        assert layout.y(number - 1) < layout.above_rule(number - 1) < layout.y(number)


def test_the_picture_has_the_time_in_its_headline_and_states_the_race_once():
    words = [text for text, _ in words_of(ElementTree.fromstring(to_svg(trace_of("lease"))))]
    assert words[0] == "“Never stale lease” is violated at 14 s, after 1 partition."
    assert words.count("3 × renew (4 s) ends 2 s after expire (10 s).") == 1


def test_a_merged_request_is_not_drawn_as_lost():
    trace = trace_of("lease")
    assert "request merged" in to_svg(trace)
    assert "lost" not in to_svg(trace) + to_mermaid(trace)
    assert "╌" not in to_text(trace)
