"""Reads ``nodes()`` symbolically: which nodes exist for all values of the parameters, and their initial fields."""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping
from typing import Any

import attrs
from attrs import evolve, frozen

from everyway.language import Node, Process, Protocol
from everyway.support.errors import EverywayError

from . import terms
from .comparisons import as_bag
from .paths import restricted, simplified
from .smt import Solver
from .source import fields_of
from .statements import Statements
from .terms import FALSE, INT, ONE, TRUE, ZERO, Term
from .values import (
    MAPS,
    Bag,
    Family,
    Generator,
    Record,
    Scalar,
    Text,
    Unknown,
    kind_of,
    numbers_in,
    renamed,
)

START = terms.apply("start", INT)
"""The number of the initial state, if ``nodes()`` gives several."""


@frozen
class Range:
    """The values of an integer parameter that a theorem covers."""

    name: str
    least: int
    most: int | None
    declared_least: int
    """Less than ``least`` if a family would be empty at that value."""

    @property
    def term(self) -> Term:
        """The parameter's value."""
        return terms.apply(f"parameter:{self.name}", INT)


def ranges_of(protocol: Protocol, fixed: Collection[str]) -> dict[str, Range]:
    """Return the range of each integer parameter that is not fixed. Without a declared minimum it starts at 1."""
    found = {}
    for one in protocol.parameters():
        value = getattr(protocol, one.name)
        if one.name in attrs.fields_dict(type(protocol)) and one.name not in fixed and type(value) is int:
            least = min(value, 1) if one.bounds[0] is None else math.ceil(one.bounds[0])
            most = None if one.bounds[1] in (None, math.inf) else math.floor(one.bounds[1] or 0)
            found[one.name] = Range(one.name, least, most, least)
    return found


def starts_of(protocol: Protocol) -> list[Mapping[str, Node]]:
    """Return the result of ``nodes()`` as a list of initial states."""
    made = protocol.nodes()
    return [made] if isinstance(made, Mapping) else list(made)


