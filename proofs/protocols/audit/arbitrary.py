"""Arbitrary worlds of one instance: any value of a foreseen shape in each field, and any such messages in flight."""

import random
from collections.abc import Mapping, Sequence
from typing import Any

import attrs
from attrs import evolve, frozen

from everyway.language import Envelope, Map, NodeId, System, World
from everyway.language.copying import with_fields
from everyway.proofs.protocols.trusted.cells import NETWORK, UP, Cell, observer_name
from everyway.proofs.protocols.trusted.interpreter.bags import LARGEST_NUMBER_IN_A_HOLE
from everyway.proofs.protocols.trusted.terms import INT
from everyway.proofs.protocols.trusted.translation.translation import Translation
from everyway.proofs.protocols.trusted.values import Shape

_SMALL = (0, 1, 2, 3)
_MAX_MEMBERS = 70
_MAX_MESSAGES = 8
_DRAWS_PER_MEMBER = 8
"""With this many draws for each wanted member, a set of all nodes is usually complete."""


@frozen(eq=False)
class Sample:
    """A world, in a form that is easy to change, and the node whose steps are compared in it."""

    start: int
    """The number of the initial state, which gives the fields that no step changes."""
    nodes: World
    """The world without its messages."""
    messages: tuple[Envelope, ...]
    actor: NodeId


