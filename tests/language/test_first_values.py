"""``each`` and ``one_of`` declare the initial values of shared variables; ``@action`` declares their updates."""

import pytest
from attrs import frozen

from everyway import Map, ModelError, Shared, action, check, each, one_of


def model_with(first):
    class Model(Shared):
        def variables(self):
            return {"x": first()}

        @action
        def idle(self, now):
            pass

    return Model()


@pytest.mark.parametrize(
    ("first", "states"),
    [
        (lambda: each(range(3), lambda n: n == 0), [(True, False, False)]),
        (lambda: each({"a": 1, "b": 2}), [(1, 2)]),
        (lambda: each(["a", "b"], {"b": 2, "a": 1}), [(1, 2)]),
        (lambda: each(["a", "b"], str.upper), [("A", "B")]),
        (lambda: each(range(2), lambda n: one_of(1, 2) if n else 0), [(0, 1), (0, 2)]),
        (lambda: each(["a"], Map({"a": 1})), [(Map({"a": 1}),)]),
        (lambda: each(["a", "a"], 0), [(0,)]),
        (lambda: one_of(0, one_of(1, 2)), [(0,), (1,), (2,)]),
        (lambda: one_of((1, 2)), [((1, 2),)]),
    ],
)
def test_initial_states(first, states):
    assert [tuple(state.values()) for state in model_with(first).initial()] == states


@pytest.mark.parametrize(
    ("first", "words"),
    [
        (one_of, "Model.variables: one_of has no values"),
        (lambda: each("ab", lambda key: one_of()), "one_of has no values"),
        (lambda: one_of(range(3)), r"one_of\(\*values\)"),
        (lambda: one_of(n for n in range(3)), r"one_of\(\*values\)"),
        (lambda: each(3, 0), "such as range"),
        (lambda: each(range(3)), "keys and their initial value"),
        (lambda: each(["a", "b"], {"a": 1}), r"initial values for \['a'\]"),
        (lambda: each("ab", frozenset), "the type frozenset"),
        (lambda: each("ab", lambda: 0), "takes 0 positional arguments"),
        (lambda: each("ab", [1, 2]), "a list"),
        (lambda: each("ab", iter([1, 2])), "x is an iterator"),
        (lambda: each("ab", each("cd", 0)), "use tuples as keys"),
        (lambda: (one_of(0, 1), 2), "x: one_of"),
    ],
)
def test_a_declaration_without_a_meaning_is_an_error(first, words):
    with pytest.raises(ModelError, match=words):
        check(model_with(first))


def test_equal_models_keep_their_own_values():
    @frozen
    class Split(Shared):
        cents: float

        @property
        def amounts(self):
            return [self.cents]

        def variables(self):
            return {"x": self.cents}

        @action(amount="amounts")
        def pay(self, now, amount):
            now.x = amount

    for cents in (5, 5.0):
        model = Split(cents)
        [start] = model.initial()
        [(_, after)] = model.steps(start)
        assert type(start.x) is type(after.x) is type(cents)


def test_one_of_in_an_action_points_to_pick():
    class Choosing(Shared):
        def variables(self):
            return {"x": 0}

        @action
        def choose(self, now):
            now.x = one_of(1, 2)

    with pytest.raises(ModelError, match=r"now\.pick"):
        check(Choosing())


def test_an_action_needs_no_brackets():
    class Switch(Shared):
        def variables(self):
            return {"on": False}

        @action
        def flip(self, now):
            now.on = not now.on

    assert check(Switch()).statistics.states == 2


def generating(self, now):
    yield


@pytest.mark.parametrize(
    ("given", "words"),
    [
        (lambda self, now, worker: None, r"@action\(worker=\.\.\.\)"),
        ("everyone", "range of each argument by name"),
        (generating, "with yield or async its body would never run"),
    ],
)
def test_what_cannot_be_an_action_is_an_error(given, words):
    with pytest.raises(ModelError, match=words):
        action(given)
