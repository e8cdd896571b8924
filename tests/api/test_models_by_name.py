"""Every entry point takes a model's name, its variant and its parameters, as the command line does."""

import pytest

from everyway import UsageError, check, climb, simulate
from everyway.invariants import atomic_commit
from everyway.models.two_phase_commit import Textbook, TwoPhaseCommit
from everyway.testing import assert_holds, assert_survives, assert_violated


@pytest.mark.parametrize("subject", ["2pc", TwoPhaseCommit])
@pytest.mark.parametrize(
    ("function", "options"),
    [
        (check, {}),
        (simulate, {"walks": 2}),
        (climb, {"max_work": 0.01, "workers": 1, "memory": "4G"}),
        (assert_survives, {"crashes": 0, "timeouts": "early"}),
    ],
)
def test_a_name_or_class_takes_a_variant_and_parameters(subject, function, options):
    found = function(subject, "agreement", variant="textbook", participants=1, **options)
    assert found.check.system.protocol == Textbook(participants=1)


@pytest.mark.parametrize(
    ("subject", "options", "message"),
    [
        ("2pc", {"particpants": 3}, "Did you mean 'participants'"),
        ("2pc", {"variant": "textbok"}, "Did you mean 'textbook'"),
        ("2pc", {"within": "1s"}, "belongs to climb"),
        ("2pc", {"timeouts": 1, "premature": 2}, "timeouts=1 means premature=1"),
        (TwoPhaseCommit(), {"participants": 3}, "needs the model's name or class"),
    ],
)
def test_a_wrong_keyword_gets_advice(subject, options, message):
    with pytest.raises(UsageError, match=message):
        check(subject, **options)


@pytest.mark.parametrize(
    ("function", "options"),
    [(check, {}), (assert_holds, {}), (simulate, {"walks": 2}), (climb, {"max_work": 0.01, "workers": 1})],
)
def test_a_number_of_timeouts_means_early_timeouts_as_on_the_command_line(function, options):
    counted, as_text, premature = (
        function("2pc", "agreement", participants=1, **given, **options).check.system
        for given in ({"timeouts": 1}, {"timeouts": "1"}, {"premature": 1})
    )
    assert counted.conditions == as_text.conditions == premature.conditions


def test_a_module_is_violated_if_one_of_its_promises_is():
    assert_holds("2pc", atomic_commit, crashes=0)
    assert_violated("2pc", atomic_commit, crashes=1, length=2)
    with pytest.raises(AssertionError, match="expected to be violated"):
        assert_violated("2pc", atomic_commit, crashes=0)


def test_a_report_draws_its_state_graph(tmp_path):
    path = check("2pc", participants=1).draw_graph(tmp_path / "graph.gv")
    assert "digraph" in path.read_text(encoding="utf-8")


def test_a_report_says_that_no_fault_was_tried():
    assert (
        repr(check("2pc", "non-blocking"))
        == "<2pc, 2 participants: <non-blocking holds>; no fault was tried>"
    )
    assert "fault" not in repr(check("2pc", "non-blocking", crashes=0))
    assert "fault" not in repr(check("2pc", "commit is possible"))
