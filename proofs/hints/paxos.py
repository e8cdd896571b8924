"""Why Paxos agrees: the invariant of Lamport's "Paxos made simple", section 2.2, with what an induction needs besides.

These are ordinary hints. On Paxos's network, ``world.in_flight`` has every message that was ever sent.
"""

from everyway.invariants import always
from everyway.language import World
from everyway.models.paxos import Accept, Acceptor, Phase, Promise, Proposal, Proposer


def acceptances(world: World) -> frozenset[tuple[str, Proposal]]:
    """Return each acceptor with each proposal that it has ever accepted."""
    return frozenset(world.observer("accepted").values)


def was_proposed(world: World, proposal: Proposal) -> bool:
    """Return whether a proposer has asked for a proposal to be accepted."""
    return any(sent.message.proposal == proposal for sent in world.in_flight(Accept))


def may_be_chosen(world: World, number: int) -> bool:
    """Return whether a majority has accepted the proposal with this number, or still may."""
    acceptors = world.nodes(Acceptor)
    supporters = [
        acceptor
        for acceptor in acceptors
        if acceptor.promised <= number
        or any(name == acceptor.id and taken.number == number for name, taken in acceptances(world))
    ]
    return 2 * len(supporters) > len(acceptors)


@always
def preparing_uses_the_number(world: World) -> bool:
    """A proposer that collects promises has recorded that its number is used."""
    return all(proposer.is_used for proposer in world.nodes(Proposer) if proposer.phase is Phase.PREPARING)


@always
def a_proposal_ends_phase_one(world: World) -> bool:
    """A proposal has its proposer's number, and that proposer never collects promises again."""
    return all(
        sent.message.proposal.number == proposer.own.number
        and proposer.is_used
        and proposer.phase is not Phase.PREPARING
        for sent in world.in_flight(Accept)
        for proposer in world.nodes(Proposer)
        if proposer.id == sent.sender
    )


@always
def a_number_has_one_value(world: World) -> bool:
    """Two proposals with the same number have the same value."""
    proposals = [sent.message.proposal for sent in world.in_flight(Accept)]
    return all(a.value == b.value for a in proposals for b in proposals if a.number == b.number)


@always
def only_proposals_are_accepted(world: World) -> bool:
    """Whatever was accepted had been proposed."""
    return all(was_proposed(world, taken) for _, taken in acceptances(world))


@always
def the_stored_proposal_was_accepted(world: World) -> bool:
    """An acceptor has accepted the proposal that it stores, and has promised at least its number."""
    return all(
        (acceptor.id, acceptor.accepted) in acceptances(world)
        and acceptor.accepted.number <= acceptor.promised
        for acceptor in world.nodes(Acceptor)
        if acceptor.accepted is not None
    )


@always
def the_stored_proposal_is_the_latest(world: World) -> bool:
    """An acceptor has accepted no number above that of the proposal that it stores."""
    return all(
        acceptor.accepted is not None and taken.number <= acceptor.accepted.number
        for acceptor in world.nodes(Acceptor)
        for name, taken in acceptances(world)
        if name == acceptor.id
    )


@always
def promises_are_kept(world: World) -> bool:
    """An acceptor remembers each promise, and has accepted what that reports."""
    return all(
        sent.message.number <= acceptor.promised
        and (sent.message.accepted is None or (acceptor.id, sent.message.accepted) in acceptances(world))
        for sent in world.in_flight(Promise)
        for acceptor in world.nodes(Acceptor)
        if acceptor.id == sent.sender
    )


@always
def promises_report_the_latest(world: World) -> bool:
    """No acceptance lies between the proposal that a promise reports and the promised number."""
    return all(
        sent.message.accepted is not None and taken.number <= sent.message.accepted.number
        for sent in world.in_flight(Promise)
        for name, taken in acceptances(world)
        if name == sent.sender and taken.number < sent.message.number
    )


@always
def answers_were_sent(world: World) -> bool:
    """Each answer that a proposer holds was sent to it, as a promise of its number."""
    return all(
        any(
            (sent.sender, sent.to, sent.message)
            == (name, proposer.id, Promise(proposer.own.number, reported))
            for sent in world.in_flight(Promise)
        )
        for proposer in world.nodes(Proposer)
        for name, reported in proposer.answers
    )


@always
def later_proposals_keep_the_value(world: World) -> bool:
    """If a number may be chosen, every proposal with a higher number has its value (Lamport's P2b)."""
    return all(
        was_proposed(world, Proposal(earlier, sent.message.proposal.value))
        for sent in world.in_flight(Accept)
        for earlier in range(sent.message.proposal.number)
        if may_be_chosen(world, earlier)
    )


HINTS = {
    "agreement": (
        preparing_uses_the_number,
        a_proposal_ends_phase_one,
        a_number_has_one_value,
        only_proposals_are_accepted,
        the_stored_proposal_was_accepted,
        the_stored_proposal_is_the_latest,
        promises_are_kept,
        promises_report_the_latest,
        answers_were_sent,
        later_proposals_keep_the_value,
    )
}
