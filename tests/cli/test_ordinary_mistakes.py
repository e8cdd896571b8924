"""An ordinary mistake in a model is accepted or gets an error that says what to write, never "internal error"."""

import pytest
from attrs import frozen

from everyway import Shared

HEAD = """
from attrs import field, frozen
from everyway import *
"""
NODES = """
@frozen
class Lamp(Node):
    is_on: bool = volatile(False)

    @choice
    def switch_on(self):
        return self.become(is_on=True)

    # node

@frozen
class Room(Protocol):
    def nodes(self):
        return {"lamp": Lamp()}

    def promises(self):
        return [always(lambda world: not world["lamp"].is_on, name="dark")]

    # protocol
"""
SHARED = """
@frozen
class Room(Shared):
    def variables(self):
        return {"count": 0}

    @action
    def count_up(self, now):
        now.count = 1

    def promises(self):
        return [eventually(lambda state: state.count == 2, name="two")]

    # shared
"""
PLAIN = """
class Room:
    def initial(self):
        return [0]

    def steps(self, state):
        return [("up", 1)]

    def promises(self):
        return [always(lambda state: state == 0, name="zero"), eventually(lambda state: state == 2, name="two")]

    # plain
"""


@pytest.fixture
def model(tmp_path):
    def write(place, lines):
        source = {"shared": SHARED, "plain": PLAIN}.get(place, NODES)
        path = tmp_path / "room.py"
        path.write_text(HEAD + source.replace(f"# {place}", lines.replace("\n", "\n    ")))
        return path

    return write


@pytest.mark.parametrize(
    ("place", "lines", "words"),
    [
        ("node", "colour: str = ''\nwatts = volatile(0)", "Lamp.watts needs a type annotation"),
        (
            "node",
            "def __str__(self): return self.is_on",
            "Lamp.__str__ returned False, but it must return a string",
        ),
        ("node", "@timeout(awaiting=['lamp'])\ndef wait(self): ...", "needs the name of a field"),
        (
            "protocol",
            "peers: list = ['lamp']",
            "the parameter Room.peers is ['lamp'], which can be changed in place",
        ),
        ("protocol", "title = 'My room'", "Room.title hides a method"),
        ("protocol", "parameters: int = 3", "Room.parameters hides a method"),
        ("node", "@choice\nasync def wait(self): ...", "define it with def, not async def"),
        ("protocol", "def is_final(self): return True", "Write def is_final(self, world)"),
        ("protocol", "is_final = True", "Room.is_final hides a method"),
        (
            "protocol",
            "def promises(self): return [always(lambda w: w.nodes('Lamp'), name='p')]",
            "(room.py, line 23)",
        ),
        (
            "protocol",
            "def promises(self): return [always(lambda w: w[w['lamp']], name='p')]",
            "such as node.id",
        ),
        (
            "protocol",
            "def promises(self): return [always(lambda w: type(w) is World, name='p')]",
            "Use isinstance",
        ),
        ("shared", "def initial(self): return [1]", "must yield states of super().initial()"),
        ("shared", "steps: int = 3", "Room.steps hides a method"),
        ("shared", "fair: bool = True", "Room.fair hides a method"),
        ("shared", "def fair(self): return 1", "Write def fair(self, action)"),
        ("shared", "def fair(self, act): return [act]", "must return a hashable key"),
        ("shared", "fairness = 'stong'", "Room.fairness: unknown fairness 'stong'"),
        ("shared", "def interchangeable(self): pass", "must return groups of names"),
        ("shared", "def interchangeable(self): return [1, 2]", "must return groups of names"),
        ("shared", "@action(pair=[[0, 1]])\ndef swap(self, now, pair): ...", "Use tuples instead of lists"),
        ("plain", "def steps(self): return []", "Write def steps(self, state)"),
    ],
)
def test_a_mistake_gets_an_error_that_says_what_to_write(everyway, model, place, lines, words):
    assert words in everyway.complaint("check", model(place, lines), "--max-states", 100)


@pytest.mark.parametrize(
    ("place", "lines"),
    [
        ("node", "@timeout(since=['is_on'])\ndef wait(self): ..."),
        ("protocol", "fairness = Fairness(exempt=[Lamp.switch_on])"),
        ("shared", "fairness = 'strong'"),
        ("plain", "protocol = 'tcp'"),
    ],
)
def test_what_has_a_clear_meaning_is_accepted(everyway, model, place, lines):
    assert everyway("check", model(place, lines), "--max-states", 100).exit_code == 1


def test_a_model_object_may_have_a_parameter_called_title():
    @frozen
    class Book(Shared):
        title: str = "Emma"

    assert str(Book()).startswith("book, ")


@pytest.mark.slow
@pytest.mark.parametrize(
    "lines",
    [
        "crashes: int = 1",
        "_size: int = 1",
        "size: int = field(init=False, default=1)",
        "assumes = assume(losses=0)",
    ],
)
def test_the_automatic_search_accepts_unusual_declarations(everyway, model, lines):
    assert everyway("check", model("protocol", lines), "--max-work", 0.2, "--on", 1).exit_code == 1


@pytest.mark.parametrize(
    ("place", "lines", "words"),
    [
        (
            "node",
            "def __str__(self): return None if self.is_on else 'off'",
            "must return a string in every state",
        ),
        ("plain", "def steps(self, state): return [(['up', 1], 1)]", "Use a string or a tuple as the action"),
    ],
)
def test_a_mistake_that_shows_only_in_the_trace_gets_an_error_too(everyway, model, place, lines, words):
    result = everyway("check", model(place, lines), "--max-states", 100)
    assert result.exit_code == 2
    assert words in result.stderr
