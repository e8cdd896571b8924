"""The further searches of a pass run on the workers, from one budget, and once for a command."""

from unittest.mock import Mock

import pytest
from attrs import frozen

from everyway import (
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    always,
    check,
    choice,
    climb,
    durable,
    on,
    timeout,
)
from everyway.explorer.conclusion import obligations, rules, single_check
from everyway.explorer.executors.local import ForkPool
from everyway.testing import assert_holds

pytestmark = pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")


class Pay(Message): ...


class Reliable(Node):
    can_fail = False


@frozen
class Buyer(Reliable):
    has_paid: bool = durable(False)

    @choice
    def pay(self):
        if not self.has_paid:
            return self.become(has_paid=True).send("shop", Pay())


@frozen
class Shop(Reliable):
    """Its handler fails if the payment comes after the timeout."""

    awaited: str
    state: str = durable("held")

    @timeout(awaiting="awaited")
    def expire(self):
        if self.state == "held":
            return self.become(state="expired")

    @on(Pay)
    def sell(self):
        assert self.state != "expired"
        return self.become(state="sold")


@frozen
class Alarm(Reliable):
    has_rung: bool = durable(False)

    @timeout(awaiting="id")
    def ring(self):
        if not self.has_rung:
            return self.become(has_rung=True)


class PatientSale(Protocol):
    """The alarm makes the payment a slow choice, but the shop's timer awaits it."""

    awaited = "buyer"
    may_be_unused = ("expire",)

    def nodes(self):
        return {"buyer": Buyer(), "shop": Shop(self.awaited), "alarm": Alarm()}

    def promises(self):
        return [always(lambda world: world["buyer"].has_paid or world["shop"].state != "sold", name="paid")]


class HastySale(PatientSale):
    awaited = "shop"


@pytest.mark.parametrize("workers", [1, 2])
def test_an_error_counts_only_if_its_run_overtakes_no_awaited_choice(workers):
    assert climb(PatientSale(), quick=True, workers=workers).outcome is Outcome.HOLDS
    with pytest.raises(ModelError, match="if a timeout fires before pay"):
        climb(HastySale(), quick=True, workers=workers)


def test_the_search_with_slow_choices_runs_on_the_workers(monkeypatch):
    choices, submit = set(), ForkPool.submit

    def record(pool, function, *tasks):
        choices.update(*(task.template.slow_choices for task in tasks))
        return submit(pool, function, *tasks)

    monkeypatch.setattr(ForkPool, "submit", record)
    climb(PatientSale(), quick=True, workers=2)
    assert choices == {"pay"}


def test_earlier_searches_reduce_the_budget():
    assert [obligations.work_left(5, spent) for spent in (0, 18, 25)] == [20, 2, 0]


class Sale(PatientSale):
    def nodes(self):
        return {"buyer": Buyer(), "shop": Shop("buyer")}


def test_a_search_option_does_not_repeat_the_obligations_of_the_automatic_search(monkeypatch):
    probes = Mock(wraps=rules.with_dead_parts)
    slow_choices = Mock(wraps=single_check.decide_with_slow_choices)
    monkeypatch.setattr(rules, "with_dead_parts", probes)
    monkeypatch.setattr(single_check, "decide_with_slow_choices", slow_choices)
    assert_holds(Sale(), max_states=1000)
    assert (probes.call_count, slow_choices.call_count) == (1, 0)
    check(Sale(), max_states=1000)
    assert (probes.call_count, slow_choices.call_count) == (2, 1)


def test_a_search_option_does_not_hide_a_slow_choice():
    with pytest.raises(ModelError, match="if a timeout fires before pay"):
        assert_holds(HastySale(), max_states=1000)
