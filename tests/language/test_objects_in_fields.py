"""Objects that nodes and models hold in their fields are part of the model's code."""

import time

import pytest
from attrs import frozen

from everyway import ModelError, Node, Protocol, Shared, action, always, check, choice, volatile
from everyway.code import client


class Timed:
    @property
    def allows(self):
        return time.time() > 0


class Remembering:
    def __init__(self):
        self.asked = 0

    @property
    def allows(self):
        self.asked = 1
        return True


@frozen
class Worker(Node):
    policy: object
    inside: bool = volatile(False)

    @choice
    def enter(self):
        return self.become(inside=self.policy.allows)


@frozen
class WithNodes(Protocol):
    policy: object

    def nodes(self):
        return {"A": Worker(self.policy)}


@frozen
class WithVariables(Shared):
    policy: object

    def variables(self):
        return {"inside": False}

    @action
    def enter(self, now):
        now.inside = self.policy.allows


@pytest.mark.parametrize(
    ("model", "policy", "words"),
    [
        (WithNodes, Timed, r"test_objects_in_fields.py, line \d+, calls time\.time"),
        (WithVariables, Timed, r"test_objects_in_fields.py, line \d+, calls time\.time"),
        (WithNodes, Remembering, "Worker.policy holds a Remembering"),
        (WithVariables, Remembering, "the object in the field 'policy' of WithVariables changed"),
    ],
)
def test_an_impure_object_in_a_field_is_an_error(model, policy, words):
    with pytest.raises(ModelError, match=words):
        check(model(policy()))


class Breaker:
    def is_open(self):
        return time.monotonic() > 30


BREAKER = Breaker()


async def pay():
    return BREAKER.is_open()


def test_a_clock_behind_a_global_object_of_production_code_is_an_error():
    class Payment(Protocol):
        def nodes(self):
            return {"app": client(pay)}

    line = Breaker.is_open.__code__.co_firstlineno + 1
    with pytest.raises(ModelError, match=rf"test_objects_in_fields.py, line {line}, calls time\.monotonic"):
        check(Payment(), always(lambda world: True, name="anything"))
