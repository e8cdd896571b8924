"""Bridge from Gray and Lamport's model of two-phase commit to the theory of two-phase commit."""

from collections.abc import Iterable, Mapping, Sequence

from attrs import frozen

from everyway.language import Envelope, Node
from everyway.models.gray_lamport import (
    RM,
    TM,
    Abort,
    Commit,
    Prepared,
    ResourceManager,
    TransactionManager,
    TwoPhase,
)
from everyway.proofs.bridge.evaluation import Element
from everyway.proofs.bridge.mapping import Bridge, Fact
from everyway.proofs.language.syntax import Sort
from everyway.proofs.theories.two_phase_commit import Manager, TwoPhaseCommit

STATES = {
    RM.WORKING: TwoPhaseCommit.working,
    RM.PREPARED: TwoPhaseCommit.prepared,
    RM.COMMITTED: TwoPhaseCommit.committed,
    RM.ABORTED: TwoPhaseCommit.aborted,
}


@frozen(eq=False)
class GrayLamportBridge(Bridge):
    """Maps states and messages directly. No history variable is needed, because messages are never removed."""

    theory = TwoPhaseCommit
    protocol: TwoPhase

    @classmethod
    def instance(cls) -> TwoPhase:
        return TwoPhase(managers=4)

    @classmethod
    def samples(cls) -> Sequence[TwoPhase]:
        return [TwoPhase(managers=2), TwoPhase(managers=3)]

    def elements(self) -> Mapping[type[Sort], Sequence[Element]]:
        return {Manager: self.protocol.names}

    def of_node(self, node: Node) -> Iterable[Fact]:
        match node:
            case ResourceManager():
                yield STATES[node.state], node.id
            case TransactionManager():
                if node.state is TM.INIT:
                    yield (TwoPhaseCommit.undecided,)
                for manager in node.prepared:
                    yield TwoPhaseCommit.noted, manager

    def of_message(self, envelope: Envelope) -> Iterable[Fact]:
        match envelope.message:
            case Prepared():
                yield TwoPhaseCommit.prepared_sent, envelope.sender
            case Commit():
                yield (TwoPhaseCommit.commit_sent,)
            case Abort():
                yield (TwoPhaseCommit.abort_sent,)
