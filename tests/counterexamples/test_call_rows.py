"""A run of functions has one row for each call, in the terminal, the pictures and the page alike."""

import asyncio
import random
import re
from functools import partial
from xml.etree import ElementTree

import pytest
from testkit.function_designs import Backfill, Busy, Inbox, SearchIndex, Store
from testkit.one_search import one_search
from testkit.random_cases import seeded
from testkit.svg_boxes import words_of

from everyway import Protocol, always, eventually, possible
from everyway.api.views import run_page
from everyway.code import client, process, service, sqlite, worker
from everyway.counterexamples.drawing.layout import lay_out_picture
from everyway.counterexamples.drawing.mermaid import to_mermaid
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.replaying.replay import replayed
from everyway.counterexamples.runs.call_log import CallLog
from everyway.counterexamples.terminal import Caption, TerminalDiagram
from everyway.explorer import Check
from everyway.language.message import Call
from everyway.language.semantics.runs import likely_steps


@pytest.fixture(scope="module")
def report():
    return one_search(Backfill(), crashes=0)


@pytest.fixture(scope="module")
def backfill(report):
    return report.trace(report.shown())


def text_of(trace, *, is_verbose=False):
    text = TerminalDiagram(trace, 110, caption=Caption("", is_verbose)).as_text()
    return re.sub(r"(\w+\.py)?:\d+\)", ":N)", text)


def numbers_in(text):
    return [int(number) for number in re.findall(r"(?m)^[> ] *(\d+)  ", text)]


def rows_of(trace):
    """Return the numbered lines and the rules of a run."""
    lines = (line.rstrip("─ ") for line in text_of(trace).splitlines())
    return [line for line in lines if re.match(r"[> ] *\d+  | *──", line)]


def test_a_call_has_one_row_and_the_leading_steps_are_folded(backfill):
    assert rows_of(backfill) == [
        "     ── 10 steps omitted, with 3 writes to flags",
        " 11  user: app.save(key=x, value=fresh) begins (:N)",
        " 12  job: old.get(key=x) → stale (:N)",
        " 13  app: old.put(key=x, value=fresh) (:N)   [rows x fresh]",
        " 16  app: new.put(key=x, value=fresh) (:N)   [rows x fresh]",
        " 17  user: app.save(key=x, value=fresh) returns saved",
        ">19  job: new.put(key=x, value=stale) (sent in step 15; :N)   [rows x stale]",
        " 20  user: new.get(key=x) → stale (sent in step 18; :N)",
        ">21  user: edit() returns stale",
    ]


def test_verbose_output_and_json_keep_all_steps(report, backfill):
    assert numbers_in(text_of(backfill, is_verbose=True)) == list(range(1, 22))
    assert "new receives put x stale from job and answers none" in text_of(backfill, is_verbose=True)
    assert (len(backfill.steps), backfill.call_rows) == (21, None)


def test_the_pictures_and_the_page_have_the_rows_of_the_terminal(report, backfill, monkeypatch):
    monkeypatch.setattr(run_page, "MAX_EXPANDED_STATES", 1)
    numbers = numbers_in(text_of(backfill))
    texts = [words for words, _ in words_of(ElementTree.fromstring(to_svg(backfill)))]
    assert [int(words) for words in texts if words.isdecimal()] == numbers
    assert "get x → stale" in texts
    assert [int(number) for number in re.findall(r": (\d+)\. ", to_mermaid(backfill))] == numbers
    rows = run_page.page_data(report)[0]["tabs"][0]["callRows"]
    assert (list(rows["steps"]), rows["folds"]) == (numbers, {1: "10 steps omitted, with 3 writes to flags"})
    assert rows["steps"][19][:2] == ["job: new.put(key=x, value=stale)", "rows x stale"]


def test_a_delivery_of_a_queue_has_a_row_and_so_has_its_end():
    report = one_search(Inbox(), crashes=0)
    assert rows_of(report.trace(report.shown()))[:9] == [
        "  2  shop: broker.handle(order=1) (:N)",
        "  4  shop: broker.handle(order=2) (:N)",
        "  6  broker delivers handle(order=1) to consumer",
        "  8  consumer: ledger.remember(order=1) → yes (:N)   [seen {1}]",
        " 10  consumer: ledger.book(order=1) raises ValueError (:N)",
        " 12  consumer.handle(order=1) raises ValueError, and broker requeues it",
        " 13  broker delivers handle(order=1) to consumer (delivery 2)",
        " 15  consumer: ledger.remember(order=1) → no (:N)",
        ">17  consumer.handle(order=1) returns, and broker marks it as acknowledged",
    ]


def test_a_delivery_to_a_service_has_one_row_unless_it_is_marked():
    report = one_search(SearchIndex(), crashes=0)
    trace = report.trace(report.shown())
    assert rows_of(trace)[3:] == [
        "  8  app: changes.apply(title=none) (:N)",
        ">10  changes delivers apply(title=none) to index",
        " 11  changes: index.apply(title=none), acknowledged",
        ">14  changes delivers apply(title=lamp) to index   [title lamp]",
        " 15  index.apply(title=lamp) returns, and changes marks it as acknowledged",
    ]
    assert [(one.step, one.note) for one in trace.setbacks] == [
        (10, "After this step, the goal can still become true, but cannot stay true."),
        (14, "This step makes the goal false again."),
    ]
    assert [row.number for row in lay_out_picture(trace).shown()] == numbers_in(text_of(trace))
    assert ElementTree.fromstring(to_svg(trace)).tag.endswith("svg")


