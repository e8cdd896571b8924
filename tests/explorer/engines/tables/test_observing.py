"""Observers on tables reach the same states, although they are called once for all steps with equal reads."""

from attrs import evolve, frozen
from testkit.one_search import one_search

from everyway import Message, Node, Observer, Protocol, System, choice, on, possible
from everyway.explorer.engines.tables.search import TableSearch


class Coin(Message): ...


@frozen
class Player(Node):
    coins: int = 2
    luck: int = 0

    @choice
    def pay(self):
        if self.coins:
            yield self.become(coins=self.coins - 1, luck=self.luck).send("bank", Coin())

    @choice
    def hope(self):
        if self.luck < 3:
            yield self.become(luck=self.luck + 1)


@frozen
class Bank(Node):
    coins: int = 0

    @on(Coin)
    def take(self):
        return self.become(coins=self.coins + 1)


@frozen
class Fickle(Observer):
    """Reads a payer's luck only at every second payment, and ignores all steps once it is full."""

    payments: int = 0
    lucky: frozenset[int] = frozenset()

    def observe(self, event):
        if self.payments == 3 or event.node == "bank" or not event.action.sent:
            return self
        if self.payments % 2 == 0:
            return evolve(self, payments=self.payments + 1)
        return evolve(self, payments=self.payments + 1, lucky=self.lucky | {event.before.luck})


class Game(Protocol):
    def nodes(self):
        return {"ann": Player(), "bob": Player(), "bank": Bank()}

    def observers(self):
        return {"fickle": Fickle()}


def lucky(world):
    """Some payer has paid twice with full luck."""
    return world.observer("fickle").lucky == {3}


def test_both_engines_reach_the_same_observer_states():
    tables, reference = (
        one_search(Game(), possible(lucky), engine=engine) for engine in ("auto", "reference")
    )
    assert tables.statistics.states == reference.statistics.states
    assert tables.statistics.transitions == reference.statistics.transitions
    assert tables.verdicts[0].length == reference.verdicts[0].length == 5


def test_an_observer_is_called_once_for_steps_with_equal_reads(monkeypatch):
    asked, observed = [], System.observed

    def counted(*question, **options):
        asked.append(question)
        return observed(*question, **options)

    monkeypatch.setattr(System, "observed", counted)
    transitions = TableSearch(System(Game())).run().statistics.transitions
    assert transitions > 3_000
    assert len(asked) < 300
