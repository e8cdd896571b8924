"""The atomic formulas from which lemmas are built. The costs were tuned on the library and on the tests' models."""

import itertools
from collections.abc import Iterator, Sequence, Set
from functools import cache
from typing import NamedTuple

from everyway.proofs.protocols.trusted import terms
from everyway.proofs.protocols.trusted.cells import Role, Symbol, TransitionSystem
from everyway.proofs.protocols.trusted.terms import FALSE, INT, TRUE, ZERO, Term, constant, count, equal

from .types import Types

FORBIDDEN = 99.0
"""A cost that no clause can afford."""
_COST_OF_A_FIELD_AS_ARGUMENT = 0.1
_MAX_VARIABLES_IN_A_TEST = 2
Variables = Sequence[Term]


class Atom(NamedTuple):
    """A formula, with its costs in a lemma of the form "if premises, then one of the conclusions"."""

    formula: Term
    as_conclusion: float
    as_premise: float

    def is_within(self, vocabulary: Set[str]) -> bool:
        """Return whether it says something, and uses only these symbols."""
        return self.formula.op != "const" and self.formula.symbols <= vocabulary


class _Application(NamedTuple):
    """A function of the state, applied to variables."""

    symbol: Symbol
    is_defined: Term
    value: Term


def _is_majority(node: Term, body: Term) -> Term:
    return terms.size(node.sort) < 2 * count([node], body)


def variables_of(types: Sequence[str]) -> tuple[Term, ...]:
    """Return a variable of each type. Its name has the type."""
    variables = []
    for position, name in enumerate(types):
        sort = INT if name.startswith(f"{INT}:") else name
        variables.append(terms.variable(f"{types[:position].count(name)}={name}", sort))
    return tuple(variables)


