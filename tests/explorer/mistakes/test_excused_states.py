"""A pass that needs the model's ``state_constraint`` says so, and no other pass does."""

import random
import warnings

import pytest

from everyway import Outcome, Shared, action, check, climb, recoverable
from everyway.explorer import Check, explore
from everyway.testing import assert_holds

STATES = range(5)
TEXT = 'progress is required only while this holds: "An attempt is left"'


class Graph(Shared):
    edges = ((1, 2), (1, 1), (2, 2))
    goals = (1,)
    premise = None

    def variables(self):
        return {"at": 0}

    @action()
    def left(self, now):
        now.at = self.edges[now.at][0]

    @action()
    def right(self, now):
        now.at = self.edges[now.at][1]

    def is_final(self, state):
        return state.at in self.goals

    def promises(self):
        when = None if self.premise is None else lambda state: state.at in self.premise
        return [recoverable(lambda state: state.at in self.goals, name="can finish", when=when)]


class Constrained(Graph):
    within = (0, 1)

    def state_constraint(self, state):
        """An attempt is left.

        Only the first line is printed.
        """
        return state.at in self.within


def excuses(result):
    return [one.text for one in result.findings if one.code == "states-excused" and one.is_assumption]


def random_attributes(seed):
    generator = random.Random(seed)
    return {
        "edges": tuple(tuple(generator.choices(STATES[state:], k=2)) for state in STATES),
        "goals": tuple(generator.sample(STATES, 2)),
        "premise": generator.choice([None, tuple(generator.sample(STATES, 2))]),
        "within": tuple(generator.sample(STATES, 2)),
    }


@pytest.mark.parametrize("engine", ["reference", "auto", "diagrams"])
def test_a_pass_is_cleared_exactly_if_the_model_passes_without_its_constraint(engine):
    seen = set()
    for seed in range(20):
        plain, constrained = (
            type("Random", (base,), random_attributes(seed)) for base in (Graph, Constrained)
        )
        expected = explore(Check.of(plain(), engine="reference")).verdicts()
        found = explore(Check.of(constrained(), engine=engine)).verdicts()
        for verdict, strict in zip(found, expected, strict=True):
            if verdict.outcome is Outcome.HOLDS:
                assert verdict.holds_without_constraint is (strict.outcome is Outcome.HOLDS), seed
                seen.add((verdict.property.name, verdict.holds_without_constraint))
    assert seen == {(name, value) for name in ("can finish", "no deadlock") for value in (True, False)}


def test_a_pass_up_to_a_depth_states_the_assumption():
    class Long(Constrained):
        edges = ((1, 2), (3, 3), (2, 2), (4, 4), (5, 5), (5, 5))

    report = assert_holds(Long(), "no deadlock", up_to_depth=2)
    assert not report.is_complete
    assert excuses(report) == [TEXT]


def test_each_route_states_the_assumption_once_and_raises_no_warning():
    with warnings.catch_warnings(action="error"):
        assert excuses(assert_holds(Constrained(), max_states=100, strict=True)) == [TEXT]
    assert excuses(check(Constrained(), "no deadlock")) == [TEXT]
    assert excuses(climb(Constrained(), quick=True, workers=1)) == [TEXT]


def test_a_constraint_that_excuses_nothing_is_not_mentioned():
    class Finishing(Constrained):
        goals = (1, 2)

    assert excuses(check(Finishing())) == []
    assert excuses(climb(Finishing(), quick=True, workers=1)) == []


def test_a_final_state_need_not_be_defined_outside_the_constraint():
    class Partial(Constrained):
        def is_final(self, state):
            return (False, True)[state.at]

    report = check(Partial(), "no deadlock")
    assert (report.outcome, excuses(report)) == (Outcome.HOLDS, [TEXT])


def test_a_journal_that_predates_the_assumption_continues_with_it(tmp_path, monkeypatch):
    options = {"quick": True, "workers": 1, "checkpoints": tmp_path}
    monkeypatch.setattr(
        "everyway.explorer.automatic.frontier.checks.result.constraint_assumptions", lambda *_: ()
    )
    with monkeypatch.context() as patch:
        patch.setattr("everyway.explorer.automatic.frontier.storage.journal.FORMAT", "everyway-climb/10")
        assert excuses(climb(Constrained(), **options)) == []
    assert excuses(climb(Constrained(), resumes=True, **options)) == [TEXT]
    assert not (tmp_path / "restarted").exists()
