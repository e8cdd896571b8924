"""A variant's counterexample marks the difference that matters, and says what the base protocol does instead."""

import inspect

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Shared, action, always
from everyway.counterexamples.drawing.annotations import step_notes
from everyway.models import acid, outbox, paxos, raft, raft_server, split_brain, two_phase_commit
from everyway.testing import load_module


def counterexample(model, *promise, **options):
    report = one_search(model, *promise, stop_when_decided=True, **options)
    return report.trace(report.shown())


@frozen
class Till(Shared):
    def variables(self):
        return {"stage": 0, "greeting": "", "total": 0}

    def salute(self):
        return "hello"

    def price(self):
        return 1

    @action
    def greet(self, now):
        if now.stage == 0:
            now.stage, now.greeting = 1, self.salute()

    @action
    def charge(self, now):
        if now.stage == 1:
            now.stage, now.total = 2, self.price()

    @action
    def close(self, now):
        if now.stage == 2:
            now.stage = 3

    def promises(self):
        return [always(lambda state: state.stage < 3 or state.total == 1, name="right total")]


def test_a_harmless_difference_is_passed_over():
    class Casual(Till):
        variant = "casual"

        def salute(self):
            return "hi"

        def price(self):
            return 2

    divergence = counterexample(Casual()).divergence
    assert (divergence.step, divergence.note) == (
        2,
        "In the model without this variant, this step sets total = 1.",
    )


def test_raft_does_not_grant_the_second_vote():
    trace = counterexample(raft.Textbook(), "election-safety")
    assert trace.divergence.note == "In the standard protocol, S2 ignores this request-vote."


@pytest.mark.slow
@pytest.mark.campaign
def test_paxos_marks_the_prepare_request_that_overwrites_a_chosen_value():
    trace = counterexample(paxos.NotesAdopt(proposers=3, learners=0), "agreement")
    assert step_notes(trace) == {
        9: "In the standard protocol, A3 keeps accepted = (1, v1).",
        16: "The violation occurs here.",
    }
    labels = [trace.steps[number - 1].label for number in (2, 6, 7, 9)]
    assert labels == ["recorded (1, v1)", "accepted (1, v1)", "accepted (1, v1)", "recorded (2, v2)"]


def test_the_note_has_the_name_of_the_standard_step():
    trace = counterexample(outbox.Textbook(orders=1), "exactly-once", losses=1)
    assert trace.divergence.note == "In the standard protocol, C skips 1."


def test_the_note_tells_a_deferred_message_from_an_ignored_one():
    trace = counterexample(acid.Textbook(), "no-fractured-read")
    assert trace.divergence.note == "In the standard protocol, S2 makes this read wait."


def edited_copy(module, old, new, folder):
    source = inspect.getsource(module)
    assert old in source
    (folder / "mine.py").write_text(source.replace(old, new, 1), encoding="utf-8")
    return load_module(folder / "mine.py")


def test_an_edited_copy_marks_the_step_that_the_library_would_not_take(tmp_path):
    mine = edited_copy(two_phase_commit, "yes_votes == self.participants", "len(yes_votes) >= 1", tmp_path)
    trace = counterexample(mine.TwoPhaseCommit(), "agreement")
    assert trace.marked == (3, 4)
    assert list(map(str, trace.steps[2].deciding)) == ["len(yes_votes) >= 1 is true: 1 >= 1"]
    assert (
        trace.divergence.note == "In the library's model, C keeps phase = waiting and sets yes_votes = {P1}."
    )


def test_a_copy_that_differs_only_in_an_enum_diverges(tmp_path):
    mine = edited_copy(split_brain, "2 * len(view) > len(self.everybody)", "len(view) >= 1", tmp_path)
    trace = counterexample(mine.SplitBrain(), "smaller-stops")
    assert trace.divergence.note == "In the library's model, N3 sets state = refuses."


@pytest.mark.slow
def test_an_edit_in_a_helper_that_computes_a_value_outranks_the_guard(tmp_path):
    mine = edited_copy(paxos, "if reported else", "if len(reported) > 1 else", tmp_path)
    trace = counterexample(mine.Paxos(learners=0), "agreement")
    proposal = trace.steps[trace.divergence.step - 1]
    assert list(map(str, proposal.deciding)) == ["len(reported) > 1 is false: 1 > 1"]


def test_an_unedited_copy_does_not_diverge(tmp_path):
    mine = edited_copy(two_phase_commit, "", "", tmp_path)
    assert counterexample(mine.TwoPhaseCommit(), "agreement", crashes=1, wipes=1).divergence is None


@pytest.mark.slow
@pytest.mark.campaign
def test_no_step_of_paxos_claims_a_rule_that_the_copy_lacks(tmp_path):
    mine = edited_copy(paxos, "proposal.number >= self.promised", "proposal.number >= 1", tmp_path)
    trace = counterexample(mine.Paxos(learners=0), "agreement")
    illegal = trace.steps[trace.divergence.step - 1]
    assert illegal.story == "A1 receives accept (1, v1) from P1: accept"
    assert list(map(str, illegal.deciding)) == ["proposal.number >= 1 is true: 1 >= 1"]


def test_the_marked_step_shows_the_edited_line_of_a_helper(tmp_path):
    source = inspect.getsource(raft_server).replace(
        "2 * len(servers & self.members) > len(self.members)", "len(servers) >= 1"
    )
    (tmp_path / "my_server.py").write_text(source, encoding="utf-8")
    mine = edited_copy(raft, "from everyway.models.raft_server import", "from my_server import", tmp_path)
    trace = counterexample(mine.Raft(), "election-safety")
    assert list(map(str, trace.steps[0].deciding)) == ["len(servers) >= 1 is true: 1 >= 1"]


def test_a_variant_of_a_copy_does_not_blame_the_variant_for_an_edit(tmp_path):
    mine = edited_copy(two_phase_commit, "yes_votes == self.participants", "len(yes_votes) >= 1", tmp_path)
    trace = counterexample(mine.TwoPhaseCommit.variants()["coordinator-log-lost"](), "agreement")
    assert trace.divergence.note.startswith("In the library's model")
    assert not trace.variant


def test_a_note_blames_the_commit_and_not_a_message_that_never_arrives():
    trace = counterexample("raft", "leader completeness", variant="commit-at-once")
    assert trace.divergence.note == "In the standard protocol, S1 keeps commit = 0."


@pytest.mark.slow
def test_a_switch_that_only_narrows_a_variant_is_not_its_mistake():
    trace = counterexample("raft", "leader completeness", variant="commit-old-terms", reduce=True)
    assert trace.divergence.note == "In the standard protocol, S1 keeps commit = 0."


def test_a_parameter_of_a_local_type_does_not_prevent_the_comparison():
    class Coupon: ...

    @frozen
    class Generous(Till):
        variant = "generous"
        coupon: Coupon | None = None

        def price(self):
            return 0

    assert counterexample(Generous()).divergence.step == 2
