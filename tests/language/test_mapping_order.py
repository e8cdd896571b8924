"""Equal collections that iterate in different orders are merged only if no code can read that order."""

import builtins
from collections.abc import Set

import pytest
from attrs import astuple, field, frozen

from everyway import (
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    Shared,
    System,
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
from everyway.invariants.machinery.needs import Attribute, needs
from everyway.language.purity.equality import difference_of
from everyway.language.purity.order_reads import MergedField, may_read_order


class HashableDict(dict):
    """Has the order, equality and hash of the ``frozendict`` of Python 3.15."""

    def __hash__(self):
        return hash(frozenset(self.items()))

    def __or__(self, other):
        return HashableDict({**self, **other})


frozendict = getattr(builtins, "frozendict", HashableDict)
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
        replies = self.replies | {sender: reply.version}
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


@pytest.mark.parametrize("options", ENGINES, ids=str)
def test_a_model_that_ignores_the_order_passes(options):
    assert check(read(Client()), no_stale_read, **options).outcome is Outcome.HOLDS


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


def test_a_promise_is_refused_if_an_earlier_check_has_merged_the_orders():
    system = System(read(Client()))
    assert check(system, no_stale_read).outcome is Outcome.HOLDS
    with pytest.raises(ModelError, match=REFUSAL):
        check(system, never_in_order("ab"))


def test_a_field_that_an_invariant_module_reads_by_name_is_refused():
    attribute = Attribute("replies", "a mapping")
    promise = always(needs(attribute)(lambda world: len(attribute.of(world["client"])) < 3), name="few")
    with pytest.raises(ModelError, match=REFUSAL):
        check(read(Client()), promise)


def test_the_maximum_of_incomparable_sets_reads_the_order():
    with pytest.raises(ModelError, match=REFUSAL):
        check(read(Client(), (frozenset("x"), frozenset("y"))), no_stale_read)


def test_a_converter_may_read_the_order():
    @frozen
    class Converting(Client):
        replies: frozendict = field(converter=lambda replies: frozendict(replies), default=frozendict())

    with pytest.raises(ModelError, match=REFUSAL):
        check(read(Converting()), no_stale_read)


def test_mappings_that_also_differ_in_a_value_are_not_merged():
    @frozen
    class Flagging(Client):
        @on(Reply)
        def collect(self, reply, sender):
            return self.become(replies=self.replies | {sender: True if self.replies else 1})

    with pytest.raises(ModelError, match=r"Flagging\.replies"):
        check(read(Flagging()), always(lambda world: len(world["client"].replies) < 3))


def test_a_handler_of_the_library_may_read_the_order(monkeypatch):
    @frozen
    class Inherited(Client): ...

    @frozen
    class Own(Inherited): ...

    monkeypatch.setattr(Inherited, "__module__", "everyway.models.paxos")
    with pytest.raises(ModelError, match=REFUSAL):
        check(read(Own()), no_stale_read)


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


def loops_over_a_copy(node):
    copy = dict(node.replies)
    for key in copy:
        return key
    return None


def updates_a_copy(node):
    copy = dict(node.replies)
    copy = copy | {"c": 3}
    return len(copy)


def matches(node):
    match node:
        case Client(replies=found):
            return tuple(found)


@pytest.mark.parametrize(
    ("function", "reads_order"),
    [
        (lambda node: node.replies["a"] + node.replies.get("b", 0), False),
        (lambda node: "a" in node.replies and 1 in node.replies.values(), False),
        (lambda node: 1 if node.replies else node.replies == {}, False),
        (lambda node: sorted(node.replies.items())[0], False),
        (lambda node: sum(value > 1 for value in node.replies.values()), False),
        (lambda node: node.become(replies=frozendict({**node.replies, "a": 1})), False),
        (updates_a_copy, False),
        (lambda node: node.replies, True),
        (lambda node: tuple(node.replies | {"c": 3}), True),
        (lambda node: max(node.replies, key=node.replies.get), True),
        (lambda node: sum(node.replies.values(), ()), True),
        (lambda node: [key * 2 for key in node.replies] == ["aa"], True),
        (lambda node: {value: key for key, value in node.replies.items()}[1], True),
        (lambda node: any((found := key) for key in node.replies) and found, True),
        (lambda node: dict(node.replies.values())[1], True),
        (lambda node: tuple({"a": node.replies}["a"]), True),
        (lambda node: node.become(result=node.replies), True),
        (lambda node: node.helper(replies=node.replies), True),
        (lambda node, len=tuple: len(node.replies), True),
        (lambda node: astuple(node), True),
        (loops_over_a_copy, True),
        (matches, True),
        (eval("lambda node: 0"), True),
    ],
)
def test_only_known_uses_ignore_the_order(function, reads_order):
    assert may_read_order(function, MergedField("replies", frozendict, True)) == reads_order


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
