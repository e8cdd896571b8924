"""The builtins, the methods of collections and a few functions of everyway, as Python for the interpreter to run.

The methods of ``kernel`` are the primitives that ``objects`` lists, and a string in a table names one of them.
An iterator arrives here as a list. Wherever the original raises, a function here raises too, or notes that it may.
These functions never run as plain Python. The tests of the interpreter compare each with the original, for operands of
all types.
"""

import dataclasses
import itertools
import math
import typing
from collections import Counter
from collections.abc import Callable, Hashable, Iterator, KeysView, Sized, ValuesView
from enum import EnumType
from typing import Any

from attrs import evolve, frozen, has

from everyway.invariants import PropertyKind, always, broken, every_step, never
from everyway.invariants.consistency import EverSeen
from everyway.invariants.machinery.needs import has_attribute, may_have_changed
from everyway.invariants.quantified import every, every_pair
from everyway.language import Map, Node, Step
from everyway.language.step import Send
from everyway.proofs.protocols.trusted.values import MAPS, SEQUENCES, SETS, Opaque
from everyway.support.naming import enumerated

kernel: Any = Opaque()


# Builtins and methods that are too long for the tables below. A docstring would be interpreted at each call.


def _extreme(beats: Any, values: Any, key: Any = None, default: Any = ValueError) -> Any:
    xs, measure = tuple(values[0] if len(values) == 1 else values), key or (lambda x: x)
    if default is ValueError:
        kernel.require(xs, "ValueError")
    elif len(values) > 1:
        kernel.refuse("a call with these arguments")
    elif not xs:
        return default
    if kernel.is_fixed(xs):
        best = xs[0]
        if key and len(xs) == 1:
            key(best)  # it may raise
        for x in xs[1:]:
            best = kernel.select(beats(measure(x), measure(best)), x, best)
        return best
    # Among equal keys Python takes the first, and the order is not known.
    winners = [x for x in xs if not any(beats(measure(y), measure(x)) for y in xs)]
    return kernel.the(winners, "the choice between equal keys") if key else kernel.the(set(winners))


def _sum(xs: Any, start: Any = 0) -> Any:
    if kernel.is_fixed(xs) and kernel.known_type(start) is not str:
        for x in xs:
            start = start + x
        return start
    if type(start) not in (int, bool):
        return kernel.unmodelled("a sum of such values")
    if all(type(x) in (int, bool) and 0 <= x <= 1 for x in xs):
        return start + len([0 for x in xs if x])
    return kernel.arbitrary_sum(xs)


def _at(xs: Any, index: Any) -> Any:
    kernel.check_integer(index)
    k = index + len(xs) if kernel.decides(index < 0) else index
    kernel.require(k >= 0, "IndexError")
    kernel.require(k < len(xs), "IndexError")
    return kernel.the([x for i, x in enumerate(xs) if i == k])


def _replaced(xs: Any, index: Any, x: Any) -> Any:
    kernel.require(index >= -len(xs), "IndexError")
    kernel.require(index < len(xs), "IndexError")
    return [*xs[:index], x, *xs[index:][1:]]


def _removed(xs: Any, x: Any) -> Any:
    kernel.require(x in xs, "KeyError")
    return xs - {x}


def _value_of(table: Any, key: Any) -> Any:
    kernel.require(key in table, "KeyError")
    return _get(table, key)


def _without(table: Any, key: Any) -> Any:
    kernel.require(key in table, "KeyError")
    return {other: value for other, value in table.items() if other != key}


def _slice(xs: Any, start: Any, stop: Any) -> Any:
    def clamped(k: Any) -> Any:
        kernel.check_integer(k)
        is_negative = kernel.decides(k < 0)
        return max(k + len(xs), 0) if is_negative else k if kernel.decides(k <= len(xs)) else len(xs)

    low, high = 0 if start is None else clamped(start), len(xs) if stop is None else clamped(stop)
    pairs = [(i - low, x) for i, x in enumerate(xs) if low <= i and (stop is None or i < high)]
    return type(xs)(kernel.ordered(pairs, max(high - low, 0)))


def _enumerate(xs: Any, start: Any = 0) -> Any:
    kernel.check_integer(start)
    return ((i + start, x) for i, x in kernel.enumerated(kernel.items(xs)))


