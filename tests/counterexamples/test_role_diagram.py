"""A role diagram has exactly the states and steps that a search reaches."""

from enum import Enum
from itertools import product
from typing import Literal
from xml.etree import ElementTree

import pytest
from attrs import frozen
from testkit.shop import Store

from everyway import Faults, Message, Node, Protocol, System, UsageError, choice, durable, on, role_diagram
from everyway.explorer.engines.simulation.role_search import NodeStepSearch
from everyway.explorer.search import StateSearch
from everyway.models import three_phase_commit, two_phase_commit
from everyway.models.paxos import Paxos
from everyway.models.split_brain import SplitBrain


def arrows(machine, *, needs_fault=False):
    steps = [step for step in machine.transitions if step.source != step.target]
    return {(step.source, step.label, step.target) for step in steps if step.needs_fault is needs_fault}


def protocol(**nodes):
    class Draft(Protocol):
        def nodes(self):
            return nodes

    return Draft()


def switch(hint, off, then):
    @frozen
    class Switch(Node):
        count: int = durable(0)
        position: hint = durable(off)

        @choice
        def flip(self):
            return self.become(position=then, count=1)

    return Switch()


Light = Enum("Light", "OFF ON BROKEN")


def test_two_phase_commit_without_faults():
    diagram = role_diagram("2pc", crashes=0)
    coordinator, participant = diagram.machines
    assert arrows(coordinator) == {
        ("initial", "ask_for_votes / Prepare", "waiting"),
        ("waiting", "Yes / Commit", "committed"),
        ("waiting", "No / Abort", "aborted"),
    }
    assert arrows(participant) == {
        ("initial", "Prepare / Yes", "prepared"),
        ("initial", "Prepare / No", "aborted"),
        ("initial", "Abort", "aborted"),
        ("prepared", "Commit", "committed"),
        ("prepared", "Abort", "aborted"),
    }
    assert coordinator.unreached == participant.unreached == ()  # although they share one enum
    assert diagram.scope.startswith("complete search of 72 states · no faults;")


def test_the_timeouts_of_textbook_3pc_contradict_each_other_and_need_a_fault():
    coordinator, participant = role_diagram(three_phase_commit.Textbook(), losses=1).machines
    assert ("precommitted", "timeout / Abort", "aborted") in arrows(coordinator, needs_fault=True)
    assert arrows(participant, needs_fault=True) == {("precommitted", "timeout", "committed")}


def test_a_complete_search_finds_the_steps_of_a_breadth_first_search():
    system = System(two_phase_commit.TwoPhaseCommit(), Faults(losses=1))
    plain = StateSearch(lambda world: list(system.steps(world)))
    plain.run(system.initial(), "bfs")
    found = {}
    search = NodeStepSearch(system, found)
    search.run(float("inf"), float("inf"))
    assert (search.is_complete, search.state_count) == (True, len(plain.states))
    assert set(found) == {
        (world[action.node], action, after[action.node])
        for world in plain.states
        for action, after in system.steps(world)
        if action.node
    }


@pytest.mark.parametrize(
    ("node", "states", "unreached"),
    [
        (switch(Light, Light.OFF, Light.ON), ("off", "on"), ("broken",)),
        (switch(Light, Light.OFF, Light.OFF), ("off",), ("on", "broken")),
        (switch(Light | None, None, Light.ON), ("position = None", "on"), ("off", "broken")),
        (switch(Literal["off", "on", "broken"], "off", "on"), ("off", "on"), ("broken",)),
        (switch(str, "off", "on"), ("off", "on"), ()),
        (switch(bool, False, True), ("not position", "position"), ()),
        (switch(str, "v1", "v2"), ("",), ()),
        (switch(str, "", "lamp"), ("",), ()),
    ],
)
def test_the_states_need_no_declaration(node, states, unreached):
    (machine,) = role_diagram(protocol(lamp=node)).machines
    assert (machine.initial, machine.states, machine.unreached) == (states[:1], states, unreached)


@pytest.mark.parametrize("name", ["count", "switch.count", "Switch.count"])
def test_the_field_can_be_named(name):
    (machine,) = role_diagram(protocol(lamp=switch(str, "off", "on")), state_field=name).machines
    assert arrows(machine) == {("count = 0", "flip", "count = 1")}


class Vote(Message):
    yes: bool


@frozen
class Voter(Node):
    phase: str = "new"

    @choice
    def vote(self):
        if self.phase == "new":
            yield self.become(phase="willing").send(self.id, Vote(True))
            yield self.become(phase="<unwilling> & \\N").send(self.id, Vote(False))

    @on(Vote)
    def count(self):
        return self.become(phase="done")


