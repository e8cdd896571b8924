"""Work that the counts of states and moves do not show is either counted, or not done."""

from attrs import frozen
from testkit.planning import bare_climb

from everyway import Node, Observer, Protocol, always, choice, durable, possible, restart
from everyway.explorer import Check, Outcome
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.checks.work import Effort, WorkBudget
from everyway.explorer.automatic.frontier.knowledge import withheld_copies
from everyway.explorer.control import prices
from everyway.language import Faults, Message, on, timeout


@frozen
class Writer(Node):
    writes: int = durable(0)

    @choice
    def write(self):
        return self.become(writes=self.writes + 1) if self.writes < 2 else None


@frozen
class Order(Observer):
    writers: tuple = ()

    def observe(self, event):
        return self if event.action.is_fault else Order((*self.writers, event.action.node))


class Writers(Protocol):
    def nodes(self):
        return {"a": Writer(), "b": Writer()}

    def observers(self):
        return {"order": Order()}


def test_the_values_of_an_observer_are_counted_whatever_the_tables_hold(monkeypatch):
    monkeypatch.setattr(prices, "FREE_OBSERVER_VALUES", 10)
    checker = CachedChecker(Check.of(Writers(), always(lambda world: world["a"].writes < 3), crashes=0))
    # The interleavings of two writes by each node have 19 prefixes.
    assert [checker.run(Faults()).effort.observer_values for _ in range(2)] == [9, 9]


def test_only_new_values_of_observers_are_charged(monkeypatch):
    monkeypatch.setattr(prices, "OBSERVER_VALUE", 1)
    budget = WorkBudget()
    efforts = [Effort(observer_values=count) for count in (5, 3, 7)] + [
        Effort(observer_values=4, is_symmetric=True)
    ]
    assert [round(budget.charge(effort, ())) for effort in efforts] == [5, 0, 2, 4]


class Ping(Message): ...


@frozen
class Prober(Node):
    has_restarted: bool = durable(False)

    @timeout
    def probe(self):
        return self.send("target", Ping())

    @restart
    def recover(self):
        return self.become(has_restarted=True)


@frozen
class Target(Node):
    @on(Ping)
    def hear(self):
        return self.stay()


@frozen
class Dial(Node):
    """Makes the model too wide for a sample, so that the faults are sampled before a complete search."""

    can_fail = False
    value: int = durable(0)

    @choice
    def turn(self):
        return self.become(value=self.value + 1) if self.value < 3 else None


class Probing(Protocol):
    def nodes(self):
        return {"prober": Prober(), "target": Target()} | {f"D{number}": Dial() for number in range(5)}


def test_a_goal_that_a_fault_has_reached_is_not_proved_unreachable_without_faults(monkeypatch):
    confirm, confirmed = withheld_copies.confirm, []

    def recording(system, verdict):
        confirmed.append(verdict.property.name)
        return confirm(system, verdict)

    monkeypatch.setattr(withheld_copies, "confirm", recording)
    promises = [
        possible(lambda world: world["prober"].has_restarted, name="restarts"),
        always(lambda world: world["D0"].value < 4, name="small"),
    ]
    found = bare_climb(Probing(), promises, timeouts="early", max_work=2, quick=True)
    assert (found["restarts"].outcome, confirmed) == (Outcome.HOLDS, [])
