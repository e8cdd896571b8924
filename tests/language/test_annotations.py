"""Models without ``from __future__ import annotations``, whose annotations Python evaluates on demand."""

import runpy

import pytest
from attrs import frozen

from everyway import ModelError, Node, Protocol, check, choice, durable


def alone(node):
    class Alone(Protocol):
        def nodes(self):
            return {"A": node}

    return Alone()


def test_fields_are_listed_in_the_order_of_their_annotations():
    @frozen
    class Account(Node):
        euros: int = durable(1)
        cents: int = durable(0)

        @choice
        def spend(self) -> object:
            return self.become(euros=0)

    assert str(Account(2, 5)) == "euros 2, cents 5"
    assert check(alone(Account())).statistics.states == 2


def test_a_missing_frozen_is_an_error():
    class Forgot(Node):
        count: int = 0

    with pytest.raises(ModelError, match="Forgot declares the field 'count'"):
        check(alone(Forgot()))


def test_a_field_called_id_is_an_error():
    @frozen
    class Numbered(Node):
        id: int = 0

    with pytest.raises(ModelError, match="declares a field 'id'"):
        check(alone(Numbered()))


UNDEFINED_NAMES = """
from typing import ClassVar
from attrs import frozen
from everyway import Message, Node, Protocol, Shared, action, choice, durable, on

class Ping(Message): ...

@frozen
class Worker(Node):
    limit: ClassVar[Undefined] = 1
    done: Undefined = durable(False)

    @choice
    def start(self) -> Undefined:
        if not self.done:
            return self.become(done=True).send("A", Ping())

    @on(Ping)
    def receive(self, message: Undefined) -> Undefined:
        return self.stay()

class Alone(Protocol):
    def nodes(self) -> Undefined:
        return {"A": Worker()}

class Switch(Shared):
    def variables(self):
        return {"on": False}

    @action
    def flip(self, now: Undefined):
        now.on = not now.on
"""


def test_annotations_may_use_names_that_only_type_checkers_import(tmp_path):
    file = tmp_path / "typed.py"
    file.write_text(UNDEFINED_NAMES)
    names = runpy.run_path(str(file))
    assert [check(names[name]()).statistics.states for name in ("Alone", "Switch")] == [3, 2]
