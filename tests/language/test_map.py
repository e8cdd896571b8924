"""The persistent map."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Map, Node, Protocol, choice, possible
from everyway.language.purity.determinism import rebuild, set_order_was_used


def test_equal_maps_are_equal_however_they_came_about():
    one = Map({"b": 1, "a": 2}, default=0)
    other = Map(default=0).put("a", 1).put("c", 3).put("a", 2).put("b", 1).put("c", 0)
    assert one == other
    assert hash(one) == hash(other)
    assert list(one) == ["a", "b"]
    assert str(one) == "{a: 2, b: 1}"
    assert repr(one) == "Map({'a': 2, 'b': 1}, default=0)"


def test_a_map_is_a_mapping_with_a_default():
    stock = Map({"apples": 3}, default=0)
    assert (stock["apples"], stock["pears"], stock.get("pears", "none")) == (3, 0, "none")
    assert "apples" in stock
    assert "pears" not in stock
    assert dict(stock) == {"apples": 3}
    assert (len(stock), bool(Map())) == (1, False)


def test_every_update_returns_a_new_map():
    stock = Map({"apples": 3, "pears": 1}, default=0)
    assert stock.without("apples") == Map({"pears": 1}, default=0)
    assert stock.merged({"pears": 2, "plums": 5}) == Map({"apples": 3, "pears": 2, "plums": 5}, default=0)
    assert stock == Map({"apples": 3, "pears": 1}, default=0)
    with pytest.raises(TypeError, match="does not support item assignment"):
        stock["apples"] = 4


@frozen
class Till(Node):
    sold: Map[str, int] = Map(default=0)

    @choice
    def sell(self):
        for fruit in ("apple", "pear"):
            if self.sold[fruit] < 2:
                yield self.become(sold=self.sold.put(fruit, self.sold[fruit] + 1))


class Shop(Protocol):
    def nodes(self):
        return {"till": Till()}


@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_map_can_be_a_field_of_a_node(engine):
    all_sold = possible(lambda world: world["till"].sold == {"apple": 2, "pear": 2}, name="all sold")
    report = one_search(Shop(), all_sold, engine=engine)
    assert report.statistics.states == 9
    assert report.verdicts[0].length == 4


def test_reading_all_of_a_large_map_takes_linear_work():
    comparisons = []

    class Key(int):
        __hash__ = int.__hash__

        def __eq__(self, other):
            comparisons.append(other)
            return int(self) == int(other)

    large = Map({Key(number): number for number in range(200)})
    assert list(large.values()) == list(range(200))
    assert all(Key(number) in large for number in range(200))
    assert str(large).endswith("199: 199}")
    assert len(comparisons) < 200 * 25


def test_a_large_map_answers_like_a_small_one():
    ones, truths = (Map({frozenset([key]): value for key in range(50)}, default=0) for value in (1, True))
    assert [repr(one[frozenset([7])]) for one in (ones, truths)] == ["1", "True"]
    assert (ones[{7}], ones["absent"], ones.get("absent"), [] in ones) == (1, 0, None, False)


@pytest.mark.parametrize(
    ("keys", "read", "depends_on_order"),
    [
        ("ab", lambda one: (one["a"], "b" in one, one.put("c", 3), one.without("a")), False),
        ("ab", lambda one: next(iter(one.entries)), True),
        ("aa", lambda one: one["a"], True),
    ],
)
def test_the_purity_test_tries_other_orders_only_where_they_can_matter(keys, read, depends_on_order):
    set_order_was_used()
    read(rebuild(Map(frozenset(zip(keys, (1, 2), strict=True)))))
    assert set_order_was_used() is depends_on_order
