"""The symbolic interpreter against Python itself, on random programs and on programs that are easy to get wrong."""

import itertools
import random

import operand_types
import pytest
from interpreted import compare, interpret, load
from random_programs import expand
from testkit.random_cases import CAMPAIGN

from everyway.proofs.protocols.trusted.paths import Refusal
from everyway.proofs.protocols.trusted.smt import Solver

BODIES = [
    "return $i",
    "return $b",
    "return $s",
    "return $t",
    "for x in $t:\n if x > $i:\n  return x\nreturn $i",
    "for x in $s:\n if $b and x:\n  return False\nreturn True",
    "k = 0\nfor x in $n:\n if x != me:\n  k += 1\nreturn k > $i",
    "found = []\nfor x in $t:\n if x == $i:\n  continue\n found.append(x + $i)\nreturn tuple(found)",
    "found = set()\nfor x in $t:\n if x == $i:\n  break\n found.add(x)\nreturn $i in found",
    "seen = set()\nfor x in $t:\n if x in seen:\n  return True\n seen.add(x)\nreturn False",
    "last = {}\nfor k, x in enumerate($t):\n if last.get(x, k) != k:\n  return last[x]\n last[x] = k\nreturn len(last)",
    "flag = False\nfor x in $s:\n if x > $i:\n  flag = True\nreturn flag",
    "best = $i\nfor x in $t:\n if x > best:\n  best = x\nreturn best",
    "for x in $s:\n if x == $i:\n  break\nelse:\n return 5\nreturn x",
    "groups = {}\nfor k, x in enumerate($t):\n groups.setdefault(x, set()).add(k)\n"
    "return any(len(v) > 1 for v in groups.values())",
    "from math import floor as down\nreturn down($i / 2)",
    "first, *rest = $t\nreturn first + len(rest)",
    "match ($i, $b):\n case (0, True) | (1, _):\n  return $i\n case (k, False) if k > $i:\n  return k\nreturn 7",
    "def each():\n for x in $t:\n  yield $t[x]\nreturn any(y > $i for y in each())",
    "k = $i\nshifted = lambda x: x + k\nk = $i\nreturn shifted($i)",
    "xs = list($t)\nxs[$i] = $i\nreturn tuple(xs)",
    "found = {}\nfor x in $t:\n found[x] = x + $i\ndel found[$i]\nreturn found",
    "def is_small(x, **more):\n return x < more['limit'] or $b\nreturn sum(is_small(x, limit=$i) for x in $s)",
    "def first(xs):\n for x in xs:\n  if x > $i:\n   return True\n return False\nreturn first($t) and not first($s)",
    "k = 0\nfor x in $t:\n for y in $s:\n  k += x < y\nreturn k > 1",
]


@pytest.mark.parametrize(("seed", "count"), [(5, 42), pytest.param(5, 210, marks=CAMPAIGN)])
def test_random_programs_give_what_python_gives(seed, count, tmp_path):
    chance, solver = random.Random(seed), Solver()
    bodies = [
        expand(body, chance, 2 if k < 4 else 1)
        for k, body in itertools.islice(itertools.cycle(enumerate(BODIES)), count)
    ]
    functions = load(bodies, tmp_path / f"random_programs_{seed}.py")
    results = [
        compare(body, function, solver, chance) for body, function in zip(bodies, functions, strict=True)
    ]
    assert results.count("exact") > count // 3
    assert results.count("refused") < count // 10


SUBTLE = [
    "k = 1\nmatch (5, False):\n case (k, True):\n  return 0\nreturn k",
    "return len(Counter(None))",
    "return Color(value=1) is Color.RED",
    "xs = []\nxs += numbers | numbers\nreturn len(xs)",
    "d = {1: 2}\nd |= {3: 4}.items()\nreturn 3 in d",
    "return len({'ab', 'c'}.difference('ab')) + len({'a'}.intersection('ab'))",
    "return len(numbers.symmetric_difference(log)) + divmod(a, 2)[1]",
    "return a in range(2**64)",
    "return dict(table) == {k: table[k] for k in table}",
    "return len(sum(([x] for x in numbers if x > 9), []))",
    "return (a, 0) in table.items()",
    "xs = set(numbers)\nxs.remove(a)\nreturn len(xs)",
    "x, y = log\nreturn x + y",
    "return f'{table.put(1, Label(a))}' == ''",
    "return repr(Letter(a)) == ''",
    "return len({Box([a]) if a > 0 else a})",
    "return Typed(a or None)",
    "return (*log, 0, 0)[a / 2]",
    "return numbers.difference([[a]])",
    "return table.merged([(a, b)])",
    "groups = {}\nfor x in log:\n groups.setdefault([x], []).append(1)\nreturn 0",
    "return max([a], key=lambda x: 1 // (x // 2))",
    "return sum([me], '')",
    "return list(product((), a))",
    "return {**[(a, b)]}",
    "return evolve(Span(a, b), stop=1)",
    "return dataclasses.replace(Point(a, b), x=1)",
    "for x in log:\n pass\nreturn x",
    "def inner():\n if a > 0:\n  b = 1\n return b\nreturn inner()",
    "k = 0\nfor x in log:\n k = k + 1 if x else None\nreturn 0",
    "return sum(*(x, a) for x in log)",
    "return len({**{x: a} for x in (1, 2, 1)})",
]


