"""Bridge from the two-phase commit model to the theory of two-phase commit."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from attrs import frozen

from everyway.invariants.atomic_commit import Decision, Vote
from everyway.invariants.consistency import EverSeen
from everyway.language import Event, Node, NodeId, Observer
from everyway.models.two_phase_commit import Coordinator, Participant, Phase, TwoPhaseCommit, Yes
from everyway.proofs.bridge.evaluation import Element
from everyway.proofs.bridge.mapping import Bridge, Fact
from everyway.proofs.language.syntax import Sort
from everyway.proofs.theories import two_phase_commit as theory

Theory = theory.TwoPhaseCommit

PHASES = {
    Phase.INITIAL: Theory.working,
    Phase.PREPARED: Theory.prepared,
    Phase.COMMITTED: Theory.committed,
    Phase.ABORTED: Theory.aborted,
}


def noted(event: Event) -> Iterator[NodeId]:
    """Yield the participant whose yes vote the coordinator counts in this step."""
    before, envelope = event.before, event.action.envelope
    is_counting = isinstance(before, Coordinator) and before.phase is Phase.WAITING
    if is_counting and event.action.handler and envelope and isinstance(envelope.message, Yes):
        yield envelope.sender


def decided(event: Event) -> Iterator[Decision]:
    """Yield the coordinator's decision, if it has one."""
    if isinstance(event.after, Coordinator) and event.after.decision:
        yield event.after.decision


@frozen(eq=False)
class TwoPhaseCommitBridge(Bridge):
    """Maps participants to resource managers, yes votes to "prepared", and the coordinator to the transaction manager.

    History variables record the coordinator's decision and the votes that it counted, which it loses in a crash. The
    model counts the last yes vote and decides in a single step.
    """

    theory = Theory
    together = (("receive-prepared", "decide-to-commit"),)
    protocol: TwoPhaseCommit

    @classmethod
    def instance(cls) -> TwoPhaseCommit:
        return TwoPhaseCommit(participants=3)

    def remembered(self) -> Mapping[str, Observer]:
        return {"votes counted": EverSeen(noted), "decided": EverSeen(decided)}

    def elements(self) -> Mapping[type[Sort], Sequence[Element]]:
        return {
            theory.Manager: [
                name for name, node in self.protocol.nodes().items() if isinstance(node, Participant)
            ]
        }

    def of_node(self, node: Node) -> Iterable[Fact]:
        match node:
            case Coordinator():
                if node.decision is None:
                    yield (Theory.undecided,)
            case Participant():
                yield PHASES[node.phase], node.id
                if node.vote is Vote.YES:
                    yield Theory.prepared_sent, node.id

    def of_observer(self, name: str, memory: Any) -> Iterable[Fact]:
        match name:
            case "votes counted":
                for participant in memory.values:
                    yield Theory.noted, participant
            case "decided":
                for decision in memory.values:
                    yield (Theory.commit_sent if decision is Decision.COMMIT else Theory.abort_sent,)
