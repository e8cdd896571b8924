"""A process's memory is private to it, part of its state, and restored after every run."""

import collections
import contextvars
import decimal
import functools
import itertools
import os
import random
import site
import socket
import sqlite3
import struct
import sys
import threading
import types
import typing
import weakref
from contextlib import closing

import pytest
from shop import Nodes, Shop, Trade, ends
from testkit.random_cases import campaign_except

from everyway import ModelError, Outcome, System, always, check
from everyway.code import client, pick, process, service, sqlite
from everyway.explorer import Exploration
from everyway.explorer.mistakes.vacuity import assumptions

PLAIN, BEHIND_METHOD, BEHIND_TABLE, IMPORTED, BY_STRING = {}, {}, {}, {}, {}
USER_DICT, COUNTER, ORDERED = (
    collections.UserDict(),
    collections.Counter(bob=1),
    collections.OrderedDict(bob=1),
)
CHAIN, NAMESPACE = collections.ChainMap({}, {}), types.SimpleNamespace(sessions={})
LOCAL, VARIABLE = threading.local(), contextvars.ContextVar("sessions", default={})  # noqa: B039
FROZEN = frozendict(sessions={})
CONNECTION = None
ROUTES, BOUND = {"sessions": lambda: BEHIND_TABLE}, functools.partial(lambda held: held, {})


class Store:
    __slots__ = ("own",)
    sessions = {}  # noqa: RUF012

    def __init__(self):
        self.own = {}

    def others(self):
        return BEHIND_METHOD

    @classmethod
    def lazily(cls):
        if not hasattr(cls, "made"):
            cls.made = {}
        return cls.made


STORE = Store()
WEAK = weakref.WeakKeyDictionary({Store: {}})


@functools.lru_cache
def bounded():
    return {}


@functools.cache
def unbounded(name):
    return {}


@functools.lru_cache
def filled_at_import():
    return {}


ALIAS = filled_at_import()


def imported():
    from test_process_memory import IMPORTED as found  # noqa: N811

    return found


def closure():
    held = {}
    return lambda: held


def installed(name, source):
    """Return a module that looks like part of an installed package."""
    module = types.ModuleType(name)
    module.__file__ = os.path.join(site.getsitepackages()[0], f"{name}.py")
    exec(source, vars(module))
    return module


LIBRARY = installed("sessionlib", "_SESSIONS = {}\ndef sessions():\n    return _SESSIONS")

PLACES = {
    "global variable": lambda: PLAIN,
    "UserDict": lambda: USER_DICT,
    "Counter": lambda: COUNTER,
    "OrderedDict": lambda: ORDERED,
    "ChainMap": lambda: CHAIN,
    "in a frozendict": lambda: FROZEN["sessions"],
    "namespace": lambda: NAMESPACE.sessions,
    "thread-local": lambda: vars(LOCAL),
    "context variable's default": lambda: VARIABLE.get(),
    "class attribute": lambda: STORE.sessions,
    "new class attribute": lambda: Store.lazily(),
    "slot": lambda: STORE.own,
    "behind a method": lambda: STORE.others(),
    "behind a table of functions": lambda: ROUTES["sessions"](),
    "partial": lambda: BOUND(),
    "closure": closure(),
    "weak dictionary": lambda: WEAK[Store],
    "lru_cache": lambda: bounded(),
    "cache": lambda: unbounded("sessions"),
    "filled cache": lambda: filled_at_import(),
    "local import": imported,
    "globals()": lambda: globals()["BY_STRING"],
    "installed package": lambda: LIBRARY.sessions(),
}


def sessions_in(place):
    """Return a system in which a user logs in at one process, and then asks both whether she is known."""

    async def log_in():
        place()["ann"] = 1

    async def is_known():
        return "ann" in place()

    async def visit(a, b):
        before = await a.is_known()
        await a.log_in()
        return before, await a.is_known(), await b.is_known()

    return Nodes(
        lambda: {
            "user": client(visit, a="a", b="b"),
            "a": process(log_in, is_known),
            "b": process(log_in, is_known),
        }
    )


@always
def only_a_knows(world):
    return world["user"].results["visit"] in (..., (False, True, False))


def assert_restored(place):
    assert "ann" not in place()
    assert COUNTER == {"bob": 1}
    assert filled_at_import() is ALIAS


@pytest.mark.parametrize("place", PLACES.values(), ids=PLACES)
def test_process_memory_belongs_to_one_process_and_is_restored(place):
    worlds = Exploration(System(sessions_in(place))).run().states
    assert {world["user"].results["visit"] for world in worlds} == {..., (False, True, False)}
    assert_restored(place)


