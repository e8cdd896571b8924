"""A journal finds its results again, whatever the promises and the bounded parts are called."""

import json
import math
from contextlib import closing

import pytest
from attrs import frozen

from everyway import Node, Outcome, Protocol, Verdict, always, choice, durable
from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.planning.requests import Request
from everyway.explorer.automatic.frontier.space.axes import axes_of, with_copies_axis
from everyway.explorer.automatic.frontier.storage.check_key import CheckKey, SearchKind
from everyway.explorer.automatic.frontier.storage.journal import Journal
from everyway.explorer.check import Check
from everyway.language.semantics.bound import Bound


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("() 0 []", CheckKey((), SearchKind.SYMBOLIC)),
        ("(1, inf) 1 ['a', 'b']", CheckKey((1, math.inf), SearchKind.REDUCED, skipped=frozenset("ab"))),
        ("(0,) 2 [7]", CheckKey((0,), SearchKind.NOVELTY, seed=7)),
        ("(0,) 8 [] deep", CheckKey((0,), SearchKind.BEAM, 8, is_deep=True)),
        ("(0,) 8 ['x[0] while y=1']", CheckKey((0,), SearchKind.BEAM, 8, frozenset({"x[0] while y=1"}))),
        (
            "(0,) 8 [] while p.ballot[0]=4,len(a,b.log)=2.5",
            CheckKey((0,), SearchKind.BEAM, 8, bound=(("p.ballot[0]", 4), ("len(a,b.log)", 2.5))),
        ),
    ],
)
def test_a_key_is_read_from_the_text_of_a_release_and_from_json(text, key):
    assert CheckKey.from_stored(text) == key
    assert CheckKey.from_stored(json.loads(json.dumps(key.to_stored(), allow_nan=False))) == key


@frozen
class Proposer(Node):
    ballot: tuple = durable((0, 8001))

    @choice
    def retry(self):
        return self.become(ballot=(self.ballot[0] + 1, self.ballot[1]))


class Ballots(Protocol):
    def nodes(self):
        return {"proposer": Proposer()}


@always
def keeps_its_port(world):
    return world["proposer"].ballot[1] == 8001


def test_a_pass_within_a_bound_on_a_position_is_not_taken_for_an_unbounded_one(tmp_path):
    asked = Check.of(Ballots, keeps_its_port)
    config = tuple(axis.usual for axis in with_copies_axis(axes_of(asked.system), asked.system))
    request = Request(config, 1.0, bound=Bound.parse("proposer.ballot[0]=2"))
    result = CheckResult(3, True, False, "", (Verdict(keeps_its_port, Outcome.HOLDS),), None)
    with closing(Journal(tmp_path, asked)) as journal:
        journal.record(request, frozenset(), result)
    with closing(Journal(tmp_path, asked, resumes=True)) as journal:
        assert list(journal.take_remaining()) == []
        assert journal.take(request, frozenset()).held == {keeps_its_port.name}