def test_a_draft_without_durable_fields_is_drawn_with_the_answers_in_its_messages():
    diagram = role_diagram(protocol(A=Voter()))
    assert "· losses ≤ 1;" in diagram.scope
    assert {label for _, label, _ in arrows(diagram.machines[0])} == {
        f"{trigger}Vote({answer})" for trigger, answer in product(("", "vote / "), ("yes", "not yes"))
    }


def test_a_short_search_reaches_the_last_phase_and_says_that_it_is_incomplete():
    diagram = role_diagram(Paxos(), crashes=0, max_states=300)
    assert not diagram.is_complete
    assert diagram.scope.startswith("incomplete search of 300 states: steps may be missing")
    assert [(step.label, step.changes) for step in diagram.machines[1].transitions] == [
        ("Prepare / Promise", ("promised",)),
        ("Accept / Accepted", ("accepted", "promised")),
    ]


def guards(machine):
    return {
        (step.source, step.trigger, step.target): step.guard for step in machine.transitions if step.guard
    }


@frozen
class Dice(Node):
    phase: str = "new"
    eyes: int = 0

    @choice
    def roll(self):
        if self.phase == "new":
            for eyes in range(1, 7):
                yield self.become(phase="rolled", eyes=eyes)

    @choice
    def look(self):
        if self.phase != "rolled":
            return
        if self.eyes > 4:
            yield self.become(phase="won")
        else:
            yield self.become(phase="lost").named("give up")
            yield self.become(phase="new").named("try again")

    @on(Vote)
    def listen(self):
        return self.become(eyes=0)


def test_arrows_with_one_trigger_differ_by_their_condition_or_else_by_their_name():
    (machine,) = role_diagram(protocol(A=Dice()), crashes=0).machines
    assert guards(machine) == {
        ("rolled", "look", "won"): "eyes > 4",
        ("rolled", "look", "lost"): "eyes <= 4: give up",
        ("rolled", "look", "new"): "eyes <= 4: try again",
    }
    assert machine.omitted == ("listen",)


def test_paxos_shows_its_majority_and_its_numbers():
    proposer, acceptor = role_diagram(Paxos(proposers=1, learners=0), crashes=0).machines
    assert guards(proposer) == {("preparing", "Promise", "proposed"): "2 of 3 have promised"}
    assert guards(acceptor) == {
        ("", "Prepare", ""): "number > promised",
        ("", "Accept", ""): "proposal.number >= promised and proposal != accepted",
    }


@pytest.mark.slow
def test_raft_shows_its_majority_and_its_terms():
    (server,) = role_diagram("raft", entries=0, crashes=0).machines
    assert guards(server) == {
        ("candidate", "Vote", "leader"): "2 of 3 votes",
        ("candidate", "RequestVote", "follower"): "term > self.term",
        ("leader", "RequestVote", "follower"): "term > self.term",
        ("leader", "Append", "follower"): "term > self.term",
    }


def test_the_default_faults_respect_the_assumptions():
    assert role_diagram("gray-lamport").scope.startswith("complete search of 288 states · no crashes")


def test_bad_requests_are_refused():
    with pytest.raises(UsageError, match=r"no role has a field 'phse'\. Did you mean 'phase'"):
        role_diagram("2pc", state_field="phse")
    with pytest.raises(UsageError, match="has no nodes, so it has no roles to draw"):
        role_diagram("job-table")


@pytest.mark.slow
def test_every_format_has_the_states(tmp_path):
    diagram = role_diagram(protocol(A=Voter(), lamp=switch(Light, Light.OFF, Light.ON), B=switch(int, 0, 1)))
    texts = {text.text for text in ElementTree.fromstring(diagram._repr_svg_()).iterfind(".//{*}text")}
    assert {"<unwilling> & \\N", "broken", "count, position"} <= texts
    assert "flip; changes count, position" in diagram.save(tmp_path / "roles.gv").read_text(encoding="utf-8")
    assert diagram.save(tmp_path / "roles.png", "dark").read_bytes().startswith(b"\x89PNG")


def test_a_modelled_network_and_the_state_of_a_variant_are_left_out():
    [member] = role_diagram(SplitBrain(heal=False), crashes=0).machines
    assert (member.states, member.unreached) == (("leads", "follows", "refuses"), ())


def test_the_machine_of_a_process_with_workers_is_that_of_one_request():
    [shop] = [
        machine
        for machine in role_diagram(Store(), crashes=0, state_field="doing").machines
        if machine.fields == ("doing",)
    ]
    assert {(step.source, step.trigger, step.target) for step in shop.transitions} == {
        ("doing = ''", "Buy", "read"),
        ("read", "Stock", "write"),
        ("read", "Stock", "doing = ''"),
        ("write", "Written", "doing = ''"),
    }
