"""``everyway learn`` wraps its prose in a terminal."""

import pytest

from everyway.cli.manual import page, wrap_prose


@pytest.mark.parametrize(
    ("text", "wrapped"),
    [
        ("one two three\nfour\n", "one two\nthree four\n"),
        ("- one two three\n- four\n", "- one two\n  three\n- four\n"),
        ("> one two three\n", "> one two\n> three\n"),
        ("一二三四五六七\n", "一二三四五\n六七\n"),
    ],
)
def test_prose_is_wrapped(text, wrapped):
    assert wrap_prose(text, 10) == wrapped


@pytest.mark.parametrize(
    "text", ["```python\none = two + three\n\nfour = five\n```\n", "| one | two |\n|---|---|\n"]
)
def test_code_and_tables_keep_their_lines(text):
    assert wrap_prose(text, 10) == text


def test_no_word_of_a_page_is_lost():
    text = page("tutorial")
    assert wrap_prose(text, 60).replace("\n>", "\n").split() == text.replace("\n>", "\n").split()
