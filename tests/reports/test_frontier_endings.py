"""The ending of plain ``check`` tells its exit code, and the table hides no doubt."""

import math

import pytest
from attrs import evolve, frozen
from testkit.transfer import Careful

from everyway import (
    Fairness,
    Node,
    Protocol,
    assume,
    choice,
    climb,
    durable,
    eventually,
    leads_to,
    never,
    recoverable,
    restart,
    timeout,
    volatile,
)
from everyway.answer.answer import answer_of
from everyway.answer.dead_nodes import advise_on_repairs
from everyway.language.finding import Finding, assumption
from everyway.reports.frontier_json import as_json, exit_code
from everyway.reports.frontier_scope import scope_sections
from everyway.reports.frontier_table import cell, columns, footnotes
from everyway.reports.frontier_verdict import describe_ending, describe_outcome


def search(model, max_work=2, **options):
    return climb(model, within=math.inf, max_work=max_work, workers=1, quick=True, **options)


@pytest.fixture(scope="module")
def unfinished():
    return search(Careful(), max_work=1e-9)


@pytest.mark.parametrize(
    ("changes", "code", "beginning"),
    [
        ({}, 3, "Undecided: no bug found, but "),
        ({"is_strict": True}, 3, "Undecided: no bug found, but "),
        ({"is_interrupted": True}, 130, "Interrupted: no bug found so far"),
    ],
)
def test_the_first_words_tell_the_exit_code(unfinished, changes, code, beginning):
    found = evolve(unfinished, **changes)
    assert (exit_code(found), describe_outcome(found)[: len(beginning)]) == (code, beginning)
    assert describe_outcome(found).count(".") == 1


def test_json_advises_a_longer_search_as_the_terminal_does(unfinished):
    [advice] = as_json(unfinished)["advice"]
    assert advice.startswith("--within 10m, or one check for each open cell: ")


@frozen
class Clock(Node):
    """Raises an error beyond the bound, but only after its second restart."""

    ticks: int = durable(0)
    boots: int = durable(0)

    @choice
    def tick(self):
        if self.boots == 2 and self.ticks == 7:
            raise OverflowError
        return self.become(ticks=self.ticks + 1)

    @restart
    def boot(self):
        return self.become(boots=min(2, self.boots + 1))


class Ticking(Protocol):
    fairness = Fairness(restarts="weak")

    def nodes(self):
        return {"clock": Clock()}

    def promises(self):
        return [
            leads_to(
                lambda world: world["clock"].ticks > 0,
                lambda world: world["clock"].ticks % 4 == 0,
                name="chimes",
            )
        ]


@pytest.mark.slow
def test_a_cell_does_not_hide_the_doubt_of_a_larger_budget():
    found = search(Ticking(), bound="clock.ticks=5")
    assert cell(found["chimes"], "restarts").text == "ok to 1"
    [(note, _)] = footnotes(found["chimes"], columns(found), is_verbose=False)
    assert note.startswith("with 2 crashes with restart, some ")
    assert note.endswith("beyond it")
    assert (exit_code(found), exit_code(evolve(found, is_strict=True))) == (0, 0)


@frozen
class Member(Node):
    is_candidate: bool = False
    term: int = durable(0)

    @choice
    def campaign(self):
        if self.is_candidate:
            return self.become(term=self.term + 1)


class Candidate(Member):
    can_crash = False


class Election(Protocol):
    def nodes(self):
        return {"A": Candidate(is_candidate=True), "B": Member(), "C": Member()}

    def promises(self):
        return [recoverable(lambda world: len(world.live(Member)) > 1, name="has quorum")]


@pytest.mark.slow
def test_the_assumption_for_a_stall_with_a_dead_majority_is_enough():
    class Modest(Election):
        assumes = (assume("has quorum", crashes=1),)

    found = search(Election(), bound="A.term=2")
    assert (exit_code(found), list(advise_on_repairs(found))[1:]) == (3, ['assume("has quorum", crashes=1)'])
    found = search(Modest(), bound="A.term=2")
    assert (exit_code(found), describe_outcome(found)) == (
        0,
        'Known limit: "has quorum" can stall under faults that the model excuses; '
        "no unexpected violation was found while A.term ≤ 2, assuming that A does not crash.",
    )


@frozen
class Printer(Node):
    is_accepted: bool = durable(False)
    is_queued: bool = durable(False)
    is_printed: bool = durable(False)

    @choice
    def work(self):
        if not self.is_accepted:
            return self.become(is_accepted=True, is_queued=True)
        if self.is_queued:
            return self.become(is_queued=False, is_printed=True)


@frozen
class ForgetfulPrinter(Printer):
    is_queued: bool = volatile(False)


