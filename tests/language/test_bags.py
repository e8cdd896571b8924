"""A bag behaves as a multiset, whatever it has cached from the bags before it."""

import pickle
import random
from collections import Counter

import pytest

from everyway import Envelope, Message
from everyway.inspection.attributes import attributes_of
from everyway.language import network
from everyway.language.message import envelope_order
from everyway.language.network import Bag


class Order(Message):
    number: int


def order(number):
    return Envelope("client", "shop", Order(number))


@pytest.mark.parametrize("seed", range(4))
def test_a_bag_agrees_with_a_counter(seed):
    draw, bag, counts = random.Random(seed), Bag(), Counter()
    for _ in range(500):
        number = draw.randrange(3 + 4 * seed)
        if counts[number] and draw.random() < 0.7:
            bag, counts = bag.take(order(number)), counts - Counter([number])
        else:
            bag, counts = bag.put(order(number)), counts + Counter([number])
        assert bag == Bag(frozenset((order(number), copies) for number, copies in counts.items()))
        if draw.random() < 0.4:  # otherwise the next bag inherits an older order
            assert bag.deliverable() == tuple(map(order, sorted(counts)))
            assert bag.content() == tuple(map(order, sorted(counts.elements())))


def test_the_order_is_neither_pickled_nor_inspected():
    bag = Bag().put(order(2)).put(order(1))
    stored = pickle.dumps(bag)
    assert bag.content() == pickle.loads(stored).content() == (order(1), order(2))
    assert pickle.dumps(bag) == stored
    assert attributes_of(bag) == [("counts", bag.counts)]


def test_a_new_message_is_placed_by_binary_search(monkeypatch):
    bag, compared = Bag(frozenset((order(number), 1) for number in range(7))), []
    bag.deliverable()

    def key(envelope):
        compared.append(envelope.message.number)
        return envelope_order(envelope)

    monkeypatch.setattr(network, "envelope_order", key)
    bag.put(order(9)).deliverable()
    assert compared == [9, 3, 5, 6]
