"""Equal collections that iterate in different orders are refused, because a search would merge them."""

from collections.abc import Set

import pytest
from attrs import frozen

from everyway import (
    Map,
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    Shared,
    action,
    always,
    check,
    choice,
    climb,
    durable,
    on,
)
from everyway.explorer import Check
from everyway.explorer.provenance.corrections import corrections_since
from everyway.language.purity.equality import difference_of

REFUSAL = r"(?s)\.replies.* is a \w+ with the order \['.', '.'\] in one state.*Use everyway.Map"
ENGINES = [{}, {"engine": "reference"}, {"engine": "diagrams"}, {"reduce": True}, {"search": "dfs"}]


class Reply(Message):
    version: object


@frozen
class Replica(Node):
    version: object
    has_sent: bool = durable(False)

    @choice
    def reply(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("client", Reply(self.version))


@frozen
class Client(Node):
    replies: frozendict = durable(frozendict())
    result: object = durable(0)

    @on(Reply)
    def collect(self, reply, sender):
        replies = type(self.replies)({**self.replies, sender: reply.version})
        return self.become(replies=replies)

    @choice
    def finish(self):
        if len(self.replies) == 2 and not self.result:
            return self.become(result=self.choose())

    def choose(self):
        return max(self.replies.values())


@frozen
class TakesFirst(Client):
    def choose(self):
        return next(iter(self.replies.values()))


@always
def no_stale_read(world):
    return world["client"].result != 1


def read(client, versions=(1, 2)):
    class Read(Protocol):
        def nodes(self):
            return {"a": Replica(versions[0]), "b": Replica(versions[1]), "client": client}

    return Read()


def never_in_order(order):
    return always(lambda world: "".join(world["client"].replies) != order, name="order")


def test_two_orders_are_refused_whatever_the_code_reads():
    with pytest.raises(ModelError, match=REFUSAL):
        check(read(Client()), no_stale_read)


def test_a_mapping_that_keeps_one_order_is_accepted():
    client = Client(frozendict(a=2, b=2))
    assert check(read(client), no_stale_read).outcome is Outcome.HOLDS


@pytest.mark.parametrize(("client", "outcome"), [(Client, Outcome.HOLDS), (TakesFirst, Outcome.VIOLATED)])
def test_the_advised_map_gives_a_verdict(client, outcome):
    assert check(read(client(Map())), no_stale_read).outcome is outcome


@pytest.mark.parametrize("options", ENGINES, ids=str)
@pytest.mark.parametrize("versions", [(1, 2), (2, 1)])
def test_a_handler_that_reads_the_order_is_refused(versions, options):
    with pytest.raises(ModelError, match=REFUSAL):
        check(read(TakesFirst(), versions), no_stale_read, **options)


@pytest.mark.parametrize("options", ENGINES, ids=str)
@pytest.mark.parametrize("order", ["ab", "ba"])
def test_a_promise_that_reads_the_order_is_refused(order, options):
    with pytest.raises(ModelError, match=REFUSAL):
        check(read(Client()), never_in_order(order), **options)


@pytest.mark.parametrize("order", ["ab", "ba"])
def test_the_automatic_search_refuses_it_too(order):
    with pytest.raises(ModelError, match=REFUSAL):
        climb(read(Client()), never_in_order(order), max_work=0.2, workers=1)


def test_a_step_that_changes_only_the_order_is_refused():
    @frozen
    class Rotating(Node):
        replies: frozendict = durable(frozendict(a=1, b=2))

        @choice
        def rotate(self):
            return self.become(replies=frozendict(list(self.replies.items())[::-1]))

    class Cache(Protocol):
        def nodes(self):
            return {"client": Rotating()}

    with pytest.raises(ModelError, match=REFUSAL):
        check(Cache(), never_in_order("ba"))


@frozen
class SharedReplies(Shared):
    def variables(self):
        return {"replies": frozendict()}

    @action
    def reply(self, now):
        now.replies = now.replies | {now.pick(["a", "b"]): 1}


@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_shared_variable_is_refused_by_name(engine):
    with pytest.raises(ModelError, match=r"the variable replies is a \w+ with the order"):
        check(SharedReplies(), always(lambda now: len(now.replies) < 3), engine=engine)


class OrderedSet(Set):
    def __init__(self, items):
        self._items = dict.fromkeys(items)

    def __iter__(self):
        return iter(self._items)

    def __len__(self):
        return len(self._items)

    def __contains__(self, item):
        return item in self._items


class Bag(tuple):
    def __eq__(self, other):
        return sorted(self) == sorted(other)


@pytest.mark.parametrize("make", [OrderedSet, Bag, lambda keys: frozendict(dict.fromkeys(keys))])
def test_an_order_is_a_difference_in_any_collection_at_any_depth(make):
    one, other = make("ab"), make("ba")
    assert difference_of(Reply((0, one)), Reply((0, other))) == (".version[1]", one, other)
    assert difference_of(one, make("ab")) is None


def test_the_keys_of_a_mapping_are_compared_exactly():
    assert difference_of(frozendict({1: "a"}), frozendict({True: "a"})) == ("", 1, True)


def test_a_search_that_release_0_11_stored_starts_again():
    asked = Check.of(read(TakesFirst()), no_stale_read)
    assert any("frozendict" in one.reason for one in corrections_since(9, asked.system, asked.properties))


class Box:
    def __init__(self):
        self.items = []


def test_an_object_that_can_change_is_refused_inside_a_frozendict():
    with pytest.raises(ModelError, match="holds a Box, which is compared by identity"):
        check(read(Client(result=frozendict(box=Box()))), no_stale_read)
