"""Small random asyncio programs, and a real event loop on which they run with seeded delays.

A program has two requests to one process. Each is a script of operations, which ``interpret`` runs.
"""

import asyncio
import selectors
import sqlite3
from contextlib import closing, suppress

from attrs import frozen

from everyway import Protocol
from everyway.code import client, process, sqlite

SCHEMA = "CREATE TABLE notes (text TEXT)"
SIMPLE = ("read", "write", "update", "update", "update", "yield", "sleep", "insert", "count", "raise")
NESTED = ("gather", "group", "locked", "timeout", "wait for", "cancel", "finally", "first")


def random_script(rng, size, depth=2):
    """Return a script of about ``size`` simple operations."""
    script = []
    while size > 0:
        if depth and size > 1 and rng.random() < 0.6:
            inner = rng.randint(2, size)
            first = rng.randint(1, inner - 1)
            parts = random_script(rng, first, depth - 1), random_script(rng, inner - first, depth - 1)
            script.append((rng.choice(NESTED), rng.randint(1, 2), *parts))
            size -= inner
        else:
            script.append((rng.choice(SIMPLE), rng.randint(1, 2)))
            size -= 1
    return tuple(script)


class Notes:
    def __init__(self, connection):
        self.connection = connection

    def insert(self, text):
        with self.connection:
            self.connection.execute("INSERT INTO notes VALUES (?)", (text,))

    def count(self):
        return self.connection.execute("SELECT count(*) FROM notes").fetchone()[0]


async def interpret(script, seen, db, memory, lock):
    """Run a script, and append what it observes to ``seen``."""

    def run(part):
        return interpret(part, seen, db, memory, lock)

    for operation, number, *parts in script:
        match operation:
            case "read":
                seen.append(memory["value"])
            case "write":
                seen.append(memory["value"])
                memory["value"] = 3 * memory["value"] + number
            case "update":  # a lost update, if another task comes in between
                value = memory["value"]
                await asyncio.sleep(0)
                memory["value"] = 3 * value + number
                seen.append(value)
            case "yield":
                await asyncio.sleep(0)
            case "sleep":
                await asyncio.sleep(number)
            case "insert":
                await db.insert(f"{number} after {memory['value']}")
            case "count":
                seen.append(("count", await db.count()))
            case "raise":
                raise ValueError
            case "gather":
                await asyncio.gather(*map(run, parts))
            case "group":
                async with asyncio.TaskGroup() as group:
                    for part in parts:
                        group.create_task(run(part))
            case "locked":
                async with lock:
                    await run(parts[0] + parts[1])
            case "timeout":
                with suppress(TimeoutError):
                    async with asyncio.timeout(number):
                        await run(parts[0] + parts[1])
            case "wait for":
                with suppress(TimeoutError):
                    await asyncio.wait_for(run(parts[0] + parts[1]), number)
            case "cancel":
                task = asyncio.create_task(run(parts[0]))
                await run(parts[1])
                seen.append(("cancelled", task.cancel()))
            case "finally":
                try:
                    await run(parts[0])
                finally:
                    await run(parts[1])
            case "first":
                tasks = [asyncio.create_task(run(part)) for part in parts]
                done, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
                seen.append(("done", len(done)))
                for task in pending:
                    task.cancel()


async def handle(script, db, memory, lock):
    seen = []
    try:
        await interpret(script, seen, db, memory, lock)
    except ValueError, ExceptionGroup:
        seen.append("failed")
    return tuple(seen)


@frozen
class Requests(Protocol):
    scripts: tuple

    def nodes(self):
        async def one(api):
            return await api.handle(self.scripts[0])

        async def other(api):
            return await api.handle(self.scripts[1])

        return {
            "user": client(one, other, api="api"),
            "api": process(handle, db="db", memory={"value": 0}, lock=asyncio.Lock()),
            "db": sqlite(Notes, SCHEMA),
        }


def observed(world):
    """Return both results and the rows; None while a request is open."""
    results = world["user"].results
    if len(results) == 2:
        return results["one"], results["other"], tuple(world["db"].query("SELECT text FROM notes"))


# The same program without everyway.

TICK = 1e-6
"""The seconds that one iteration of the loop takes."""


class SimulatedTimeLoop(asyncio.SelectorEventLoop):
    """asyncio's own event loop. Only the time is simulated, so that sleeping costs nothing."""

    def __init__(self):
        loop = self

        class Selector(selectors.SelectSelector):
            def select(self, timeout=None):
                loop.now += max(timeout, TICK)
                return []

        self.now = 0.0
        super().__init__(Selector())

    def time(self):
        return self.now


class Connection:
    """Calls the methods of an object, with a delay in each direction."""

    def __init__(self, target, latency):
        self._target, self._latency = target, latency

    def __getattr__(self, name):
        async def call(*arguments):
            loop = asyncio.get_running_loop()
            future = loop.create_future()

            def reply(value):
                loop.call_later(self._latency(), lambda: future.done() or future.set_result(value))

            loop.call_later(self._latency(), lambda: reply(getattr(self._target, name)(*arguments)))
            return await future

        return call


def run_for_real(scripts, rng, *, is_slow):
    """Run the scripts once and return the outcome as ``observed`` does; None if it hangs.

    On a slow network, calls take seconds.
    """

    def latency():
        return rng.choice([0, 0.3, 1, 2.5]) if is_slow else rng.randint(0, 6) * TICK

    async def request(script, *shared):
        await asyncio.sleep(rng.choice([0, 0, 0, 0.5, 1, 1, 2, 3.5]) + rng.randint(0, 8) * TICK)
        return await handle(script, *shared)

    async def main():
        shared = Connection(Notes(connection), latency), {"value": 0}, asyncio.Lock()
        async with asyncio.timeout(1000):  # the lock is not reentrant
            results = await asyncio.gather(*(request(script, *shared) for script in scripts))
        return *results, tuple(connection.execute("SELECT text FROM notes"))

    with (
        closing(sqlite3.connect(":memory:")) as connection,
        asyncio.Runner(loop_factory=SimulatedTimeLoop) as runner,
    ):
        connection.executescript(SCHEMA)
        runner.get_loop().set_exception_handler(lambda *_: None)
        with suppress(TimeoutError):
            return runner.run(main())
