"""The pictures of the classics show what their lessons say, and no caption contradicts its run."""

from xml.etree import ElementTree

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.terminal_text import to_text

from everyway import Message, Node, Protocol, always, choice, durable, on
from everyway.counterexamples.drawing.layout import lay_out_picture
from everyway.counterexamples.drawing.svg import to_svg
from everyway.models import acid, base_store, duel, paxos, raft, split_brain, three_phase_commit


def run_of(model, promise, **faults):
    report = one_search(model, promise, stop_when_decided=True, **faults)
    return report.trace(report.verdicts[0])


def text_of(trace):
    texts = ElementTree.fromstring(to_svg(trace)).iterfind(".//{*}text")
    return " ".join("".join(text.itertext()) for text in texts)


def test_split_brain_has_two_sides_and_marks_the_split_and_both_leaders():
    trace = run_of(split_brain.Textbook(), "smaller stops")
    layout = lay_out_picture(trace)
    assert list(layout.columns) == ["N1", "N2", "N3", "N4"]
    assert [side.nodes for side in layout.partition_sides] == [("N1", "N2"), ("N3", "N4")]
    assert [layout.trace.steps[number - 1].node for number in sorted(layout.notes)] == [None, "N1", "N3"]
    assert "no crashes" in trace.summary


def test_a_modelled_network_is_drawn_with_crashes_and_restarts():
    @always
    def stays_up(world):
        return bool(world.faults_left("crashes")) or not world["net"].gone or world["net"].cuts_left == 1

    trace = run_of(split_brain.SplitBrain(members=2), stays_up, crashes="2:N1", restarts=1)
    assert "The network splits" in text_of(trace)
    assert "The network splits" in to_text(trace)


@pytest.mark.parametrize(
    ("model", "promise", "faults", "texts"),
    [
        (duel.Numbered(), "somebody prevails", {}, ["(it has promised 2)", "(it has promised 3)"]),
        (paxos.Textbook(proposers=1, learners=0), "can finish", {}, ["1 > 1", "no crashes"]),
        (
            three_phase_commit.Textbook(),
            "agreement",
            {"premature": 1},
            ["too soon", "no other early timeouts"],
        ),
        (
            base_store.BaseStore(2),
            "every write has arrived",
            {},
            ["keeps R2.1, which wins", "1 write per writer"],
        ),
        (
            base_store.OneWriter(2),
            base_store.the_replicas_agree_again,
            {"losses": 1},
            ["update x = 1 lost", "repairs its stale x = 0"],
        ),
    ],
)
def test_a_picture_has_the_facts_of_its_lesson(model, promise, faults, texts):
    picture = text_of(run_of(model, promise, **faults))
    assert [text for text in texts if text not in picture] == []


def test_strict_paxos_marks_the_step_whose_proposal_is_refused():
    trace = run_of(paxos.Textbook(proposers=1, learners=0), "can finish")
    [(number, lines)] = lay_out_picture(trace).notes.items()
    assert number == 6
    assert " ".join(lines).endswith("accept.proposal.number > self.promised is false: 1 > 1.")
    assert "stuck from the start" in text_of(trace)


def test_the_fractured_read_has_the_late_commit():
    layout = lay_out_picture(run_of(acid.Textbook(), "no fractured read"))
    assert [(group.step, group.text) for group in layout.stopped] == [(10, "commit to S2 is still in flight")]


def test_a_run_of_raft_does_not_deny_its_heartbeats():
    assert (
        run_of(raft.Raft(terms=1, entries=0), "a leader is elected").subject
        == "raft, 3 servers, 1 term, 0 entries"
    )


class Copy(Message): ...


class Promote(Message): ...


@frozen
class Store(Node):
    size: int = durable(0)
    leads: bool = durable(False)

    @choice
    def write(self):
        if self.id == "A" and not self.size:
            return self.become(size=1).send("B", Copy()).send("B", Promote())

    @on(Copy)
    def copy(self):
        return self.become(size=1)

    @on(Promote)
    def lead(self):
        if self.size >= 0:
            return self.become(leads=True).send("A", Promote())


class Failover(Protocol):
    def nodes(self):
        return {"A": Store(), "B": Store()}


def test_the_picture_of_a_draft_has_its_deciding_condition_and_every_message():
    picture = text_of(run_of(Failover(), always(lambda world: not world["B"].leads, name="B follows")))
    assert "self.size >= 0 is true: 0 >= 0" in picture
    assert "copy to B is still in flight" in picture
    assert "Still in flight: promote from B to A." in picture
