"""Mutants for the claims about CAP and BASE."""

from attrs import evolve

from everyway import REMOVED
from everyway.invariants.consistency import Linearizability, Register
from everyway.models import base_store, cap_register, crdt, replicated_account
from everyway.models.base_store import Arrival, Source
from everyway.models.cap_register import AvailablePartitioned, Cap, WriteAllReadLocal
from everyway.models.cluster import Gateway, Impartial
from everyway.models.replicated_account import WithdrawLocally


class AlreadyWritten(Cap):
    """The readers start with the value that is written, so no local read is stale."""

    def nodes(self):
        return {name: evolve(node, value=int(name != node.primary)) for name, node in super().nodes().items()}

    def observers(self):
        return {"history": Linearizability(Register(1), cap_register.calls)}


class Speechless(cap_register.Replica):
    """Answers nobody."""

    def answered(self):
        return self.stay()


class Closed(replicated_account.Replica):
    """Serves nobody."""

    deposit = REMOVED


class Generous(Gateway):
    """Refuses nobody."""

    shed = REMOVED


class Empty(base_store.Replica):
    """Shows nothing."""

    def merge(self, old, new):
        return old


class Silent(base_store.Replica):
    """Takes no writes."""

    write = REMOVED


class Copying(crdt.Replica):
    """Replaces its state with the last one received."""

    def merge(self, state):
        return self.become(payload=state.payload, seen=self.seen | state.seen)


class Mute(crdt.Replica):
    """Never sends its state."""

    tell = REMOVED


class Slow(Source):
    """Waits for its copy to catch up before each write."""

    def write(self):
        return None if self.ahead else super().write()


MUTANTS = {
    "cap.impossible": [AlreadyWritten],
    "cap.literal-c": [WithdrawLocally, Closed],
    "cap.literal-a": [AvailablePartitioned],
    "cap.literal-p": [AvailablePartitioned],
    "cap.tradeoff-only-under-partition": [AlreadyWritten],
    "cap.cp-loses-minority": [AvailablePartitioned],
    "cap.cp-keeps-majority": [WriteAllReadLocal, AvailablePartitioned],
    "cap.ap-always-answers": [Speechless],
    "cap.partial-synchrony": [AvailablePartitioned],
    "cap.pacelc": [AvailablePartitioned],
    "base.core-available": [Impartial],
    "base.degrades": [Generous],
    "base.soft-state": [Empty],
    "base.eventual": [Silent],
    "base.crdt-laws": [Copying, Mute, Arrival],
    "base.no-quiescence": [Slow],
}
