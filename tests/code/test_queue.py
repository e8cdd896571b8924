"""``queue`` allows what a real broker allows, and no more."""

import asyncio
import random
from functools import partial

import pytest
from attrs import evolve, frozen

from everyway import (
    Fairness,
    Faults,
    Message,
    ModelError,
    Node,
    Process,
    Protocol,
    System,
    UsageError,
    always,
    check,
    choice,
    climb,
    durable,
    eventually_always,
    on,
)
from everyway.code import Queued, client, pick, process, queue, service
from everyway.explorer import Exploration
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.renaming import rename_nodes
from everyway.reports import frontier_scope
from everyway.reports.wording import describe_limits
from everyway.testing import assert_holds, assert_violated


def model(**nodes):
    class Model(Protocol):
        fairness = Fairness(restarts="weak", heals="weak")

        def nodes(self):
            return nodes

    return Model()


class Log:
    entries = ()

    def add(self, entry):
        self.entries += (entry,)


class Inbox:
    """An idempotent consumer, which rejects some messages."""

    seen = frozenset()

    def handle(self, item):
        if item.startswith("poison"):
            raise ValueError(item)
        self.seen |= {item}


async def send(broker, items):
    for item in items:
        await broker.handle(item)


def sender_of(*items):
    return client(partial(send, items=items), broker="broker")


async def handle(item, log, seconds=0):
    await log.add(item)
    if seconds:
        await asyncio.sleep(seconds)
    if item == "poison":
        raise ValueError(item)


def logged(*items, consumers="c", seconds=0, **options):
    """Return a model whose consumers log each delivery."""
    consumer = process(partial(handle, seconds=seconds), log="log")
    return model(
        sender=sender_of(*items),
        broker=queue(*consumers, **options),
        **dict.fromkeys(consumers, consumer),
        log=service(Log),
    )


def worlds_of(protocol, copies=None, **faults):
    return Exploration(System(protocol, Faults(**faults), copies=copies)).run().states


def final_logs(protocol, **faults):
    return {
        world["log"].entries
        for world in worlds_of(protocol, **faults)
        if world["sender"].results and not world["broker"].pending
    }


@pytest.mark.parametrize(
    ("options", "logs"),
    [
        ({"repeats": 0, "ordered": True}, {"ab"}),
        ({"repeats": 0}, {"ab", "ba"}),
        ({"ordered": True}, {"ab", "aab", "abb"}),
        ({}, {"ab", "ba", "aab", "aba", "baa", "abb", "bab", "bba"}),
    ],
)
def test_it_reorders_and_repeats_without_any_fault(options, logs):
    assert set(map("".join, final_logs(logged("a", "b", **options)))) == logs


@pytest.mark.parametrize(("visibility", "entries", "dead"), [(5, ("a", "a"), ("a",)), (7, ("a",), ())])
def test_a_consumer_that_is_slower_than_the_visibility_timeout_gets_the_message_again(
    visibility, entries, dead
):
    @eventually_always
    def ends(world):
        return (world["log"].entries, world["broker"].dead) == (entries, dead)

    assert_holds(logged("a", seconds=6, repeats=0, max_deliveries=2, visibility=visibility), ends, crashes=0)


@pytest.mark.parametrize("redrives", [0, 1])
def test_a_failing_message_becomes_a_dead_letter(redrives):
    @eventually_always
    def parked(world):
        found = sorted(world["log"].entries), world["broker"].dead, world["broker"].pending
        return found == (["good", *["poison"] * 2 * (1 + redrives)], ("poison",), ())

    assert_holds(logged("poison", "good", max_deliveries=2, repeats=0, redrives=redrives), parked, crashes=0)


@eventually_always
def handled(world):
    return "a" in world["log"].entries


def test_a_message_outlives_a_crash_of_its_consumer():
    assert_holds(logged("a", repeats=0), handled, crashes="1:c", restarts=1)
    assert final_logs(logged("a", repeats=0), crashes="1:c", restarts=1) == {("a",), ("a", "a")}


@pytest.mark.filterwarnings("ignore:.*the equal messages")
@pytest.mark.parametrize("max_deliveries", [2, None])
def test_a_consumer_that_stays_down_does_not_keep_a_message_from_the_others(max_deliveries):
    assert_holds(
        logged("a", consumers="cd", max_deliveries=max_deliveries, repeats=0), handled, crashes="1:c"
    )


def test_a_slow_consumer_may_get_its_message_again_although_another_is_idle():
    worlds = worlds_of(logged("a", consumers="cd", seconds=6, repeats=0, max_deliveries=3))
    assert any("2 tasks" in str(world["c"]) for world in worlds)


