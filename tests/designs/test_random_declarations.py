"""A model that is built from random numbers is refused, because a pass would be about one draw."""

import pytest

from everyway import ModelError, Outcome, check, climb
from everyway.testing import assert_holds, load_module

ELECTION = """
import functools, itertools, random, secrets, time, uuid
import numpy
from attrs import field, frozen
from everyway import Message, Node, Protocol, choice, durable, never, on, parameter, timeout

{top}

@frozen
class Bid(Message):
    number: int

@frozen
class Server(Node):
    other: str
    number: int = {field}
    has_bid: bool = durable(False)
    leads: bool = durable(False)

    @{trigger}
    def bid(self):
        if not self.has_bid:
            return self.become(has_bid=True).send(self.other, Bid(self.number))

    @on(Bid)
    def compare(self, bid):
        return self.become(leads=self.number >= bid.number)

@frozen
class Election(Protocol):
    size: int = {parameter}

    def nodes(self):
        return dict(A=Server("B"), B=Server("A", {number}))

    def in_flight(self):
        return [] if {condition} else ()

    def promises(self):
        return [never(lambda world: all(server.leads for server in world), name="two leaders")]
"""
FIXED = {"top": "", "field": "-1", "trigger": "choice", "parameter": "2", "number": "1", "condition": "True"}


def election(folder, **parts):
    path = folder / "election.py"
    path.write_text(ELECTION.format_map(FIXED | parts), encoding="utf-8")
    return load_module(path).Election()


@pytest.mark.parametrize(
    ("parts", "complaint"),
    [
        ({"number": "random.randrange(9)"}, r"Election.nodes: election.py.*calls random.randrange\(\)"),
        ({"number": "random.randrange(9)", "trigger": "timeout(after='1s')"}, "calls random.randrange"),
        ({"number": "uuid.uuid4().int"}, "calls uuid.uuid4"),
        ({"number": "secrets.randbelow(9)"}, "calls secrets.randbelow"),
        ({"number": "time.time_ns()"}, "calls time.time_ns"),
        ({"number": "random.Random().randrange(9)"}, "calls random.Random"),
        ({"number": "random.Random(None).randrange(9)"}, "calls random.Random"),
        ({"number": "int(numpy.random.default_rng().integers(9))"}, "default_rng"),
        ({"number": "max(map(random.getrandbits, [64]))"}, "nodes returned something else"),
        (
            {"top": "shared = random.Random(1)", "number": "shared.randrange(1)"},
            "generator that it did not create",
        ),
        (
            {"top": "@functools.cache\ndef draw(): return random.randrange(9)", "number": "draw()"},
            "randrange",
        ),
        ({"top": "DRAWN = random.randrange(9)\nNEXT = DRAWN + 1", "number": "NEXT"}, "that Election uses"),
        ({"condition": "random.random() < 0.5"}, "Election.in_flight"),
        ({"field": "field(factory=random.random)"}, "for the default of Server.number"),
        ({"field": "durable(random.randrange(9))"}, "that Server uses"),
        ({"parameter": "field(factory=random.random)"}, "the default of Election.size"),
        ({"parameter": "field(factory=lambda: random.randrange(9))"}, "calls random.randrange"),
        ({"parameter": "parameter(random.randrange(9))"}, "that Election uses"),
    ],
    ids=str,
)
def test_a_draw_is_refused(tmp_path, parts, complaint):
    with pytest.raises(ModelError, match=complaint) as raised:
        check(election(tmp_path, **parts), crashes=0)
    assert raised.value.code == "impure"


@pytest.mark.parametrize("route", [assert_holds, lambda model: climb(model, max_work=0.1, workers=1)])
def test_each_route_refuses_a_draw(tmp_path, route):
    with pytest.raises(ModelError, match="only one result"):
        route(election(tmp_path, number="random.randrange(9)"))


@pytest.mark.parametrize(
    "parts",
    [
        {"number": "random.Random(self.size).randrange(9)"},
        {"number": "int(numpy.random.default_rng(seed=1).integers(9))"},
        {"top": "DRAWN = random.Random(1).randrange(9)", "number": "DRAWN"},
        {"top": "UNUSED = random.random()"},
        {"number": "len(tuple({'a', 'b', 'c'}))"},
    ],
    ids=str,
)
def test_a_model_that_is_the_same_in_each_call_passes(tmp_path, parts):
    assert check(election(tmp_path, **parts), crashes=0).outcome is Outcome.HOLDS
