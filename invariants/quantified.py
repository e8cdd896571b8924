"""Properties of every node of a class, or of every pair.

``every_pair(Replica)`` means the same as a loop over all pairs, but an engine can evaluate and cache each pair by
itself.
"""

import itertools
from collections.abc import Callable, Iterator
from types import FunctionType
from typing import Any

from attrs import field, frozen

from everyway.invariants.machinery.needs import Need, vacuous_if
from everyway.invariants.machinery.property import Broken, Property, PropertyKind, never
from everyway.language.message import Message
from everyway.language.node import Node
from everyway.language.world import World
from everyway.support.errors import ModelError
from everyway.support.truth_value import is_numpy_bool


@frozen
class Part:
    """The relation applied to one particular node or pair of nodes."""

    relation: Callable[..., Any] = field(repr=False)
    names: tuple[str, ...]

    def __call__(self, world: World) -> Any:
        """Evaluate the relation on the nodes."""
        return self.relation(*(world[name] for name in self.names))


@frozen
class Quantified:
    """A predicate that is true where the relation holds for all nodes of a class, or all pairs."""

    relation: Callable[..., Any] = field(repr=False)
    kind: type[Node]
    count: int
    """1 for each node, 2 for each ordered pair of different nodes."""
    __name__: str = "quantified"

    def parts(self, world: World) -> Iterator[Part]:
        """Yield one part per node or pair; they are the same in all worlds of a system."""
        names = [node.id for node in world.nodes(self.kind)]
        for chosen in itertools.permutations(names, self.count):
            yield Part(self.relation, chosen)

    @property
    def _needs(self) -> tuple[Need, ...]:
        nodes = "no node" if self.count == 1 else "no two nodes"
        absence = f"the model has {nodes} of the class {getattr(self.kind, '__name__', self.kind)}"
        return (vacuous_if(never(lambda world: any(self.parts(world)), name=absence)),)

    def __call__(self, world: World) -> Any:
        """Return True, or the result of the first part that fails."""
        for part in self.parts(world):
            answer = part(world)
            if is_numpy_bool(answer):
                answer = bool(answer)
            if answer is not True:
                return Broken("", part.names) if answer is False else answer
        return True


def every(kind: type[Node], *, name: str = "") -> Callable[[Callable[..., Any]], Property]:
    """Claim that ``relation(node)`` always holds for every node of a class; a decorator."""
    return _decorator(kind, 1, name)


def every_pair(kind: type[Node], *, name: str = "") -> Callable[[Callable[..., Any]], Property]:
    """Claim that ``relation(one, other)`` always holds for any two nodes of a class; a decorator.

    >>> from everyway.models.gray_lamport import RM, ResourceManager
    >>> @every_pair(ResourceManager)
    ... def consistency(one, other):
    ...     '''No resource manager commits while another aborts.'''
    ...     return not (one.state is RM.COMMITTED and other.state is RM.ABORTED)
    >>> consistency.name
    'consistency'
    """
    return _decorator(kind, 2, name)


def _decorator(kind: type[Node], count: int, name: str) -> Callable[[Callable[..., Any]], Property]:
    decorator = "every" if count == 1 else "every_pair"
    if isinstance(kind, type) and issubclass(kind, Message):
        raise ModelError(
            f"{decorator}({kind.__name__}) takes a class of nodes, but {kind.__name__} is a class of messages.\n"
            f"Write a promise with @always that loops over world.in_flight({kind.__name__})."
        )
    if isinstance(kind, (str, FunctionType)):
        raise ModelError(f"{decorator} takes a class of nodes, as in @{decorator}(Replica), not {kind!r}.")

    def claim(relation: Callable[..., Any]) -> Property:
        words = name or relation.__name__.strip("_").replace("_", " ")
        promise = " ".join((relation.__doc__ or "").strip().split("\n\n")[0].split())
        return Property(words, PropertyKind.ALWAYS, Quantified(relation, kind, count), promise)

    return claim
