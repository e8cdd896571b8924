"""Reads ``nodes()`` symbolically: which nodes exist for all values of the parameters, and their initial fields.

An *owner* is the sort of a family, or the name of a node that exists at every size. Observers and the flags of step
promises are added as further owners later.
"""

from operator import itemgetter
from typing import Any

from attrs import evolve

from everyway.language import Node, Process
from everyway.proofs.protocols.trusted import terms, values
from everyway.proofs.protocols.trusted.interpreter.hashing import check_members_hashable
from everyway.proofs.protocols.trusted.interpreter.interpreter import Interpreter
from everyway.proofs.protocols.trusted.interpreter.node_names import Family
from everyway.proofs.protocols.trusted.terms import INT, TRUE, Term
from everyway.proofs.protocols.trusted.values import (
    MAPS,
    Bag,
    Generator,
    Record,
    Scalar,
    Text,
    Unknown,
    Value,
    any_of,
    expect,
    kind_of,
    listed,
    renamed,
    unordered,
)

from .declarations import Declarations

Me = tuple[Term, ...]
"""The node of a family that is meant, or nothing for another owner."""
_FIRST_NUMBERS_TRIED = 3
_MAX_EXCLUDED_VALUES = 4
"""The most values of one parameter that are left out because a family would be empty."""