def _zip(xs: Any, ys: Any, *, strict: bool = False) -> Any:
    # Lists with the same keys have the same order, even if their positions are not known.
    left, right = kernel.keyed(kernel.items(xs)), kernel.keyed(kernel.items(ys))
    if left is not None and right is not None and {k for k, _ in left} == {k for k, _ in right}:
        return ((x, y) for i, x in left for j, y in right if i == j)
    if strict:
        kernel.require(len(xs) == len(ys), "ValueError")
    pairs = [(i, (x, y)) for i, x in enumerate(xs) for j, y in enumerate(ys) if i == j]
    return iter(kernel.ordered(pairs, min(len(xs), len(ys))))


def _product(xs: Any, ys: Any, /) -> Any:
    seconds = kernel.items(ys)  # this may raise even if xs is empty
    return ((x, y) for x in xs for y in seconds)


def _permutations(xs: Any, r: Any) -> Any:
    if r not in (1, 2):
        kernel.refuse("selections of more than two members")
    if r == 1:
        return ((x,) for x in xs)
    return ((x, y) for x, rest in kernel.with_others(kernel.items(xs)) for y in rest)


def _combinations(xs: Any, r: Any) -> Any:
    # With unknown positions, each pair may or may not occur in either order.
    numbered = list(enumerate(xs if kernel.is_fixed(xs) else kernel.shuffled(list(xs))))
    return (tuple(x for _, x in own) for own in _permutations(numbered, r) if r == 1 or own[0][0] < own[1][0])


def _dict(entries: Any = (), /, **named: Any) -> Any:
    return kernel.merged(entries if kernel.kind(entries) in MAPS else {k: v for k, v in entries}, named)  # noqa: C416


def _map(entries: Any = (), *, default: Any = None) -> Any:
    pairs = kernel.shuffled(dict(entries).items())
    kernel.check_hashable((default, *pairs))
    return kernel.shuffled([pair for pair in pairs if pair[1] != default], Map, default)


def _merged(old: Any, new: Any) -> Any:
    if kernel.kind(new) not in MAPS:
        return kernel.unmodelled("merging with such a value", new)
    return Map(kernel.merged(old, _dict(new)), default=old.default)


def _counter(xs: Any = None) -> Any:
    if kernel.kind(xs := () if xs is None else xs) in MAPS:
        kernel.refuse("a Counter that is made from a map")
    return kernel.shuffled([(x, list(xs).count(x)) for x in set(xs)], Counter, 0)


def _get(table: Any, key: Any, default: Any = None) -> Any:
    found = [value for other, value in kernel.shuffled(table.items()) if other == key]
    return kernel.the(found) if found else default


def _get_by_hash(table: Any, key: Any, default: Any = None, /) -> Any:
    kernel.check_hashable(key)
    return _get(table, key, default)


def _selected(xs: Any, ys: Any, is_shared: bool) -> Any:
    return type(xs)(x for x in kernel.shuffled(xs) if (x in ys if is_shared else x not in ys))


def _print(*values: Any, **_options: Any) -> None:
    for value in values:
        str(value)


def _enumerated(words: Any, last: Any = "and") -> Any:
    if type(words) not in _LISTS:
        return kernel.unmodelled("a formatted value")
    last.join(words)
    return kernel.unknown("a formatted value", of_type=str)


def _text(text: Any) -> Any:
    kernel.require(
        kernel.known_type(text) is str or isinstance(text, str), "an error for a label that is no string"
    )
    return text


def _weighted(step: Any, weight: Any) -> Any:
    kernel.require(type(weight) in (int, float) and weight > 0, "an error for a weight that is not positive")
    return evolve(step, weight=kernel.unknown("a weight", of_type=Hashable))


def _send(to: Any, message: Any) -> Any:
    return Send((to,) if isinstance(to, str) else tuple(to), message, kernel.unknown("an order"))


# Stand-ins for classes of everyway.


@frozen
class Seen:
    """An ``EverSeen``."""

    of: Any
    values: Any = frozenset()

    def observe(self, event: Any) -> Seen:
        """Return the values seen after a step."""
        seen = frozenset(self.of(event))
        return self if kernel.is_fixed(seen) and not seen else evolve(self, values=self.values | seen)


@frozen
class Claim:
    """A safety promise."""

    name: Any
    kind: PropertyKind
    predicate: Any
    when: Any = None
    only_asserts: bool = False

    def is_broken(self, *arguments: Any) -> Any:
        """Return whether the promise is broken in a state or by a step."""
        if self.when is not None:
            is_due = self.when(*arguments)
            if type(is_due) not in (bool, str):  # that is an error
                return True
            if not is_due:
                return False
        answer = self.predicate(*arguments)
        if self.only_asserts and answer is None:
            answer = True
        # Only exactly True keeps a promise, or exactly False if it is a never. A reason or an error breaks it.
        return answer is not (self.kind is not PropertyKind.NEVER)