@pytest.mark.parametrize(
    ("consumers", "poison", "ordered", "assertion"),
    [
        ("c", ["poison"], False, assert_holds),
        ("cd", ["poison 1", "poison 2"], False, assert_holds),
        ("c", ["poison"], True, assert_violated),
    ],
)
def test_a_poison_message_blocks_the_others_only_in_an_ordered_queue(consumers, poison, ordered, assertion):
    @eventually_always
    def arrives(world):
        return any("good" in world[name].seen for name in consumers)

    broker = queue(*consumers, ordered=ordered, repeats=0)
    inboxes = dict.fromkeys(consumers, service(Inbox))
    assertion(model(sender=sender_of(*poison, "good"), broker=broker, **inboxes), arrives, crashes=0)


def test_equal_messages_that_are_sent_on_purpose_all_arrive():
    assert final_logs(logged(*"aaaa", repeats=0)) == {tuple("aaaa")}


def with_endless_retry():
    return model(sender=sender_of("a").retrying(), broker=queue("c", repeats=0), c=service(Inbox))


@pytest.mark.parametrize(("copies", "most"), [(None, 4), (4, 5)])
def test_the_copies_from_an_endless_retry_are_limited(copies, most):
    worlds = worlds_of(with_endless_retry(), copies, losses="any:sender")
    assert max(len(world["broker"].pending) for world in worlds) == most


@pytest.mark.parametrize(("losses", "is_stated"), [("3:sender", False), ("4:sender", True)])
def test_the_report_states_the_limit_on_copies_once_it_is_reached(losses, is_stated):
    report = check(
        with_endless_retry(), always(lambda world: world["c"].seen <= {"a"}, name="p"), losses=losses
    )
    assert any("equal messages in a queue" in finding.text for finding in report.findings) == is_stated


@pytest.mark.parametrize(("copies", "most"), [(None, 2), (2, 3)])
def test_a_late_delivery_overlaps_the_next_one_at_the_same_consumer(copies, most):
    worlds = worlds_of(logged("a", repeats=0), copies, partitions="1:broker")
    assert any(f"({most} tasks)" in str(world["c"]) for world in worlds)
    assert not any(f"({most + 1} tasks)" in str(world["c"]) for world in worlds)


def test_acknowledging_one_of_two_overlapping_deliveries_deletes_the_message():
    class Lock(Log):
        is_taken = False

        def take(self):
            was_taken, self.is_taken = self.is_taken, True
            return not was_taken

        def release(self):
            self.is_taken = False

    async def handle(item, log):
        if await log.take():  # otherwise it trusts the other consumer, and acknowledges
            is_done = pick(True, False)
            await (log.add(item) if is_done else log.release())
            if not is_done:
                raise ValueError(item)

    @eventually_always
    def is_not_lost(world):
        return bool(world["log"].entries or world["broker"].dead)

    def locking(repeats):
        broker = queue("c", "d", max_deliveries=2, repeats=repeats)
        consumers = dict.fromkeys("cd", process(handle, log="log"))
        return model(sender=sender_of("a"), broker=broker, **consumers, log=service(Lock))

    assert_holds(locking(0), is_not_lost, crashes=0)
    assert_violated(locking(1), is_not_lost, crashes=0)


def test_only_equal_consumers_are_interchangeable():
    nodes = {"c": Consumer(), "d": Consumer(runs=1), "e": Consumer(), "other": Consumer()}
    assert System(model(broker=queue("c", "d", "e"), **nodes)).interchangeable == (("c", "e"),)


def test_a_promise_about_one_of_two_equal_consumers_is_decided_without_symmetry():
    inboxes = dict.fromkeys("cd", service(Inbox))
    protocol = model(sender=sender_of("a"), broker=queue("c", "d", repeats=0), **inboxes)
    for name in "cd":
        assert_violated(protocol, always(lambda world, name=name: not world[name].seen, name="p"), crashes=0)


def test_a_report_does_not_mention_a_symmetry_that_nobody_declared():
    inboxes = dict.fromkeys("cd", service(Inbox))
    protocol = model(sender=sender_of("a"), broker=queue("c", "d", repeats=0), **inboxes)
    report = check(
        protocol, eventually_always(lambda world: not world["broker"].pending, name="p"), crashes=0
    )
    assert report.statistics.asymmetry
    assert "symmetry" not in " ".join(describe_limits(report))


@pytest.mark.parametrize("seed", [1, 2, *(pytest.param(n, marks=pytest.mark.campaign) for n in range(3, 30))])
def test_symmetry_merges_exactly_the_states_that_differ_in_the_names_of_consumers(seed):
    rng = random.Random(seed)
    options = {
        "max_deliveries": rng.choice([1, 2]),
        "ordered": rng.random() < 0.3,
        "repeats": rng.choice([0, 1]),
    }
    faults = rng.choice([{"premature": 1}, {"losses": 1}, {"crashes": "1:process"}])
    protocol = logged(rng.choice(["a", "poison"]), consumers="cd", seconds=rng.choice([0, 3, 6]), **options)
    system = System(protocol, Faults(**faults))
    worlds = set(Exploration(system).run().states)
    search = TableSearch(system, symmetry=True).run()
    found = {search.world(number) for number in range(search.store.count)}
    assert len(worlds) / 2 <= len(found) < len(worlds)
    assert found | {swapped(world) for world in found} == worlds


