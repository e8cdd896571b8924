r"""Names, values and reasons may hold anything: what commands a terminal or hides is written out, as in "\x1b"."""

import json
import unicodedata
from xml.etree import ElementTree

import pytest

from everyway.cli.target import find_target
from everyway.testing import assert_holds

BAD = "\x00\x07\x1b[2J\x7f\x9b\u202e\u200b\ud800\ufffe\uffff\u2028\x85\r"
WRITTEN = r"\x00\x07\x1b[2J\x7f\x9b\u202e\u200b\ud800\ufffe\uffff\u2028\x85\r"
MODEL = rf'''
from attrs import frozen

from everyway import Message, Node, Protocol, always, broken, choice, never, on, parameter, volatile

BAD = {BAD!a}


@frozen
class Call(Message):
    """A message.\x1b[31m"""

    words: str = ""


@frozen
class Caller(Node):
    """Calls.\x9b31m"""

    peer: str
    state: str = volatile("idle" + BAD)

    def __str__(self):
        return self.state

    @choice
    def call(self):
        if self.state.startswith("idle"):
            return self.become(state="called").send(self.peer, Call(BAD + "\n")).because("why" + BAD)

    @on(Call)
    def answer(self):
        return self.become(state="answered\n" + BAD)


@frozen
class Hostile(Protocol):
    """Calls.\u202e"""

    words: str = parameter("d" + BAD, help="help" + BAD)

    @classmethod
    def title(cls):
        return "title" + BAD + "\n"

    def nodes(self):
        return {{"A" + BAD + "\n": Caller("B\u202e\\"), "B\u202e\\": Caller("A" + BAD + "\n")}}

    def promises(self):
        def is_answered(world):
            answered = [node for node in world if node.state.startswith("answered")]
            return broken("reason" + BAD + "\nand more", answered) if answered else True

        return [always(is_answered, name="name" + BAD + "\n")]


class Raises(Hostile):
    def promises(self):
        def fails(world):
            raise ValueError("error" + BAD)

        return [always(fails, name="fails")]
'''


@pytest.fixture
def hostile(tmp_path):
    path = tmp_path / "hostile.py"
    path.write_text(MODEL, encoding="utf-8")
    return f"{path}:Hostile"


def is_harmless(text: str) -> bool:
    """Return whether every line consists of visible characters and spaces."""
    return all(
        not unicodedata.category(one).startswith("C") and one not in "\u2028\u2029"
        for line in text.split("\n")
        for one in line
    )


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("words", "description"),
    [
        (["check", "--max-work", "0.5"], "title" + WRITTEN),
        (["check", "--crashes", "0"], "title" + WRITTEN),
        (["check", "--verbose", "--ascii"], f"A{WRITTEN}\\n"),
        (["simulate", "--walks", "5"], "title" + WRITTEN),
        (["show"], f"name{WRITTEN}\\n"),
        (["check", "--help"], "help" + WRITTEN),
    ],
)
def test_control_characters_are_escaped_in_the_terminal(everyway, hostile, words, description):
    command, *options = words
    result = everyway(command, hostile, *options)
    assert is_harmless(result.stdout)
    assert result.stderr == ""
    assert description in result.stdout
    path = hostile.removesuffix(":Hostile")  # `show` never wraps it, so that it can be copied
    # A word of a command is never broken, so that the command can be copied.
    prose = [line for line in result.stdout.split("\n") if not line.startswith(("everyway check ", "  -p "))]
    assert max(len(line) for line in prose if line.strip() != path) <= 80


@pytest.mark.slow
def test_pictures_can_be_opened(everyway, hostile, tmp_path):
    for pictures in (("run.svg", "states.svg"), ("run.gv", "states.gv"), ("run.png",)):
        options = zip(("--diagram", "--graph"), (tmp_path / name for name in pictures), strict=False)
        result = everyway("check", hostile, "--crashes", 0, *(word for option in options for word in option))
        assert (result.exit_code, result.stderr) == (1, "")
    for name in ("run.svg", "states.svg", "run.gv", "states.gv"):
        text = (tmp_path / name).read_text(encoding="utf-8")
        assert is_harmless(text.replace("\t", ""))
        assert (r"\\x00\\x07\\x1b[2J" if name.endswith(".gv") else r"\x00\x07\x1b[2J") in text
        if name.endswith(".svg"):
            ElementTree.fromstring(text)
    assert (tmp_path / "run.png").read_bytes().startswith(b"\x89PNG")


def test_markup_is_escaped_in_the_page(everyway, hostile, tmp_path):
    result = everyway("check", hostile, "--report", tmp_path / "run.html", "--quiet")
    assert (result.exit_code, result.stderr) == (1, "")
    assert is_harmless((tmp_path / "run.html").read_text(encoding="utf-8"))


def test_json_is_exact(everyway, hostile):
    result = everyway("check", hostile, "--crashes", "0", "--json")
    assert is_harmless(result.stdout)
    report = json.loads(result.stdout)
    assert report["model"] == {"title": f"title{BAD}\n", "variant": None, "parameters": {"words": f"d{BAD}"}}
    (verdict,) = report["verdicts"]
    assert verdict["reason"] == f"reason{BAD}\nand more"
    assert verdict["trace"]["nodes"][0]["id"] == f"A{BAD}\n"


def test_control_characters_are_escaped_in_errors(everyway, hostile):
    description = everyway.complaint("check", hostile.replace(":Hostile", ":Raises"))
    assert f"property 'fails' raised ValueError: error{WRITTEN}" in description
    assert is_harmless(description)


def test_control_characters_are_escaped_in_assertion_messages(hostile):
    with pytest.raises(AssertionError) as raised:
        assert_holds(find_target(hostile))
    assert f"violated in 2 steps: reason{WRITTEN}\nand more" in str(raised.value)
    assert is_harmless(str(raised.value))
