"""Bridge from the Paxos model to the theory of Paxos."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from attrs import frozen

from everyway.invariants.consistency import EverSeen
from everyway.language import Envelope, Event, Node, NodeId, Observer
from everyway.models.paxos import Accept, Acceptor, Learner, Paxos, Prepare, Proposal
from everyway.proofs.bridge.evaluation import Element
from everyway.proofs.bridge.mapping import Bridge, Fact, majorities, memberships
from everyway.proofs.language.syntax import Sort
from everyway.proofs.theories import paxos as theory

Theory = theory.Paxos


def promises(event: Event) -> Iterator[tuple[NodeId, int]]:
    """Yield the acceptor and the proposal number if the step handles a prepare request."""
    if event.node is not None and event.action.handler and isinstance(event.message, Prepare):
        yield event.node, event.message.proposal.number


@frozen(eq=False)
class PaxosBridge(Bridge):
    """Maps requests directly, because messages are never removed. Votes are all proposals that were ever accepted.

    A history variable records the promises, because a crash can prevent the reply from being sent. A value is chosen
    when a learner reports it, or as soon as a majority has accepted it. The vote that completes a majority is therefore
    two steps of the theory.
    """

    theory = Theory
    together = (("vote", "learn"),)
    protocol: Paxos

    @classmethod
    def instance(cls) -> Paxos:
        return Paxos(acceptors=3, proposers=3, learners=0)

    @classmethod
    def samples(cls) -> Sequence[Paxos]:
        return [Paxos(acceptors=3, proposers=2, learners=0), Paxos(acceptors=2, proposers=3, learners=0)]

    def remembered(self) -> Mapping[str, Observer]:
        return {"promised": EverSeen(promises)}

    @property
    def proposals(self) -> list[Proposal]:
        """The proposal of each proposer."""
        return [self.protocol.proposal(k) for k in range(1, self.protocol.proposers + 1)]

    @property
    def numbers(self) -> list[int]:
        """The numbers that proposers use."""
        return sorted({proposal.number for proposal in self.proposals})

    @property
    def quorums(self) -> tuple[frozenset[str], ...]:
        """The minimal quorums of acceptors."""
        return majorities(self.protocol.acceptor_names, self.protocol.quorum)

    def elements(self) -> Mapping[type[Sort], Sequence[Element]]:
        return {
            theory.Acceptor: self.protocol.acceptor_names,
            theory.Majority: self.quorums,
            theory.Ballot: self.numbers,
            theory.Value: [proposal.value for proposal in self.proposals],
        }

    def fixed(self) -> Iterator[Fact]:
        yield from memberships(Theory.member, self.quorums)

    def of_node(self, node: Node) -> Iterable[Fact]:
        match node:
            case Acceptor():
                for number in self.numbers:
                    if number < node.promised:
                        yield Theory.left, node.id, number
            case Learner():
                for proposal in self.learned(node):
                    yield Theory.chosen, proposal.number, proposal.value

    def learned(self, learner: Learner) -> Iterator[Proposal]:
        """Yield the proposals that a learner considers chosen.

        If it learned a value without hearing from a quorum, this is the highest proposal with that value.
        """
        heard = [proposal for proposal, _ in learner.votes]
        accepted = {proposal for proposal in heard if heard.count(proposal) >= self.protocol.quorum}
        yield from accepted
        for value in learner.learned - {proposal.value for proposal in accepted}:
            yield max((one for one in heard if one.value == value), key=lambda one: one.number)

    def of_message(self, envelope: Envelope) -> Iterable[Fact]:
        match envelope.message:
            case Prepare(proposal=proposal):
                yield Theory.started, proposal.number
            case Accept(proposal=proposal):
                yield Theory.proposed, proposal.number, proposal.value

    def of_observer(self, name: str, memory: Any) -> Iterable[Fact]:
        if name == "promised":
            for acceptor, number in memory.values:
                yield Theory.promised, acceptor, number
            return
        voted = [proposal for _, proposal in memory.values]
        for acceptor, proposal in memory.values:
            yield Theory.voted, acceptor, proposal.number, proposal.value
        for proposal in set(voted):
            if voted.count(proposal) >= self.protocol.quorum:
                yield Theory.chosen, proposal.number, proposal.value
