"""An alias from a ``type`` statement has the same effect in a model as the type that it names."""

from typing import Annotated, Any, ClassVar, Literal

import pytest
from attrs import frozen

from everyway import Map, Node, Outcome, Protocol, always, check, choice, durable
from everyway.inspection.type_hints import type_hints

type Count = Annotated[int, "at least 1"]
type Role = Literal["follower", "leader"]
type Table[V, K] = Map[K, V]
type Tree = tuple[Tree, ...] | Count


@frozen
class Server(Node):
    role: Role = durable("follower")

    @choice
    def stand(self):
        if self.role == "follower":
            return self.become(role="leader")


@frozen
class Election(Protocol):
    servers: Count = 2
    first: Role = "follower"

    def nodes(self):
        return {f"S{number}": Server(role=self.first) for number in range(self.servers)}


def test_parameters_are_parsed_by_the_named_type():
    assert Election.configured(servers="3", first="leader") == Election(3, "leader")
    assert [parameter.choices for parameter in Election.parameters()] == [(), ("follower", "leader")]


def test_a_class_that_the_alias_excludes_withholds_the_pass():
    def one_leader(world):
        return sum(isinstance(server.role, int) for server in world.nodes(Server)) <= 1

    assert check(Election(), always(one_leader), crashes=0).outcome is Outcome.UNKNOWN


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        (Count, int),
        (Count | None, int | None),
        (ClassVar[Count], ClassVar[int]),
        (frozenset[tuple[Role, Count]], frozenset[tuple[Literal["follower", "leader"], int]]),
        (Table[Count, str], Map[str, int]),
        (Tree, tuple[Any, ...] | int),
    ],
)
def test_aliases_are_expanded_at_any_depth(written, expected):
    class Owner:
        field: written

    assert type_hints(Owner) == {"field": expected}
