"""In a run of functions, a write is marked only after an experiment or a search has shown its part."""

import pytest
from testkit.faulty_models import counterexample
from testkit.function_designs import Backfill, Inbox, Store

from everyway import Protocol, always, eventually_always
from everyway.code import client, service
from everyway.counterexamples.causes import last_write, prospects


def causes_of(trace):
    return [(cause.step, cause.after, cause.text) for cause in trace.root_causes]


def model_of(*functions, **services):
    class Model(Protocol):
        def nodes(self):
            names = {name: name for name in services}
            clients = {function.__name__: client(function, **names) for function in functions}
            return clients | {name: service(fake) for name, fake in services.items()}

    return Model()


def have_ended(world, *names):
    return all(world[name].results[name] is not ... for name in names)


def test_a_stale_write_is_marked():
    trace = counterexample(Backfill(), crashes=0)
    text = "new runs put(key=x, value=stale) from job after put(key=x, value=fresh) from app"
    assert causes_of(trace) == [(19, 16, f"{text}; it would be harmless before step 16")]
    assert trace.marked == (19, 21)


def test_a_write_is_stale_after_a_deletion_that_changed_nothing():
    async def fill(db, cache):
        await cache.put("x", await db.get("x"))

    async def update(db, cache):
        await db.put("x", 2)
        await cache.delete("x")

    def is_fresh(world):
        return not have_ended(world, "update") or world["cache"].rows.get("x", 2) == 2

    trace = counterexample(model_of(fill, update, db=Store(x=1), cache=Store()), always(is_fresh), crashes=0)
    [(step, rival, text)] = causes_of(trace)
    assert text.startswith("cache runs put(key=x, value=1) from fill after delete(key=x) from update;")
    assert [trace.steps[number - 1].action.envelope.sender for number in (rival, step)] == ["update", "fill"]


def test_no_write_is_marked_if_the_other_order_fails_too():
    async def add_one(db):
        await db.put("x", await db.get("x") + 1)

    async def add_two(db):
        await db.put("x", await db.get("x") + 2)

    def is_sum(world):
        return not have_ended(world, "add_one", "add_two") or world["db"].rows["x"] == 3

    assert (
        causes_of(counterexample(model_of(add_one, add_two, db=Store(x=0)), always(is_sum), crashes=0)) == []
    )


def test_a_write_after_a_read_is_not_called_stale():
    async def book_a(db):
        if not await db.get("b"):
            await db.put("a", 1)

    async def book_b(db):
        if not await db.get("a"):
            await db.put("b", 1)

    promise = always(lambda world: len(world["db"].rows) < 2, name="p")
    assert causes_of(counterexample(model_of(book_a, book_b, db=Store()), promise, crashes=0)) == []


def setbacks_of(trace):
    return [(trace.steps[one.step - 1].description, one.note) for one in trace.setbacks]


ACKNOWLEDGEMENT = (
    "broker receives answer None from consumer and marks it as acknowledged",
    "This call has order = 1. After it, the goal is unreachable.",
)


def test_a_stuck_run_marks_the_write_that_drops_the_work():
    assert setbacks_of(counterexample(Inbox(), crashes=0)) == [ACKNOWLEDGEMENT]


def test_that_write_is_not_marked_without_a_proof(monkeypatch):
    monkeypatch.setattr(prospects, "MAX_WORK_WITH_CODE", 0)
    monkeypatch.setattr(last_write, "MAX_WORK", 0)
    assert setbacks_of(counterexample(Inbox(), crashes=0)) == []


@pytest.mark.parametrize(
    ("work", "note"),
    [
        (prospects.MAX_WORK_WITH_CODE, "After this step, the goal is unreachable."),
        (0, "After this step at the latest, the goal is unreachable."),
    ],
    ids=["exact", "cut short"],
)
def test_a_stuck_run_marks_the_call_after_which_the_goal_is_lost(work, note, monkeypatch):
    class Seat:
        owner, visits = None, 0

        def take(self, name):
            self.owner = self.owner or name

        def visit(self):
            self.visits += 1

    async def ann(seat):
        await seat.take("ann")

    async def bob(seat):
        await seat.take("bob")
        await seat.visit()

    monkeypatch.setattr(prospects, "MAX_WORK_WITH_CODE", work)
    promise = eventually_always(lambda world: world["seat"].owner == "ann", name="p")
    trace = counterexample(model_of(ann, bob, seat=Seat), promise, crashes=0)
    assert setbacks_of(trace) == [("seat receives take bob from bob and answers none", note)]