class Tools:
    def plain(self, first, /, second, *rest, flag=False):
        return first

    @staticmethod
    def static(first):
        return None

    @classmethod
    def shared(cls, first):
        return None


class Adapter:
    def __init__(self, connection):
        self.connection = connection

    async def count(self, table):
        return 0


async def scale(factor, amount, db):
    return factor * amount + await db.count("t")


async def use_all(tools, api):
    await tools.plain(1, 2, 3, flag=True)
    await tools.static("a")
    await tools.shared("a" * 200)
    await tools.static(first="b")
    return await api.scale(5)


def test_arguments_have_the_names_of_their_parameters_and_an_undisturbed_call_is_nested():
    class Model(Protocol):
        def nodes(self):
            return {
                "ann": client(use_all, tools="tools", api="api"),
                "api": process(partial(scale, 2), db="db"),
                "tools": service(Tools),
                "db": sqlite(Adapter, "CREATE TABLE t (id INT)"),
            }

    report = one_search(
        Model(), always(lambda world: world["ann"].results["use_all"] != 10, name="p"), crashes=0
    )
    rows = [re.sub("a{9,}…?", "LONG", row) for row in rows_of(report.trace(report.shown()))]
    assert rows == [
        "  2  ann: tools.plain(first=1, second=2, 3, flag=yes) → 1 (:N)",
        "  4  ann: tools.static(first=a) (:N)",
        "  6  ann: tools.shared(first=LONG) (:N)",
        "  8  ann: tools.static(first=b) (:N)",
        " 10  ann: api.scale(amount=5) → 10 (:N)",
        " 11    api: db.count(table=t) → 0 (:N)",
        ">13  ann: use_all() returns 10",
    ]


def test_a_short_run_keeps_all_its_steps():
    async def write(store):
        await store.put("x", 1)

    class Model(Protocol):
        def nodes(self):
            return {"ann": client(write, store="store"), "store": service(Store())}

    report = one_search(Model(), always(lambda world: not world["store"].rows, name="p"), crashes=0)
    text = text_of(report.trace(report.shown()))
    assert numbers_in(text) == [1, 2]
    assert "store receives put(key=x, value=1) from ann" in text


def test_a_loop_shows_the_calls_that_poll_but_only_its_first_sleep():
    async def watch(store):
        for key in "abc":
            await store.put(key, 1)
        while True:
            await asyncio.sleep(1)
            await store.get("x")
            await asyncio.sleep(1)
            await store.get("y")

    class Model(Protocol):
        def nodes(self):
            return {"job": worker(watch, store="store"), "store": service(Store())}

    report = one_search(Model(), eventually(lambda world: "x" in world["store"].rows, name="p"), crashes=0)
    loop = [row[5:] for row in rows_of(report.trace(report.shown()))[3:]]
    assert [re.sub(r"\d+", "N", row) for row in loop if "key=" not in row] == [
        "── loop: steps N to N repeat",
        "job wakes up",
        "── back to step N",
    ]
    assert loop[-3:-1] == ["job: store.get(key=x) (:N)", "job: store.get(key=y) (:N)"]


def random_trace(seed):
    goal = possible(lambda world: True, name="any state")
    system = Check.of(Busy(), goal, crashes=1, restarts=1, losses=1, timeouts=2, duplicates=1).system
    generator, run = random.Random(seed), [(None, next(iter(system.initial())))]
    while len(run) < 30 and (steps := list(likely_steps(system, run[-1][1]))):
        run += generator.choices(steps, [0.04 if action.is_fault else 1 for action, _ in steps])
    return replayed(system, goal, run, is_violation=False)


@seeded(1, 30, batch=2)
def test_the_rows_of_a_random_run_hide_no_effect_no_fault_and_no_interleaving(seed):
    trace = random_trace(seed)
    shown, log = set(numbers_in(text_of(trace))), CallLog(trace)
    assert shown == {row.number for row in lay_out_picture(trace).shown()}
    assert ElementTree.fromstring(to_svg(trace)).tag.endswith("svg")
    assert {int(number) for number in re.findall(r": (\d+)\. ", to_mermaid(trace))} == shown
    for step in trace.steps:
        message = log.received(step)
        between = trace.steps[message.sent_by : step.number - 1] if message else ()
        is_interleaved = any(other.node == step.node for other in between)
        is_call = message and step.action.envelope.call is not Call.ANSWER and message.sender != "broker"
        if step.is_fault or step.node in ("db", "broker", None) or is_interleaved or is_call:
            assert step.number in shown
    sent = [envelope for step in trace.steps for envelope in step.action.sent_by_node]
    assert sum(bool(call.answer) for call in log.calls) == sum(one.call is Call.ANSWER for one in sent)
