"""Asserts in a model: invariants that consist of them, forgotten returns, and ``python -O``."""

import functools
import re
import subprocess
import sys

import numpy as np
import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    ModelError,
    Node,
    Outcome,
    Protocol,
    always,
    broken,
    check,
    choice,
    durable,
    eventually,
    every_step,
    never,
    possible,
    recoverable,
)
from everyway.invariants.quantified import every
from everyway.proofs.api import ProofOutcome, prove_protocol


@frozen
class Buyer(Node):
    limit: int
    seats: int = durable(0)

    @choice
    def buy(self):
        if self.seats < self.limit:
            return self.become(seats=self.seats + 1)

    def is_modest(self):
        return self.seats < 2

    def verify(self):
        assert self.seats < 3


@frozen
class Sale(Protocol):
    limit: int = 2

    def nodes(self):
        return {"A": Buyer(self.limit)}


def comparison(world):
    assert world["A"].seats >= 0
    world["A"].seats < 2  # noqa: B015


def method(world):
    assert world["A"].seats >= 0
    world["A"].is_modest()


def variable(world):
    assert world["A"].seats >= 0
    is_fine = world["A"].seats < 2  # noqa: F841


def first_reason(world):
    assert world["A"].seats >= 0
    next(("sold" for buyer in world if buyer.seats), True)


def helper(world):
    assert world["A"].seats >= 0
    comparison(world)


def rare_branch(world):
    assert world["A"].seats >= 0
    if world["A"].seats == 900:
        broken("sold out")


def with_effects(world):
    """Discards nothing that could be its answer."""
    seen = {}
    for buyer in world:
        seen.setdefault(buyer.id, [])
        seen[buyer.id].append(buyer.seats)
        _ = buyer.is_modest()
        buyer.verify()
    assert seen


def wrapped(function):
    @functools.wraps(function)
    def call(world):
        result = function(world)
        return result  # noqa: RET504

    return call


def closed_over(function):
    def call(world):
        return function(world)

    return call


DECORATORS = [lambda function: function, wrapped, closed_over, functools.partial]


@pytest.mark.parametrize(
    ("predicate", "discarded"),
    [
        (comparison, "world['A'].seats < 2"),
        (variable, "world['A'].seats < 2"),
        (helper, "world['A'].seats < 2"),
        (first_reason, "next(('sold' for buyer in world if buyer.seats), True)"),
        (rare_branch, "broken('sold out')"),
        *((decorate(method), "world['A'].is_modest()") for decorate in DECORATORS),
    ],
)
def test_a_discarded_value_is_an_error(predicate, discarded):
    with pytest.raises(
        ModelError, match=rf"test_asserts.py, line \d+.*`{re.escape(discarded)}` is discarded"
    ):
        check(Sale(900), always(predicate, name="p"))


def test_a_discarded_value_is_an_error_in_a_promise_about_steps():
    @every_step
    def grows(before, action, after):
        assert action.node
        after["A"].is_modest()

    with pytest.raises(ModelError, match="is discarded"):
        check(Sale(), grows)


def test_a_value_that_only_large_instances_discard_is_not_proved():
    (result,) = prove_protocol(Sale(), [always(rare_branch)], checks_first=False).promises
    assert result.outcome is ProofOutcome.UNKNOWN
    assert "neither returned nor asserted" in result.attempt.reason


@pytest.mark.parametrize("decorate", DECORATORS)
def test_an_invariant_of_asserts_may_have_effects_and_decorators(decorate):
    promise = always(decorate(with_effects), name="p")
    assert [check(Sale(limit), promise).outcome for limit in (2, 3)] == [Outcome.HOLDS, Outcome.VIOLATED]


def test_without_source_the_error_says_what_asserts_need():
    namespace = {}
    exec("def few(world):\n    assert world['A'].seats < 5", namespace)
    with pytest.raises(ModelError, match=r"Asserts alone suffice only .* has a source file"):
        check(Sale(), always(namespace["few"]))


PROGRAM = """
from everyway import *

def few(state):
    assert state < 5

class Counter:
    def initial(self):
        return [0]

    def steps(self, state):
        return [("count", (state + 1) % 3)]

for predicate in (lambda state: state < 5, few):
    try:
        print(check(Counter(), always(predicate, name="p")).outcome.value)
    except ModelError as error:
        print(error)
"""
REFUSAL = "<string>, line 5, has an assert, which Python skips under -O or PYTHONOPTIMIZE.\nRun without that option."


@pytest.mark.slow
@pytest.mark.parametrize(
    ("option", "answer"), [("-c", "holds"), ("-Oc", REFUSAL)], ids=["plain", "optimized"]
)
def test_asserts_on_the_command_line(option, answer):
    done = subprocess.run([sys.executable, option, PROGRAM], capture_output=True, text=True, check=True)
    assert done.stdout == f"holds\n{answer}\n"


def test_truth_values_of_numpy_count_as_those_of_python():
    def outcomes(truth):
        class Bounded(Sale):
            def nodes(self):
                return {"A": Buyer(0), "B": Buyer(5)}

            def within_boundary(self, world):
                return truth(world["B"].seats < 3)

            state_constraint = is_final = within_boundary

        def has_one(world):
            return truth(world["B"].seats == 1)

        promises = [
            kind(has_one, name=kind.__name__) for kind in (always, never, possible, eventually, recoverable)
        ]
        promises.append(always(has_one, when=has_one))
        promises.append(every(Buyer, name="every")(lambda buyer: truth(buyer.seats < 2)))
        return [verdict.outcome for verdict in one_search(Bounded(), promises).verdicts]

    assert outcomes(np.bool_) == outcomes(bool)
