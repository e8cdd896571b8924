"""Diagrams show the source lines of code, short calls, and shared variables in their own column."""

import asyncio
import functools
import itertools
import re
from xml.etree import ElementTree

import pytest
from script import describe_causes
from testkit.faulty_models import Migration, Webhooks, counterexample
from testkit.svg_boxes import words_of
from testkit.terminal_text import to_text

from everyway import Protocol, always, every_step
from everyway.code import client, process, retry, service
from everyway.code.messages import Request, Result, encode_value
from everyway.counterexamples.drawing.svg import to_svg
from everyway.counterexamples.wording.abbreviations import abbreviate


@pytest.fixture(scope="module")
def webhooks():
    return counterexample(Webhooks())


def test_a_step_of_code_shows_its_task_and_its_line(webhooks):
    deliver = "return await api.webhook(event)"
    update = 'await db.update(event["sub"], event["status"])'
    assert [(step.label, step.source.partition(" ")[2]) for step in webhooks.steps] == [
        ("activated", deliver),
        ("webhook id=evt_1…", update),
        ("cancelled", deliver),
        ("webhook id=evt_2…", update),
        ("sub_1 cancelled", ""),
        ("sub_1 active", ""),
        ("webhook id=evt_2… ends", "return 200"),
        ("cancelled → 200", deliver),
    ]
    assert re.search(rf"faulty_models.py:\d+ {re.escape(update)}", to_text(webhooks, 120))


def test_the_rows_of_a_query_are_shown_with_the_step_that_wrote_them(webhooks):
    assert webhooks.sentence == "status == 'cancelled' failed: status = active."
    assert webhooks.notes == (
        "Premise: stripe.results['cancelled'] = 200.",
        "db: SELECT status FROM subs WHERE id = ? with (sub_1,) → (active,).",
    )
    assert describe_causes(webhooks) == [
        "step 6: status = active",
        "step 8: stripe's results is {cancelled: 200}",
    ]


def test_a_write_before_a_crash_is_shown():
    class Till:
        def __init__(self):
            self.name, self.total = "front", 0

        def add(self):
            self.total += 1

    async def buy(till):
        await till.add()

    class Shop(Protocol):
        def nodes(self):
            return {"ann": client(buy, till="till"), "till": service(Till)}

    promise = always(lambda w: w.is_up("till") or not w["till"].total, name="p")
    assert (
        counterexample(Shop(), promise, crashes=1).steps[-1].description.endswith("(after writing total 1)")
    )


def test_a_call_from_a_subtask_shows_the_line_of_the_subtask():
    class Mail:
        sent = 0

        def send(self):
            self.sent += 1

    async def notify(mail):
        await mail.send()

    async def run(mail):
        await asyncio.gather(notify(mail))

    class Cron(Protocol):
        def nodes(self):
            return {"cron": client(run, mail="mail"), "mail": service(Mail)}

    first, _ = counterexample(Cron(), always(lambda w: not w["mail"].sent, name="p")).steps
    assert (first.label, first.source.partition(" ")[2]) == ("run", "await mail.send()")


class Tally:
    total = 0

    def add(self, amount):
        self.total += amount
        return self.total


def lines_of(function, predicate, **others):
    class Model(Protocol):
        def nodes(self):
            return {
                "ann": client(function, **{name: name for name in others or ["tally"]}),
                "tally": service(Tally),
            } | others

    trace = counterexample(Model(), always(predicate, name="p"))
    return [step.source.partition(" ")[2] for step in trace.steps if step.source]


def test_a_task_that_ends_shows_where_it_returned_or_raised():
    async def pay(tally):
        if await tally.add(1):
            raise ValueError("no")

    async def ping():
        return "pong"

    async def run(api):
        await api.ping()
        try:
            await api.pay()
        except ValueError:
            return "refused"
        return "paid"

    assert lines_of(run, lambda w: w["ann"].results["run"] is ..., api=process(pay, ping, tally="tally")) == [
        "await api.ping()",
        'return "pong"',
        "await api.pay()",
        "if await tally.add(1):",
        'raise ValueError("no")',
        'return "refused"',
    ]


def test_a_subtask_that_sleeps_shows_its_own_line():
    async def work(tally):
        await tally.add(1)
        await asyncio.sleep(1)
        await tally.add(2)

    async def run(tally):
        async with asyncio.TaskGroup() as group:
            group.create_task(work(tally))

    assert lines_of(run, lambda w: w["tally"].total < 3) == [
        "await tally.add(1)",
        "await asyncio.sleep(1)",
        "await tally.add(2)",
    ]


