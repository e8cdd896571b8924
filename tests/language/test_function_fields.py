"""Functions in the fields of initial nodes are equal across systems if their code and their values are."""

from functools import partial

import pytest
from attrs import frozen

from everyway import Node, Protocol
from everyway.language import System


@frozen
class Holder(Node):
    function: object


def start(function):
    class Holding(Protocol):
        def nodes(self):
            return {"A": Holder(function)}

    return next(System(Holding()).initial())


@pytest.mark.parametrize(
    "make",
    [lambda value: lambda: value, lambda value: lambda own=value: own, lambda value: partial(str, [value])],
    ids=["closure", "default", "partial"],
)
def test_only_functions_with_the_same_values_are_equal(make):
    first = start(make(1))
    assert [start(make(value)) == first for value in (1, 2, True)] == [True, False, False]