class Atoms:
    """The atoms of one system."""

    def __init__(self, system: TransitionSystem) -> None:
        self._symbols, self._signature = system.symbols, cache(Types(system).signature)
        self._known: dict[tuple[Term, ...], list[Atom]] = {}
        parts = list(terms.subterms(*system.goals, *(action.guard for action in system.actions)))
        counts = [term for term in parts if term.op == "count"]
        self.counted = sorted({variable.sort for term in counts for variable in term.args[:-1]} - {INT})
        """The sorts of the nodes that the protocol counts."""
        self._tests = [term for term in parts if term.op in ("eq", "lt") and self._is_special(term)]
        with_counts = [test.args for test in self._tests if test.args[0].sort == INT and test.height]
        self._tests += [right < left for left, right in with_counts]

    def _is_special(self, test: Term) -> bool:
        """Return whether a comparison in the protocol says more than that of two fields does."""

        def is_plain(side: Term) -> bool:
            return (
                side is ZERO or side.op == "var" or (side.op == "app" and bool(self._symbols[side.name].cell))
            )

        roles = {self._symbols[name].role for name in test.symbols}
        is_about_a_tag = "tag" in roles and not test.height
        is_constant = roles <= {"rigid"} and not test.free
        is_ordinary = all(map(is_plain, test.args)) or is_about_a_tag or is_constant
        return len(test.free) <= _MAX_VARIABLES_IN_A_TEST and not is_ordinary

    def types_in(self, vocabulary: Set[str]) -> list[str]:
        """Return the types that some symbols use."""
        types = set()
        for name, symbol in self._symbols.items():
            if name in vocabulary and symbol.cell:
                *arguments, result = self._signature(symbol)
                types.update(arguments)
                if symbol.role in ("hole", "length"):
                    types.add(result)
        return sorted(types)

    def over(self, variables: tuple[Term, ...]) -> list[Atom]:
        """Return the atoms over some variables."""
        if variables not in self._known:
            self._known[variables] = list({atom.formula: atom for atom in self._generate(variables)}.values())
        return self._known[variables]

    def _type(self, term: Term) -> str:
        if term.op == "var":
            return str(term.name).partition("=")[2]
        return self._signature(self._symbols[term.name])[-1]

    def _arguments(
        self, symbol: Symbol, candidates: Variables, may_hide: bool = False
    ) -> Iterator[Variables]:
        """Yield the ways to apply a symbol to some terms, and perhaps to its parameters, which stand for ``_``."""
        choices = []
        for parameter, wanted in zip(symbol.parameters, self._signature(symbol), strict=False):
            fitting = [term for term in candidates if self._type(term) == wanted]
            choices.append([*fitting, parameter] if may_hide else fitting)
        return itertools.product(*choices)

    def _applications(self, variables: Variables, *roles: Role) -> Iterator[_Application]:
        for symbol in self._symbols.values():
            if symbol.role in roles and (symbol.cell or symbol.sorts):
                for place in self._arguments(symbol, variables):
                    yield _Application(symbol, symbol.is_defined(*place), symbol(*place))

    def _generate(self, variables: Variables) -> Iterator[Atom]:
        for test in self._tests:
            choices = (
                [variable for variable in variables if variable.sort == free.sort] for free in test.free
            )
            for chosen in itertools.product(*choices):
                yield Atom(terms.substitute(test, dict(zip(test.free, chosen, strict=True))), 1.6, 1.9)
        for has_shape in self._shapes(variables):
            yield Atom(has_shape, 1, 1)
        yield from self._comparisons(variables)
        yield from self._about_collections(variables)
        for sort in self.counted:
            node = terms.variable(f"node={sort}", sort)
            for has_shape in self._shapes([node]):
                if has_shape.free:
                    yield Atom(_is_majority(node, has_shape), 1.5, FORBIDDEN)
                    yield Atom(~_is_majority(node, ~has_shape), 1.4, FORBIDDEN)

    def _shapes(self, variables: Variables) -> Iterator[Term]:
        """Yield the conditions that a field has some shape, such as that of one member of an enum."""
        for symbol, is_defined, tag in self._applications(variables, "tag"):
            is_flag = len(symbol.cell.shapes) == 2 and is_defined is TRUE  # its second shape is the negation
            for number in range(1 if is_flag else len(symbol.cell.shapes)):
                yield is_defined & equal(tag, constant(number))

    def _comparisons(self, variables: Variables) -> Iterator[Atom]:
        """Yield comparisons of values. The fields of two nodes are mostly compared through a variable."""
        values = [(TRUE, variable) for variable in variables]
        values += [
            (use.is_defined, use.value) for use in self._applications(variables, "hole", "length", "rigid")
        ]
        for is_defined, value in values:
            if value.sort == INT:
                yield Atom(is_defined & equal(value, ZERO), 1.3, 1)
        for (has_a, a), (has_b, b) in itertools.combinations(values, 2):
            is_near = a in variables or a.name == b.name or {*a.free} <= {*b.free} or {*b.free} <= {*a.free}
            if not is_near or self._type(a) != self._type(b):
                continue
            if b in variables:  # then so is a
                cost_of_equal, cost_of_less = 0.2, 1.3
            else:
                cost_of_equal, cost_of_less = 0.5 if a in variables else 1, 1
            yield Atom(has_a & has_b & equal(a, b), cost_of_equal, cost_of_equal)
            if a.sort == INT:
                yield Atom(has_a & has_b & (a < b), cost_of_less, cost_of_less)
                yield Atom(has_a & has_b & (b < a), cost_of_less, cost_of_less)

    def _about_collections(self, variables: Variables) -> Iterator[Atom]:
        """Yield the atoms about sets, maps, tuples and messages. One argument of a relation may be a field."""
        uses = self._applications(variables, "hole")
        fields = [use.value for use in uses if use.is_defined is TRUE and use.value.sort == INT]
        for symbol in self._symbols.values():
            if not symbol.cell or not symbol.cell.kind:
                continue
            for place in self._arguments(symbol, [*variables, *fields], may_hide=True):
                field_count = sum(argument in fields for argument in place)
                if symbol.role == "member" and field_count <= 1:
                    extra = field_count * _COST_OF_A_FIELD_AS_ARGUMENT
                    for atom in self._memberships(symbol, place):
                        yield Atom(atom.formula, atom.as_conclusion + extra, atom.as_premise + extra)
                elif not field_count:
                    yield from self._occurrences(symbol, place, variables)

    def _occurrences(self, symbol: Symbol, place: Variables, variables: Variables) -> Iterator[Atom]:
        """Yield the atoms that a value occurs in a tuple or a map, under any key."""
        keys = symbol.parameters[len(symbol.cell.own) :]
        if not keys or keys != tuple(argument for argument in place if argument not in variables):
            return
        if symbol.role == "tag":
            values = [constant(number) for number in range(len(symbol.cell.shapes))]
        else:
            values = [
                variable for variable in variables if self._type(variable) == self._signature(symbol)[-1]
            ]
        for value in values:
            yield Atom(terms.exists(keys, symbol.is_defined(*place) & equal(symbol(*place), value)), 1.2, 1.1)

    def _memberships(self, symbol: Symbol, place: Variables) -> Iterator[Atom]:
        """Yield the atoms that a set has a member, as many members as a counter says, or a majority."""
        hidden = [argument for argument in place if argument in symbol.parameters]
        known = tuple(argument for argument in place if argument not in hidden)
        if not hidden:
            yield Atom(symbol(*place), 1, 1)
            return
        has_numbers = any(argument.sort == INT for argument in known)  # z3 decides less with such conclusions
        yield Atom(terms.exists(hidden, symbol(*place)), 1.6 if has_numbers else 1.3, 1.1)
        if known == place[: len(symbol.cell.own)]:  # the whole set
            for other, is_defined, counter in self._applications(known, "hole"):
                if other.cell.owner == symbol.cell.owner and counter.args == known and counter.sort == INT:
                    yield Atom(is_defined & equal(counter, count(hidden, symbol(*place))), 1.6, FORBIDDEN)
        if len(hidden) == 1 and hidden[0].sort in self.counted:
            node = terms.variable(f"node={hidden[0].sort}", hidden[0].sort)
            yield from self._majorities(node, terms.substitute(symbol(*place), {hidden[0]: node}), known)

    def _majorities(self, node: Term, is_member: Term, known: Variables) -> Iterator[Atom]:
        """Yield the atoms that a set is a majority: alone, with one more node, or with those that may still join."""
        for is_extra in (FALSE, *(equal(node, other) for other in known if other.sort == node.sort)):
            yield Atom(_is_majority(node, is_member | is_extra), 1.3, FORBIDDEN)
        for (_, is_defined, field), number in itertools.product(self._applications([node], "hole"), known):
            if field.free and field.sort == INT and self._type(field) == self._type(number):
                yield Atom(_is_majority(node, is_member | (is_defined & (number >= field))), FORBIDDEN, 0.4)


def lower_bounds(system: TransitionSystem, least: int) -> Iterator[Term]:
    """Yield the candidates that a number in the state is at least this one."""
    for symbol in system.symbols.values():
        place = symbol.parameters
        if symbol.role == "member":
            is_present, numbers = symbol(*place), place
        elif symbol.role == "hole":
            is_present, numbers = symbol.is_defined(*place), (symbol(*place),)
        else:
            continue
        for number in numbers:
            if number.sort == INT:
                yield terms.for_all(place, ~is_present | (number >= least))


def fixed_lengths(system: TransitionSystem) -> Iterator[Term]:
    """Yield the candidates that a tuple is always as long as a parameter says. No atom compares with a parameter."""
    parameters = [
        symbol() for symbol in system.symbols.values() if symbol.role == "rigid" and not symbol.sorts
    ]
    for symbol in system.symbols.values():
        if symbol.role == "length":
            for parameter in parameters:
                yield terms.for_all(symbol.parameters, equal(symbol(*symbol.parameters), parameter))
