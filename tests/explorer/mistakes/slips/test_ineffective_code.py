"""Code without effect is named with its line, by a single check and by the automatic search."""

import pytest

from everyway import ModelError, check, climb
from everyway.testing import load_module

SHOP = """\
from everyway import *; import attrs, copy

@always
def in_stock(now):
    return now.stock >= 0

@possible
def sold(now):
    return now.stock < 30

class Shop(Shared):
    def variables(self):
        return {"stock": 30}

    @action
    def sell(self, now):
        if now.stock:
            now.stock -= 1

    @action
    def refill(self, now):
        now.stock = 30

    def promises(self):
        return [in_stock, sold]
"""
ANSWER, REFILL = "    return now.stock >= 0\n", "        now.stock = 30\n"
LOOP = "    for count in (1, now.stock):\n"


def shop(folder, old, new):
    assert old in SHOP
    (folder / "draft.py").write_text(SHOP.replace(old, new), encoding="utf-8")
    return load_module(folder / "draft.py").Shop()


@pytest.mark.parametrize(
    ("old", "new", "text"),
    [
        ("def refill", "def sell", "line 16: sell is defined again in line 21"),
        (
            "@possible",
            f"@always\ndef sold(now):\n{ANSWER}@possible",
            "line 8: sold is defined again in line 11",
        ),
        (REFILL, f"{REFILL}        now.stock == 0\n", "line 23: the result of `now.stock == 0` is not used"),
        (REFILL, f"{REFILL}        now.stock + 1\n", "line 23: the result of `now.stock + 1` is not used"),
        (
            REFILL,
            f"{REFILL}        copy.replace(self)\n",
            "line 23: the result of `copy.replace(self)` is not",
        ),
        (
            REFILL,
            f"{REFILL}        new = attrs.evolve(self)\n",
            "line 23: the result of `attrs.evolve(self)`",
        ),
        (ANSWER, f"{LOOP}        return count >= 0\n", "line 5: this loop returns at its first item"),
        (
            ANSWER,
            f"{LOOP}        if count < 0: return False\n        else: return True\n",
            "line 5: this loop",
        ),
        ("[in_stock, sold]", "[sold]", "defines the promise 'in stock', but nothing uses it"),
    ],
)
def test_a_slip_gets_one_notice(tmp_path, old, new, text):
    model = shop(tmp_path, old, new)
    [notice] = check(model).notices
    assert text in notice.text
    assert climb(model, max_work=0.2, workers=1).notices == (notice.text,)


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (ANSWER, f"{LOOP}        if count < 0: return False\n    return True\n"),
        (ANSWER, f"{LOOP}        if count >= 0: continue\n        return False\n    return True\n"),
        (ANSWER, "    for _ in range(-now.stock):\n        return False\n    return True\n"),
        (REFILL, f"{REFILL}        try: now.stock + 1\n        except TypeError: pass\n"),
        (REFILL, "        new = copy.replace(self)\n        now.stock = 30 * (new == self)\n"),
        ("@possible", "def sold(now): ...\nKEPT = [sold]\n@possible"),
    ],
)
def test_similar_code_that_is_correct_gets_none(tmp_path, old, new):
    assert list(check(shop(tmp_path, old, new)).notices) == []


def test_a_method_that_the_model_overrides_gets_none(tmp_path):
    fixed = f"class Fixed(Shop):\n    @action\n    def refill(self, now):\n{REFILL}"
    (tmp_path / "draft.py").write_text(SHOP.replace(REFILL, f"{REFILL}        now.stock + 1\n") + fixed)
    assert check(load_module(tmp_path / "draft.py").Fixed()).notices == ()


def test_promises_without_a_return(tmp_path):
    with pytest.raises(ModelError, match=r"Shop\.promises: it returned None\. Return the list"):
        check(shop(tmp_path, "return [in_stock", "[in_stock"))
