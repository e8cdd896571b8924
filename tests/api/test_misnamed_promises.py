"""A model whose promises are under another name than ``promises`` is refused, instead of passing with none."""

import functools

import pytest
from attrs import frozen

import everyway as ew
from everyway.invariants import atomic_commit
from everyway.testing import assert_holds


@frozen
class Lamp(ew.Node):
    is_on: bool = ew.durable(False)

    @ew.choice
    def switch_on(self):
        return self.become(is_on=True)


@ew.always
def stays_dark(world):
    return not world["lamp"].is_on


class Room(ew.Protocol):
    def nodes(self):
        return {"lamp": Lamp()}

    def dark(self, name):
        return ew.never(lambda world: world[name].is_on, name="dark")


class DarkRoom(Room):
    def promises(self):
        return [stays_dark]


def import_late(self):
    from everyway.invariants import consensus

    return consensus.promises


def generate(self):
    yield stays_dark


@pytest.mark.parametrize(
    "member",
    [
        lambda self: [stays_dark],
        lambda self: [ew.always(lambda world: False, name="false")],
        lambda self: atomic_commit.promises,
        lambda self: list(generate(self)),
        generate,
        import_late,
        property(generate),
        staticmethod(lambda: stays_dark),
        (stays_dark,),
        functools.cache(lambda self: [stays_dark]),
        functools.cached_property(lambda self: [stays_dark]),
        lambda self: [self.dark("lamp")],
        lambda self: DarkRoom().promises(),
    ],
)
def test_any_member_with_promises_is_named(member):
    with pytest.raises(ew.ModelError, match=r"Draft\.rules has promises"):
        ew.check(type("Draft", (Room,), {"rules": member}))


class Misnamed(Room):
    def invariants(self):
        return [stays_dark]


@pytest.mark.parametrize("ask", [ew.check, ew.simulate, ew.climb, ew.strength, assert_holds])
def test_every_function_refuses(ask):
    with pytest.raises(ew.ModelError, match=r"Misnamed\.invariants has promises"):
        ask(Misnamed)


def test_a_named_promise_is_still_checked():
    assert ew.check(Misnamed, stays_dark).outcome is ew.Outcome.VIOLATED


def test_a_model_may_have_no_promises_and_its_other_methods_are_not_called():
    class Silent(Misnamed):
        def promises(self):
            return []

    class Deployable(Room):
        def deploy(self):
            import os

            pytest.fail(f"it was called in {os.getcwd()}")

    assert ew.check(Silent).verdicts == ew.check(Deployable).verdicts == ()