class Nodes:
    """The nodes of a protocol. An *entry* is a generator of pairs of a name and a node."""

    def __init__(self, interpreter: Interpreter, declarations: Declarations) -> None:
        self._paths, self._comparisons, self._bags = (
            interpreter.paths,
            interpreter.comparisons,
            interpreter.bags,
        )
        self._declarations = declarations
        self.families, self.singles = interpreter.names.families, interpreter.names.singles
        self.classes: dict[str, Any] = {}
        """The class of each owner that is a node."""
        self.initial: dict[str, list[Generator]] = {}
        """Each owner's initial record, in terms of ``me(owner)``."""
        starts = declarations.results("nodes", self._one_start)
        declarations.leave_out_failures()
        self._paths.facts.append(any_of(starts))
        with self._paths.declaring():
            entries = self._bags.mapped(unordered(starts), self._bags.pairs)
            self._read(list(entries.generators))
        self._are_all_ordered = entries.fixed is not None  # then ``singles`` has all nodes, in their order

    # Reading the declaration.

    def _one_start(self, declared: Value) -> Value:
        """Return the nodes by name. Of several starts, the rigid symbol "start" selects one."""
        if kind_of(declared) not in MAPS and (options := self._bags.items(declared).fixed):
            number = self._paths.choose(len(options))
            self._paths.assume(terms.equal(terms.apply("start", INT), terms.constant(number)))
            declared = options[number]
        if kind_of(declared) not in MAPS:
            why = self._paths.why("a number of starts", declared)
            self._paths.refuse(f"nodes(), whose result depends on {why}")
        check_members_hashable(self._paths, expect(Bag, declared).generators)
        return declared

    def _read(self, entries: list[Generator]) -> None:
        for entry in entries:
            self._check(entry)
        groups: dict[str, list[Generator]] = {}
        pairs = [entry.value for entry in entries]
        for parts, cls in dict.fromkeys((name.parts, node.cls) for name, node in pairs if type(name) is Text):
            group = [
                entry for entry in entries if entry.value[1].cls is cls and _offsets(parts, entry.value[0])
            ]
            groups[self._add_family(parts, cls, group)] = group
            entries = [entry for entry in entries if entry not in group]
        self.singles += dict.fromkeys(entry.value[0] for entry in entries)
        for name in self.singles:
            group = [entry for entry in entries if entry.value[0] == name]
            classes = {entry.value[1].cls for entry in group}
            if name in groups or len(classes) > 1 or not self._paths.is_implied(any_of(group)):
                self._paths.refuse(f"the node {name}, whose existence or class depends on the parameters")
            groups[name], self.classes[name] = group, classes.pop()
        for owner, group in groups.items():
            self.initial[owner] = self._initial_records(owner, group)

    def _check(self, entry: Generator) -> None:
        name, node = entry.value
        if entry.guard.doubt or not isinstance(node, Record) or not isinstance(name, (str, Text)):
            why = entry.guard.doubt or self._paths.why("such a value", name, node)
            self._paths.refuse(f"nodes(), whose result depends on {why}")
        if issubclass(node.cls, Process):
            self._paths.refuse(f"{node.cls.__name__}, which makes or answers calls")

    def _add_family(self, parts: tuple[str, ...], cls: type, group: list[Generator]) -> str:
        """Prove that the numbers in some names form an interval that is not empty, and return their sort."""
        paths, sort = self._paths, f"{cls.__name__} {'#'.join(parts)}"
        names, number = unordered(group).each(itemgetter(0)), paths.variable(INT)

        def has(wanted: Term | int) -> Term:
            return self._comparisons.contains(names, Text(parts, (terms.constant(wanted),)))

        def begins_at(first: int) -> bool:
            """Return whether every number is at least the first, and any other has a predecessor."""
            return paths.is_implied(
                ~has(number) | ((number >= first) & ((number < first + 1) | has(number - 1)))
            )

        lowest = min(_offsets(parts, entry.value[0])[0] for entry in group)
        first = None
        if len(parts) == 2 and sort not in self.families:
            first = next(
                (guess for guess in range(lowest, lowest + _FIRST_NUMBERS_TRIED) if begins_at(guess)), None
            )
        if first is None:
            paths.refuse(f"the {cls.__name__} nodes, which are not numbered consecutively at every size")
        for _ in range(_MAX_EXCLUDED_VALUES):  # a sort cannot be empty
            for name, allowed in list(self._declarations.ranges.items()):
                if paths.is_implied((allowed.term >= allowed.least + 1) | ~has(first)):
                    self._declarations.leave_out_least(name)
        if not paths.is_implied(has(first)) or paths.is_implied(~has(first)):  # or no parameters are left
            paths.refuse(f"the {cls.__name__} nodes, of which there may be none")
        family, size = Family(sort, parts, first), terms.size(sort)
        self.families[sort], self.classes[sort] = family, cls
        paths.facts.append(has(size + first - 1) & ~has(size + first))
        (me,) = self.me(sort)
        paths.facts.append(terms.for_all([me], terms.within(family.number(me), size)))
        return sort

    def _initial_records(self, owner: str, group: list[Generator]) -> list[Generator]:
        name = Scalar(*self.me(owner)) if owner in self.families else owner
        own = [entry.where(self._comparisons.equal(name, entry.value[0])).simplified() for entry in group]

        def record() -> Record:
            _, node = self._paths.pick(own)
            return Record(node.cls, {field: self._over_nodes(value) for field, value in node.fields.items()})

        return [self._trimmed(case) for case in self._paths.explore(record)]

    def _over_nodes(self, value: Value) -> Value:
        """Return an equal value. A collection of names ranges over nodes, and no longer over their numbers."""
        if not isinstance(value, Bag) or not any(source.variables for source in value.generators):
            return value

        def with_nodes(member: Value) -> list[Value]:
            as_node = self._bags.as_node
            return [tuple(map(as_node, member)) if type(member) is tuple else as_node(member)]

        return evolve(
            value, generators=tuple(map(self._trimmed, self._bags.mapped(value, with_nodes).generators))
        )

    def _trimmed(self, generator: Generator) -> Generator:
        """Return a generator without the conditions that always hold."""
        kept = [part for part in terms.operands(generator.guard, "and") if not self._paths.is_implied(part)]
        return evolve(generator, guard=terms.conj(*kept))

    # Using the result.

    def me(self, owner: str) -> Me:
        """Return the variable for a family's node, or nothing for another owner."""
        return (terms.variable("me", owner),) if owner in self.families else ()

    def initial_value(self, owner: str, name: str, me: Me) -> Value:
        """Return the value of a field at the start. The flags that the translation adds are True."""
        names = dict(zip(self.me(owner), me, strict=True))
        cases = [renamed(case.of(case.value.fields.get(name, True)), names) for case in self.initial[owner]]
        first: Value = cases[0].value
        if len(cases) == 1 and not cases[0].variables:
            return first
        others = [case.value for case in self._paths.opened(cases)]
        is_alike = all(kind_of(other) is kind_of(first) for other in others)
        if is_alike and all(self._comparisons.equal(first, other) is TRUE for other in others):
            return first
        picked: Value = self._paths.pick(cases)
        return picked

    def everybody(self, kind: Any = Node) -> Bag:
        """Return the names of the nodes of a class, in the world's order as far as that is known."""
        owners = [owner for owner, cls in self.classes.items() if issubclass(cls, kind)]
        members = [self._paths.variable(owner) for owner in owners if owner in self.families]
        singles = [name for name in self.singles if name in owners]
        if len(members) == 1 and not singles:
            (node,) = members
            place = self.families[node.sort].number(node, "place")
            return Bag(list, (Generator((node,), TRUE, Scalar(node), place),), terms.size(node.sort))
        if self._are_all_ordered:
            return listed(singles)
        keyed = [Generator((), TRUE, name, name) for name in singles]
        keyed += [Generator((node,), TRUE, Scalar(node), Scalar(node)) for node in members]
        return Bag(list, tuple(keyed), is_keyed=True)

    def locate(self, name: Value) -> tuple[str, Me]:
        """Return the owner and the variable of the node with a name; of any node, if the name is not known."""
        name = self._bags.as_node(name)
        if isinstance(name, Unknown):
            self._paths.may_raise(name)
            name = self._bags.the(self.everybody(), name.why)
        if isinstance(name, str) and name in self.singles:
            plain = self.singles[self.singles.index(name)]  # the name may be a member of a StrEnum
            return plain, ()
        if isinstance(name, Scalar) and name.term.sort in self.families:
            return name.term.sort, (name.term,)
        if kind_of(name) not in (str, int, bool, type(None)):
            self._paths.refuse("such a value as the name of a node")
        self._paths.fail("an error for an unknown node")


def _offsets(parts: tuple[str, ...], name: Text | str) -> list[int]:
    """Return the constant part of each number in a name of this form, or nothing for another name."""
    if isinstance(name, str):
        return values.numbers_in(parts, name) or []
    return [terms.linear(hole)[0] for hole in name.holes] if name.parts == parts else []
