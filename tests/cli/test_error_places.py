"""An error has its file and line as fields, which do not depend on its text."""

import json
import pickle

import pytest

from everyway import EverywayError, check

MODEL = """\
from everyway import Node, Protocol, always, choice
class Server(Node):
    @choice
    def start(self):
        return {handler}
class Service(Protocol):
    def nodes(self):
        return {nodes}
    def promises(self):
        return [always(lambda world: {promise}, name="up")]
{statement}
"""
RIGHT = {"handler": "None", "nodes": "{'a': Server()}", "promise": "world.is_up('a')", "statement": ""}
FAILING = "int('settings.py, line 300')"
MISTAKES = [
    ("handler", FAILING, 5),
    ("handler", "self.send('nobody', 'hello')", 3),
    ("nodes", FAILING, 8),
    ("nodes", "{'a': Server}", 7),
    ("promise", FAILING, 10),
    ("promise", "None", 10),
    ("statement", FAILING, 11),
    ("statement", "def", 11),
]


def save(folder, part, text):
    file = folder / "my model.py"
    file.write_text(MODEL.format(**RIGHT | {part: text}))
    return str(file)


@pytest.mark.parametrize(("part", "text", "line"), MISTAKES)
def test_the_place_survives_pickling(tmp_path, part, text, line):
    with pytest.raises(EverywayError) as raised:
        check(save(tmp_path, part, text))
    error = pickle.loads(pickle.dumps(raised.value))
    assert (error.file, error.line) == ("my model.py", line)


@pytest.mark.slow
@pytest.mark.parametrize("options", [("--crashes", "0"), ("--on", "2")])
def test_json_has_the_place(everyway, tmp_path, options):
    error = json.loads(everyway("check", save(tmp_path, "handler", FAILING), "--json", *options).stdout)
    assert (error["file"], error["line"]) == ("my model.py", 5)
