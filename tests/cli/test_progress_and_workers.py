"""The progress display has no thread, which would limit a command to one core."""

import importlib
import io
import sys
import threading

import pytest

from everyway.cli.program import app


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.mark.parametrize(
    ("words", "module", "search"),
    [("compare 2pc 3pc", "api.compare", "compare"), ("strength 2pc", "cli.commands.strength", "run")],
)
def test_a_search_on_a_terminal_starts_without_a_new_thread(monkeypatch, words, module, search):
    before, added = set(threading.enumerate()), []

    def record_threads(*_, **__):
        added.append(set(threading.enumerate()) - before)
        raise KeyboardInterrupt

    command = importlib.import_module(f"everyway.{module}")
    screen = Terminal()
    monkeypatch.setattr(command, search, record_threads)
    monkeypatch.setenv("TERM", "xterm")
    monkeypatch.setattr(sys, "stderr", screen)
    assert app(words.split(), standalone_mode=False) == 130
    assert "checking" in screen.getvalue()
    assert added == [set()]