def swapped(world):
    """Return a world of ``logged`` in which the consumers c and d have each other's names."""

    def renamed(value):
        return rename_nodes(value, {"c": "d", "d": "c"})

    def moved(values):
        *others, c, d, log = renamed(values)
        return (*others, d, c, log)

    parts = {name: moved(getattr(world, name)) for name in ("states", "up", "mailboxes")}
    return evolve(world, clock=renamed(world.clock), **parts)


def test_its_label_shows_each_call():
    async def publish(broker):
        await broker.handle("a")
        await broker.flush()

    protocol = model(sender=client(publish, broker="broker"), broker=queue("c"), c=Consumer())
    labels = {str(world["broker"]) for world in worlds_of(protocol)}
    assert labels == {"empty", "pending handle a", "pending flush, handle a"}


class Job(Message): ...


class Done(Message): ...


@frozen
class Caller(Process):
    phase: str = durable("new")

    @choice
    def publish(self):
        if self.phase == "new":
            return self.become(phase="sent").call("broker", Job())

    @on(Queued)
    def note_stored(self):
        return self.become(phase="stored")


@frozen
class Sender(Node):
    phase: str = durable("new")

    @choice
    def publish(self):
        if self.phase == "new":
            return self.become(phase="stored").send("broker", Job())


@frozen
class Consumer(Process):
    runs: int = durable(0)

    @on(Job)
    def run(self):
        return self.become(runs=self.runs + 1).answer(Done())


@pytest.mark.parametrize("sender", [Caller(), Sender()])
def test_a_node_model_uses_it_with_its_own_messages(sender):
    @eventually_always
    def runs_once(world):
        return (world["sender"].phase, world["c"].runs) == ("stored", 1)

    assert_violated(model(sender=sender, broker=queue("c"), c=Consumer()), runs_once, crashes=0)
    assert_holds(model(sender=sender, broker=queue("c", repeats=0), c=Consumer()), runs_once, crashes=0)


@pytest.mark.parametrize(
    ("consumers", "options", "problem"),
    [
        ((), {}, "needs the names of its consumers"),
        ((["c", "d"],), {}, r"the name of each consumer, .* not \['c', 'd'\]"),
        ((Consumer(),), {}, "the name of each consumer, .* not a node"),
        (("c", "c"), {}, "the consumer 'c' twice"),
        (("c",), {"max_deliveries": 0}, "max_deliveries=0"),
        (("c",), {"visibility": "5s"}, "visibility='5s'"),
        (("c",), {"visibility": True}, "visibility=True"),
        (("c",), {"ordered": "yes"}, "ordered='yes'"),
        (("c",), {"repeats": -1}, "repeats=-1"),
        (("c",), {"redrives": "any"}, "redrives='any'"),
        (("c",), {"redrives": 1}, "Also give max_deliveries"),
    ],
)
def test_invalid_arguments_are_refused(consumers, options, problem):
    with pytest.raises(UsageError, match=rf"^test_queue.py, line \d+: .*{problem}"):
        queue(*consumers, **options)


def test_any_number_of_deliveries_is_the_default():
    assert queue("c", max_deliveries="any") == queue("c") != queue("c", max_deliveries=1)


def test_a_consumer_without_the_function_is_named():
    with pytest.raises(ModelError, match=r"^node c: broker calls c\.handle, but there is no such function"):
        worlds_of(model(sender=sender_of("a"), broker=queue("c"), c=process(send, broker="broker")))


def test_a_report_says_that_the_queue_repeats_messages(monkeypatch):
    monkeypatch.setattr(frontier_scope, "MAX_LINES", 0)
    protocol = model(sender=sender_of("a"), broker=queue("c"), c=service(Inbox))
    found = climb(protocol, always(lambda world: True, name="p"), quick=True, workers=1)
    sections = frontier_scope.scope_sections(found, is_bound_in_title=False, is_verbose=False)
    assert sections["faults"][0] == "a queue may deliver a message twice, but the network does not"
    assert "duplicates" not in " ".join(sections["faults"])


@pytest.mark.parametrize(
    ("name", "problem"),
    [
        ("consumr", "no such node. Did you mean 'consumer'"),
        ("broker", "the queue itself"),
        ("sender", "must be derived from Process"),
    ],
)
def test_a_consumer_must_be_another_node_that_can_answer(name, problem):
    with pytest.raises(ModelError, match=f"the queue 'broker' has the consumer '{name}', .*{problem}"):
        System(model(sender=Sender(), broker=queue(name), consumer=Consumer()))
