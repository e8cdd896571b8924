"""The picture of a timed run has a rule for each time, and a bar for each timer of its race."""

import functools
import itertools
from xml.etree import ElementTree

import pytest
from testkit.one_search import one_search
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
from testkit.terminal_text import to_text

from everyway import Timing, eventually
from everyway.counterexamples.drawing.layout import lay_out_picture
from everyway.counterexamples.drawing.mermaid import to_mermaid
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.drawing.time_rules import RULE_HEIGHT

CHECKS = {
    "lease": (LEASE, stale_lease, {"partitions": 1}),
    "payment": (PAYMENT, charged_once, {"crashes": 1, "restarts": 1}),
    "folded": (HEARTBEAT, two_lead, {"losses": 9, "timing": Timing(timeouts={"take_over": "10s"})}),
    "loop": (JOB, eventually(is_done), {}),
}


@functools.cache
def trace_of(name):
    model, promise, options = CHECKS[name]
    report = one_search(model, promise, deadlock=False, **options)
    return report.trace_with_remedies(report.verdicts[0])


def words_in(name):
    return words_of(ElementTree.fromstring(to_svg(trace_of(name))))


def test_each_time_has_a_rule():
    rules = lay_out_picture(trace_of("lease")).rules.values()
    assert [rule.time for rule in rules] == ["4 s", "8 s", "9 s", "12 s", "13 s", "14 s"]


def test_each_period_of_a_racing_timer_has_a_bar_on_its_node():
    bars = [(bar.node, bar.label, bar.tone) for bar in trace_of("lease").bars]
    assert bars == [("store", "expire (10 s)", "wait"), *[("A", "renew (4 s)", "near")] * 3]


def test_a_label_stands_at_the_step_that_starts_its_bar():
    trace = trace_of("lease")
    layout, [expire, *_] = lay_out_picture(trace), trace.bars
    boxes = dict(words_in("lease"))
    start = boxes[str(expire.first)].top
    assert 0 < boxes["expire (10 s)"].top - start < layout.bottom(expire.first) - layout.y(expire.first)


def test_without_a_better_timer_the_last_timeout_has_a_bar():
    assert [(bar.node, bar.label) for bar in trace_of("payment").bars] == [("provider", "forget (24 h)")]


@pytest.mark.parametrize("name", CHECKS)
def test_no_text_covers_another_or_leaves_the_picture(name):
    picture = ElementTree.fromstring(to_svg(trace_of(name)))
    words = words_of(picture)
    assert not [(one, other) for (one, a), (other, b) in itertools.combinations(words, 2) if a.meets(b)]
    assert max(box.right for _, box in words) <= float(picture.attrib["width"])


@pytest.mark.parametrize("name", CHECKS)
def test_each_rule_lies_between_its_steps(name):
    layout = lay_out_picture(trace_of(name))
    for number in layout.rules:
        assert layout.bottom(number - 1) - layout.above_rule(number - 1) == RULE_HEIGHT
        assert layout.y(number - 1) < layout.above_rule(number - 1) < layout.y(number)


def test_the_picture_has_the_time_in_its_headline_and_states_the_remedy_and_the_key_once():
    words = [text for text, _ in words_of(ElementTree.fromstring(to_svg(trace_of("lease"))))]
    assert words[0] == "“Never stale lease” is violated at 14 s, after 1 partition."
    assert words.count("Remedy: Holds with expire from 14 to 28 s (now 10 s).") == 1
    assert sum(text.startswith("Key: ") for text in words) == 1


def test_each_request_that_a_partition_holds_is_drawn_alike():
    trace = trace_of("lease")
    assert [
        text for text, _ in words_in("lease") if "request " in text and " to " in text and "from" not in text
    ] == ["request to store is held"] * 2
    assert "merged" not in to_svg(trace)
    assert "lost" not in to_svg(trace) + to_mermaid(trace)
    assert "╌" not in to_text(trace)
