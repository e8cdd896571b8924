"""A violation is traced to the fault or the race behind it, and steps that it does not depend on are folded."""

from attrs import evolve, frozen
from outside_models.lost_update import Counter, Set, Store
from testkit.causes import Bank, Credit, Hello, Ledger, Teller, causes, counterexample
from testkit.terminal_text import to_text

from everyway import Network, Node, Protocol, always, choice, durable, eventually, on, timeout
from everyway.counterexamples.explaining.explanation import cause_sections
from everyway.counterexamples.runs.folding import describe_fold, folds


class ClosedBank(Protocol):
    def nodes(self):
        return {"teller": Teller(), "ledger": Ledger(is_open=False)}

    def promises(self):
        return [eventually(lambda world: world["ledger"].balance_cents > 0, name="booked")]


def test_no_step_is_named_if_the_run_is_stuck_from_the_start():
    trace = counterexample(ClosedBank(), network=Network.FIFO)
    assert list(cause_sections(trace)) == [
        ("initial values", ["ledger.balance_cents = 0"]),
    ]


def test_a_duplicate_is_a_cause_and_an_increment_is_no_lost_update():
    trace = counterexample(Bank(), "once", duplicates=1)
    assert [line.partition(": ")[2] for line in causes(trace)] == [
        "the duplicate of credit cents=5 from teller to ledger",
    ]
    assert "book_credit (duplicate; :" in to_text(trace, 120)


def test_ignored_deliveries_are_folded():
    trace = counterexample(Bank(), "empty", network=Network.FIFO)
    assert [(list(fold), describe_fold(trace, fold)) for fold in folds(trace)] == [
        ([2, 3], "2 steps: ledger ignores hello")
    ]
    assert folds(evolve(trace, unrelated=frozenset())) == ()


@frozen
class AddingStore(Store):
    def serve_write(self, message: Set, worker):
        return self.become(page_views=self.page_views + 2, writers_served=self.writers_served | {worker})


class WrongSum(Counter):
    def nodes(self):
        return super().nodes() | {"store": AddingStore()}


def test_a_wrong_sum_is_no_lost_update():
    assert counterexample(WrongSum()).root_causes == ()


@frozen
class ImpatientLedger(Node):
    waits_for: str | None = durable(None)
    has_given_up: bool = durable(False)
    is_paid: bool = durable(False)

    @on(Hello)
    def expect_credit(self, _, teller):
        if not self.is_paid:
            return self.become(waits_for=teller)

    @on(Credit)
    def stop_waiting(self):
        return self.become(waits_for=None, is_paid=True)

    @timeout(awaiting="waits_for")
    def give_up(self):
        if self.waits_for:
            return self.become(has_given_up=True)


class ImpatientBank(Protocol):
    def nodes(self):
        return {"teller": Teller(), "ledger": ImpatientLedger()}

    def promises(self):
        return [always(lambda world: not world["ledger"].has_given_up, name="patient")]


def test_a_timeout_is_a_cause_if_an_awaited_message_is_in_flight():
    assert causes(counterexample(ImpatientBank(), timeouts="early")) == [
        "step 3: the early timeout of ledger, which fires while credit cents=5 from teller is in flight"
    ]


@frozen
class Reader(Node):
    found: int | None = durable(10)

    @choice
    def fill_cache(self, now):
        if self.found is not None:
            now.cache = self.found
            return self.become(found=None)


class StaleCache(Protocol):
    def nodes(self):
        return {"reader": Reader()}

    def variables(self):
        return {"cache": None}

    def promises(self):
        return [always(lambda world: world["reader"].found is not None or world.cache is None, name="fresh")]


def test_without_a_tested_cause_only_the_writes_are_listed():
    assert list(cause_sections(counterexample(StaleCache()))) == [
        ("last writes", ["step 1: reader's found is None and cache = 10"])
    ]
