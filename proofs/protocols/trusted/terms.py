"""First-order terms over integers and finite sorts of nodes, with cardinalities.

Terms are interned, so equal terms are identical. Every constructor returns a term equivalent to the one asked for.
The formulas of ``proofs.language`` cannot serve here, because they have neither arithmetic nor counting.
"""

from __future__ import annotations

import zlib
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from typing import Any
from weakref import WeakValueDictionary

BOOL, INT = "Bool", "Int"
_CACHED = 1 << 13
BINDERS = ("exists", "count")
NUMBERINGS = ("index:", "rank:", "place:")
"""Prefixes of the injective functions that number a family's nodes: as in their names, as sorted strings, and as
``world.nodes()`` lists them. The last two may be any permutations."""


class Term:
    """An operator applied to terms. The arguments of a binder are its variables, followed by its body."""

    __slots__ = ("__weakref__", "args", "counts", "digest", "free", "height", "name", "op", "sort", "symbols")

    def __init__(self, op: str, name: Any, sort: str, args: tuple[Term, ...]) -> None:
        self.op, self.sort, self.args = op, sort, args
        self.name = name
        """A constant's value, a variable's or symbol's name, a divisor, or a sum's constant and coefficients."""
        bound = args[:-1] if op in BINDERS else ()
        inner = dict.fromkeys(one for part in args for one in part.free if one not in bound)
        self.free: tuple[Term, ...] = (self,) if op == "var" else tuple(inner)
        self.symbols: frozenset[str] = frozenset([name] if op == "app" else ()).union(
            *(a.symbols for a in args)
        )
        self.height: int = max((part.height for part in args), default=0) + (op in BINDERS)
        """The depth to which binders are nested."""
        self.counts: bool = op == "count" or any(part.counts for part in args)
        self.digest: int = zlib.crc32(f"{op}{name}{[part.digest for part in args]}".encode())
        """Orders terms in the same way in every process."""

    def __repr__(self) -> str:
        head = f"{self.name}" if self.op in ("var", "app", "const") else f"{self.op}{self.name or ''}"
        return head + (f"({', '.join(map(repr, self.args))})" if self.args else "")


_interned: WeakValueDictionary[tuple[Any, ...], Term] = WeakValueDictionary()


def _make(op: str, name: Any, sort: str, *args: Term) -> Term:
    found = _interned.get((op, name, sort, args))
    if found is None:
        found = _interned[op, name, sort, args] = Term(op, name, sort, args)
    return found


TRUE, FALSE = _make("const", True, BOOL), _make("const", False, BOOL)


def truth(value: bool) -> Term:
    """Return a Boolean constant."""
    return TRUE if value else FALSE


@lru_cache(_CACHED)
def integer(value: int) -> Term:
    """Return an integer constant."""
    return _make("const", int(value), INT)


ZERO, ONE = integer(0), integer(1)


def variable(name: str, sort: str) -> Term:
    """Return a variable."""
    return _make("var", name, sort)


def apply(symbol: str, sort: str, *arguments: Term) -> Term:
    """Return the application of a function, or of a relation if the sort is ``BOOL``."""
    return _make("app", symbol, sort, *arguments)


@lru_cache(_CACHED)
def negate(term: Term) -> Term:
    """Return the negation."""
    if term.op == "const":
        return truth(not term.name)
    return term.args[0] if term.op == "not" else _make("not", None, BOOL, term)


def operands(term: Term, op: str) -> tuple[Term, ...]:
    """Return the conjuncts (``op`` is "and") or the disjuncts ("or") of a formula."""
    return term.args if term.op == op else () if term is truth(op == "and") else (term,)


def _junction(op: str, parts: Iterable[Term]) -> Term:
    flat = dict.fromkeys(one for part in parts for one in operands(part, op))
    absorbing = truth(op == "or")
    if absorbing in flat or any(one.op == "not" and one.args[0] in flat for one in flat):
        return absorbing
    negated = (one.args[0] for one in flat if one.op == "not" and one.args[0].op == op)
    if any(all(part in flat for part in one.args) for one in negated):
        return absorbing
    if op == "and":
        fixed = [one.args[0] for one in flat if one.op == "eq" and one.args[1].op == "const"]
        if len(set(fixed)) < len(fixed):
            return FALSE
    return _make(op, None, BOOL, *flat) if len(flat) > 1 else next(iter(flat), negate(absorbing))