class Start(Statements):
    """The nodes of a protocol, for any values of its integer parameters except those that are ``fixed``.

    An *owner* is the sort of a family, or the name of a node that exists at every size.
    """

    def __init__(self, protocol: Protocol, fixed: Collection[str], solver: Solver, work: int) -> None:
        super().__init__(solver, work)
        self.protocol = protocol
        self.ranges = ranges_of(protocol, fixed)
        for one in self.ranges.values():
            self.facts.append(terms.at_most(terms.integer(one.least), one.term))
            self.facts += [] if one.most is None else [terms.at_most(one.term, terms.integer(one.most))]
        fields = {
            name: Scalar(self.ranges[name].term)
            if name in self.ranges
            else self.lift(getattr(protocol, name))
            for name in fields_of(type(protocol))
        }
        self.symbolic = Record(type(protocol), fields)
        """The protocol with symbolic parameters."""
        self.classes: dict[str, Any] = {}
        """The class of each owner."""
        self.initial: dict[str, list[Generator]] = {}
        """For each owner, generators of its initial value in terms of ``me(owner)``. Exactly one produces it."""
        self.order: list[str] | None = None
        """The order of the nodes, if there is no family and it is known."""
        self._is_uniform: dict[tuple[str, str], bool] = {}
        """Whether one value describes a field at the start, whatever the parameters."""
        self.prunes = True
        self._read_nodes()
        self.prunes = False

    def me(self, owner: str) -> tuple[Term, ...]:
        """Return the variable for a family's node, or nothing for another owner."""
        return (terms.variable("me", owner),) if owner in self.families else ()

    def name_of(self, owner: str, me: tuple[Term, ...]) -> Any:
        """Return the name of a node."""
        return Scalar(me[0]) if me else owner

    def declaration(self, method: str) -> Any:
        """Return the result of a method of the protocol, and point messages to it."""
        code = getattr(getattr(type(self.protocol), method), "__code__", None)
        self.line = (code.co_filename, code.co_firstlineno) if code else self.line
        return self.call(self.attribute(self.symbolic, method))

    def _one_start(self) -> Any:
        self.initialized(self.symbolic)
        made = self.declaration("nodes")
        if kind_of(made) not in MAPS and not isinstance(made, Unknown):
            if type(options := self.items(made)) is not list or not options:
                self.refuse("a number of initial states that depends on the parameters")
            cases = [terms.equal(START, terms.integer(k)) for k in range(len(options))]
            self.assume(terms.disj(*cases))
            made = options[self.branch(cases)]
        if kind_of(made) not in MAPS or self.path.guesses:
            why = self.path.guesses[0] if self.path.guesses else self.unknown("such a value", made).why
            self.refuse(f"nodes(), whose result depends on {why}")
        self._line_of_nodes = self.line
        return made

    def _read_nodes(self) -> None:
        paths = self.explore(self._one_start)
        if not paths:
            self.refuse("nodes(), which always raises")
        self.line = self._line_of_nodes
        accepted = terms.disj(*(terms.exists(path.fresh, path.guard) for path in paths))
        is_total = self.is_implied(terms.implies(terms.equal(START, ZERO), accepted))
        self.facts.append(accepted)
        entries = [
            simplified(evolve(restricted(one, path.guard), variables=(*path.fresh, *one.variables)))
            for path in paths
            for one in as_bag(path.value).generators
        ]
        for key, node in (one.value for one in entries):
            if not isinstance(node, Record) or not isinstance(key, (str, Text)):
                self.refuse(f"nodes(), whose result depends on {self.unknown('such a value', key, node).why}")
            if issubclass(node.cls, Process):
                self.refuse(f"{node.cls.__name__}, which makes or answers calls")
        kinds = dict.fromkeys(
            (one.value[0].parts, one.value[1].cls) for one in entries if isinstance(one.value[0], Text)
        )
        groups = {}
        for parts, cls in kinds:
            group = [one for one in entries if one.value[1].cls is cls and _fits(parts, one.value[0])]
            entries = [one for one in entries if one not in group]
            groups[self._add_family(parts, cls, group)] = group
        for one in entries:
            groups.setdefault(one.value[0], []).append(one)
            if (
                self.singles.setdefault(one.value[0], one.value[1].cls) is not one.value[1].cls
                or one.value[0] in self.families
            ):
                self.refuse(f"the node {one.value[0]}, whose class depends on the parameters")
        self.classes = self.singles | self.classes
        for name in self.singles:
            if not self.is_implied(
                terms.disj(*(terms.exists(one.variables, one.guard) for one in groups[name]))
            ):
                self.refuse(f"the node {name}, which exists only for some parameters")
        for owner, group in groups.items():
            self.initial[owner] = [case for one in group for case in self._cases(owner, one)]
        self.rejects_parameters = not is_total and not self.is_implied(FALSE)
        """Whether ``nodes()`` raises for some parameters within their ranges."""
        orders = {tuple(path.value) if type(path.value) is dict else None for path in paths}
        self.order = list(order) if len(orders) == 1 and (order := orders.pop()) else None

    def _add_family(self, parts: tuple[str, ...], cls: type, group: list[Generator]) -> str:
        """Guess a family's numbers from a few calls of ``nodes()``, and prove the guess for all parameters."""
        base = {name: getattr(self.protocol, name) for name in self.ranges}

        def numbers(**changes: int) -> list[int]:
            try:
                nodes = starts_of(attrs.evolve(self.protocol, **changes))[0]
            except (EverywayError, ArithmeticError, AssertionError, LookupError, ValueError):
                return []
            return [
                found[0]
                for name, node in nodes.items()
                if type(node) is cls and (found := numbers_in(parts, name))
            ]

        total, first = terms.integer(len(numbers())), min(numbers(), default=None)
        for name, one in self.ranges.items():
            step, changed = next(
                ((k, found) for k in (1, 2, -1) if (found := numbers(**{name: base[name] + k}))),
                (1, numbers()),
            )
            first = min(changed, default=None) if first is None else first
            slope = (len(changed) - len(numbers())) // step
            total = terms.add(total, terms.combine((slope, one.term), (-slope * base[name], ONE)))
        number = self.variable(INT)
        exists = self.contains(group, Text(parts, (number,)), by_key=True) if len(parts) == 2 else None
        interval = terms.within(ZERO, terms.subtract(number, terms.integer(first or 0)), total)
        if exists is None or not self.is_implied(terms.equal(exists, interval)):
            self.refuse(
                f"the {cls.__name__} nodes, which are not numbered consecutively in the same way at every size"
            )
        growing = [one for one in self.ranges.values() if terms.linear(total)[1].get(one.term, 0) > 0]
        for extra in range(1, 5):
            if growing and not self.is_implied(terms.less(ZERO, total)):
                self.ranges[growing[0].name] = raised = evolve(growing[0], least=growing[0].least + extra)
                self.facts.append(terms.at_most(terms.integer(raised.least), raised.term))
        if not self.is_implied(terms.less(ZERO, total)) or self.is_implied(terms.less(total, ONE)):
            self.refuse(f"the {cls.__name__} nodes, of which there may be none")
        sort = f"{cls.__name__} {parts[0]}#{parts[1]}"
        if sort in self.families:
            self.refuse(f"two classes of nodes called {cls.__name__}")
        self.families[sort], self.classes[sort] = Family(sort, parts, first or 0), cls
        self.facts.append(terms.equal(terms.size(sort), total))
        return sort

    def _cases(self, owner: str, entry: Generator) -> list[Generator]:
        """Return an entry of ``nodes()`` as a generator of the initial value of the node ``me``."""
        same = self.equal(self.name_of(owner, self.me(owner)), entry.value[0]) or TRUE
        case = simplified(restricted(evolve(entry, value=entry.value[1], position=None), same))
        found = self.explore(self._with_names, case.value, given=case.guard)
        return [
            Generator(
                (*case.variables, *one.fresh), self._trimmed(terms.conj(case.guard, one.guard)), one.value
            )
            for one in found
        ]

    def _trimmed(self, guard: Term) -> Term:
        return terms.conj(*(part for part in terms.operands(guard, "and") if not self.is_implied(part)))

    def _with_names(self, value: Any) -> Any:
        """Return an equal value whose collections range over nodes, where they ranged over the numbers in names."""
        if isinstance(value, Record):
            return Record(value.cls, {name: self._with_names(one) for name, one in value.fields.items()})
        if type(value) is tuple:
            return tuple(map(self._with_names, value))
        if isinstance(value, Bag):
            made = [part for one in self.opened(value.generators) for part in self._over_nodes(one)]
            sizes = [terms.size(sort) for sort in self.families] if value.length else []
            length = next(
                (one for one in sizes if self.is_implied(terms.equal(one, value.length or one))), value.length
            )
            return evolve(value, generators=tuple(made), length=length)
        for family in self.families.values() if isinstance(value, Text) else ():
            index = terms.subtract(value.holes[0], terms.integer(family.first))
            if value.parts == family.parts and index.op == "app" and index.name == f"index:{family.sort}":
                return Scalar(index.args[0])
        return value

    def _over_nodes(self, generator: Generator) -> list[Generator]:
        name = generator.value[0] if type(generator.value) is tuple and generator.value else generator.value
        found = []
        for family in self.families.values() if isinstance(name, Text) and generator.variables else ():
            if name.parts == family.parts:
                node, index = (
                    self.variable(family.sort),
                    terms.subtract(name.holes[0], terms.integer(family.first)),
                )
                inside = restricted(generator, terms.equal(family.index(node), index))
                inside = simplified(evolve(inside, variables=(*generator.variables, node)))
                found.append(
                    evolve(inside, guard=self._trimmed(inside.guard), value=self._with_names(inside.value))
                )
                generator = restricted(
                    generator, terms.negate(terms.within(ZERO, index, terms.size(family.sort)))
                )
        return [one for one in (*found, generator) if not self.is_implied(terms.negate(one.guard))]

    def initial_value(self, owner: str, name: str, me: tuple[Term, ...]) -> Any:
        """Return the value of a field at the start."""
        names = dict(zip(self.me(owner), me, strict=True))
        cases = [evolve(one, value=one.value.fields[name]) for one in self.initial[owner]]
        first = cases[0].value
        if (owner, name) not in self._is_uniform:
            self._is_uniform[owner, name] = (len(cases) == 1 and not cases[0].variables) or all(
                kind_of(one.value) is kind_of(first) and self.equal(first, one.value) is TRUE
                for one in self.opened(cases)
            )
        return renamed(first, names) if self._is_uniform[owner, name] else self.pick(renamed(cases, names))


def _fits(parts: tuple[str, ...], key: Any) -> bool:
    return key.parts == parts if isinstance(key, Text) else numbers_in(parts, key) is not None