def _claim(kind: PropertyKind, predicate: Any = None, *, name: Any = "", when: Any = None) -> Any:
    if predicate is None:
        return lambda later: _claim(kind, later, name=name, when=when)
    return Claim(name or kernel.name_of(predicate), kind, predicate, when)


def quantified(relation: Any, kind: Any, count: int) -> Any:
    """Return the predicate of ``every`` or ``every_pair``."""
    return lambda world: all(relation(*nodes) is True for nodes in _permutations(world.nodes(kind), count))


def _every(kind: Any, count: int, name: Any) -> Any:
    return lambda relation: always(quantified(relation, kind, count), name=name or kernel.name_of(relation))


FUNCTIONS: dict[Any, Any] = {
    bool: "as_bool",
    type: "type_of",
    isinstance: "is_instance",
    hasattr: "has_attribute",
    has_attribute: "has_attribute",  # the two differ only if a property raises, and then the result is unknown
    len: "size",
    str: "string",
    range: "range",
    evolve: "evolved",
    dataclasses.replace: "evolved",
    broken: "broken",
    **{cls: lambda xs=(), *, cls=cls: kernel.collected(cls, xs) for cls in (tuple, list, set, frozenset)},
    **{how: lambda x, *, how=how: kernel.rounded(how, x) for how in (int, math.floor, math.ceil)},
    format: "formatted",
    repr: "represented",
    enumerated: _enumerated,
    round: lambda *_: kernel.unmodelled("round()"),
    print: _print,
    typing.cast: lambda _, value: value,
    getattr: lambda x, name, *other: (
        other[0] if other and not hasattr(x, name) else kernel.attribute(x, name)
    ),
    divmod: lambda x, y: (x // y, x % y),
    abs: lambda x: max(+x, -x),
    min: lambda *xs, **named: _extreme(lambda a, b: kernel.less(a, b), xs, **named),
    max: lambda *xs, **named: _extreme(lambda a, b: kernel.less(b, a), xs, **named),
    any: lambda xs: bool([0 for x in kernel.shuffled(xs) if x]),
    all: lambda xs: not [0 for x in kernel.shuffled(xs) if not x],
    sum: _sum,
    sorted: lambda xs, *, key=None, reverse=False: kernel.sort(
        kernel.items(xs), key and list(map(key, xs)), reverse
    ),
    iter: lambda xs: kernel.collected(Iterator, xs),
    next: lambda xs, *default: default[0] if default and not xs else _at(list(xs), 0),
    enumerate: _enumerate,
    reversed: lambda xs: iter(kernel.ordered([(len(xs) - 1 - i, x) for i, x in enumerate(xs)], len(xs))),
    zip: _zip,
    map: lambda f, xs: (kernel.call_total(f, x) for x in xs),
    filter: lambda f, xs: (x for x in xs if kernel.call_total(f or bool, x)),
    itertools.chain: lambda *parts: (x for part in parts for x in part),
    itertools.product: _product,
    itertools.pairwise: lambda xs: _zip(xs, list(xs)[1:]),
    itertools.permutations: _permutations,
    itertools.combinations: _combinations,
    dict: _dict,
    dict.fromkeys: lambda keys, value=None: {key: value for key in keys},  # noqa: C420
    Counter: _counter,
    Map: _map,
    Node.become: lambda node, /, **changes: Step(evolve(node, **changes)),
    Step.send: lambda step, to, message: evolve(step, sends=(*step.sends, _send(to, message))),
    Step.named: lambda step, label: evolve(step, label=_text(label)),
    Step.because: lambda step, note: evolve(step, note=_text(note)),
    Step.weighted: _weighted,
    may_have_changed: lambda node, action: node.id == action.node,  # a step changes no other node
    EverSeen: lambda of: Seen(of),
    always: lambda *arguments, **named: _claim(PropertyKind.ALWAYS, *arguments, **named),
    never: lambda *arguments, **named: _claim(PropertyKind.NEVER, *arguments, **named),
    every_step: lambda *arguments, **named: _claim(PropertyKind.EVERY_STEP, *arguments, **named),
    every: lambda kind, *, name="": _every(kind, 1, name),
    every_pair: lambda kind, *, name="": _every(kind, 2, name),
}

FIRST_ARGUMENTS: dict[Any, Callable[[type], bool]] = {
    len: lambda kind: issubclass(kind, Sized),
    next: lambda kind: issubclass(kind, Iterator),
    reversed: lambda kind: issubclass(kind, (*SEQUENCES, str, dict, EnumType)),
    evolve: has,
    dataclasses.replace: dataclasses.is_dataclass,
}
"""Whether a function accepts a type as its first argument. The substitutes above would take more."""

_SETS, _LISTS = (set, frozenset), (tuple, list)
_METHODS: list[tuple[tuple[Any, ...], str, Any]] = [
    (_LISTS, "__add__", lambda xs, ys: kernel.collected(type(xs), kernel.joined((xs, kernel.items(ys))))),
    (_LISTS, "__mul__", lambda xs, n: type(xs)(x for _ in range(n) for x in xs)),
    (_LISTS, "slice", _slice),
    (SEQUENCES, "__getitem__", _at),
    (SEQUENCES, "count", lambda xs, x: len([0 for y in xs if y == x])),
    (SEQUENCES, "index", lambda xs, x: min(i for i, y in enumerate(xs) if y == x)),
    ((list, dict, *_SETS), "copy", lambda xs: xs),
    (_SETS, "__or__ union", lambda a, *others: type(a)(kernel.joined((a, *others)))),
    (_SETS, "__and__ intersection", lambda a, b: _selected(a, kernel.shuffled(set(b)), True)),
    (_SETS, "__sub__ difference", lambda a, b: _selected(a, kernel.shuffled(set(b)), False)),
    (_SETS, "__xor__ symmetric_difference", lambda a, b: (a - set(b)) | (set(b) - a)),
    (_SETS, "issubset", lambda a, b: a <= set(b)),
    (_SETS, "issuperset", lambda a, b: a >= set(b)),
    (SETS, "isdisjoint", lambda a, b: not set(a) & set(b)),
    (MAPS, "items", lambda table: kernel.pairs(table)),
    (MAPS, "keys", lambda table: kernel.collected(KeysView, table)),
    (MAPS, "values", lambda table: kernel.collected(ValuesView, [value for _, value in table.items()])),
    ((Map,), "get", _get),
    ((dict, Counter), "get", _get_by_hash),
    ((dict,), "__getitem__", _value_of),
    ((dict,), "__or__", lambda old, new: kernel.merged(old, _dict(new))),
    ((Map,), "__getitem__", lambda table, key: _get(table, key, table.default)),
    ((Counter,), "__getitem__", lambda table, key: _get_by_hash(table, key, 0)),
    ((Map,), "put", lambda table, key, value: table.merged({key: value})),
    ((Map,), "merged", _merged),
    (
        (Map,),
        "without",
        lambda old, *keys: Map([p for p in old.items() if p[0] not in keys], default=old.default),
    ),
]

METHODS = {
    (kind, name): method for kinds, names, method in _METHODS for kind in kinds for name in names.split()
}
"""The methods of collections, by the type and the name."""

CHANGES: dict[tuple[type | None, str], Any] = {
    (list, "append"): lambda xs, x: xs + [x],  # noqa: RUF005
    (list, "extend"): lambda xs, ys: xs + list(ys),
    (list, "__setitem__"): _replaced,
    (set, "add"): lambda xs, x: xs | {x},
    (set, "update"): lambda xs, ys: xs | set(ys),
    (set, "discard"): lambda xs, x: xs - {x},
    (set, "remove"): _removed,
    (dict, "update"): lambda table, other: table | dict(other),
    (dict, "__setitem__"): lambda table, key, value: table | {key: value},
    (dict, "__delitem__"): _without,
}
"""For each method that changes a collection in place, a function that returns the new collection."""


# Functions that the interpreter and the translation call.


def accumulated(old: Any, operation: str, parts: Any) -> Any:
    """Return a variable after a loop has combined it with some operands."""
    if operation == "send":
        return evolve(old, sends=(*old.sends, *(_send(to, message) for to, message in parts)))
    if operation == "__or__" and type(old) is dict:
        return old | dict(pair for part in parts for pair in part.items())
    if type(old) in (_SETS if operation == "__or__" else _LISTS):
        return type(old)([*old, *(x for part in parts for x in part)])
    if (operation, type(old)) == ("__add__", int):
        return sum(parts, old)
    return kernel.unmodelled("a loop", old)


def grouped(pairs: Any, kind: Any) -> Any:
    """Return the dict that ``setdefault(key, kind())`` makes of some pairs of a key and a member."""
    return {key: kind(x for other, x in pairs if other == key) for key in {key for key, _ in pairs}}


def receivers(sends: Any) -> Any:
    """Return each ``Send`` of a step with each of its receivers."""
    return [(to, send) for send in sends for to in send.to]
