"""Each step is described in one sentence that needs no picture."""

from testkit.one_search import one_search

from everyway import Faults, System
from everyway.counterexamples.replaying.replay import replayed
from everyway.counterexamples.trace import Cause
from everyway.counterexamples.wording.sentences import capitalized, describe_write
from everyway.invariants.atomic_commit import agreement, non_blocking
from everyway.models.three_phase_commit import ThreePhaseCommit
from everyway.models.two_phase_commit import TwoPhaseCommit


def story(system, prop):
    verdict = one_search(system, prop, stop_when_decided=True).shown()
    run = [(visit.action, visit.state) for visit in verdict.path]
    return [step.story for step in replayed(system, prop, run).steps]


def test_a_crash_in_the_middle_of_sending_says_what_was_not_sent():
    assert story(System(TwoPhaseCommit(), Faults(crashes=1)), non_blocking) == [
        "C asks for votes, but crashes before sending prepare to P2",
        "P1 receives prepare from C and votes yes",
    ]


def test_partitions_and_timeouts_are_described():
    told = story(System(ThreePhaseCommit(), Faults(partitions=1)), agreement)
    assert told[5:8] == [
        "The network splits: C | P1 P2",
        "C times out and decides to commit (nothing from P1 and P2)",
        "P1 times out and takes over (nothing from C)",
    ]


def test_written_values_are_described_without_brackets():
    assert describe_write(Cause(1, "B", "queue", "()")) == "B's queue is empty"
    assert describe_write(Cause(1, "S", "times", "2")) == "S's times = 2"
    assert describe_write(Cause(1, "B", "queue", "{1}")) == "B's queue holds 1"
    assert describe_write(Cause(1, "B", "queue", "(1,)")) == "B's queue is (1,)"
    assert describe_write(Cause(1, "A", "accepted", "(1, v1)")) == "A's accepted is (1, v1)"


def test_a_refusal_in_the_library_is_not_told_as_its_handlers_name():
    report = one_search("duel", "something is accepted")
    stories = [step.story for step in report.trace(report.shown()).steps if "receives accept" in step.story]
    assert [story.partition(" and ")[2].split()[0] for story in stories] == ["refuses", "refuses"]


def test_the_possessive_of_a_name_is_not_capitalized():
    assert capitalized("z's read() returned 0", ["z"]) == "z's read() returned 0"
    assert capitalized("nobody's read() returned", ["z"]) == "Nobody's read() returned"
