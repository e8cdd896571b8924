"""Bridges: refinement mappings from the states of a model to the structures of a theory.

A bridge maps each part of a state (a node, a message in flight, an observer) to a few facts. The state's structure is
the union of these facts, and every other fact is false in it. The bridge is therefore called once for each value of a
part, not once for each state.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import combinations, product
from typing import Any, ClassVar

from attrs import field, frozen

from everyway.language import Envelope, Node, NodeId, Observer, Protocol, World
from everyway.language.arguments import given_parameters
from everyway.language.copying import construct
from everyway.proofs.language.specification import Specification
from everyway.proofs.language.structure import Structure
from everyway.proofs.language.syntax import Function, Relation, Sort
from everyway.proofs.language.theory import Theory
from everyway.support.errors import ModelError

from .action_instance import format_element
from .evaluation import Element

Atom = tuple[str, tuple[Element, ...]]
Fact = tuple[Any, ...]
"""A relation followed by its arguments, or a function followed by its arguments and its value."""


@frozen(eq=False)
class Bridge:
    """Base class of refinement mappings from a protocol to a theory.

    Define a subclass for each pair of protocol and theory, and summarise the mapping in its docstring. An instance
    holds the protocol with concrete parameters.
    """

    theory: ClassVar[type[Theory]]
    """The theory that the protocol refines."""
    together: ClassVar[Sequence[tuple[str, ...]]] = ()
    """Sequences of action names that may correspond to a single step of the model.

    This is sound, because a state that the theory reaches in several steps is still reachable.
    """

    protocol: Any
    """The model."""

    @classmethod
    def instance(cls) -> Protocol:
        """Return the protocol instance to check when the user gives no parameters."""
        raise NotImplementedError

    @classmethod
    def samples(cls) -> Sequence[Protocol]:
        """Return the instances whose states filter candidate invariants; by default only ``instance()``.

        Using several sizes rejects candidates that hold for only one size, such as "any two nodes are a majority".
        """
        return (cls.instance(),)

    def remembered(self) -> Mapping[str, Observer]:
        """Return observers to add to the model as history variables, by name.

        They record what the theory keeps but the model forgets. Observers never change a step, so the model behaves the
        same with them (Abadi & Lamport, "The existence of refinement mappings", TCS 1991, section 5).
        """
        return {}

    @property
    def model(self) -> Protocol:
        """The protocol with its history variables added. This is the model that is explored."""
        return with_observers(self.protocol, self.remembered())

    def elements(self) -> Mapping[type[Sort], Sequence[Element]]:
        """Return the elements of each sort of the theory, in ascending order if the sort is ordered."""
        raise NotImplementedError

    def fixed(self) -> Iterable[Fact]:
        """Yield the facts about fixed relations and functions."""
        return ()

    def of_node(self, node: Node) -> Iterable[Fact]:
        """Yield the facts that a node's state implies."""
        return ()

    def of_message(self, envelope: Envelope) -> Iterable[Fact]:
        """Yield the facts that a message in flight implies."""
        return ()

    def of_observer(self, name: str, memory: Any) -> Iterable[Fact]:
        """Yield the facts that the state of the observer ``name`` implies."""
        return ()


def with_observers(protocol: Protocol, more: Mapping[str, Observer]) -> Protocol:
    """Return a copy of the protocol with additional observers.

    Raises ``ModelError`` if the protocol already has an observer with one of the names.
    """
    kind = type(protocol)
    own = dict(protocol.observers())
    for name in more:
        if name in own:
            raise ModelError(f"{kind.__name__} already has an observer '{name}'; use another name.")
    if not more:
        return protocol

    def observers(self: Protocol) -> Mapping[str, Observer]:
        return {**kind.observers(self), **more}

    watched: type[Protocol] = type(
        kind.__name__, (kind,), {"observers": observers, "__module__": kind.__module__, "__slots__": ()}
    )
    return construct(watched, given_parameters(protocol))


