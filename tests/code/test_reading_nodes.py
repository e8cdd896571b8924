"""A model reads a fake's own attributes, and never the members of a node that runs code."""

import pickle
from operator import attrgetter

import pytest
from attrs import evolve, frozen
from shop import Nodes, Shop, Trade
from testkit.one_search import one_search

from everyway import ModelError, Observer, Outcome, System, UsageError, always, check, every_step
from everyway.code import client, process, service, worker
from everyway.invariants import Attribute

ENGINES = ("auto", "reference")


def counter_named(name):
    class Counter:
        def __init__(self):
            setattr(self, name, 0)

        def add(self):
            setattr(self, name, getattr(self, name) + 1)

    return Counter


async def add_twice(db):
    await db.add()
    await db.add()


def counting(fake, model=Nodes):
    return model(lambda: {"user": client(add_twice, db="db"), "db": service(fake)})


ROUTES = {
    "index": lambda name, _: always(lambda world: getattr(world["db"], name) != 2),
    "iteration": lambda name, _: always(lambda world: all(getattr(node, name, 0) != 2 for node in world)),
    "attrgetter": lambda name, _: always(lambda world: 2 not in map(attrgetter(name), world.nodes()[1:])),
    "class": lambda name, fake: always(lambda world: all(getattr(db, name) != 2 for db in world.nodes(fake))),
    "live": lambda name, fake: always(lambda world: all(getattr(db, name) != 2 for db in world.live(fake))),
    "step": lambda name, _: every_step(
        lambda before, _, after: (getattr(before["db"], name), getattr(after["db"], name)) != (1, 2)
    ),
}


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("name", ["state", "calls", "id", "_expected"])
def test_a_promise_gets_the_attribute_of_the_fake(name, engine):
    fake = counter_named(name)
    promises = [evolve(promise(name, fake), name=route) for route, promise in ROUTES.items()]
    report = check(counting(fake), promises, engine=engine)
    results = {route: (report[route].outcome, report[route].length) for route in ROUTES}
    assert results == dict.fromkeys(ROUTES, (Outcome.VIOLATED, 4))


Order = counter_named("state")


def is_not_two(world):
    match world["db"]:
        case Order(state=2):
            return False
    return True


@frozen
class Highest(Observer):
    value: int = 0

    def observe(self, event):
        return Highest(max(self.value, getattr(event.after, "state", 0)))


class Observed(Nodes):
    def observers(self):
        return {"highest": Highest()}


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize(
    "predicate",
    [
        is_not_two,
        lambda world: world.observer("highest").value != 2,
        lambda world: Attribute("state", "a number").of(world["db"]) != 2,
    ],
    ids=["pattern", "observer", "Attribute"],
)
def test_patterns_observers_and_reusable_promises_get_it_too(predicate, engine):
    report = check(counting(Order, Observed), always(predicate, name="not two"), engine=engine)
    assert report["not two"].length == 4
    assert report.trace(report["not two"]).states[-1]["db"].state == 2


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("name", ["total", "state", "calls", "id"])
def test_a_bound_limits_the_attribute_of_the_fake(name, engine):
    not_two = ROUTES["index"](name, None)
    report = one_search(counting(counter_named(name)), not_two, bound=f"db.{name}=0", engine=engine)
    assert report.statistics.states == 3


def test_a_bound_cannot_name_a_member():
    with pytest.raises(UsageError, match=r"no part 'db.calls'.* Known: user.results, user.tasks, db.state, "):
        check(counting(Order), always(is_not_two), bound="db.calls=1")


@pytest.mark.parametrize("name", ["calls", "role", "send", "mistakes"])
def test_an_attribute_that_the_fake_lacks_is_an_error(name):
    with pytest.raises(ModelError, match=f"'Counter' object has no attribute '{name}'"):
        check(counting(Order), ROUTES["index"](name, None))


def test_a_node_has_its_name_unless_the_fake_has_an_id():
    [world] = System(counting(Order)).initial()
    assert [node.id for node in world] == ["user", "db"]
    [world] = System(counting(counter_named("id"))).initial()
    assert [(node.id, world.is_up(node)) for node in world] == [("user", True), (0, True)]


async def sell(shop):
    await shop.sell()


@pytest.mark.parametrize("name", ["count", "calls", "role", "progress", "begun"])
@pytest.mark.parametrize("make", [process, client, worker])
def test_a_promise_that_reads_a_process_gets_advice(make, name):
    model = Nodes(lambda: {"api": make(sell, shop="shop"), "shop": service(Shop)})
    with pytest.raises(ModelError) as error:
        check(model, always(lambda world: not getattr(world["api"], name), name="reads"))
    text = str(error.value)
    assert f"api is a `{make.__name__}`, whose attributes a promise cannot read. " in text
    assert f"If a promise needs '{name}', keep it in a `service`" in text
    assert text.splitlines()[0].endswith("in the state: api=-; shop=-")


def test_a_class_whose_attribute_would_hide_the_results_is_refused():
    class Crawler:
        async def run(self):
            self.results = []

    with pytest.raises(UsageError, match="Crawler has an attribute 'results'"):
        worker(Crawler)


def test_a_node_can_be_pickled_by_any_code():
    [world] = System(Trade((sell,))).initial()
    assert pickle.loads(pickle.dumps(world.states)) == world.states


SENT = []


def sent_count():
    return len(SENT)


async def send_twice(shop):
    SENT.extend("ab")
    await shop.sell()


async def fill(outbox):
    outbox.append("a")


class Mail:
    def __init__(self, sent):
        self.sent = sent

    def sell(self):
        self.sent.append("a")


def with_shop(fake):
    return Nodes(lambda: {"a": client(sell, shop="shop"), "shop": service(fake)})


FAKE = Shop()


@pytest.mark.parametrize(
    ("model", "predicate", "variable", "advice"),
    [
        (Trade((send_twice,)), lambda _: sent_count() < 2, "SENT", "customer changes only its own copy"),
        (Nodes(lambda: {"a": client(fill, outbox=SENT)}), lambda _: not SENT, "SENT", "a changes only"),
        (with_shop(FAKE), lambda _: not FAKE.sold, "FAKE", 'read world["shop"] instead'),
        (with_shop(Mail(SENT)), lambda _: not SENT, "SENT", 'read world["shop"] instead'),
    ],
)
def test_a_promise_that_reads_memory_through_a_variable_is_undecided(model, predicate, variable, advice):
    verdict = check(model, always(predicate, name="quiet"))["quiet"]
    assert verdict.outcome is Outcome.UNKNOWN
    assert verdict.why.startswith(
        f"'quiet' reads the global variable '{variable}' of test_reading_nodes.py, which has its initial value in "
        f"every state; {advice}"
    )


def test_a_promise_may_share_a_constant_with_the_code():
    first = ["hello"]
    keeps_first = always(lambda world: world["shop"].sent[:1] == first, name="keeps")
    assert check(with_shop(Mail(first)), keeps_first).outcome is Outcome.HOLDS
