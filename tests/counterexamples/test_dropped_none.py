"""A failing run says so if a handler puts None under a new key of a ``Map``, which stores nothing."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Map, Node, Protocol, choice, durable, eventually, possible, recoverable


@frozen
class Asker(Node):
    reply: object
    replies: Map = durable(Map())
    is_done: bool = durable(False)

    @choice
    def collect(self):
        if not self.is_done:
            return self.become(is_done=True, replies=self.replies.put("a", self.reply))


@frozen
class Poll(Protocol):
    asker: Asker

    def nodes(self):
        return {"asker": self.asker}


def quorum(world):
    return len(world["asker"].replies) == 2


def notes_on_maps(asker, promise):
    report = one_search(Poll(asker), promise)
    return [note.partition(".")[0] for note in report.trace(report.shown()).notes if "Map" in note]


@pytest.mark.parametrize("kind", [eventually, recoverable, possible])
def test_a_failing_run_names_the_handler(kind):
    assert notes_on_maps(Asker(None), kind(quorum)) == ["Note: collect puts None under a new key of a Map"]


@pytest.mark.parametrize(
    ("reply", "replies"),
    [(None, Map({"a": 1})), (None, Map(default="no reply")), (0, Map(default=0)), (0, Map())],
    ids=["deletion", "stored None", "chosen default", "stored value"],
)
def test_other_updates_get_no_note(reply, replies):
    assert notes_on_maps(Asker(reply, replies=replies), eventually(quorum)) == []


def test_a_run_to_a_goal_gets_no_note():
    assert notes_on_maps(Asker(None), possible(lambda world: world["asker"].is_done, name="done")) == []
