"""A declaration that only resembles a mistake gets no notice."""

import pytest

from everyway import System
from everyway.explorer.mistakes.slips import ineffective_declarations
from everyway.testing import load_module

LAMP = """\
from attrs import frozen
from everyway import *

class Base(Node):
    on_change = None

@frozen
class Lamp(Base):
    is_on: bool = durable(False)

    @choice
    def switch(self):
        return self.become(is_on=True)

    # node

class Room(Protocol):
    # protocol

    def nodes(self):
        return {"lamp": Lamp()}
"""
DIM = "def dim_lamp(self): return self.become(is_on=False)"
GUARDED = "def {0}(self): ...\n    @choice\n    def tell(self):\n        if self.{0}: return self.stay()"


def codes_of(folder, place, code, test=""):
    (folder / "lamp.py").write_text(LAMP.replace(f"# {place}", code))
    (folder / "test_lamp.py").write_text(test)
    return [
        notice.code for notice in ineffective_declarations(System(load_module(folder / "lamp.py").Room()))
    ]


@pytest.mark.parametrize(
    ("place", "mistaken", "code", "right"),
    [
        (
            "node",
            f"{DIM}  # see self.dim_lamp",
            "handler-without-decorator",
            f"{DIM}\n    STEPS = (switch, dim_lamp)",
        ),
        ("node", GUARDED.format("is_free"), "method-not-called", GUARDED.format("on_change")),
        ("node", "can_cash = False", "misspelt-name", "@choice\n    def can_cash(self): ..."),
        ("protocol", "timeout = 5", "misspelt-name", "timeout = 5\n    patience = 2 * timeout"),
    ],
)
def test_a_name_that_has_an_effect_gets_no_notice(tmp_path, place, mistaken, code, right):
    assert (codes_of(tmp_path, place, mistaken), codes_of(tmp_path, place, right)) == ([code], [])


@pytest.mark.parametrize(
    ("place", "declaration", "code", "use"),
    [
        ("protocol", "faults = Faults(losses=1)", "unread-setting", "Room.faults"),
        ("protocol", "timeout = 5", "misspelt-name", "Room.timeout"),
        ("node", DIM, "handler-without-decorator", "Lamp().dim_lamp()"),
    ],
)
def test_a_name_that_another_file_uses_gets_no_notice(tmp_path, place, declaration, code, use):
    assert codes_of(tmp_path, place, declaration) == [code]
    assert codes_of(tmp_path, place, declaration, f"from lamp import *\n{use}") == []
