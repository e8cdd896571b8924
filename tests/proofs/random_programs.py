"""A grammar of random expressions over the variables a, b, me, nodes, numbers, log and table."""

HEADER = "from collections import Counter\nfrom itertools import combinations, pairwise\nfrom everyway import Map\n"
HEADER += "from math import ceil\nfrom enum import Enum\n"
HEADER += "class Color(Enum):\n RED = 1\nclass Pair(tuple, Enum):\n A = (1, 2)\n"
HEADER += """
import dataclasses
from itertools import product
from typing import NamedTuple
from attrs import evolve, field, frozen, validators
from everyway.support.naming import enumerated
@frozen
class Point:
 x: int
 y: int
@frozen
class Box:
 content: object
@frozen
class Typed:
 number: int = field(validator=validators.instance_of(int))
@frozen
class Label:
 number: int
 def __repr__(self):
  return ("zero", "one")[self.number]
@frozen
class Letter:
 number: int = field(repr=lambda number: "ab"[number])
@dataclasses.dataclass(frozen=True)
class Checked:
 limit: dataclasses.InitVar[int]
class Incomparable:
 def __eq__(self, other):
  raise TypeError
INCOMPARABLE = Incomparable()
class Span(NamedTuple):
 start: int
 stop: int
"""

# Each $letter stands for an expression of that type: int, bool, set of ints, tuple of ints, set of names, or Map.
GRAMMAR = {
    "i": ["a", "b", "0", "1", "2", "($i + $i)", "($i - $i)", "(2 * $i)", "($i // 2)", "($i % 2)", "len($t)",
          "len($n)", "len($s)", "max($i, $i)", "min($s, default=1)", "max($t)", "$t[$i]", "$t.count($i)", "$m[$i]",
          "$m.get($i, 2)", "($i if $b else $i)", "($i or $i)", "($i and $i)", "sum(x > $i for x in $t)",
          "sum(1 for x in $n if x != me)", "($b + $b)", "sorted($s)[0]", "sorted($t)[-1]",
          "next((x for x in $t if x > $i), 0)", "$t.index($i)", "abs($i)", "Counter($t)[$i]", "sum($t)", "len($m)",
          "int($i / 2)", "ceil($i / 2)", "max($t, key=lambda x: x % 2, default=0)", "len({(x, $b) for x in $s})"],
    "b": ["(a < b)", "(me in nodes)", "True", "($i == $i)", "($i <= $i < $i)", "($b and $b)", "($b or $b)",
          "(not $i)", "($b == $i)", "($b is True)", "($i in $s)", "($i not in $t)", "($s <= $s)", "($s < $s)",
          "($s == $s)", "($t == $t)", "bool($s)", "any(x > $i for x in $s)", "all(x != $i for x in $t)",
          "(len(log) == len(set(log)))", "($i in $m)", "($m == $m)", "(($i, $i) < ($i, $i))",
          "(2 * len($n) > len(nodes))", "(len($n) > $i / 2)", "$s.isdisjoint($t)",
          "all(x < y for x, y in pairwise($t))", "any(x == y for x, y in combinations($t, 2))",
          "(me == f'n{$i + 8}')", "all(me <= x for x in $n)", "(list($t) == $t)", "(me == 'n10')", "($n == $n)",
          "(min($n) == me)", "(len(set($t)) < len(log))", "($b is $b)", "('n%d' % $i in $n)", "(len($s) == $i)"],
    "s": ["numbers", "frozenset()", "{$i, $i}", "($s | $s)", "($s & $s)", "($s - $s)", "($s ^ $s)", "set($t)",
          "{x // 2 for x in $s if x != $i}", "set($m.values())", "set($m)", "set(range($i, $i))"],
    "t": ["log", "()", "($i, $i)", "($t + $t)", "(*$t, $i)", "$t[$i:]", "$t[:$i]", "tuple(x + 1 for x in $t)",
          "tuple(x for x in $t if x > $i)", "tuple(reversed($t))", "tuple(k + x for k, x in enumerate($t))",
          "tuple(x - y for x, y in zip($t, $t))", "(($i,) * $i)", "tuple(sorted($s))",
          "tuple(range($i, $i, -1))", "tuple(range($i, $i, 2))", "$t[$i:$i]", "tuple(dict.fromkeys($t))",
          "tuple({**{$i: 0, $i: 0}, $i: 1})", "tuple(x + y for x, y in zip(filter(None, $t), filter(None, $t)))"],
    "n": ["nodes", "{me}", "($n | $n)", "($n - $n)", "{x for x in $n if x > me}"],
    "m": ["table", "$m.put($i, $i)", "$m.without($i)", "Map({x: $i for x in $t}, default=0)",
          "Map({**$m, $i: $i}, default=0)"],
}  # fmt: skip
LEAVES = {"i": 5, "b": 3, "s": 2, "t": 2, "n": 2, "m": 1}


def expand(text, chance, depth):
    while "$" in text:
        before, _, after = text.partition("$")
        options = GRAMMAR[after[0]][: None if depth else LEAVES[after[0]]]
        text = before + expand(chance.choice(options), chance, max(depth - 1, 0)) + after[1:]
    return text
