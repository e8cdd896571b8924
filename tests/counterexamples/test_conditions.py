"""Every step has the conditions that its handler evaluated, and recording them changes nothing."""

import random
import sys
from enum import Enum

import pytest
from attrs import frozen
from hypothesis import strategies
from testkit.causes import counterexample
from testkit.one_search import one_search
from testkit.random_cases import tried

from everyway import Message, Node, Protocol, Shared, action, always, choice, on, volatile
from everyway.counterexamples.conditions.instrumentation import instrumented
from everyway.counterexamples.conditions.recorders import Evaluation, logging_conditions
from everyway.counterexamples.values.expressions import format_comparison
from everyway.counterexamples.wording.labels import describe_change


def load(folder, body):
    file = folder / "handler.py"
    file.write_text(f"def is_small(n):\n    return 0 <= n < 3\ndef handle(a, b):\n    {body}\n", "utf-8")
    namespace = {}
    exec(compile(file.read_text("utf-8"), str(file), "exec"), namespace)
    return namespace["handle"], namespace["is_small"]


@pytest.mark.parametrize(
    ("body", "expected"),
    [
        ("if a < b and b > 5: return 1", ["b > 5 is false: 2 > 5"]),
        ("if a > b or not b: return 1", ["a > b is false: 1 > 2", "b is true: 2"]),
        ("if a == 1: return 1", ["a == 1 is true"]),
        ("if a == '1': return 1", ["a == '1' is false: 1 == '1'"]),
        ("if str(a) > '9': return 1", ["str(a) > '9' is false: '1' > '9'"]),
        ("if str(a) in ('None', 'x'): return 1", ["str(a) in ('None', 'x') is false: '1' in ('None', x)"]),
        ("if str(a - 1): return 1", ["str(a - 1) is true: '0'"]),
        ("if is_small(a + b): return 1", ["0 <= n < 3 is false: 0 <= 3 < 3"]),
        ("return 'é' if a >= b else 'ü'", ["a >= b is false: 1 >= 2"]),
        ("return dict(granted=a > b)", ["a > b is false: 1 > 2"]),
        ("if all(n < b for n in {3, 2, 1}): return 1", ["n < b is false: 2 < 2"]),
        ("return [n for n in range(4) if n > a]", ["n > a is false: 1 > 1", "n > a is true: 3 > 1"]),
        ("if (n := a + b) > 3: return n", ["(n := a + b) > 3 is false: 3 > 3"]),
        ("c = iter([a, b])\n    if next(c) < b: return next(c)", ["next(c) < b is true: 1 < 2"]),
        ("c = [a]\n    if b not in c: c.append(b)", ["b not in c is true: 2 not in (1,)"]),
        ("c = type('C', (), {'__str__': None})()\n    if c: return 1", ["c is true"]),
        ("newer = a > b\n    if newer: return 1", ["a > b is false: 1 > 2"]),
        ("assert a < b\n    return a or b", []),
        (
            "match a:\n     case 0: return 0\n     case 1 if b > 2: return 1\n     case n: return n + 5",
            ["a matches 0 is false: 1", "a matches 1 is true: 1", "b > 2 is false: 2 > 2"],
        ),
    ],
)
def test_the_deciding_conditions_have_their_values(tmp_path, body, expected):
    handle, helper = load(tmp_path, body)
    code = handle.__code__
    with instrumented([handle, helper]), logging_conditions() as log:
        result = handle(1, 2)
    assert [str(evaluation.describe()) for evaluation in log.deciding()] == expected
    assert handle.__code__ is code
    assert result == handle(1, 2)


def random_expression(rng, depth):
    if not depth:
        return rng.choice(["a", "0", "2", "next(b)"])
    forms = ["{} and {}", "{} or {}", "not {}", "{} < {} <= {}", "{} if {} else {}", "is_small({})"]
    form = rng.choice([*forms, "any({} for _ in 'ab' if {})"])
    return f"({form.format(*(random_expression(rng, depth - 1) for _ in range(3)))})"