def majorities(nodes: Iterable[NodeId], size: int) -> tuple[frozenset[NodeId], ...]:
    """Return all sets of ``size`` nodes, for use as minimal quorums."""
    return tuple(frozenset(some) for some in combinations(sorted(nodes), size))


def memberships(relation: Relation, sets: Iterable[frozenset[NodeId]]) -> Iterator[Fact]:
    """Yield the fact ``relation(node, members)`` for every node in each of the sets."""
    for one in sets:
        for node in sorted(one):
            yield relation, node, one


@frozen(eq=False)
class Abstraction:
    """Applies a bridge: validates the facts that it yields, and encodes each set of facts as a bit set."""

    bridge: Bridge
    specification: Specification = field(init=False)
    elements: Mapping[type[Sort], tuple[Element, ...]] = field(init=False)
    atoms: tuple[Atom, ...] = field(init=False)
    """All ground atoms that can change, in bit order. A function's atom has its arguments followed by a value."""
    _bit_of: Mapping[Atom, int] = field(init=False)
    fixed_relations: Mapping[str, frozenset[tuple[Element, ...]]] = field(init=False)
    fixed_functions: Mapping[str, Mapping[tuple[Element, ...], Element]] = field(init=False)
    _known: dict[Any, Structure] = field(factory=dict, init=False)

    @specification.default
    def _specification(self) -> Specification:
        return self.bridge.theory.specification()

    @elements.default
    def _elements(self) -> Mapping[type[Sort], tuple[Element, ...]]:
        elements = {kind: tuple(these) for kind, these in self.bridge.elements().items()}
        for kind in self.specification.sorts:
            if not elements.get(kind):
                raise ModelError(f"{self._name}.elements() gives no elements for the sort {kind.word()}.")
        return elements

    @atoms.default
    def _atoms(self) -> tuple[Atom, ...]:
        found: list[Atom] = []
        symbols: list[Any] = [*self.specification.relations, *self.specification.functions]
        for symbol in symbols:
            if not symbol.is_fixed:
                sorts = (*symbol.sorts, symbol.to) if isinstance(symbol, Function) else symbol.sorts
                found += [(symbol.name, one) for one in product(*(self.elements[kind] for kind in sorts))]
        return tuple(found)

    @_bit_of.default
    def _bits_of_atoms(self) -> Mapping[Atom, int]:
        return {atom: bit for bit, atom in enumerate(self.atoms)}

    @fixed_relations.default
    def _fixed_relations(self) -> Mapping[str, frozenset[tuple[Element, ...]]]:
        found: dict[str, set[tuple[Element, ...]]] = {
            relation.name: set() for relation in self.specification.relations if relation.is_fixed
        }
        for symbol, *elements in self.bridge.fixed():
            if isinstance(symbol, Relation):
                found[symbol.name].add(self._validate(symbol, tuple(elements), is_fixed=True))
        return {name: frozenset(tuples) for name, tuples in found.items()}

    @fixed_functions.default
    def _fixed_functions(self) -> Mapping[str, Mapping[tuple[Element, ...], Element]]:
        found: dict[str, dict[tuple[Element, ...], Element]] = {
            function.name: {} for function in self.specification.functions if function.is_fixed
        }
        for symbol, *elements in self.bridge.fixed():
            if isinstance(symbol, Function):
                *arguments, value = self._validate(symbol, tuple(elements), is_fixed=True)
                found[symbol.name][tuple(arguments)] = value
        return found

    @property
    def _name(self) -> str:
        return type(self.bridge).__name__

    # Encoding the parts of a state.

    def node(self, node: Node) -> int:
        """Return the facts of a node's state as a bit set."""
        return self._encode(self.bridge.of_node(node))

    def message(self, envelope: Envelope) -> int:
        """Return the facts of a message in flight as a bit set."""
        return self._encode(self.bridge.of_message(envelope))

    def observer(self, name: str, memory: Any) -> int:
        """Return the facts of an observer's state as a bit set."""
        return self._encode(self.bridge.of_observer(name, memory))

    def world(self, world: World) -> int:
        """Return the facts of a global state as a bit set: the union over all its parts."""
        bits = 0
        for node in world.states:
            bits |= self.node(node)
        for envelope in world.in_flight():
            bits |= self.message(envelope)
        for name in world.roster.observers:
            bits |= self.observer(name, world.observer(name))
        return bits

    def _encode(self, facts: Iterable[Fact]) -> int:
        bits = 0
        for symbol, *elements in facts:
            bits |= 1 << self._bit_of[symbol.name, self._validate(symbol, tuple(elements))]
        return bits

    def _validate(
        self, symbol: Any, elements: tuple[Element, ...], *, is_fixed: bool = False
    ) -> tuple[Element, ...]:
        """Return a fact's elements, or raise ``ModelError`` if the fact does not fit the theory's signature."""
        known = (*self.specification.relations, *self.specification.functions)
        if not any(symbol is one for one in known):
            raise ModelError(
                f"{self._name}: {symbol!r} is not a relation or function of {self.specification.name}."
            )
        if symbol.is_fixed is not is_fixed:
            where = (
                "fixed()" if symbol.is_fixed else "of_node(), of_message() or of_observer(), not in fixed()"
            )
            raise ModelError(f"{self._name}: {symbol!r} belongs in {where}.")
        sorts = (*symbol.sorts, symbol.to) if isinstance(symbol, Function) else symbol.sorts
        if len(sorts) != len(elements):
            raise ModelError(f"{self._name}: {symbol!r} was given {len(elements)} elements: {elements}.")
        for kind, element in zip(sorts, elements, strict=True):
            if element not in self.elements[kind]:
                raise ModelError(
                    f"{self._name}: {format_element(element)} is not in the sort {kind.word()}; elements() gives "
                    f"{', '.join(map(format_element, self.elements[kind]))}."
                )
        return elements

    # Structures.

    def structure(self, bits: int) -> Structure:
        """Return the structure in which exactly the atoms in ``bits`` are true.

        Raises ``ModelError`` if that gives a function no value, or two values, for some arguments.
        """
        if bits not in self._known:
            self._known[bits] = self._structure(bits)
        return self._known[bits]

    def _structure(self, bits: int) -> Structure:
        varying = [relation for relation in self.specification.relations if not relation.is_fixed]
        relations: dict[str, set[tuple[Element, ...]]] = {relation.name: set() for relation in varying}
        functions: dict[str, dict[tuple[Element, ...], Element]] = {
            function.name: {} for function in self.specification.functions if not function.is_fixed
        }
        for bit, (name, elements) in enumerate(self.atoms):
            if bits >> bit & 1:
                if name in relations:
                    relations[name].add(elements)
                    continue
                *arguments, value = elements
                before = functions[name].setdefault(tuple(arguments), value)
                if before != value:
                    self._raise_function_error(
                        name, tuple(arguments), f"both {format_element(before)} and {format_element(value)}"
                    )
        self._require_total_functions(functions)
        return Structure(
            {kind: tuple(these) for kind, these in self.elements.items()},
            self.fixed_relations | {name: frozenset(tuples) for name, tuples in relations.items()},  # type: ignore[operator]
            {**self.fixed_functions, **functions},
        )

    def tuples(self, sorts: Sequence[type[Sort]]) -> list[tuple[Element, ...]]:
        """Return the Cartesian product of the sorts' elements."""
        return list(product(*(self.elements[kind] for kind in sorts)))

    def _require_total_functions(
        self, functions: Mapping[str, Mapping[tuple[Element, ...], Element]]
    ) -> None:
        for function in self.specification.functions:
            if not function.is_fixed:
                for arguments in self.tuples(function.sorts):
                    if arguments not in functions[function.name]:
                        self._raise_function_error(function.name, arguments, "no value")

    def _raise_function_error(self, function: str, arguments: tuple[Element, ...], what: str) -> None:
        text = ", ".join(map(format_element, arguments))
        raise ModelError(f"{self._name} maps a state to a structure in which {function}({text}) has {what}.")
