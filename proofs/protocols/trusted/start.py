"""Reads ``nodes()`` symbolically: which nodes exist for all values of the parameters, and their initial fields."""

from __future__ import annotations

import math
import operator
from collections.abc import Callable, Collection
from typing import Any

import attrs
from attrs import evolve, frozen

from everyway.language import Process, Protocol

from . import terms, values
from .classes import fields_of
from .comparisons import Family
from .faults import Coverage
from .statements import Statements
from .terms import INT, TRUE, Term
from .values import MAPS, Bag, Generator, Record, Scalar, Text, any_of, kind_of, renamed, unordered


@frozen
class Range:
    """The values of an integer parameter that a theorem covers. A family would be empty at the ``excluded`` ones."""

    name: str
    least: int
    most: int | None
    excluded: tuple[int, ...] = ()

    @property
    def term(self) -> Term:
        """The parameter's value."""
        return terms.apply(f"parameter:{self.name}", INT)


def ranges_of(protocol: Protocol, fixed: Collection[str]) -> dict[str, Range]:
    """Return the range of each integer parameter that is not fixed. Without a declared minimum it starts at 1."""
    found = {}
    for one in protocol.parameters():
        value, (low, high) = getattr(protocol, one.name), one.bounds
        if one.name in attrs.fields_dict(type(protocol)) and one.name not in fixed and type(value) is int:
            most = None if high is None or high == math.inf else math.floor(high)
            found[one.name] = Range(one.name, min(value, 1) if low is None else math.ceil(low), most)
    return found


