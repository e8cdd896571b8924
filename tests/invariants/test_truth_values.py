"""Promises have no truth value, and no result of a predicate makes one hold by accident."""

import pytest
from testkit.one_search import one_search

from everyway import (
    ModelError,
    Shared,
    action,
    always,
    broken,
    check,
    eventually,
    every_step,
    leads_to,
    never,
    never_again,
    possible,
    recoverable,
    simulate,
)


class Lock(Shared):
    """Ann takes the lock, and never releases it."""

    def variables(self):
        return {"owner": None}

    @action
    def take(self, now):
        if now.owner is None:
            now.owner = "ann"


def owner(state):
    return state.owner is not None and state.owner


def is_held(state):
    return state.owner is not None


def is_free(state):
    return state.owner is None


def free_or_reason(state):
    return is_free(state) or f"{state.owner} has the lock"


def anything(*_):
    return True


@pytest.fixture(params=["auto", "reference"])
def outcome(request):
    return lambda promise: one_search(Lock(), promise, engine=request.param).outcome.value


@pytest.mark.parametrize("make", [always, never, possible, recoverable, every_step, eventually])
@pytest.mark.parametrize(
    "use", [lambda p: p and p, lambda p: p or p, lambda p: not p, lambda p: all([p]), lambda p: 1 if p else 0]
)
def test_a_promise_has_no_truth_value(make, use):
    with pytest.raises(ModelError, match=r"(?s)'is held' has no truth value.*&, \| and ~"):
        use(make(is_held))


def test_a_formula_has_no_truth_value():
    with pytest.raises(ModelError, match="no truth value"):
        bool(eventually(is_held).formula)


@pytest.mark.parametrize(
    ("promise", "expected"),
    [
        (eventually(is_held) & always(is_free), "violated"),
        (always(is_free) & eventually(is_held), "violated"),
        (always(is_free) | eventually(is_held), "holds"),
        (~always(is_free), "holds"),
        (~eventually(is_held), "violated"),
        (~always(free_or_reason), "holds"),
        (~eventually(always(free_or_reason)), "holds"),
        (never(owner) & always(anything), "violated"),
        (never(lambda s: is_held(s) and broken("held"), name="held") & always(anything), "violated"),
        (~never(owner), "holds"),
        (always(is_free, when=owner) & always(anything), "violated"),
        (always(is_held, when=owner) & always(anything), "holds"),
    ],
    ids=str,
)
def test_operators_keep_the_meaning_of_their_operands(outcome, promise, expected):
    assert outcome(promise) == expected


@pytest.mark.parametrize(
    ("combine", "words"),
    [
        (lambda: possible(is_held) & always(is_free), "list both in promises"),
        (lambda: always(is_free) | recoverable(is_held), "inside the predicate"),
        (lambda: every_step(anything) | always(is_free), r"'anything' \(on every step\)"),
        (lambda: ~possible(is_held), r"never\(p\)"),
        (lambda: eventually(is_held) & is_free, "the function is_free is not one"),
        (lambda: is_free | eventually(is_held), "the function is_free is not one"),
        (lambda: True & eventually(is_held), "True is not one"),
        (lambda: always(eventually(is_held)), "always_eventually"),
        (lambda: always(is_free, when=possible(is_held)), "when= takes a function"),
        (lambda: always(is_free, when=False), "when= takes a function"),
    ],
)
def test_what_cannot_be_combined_is_an_error(combine, words):
    with pytest.raises(ModelError, match=words):
        combine()


PREMISES = [
    leads_to(owner, is_free),
    always(is_free, when=owner),
    never(is_held, when=owner),
    recoverable(is_free, when=owner),
    every_step(lambda *_: False, when=lambda before, action, after: after.owner, name="no step"),
]


@pytest.mark.parametrize("promise", PREMISES, ids=str)
def test_a_name_is_true_in_a_premise(outcome, promise):
    assert outcome(promise) == "violated"


@pytest.mark.parametrize("promise", PREMISES, ids=str)
def test_a_name_is_true_in_a_premise_of_a_simulation(promise):
    assert simulate(Lock(), promise, walks=2).outcome.value == "violated"


@pytest.mark.parametrize("answer", ["", broken("not yet")])
def test_an_empty_string_and_broken_are_false_in_a_premise(outcome, answer):
    assert outcome(always(lambda s: False, when=lambda s: answer, name="vacuous")) == "holds"


@pytest.mark.parametrize("promise", [~eventually(owner), leads_to(eventually(owner), is_free)], ids=str)
def test_a_name_under_a_negation_is_an_error(outcome, promise):
    with pytest.raises(ModelError, match=r"(?s)returned 'ann'.*bool\(\.\.\.\)"):
        outcome(promise)


def test_a_name_that_becomes_false_again_is_an_error():
    class Released(Lock):
        @action
        def release(self, now):
            now.owner = None

    with pytest.raises(ModelError, match=r"(?s)returned 'ann'.*bool\(\.\.\.\)"):
        check(Released(), never_again(owner))


async def awaited(state):
    return True


@pytest.mark.parametrize(
    ("predicate", "words"),
    [
        (lambda s: eventually(is_held), "returned the promise 'is held'"),
        (lambda s: (False for _ in range(2)), "returned a generator"),
        (awaited, "returned a coroutine"),
        (lambda s: is_held, "returned the function is_held"),
    ],
)
@pytest.mark.parametrize(
    "make",
    [
        lambda p: always(p, name="it holds"),
        lambda p: always(anything, when=p),
        lambda p: leads_to(p, is_held, name="it follows"),
    ],
)
def test_objects_that_python_calls_true_are_errors(outcome, make, predicate, words):
    with pytest.raises(ModelError, match=words):
        outcome(make(predicate))