async def attempt(call, *arguments):
    async with asyncio.timeout(5):
        return await call(*arguments)


async def attempt_by_name(node, method, amount):
    return await attempt(getattr(node, method), amount)


async def add_twice(tally):
    await asyncio.sleep(1)
    await tally.add(2)


def logged(function):
    @functools.wraps(function)
    async def wrapper(*arguments, **named):
        return await function(*arguments, **named)

    return wrapper


@logged
async def add_logged(tally):
    await tally.add(2)


async def through_a_helper(tally):
    await attempt(tally.add, 2)


async def through_two_helpers(tally):
    await attempt_by_name(tally, "add", 2)


async def through_a_lambda(tally):
    await attempt(lambda: tally.add(2))


async def through_retry(tally):
    await retry(tally.add, 2)


async def through_a_subtask(tally):
    await asyncio.gather(attempt(tally.add, 2))


async def through_a_step(tally):
    await add_twice(tally)


async def through_a_decorator(tally):
    await add_logged(tally)


@pytest.mark.parametrize(
    ("function", "lines"),
    [
        (through_a_helper, ["await attempt(tally.add, 2)"]),
        (through_two_helpers, ['await attempt_by_name(tally, "add", 2)']),
        (through_a_lambda, ["await attempt(lambda: tally.add(2))"]),
        (through_retry, ["await retry(tally.add, 2)"]),
        (through_a_subtask, ["await asyncio.gather(attempt(tally.add, 2))"]),
        (add_logged, ["await tally.add(2)"]),
        (through_a_decorator, ["await add_logged(tally) → await tally.add(2)"]),
        (
            through_a_step,
            [
                "await add_twice(tally) → await asyncio.sleep(1)",
                "await add_twice(tally) → await tally.add(2)",
            ],
        ),
    ],
)
def test_a_call_through_a_helper_cites_the_line_of_the_caller(function, lines):
    found = lines_of(function, lambda w: not w["tally"].total)
    assert [re.sub(r"test_captions.py:\d+ ", "", line) for line in found] == lines


def test_the_rows_of_a_step_property_say_which_state_they_are_from():
    def stays(before, action, after):
        sql = "SELECT status FROM subs"
        return before["db"].query(sql) == after["db"].query(sql)

    assert counterexample(Webhooks(), every_step(stays)).notes == (
        "db before the step: SELECT status FROM subs → (new,).",
        "db after the step: SELECT status FROM subs → (active,).",
    )


def call(method, *arguments, **named):
    return Request(method, tuple(encode_value(one, "") for one in arguments), tuple(named.items()))


@pytest.mark.parametrize(
    ("messages", "labels"),
    [
        ([call("get", 1), call("get", 2)], ["get 1", "get 2"]),
        (
            [call("put", {"currency": "EUR", "country": "DE", "n": n}) for n in (1, 2)],
            ["put n=1…", "put n=2…"],
        ),
        ([call("put", "a-long-name-of-a-bucket", size=n) for n in (1, 2)], ["put size=1…", "put size=2…"]),
        ([call("put", {"id": 7, "description": "x" * 40})], ["put id=7…"]),
        ([call("put", "x" * 40 + end) for end in "ab"], [f"put {'x' * 24}…{end}" for end in "ab"]),
        ([Result(encode_value({"explanation": "nothing", "ok": n}, "")) for n in (1, 2)], ["ok=1…", "ok=2…"]),
    ],
)
def test_long_calls_are_shortened_to_what_differs(messages, labels):
    shorten = abbreviate(messages)
    assert [shorten(str(one)) for one in messages] == labels


def test_shared_variables_stand_beside_the_changed_fields():
    assert to_text(counterexample(Migration()), 70).split("\n\n")[1] == MIGRATION


MIGRATION = """\
     app migrator
  1  ┃   ●  migrator: read (faulty_models.py:51)   row None → 0
  2  ●   ┃  app: write (:40)   old = 1, last = 1
  3  ┃   ●  migrator: copy (:56)   new = 0    :55 now.last is true: 1
> 4  ┃   ●  migrator: cut_over (:62)   flag = new
     ┃   ┃      :61 (now.new is not None) is true: 0"""


def test_no_texts_overlap_in_the_picture(webhooks):
    for trace, text in ((webhooks, "webhook id=evt_2…"), (counterexample(Migration()), "new = 0")):
        picture = ElementTree.fromstring(to_svg(trace))
        texts = words_of(picture)
        assert text in [words for words, _ in texts]
        assert max(box.right for _, box in texts) <= float(picture.get("width"))
        for (one, where), (other, there) in itertools.combinations(texts, 2):
            assert not where.meets(there), (one, other)