@pytest.mark.parametrize("kind", [eventually, recoverable])
@pytest.mark.parametrize(
    ("printer", "clause"),
    [(Printer, ""), (ForgetfulPrinter, "the failure remains after 1 crash with restart; ")],
)
def test_a_known_limit_says_whether_it_remains_after_a_restart(kind, printer, clause):
    class Office(Protocol):
        assumes = (assume("printed", crashes=0),)

        def nodes(self):
            return {"printer": printer()}

        def promises(self):
            return [kind(lambda world: world["printer"].is_printed, name="printed")]

    found = search(Office())
    assert (exit_code(found), describe_outcome(found)) == (
        0,
        f'Known limit: 1 crash breaks "printed"; {clause}no unexpected violation was found.',
    )
    with_open_cell = evolve(found, kinds=(*found.kinds, "wipes")).with_open_promises()
    assert describe_outcome(with_open_cell) == (
        'Undecided: no bug found, but wipes are undecided; known limit: 1 crash breaks "printed"; '
        f"{clause}".removesuffix("; ")
        + "."
    )


@pytest.mark.parametrize(
    ("name", "subject"),
    [("done", '1 crash breaks "done"; the failure'), ("printed " * 12 + "at last", "a failure")],
)
def test_a_shortened_ending_keeps_the_failed_recovery_and_the_conclusion(name, subject):
    class Office(Protocol):
        assumes = (assume(name, crashes=0),)

        def nodes(self):
            return {"printer": ForgetfulPrinter()}

        def promises(self):
            return [eventually(lambda world: world["printer"].is_printed, name=name)]

    found = evolve(search(Office()), is_quick=True)
    assert "remains after 1 crash with restart; no unexpected violation was found." in describe_ending(
        answer_of(found)
    )
    assert describe_ending(answer_of(evolve(found, kinds=(*found.kinds, "wipes")).with_open_promises())) == (
        f"Undecided: no bug found, but wipes are undecided; known limit: {subject} remains after 1 crash with restart."
    )


def test_a_long_ending_leaves_its_assumptions_to_the_scope():
    name = "every job that the printer has accepted is printed"

    class Door(Node):
        can_fail = False

    class Office(Protocol):
        assumes = (assume(name, crashes=0),)

        def nodes(self):
            return {"printer": Printer(), "door": Door()}

        def promises(self):
            return [eventually(lambda world: world["printer"].is_printed, name=name)]

    found = evolve(search(Office()), is_quick=False)
    exemption = "no fault strikes node door or its messages"
    assert describe_outcome(found).endswith(f"assuming that {exemption}.")
    assert (
        describe_ending(answer_of(found))
        == f'Known limit: 1 crash breaks "{name}"; no unexpected violation was found.'
    )
    assert exemption in scope_sections(found, is_bound_in_title=True, is_verbose=False)["assumes"]


@frozen
class Importer(Node):
    can_crash = False
    rows: int = durable(0)
    has_given_up: bool = durable(False)

    @choice
    def work(self):
        if not self.has_given_up:
            return self.become(rows=self.rows + 1)

    @timeout(awaiting="id")
    def give_up(self):
        if not self.has_given_up:
            return self.become(has_given_up=True)


@pytest.mark.slow
def test_a_bug_that_needs_an_endless_counter_says_so():
    class Import(Protocol):
        def nodes(self):
            return {"job": Importer()}

        def promises(self):
            return [never(lambda world: world["job"].has_given_up, name="gives up")]

    found = search(Import(), bound="job.rows=3")
    assert (describe_outcome(found), answer_of(found).advice()) == (
        'Bug found: "never gives up" is broken without faults, provided that the counter has no end.',
        ["if the counter has an end, check with only --max-states 100M"],
    )


def test_a_pass_says_what_else_was_tried_however_much_it_assumes():
    found = search(Careful())
    assumed = tuple(assumption("faults-restricted", f"rule {number}") for number in range(4))
    found = evolve(found, grown={"workers": 4}, has_mixed_faults=True, findings=assumed)
    sections = scope_sections(found, is_bound_in_title=True, is_verbose=False)
    assert sections["assumes"][-4:] == [one.text for one in assumed]
    assert sections["also tried"] == ["mixed faults, and up to 4 workers; no bug found"]


def test_a_problem_with_the_journal_follows_the_other_notices(unfinished):
    notice = Finding("fault-never-spent", "losses cannot occur")
    answer = answer_of(evolve(unfinished, findings=(notice,), journal_problem="the disk is full"))
    assert answer.notice_texts() == answer.notice_lines([]) == ["losses cannot occur", "the disk is full"]
