"""How pictures and pages present a timed run: its timers, its units, and the fields that its promise reads."""

from fractions import Fraction

import pytest
from attrs import frozen
from testkit.browser import PROGRAM, Browser
from testkit.timed_designs import model_of

from everyway import LATER, Deadline, Message, Node, check, choice, deadline, durable, never, on, timeout
from everyway.api.views.run_page import run_page
from everyway.counterexamples.wording.metrics import text_width, wrapped
from everyway.explorer.provenance.stored_timeouts import in_present_terms
from everyway.support.duration import Interval, TimeFormat


class Reserve(Message):
    until: Deadline


@frozen
class Buyer(Node):
    patience = deadline("20s")
    until: Deadline | None = durable(None)

    @choice
    def order(self):
        if self.until is None:
            until = self.patience()
            return self.become(until=until).send("shop", Reserve(until=until))


@frozen
class Shop(Node):
    is_open: bool = durable(True)
    holder: str | None = durable(None)
    is_wasted: bool = durable(False)

    @on(Reserve)
    def reserve(self, request, sender):
        return LATER if self.holder else self.become(holder=sender, is_wasted=request.until.has_passed)

    @timeout(after="30s", since="holder")
    def release(self):
        if self.holder:
            return self.become(holder=None)


@never
def wasted(world):
    return world["shop"].is_open and world["shop"].is_wasted


@pytest.fixture(scope="module")
def report():
    return check(model_of(ann=Buyer(), shop=Shop(), bob=Buyer()), wasted, deadlock=False, crashes=0)


def test_the_bar_of_a_deadline_is_at_the_node_whose_request_came_too_late(report):
    trace = report.trace_with_remedies(report.verdicts[0])
    late_buyer = trace.steps[-1].action.envelope.sender
    assert {bar.node for bar in trace.bars} == {"shop", late_buyer}


@pytest.mark.slow
@pytest.mark.skipif(PROGRAM is None, reason="needs the program chromium (apt install chromium)")
def test_a_phone_names_the_timers_and_shows_a_constant_field_that_the_promise_reads(report, tmp_path):
    page = tmp_path / "run.html"
    page.write_text(run_page(report), encoding="utf-8")
    with Browser(390, 844) as phone:
        phone.open(page)
        notes = phone("[...document.querySelectorAll('.label.note')].map((note) => note.textContent)")
        assert {"timeout: release", "deadline patience passes"} <= set(notes)
        assert "is_open" in phone("[...document.querySelectorAll('td.field')].map((one) => one.textContent)")
        assert "30\N{NO-BREAK SPACE}s" in phone.text("#head h1")


def test_a_picture_keeps_a_number_and_its_unit_on_one_line():
    assert wrapped("term from 10 s)", 12, text_width("term from 10", 12)) == ["term from", "10 s)"]


def test_a_time_of_a_run_is_spelled_like_an_equal_timer():
    times = [Fraction(0), Fraction(1, 2), Fraction(7, 4)]
    spelled = ["0 s", "500 ms", "1.75 s"]
    assert list(map(TimeFormat.of(times), times)) == [str(Interval(one, one)) for one in times] == spelled


def test_a_search_stored_with_the_former_spelling_of_zero_has_the_same_bounds():
    stored = {"model": {"title": "shop"}, "bounds": {"timing": "timers: give_up 0 ms, poll 10 ms"}}
    assert in_present_terms(stored, 17, None)["bounds"] == {"timing": "timers: give_up 0 s, poll 10 ms"}
