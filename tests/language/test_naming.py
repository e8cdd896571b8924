"""Values of any type have a total order that is the same in every process, regardless of set order."""

from enum import Flag
from itertools import permutations

import attrs
import pytest
from attrs import frozen

from everyway import Node, Protocol, volatile
from everyway.inspection.source import function_name
from everyway.support.naming import order_key


def test_names_are_sorted_by_their_numbers_and_never_in_the_same_place():
    names = ["", "2", "10", "P", "P01", "P1", "P1a", "P2", "P10", "²"]
    for some in permutations(names[3:8]):
        assert sorted(some, key=order_key) == names[3:8]
    assert sorted(set(names), key=order_key) == names


def test_long_numbers_are_sorted_too():
    assert order_key("9" * 5_000) < order_key("1" + "0" * 5_000)


class Light(Flag):
    RED = 1
    DARK_BLUE = 2


@frozen
class Lamp(Node):
    light: Light = volatile(Light(0))


def test_a_node_is_named_after_its_enumeration_also_if_that_has_no_name():
    assert [str(Lamp(light)) for light in (Light.DARK_BLUE, Light(0))] == ["DARK BLUE", "0"]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("processes", "1 process"),
        ("max_batches", "1 max batch"),
        ("inquiries", "1 inquiry"),
        ("leases", "1 lease"),
        ("cookies", "1 cookie"),
        ("replicas", "1 replica"),
        ("depth", "1 depth"),
        ("loss", "loss=1"),
        ("delay_ms", "delay_ms=1"),
        ("s", "s=1"),
        ("indices", "indices=1"),
        ("aliases", "aliases=1"),
    ],
)
def test_a_parameter_of_one_is_in_the_singular_or_keeps_its_identifier(name, text):
    kind = attrs.make_class("Sized", {name: attrs.field(default=1)}, (Protocol,), frozen=True)
    assert str(kind()) == f"sized, {text}"


def test_lambdas_on_one_line_are_named_by_their_own_source():
    first, second, outer = lambda x: x > 1, lambda x: x and x < 9, lambda x: lambda y: x + y
    names = [function_name(one) for one in (first, second, outer, outer(1))]
    assert names == ["x > 1", "x and x < 9", "lambda y: x + y", "x + y"]
