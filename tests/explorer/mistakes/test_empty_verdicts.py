"""A verdict that rests on no promise, no step or a dead action comes with a notice."""

import pytest
from attrs import frozen

from everyway import (
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    Shared,
    action,
    always,
    at_most,
    check,
    choice,
    climb,
    durable,
    parameter,
)
from everyway.reports.frontier_wording import survived
from everyway.testing import CounterexampleFound, assert_survives

ENGINES = pytest.mark.parametrize("engine", ["auto", "reference"])
anything = always(lambda state: True, name="anything")


def notices(result):
    return [one if isinstance(one, str) else one.text for one in result.notices]


@frozen
class Counter(Shared):
    top: int = parameter(1, at_least=1, no_more_than=2)

    def variables(self):
        return {"n": 0}

    @action(by=[1, 5])
    def count_up(self, now, by):
        if now.n + by <= self.top:
            now.n += by

    @action
    def count(self, now):
        if now.n == 2:
            now.n = 2

    def promises(self):
        return [anything]


@frozen
class Stuck(Counter):
    @action
    def never(self, now):
        if now.n < 0:
            now.n = 0


@ENGINES
def test_an_action_that_never_happens_is_a_notice(engine):
    report = check(Counter(), engine=engine, strict=True)
    assert (notices(report), report.fails_on_notices) == (["action count never happened"], True)
    assert notices(check(Counter(top=2), engine=engine)) == []


def test_the_automatic_search_reports_actions_that_occur_in_none_of_its_checks():
    found = climb(Stuck(), within=60, workers=1, strict=True)
    unused = "action never never happened"
    assert notices(found) == [unused, f"{unused}; if that is intended, add 'never' to may_be_unused"]
    assert found.outcome is Outcome.VIOLATED


def test_an_action_may_be_declared_unused():
    class Declared(Counter):
        may_be_unused = ("count",)

    report = check(Declared())
    assert (notices(report), [one.code for one in report.findings]) == ([], ["action-never-happened"])


@frozen
class Outside(Counter):
    def within_boundary(self, state):
        return state.n > 0


@ENGINES
def test_a_boundary_that_excludes_every_start_is_a_notice(engine):
    class Inside(Counter):
        def within_boundary(self, state):
            return state.n == 0

    assert check(Outside(), engine=engine).notices[0].code == "start-outside-boundary"
    assert "start-outside-boundary" not in [one.code for one in check(Inside(), engine=engine).findings]


def test_the_automatic_search_reports_that_boundary_too():
    assert "start-outside-boundary" in [one.code for one in climb(Outside(), within=60, workers=1).findings]


@frozen
class Stepper(Node):
    n: int = durable(0)

    @choice
    def step(self):
        return None if self.n else self.become(n=1)


@frozen
class Silent(Protocol):
    def nodes(self):
        return {"a": Stepper()}


@frozen
class Alone(Silent):
    def promises(self):
        return [anything]


def test_a_model_without_promises_gets_a_notice():
    text = "nothing was promised: list the properties to check in promises()"
    report = check(Silent(), strict=True)
    assert (notices(report), report.fails_on_notices) == ([text], True)
    assert notices(check(Silent(), [anything])) == []
    assert climb(Silent(), within=60, workers=1).outcome is Outcome.UNKNOWN
    assert climb(Silent(), within=60, workers=1, strict=True).outcome is Outcome.VIOLATED
    with pytest.raises(CounterexampleFound, match="nothing was promised"):
        assert_survives(Silent(), crashes=1)


def test_the_frontier_counts_no_more_crashes_without_restart_than_nodes():
    found = climb(Alone(), within=120, workers=1)
    assert survived(found["anything"], found.kinds) == "survives any number of crashes and restarts"
    assert found.not_covered == ()
    found = assert_survives(Alone(), crashes=3, restarts=3, within=120)
    assert survived(found["anything"], found.kinds) == (
        "survives any number of crashes without restart; also 3 crashes with or without restart"
    )
    assert max(one.faults["crashes"] - one.faults.get("restarts", 0) for one in found.not_covered) == 1


def test_only_nodes_that_may_crash_are_counted():
    class Two(Alone):
        def nodes(self):
            return {"a": Stepper(), "b": Stepper()}

    assert assert_survives(Two(), crashes=2)["anything"].budgets.max_down == 2
    assert assert_survives(Two(), crashes=at_most(2, "a"))["anything"].budgets.max_down == 1


class Spare(Message):
    pass


@frozen
class OtherStepper(Stepper):
    @choice
    def leap(self):
        return None


@pytest.mark.parametrize(
    ("base", "entry", "complaint"),
    [
        (Alone, "stepp", "no message class, handler or promise has that name. Did you mean 'step'"),
        (Alone, "zzz", "lists 'zzz'"),
        (Alone, Stepper.step, "Give its name as a string"),
        (Counter, "cont", "no action or promise has that name. Did you mean 'count'"),
    ],
)
def test_an_unknown_name_in_may_be_unused_is_an_error(base, entry, complaint):
    with pytest.raises(ModelError, match=complaint):
        check(type("Declared", (base,), {"may_be_unused": (entry,)})())


def test_may_be_unused_may_name_what_only_another_variant_uses():
    class Declared(Alone):
        may_be_unused = ("leap", "Spare", Spare, "timeouts")

    assert notices(check(Declared())) == []