@pytest.mark.parametrize(
    "place", campaign_except(PLACES, "filled cache", "installed package", "thread-local")
)
def test_process_memory_does_not_keep_a_check_from_passing(place):
    assert check(sessions_in(PLACES[place]), only_a_knows).outcome is Outcome.HOLDS
    assert_restored(PLACES[place])


@pytest.mark.parametrize("place", ["installed package", "lru_cache", "Counter", "class attribute"])
def test_histories_that_differ_only_in_memory_are_different_states(place):
    async def remember(shop):
        PLACES[place]()["coin"] = pick(1, 2)
        await shop.sell()
        return PLACES[place]()["coin"]

    assert ends(remember) == {(1, 1), (2, 1)}


def test_a_module_that_the_code_imports_first_is_memory_too(tmp_path, monkeypatch):
    (tmp_path / "late_sessions.py").write_text("SESSIONS = {}\n")
    monkeypatch.syspath_prepend(tmp_path)

    def place():
        try:
            import not_installed  # noqa: F401
        except ImportError:
            import late_sessions
        return late_sessions.SESSIONS

    assert check(sessions_in(place), only_a_knows).outcome is Outcome.HOLDS
    assert sys.modules.pop("late_sessions").SESSIONS == {}


@pytest.mark.skipif(not hasattr(os, "fork"), reason="needs fork")
def test_hidden_state_is_found_by_a_replay_in_a_clean_interpreter(monkeypatch):
    monkeypatch.setattr(collections, "hidden", {}, raising=False)

    async def log_in():
        vars(sys.modules["collections"])["hid" + str("den")]["ann"] = 1  # noqa: UP018

    async def is_known():
        return "ann" in vars(sys.modules["collections"])["hid" + str("den")]  # noqa: UP018

    async def visit(a, b):
        await a.log_in()
        return await b.is_known()

    protocol = Nodes(
        lambda: {"user": client(visit, a="a", b="b"), "a": process(log_in), "b": process(is_known)}
    )
    with pytest.raises(
        ModelError, match=r"node b\): remembers .* would answer yes, in a new process answer no"
    ):
        check(protocol, always(lambda world: world["user"].results["visit"] is not False, name="known"))


def test_an_object_that_is_given_and_global_is_one_object():
    async def sell_one(shop, cache):
        cache["sold"] = await shop.sell()
        return PLAIN.get("sold")

    async def order(agent):
        return await agent.sell_one()

    def nodes():
        agent = process(sell_one, shop="shop", cache=PLAIN)
        return {"user": client(order, agent="agent"), "agent": agent, "shop": service(Shop)}

    found = always(lambda world: world["user"].results["order"] in (..., 1), name="found")
    assert check(Nodes(nodes), found).outcome is Outcome.HOLDS


def test_given_iterators_and_seeded_generators_start_afresh_in_every_run():
    async def sell_one(shop, ids, rng):
        await shop.note(f"{next(ids)} {rng.randrange(100)}")

    async def twice(agent):
        await agent.sell_one()
        await agent.sell_one()

    expected = random.Random(1)
    notes = tuple(f"{number} {expected.randrange(100)}" for number in range(2))
    assert ends(twice, sell_one, shared=[("ids", iter(range(5))), ("rng", random.Random(1))]) == {
        (None, notes)
    }


IDS = itertools.count()


@functools.lru_cache
def sessions_of(name):
    return {}


def test_process_memory_that_cannot_be_restored_is_refused_by_name():
    async def count(shop):
        return next(IDS)

    async def add(shop):
        sessions_of("ann")

    sessions_of("bob")
    with pytest.raises(
        ModelError, match=r"variable 'IDS' of test_process_memory.py changed, but a count in it cannot"
    ):
        check(Trade((count,)))
    with pytest.raises(ModelError, match=r"Call sessions_of.cache_clear\(\) before the check"):
        check(Trade((add,)))


@pytest.mark.parametrize(
    "make",
    [itertools.cycle, itertools.chain, lambda items: itertools.chain(itertools.cycle(items))],
    ids=["cycle", "chain", "nested"],
)
def test_a_step_of_an_iterator_from_itertools_is_refused(make):
    servers = make(range(1000))
    next(servers)

    async def choose(shop):
        return next(servers) % 2

    with pytest.raises(ModelError, match=r"changed, but a (cycle|chain) in it cannot"):
        check(Trade((choose,)))


def test_an_open_socket_is_refused_by_name():
    one, other = socket.socketpair()

    async def send(shop):
        one.send(b"x")

    with one, other, pytest.raises(ModelError, match="a variable of send holds an open socket"):
        check(Trade((send,)))


def test_a_service_may_not_keep_state_outside_of_its_object():
    class Forgetful(Shop):
        def sell(self):
            bounded()["sold"] = 1

    async def buy(shop):
        await shop.sell()

    with pytest.raises(
        ModelError, match=r"'bounded' of test_process_memory.py changed, but a service may keep state only"
    ):
        check(Nodes(lambda: {"user": client(buy, shop="shop"), "shop": service(Forgetful)}))