def test_subtle_programs_give_what_python_gives(tmp_path):
    chance, solver = random.Random(1), Solver()
    for body, function in zip(SUBTLE, load(SUBTLE, tmp_path / "subtle_programs.py"), strict=True):
        assert compare(body, function, solver, chance) != "refused", body


@pytest.mark.slow
def test_an_exception_for_an_operand_of_a_wrong_type_is_foreseen(tmp_path):
    results = list(operand_types.results(0.01, tmp_path))
    assert [result for result in results if isinstance(result, AssertionError)] == []
    assert results.count("refused") < len(results) // 4


ALIASED = "a change in place of xs, which is not a new list, set or dict with one name"
STORED = "a stored iterator; make a list of it"
LAZY = "a change of what an iterator reads"
YIELDS_CLOSURE = "a call that depends on a local function inside a collection"
MIXED = "a dict that is filled with .setdefault and in another way"
REFUSED = {
    "xs = []\nys = xs\nxs.append(a)\nreturn len(ys)": ALIASED,
    "ys = set()\nxs = ys\nxs |= numbers\nreturn len(ys)": ALIASED,
    "xs = ys = []\nxs += [a]\nreturn len(ys)": ALIASED,
    "xs, kept = [], []\nfor x in log:\n xs.append(x)\n kept.append(xs)\nreturn kept": ALIASED,
    "xs = []\ndef add(x):\n xs.append(x)\nadd(a)\nreturn len(xs)": ALIASED,
    "xs = [1]\nfor x in xs:\n if x < 3:\n  xs.append(x + 1)\nreturn len(xs)": ALIASED,
    "xs = []\nxs.extend(x for x in log if x not in xs)\nreturn len(xs)": LAZY,
    "ys = []\nxs = {0: ys}\nxs.setdefault(0, []).append(a)\nreturn len(ys)": MIXED,
    "xs = {}\nkeys = xs.keys()\nxs[a] = 1\nreturn len(keys)": ALIASED,
    "ys = []\nxs = max(ys, ys)\nxs.append(a)\nreturn len(ys)": ALIASED,
    "xs = [a]\nreturn xs.pop() + len(xs)": "the attribute .pop of a list",
    "xs = [[]]\nxs[0].append(a)\nreturn xs": "the attribute .append of a list",
    "xs = (x + a for x in log)\na = 0\nreturn sum(xs)": STORED,
    "twice = lambda xs: any(xs) and any(xs)\nreturn twice(x for x in log)": STORED,
    "for x in (y for y in log if y > a):\n a = x\nreturn a": LAZY,
    "try:\n return log[9]\nexcept IndexError:\n return 0": "the statement `try:`",
    "while a > 0:\n a -= 1\nreturn a": "the statement `while a > 0:`",
    "global counter\ncounter = a": "the statement `global counter`",
    "return hash(me) % 2": "a call of hash",
    "return sum(z for x, y, z in zip(log, log, log))": "a call with these arguments",
    "return int('101', 2)": "a call with these arguments",
    "xs = [1]\nxs[:] = [7]\nreturn 7 in xs": "a change in place of a member or a slice",
    "for a in (y for y in (5, 4, 9, 6) if y > a):\n pass\nreturn a": LAZY,
    "xs, ys = (), [1]\nfor x in log:\n xs += (1,)\n xs = ys\nreturn len(ys)": ALIASED,
    "return Counter({1: 0}) == Counter()": "a Counter that is made from a map",
    "def each():\n for x in (1, 2):\n  yield lambda: x\nreturn [f() for f in each()]": YIELDS_CLOSURE,
    "return dict(table).get(a, default=1)": "a call with these arguments",
    "return max(a, b, default=0)": "a call with these arguments",
    "xs = [0, 1]\nxs[(a := 0)] = a\nreturn xs": "an assignment expression in a change of an item",
    "match Point(a, b):\n case Point(0, x=0):\n  return 1": "the pattern `Point(0, x=0)`",
    "return Checked(a)": "Checked, which has an InitVar",
    "return INCOMPARABLE == a": "Incomparable, which has its own __eq__",
    "return Pair.A == (1, 2)": "Pair, which derives from tuple",
    "return list(map(lambda t: next(iter(t)), [(), (2,)]))": "map or filter with a function that may raise",
}


def test_what_is_not_modelled_is_refused_by_name(tmp_path):
    solver, found = Solver(), {}
    for body, function in zip(REFUSED, load(list(REFUSED), tmp_path / "refused_programs.py"), strict=True):
        with pytest.raises(Refusal) as refusal:
            interpret(function, solver)
        found[body], _ = refusal.value.args[0].split(" (refused_programs.py, line ")
    assert found == REFUSED


def test_a_function_whose_source_has_changed_is_refused(tmp_path):
    path = tmp_path / "edited_program.py"
    (function,) = load(["return a + 1"], path)
    path.write_text(path.read_text().replace("a + 1", "a + 2"))
    with pytest.raises(Refusal, match="whose source is missing or has changed"):
        interpret(function, Solver())