class Start(Statements):
    """The nodes of a protocol. An *owner* is the sort of a family, or the name of a node that exists at every size."""

    def __init__(self, protocol: Protocol, coverage: Coverage, fixed: Collection[str], *rest: Any) -> None:
        super().__init__(*rest)
        self.protocol, self.coverage, self.ranges = protocol, coverage, ranges_of(protocol, fixed)
        for field in attrs.fields(type(protocol)) if self.ranges else ():
            if getattr(field.default, "takes_self", False) and field.name not in self.ranges:
                self.point_to(field.default.factory)
                self.refuse(
                    f"{field.name}, whose default is computed from the parameters; make it a property"
                )
        for one in self.ranges.values():
            self.facts += [one.term >= one.least, TRUE if one.most is None else one.term < one.most + 1]
        fields = {name: self.lift(getattr(protocol, name)) for name in fields_of(type(protocol))}
        fields |= {name: Scalar(one.term) for name, one in self.ranges.items()}
        self._symbolic = Record(type(protocol), fields)
        self.classes: dict[str, Any] = {}  # of each owner
        self.initial: dict[str, list[Generator]] = {}  # each owner's initial value, in terms of ``me(owner)``
        starts = self.declared("nodes", self._one_start)
        self.may_reject = bool(self.visits.unchecked)  # whether nodes() may fail where the prover cannot tell
        self.restriction = self._restriction()  # on the parameters, besides their ranges
        self.facts.append(any_of(starts))
        self.is_declaring = True
        self._read_nodes(self.mapped(unordered(starts), self.pairs))
        self.is_declaring = False

    def _restriction(self) -> Term:
        """Narrow the ranges to the parameters for which ``nodes()`` succeeds. Return what ranges cannot express."""
        self.is_declaring = True
        closed = [terms.exists(one.condition.free, one.condition) for one in self.failures]
        fails = terms.disj(
            *(
                terms.conj(*(x for x in terms.operands(one, "and") if not self.is_implied(x)))
                for one in closed
            )
        )
        self.is_declaring = False
        self.may_reject |= bool(fails.doubt)
        succeeds = terms.upper(~fails)
        if succeeds is TRUE:
            return TRUE
        self.is_declaring, candidates = True, terms.thresholds(succeeds)
        for name, old in self.ranges.items():
            inside = [k for k in candidates if k >= old.least and (old.most is None or k <= old.most)]
            lower = [k for k in inside if self.is_excluded(succeeds & (old.term < k))]
            upper = [k for k in inside if self.is_excluded(succeeds & (old.term >= k + 1))]
            new = evolve(old, least=max(lower, default=old.least), most=min(upper, default=old.most))
            self.ranges[name] = new
            self.facts += [new.term >= new.least, TRUE if new.most is None else new.term < new.most + 1]
        is_expressed, self.is_declaring = self.is_implied(succeeds), False
        self.facts.append(TRUE if is_expressed else succeeds)
        return TRUE if is_expressed else succeeds

    def me(self, owner: str) -> tuple[Term, ...]:
        """Return the variable for a family's node, or nothing for another owner."""
        return (terms.variable("me", owner),) if owner in self.families else ()

    def declared(self, method: str, convert: Callable[[Any], Any]) -> list[Generator]:
        """Return the results of a method of the protocol for all parameters, and point messages to the method."""
        self.point_to(getattr(type(self.protocol), method))
        self.is_declaring, failures = True, len(self.failures)
        try:
            found = self.explore(lambda: convert(self._declare(method)))
        finally:
            self.is_declaring = False
        may_raise = not found or (method != "nodes" and len(self.failures) > failures)
        if why := any_of(found).doubt or "an exception" * may_raise:
            self.refuse(f"{method}(), whose result depends on {why}")
        return found

    def _declare(self, method: str) -> Any:
        return self.call(self.attribute(self.evolved(self._symbolic), method))

    def _one_start(self, made: Any) -> Any:
        if kind_of(made) not in MAPS and (options := self.items(made).fixed):
            k = self.choose(len(options))
            self.assume(terms.equal(terms.apply("start", INT), terms.constant(k)))
            made = options[k]
        if kind_of(made) not in MAPS:
            self.refuse(f"nodes(), whose result depends on {self.unknown('a number of starts', made).why}")
        return made

    def _read_nodes(self, entries: Bag) -> None:
        for one in entries.generators:
            name, node = one.value
            if one.guard.doubt or not isinstance(node, Record) or not isinstance(name, (str, Text)):
                why = one.guard.doubt or self.unknown("such a value", name, node).why
                self.refuse(f"nodes(), whose result depends on {why}")
            if issubclass(node.cls, Process):
                self.refuse(f"{node.cls.__name__}, which makes or answers calls")
        groups, rest = dict[str, list[Generator]](), list(entries.generators)
        forms = [(name.parts, node.cls) for name, node in (x.value for x in rest) if type(name) is Text]
        for parts, cls in dict.fromkeys(forms):
            group = [one for one in rest if one.value[1].cls is cls and _numbers(parts, one.value[0])]
            groups[self._add_family(parts, cls, group)] = group
            rest = [one for one in rest if one not in group]
        self.singles = list(dict.fromkeys(one.value[0] for one in rest))
        for name in self.singles:
            group = [one for one in rest if one.value[0] == name]
            classes = {one.value[1].cls for one in group}
            if name in groups or len(classes) > 1 or not self.is_implied(any_of(group)):
                self.refuse(f"the node {name}, whose existence or class depends on the parameters")
            groups[name], self.classes[name] = group, group[0].value[1].cls
        self.is_ordered = entries.fixed is not None  # whether ``singles`` has all nodes in their order
        for owner, group in groups.items():
            name = Scalar(*self.me(owner)) if owner in self.families else owner
            own = [one.where(self.equal(name, one.value[0])).simplified() for one in group]
            self.initial[owner] = list(map(self._trimmed, self.explore(self._node, own)))

    def _add_family(self, parts: tuple[str, ...], cls: type, group: list[Generator]) -> str:
        """Prove that the numbers in some names form an interval that is not empty, and return their sort."""
        names, k = unordered(group).each(operator.itemgetter(0)), self.variable(INT)
        sort = f"{cls.__name__} {'#'.join(parts)}"
        lowest = min(_numbers(parts, one.value[0])[0] for one in group)

        def has(number: Term | int) -> Term:
            return self.contains(names, Text(parts, (terms.constant(number),)))

        for first in range(lowest, lowest + 3) if len(parts) == 2 and sort not in self.families else ():
            if self.is_implied(~has(k) | ((k >= first) & ((k < first + 1) | has(k - 1)))):
                break
        else:
            self.refuse(f"the {cls.__name__} nodes, which are not numbered consecutively at every size")
        for name in [*self.ranges] * 4:
            if self.is_implied(((one := self.ranges[name]).term >= one.least + 1) | ~has(first)):
                self.ranges[name] = Range(name, one.least + 1, one.most, (*one.excluded, one.least))
                self.facts.append(one.term >= one.least + 1)
        if not self.is_implied(has(first)) or self.is_implied(~has(first)):
            self.refuse(f"the {cls.__name__} nodes, of which there may be none")
        self.families[sort], self.classes[sort], size = Family(sort, parts, first), cls, terms.size(sort)
        self.facts.append(has(size + first - 1) & ~has(size + first))
        (me,) = self.me(sort)
        self.facts.append(terms.for_all([me], terms.within(self.families[sort].number(me), size)))
        return sort

    def _trimmed(self, one: Generator) -> Generator:
        kept = [part for part in terms.operands(one.guard, "and") if not self.is_implied(part)]
        return evolve(one, guard=terms.conj(*kept))

    def _node(self, entries: list[Generator]) -> Record:
        node = self.pick(entries)[1]
        return Record(node.cls, {name: self._over_nodes(one) for name, one in node.fields.items()})

    def _over_nodes(self, value: Any) -> Any:
        """Return an equal value. A collection of names ranges over nodes, and no longer over their numbers."""
        if not isinstance(value, Bag) or not any(one.variables for one in value.generators):
            return value
        name = self.as_node
        found = self.mapped(value, lambda x: [tuple(map(name, x)) if type(x) is tuple else name(x)])
        return evolve(value, generators=tuple(map(self._trimmed, found.generators)))

    def initial_value(self, owner: str, name: str, me: tuple[Term, ...]) -> Any:
        """Return the value of a field at the start. The flags that the translation adds are True."""
        cases = tuple(evolve(one, value=one.value.fields.get(name, True)) for one in self.initial[owner])
        cases = renamed(cases, dict(zip(self.me(owner), me, strict=True)))
        first, others = cases[0].value, self.opened(cases) if cases[1:] or cases[0].variables else []
        is_alike = all(kind_of(one.value) is kind_of(first) for one in others)
        is_uniform = is_alike and all(self.equal(first, one.value) is TRUE for one in others)
        return first if is_uniform else self.pick(cases)


def _numbers(parts: tuple[str, ...], name: Any) -> list[int]:
    """Return the constant part of each number in a name of this form, or nothing for another name."""
    if isinstance(name, Text):
        return [terms.linear(one)[0] for one in name.holes] * (name.parts == parts)
    return values.numbers_in(parts, name) or []
