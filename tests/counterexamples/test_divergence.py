"""A variant's counterexample marks the difference that matters, and says what the base protocol does instead."""

import pytest
from attrs import frozen

from everyway import Shared, action, always, check
from everyway.counterexamples.drawing.annotations import step_notes
from everyway.models import paxos, raft


def counterexample(model, *promise):
    report = check(model, *promise)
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
    assert (divergence.step, divergence.note) == (2, "Without this variant, till sets total = 1.")


def test_raft_does_not_grant_the_second_vote():
    trace = counterexample(raft.AsNoted(), "election-safety")
    assert trace.divergence.note == "Without this variant, raft does not act on request-vote here."


@pytest.mark.slow
def test_paxos_marks_the_prepare_request_that_overwrites_a_chosen_value():
    trace = counterexample(paxos.NotesAdopt(proposers=3, learners=0), "agreement")
    assert step_notes(trace) == {
        9: "Without this variant, paxos keeps accepted = (1, v1).",
        16: "The violation occurs here.",
    }
    labels = [trace.steps[number - 1].label for number in (2, 6, 7, 9)]
    assert labels == ["recorded (1, v1)", "accepted (1, v1)", "accepted (1, v1)", "recorded (2, v2)"]
