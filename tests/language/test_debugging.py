"""``print`` and debuggers in a handler."""

from bdb import BdbQuit

import pytest
from attrs import frozen

from everyway import ModelError, Node, Protocol, always, check, choice, durable
from everyway.language.node import state_label


@frozen
class Counter(Node):
    count: int = durable(0)
    is_open: bool = durable(False)

    @choice
    def add(self):
        if self.count == 2:
            print("(Pdb) q")
            raise BdbQuit
        return self.become(count=self.count + 1)


@frozen
class Labelled(Counter):
    def __str__(self):
        return f"[{super().__str__()}]"


class Counting(Protocol):
    def nodes(self):
        return {"counter": Counter()}


@pytest.mark.parametrize(
    ("node", "printed", "label"),
    [(Counter(), "count 0, is open no", "-"), (Counter(1), "count 1", "count 1"), (Labelled(), "[-]", "[-]")],
)
def test_a_node_without_a_label_prints_its_fields(node, printed, label):
    assert (str(node), state_label(node)) == (printed, label)


def test_a_handler_is_not_called_again_after_the_debugger_was_quit(capsys):
    with pytest.raises(ModelError, match=r"Counter\.add .* stopped because the debugger was quit"):
        check(Counting(), always(lambda world: world["counter"].count < 9, name="small"), crashes=0)
    assert capsys.readouterr().out == "(Pdb) q\n"
