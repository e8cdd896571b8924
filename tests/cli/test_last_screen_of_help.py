"""In a terminal, ``list`` and ``learn`` end with where to start. Piped output has no such ending."""

import re

import pytest

from everyway.cli.manual import page, pages
from everyway.cli.terminal import results


@pytest.fixture
def terminal(monkeypatch):
    def results_in_terminal():
        monkeypatch.setattr(results(), "isatty", lambda: True)
        return results()

    for module in ("learn", "models"):
        monkeypatch.setattr(f"everyway.cli.commands.{module}.results", results_in_terminal)


def last_lines(result):
    return " ".join(result.stdout.splitlines()[-8:])


def test_the_list_ends_with_the_classics(everyway, terminal):
    assert "The classics: 2pc, 3pc, " in last_lines(everyway("list"))


def test_the_language_ends_with_the_first_pages(everyway, terminal):
    named = re.findall(r"`everyway learn (\w+)`", last_lines(everyway("learn")))
    assert named == ["tutorial", "results", "classics", "testing"]
    assert set(named) <= set(pages())
    assert "Where to start" not in everyway("learn", "results").stdout


def test_piped_output_has_no_such_ending(everyway):
    assert everyway("learn").stdout == page() + "\n"
    assert "The classics: 2pc" not in everyway("list").stdout


def test_the_list_recommends_a_quick_command(everyway):
    assert everyway("list").stdout.splitlines()[-2:] == [
        "Next: `everyway show 2pc`, or `everyway check 2pc --crashes 1`.",
        "Without options, `check` tries all kinds of faults, which can take minutes.",
    ]
