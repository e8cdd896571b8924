"""A program that calls each public entry point, and prints as JSON what each call has changed in the interpreter.

It runs in an empty folder, and in a process of its own, because many effects would occur only at the first call.
"""

import json
import math
import signal
import warnings
from contextlib import nullcontext
from pathlib import Path

import pytest
import scipy.sparse.linalg  # noqa: F401 (its import adds warning filters, as in any program)

import everyway
from everyway import ModelError, UsageError, testing
from everyway.testing import CounterexampleFound
from testkit.interpreter_state import Observer

MODEL = """
import os, signal
from os import listdir
from attrs import frozen
from everyway import Node, Protocol, always, choice, durable
from limits import LIMIT

FILES = os.path.exists("specs") and listdir("specs") and os.getenv("HOME")

@frozen
class Dial(Node):
    value: int = durable(0)

    @choice
    def turn(self):
        from steps import STEP
        {handler}
        if self.value < LIMIT:
            return self.become(value=self.value + STEP)

@always
def low(world):
    return all(dial.value <= 2 for dial in world)

class Panel(Protocol):
    def nodes(self):
        return {{"D": Dial()}}

    def promises(self):
        return [low]
"""
CODE = """
from everyway import Protocol
from everyway.code import client, sqlite

class Users:
    def __init__(self, connection):
        self.connection = connection

    def add(self):
        with self.connection:
            self.connection.execute("INSERT INTO users VALUES (1)")

async def sign_up(db):
    {step}

class SignUp(Protocol):
    def nodes(self):
        return {{"user": client(sign_up, db="db"), "db": sqlite(Users, "CREATE TABLE users (id)")}}
"""
FILES = {
    "specs/limits.py": "LIMIT = 2",
    "specs/steps.py": "STEP = 1",
    "specs/dial.py": MODEL.format(handler=""),
    "specs/loaded.py": MODEL.format(handler=""),
    "specs/raising.py": MODEL.format(handler="1 / 0"),
    "specs/endless.py": MODEL.format(handler="while True: pass"),
    "specs/interrupted.py": MODEL.format(handler="signal.raise_signal(signal.SIGINT)"),
    "specs/unloadable.py": MODEL.format(handler="") + "1 / 0",
    "specs/sign_up.py": CODE.format(step="await db.add()"),
    "specs/writing.py": CODE.format(step="open('refused.txt', 'w')"),
    "rules.py": "from everyway import always\nanything = always(lambda world: bool(world['D']), name='anything')",
    "right.jsonl": '{"node": "C", "event": "ask_for_votes"}',
    "wrong.jsonl": '{"node": "P1", "event": "receive", "message": "commit", "from": "C"}',
}
DIAL, RAISING = "specs/dial.py", "specs/raising.py"
SMALL = {"max_work": 0.2, "within": math.inf}


def use_report():
    report = everyway.check("2pc", crashes=1)
    report.explanation(report["non-blocking"])
    report.draw("run.svg")
    report.draw("run.png")
    report._repr_html_()


CALLS = {
    "check": (lambda: everyway.check(DIAL, "rules.py", crashes=1), None),
    "check, with checkpoints": (lambda: everyway.check(DIAL, max_states=2, checkpoints="kept"), None),
    "check, resumed": (lambda: everyway.check(DIAL, checkpoints="kept", resumes=True), None),
    "check, of an import that fails": (lambda: everyway.check("specs/unloadable.py"), UsageError),
    "check, of a handler that fails": (lambda: everyway.check(RAISING, checkpoints="failed"), ModelError),
    "check, aborted": (lambda: everyway.check("specs/endless.py", max_seconds=0.1), None),
    "check, interrupted": (lambda: everyway.check("specs/interrupted.py"), None),
    "check, with diagrams": (lambda: everyway.check("2pc", "agreement", engine="diagrams"), None),
    "Report": (use_report, None),
    "climb": (lambda: everyway.climb(DIAL, workers=2, checkpoints="journal", **SMALL), None),
    "climb, failing": (lambda: everyway.climb(RAISING, workers=2, **SMALL), ModelError),
    "strength": (lambda: everyway.strength(DIAL, workers=2), None),
    "strength, failing": (lambda: everyway.strength(RAISING), ModelError),
    "compare": (lambda: everyway.compare(DIAL, "specs/loaded.py", workers=2), None),
    "compare, failing": (lambda: everyway.compare(DIAL, RAISING), ModelError),
    "simulate": (lambda: everyway.simulate(DIAL, walks=10), None),
    "simulate, failing": (lambda: everyway.simulate(RAISING), ModelError),
    "probability": (lambda: everyway.probability(DIAL, lambda world: world["D"].value == 2), None),
    "probability, failing": (lambda: everyway.probability(RAISING, lambda world: False), ModelError),
    "role_diagram": (lambda: everyway.role_diagram("2pc").save("roles.svg"), None),
    "role_diagram, failing": (lambda: everyway.role_diagram(RAISING), ModelError),
    "load_module": (lambda: testing.load_module("specs/loaded.py"), None),
    "load_module, failing": (lambda: testing.load_module("specs/unloadable.py"), UsageError),
    "assert_holds": (lambda: testing.assert_holds(DIAL, crashes=0), None),
    "assert_holds, failing": (lambda: testing.assert_holds("2pc", crashes=1), CounterexampleFound),
    "assert_violated": (lambda: testing.assert_violated("2pc", "non-blocking", crashes=1), None),
    "assert_violated, failing": (lambda: testing.assert_violated(DIAL), AssertionError),
    "assert_survives": (lambda: testing.assert_survives(DIAL, crashes=1), None),
    "assert_survives, failing": (lambda: testing.assert_survives("2pc", crashes=1), CounterexampleFound),
    "assert_kept": (lambda: testing.assert_kept(DIAL, "low", ["D: turn"]), None),
    "assert_kept, failing": (lambda: testing.assert_kept(DIAL, "low", ["E: turn"]), CounterexampleFound),
    "assert_proved": (lambda: testing.assert_proved(DIAL), None),
    "assert_proved, failing": (lambda: testing.assert_proved(DIAL, "missing"), UsageError),
    "assert_explained": (lambda: testing.assert_explained("2pc", "right.jsonl"), None),
    "assert_explained, failing": (
        lambda: testing.assert_explained("2pc", "wrong.jsonl"),
        CounterexampleFound,
    ),
    "conforms": (lambda: testing.conforms.to("2pc", role="participant")(type("TestShop", (), {})), None),
    "check, of code": (lambda: everyway.check("specs/sign_up.py"), None),
    "check, of code that is refused": (lambda: everyway.check("specs/writing.py"), ModelError),
}
"""Each call with the exception that it raises, by a name that begins with that of the entry point."""


def main():
    for name, text in FILES.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    warnings.simplefilter("ignore")
    observer, changes = Observer(), {}
    for name, (call, error) in CALLS.items():
        with pytest.raises(error) if error else nullcontext():
            call()
        changes[name] = observer.changes()
    print(json.dumps(changes))


if __name__ == "__main__":
    main()
