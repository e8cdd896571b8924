"""``print`` and debuggers in a handler."""

import io
import sys
from bdb import BdbQuit

import pytest
from attrs import frozen

from everyway import ModelError, Node, Protocol, always, check, choice, durable
from everyway.cli.frontier_progress import search_progress
from everyway.cli.progress import spinner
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


def test_a_promise_is_not_evaluated_again_after_the_debugger_was_quit(capsys):
    def is_zero(world):
        if world["counter"].count:
            print("(Pdb) q")
            raise BdbQuit
        return True

    with pytest.raises(ModelError, match="'is zero' stopped because the debugger was quit"):
        check(Counting(), always(is_zero), max_depth=1)
    assert capsys.readouterr().out == "(Pdb) q\n"


@frozen
class Paused(Counter):
    @choice
    def add(self):
        breakpoint()
        return self.become(count=1)


class Pausing(Protocol):
    def nodes(self):
        return {"counter": Paused()}


def test_a_breakpoint_stops_in_the_handler_also_when_its_purity_is_tested(monkeypatch):
    callers = set()
    monkeypatch.setattr(sys, "breakpointhook", lambda: callers.add(sys._getframe(1).f_code.co_name))
    check(Pausing(), always(lambda world: world["counter"].count < 9, name="small"), crashes=0)
    assert callers == {"add"}


def test_a_debugger_that_quits_by_exiting_is_not_blamed_on_the_model(monkeypatch):
    monkeypatch.setattr(sys, "breakpointhook", lambda: exec("raise SystemExit(1)", {"__name__": "pdb"}))
    with pytest.raises(ModelError, match=r"line \d+, .*: stopped because the debugger was quit"):
        check(Pausing(), always(lambda world: world["counter"].count < 9, name="small"), crashes=0)


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.mark.parametrize(
    "display",
    [lambda: spinner("searching"), lambda: search_progress(is_wanted=True, ascii_only=False)],
    ids=["single check", "automatic search"],
)
def test_the_progress_display_ends_when_the_terminal_is_read(monkeypatch, display):
    screen, show_cursor = Terminal(), "\x1b[?25h"
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(sys, "stderr", screen)
    monkeypatch.setattr(sys, "stdin", io.StringIO("continue\n"))
    with display():
        assert show_cursor not in screen.getvalue()
        assert input() == "continue"
        assert show_cursor in screen.getvalue()