@tried(20, 500, seed=strategies.integers())
def test_instrumented_code_has_the_same_results_and_effects(tmp_path_factory, seed):
    expression = random_expression(random.Random(seed), 3)
    handle, helper = load(tmp_path_factory.mktemp("handler"), f"return {expression}, next(b)")
    plain = handle.__code__
    with instrumented([handle, helper]), logging_conditions():
        assert handle.__code__ is not plain
        results = [handle(a, iter(range(999))) for a in range(3)]
    assert repr(results) == repr([handle(a, iter(range(999))) for a in range(3)]), expression


class Order(Message):
    amount: int


@frozen
class Buyer(Node):
    has_ordered: bool = False

    @choice
    def order(self):
        for amount in () if self.has_ordered else (1, 2, 3):
            if amount < 3:
                yield self.become(has_ordered=True).send("shop", Order(amount))


@frozen
class Shop(Node):
    stock: int = 1

    @property
    def has_stock(self):
        return self.stock > 0

    @on(Order)
    def sell(self, order):
        if self.has_stock:
            return self.become(stock=self.stock - order.amount)


class Sale(Protocol):
    def nodes(self):
        return {"buyer": Buyer(), "shop": Shop()}

    def promises(self):
        return [always(lambda world: world["shop"].stock >= 0, name="covered")]


SALE = [["self.has_ordered is false", "amount < 3 is true: 2 < 3"], ["self.stock > 0 is true: 1 > 0"]]


def conditions(trace):
    return [list(map(str, step.conditions)) for step in trace.steps]


def test_a_step_has_the_conditions_of_its_own_alternative_and_of_properties():
    trace = counterexample(Sale())
    assert conditions(trace) == SALE
    [condition] = trace.steps[1].deciding
    assert (condition.file, condition.line) == (
        "test_conditions.py",
        Shop.has_stock.fget.__code__.co_firstlineno + 2,
    )


def test_a_debugger_stays_installed():
    def debugger(*_):
        return None

    previous = sys.gettrace()
    sys.settrace(debugger)
    try:
        assert conditions(counterexample(Sale())) == SALE
        assert sys.gettrace() is debugger
    finally:
        sys.settrace(previous)


def test_a_handler_without_source_has_no_conditions(monkeypatch):
    monkeypatch.setattr(Buyer.order, "__code__", Buyer.order.__code__.replace(co_filename="<stdin>"))
    assert conditions(counterexample(Sale())) == [[], SALE[1]]


def test_an_action_has_the_conditions_of_its_own_pick():
    class Dice(Shared):
        def variables(self):
            return {"shown": 0}

        @action
        def roll(self, now):
            if (face := now.pick([1, 2, 3])) > now.shown:
                now.shown = face

    trace = counterexample(Dice(), always(lambda state: state.shown != 2, name="no two"))
    assert [condition.values for condition in trace.steps[0].deciding] == ["2 > 0"]


def test_a_large_value_keeps_the_part_that_differs():
    old = tuple(range(3000))
    new = (*old[:1500], -7, *old[1501:])
    assert describe_change("log", None, old) == "log None → (0, 1, 2, 3, 4, 5, 6, 7,… 2998, 2999)"
    for text in (describe_change("log", old, new), format_comparison([old, new], ["=="])):
        assert len(text) < 130
        assert "1499, 1500, 1501" in text
        assert "1499, -7, 1501" in text


def test_a_condition_is_shown_once_at_its_latest_step():
    @frozen
    class Till(Node):
        charges: int = volatile(0)

        @choice
        def charge(self):
            if self.charges >= 0:
                return self.become(charges=min(self.charges + 1, 2))

    class Shop(Protocol):
        def nodes(self):
            return {"till": Till()}

    report = one_search(Shop(), always(lambda world: world["till"].charges < 2, name="once"))
    assert [str(condition) for step in report.trace(report.shown()).steps for condition in step.deciding] == [
        "self.charges >= 0 is true: 1 >= 0",
    ]


@pytest.mark.parametrize(("operator", "is_true"), [("is", False), ("is not", True)])
def test_a_test_for_an_enum_member_names_the_actual_member(operator, is_true):
    duty = Enum("Duty", "FOLLOW MAKE_READY")
    site = ("model.py", 1, f"self.duty {operator} Duty.MAKE_READY")
    evaluation = Evaluation(site, is_true, (duty.FOLLOW, duty.MAKE_READY), (operator,))
    assert evaluation.describe().values == "it is Duty.FOLLOW"