class ArbitraryWorlds:
    """Makes and changes samples. Any method may raise an exception of the model, if a class rejects a value.

    Args:
        names: the nodes of each owner.
        numbers: the integers to use, besides small ones and those in the initial states.
    """

    def __init__(
        self,
        translation: Translation,
        system: System,
        names: Mapping[str, Sequence[NodeId]],
        numbers: Sequence[int],
        chance: random.Random,
    ) -> None:
        self._translation, self._names, self._chance = translation, names, chance
        self._starts = list(system.initial())
        self._owners = {name: owner for owner, own in names.items() for name in own}
        self._fields: dict[str, list[Cell]] = {}
        for cell in translation.state.cells.values():
            if cell.owner != NETWORK and cell.name != UP and cell.shapes:
                self._fields.setdefault(cell.owner, []).append(cell)
        self._observers = [owner for owner in self._fields if observer_name(owner) in system.roster.observers]
        self._message_shapes = translation.messages.cells()[0].keys
        self._real_values: dict[tuple[str, str], list[Any]] = {}
        """Values that the real code has put into the fields that the translation has forgotten."""
        constants = {len(own) for own in names.values()}
        for node in system.start.values():
            constants.update(_integers_in(node))
        self._numbers = sorted({-1, *numbers, *constants, *(constant + 1 for constant in constants)})
        self._sizes = [number for number in self._numbers if 0 <= number <= _MAX_MEMBERS]

    def adopt(self, start: int, world: World, actor: NodeId | None) -> Sample:
        """Return a sample of a world that the real code has made, and remember its values."""
        envelopes = world.in_flight()
        holders = {(self._owners[node.id], node) for node in world}
        holders |= {(repr(type(envelope.message)), envelope.message) for envelope in envelopes}
        for owner, name in self._translation.state.forgotten:
            known = self._real_values.setdefault((owner, name), [])
            found = {getattr(holder, name) for key, holder in holders if key == owner}
            known += sorted(found.difference(known), key=repr)
        messages = self._chance.sample(envelopes, min(len(envelopes), _MAX_MESSAGES))
        nodes = evolve(self._starts[start], states=world.states, up=world.up, memory=world.memory)
        return Sample(start, nodes, tuple(messages), actor or self._some_node())

    def new(self) -> Sample:
        """Return a sample in which everything is random."""
        start = self._chance.randrange(len(self._starts))
        world = self._starts[start]
        for name, owner in self._owners.items():
            for cell in self._fields.get(owner, ()):
                world = self._with_field(world, name, cell)
        for owner in self._observers:
            world = self._with_observer(world, owner)
        sample = Sample(start, world, (), self._some_node())
        for _ in range(self._chance.choice(_SMALL[1:])):
            sample = self._with_message(sample)
        return sample

    def changed(self, sample: Sample) -> Sample:
        """Return a sample with a few random changes, mostly of the actor and its messages."""
        for _ in range(self._chance.choice(_SMALL[1:])):
            sample = self._changed_once(sample)
        return sample

    def _changed_once(self, sample: Sample) -> Sample:
        weights = {
            "field": 8,
            "message": 3,
            "number": 4,
            "forgotten": 3,
            "actor": 1,
            "up": 1,
            "observer": 1,
            "loss": 1,
        }
        (kind,) = self._chance.choices(list(weights), list(weights.values()))
        name = sample.actor if self._chance.random() < 0.7 else self._some_node()
        owner, world = self._owners[name], sample.nodes
        forgotten = [field for field in self._real_values if field[0] == owner]
        if kind == "field" and owner in self._fields:
            world = self._with_field(world, name, self._chance.choice(self._fields[owner]))
        elif kind == "forgotten" and forgotten:
            field = self._chance.choice(forgotten)
            old = getattr(world[name], field[1])
            new = self._varied(old) if old and self._chance.random() < 0.5 else self._real_value(field)
            world = _with_value(world, name, field[1], new)
        elif kind == "up" and self._translation.steps.can_crash(owner):
            flags = [is_up != (node.id == name) for node, is_up in zip(world, world.up, strict=True)]
            world = evolve(world, up=tuple(flags))
        elif kind == "observer" and self._observers:
            world = self._with_observer(world, self._chance.choice(self._observers))
        elif kind == "actor":
            return evolve(sample, actor=self._some_node())
        elif kind == "number" and sample.messages:
            first, *rest = sample.messages
            return evolve(sample, messages=(evolve(first, message=self._varied(first.message)), *rest))
        elif kind == "loss":
            return evolve(sample, messages=sample.messages[1:])
        else:
            return self._with_message(sample)
        return evolve(sample, nodes=world)

    def _some_node(self) -> NodeId:
        """Return a node. A single node is as likely as a whole family."""
        return self._chance.choice(self._chance.choice(list(self._names.values())))

    def _with_field(self, world: World, name: NodeId, cell: Cell) -> World:
        return _with_value(world, name, cell.name, self._field(cell))

    def _with_observer(self, world: World, owner: str) -> World:
        memory = dict(zip(world.roster.observers, world.memory, strict=True))
        fields = {cell.name: self._field(cell) for cell in self._fields[owner]}
        memory[observer_name(owner)] = with_fields(memory[observer_name(owner)], fields)
        return evolve(world, memory=tuple(memory.values()))

    def _with_message(self, sample: Sample) -> Sample:
        """Return a sample with another message, which comes first on its link, and mostly goes to the actor."""
        if not self._message_shapes:
            return sample
        shape = self._chance.choice(self._message_shapes)
        sender, to, message = self._value(shape)
        if self._owners[to] == self._owners[sample.actor] and self._chance.random() < 0.8:
            to = sample.actor
        messages = (Envelope(sender, to, message), *sample.messages)[:_MAX_MESSAGES]
        return evolve(sample, messages=messages, actor=to if len(messages) == 1 else sample.actor)

    def _field(self, cell: Cell) -> Any:
        choice = self._chance.choice
        if cell.kind is None:
            return self._value(choice(cell.shapes))
        size = choice(choice([_SMALL, self._sizes]))
        if cell.kind is tuple:
            return tuple(self._value(choice(cell.shapes)) for _ in range(size))
        entries: dict[Any, Any] = {}
        for _ in range(_DRAWS_PER_MEMBER * size):
            if len(entries) == size:
                break
            value = self._value(choice(cell.shapes))
            if value != cell.default:  # a Map would drop it
                entries[self._value(choice(cell.keys), size)] = value
        return frozenset(entries) if cell.kind is frozenset else Map(entries, default=cell.default)

    def _value(self, shape: Shape, variety: int = 0) -> Any:
        """Return a value of a shape. ``variety`` is the number of different values that the caller needs."""
        if shape.kind == "atom":
            return shape.detail[1]
        if shape.kind == "hole" and shape.detail != INT:
            return self._chance.choice(self._names[shape.detail])
        if shape.kind == "hole":
            return self._number(variety)
        if shape.kind == "text":
            return shape.detail[0] + "".join(f"{self._number(variety)}{part}" for part in shape.detail[1:])
        if shape.kind == "tuple":
            return tuple(self._value(part, variety) for part in shape.parts)
        fields = {}
        for name, part in zip(shape.names, shape.parts, strict=True):
            is_forgotten = bool(part.doubt)
            fields[name] = (
                self._real_value((repr(shape.detail), name)) if is_forgotten else self._value(part, variety)
            )
        return shape.detail(**fields)

    def _number(self, variety: int = 0) -> int:
        small = range(max(variety + 1, len(_SMALL)))
        return self._chance.choice(small if self._chance.random() < 0.5 else self._numbers)

    def _real_value(self, field: tuple[str, str]) -> Any:
        """Return a value for a field of which the translation knows nothing, not even the type."""
        value = self._chance.choice(self._real_values.get(field) or [0])
        return self._varied(value) if self._chance.random() < 0.5 else value

    def _varied(self, value: Any) -> Any:
        """Return a value in which some small integers are replaced. A large one in a message is part of its shape."""
        if type(value) is int:
            return (
                self._number() if value <= LARGEST_NUMBER_IN_A_HOLE and self._chance.random() < 0.5 else value
            )
        if type(value) is tuple:
            return tuple(map(self._varied, value))
        if type(value) is frozenset:
            return frozenset(map(self._varied, sorted(value, key=repr)))
        if attrs.has(type(value)) and not isinstance(value, Map):
            fields = attrs.asdict(value, recurse=False)
            return with_fields(value, {name: self._varied(part) for name, part in fields.items()})
        return value


def _with_value(world: World, name: NodeId, field: str, value: Any) -> World:
    nodes = [with_fields(node, {field: value}) if node.id == name else node for node in world]
    return evolve(world, states=tuple(nodes))


def _integers_in(value: Any) -> list[int]:
    """Return the integers in a value and in its fields."""
    if attrs.has(type(value)):
        return [number for part in attrs.astuple(value, recurse=False) for number in _integers_in(part)]
    return [value] if type(value) is int else []