def conj(*parts: Term) -> Term:
    """Return the conjunction."""
    return _junction("and", parts)


def disj(*parts: Term) -> Term:
    """Return the disjunction."""
    return _junction("or", parts)


def implies(premise: Term, conclusion: Term) -> Term:
    """Return the implication."""
    return negate(conj(premise, negate(conclusion)))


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


@lru_cache(_CACHED)
def combine(*weighted: tuple[int, Term]) -> Term:
    """Return a linear combination of integer terms."""
    constant, factors = 0, dict[Term, int]()
    for weight, term in weighted:
        own, parts = linear(term)
        constant += weight * own
        for part, factor in parts.items():
            factors[part] = factors.get(part, 0) + weight * factor
    kept = sorted((part for part in factors if factors[part]), key=lambda part: part.digest)
    if not kept:
        return integer(constant)
    name = (constant, *(factors[part] for part in kept))
    return kept[0] if name == (0, 1) else _make("sum", name, INT, *kept)


def add(*terms: Term) -> Term:
    """Return the sum."""
    return combine(*((1, term) for term in terms))


def subtract(left: Term, right: Term) -> Term:
    """Return the difference."""
    return combine((1, left), (-1, right))


def divide(term: Term, divisor: int) -> Term:
    """Return the quotient by a positive number, rounded down."""
    return integer(term.name // divisor) if term.op == "const" else _make("div", divisor, INT, term)


def _sides(difference: Term) -> tuple[Term, Term]:
    """Return two sums with positive coefficients that have this difference."""
    left = combine(*((factor, part) for part, factor in linear(difference)[1].items() if factor > 0))
    return left, subtract(left, difference)


@lru_cache(_CACHED)
def equal(left: Term, right: Term) -> Term:
    """Return the equality of two terms of one sort."""
    assert left.sort == right.sort
    if left is right:
        return TRUE
    if left.sort == BOOL:
        return disj(conj(left, right), conj(negate(left), negate(right)))
    if left.sort != INT:
        return _make("eq", None, BOOL, *sorted((left, right), key=lambda side: side.digest))
    difference = subtract(left, right)
    if difference.op == "const":
        return truth(difference.name == 0)
    is_positive = next(iter(linear(difference)[1].values())) > 0
    left, right = _sides(difference if is_positive else subtract(right, left))
    if left.op == right.op == "app" and left.name == right.name and left.name.startswith(NUMBERINGS):
        return equal(left.args[0], right.args[0])
    return _make("eq", None, BOOL, left, right)


@lru_cache(_CACHED)
def less(left: Term, right: Term) -> Term:
    """Return ``left < right``."""
    difference = subtract(left, right)
    return (
        truth(difference.name < 0)
        if difference.op == "const"
        else _make("lt", None, BOOL, *_sides(difference))
    )


def at_most(left: Term, right: Term) -> Term:
    """Return ``left <= right``."""
    return negate(less(right, left))


def within(low: Term, term: Term, high: Term) -> Term:
    """Return ``low <= term < high``."""
    return conj(at_most(low, term), less(term, high))


def solve(variables: Sequence[Term], body: Term) -> tuple[tuple[Term, ...], Term, dict[Term, Term]]:
    """Eliminate the variables that the body equates with a term. This keeps the number of solutions.

    Returns the other variables, the new body, and the value of each eliminated variable.
    """
    for part in operands(body, "and"):
        for one in variables if part.op == "eq" else ():
            left, right = part.args
            value = right if left is one else left if right is one else one
            if one.sort == INT == left.sort:
                factor = linear(subtract(left, right))[1].get(one, 0)
                value = combine((1, one), (-factor, left), (factor, right))
            if one not in value.free:
                others = [other for other in variables if other is not one]
                rest, body, values = solve(others, substitute(body, {one: value}))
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
    if not used:
        return body
    if body.op == "or":
        return disj(*(exists(used, part) for part in body.args))
    rest, solved, values = solve(used, body)
    if values:
        return exists(rest, solved)
    inside = [part for part in operands(body, "and") if any(one in part.free for one in used)]
    outside = [part for part in operands(body, "and") if part not in inside]
    if outside:
        return conj(*outside, exists(used, conj(*inside)))
    for one in used:  # z3 finds the witness of r(x), but seldom that of r(x + 1)
        places = [a for part in inside if part.op == "app" for a in part.args if one in a.free]
        if places and places[0].op == "sum" and one not in (offset := subtract(places[0], one)).free:
            body = substitute(body, {one: subtract(one, offset)})
            break
    return _bind("exists", BOOL, used, body)


def for_all(variables: Iterable[Term], body: Term) -> Term:
    """Return the universal quantification."""
    return negate(exists(variables, negate(body)))


@lru_cache(_CACHED)
def size(sort: str) -> Term:
    """Return the number of nodes of a sort."""
    return _bind("count", INT, [variable("node", sort)], TRUE)


def count(node: Term, body: Term) -> Term:
    """Return the number of nodes for which the body holds."""
    assert node.sort not in (INT, BOOL)
    if node not in body.free:
        return ite(body, size(node.sort), ZERO)
    rest, solved, _ = solve([node], body)
    if not rest:
        return ite(solved, ONE, ZERO)
    if body.op == "not" and not solve([node], body.args[0])[0]:
        return subtract(size(node.sort), count(node, body.args[0]))
    return _bind("count", INT, [node], body)


def rebuild(term: Term, args: Sequence[Term]) -> Term:
    """Return a term's operator applied to other arguments."""
    match term.op:
        case "and" | "or":
            return _junction(term.op, args)
        case "not":
            return negate(*args)
        case "eq":
            return equal(*args)
        case "lt":
            return less(*args)
        case "ite":
            return ite(*args)
        case "sum":
            return combine(*zip(term.name, (ONE, *args), strict=True))
        case "div":
            return divide(args[0], term.name)
        case "exists":
            return exists(args[:-1], args[-1])
        case "count":
            return count(*args)
    return _make(term.op, term.name, term.sort, *args)


Definitions = Mapping[str, tuple[Sequence[Term], Term]]
"""For each symbol, its parameters and its body."""


def substitute(term: Term, values: Mapping[Term, Term], definitions: Definitions | None = None) -> Term:
    """Replace free variables by terms, and symbols by their definitions, all at once and without capture."""
    used = {one: values[one] for one in term.free if values.get(one, one) is not one}
    if not used and (not definitions or term.symbols.isdisjoint(definitions)):
        return term
    if term.op == "var":
        return used[term]
    if term.op in BINDERS:
        taken = {one for value in (term, *used.values()) for one in value.free}
        for parameters, body in (definitions or {}).values():
            taken |= set(body.free) - set(parameters)
        for one in term.args[:-1]:
            renamed = one
            while renamed in taken or (renamed is not one and renamed in term.args):
                renamed = variable(f"{renamed.name}'", one.sort)
            taken.add(renamed)
            used[one] = renamed
    args = [substitute(part, used, definitions) for part in term.args]
    if definitions and term.op == "app" and term.name in definitions:
        parameters, body = definitions[term.name]
        return substitute(body, dict(zip(parameters, args, strict=True)))
    return rebuild(term, args)


def subterms(term: Term) -> Iterator[Term]:
    """Yield each subterm once, in a fixed order."""
    seen, stack = {term}, [term]
    while stack:
        yield (one := stack.pop())
        stack += [part for part in dict.fromkeys(reversed(one.args)) if part not in seen]
        seen.update(one.args)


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
    return disj(*(conj(disj(*firsts), rest) for rest, firsts in heads.items()))
