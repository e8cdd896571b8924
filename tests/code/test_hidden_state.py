"""State that no variable of the code shows: queued callbacks, tasks that nothing refers to, and iterators."""

import asyncio
import math
from collections import OrderedDict, deque
from functools import partial

import pytest
from shop import ends


async def one(agent):
    return await agent.once()


async def other(agent):
    return await agent.twice()


@pytest.mark.parametrize(
    "callback",
    [
        lambda tasks: tasks.remove,
        lambda tasks: partial(list.remove, tasks),
        lambda tasks: lambda task: tasks.remove(task),
    ],
    ids=["built-in", "partial", "lambda"],
)
def test_a_request_may_run_between_a_task_and_its_done_callback(callback):
    async def once(shop, tasks):
        tasks.append(asyncio.create_task(shop.sell()))
        tasks[0].add_done_callback(callback(tasks))

    async def twice(tasks):
        return tuple(task.done() for task in tasks)

    assert {seen for _, seen, _ in ends((one, other), once, twice, shared=[("tasks", [])])} == {
        (),
        (False,),
        (True,),
    }


@pytest.mark.parametrize(
    "for_ever",
    [lambda: asyncio.sleep(math.inf), lambda: asyncio.Event().wait(), asyncio.Future],
    ids=["sleep", "event", "future"],
)
def test_a_task_that_waits_for_ever_is_part_of_the_state(for_ever):
    async def keep_open(shop):
        try:
            await for_ever()
        finally:
            await shop.note("closed")

    async def start(shop):
        asyncio.create_task(keep_open(shop), name="background")  # noqa: RUF006

    async def stop():
        tasks = [task for task in asyncio.all_tasks() if task.get_name() == "background"]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def operate(agent):
        await agent.start()
        await agent.stop()

    assert ends(operate, start, stop) == {(None, ("closed",))}


def add_key(names):
    names["bob"] = 1


def rotate(names):
    names.append(names.popleft())


@pytest.mark.parametrize(
    ("names", "change"),
    [
        ({"ann": 1}, add_key),
        (OrderedDict(ann=1, eve=1), add_key),
        ({"ann"}, lambda names: names.add("bob")),
        (deque(["ann", "ann"]), rotate),
    ],
    ids=["dict", "OrderedDict", "set", "deque"],
)
@pytest.mark.parametrize("continues", [True, False])
def test_a_loop_raises_if_it_continues_after_its_collection_has_changed(names, change, continues):
    async def once(shop, names):
        for _ in names:
            await shop.sell()
            if not continues:
                return

    async def twice(names):
        change(names)

    results = {result for result, *_ in ends((one, other), once, twice, shared=[("names", names)])}
    assert results == ({None, RuntimeError} if continues else {None})
