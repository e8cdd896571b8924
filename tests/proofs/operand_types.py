"""Each builtin, operator and method that the interpreter knows, applied to operands of all types, right and wrong.

    python tests/proofs/operand_types.py [SHARE]

compares a share of these programs with Python, by default all. Wherever Python raises, the interpreter must foresee it.
"""

import itertools
import random
import sys
import tempfile
import warnings
from collections import Counter
from pathlib import Path

from interpreted import compare, load

from everyway.proofs.protocols.trusted.smt import Solver

OPERANDS = [
    "None", "a", "(a < b)", "(a * b)", "(a / 2)", "'ab'", "me", "Color.RED", "Point(a, b)", "Box([a])", "Span(a, b)",
    "Label(a)", "len", "log", "(a, b)", "([a], b)", "list(log)", "[(a, [b])]", "numbers", "set(nodes)", "range(a)",
    "iter(log)", "table", "dict(table)", "Counter(log)", "table.items()", "table.values()", "dict(table).keys()",
    "dict(table).items()",
]  # fmt: skip
BUILTINS = (
    "bool len str repr format int ceil abs sum min max any all sorted tuple list set frozenset dict next"
)
OTHER_FUNCTIONS = "Counter Map dict.fromkeys enumerated Typed"
ITERATORS = "iter range reversed enumerate pairwise"
SIGNS = "+ - * // % | & ^ == < <= in"
METHODS = "get count index union intersection difference issubset isdisjoint"
EXPRESSIONS = [
    *(f"{name}(X)" for name in (*BUILTINS.split(), *OTHER_FUNCTIONS.split())),
    *(f"list({name}(X))" for name in ITERATORS.split()),
    "-X", "+X", "not X", "{X}", "{X: 1}", "{**X}", "[*X]", 'f"{X} {X!r}"', 'f"{X:3}"', "X.default", "X.copy()",
    "{x for x in X}", "{x: 1 for x in X}", "Map({1: X})", "Map(default=X)", "', '.join(X)", "me.startswith(X)",
    "sorted(log, reverse=X)", "sorted(log, key=X)", "max(log, key=X, default=0)", "isinstance(a, X)", "hasattr(a, X)",
    "list(combinations(log, X))", "list(enumerate(log, X))", "list(filter(X, log))", "list(map(X, log))", "'%d' % X",
    "log[X:]", "log[:X]", "X[1:]", "table.put(X, 1)", "table.put(1, X)", "table.merged(X)", "table.without(X)",
    *(f"X {sign} Y" for sign in SIGNS.split()),
    "X[Y]", "max(X, Y)", "sum(X, Y)", "list(zip(X, Y))",
    *(f"X.{name}(Y)" for name in METHODS.split()),
]  # fmt: skip
CHANGES = [
    ("list(log)", ["xs += X", "xs *= X", "xs.extend(X)", "xs[X] = 1"]),
    ("set(numbers)", ["xs |= X", "xs -= X", "xs.add(X)", "xs.update(X)", "xs.discard(X)"]),
    ("dict(table)", ["xs |= X", "xs.update(X)", "xs[X] = 1", "del xs[X]"]),
    ("{}", ["xs.setdefault(X, []).append(1)", "xs.setdefault(1, set()).add(X)"]),
    ("0", ["xs += X"]),
    ("()", ["xs += X"]),
]


def templates():
    yield from (f"return {expression}" for expression in EXPRESSIONS)
    for start, changes in CHANGES:
        for change in changes:
            yield f"xs = {start}\n{change}\nreturn xs"
            yield f"xs = {start}\nfor _ in nodes:\n {change}\nreturn 0"


def programs():
    for template in templates():
        for x, y in itertools.product(OPERANDS, OPERANDS if "Y" in template else [""]):
            yield template.replace("X", x).replace("Y", y)


def result_of(body, function, solver, chance):
    try:
        return compare(body, function, solver, chance, tries=3)
    except AssertionError as error:
        return error


def results(share, folder):
    """Yield how exactly each of a sample of the programs is read, or the ``AssertionError`` if it is misread."""
    chance, solver = random.Random(0), Solver()
    bodies = [body for body in programs() if chance.random() < share]
    for first in range(0, len(bodies), 100):
        batch = bodies[first : first + 100]
        with warnings.catch_warnings(action="ignore", category=SyntaxWarning):  # such as for None[a]
            functions = load(batch, folder / f"operand_types_{first}.py")
            found = [result_of(*program, solver, chance) for program in zip(batch, functions, strict=True)]
        yield from found


if __name__ == "__main__":
    totals = Counter()
    with tempfile.TemporaryDirectory() as name:
        for result in results(float([*sys.argv, 1][1]), Path(name)):
            is_wrong = isinstance(result, AssertionError)
            totals["wrong" if is_wrong else result] += 1
            if is_wrong:
                print(result, flush=True)
    print(dict(totals))
    sys.exit(totals["wrong"] > 0)
