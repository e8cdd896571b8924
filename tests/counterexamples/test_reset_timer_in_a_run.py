"""A run that is stuck because its loop keeps resetting a timer marks that step, and names the timer."""

import pytest
from testkit.automata import Automata, Automaton, awaiting

from everyway import always, check, climb, eventually
from everyway.answer.case import case_of

NOTE = "This step resets the timeout expire, which never fires."
BEATS = Automaton(((0, "choice", 0, "B!x"),))
MAY_STOP = Automaton(((0, "choice", 0, "B!x"), (0, "choice", 1)))
ARRIVES = eventually(lambda world: world["B"].phase == 2, name="arrives")


def marked(trace):
    return [trace.steps[one.step - 1].action.handler for one in trace.setbacks if one.note == NOTE]


@pytest.mark.parametrize(
    ("sender", "transitions", "expected"),
    [
        (BEATS, [(0, "timeout", 2)], ["receive"]),
        (BEATS, [(0, "timeout", 1), (1, "choice", 2)], ["receive"]),
        (MAY_STOP, [(0, "timeout", 2)], ["receive"]),
        (BEATS, [(0, "timeout", 1)], []),
    ],
    ids=["meets the goal", "leads to it", "in a loop that could be left", "unrelated"],
)
def test_the_timer_is_named_if_its_timeout_would_help(sender, transitions, expected):
    report = check(Automata((sender, awaiting("A", (0, "x", 0), *transitions))), ARRIVES)
    assert marked(report.trace(report.verdicts[0])) == expected


def test_it_is_named_after_a_point_of_no_return():
    sender = Automaton(((0, "choice", 1), (0, "choice", 2), (1, "choice", 1, "B!x")))
    report = check(Automata((sender, awaiting("A", (0, "x", 0), (0, "timeout", 2)))), ARRIVES)
    assert [setback.note for setback in report.trace(report.verdicts[0]).setbacks] == [
        "After this step, the goal is unreachable.",
        NOTE,
    ]


@pytest.mark.slow
def test_the_automatic_search_names_it_beside_a_safety_promise():
    design = Automata((BEATS, awaiting("A", (0, "x", 0), (0, "timeout", 2))))
    found = climb(
        design, [ARRIVES, always(lambda world: True, name="true")], workers=1, max_work=0.5, quick=True
    )
    assert marked(case_of(found.mistakes[0]).counterexample()) == ["receive"]
