"""The audit notices faults of the reduced search that matter only at the end of a long run.

Each injected fault hides a bug that needs a crash, loss or the like after several rounds of voting. It changes nothing
before then, so the audit must reach the last phase with its budgets unspent.
"""

import pytest
from attrs import frozen
from testkit.injected_faults import fault
from testkit.one_search import one_search

from everyway import (
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    check,
    choice,
    durable,
    on,
    restart,
    suspect,
    volatile,
)
from everyway.explorer.engines.reduction.tables import NetworkMove

pytestmark = pytest.mark.slow

VOTERS, ROUNDS = ("A", "B", "C"), 6


class Poll(Message):
    round: int


class Vote(Message):
    round: int


class Pay(Message): ...


class Close(Message): ...


@frozen
class Leader(Node):
    round: int = durable(0)
    votes: frozenset = durable(frozenset())

    @choice
    def begin_round(self):
        if self.round == 0 or len(self.votes) == len(VOTERS):
            step = self.become(round=self.round + 1, votes=frozenset())
            if self.round < ROUNDS:
                return step.send(VOTERS, Poll(self.round + 1))
            return step.send("A", Pay()).send("A", Close())

    @on(Vote)
    def count(self, vote, sender):
        if vote.round == self.round:
            return self.become(votes=self.votes | {sender})


@frozen
class Voter(Node):
    round: int = durable(0)
    payments: int = durable(0)
    has_receipt: bool = volatile(False)
    mistake: str = durable("")

    @on(Poll)
    def vote(self, poll):
        if poll.round > self.round:
            return self.become(round=poll.round).send("L", Vote(poll.round))

    @on(Pay)
    def pay(self):
        return self.become(payments=self.payments + 1, has_receipt=True)

    @on(Close)
    def close(self):
        if self.payments != 1:
            return self.become(mistake="paid twice" if self.payments else "unpaid")
        if not self.has_receipt:
            return self.become(mistake="no receipt")

    @restart
    def recover(self):
        if self.payments:
            return self.become(mistake="refunded")

    @suspect
    def cancel(self, peer):
        if peer == "L" and self.payments:
            return self.become(mistake="cancelled")
        if peer == "L" and self.round:
            return self.become(round=0)


class Voting(Protocol):
    """After the unanimous rounds, A pays once. Every kind of fault in that last phase causes a mistake."""

    def nodes(self):
        return {"L": Leader(), **{name: Voter() for name in VOTERS}}


def has_paid(tables, local):
    state = tables.locals.values[local].state
    return isinstance(state, Voter) and state.payments > 0


TABLES = "explorer.engines.reduction.tables"


@fault(TABLES, "Tables.network_moves")
def payments_are_never_lost(original, tables, envelope):
    loss, duplicate, drop = original(tables, envelope)
    return NetworkMove() if envelope.message == Pay() else loss, duplicate, drop


@fault(TABLES, "Tables.network_moves")
def payments_are_never_duplicated(original, tables, envelope):
    loss, duplicate, drop = original(tables, envelope)
    return loss, NetworkMove() if envelope.message == Pay() else duplicate, drop


@fault(TABLES, "Tables.deliveries")
def a_second_payment_is_ignored(original, tables, local, message):
    is_repeated = has_paid(tables, local) and tables.envelopes.values[message].message == Pay()
    return () if is_repeated else original(tables, local, message)


@fault(TABLES, "after_crash")
def a_crash_keeps_volatile_fields(original, state, initial):
    return state


@fault(TABLES, "Tables._spontaneous_moves")
def a_payer_never_restarts(original, tables, local):
    return () if has_paid(tables, local) and not tables.is_up(local) else original(tables, local)


@fault(TABLES, "after_wipe")
def a_wipe_keeps_payments(original, state, initial):
    return state if isinstance(state, Voter) and state.payments else original(state, initial)


@fault(TABLES, "Tables._suspicions")
def a_payer_suspects_nobody(original, tables, local, state):
    return () if has_paid(tables, local) else original(tables, local, state)


RESTART = {"crashes": 1, "restarts": 1}
CASES = [
    (payments_are_never_lost, {"losses": 1}, "unpaid"),
    (payments_are_never_duplicated, {"duplicates": 1}, "paid twice"),
    (a_second_payment_is_ignored, {"duplicates": 1}, "paid twice"),
    (a_crash_keeps_volatile_fields, RESTART, "no receipt"),
    (a_payer_never_restarts, RESTART, "refunded"),
    (a_wipe_keeps_payments, {"wipes": 1}, "unpaid"),
    (a_payer_suspects_nobody, {"suspicions": 1}, "cancelled"),
]


@pytest.mark.parametrize(
    ("injected", "faults", "mistake"), CASES, ids=[injected.wrapper.__name__ for injected, *_ in CASES]
)
def test_the_audit_notices_a_fault_that_hides_a_deep_bug(injected, faults, mistake):
    promise = always(lambda world: world["A"].mistake != mistake, name="no mistake")
    options = {"network": "fifo", "reduce": True, "deadlock": False, **faults}
    assert one_search(Voting(), promise, **options).outcome is Outcome.VIOLATED
    with injected.injected():
        assert check(Voting(), promise, **options).stopped_by == "audit"
