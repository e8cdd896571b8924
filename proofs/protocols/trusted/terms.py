"""First-order terms over integers and finite sorts of nodes, with cardinalities.

Terms are interned, so equal terms are identical, and ``is`` compares them. Every constructor may simplify, but returns
a term that is equivalent to the one asked for. Sorts of nodes are finite and not empty.

Formulas have Kleene's three values. ``maybe`` stands for a condition that is not modelled, and may differ at each use,
so no simplification assumes that two occurrences agree. ``upper`` removes it.
"""

import itertools
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any, NamedTuple, NoReturn
from weakref import WeakValueDictionary

BOOL, INT = "Bool", "Int"
BINDERS = ("exists", "count")
CONNECTIVES = ("and", "or", "not")
MAX_WITNESSES = 3
"""A count is compared with a constant up to this one by naming that many members."""
_cached = lru_cache(1 << 14, typed=True)
_interned: WeakValueDictionary[tuple[Any, ...], Term] = WeakValueDictionary()


class Term:
    """An operator applied to terms. Python's operators build terms, except ``==``, which compares the syntax.

    ======================================  ==================================  ===========================
    ``op``                                  ``name``                            ``args``
    ======================================  ==================================  ===========================
    "const"                                 the value
    "var"                                   the variable's name
    "maybe"                                 what is not modelled
    "app"                                   the symbol                          its arguments
    "sum"                                   a constant, then the coefficients   the summands
    "div"                                   a positive divisor                  the dividend
    "exists", "count"                                                           the variables, then the body
    "and", "or", "not", "ite", "eq", "lt"                                       the operands
    ======================================  ==================================  ===========================
    """

    def __init__(self, op: str, name: Any, sort: str, args: tuple[Term, ...]) -> None:
        self.op, self.name, self.sort, self.args = op, name, sort, args
        bound = args[:-1] if op in BINDERS else ()
        free = dict.fromkeys(inner for part in args for inner in part.free if inner not in bound)
        self.free: tuple[Term, ...] = (self,) if op == "var" else tuple(free)
        """The free variables, in the order of their first occurrence."""
        own_symbols = frozenset([name]) if op == "app" else frozenset()
        self.symbols: frozenset[str] = own_symbols.union(*(part.symbols for part in args))
        self.height: int = max((part.height for part in args), default=0) + int(op in BINDERS)
        """The nesting depth of binders."""
        self.doubt: str = name if op == "maybe" else next((part.doubt for part in args if part.doubt), "")
        """The reason of the first ``maybe`` in the term; empty if the term is exact."""
        self.digest: int = zlib.crc32(f"{op}{name}{[part.digest for part in args]}".encode())
        """A hash that is the same in every process, by which operands are sorted."""
        if self.doubt and sort != BOOL:
            raise ValueError("only a formula can depend on maybe")

    def __bool__(self) -> NoReturn:
        raise TypeError("a term has no truth value")

    def __invert__(self) -> Term:
        match self.op:
            case "maybe":
                return self
            case "const":
                return constant(not self.name)
            case "not":
                return self.args[0]
        return _make("not", None, BOOL, self)

    def __and__(self, other: Term) -> Term:
        return conj(self, other)

    def __or__(self, other: Term) -> Term:
        return disj(self, other)

    def __add__(self, other: Term | int) -> Term:
        return combine((1, self), (1, constant(other)))

    def __sub__(self, other: Term | int) -> Term:
        return combine((1, self), (-1, constant(other)))

    def __rmul__(self, factor: int) -> Term:
        return combine((factor, self))

    def __floordiv__(self, divisor: int) -> Term:
        # The divisor is positive, and then SMT-LIB's "div" rounds down like Python.
        if self.op == "const":
            return constant(self.name // divisor)
        return _make("div", divisor, INT, self)

    def __lt__(self, other: Term | int) -> Term:
        return _is_negative(self - other)

    def __ge__(self, other: Term | int) -> Term:
        return ~(self < other)


def _make(op: str, name: Any, sort: str, *args: Term) -> Term:
    key = (op, name, sort, args)
    term = _interned.get(key)
    if term is None:
        term = _interned[key] = Term(op, name, sort, args)
    return term


# Atomic terms.


@_cached
def constant(value: Term | int) -> Term:
    """Return a truth value or an integer as a term, and a term as it is."""
    if isinstance(value, Term):
        return value
    return _make("const", value, BOOL if type(value) is bool else INT)


TRUE, FALSE, ZERO, ONE = constant(True), constant(False), constant(0), constant(1)


def variable(name: str, sort: str) -> Term:
    """Return a variable."""
    return _make("var", name, sort)


def apply(symbol: str, sort: str, *arguments: Term) -> Term:
    """Return the application of a function, or of a relation if the sort is ``BOOL``."""
    return _make("app", symbol, sort, *arguments)


def maybe(why: str) -> Term:
    """Return a condition that may be true or false, independently at each use."""
    return _make("maybe", why or "an unknown value", BOOL)


def size(sort: str) -> Term:
    """Return the number of nodes of a sort."""
    return apply(f"size:{sort}", INT)


# Connectives.


def operands(term: Term, op: str) -> tuple[Term, ...]:
    """Return the conjuncts (``op`` is "and") or the disjuncts ("or") of a formula."""
    if term.op == op:
        return term.args
    neutral = TRUE if op == "and" else FALSE
    return () if term is neutral else (term,)


def conj(*parts: Term) -> Term:
    """Return the conjunction."""
    return _junction("and", parts)


def disj(*parts: Term) -> Term:
    """Return the disjunction."""
    return _junction("or", parts)


def _junction(op: str, parts: Iterable[Term]) -> Term:
    flat = dict.fromkeys(operand for part in parts for operand in operands(part, op))
    absorbing = FALSE if op == "and" else TRUE
    if absorbing in flat:
        return absorbing
    equated = set()  # the terms that a conjunct equates with a constant
    for part in flat:
        # "p and not p" is false and "p or not p" is true, unless p has a maybe.
        if part.op == "not" and not part.doubt and all(inner in flat for inner in operands(part.args[0], op)):
            return absorbing
        # "x == 1 and x == 2" is false. The conjuncts differ, so the constants do.
        if op == "and" and part.op == "eq" and part.args[1].op == "const":
            if part.args[0] in equated:
                return absorbing
            equated.add(part.args[0])
    if len(flat) > 1:
        return _make(op, None, BOOL, *flat)
    return next(iter(flat), ~absorbing)


def factored(cases: Iterable[Term]) -> Term:
    """Return the disjunction of path conditions, with common prefixes and common remainders factored out."""
    remainders: dict[Term, list[Term]] = {}
    for case in cases:
        if case is TRUE:
            return TRUE
        first, *rest = operands(case, "and")
        remainders.setdefault(first, []).append(conj(*rest))
    prefixes: dict[Term, list[Term]] = {}
    for first, own in remainders.items():
        prefixes.setdefault(factored(own), []).append(first)
    return disj(*(disj(*firsts) & remainder for remainder, firsts in prefixes.items()))


def ite(condition: Term, then: Term, otherwise: Term) -> Term:
    """Return ``then if condition else otherwise``."""
    if condition is TRUE or then is otherwise:
        return then
    if condition is FALSE:
        return otherwise
    return _make("ite", None, then.sort, condition, then, otherwise)


# Arithmetic and comparisons.


def linear(term: Term) -> tuple[int, dict[Term, int]]:
    """Return an integer term as a constant and the coefficients of its other summands."""
    if term.op == "const":
        return term.name, {}
    if term.op == "sum":
        return term.name[0], dict(zip(term.args, term.name[1:], strict=True))
    return 0, {term: 1}


@_cached
def combine(*weighted: tuple[int, Term]) -> Term:
    """Return a linear combination of integer terms."""
    total = 0
    factors: dict[Term, int] = {}
    for weight, term in weighted:
        offset, own = linear(term)
        total += weight * offset
        for summand, factor in own.items():
            factors[summand] = factors.get(summand, 0) + weight * factor
    summands = sorted((summand for summand in factors if factors[summand]), key=_digest)
    if not summands:
        return constant(total)
    coefficients = (total, *(factors[summand] for summand in summands))
    if coefficients == (0, 1):
        return summands[0]
    return _make("sum", coefficients, INT, *summands)


def _digest(term: Term) -> int:
    return term.digest


def _compared(op: str, difference: Term) -> Term:
    """Return ``difference == 0`` or ``difference < 0``, with the positive summands on the left."""
    left = combine(*((factor, summand) for summand, factor in linear(difference)[1].items() if factor > 0))
    right = left - difference
    if op == "eq" and left.op == "app" and left.name == right.name and left.name.startswith("index:"):
        return equal(left.args[0], right.args[0])  # different nodes have different indexes
    return _make(op, None, BOOL, left, right)


def _counted(term: Term) -> tuple[Term, ...]:
    """Return the variables and the body whose solutions a term counts, or nothing."""
    if term.op == "count":
        return term.args
    if term.op == "ite" and term.args[1:] == (ONE, ZERO):
        return term.args[:1]
    return ()


@_cached
def _is_negative(difference: Term) -> Term:
    offset, factors = linear(difference)
    if not factors:
        return constant(offset < 0)
    sets = [_counted(summand) for summand in factors]
    signs = set(factors.values())
    if all(sets) and signs == {1} and abs(offset) <= MAX_WITNESSES:  # counts < -offset
        return ~at_least(sets, -offset)
    if all(sets) and signs == {-1} and abs(offset) < MAX_WITNESSES:  # counts > offset
        return at_least(sets, offset + 1)
    return _compared("lt", difference)


def at_least(sets: Sequence[tuple[Term, ...]], number: int) -> Term:
    """Return the condition that some sets together have at least this many members.

    Each set is given as a binder's arguments. There is a case for each way to take the members from the sets.
    """
    cases = []
    for chosen in itertools.combinations_with_replacement(range(len(sets)), max(number, 0)):
        conditions = []
        members: list[tuple[int, list[Term]]] = []
        for turn, which in enumerate(chosen):
            *variables, body = sets[which]
            member = [variable(f"{old.name}#{body.digest}.{turn}", old.sort) for old in variables]
            conditions.append(substitute(body, dict(zip(variables, member, strict=True))))
            earlier = [other for source, other in members if source == which]
            conditions += [~all_equal(member, other) for other in earlier]
            members.append((which, member))
        cases.append(exists([name for _, member in members for name in member], conj(*conditions)))
    return disj(*cases)


@_cached
def equal(left: Term, right: Term) -> Term:
    """Return the equality of two terms of one sort."""
    if left.sort != right.sort:
        raise TypeError("terms of different sorts")
    if left.sort == BOOL:
        return (left & right) | (~left & ~right)
    if left.sort != INT:
        return TRUE if left is right else _make("eq", None, BOOL, *sorted((left, right), key=_digest))
    factors = linear(left - right)[1]
    if all(_counted(summand) for summand in factors):  # two inequalities, which may need no counting
        return (left >= right) & (right >= left)
    first_factor = next(iter(factors.values()))
    return _compared("eq", left - right if first_factor > 0 else right - left)


def all_equal(left: Iterable[Term], right: Iterable[Term]) -> Term:
    """Return the condition that two sequences of terms agree, as far as the shorter one goes."""
    return conj(*map(equal, left, right, strict=False))


def within(term: Term, limit: Term) -> Term:
    """Return ``0 <= term < limit``."""
    return (term >= 0) & (term < limit)


# Binders.


class Solution(NamedTuple):
    """A formula from which some variables are eliminated."""

    variables: tuple[Term, ...]
    """The remaining variables."""
    body: Term
    values: dict[Term, Term]
    """The eliminated variables, in terms of the others."""


def solve(variables: Sequence[Term], body: Term) -> Solution:
    """Eliminate the variables that a conjunct equates with a term. The number of solutions stays the same."""
    equations = [part for part in operands(body, "and") if part.op == "eq"]
    for equation, unknown in itertools.product(equations, variables):
        value = _solved_for(unknown, *equation.args)
        if unknown not in value.free:
            others = [other for other in variables if other is not unknown]
            rest = solve(others, substitute(body, {unknown: value}))
            return Solution(
                rest.variables, rest.body, {unknown: substitute(value, rest.values), **rest.values}
            )
    return Solution(tuple(variables), body, {})


def _solved_for(unknown: Term, left: Term, right: Term) -> Term:
    """Return a term that equals a variable where an equation holds. It may still contain the variable."""
    if unknown.sort == INT == left.sort:
        difference = left - right  # it is zero, and cancels the variable if that has the coefficient 1 or -1
        return unknown - linear(difference)[1].get(unknown, 0) * difference
    if left is unknown:
        return right
    return left if right is unknown else unknown


def _bind(op: str, sort: str, variables: Sequence[Term], body: Term) -> Term:
    """Return a binder with canonical names for its variables, so that equal formulas become identical."""
    names = [variable(f"_{body.height}.{number}", old.sort) for number, old in enumerate(variables)]
    if any(name in body.free and name not in variables for name in names):  # it would be captured
        return _make(op, None, sort, *variables, body)
    return _make(op, None, sort, *names, substitute(body, dict(zip(variables, names, strict=True))))


def exists(variables: Iterable[Term], body: Term) -> Term:
    """Return the existential quantification, with as small a scope as possible."""
    used = [name for name in dict.fromkeys(variables) if name in body.free]
    if not used:  # no sort is empty
        return body
    if body.op == "or":
        return disj(*(exists(used, part) for part in body.args))
    rest, body, values = solve(used, body)
    inside, outside = [], []
    for part in operands(body, "and"):
        if any(name in part.free for name in rest):
            inside.append(part)
        else:
            outside.append(part)
    if values or outside:
        return conj(*outside, exists(rest, conj(*inside)))
    return _bind("exists", BOOL, used, body)


def for_all(variables: Iterable[Term], body: Term) -> Term:
    """Return the universal quantification."""
    return ~exists(variables, ~body)


def count(variables: Sequence[Term], body: Term) -> Term:
    """Return the number of solutions. It must be finite, so an integer variable must be confined by the body."""
    rest, body, _ = solve(variables, body)
    if not rest or body is FALSE:
        return ite(body, ONE, ZERO)
    if len(rest) == 1:
        total = size(rest[0].sort)
        if rest[0] not in body.free:
            return ite(body, total, ZERO)
        if body.op == "not" and not solve(rest, ~body).variables:  # all nodes but one
            return total - count(rest, ~body)
    return _bind("count", INT, rest, body)


# Traversals.

Definitions = Mapping[str, tuple[Sequence[Term], Term]]
"""For each symbol, its parameters and its body."""
_BUILDERS: dict[str, Callable[..., Term]] = {
    "and": conj,
    "or": disj,
    "not": Term.__invert__,
    "eq": equal,
    "lt": Term.__lt__,
    "ite": ite,
}


def rebuild(op: str, name: Any, sort: str, args: Sequence[Term]) -> Term:
    """Return an operator applied to arguments, simplified."""
    match op:
        case "exists":
            return exists(args[:-1], args[-1])
        case "count":
            return count(args[:-1], args[-1])
        case "sum":
            return combine(*zip(name, (ONE, *args), strict=True))
        case "div":
            return args[0] // int(name)
    return _BUILDERS[op](*args) if op in _BUILDERS else _make(op, name, sort, *args)


def substitute(term: Term, values: Mapping[Term, Term], definitions: Definitions | None = None) -> Term:
    """Replace free variables by terms, and symbols by their definitions, all at once and without capture."""
    definitions = definitions or {}
    used = {name: values[name] for name in term.free if values.get(name, name) is not name}
    if term.op == "var":
        return used.get(term, term)
    if not used and term.symbols.isdisjoint(definitions):
        return term
    if term.op in BINDERS:
        used |= _renamed_apart(term, used, definitions)
    args = [substitute(part, used, definitions) for part in term.args]
    if term.op == "app" and term.name in definitions:
        parameters, body = definitions[term.name]
        return substitute(body, dict(zip(parameters, args, strict=True)))
    return rebuild(term.op, term.name, term.sort, args)


def _renamed_apart(binder: Term, values: Mapping[Term, Term], definitions: Definitions) -> dict[Term, Term]:
    """Return a name for each variable of a binder, which differs from all that a substitution brings in."""
    taken = {name for term in (binder, *values.values()) for name in term.free}
    for parameters, body in definitions.values():
        taken.update(name for name in body.free if name not in parameters)
    names = {}
    for old in binder.args[:-1]:
        new = old
        while new in taken or (new is not old and new in binder.args):
            new = variable(f"{new.name}'", old.sort)
        names[old] = new
        taken.add(new)
    return names


def rewrite(formula: Term, change: Callable[[Term, bool], Term], is_positive: bool = True) -> Term:
    """Change the operands of a formula's connectives. The function gets each with its polarity."""
    if formula.op not in CONNECTIVES:
        return change(formula, is_positive)
    if formula.op == "not":
        is_positive = not is_positive
    return _BUILDERS[formula.op](*(rewrite(part, change, is_positive) for part in formula.args))


def upper(formula: Term, is_positive: bool = True) -> Term:
    """Return the condition that a formula may be true: each ``maybe`` gets the value that makes it truer."""
    if not formula.doubt:
        return formula
    if formula.op == "maybe":
        return constant(is_positive)
    if formula.op == "exists":
        return exists(formula.args[:-1], upper(formula.args[-1], is_positive))
    return rewrite(formula, upper, is_positive)


def subterms(*roots: Term) -> Iterator[Term]:
    """Yield each subterm once, in a fixed order."""
    seen, stack = set(roots), list(dict.fromkeys(reversed(roots)))
    while stack:
        term = stack.pop()
        yield term
        stack += [part for part in dict.fromkeys(reversed(term.args)) if part not in seen]
        seen.update(term.args)


def thresholds(*formulas: Term) -> list[int]:
    """Return the numbers, in ascending order, at or next to which a comparison in some formulas may change."""
    found = set()
    for term in subterms(*formulas):
        if term.op == "div":
            found.add(term.name)
        elif term.op in ("eq", "lt") and term.args[0].sort == INT:
            offset, factors = linear(term.args[0] - term.args[1])
            found.update(-offset // factor for factor in factors.values())
    return sorted({number + step for number in found for step in (-1, 0, 1)})
