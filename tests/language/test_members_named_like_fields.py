"""A member with the name of a field is refused, because attrs would drop it and another design would be checked."""

import runpy

import pytest
from attrs import frozen

from everyway import REMOVED, ModelError, Node, Protocol, always, check, choice, durable

IMPORTS = "from functools import cached_property\nfrom attrs import field, frozen\nfrom everyway import *\n"
FIELD = "    retry: int = field(default=0)\n"
FORMS = {
    "field above": "@frozen\nclass Design({base}):\n{field}{member}",
    "field below": "@frozen\nclass Design({base}):\n{member}{field}",
    "inherited field": "@frozen\nclass Old({base}):\n{field}@frozen\nclass Design(Old):\n{member}",
    "undecorated subclass": "@frozen\nclass Old({base}):\n{field}class Design(Old):\n{member}",
    "mixin": "@frozen\nclass Old({base}):\n{field}class Mixin:\n{member}@frozen\nclass Design(Mixin, Old): ...",
    "in a function": "if True:\n  def make():\n   class Design({base}):\n{member}{field}make()",
}
HIDING_FORMS = {
    "inherited member": "class Old({base}):\n{member}@frozen\nclass Design(Old):\n{field}",
    "last mixin": "@frozen\nclass Old({base}):\n{field}class Mixin:\n{member}class Design(Old, Mixin): ...",
    "frozen mixin": "@frozen(slots=False)\nclass Mixin:\n{field}{member}@frozen\nclass Design(Mixin, {base}): ...",
}
STEPS = [("Node", "@choice"), ("Process", "@timeout"), ("Shared", "@action")]
OTHERS = [
    ("Protocol", "@property"),
    ("Message", "@property"),
    ("Observer", "@staticmethod"),
    ("Node", "@(lambda f: f)"),
]


def assert_refused(tmp_path, form, base, decorator):
    member = f"    {decorator}\n    def retry(self, now=None): ...\n"
    source = IMPORTS + form.format(base=base, field=FIELD, member=member)
    (tmp_path / "design.py").write_text(source, encoding="utf-8")
    with pytest.raises(ModelError, match=r"Design\.retry is both a field and a method\. Rename") as refusal:
        runpy.run_path(str(tmp_path / "design.py"))
    assert refusal.value.line == source.splitlines().index(f"    {decorator}") + 1


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize(("base", "decorator"), [*STEPS, *OTHERS, ("Protocol", "@cached_property")])
def test_a_member_that_attrs_would_drop_is_refused_with_its_line(tmp_path, form, base, decorator):
    assert_refused(tmp_path, FORMS[form], base, decorator)


@pytest.mark.parametrize("form", HIDING_FORMS)
@pytest.mark.parametrize(("base", "decorator"), STEPS)
def test_a_field_must_not_hide_a_handler_or_an_action(tmp_path, form, base, decorator):
    assert_refused(tmp_path, HIDING_FORMS[form], base, decorator)


def limit():
    return 1


@frozen
class Payer(Node):
    paid: int = durable(0)
    attempts: int = 1

    @property
    def price(self):
        return 1

    @choice
    def pay(self):
        if self.paid < self.attempts * self.price:
            return self.become(paid=self.paid + 1)


def count_states(node):
    class Payment(Protocol):
        def nodes(self):
            return {"payer": node}

    return check(Payment(), always(lambda world: world["payer"].paid >= 0), crashes=0).statistics.states


def test_a_new_default_without_a_type_is_refused():
    with pytest.raises(
        ModelError, match=r"Eager\.attempts has no effect, because 'attempts' is a field of Payer"
    ):

        @frozen
        class Eager(Payer):
            attempts = 2


def test_a_new_default_without_the_decorator_is_refused():
    class Eager(Payer):
        attempts: int = 2

    with pytest.raises(ModelError, match=r"Eager\.attempts has no effect.*decorated with @frozen"):
        count_states(Eager())


def test_overrides_that_take_effect_are_accepted():
    @frozen
    class Dearer(Payer):
        attempts: int = 2
        price: int = 3
        limit: object = limit

    class Same(Payer):
        attempts = 1

    class Constructed(Payer):
        attempts = 4

        def __init__(self, **fields):
            super().__init__(**{"attempts": type(self).attempts, **fields})

    class Idle(Payer):
        pay = REMOVED

    @frozen
    class Paid(Idle):
        pay: int = 0

    assert [count_states(kind()) for kind in (Dearer, Same, Constructed, Paid)] == [7, 2, 5, 1]
