"""First-order terms over integers and finite sorts of nodes, with cardinalities.

Terms are interned, so equal terms are identical. Every constructor returns a term equivalent to the one asked for.
Formulas have Kleene's three values: ``maybe`` stands for a condition that is not modelled, and ``upper`` removes it.
"""

from __future__ import annotations

import itertools
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any, NoReturn
from weakref import WeakValueDictionary

BOOL, INT = "Bool", "Int"
BINDERS = ("exists", "count")
CONNECTIVES = ("and", "or", "not")
MAX_WITNESSES = 3
"""A count is compared with a constant up to this one by naming that many members."""
_cached = lru_cache(1 << 14, typed=True)
_interned: WeakValueDictionary[tuple[Any, ...], Term] = WeakValueDictionary()


class Term:
    """An operator applied to terms. A binder has its variables and then its body. ``==`` compares the syntax."""

    def __init__(self, op: str, name: Any, sort: str, args: tuple[Term, ...]) -> None:
        self.op, self.sort, self.args = op, sort, args
        self.name = name  # or a constant's value, a divisor, or a sum's constant and coefficients
        bound = args[:-1] if op in BINDERS else ()
        inner = dict.fromkeys(one for part in args for one in part.free if one not in bound)
        self.free: tuple[Term, ...] = (self,) if op == "var" else tuple(inner)
        self.symbols: frozenset[str] = frozenset([name] * (op == "app")).union(*(a.symbols for a in args))
        self.height: int = max((part.height for part in args), default=0) + (op in BINDERS)  # of binders
        self.doubt: str = name if op == "maybe" else next((part.doubt for part in args if part.doubt), "")
        self.digest: int = zlib.crc32(f"{op}{name}{[part.digest for part in args]}".encode())  # for sorting
        if self.doubt and sort != BOOL:
            raise ValueError("only a formula can depend on maybe")

    def __bool__(self) -> NoReturn:
        raise TypeError("a term has no truth value")

    def __invert__(self) -> Term:
        if self.op in ("const", "maybe"):
            return self if self.doubt else constant(not self.name)
        return self.args[0] if self.op == "not" else _make("not", None, BOOL, self)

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
        return constant(self.name // divisor) if self.op == "const" else _make("div", divisor, INT, self)

    def __lt__(self, other: Term | int) -> Term:
        return _is_negative(self - other)

    def __ge__(self, other: Term | int) -> Term:
        return ~(self < other)


def _make(op: str, name: Any, sort: str, *args: Term) -> Term:
    if (found := _interned.get((op, name, sort, args))) is None:
        found = _interned[op, name, sort, args] = Term(op, name, sort, args)
    return found


@_cached
def constant(value: Term | int) -> Term:
    """Return a truth value or an integer as a term."""
    return value if isinstance(value, Term) else _make("const", value, BOOL if type(value) is bool else INT)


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


def operands(term: Term, op: str) -> tuple[Term, ...]:
    """Return the conjuncts (``op`` is "and") or the disjuncts ("or") of a formula."""
    return term.args if term.op == op else () if term is (TRUE if op == "and" else FALSE) else (term,)


def _junction(op: str, parts: Iterable[Term]) -> Term:
    flat = dict.fromkeys(one for part in parts for one in operands(part, op))
    absorbing = FALSE if op == "and" else TRUE
    negated = (operands(one.args[0], op) for one in flat if one.op == "not" and not one.doubt)
    fixed = [one.args[0] for one in flat if op == "and" and one.op == "eq" and one.args[1].op == "const"]
    if absorbing in flat or len(set(fixed)) < len(fixed) or any(flat.keys() >= {*one} for one in negated):
        return absorbing
    return _make(op, None, BOOL, *flat) if len(flat) > 1 else next(iter(flat), ~absorbing)


def conj(*parts: Term) -> Term:
    """Return the conjunction."""
    return _junction("and", parts)


def disj(*parts: Term) -> Term:
    """Return the disjunction."""
    return _junction("or", parts)


def factored(cases: Iterable[Term]) -> Term:
    """Return the disjunction of path conditions, with common prefixes and common remainders factored out."""
    tails: dict[Term, list[Term]] = {}
    for case in cases:
        if case is TRUE:
            return TRUE
        first, *rest = operands(case, "and")
        tails.setdefault(first, []).append(conj(*rest))
    heads: dict[Term, list[Term]] = {}
    for first, rests in tails.items():
        heads.setdefault(factored(rests), []).append(first)
    return disj(*(disj(*firsts) & rest for rest, firsts in heads.items()))


def ite(condition: Term, then: Term, otherwise: Term) -> Term:
    """Return ``then if condition else otherwise``."""
    if condition is TRUE or then is otherwise:
        return then
    return otherwise if condition is FALSE else _make("ite", None, then.sort, condition, then, otherwise)


def linear(term: Term) -> tuple[int, dict[Term, int]]:
    """Return an integer term as a constant and the coefficients of its other summands."""
    if term.op == "sum":
        return term.name[0], dict(zip(term.args, term.name[1:], strict=True))
    return (term.name, {}) if term.op == "const" else (0, {term: 1})


@_cached
def combine(*weighted: tuple[int, Term]) -> Term:
    """Return a linear combination of integer terms."""
    total, factors = sum(weight * linear(term)[0] for weight, term in weighted), dict[Term, int]()
    for weight, term in weighted:
        factors |= {part: factors.get(part, 0) + weight * k for part, k in linear(term)[1].items()}
    kept = sorted((part for part in factors if factors[part]), key=lambda part: part.digest)
    name = (total, *(factors[part] for part in kept))
    return constant(total) if not kept else kept[0] if name == (0, 1) else _make("sum", name, INT, *kept)


def _compared(op: str, difference: Term) -> Term:
    left = combine(*((factor, part) for part, factor in linear(difference)[1].items() if factor > 0))
    right = left - difference
    if op == "eq" and left.op == "app" and left.name == right.name and left.name.startswith("index:"):
        return equal(left.args[0], right.args[0])
    return _make(op, None, BOOL, left, right)


def _counted(term: Term) -> tuple[Term, ...]:
    """Return the variables and the body whose solutions a term counts, or nothing."""
    is_indicator = term.op == "ite" and term.args[1:] == (ONE, ZERO)
    return term.args if term.op == "count" else term.args[:1] if is_indicator else ()


@_cached
def _is_negative(difference: Term) -> Term:
    offset, factors = linear(difference)
    if not factors:
        return constant(offset < 0)
    sets, signs = [_counted(part) for part in factors], set(factors.values())
    if all(sets) and signs in ({1}, {-1}) and abs(offset) + (-1 in signs) <= MAX_WITNESSES:
        return ~at_least(sets, -offset) if 1 in signs else at_least(sets, offset + 1)
    return _compared("lt", difference)


def at_least(sets: Sequence[tuple[Term, ...]], number: int) -> Term:
    """Return the condition that some binders' arguments together have at least this many solutions."""
    cases = []
    for chosen in itertools.combinations_with_replacement(range(len(sets)), max(number, 0)):
        parts, copies = [], list[tuple[int, list[Term]]]()
        for turn, k in enumerate(chosen):
            *own, body = sets[k]
            copy = [variable(f"{one.name}#{body.digest}.{turn}", one.sort) for one in own]
            parts.append(substitute(body, dict(zip(own, copy, strict=True))))
            parts += [~conj(*map(equal, copy, other)) for j, other in copies if j == k]
            copies.append((k, copy))
        cases.append(exists([one for _, copy in copies for one in copy], conj(*parts)))
    return disj(*cases)


@_cached
def equal(left: Term, right: Term) -> Term:
    """Return the equality of two terms of one sort."""
    if left.sort != right.sort:
        raise TypeError("terms of different sorts")
    if left.sort == BOOL:
        return (left & right) | (~left & ~right)
    if left.sort != INT:
        sides = sorted((left, right), key=lambda side: side.digest)
        return TRUE if left is right else _make("eq", None, BOOL, *sides)
    factors = linear(left - right)[1]
    if all(map(_counted, factors)):
        return (left >= right) & (right >= left)
    return _compared("eq", left - right if next(iter(factors.values())) > 0 else right - left)


def within(term: Term, limit: Term) -> Term:
    """Return ``0 <= term < limit``."""
    return (term >= 0) & (term < limit)


def solve(variables: Sequence[Term], body: Term) -> tuple[tuple[Term, ...], Term, dict[Term, Term]]:
    """Eliminate the variables that the body equates with a term. Return the others, the body, and those terms."""
    for part, one in itertools.product([one for one in operands(body, "and") if one.op == "eq"], variables):
        left, right = part.args
        value = right if left is one else left if right is one else one
        if one.sort == INT == left.sort:
            value = one - linear(left - right)[1].get(one, 0) * (left - right)
        if one not in value.free:
            rest, body, values = solve([v for v in variables if v is not one], substitute(body, {one: value}))
            return rest, body, {one: substitute(value, values), **values}
    return tuple(variables), body, {}


def _bind(op: str, sort: str, variables: Sequence[Term], body: Term) -> Term:
    names = [variable(f"_{body.height}.{k}", one.sort) for k, one in enumerate(variables)]
    if any(name in body.free and name not in variables for name in names):
        return _make(op, None, sort, *variables, body)
    return _make(op, None, sort, *names, substitute(body, dict(zip(variables, names, strict=True))))


def exists(variables: Iterable[Term], body: Term) -> Term:
    """Return the existential quantification. No sort is empty, so unused variables are dropped."""
    used = [one for one in dict.fromkeys(variables) if one in body.free]
    if not used or body.op == "or":
        return disj(*(exists(used, part) for part in body.args)) if used else body
    rest, body, values = solve(used, body)
    outside = [part for part in operands(body, "and") if not any(one in part.free for one in rest)]
    inside = conj(*(part for part in operands(body, "and") if part not in outside))
    return conj(*outside, exists(rest, inside)) if values or outside else _bind("exists", BOOL, used, body)


def for_all(variables: Iterable[Term], body: Term) -> Term:
    """Return the universal quantification."""
    return ~exists(variables, ~body)


def count(variables: Sequence[Term], body: Term) -> Term:
    """Return the number of solutions, which must be finite."""
    rest, body, _ = solve(variables, body)
    if not rest or body is FALSE:
        return ite(body, ONE, ZERO)
    if len(rest) == 1 and rest[0] not in body.free:
        return ite(body, size(rest[0].sort), ZERO)
    if len(rest) == 1 and body.op == "not" and not solve(rest, ~body)[0]:
        return size(rest[0].sort) - count(rest, ~body)
    return _bind("count", INT, rest, body)


def rebuild(op: str, name: Any, sort: str, args: Sequence[Term]) -> Term:
    """Return an operator applied to arguments."""
    if op in BINDERS:
        return (exists if op == "exists" else count)(args[:-1], args[-1])
    if op in ("sum", "div"):
        return combine(*zip(name, (ONE, *args), strict=True)) if op == "sum" else args[0] // name
    return _BUILDERS[op](*args) if op in _BUILDERS else _make(op, name, sort, *args)


_BUILDERS: dict[str, Callable[..., Term]] = {"and": conj, "or": disj, "eq": equal, "ite": ite}
_BUILDERS |= {"not": Term.__invert__, "lt": Term.__lt__}
Definitions = Mapping[str, tuple[Sequence[Term], Term]]
"""For each symbol, its parameters and its body."""


def substitute(term: Term, values: Mapping[Term, Term], definitions: Definitions | None = None) -> Term:
    """Replace free variables by terms, and symbols by their definitions, all at once and without capture."""
    used = {one: values[one] for one in term.free if values.get(one, one) is not one}
    if term.op == "var" or (not used and term.symbols.isdisjoint(definitions or ())):
        return used.get(term, term)
    if term.op in BINDERS:
        taken = {one for value in (term, *used.values()) for one in value.free}
        taken |= {one for own, body in (definitions or {}).values() for one in body.free if one not in own}
        for one in term.args[:-1]:
            used[one] = one
            while used[one] in taken or (used[one] is not one and used[one] in term.args):
                used[one] = variable(f"{used[one].name}'", one.sort)
            taken.add(used[one])
    args = [substitute(part, used, definitions) for part in term.args]
    if definitions and term.op == "app" and term.name in definitions:
        parameters, body = definitions[term.name]
        return substitute(body, dict(zip(parameters, args, strict=True)))
    return rebuild(term.op, term.name, term.sort, args)


def rewrite(formula: Term, change: Callable[[Term, bool], Term], is_positive: bool = True) -> Term:
    """Change the operands of a formula's connectives. The function gets each with its polarity."""
    if formula.op not in ("and", "or", "not"):
        return change(formula, is_positive)
    parts = [rewrite(one, change, is_positive != (formula.op == "not")) for one in formula.args]
    return _BUILDERS[formula.op](*parts)


def upper(formula: Term, is_positive: bool = True) -> Term:
    """Return the condition that a formula may be true."""
    if formula.op == "maybe" or not formula.doubt:
        return constant(is_positive) if formula.doubt else formula
    if formula.op == "exists":
        return exists(formula.args[:-1], upper(formula.args[-1], is_positive))
    return rewrite(formula, upper, is_positive)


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


def subterms(*roots: Term) -> Iterator[Term]:
    """Yield each subterm once, in a fixed order."""
    seen, stack = set(roots), list(dict.fromkeys(reversed(roots)))
    while stack:
        yield (one := stack.pop())
        stack += [part for part in dict.fromkeys(reversed(one.args)) if part not in seen]
        seen.update(one.args)
