"""A promise that the model's file defines and nothing uses gets a notice."""

import importlib
import sys

import pytest

from everyway import System
from everyway.explorer.check import Check
from everyway.invariants.machinery.unused import unused_promises
from everyway.language.finding import Finding

MODULE = "little_shop"
MODEL = """
from everyway import Shared, always, eventually
from everyway.invariants.atomic_commit import agreement

@always
def listed(state):
    return True

@always
def is_paid(state):
    return state.is_paid

class Shop(Shared):
    def promises(self):
        is_paid = listed
        return [is_paid]
"""
NOTICE = Finding(
    "promise-never-used",
    "little_shop.py defines the promise 'is paid', but nothing uses it, so it was not checked: add is_paid to "
    "promises(), or to extra_promises() to check it only with -p",
)


@pytest.fixture
def load(tmp_path, monkeypatch):
    def load(more="", **files):
        folder = tmp_path / "project"
        folder.mkdir()
        for name, text in {"little_shop": MODEL + more, **files}.items():
            (folder / f"{name}.py").write_text(text)
        monkeypatch.syspath_prepend(folder)
        return importlib.import_module("little_shop")

    yield load
    sys.modules.pop("little_shop", None)


def test_a_promise_that_is_defined_and_never_read_gets_a_notice(load):
    assert unused_promises(load().Shop()) == (NOTICE,)


def test_the_promises_of_a_protocol_with_nodes_are_examined_too(load):
    more = "from everyway.models.gray_lamport import TwoPhase\nclass Own(TwoPhase): ..."
    assert unused_promises(System(load(more).Own())) == (NOTICE,)


def test_a_promise_in_the_body_of_a_class_gets_a_notice(load):
    more = "class Other(Shop):\n    is_shipped = eventually(is_paid, name='is shipped')"
    [notice] = unused_promises(load(more).Other())
    assert notice.subject == "is shipped"


@pytest.mark.parametrize(
    "more",
    [
        "class Strict(Shop):\n    variant = 'strict'\n    def promises(self): return [is_paid]",
        "class Other(Shared):\n    def promises(self): return [listed & is_paid]",
        "def test_it(): check(Shop(), is_paid)",
        "class Shop(Shop):\n    def promises(self): return [globals()['is_paid']]",
        "class Other(Shop):\n    def promises(self): return [globals()['is_' + 'paid']]",
        "class Shop(Shop):\n    def extra_promises(self): return [is_paid]",
        "class Shop(Shop):\n    def promises(self): return [is_paid] if self.is_strict else []\n    is_strict = 0",
        "def test_it(): check(Shop(), f'{__file__}:is-paid')",
    ],
    ids=[
        "variant",
        "formula",
        "test",
        "by reflection",
        "by a variant's reflection",
        "extra",
        "parameter",
        "word",
    ],
)
def test_a_promise_that_its_file_uses_gets_none(load, more):
    assert unused_promises(load(more).Shop()) == ()


def test_a_promise_that_a_decorator_has_collected_gets_none(load):
    more = "ALL = [is_paid]\ndef kept(one): return ALL.append(one) or one\n@kept\n@always\ndef is_kept(state): ..."
    assert unused_promises(load(more).Shop()) == ()


def test_a_variant_in_another_file_may_use_it(load):
    assert unused_promises(load(strict_shop="from little_shop import is_paid").Shop()) == ()


def test_a_check_knows_whether_its_promises_were_selected(load):
    model = load("class Shop(Shop):\n    def variables(self): return {'is_paid': True}").Shop()
    assert [Check.of(model, asked).selects_promises for asked in (None, "listed")] == [False, True]


def test_a_promise_that_is_being_checked_gets_none(load):
    module = load()
    assert unused_promises(module.Shop(), [vars(module)["is_paid"]]) == ()


@pytest.mark.parametrize(
    ("test", "notices"),
    [
        ("from little_shop import is_paid", ()),
        ("import little_shop as shop\nshop.is_paid", ()),
        (f"COMMAND = 'check -p {MODULE}.py:is-paid'", ()),
        ("from other_shop import is_paid", (NOTICE,)),
        ("import little_shop  # is_paid", (NOTICE,)),
    ],
)
def test_a_test_beside_the_model_may_use_it(load, test, notices):
    assert unused_promises(load(test_shop=test).Shop()) == notices