def test_a_value_of_an_unknown_type_keeps_histories_apart_and_is_named():
    import hashlib

    async def digest(shop):
        held = hashlib.md5(pick(b"a", b"b"))
        await shop.sell()
        return held.hexdigest()[:2]

    assert ends(digest) == {("0c", 1), ("92", 1)}
    [finding] = check(Trade((digest,)), always(lambda world: True, name="anything")).findings
    assert finding.code == "states-not-merged"
    assert finding.text.startswith("customer holds a _hashlib.HASH across an await")


def test_a_library_that_reads_a_clock_is_an_assumption_unless_it_keeps_a_real_time(monkeypatch):
    source = "import time\nfrom time import time_ns\ndef stopped(): return time.time()\ndef real(): return time_ns()"
    library = installed("clocklib", source)
    monkeypatch.setitem(sys.modules, "clocklib", library)

    async def logs(shop):
        library.stopped(), library.real()

    async def keeps(shop):
        started = library.real()
        await shop.sell()
        return started > 0

    assert [finding.text for finding in assumptions(check(Trade((logs,))).findings)] == [
        "clocklib reads the clock, which stood still",
        "clocklib calls time.time_ns(), and only one result of that was explored; give the code a fake in its place, "
        "as in process(pay, name_of_the_global=Fake())",
    ]
    with pytest.raises(ModelError, match=r"clocklib calls time.time_ns\(\) and keeps the result"):
        check(Trade((keeps,)))


@pytest.mark.parametrize(
    ("expression", "outcome"),
    [
        ("time.monotonic() - started", Outcome.HOLDS),
        ("f'{(time.time() - started) * 1000:.1f} ms'", Outcome.HOLDS),
        ("time.monotonic() - started >= 10", Outcome.UNKNOWN),
        ("max(0, started + 10 - time.monotonic())", Outcome.UNKNOWN),
        ("int(time.time()) > 4e9", Outcome.UNKNOWN),
        ("time.time_ns() > 4e18", Outcome.UNKNOWN),
    ],
)
def test_a_library_may_measure_the_stopped_time_but_not_compare_it(expression, outcome):
    library = installed(
        "timinglib", f"import time\ndef use():\n    started = time.monotonic()\n    return {expression}"
    )

    async def sell(shop):
        library.use()
        await shop.sell()

    assert check(Trade((sell,)), always(lambda world: True, name="anything")).outcome is outcome


def test_a_state_is_the_same_in_a_thread_that_has_not_used_decimals():
    async def buy(shop): ...

    def start():
        return next(System(Trade((buy,))).initial())

    assert decimal.Decimal(1) / 3
    assert contextvars.Context().run(start) == start()


class Point(typing.NamedTuple):
    x: int


HEADER = struct.Struct("i")


def test_common_constants_are_not_taken_for_opaque_state():
    log = pytest.importorskip("structlog").get_logger()

    async def sell(shop):
        log.info("sold", size=HEADER.size, x=Point(1).x)
        await shop.sell()

    assert check(Trade((sell,)), always(lambda world: True, name="anything")).findings == ()


@pytest.mark.parametrize("user", ["process", "adapter"])
def test_a_connection_that_was_open_before_the_check_is_never_used(user, tmp_path, monkeypatch):
    class Jobs:
        def __init__(self, connection): ...

        def purge(self):
            with CONNECTION:
                CONNECTION.execute("DELETE FROM jobs")

    async def purge(db):
        await db.purge() if user == "adapter" else Jobs(None).purge()

    with closing(sqlite3.connect(tmp_path / "app.db")) as connection:
        connection.executescript("CREATE TABLE jobs (id); INSERT INTO jobs VALUES (1)")
        monkeypatch.setitem(globals(), "CONNECTION", connection)
        db = (
            (lambda: sqlite(Jobs, "CREATE TABLE jobs (id)")) if user == "adapter" else (lambda: service(Shop))
        )
        with pytest.raises(
            ModelError, match=r"'CONNECTION' of test_process_memory.py holds an open database connection"
        ):
            check(Nodes(lambda: {"user": client(purge, db="db"), "db": db()}))
        assert connection.execute("SELECT id FROM jobs").fetchall() == [(1,)]


def test_the_decimal_context_is_memory():
    async def rounds(shop):
        decimal.getcontext().prec = pick(2, 28)
        await shop.sell()
        return str(decimal.Decimal("1.234") + 0)

    before = decimal.getcontext().prec
    assert ends(rounds) == {("1.2", 1), ("1.234", 1)}
    assert decimal.getcontext().prec == before
