"""Claims about Paxos."""

from typing import Any

from everyway.invariants import always, broken, eventually, every_step, implements, possible
from everyway.language import Action, NodeId, World, at_most
from everyway.models import paxos
from everyway.models.duel import Duel, something_is_accepted
from everyway.models.paxos import (
    Accept,
    AcceptOnce,
    Acceptor,
    AcceptUnchecked,
    AdoptLowest,
    AnyFree,
    ForgetOnCrash,
    HalfQuorum,
    IgnoreHighest,
    LearnByValue,
    Learner,
    NoPromiseOnAccept,
    NotesAdopt,
    NotesAtLeast,
    Paxos,
    Prepare,
    Promise,
    PromiseNotStored,
    Proposal,
    ReuseNumber,
    SharedNumber,
    Textbook,
    agreement,
    chosen,
    quorum,
)
from everyway.models.specifications import Consensus

from .claim import Ruling, holds, make_claim, reachable, unreachable, violated

MINORITY = at_most(1, "acceptor")
MAJORITY = at_most(2, "acceptor")
PROPOSER = at_most(1, "proposer")


@always(when=lambda world: bool(chosen(world)))
def chosen_stays_chosen(world: World) -> Any:
    """Once a value is chosen, more than half of the acceptors hold it forever."""
    held = [acceptor.accepted.value for acceptor in world.nodes(Acceptor) if acceptor.accepted]
    for value in sorted({proposal.value for proposal in chosen(world)}):
        if 2 * held.count(value) <= len(world.nodes(Acceptor)):
            return f"{value} was chosen, but only {held.count(value)} acceptors hold it"
    return True


@every_step
def learners_are_passive(before: World, action: Action, after: World) -> bool:
    """Learners send nothing."""
    learners = {learner.id for learner in before.nodes(Learner)}
    return not any(envelope.sender in learners for envelope in action.sent)


@always
def numbers_are_unique(world: World) -> Any:
    """No two proposers use the same number."""
    users: dict[int, NodeId] = {}
    for envelope in world.in_flight(Prepare):
        number = envelope.message.proposal.number
        if users.setdefault(number, envelope.sender) != envelope.sender:
            return broken(
                f"{users[number]} and {envelope.sender} both use {number}", [users[number], envelope.sender]
            )
    return True


@every_step
def all_acceptors_are_asked(before: World, action: Action, after: World) -> bool:
    """A prepare request goes to all acceptors."""
    asked = {one.to for one in (*action.sent, *action.unsent) if isinstance(one.message, Prepare)}
    return not asked or asked == {acceptor.id for acceptor in after.nodes(Acceptor)}


@every_step
def promises_are_kept(before: World, action: Action, after: World) -> Any:
    """No acceptor accepts a proposal with a lower number than it has promised."""
    accept = action.envelope.message if action.envelope else None
    if not isinstance(accept, Accept) or action.node is None or before[action.node] == after[action.node]:
        return True
    number = accept.proposal.number
    for envelope in before.in_flight(Promise):  # a set network keeps every message
        if envelope.sender == action.node and envelope.message.number > number:
            return broken(
                f"{action.node} had promised {envelope.message.number}, and accepts {number}", action.node
            )
    return True


@always
def accept_after_majority(world: World) -> Any:
    """Acceptors are asked to accept a number only after more than half of them have promised it."""
    promised: dict[int, set[NodeId]] = {}
    for envelope in world.in_flight(Promise):
        promised.setdefault(envelope.message.number, set()).add(envelope.sender)
    for envelope in world.in_flight(Accept):
        number = envelope.message.proposal.number
        if 2 * len(promised.get(number, ())) <= len(world.nodes(Acceptor)):
            return f"{number} was proposed without promises from a majority"
    return True


@always
def accepts_once(world: World) -> Any:
    """No acceptor ever accepts two proposals. This is false for Paxos."""
    taken: dict[NodeId, set[Proposal]] = {}
    for acceptor, proposal in world.observer("accepted").values:
        taken.setdefault(acceptor, set()).add(proposal)
    for name, several in sorted(taken.items()):
        if len(several) > 1:
            text = " and ".join(str(one) for one in sorted(several, key=lambda one: one.number))
            return broken(f"{name} accepted {text}", name)
    return True


@possible
def only_asks_a_majority(world: World) -> bool:
    """A value can be chosen although one acceptor never received a message."""
    return bool(chosen(world)) and any(acceptor.promised == 0 for acceptor in world.nodes(Acceptor))


@always
def one_value_by_counting_values(world: World) -> Any:
    """Only one value is ever accepted by a majority, counting all proposal numbers together."""
    voters: dict[str, set[str]] = {}
    for acceptor, proposal in world.observer("accepted").values:
        voters.setdefault(proposal.value, set()).add(acceptor)
    values = sorted(value for value, who in voters.items() if len(who) >= quorum(world))
    return len(values) <= 1 or f"{' and '.join(values)} were both accepted by a majority"


@eventually
def a_value_is_chosen_at_last(world: World) -> bool:
    """A value is eventually chosen."""
    return bool(chosen(world))


def _values(world: World) -> frozenset[str]:
    return frozenset(proposal.value for proposal in chosen(world))


CLAIMS = (
    make_claim(
        "paxos.agreement",
        "Paxos chooses at most one of the proposed values.",
        Ruling.TRUE,
        "Paxos satisfies agreement. A common summary of it (textbook) chooses nothing; with 'at least' for "
        "'greater' it chooses two values.",
        (
            holds(Paxos(), agreement),
            holds(Paxos(proposers=3, learners=0), agreement, slow=True),
            holds(Paxos(), implements(Consensus(["v1", "v2"]), _values)),
            reachable(Paxos(), paxos.a_value_is_chosen),
            violated(NotesAtLeast(), agreement, "textbook with 'at least' for 'greater'", length=14),
            violated(
                NotesAdopt(proposers=3, learners=0),
                agreement,
                "even if promises report a proposal",
                length=16,
                slow=True,
            ),
            holds(NotesAdopt(), agreement, "two proposal numbers do not show the bug"),
        ),
        "Lamport 2001, section 2.2",
    ),
    make_claim(
        "paxos.validity",
        "Only a proposed value is chosen.",
        Ruling.TRUE,
        "A proposer uses either its own value or one that an acceptor has accepted.",
        (holds(Paxos(), paxos.validity),),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.stable",
        "A chosen value stays chosen.",
        Ruling.TRUE,
        "Every later proposal has that value, so an acceptor that accepts again accepts the same value.",
        (holds(Paxos(), chosen_stays_chosen),),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.learner-passive",
        "Learners are informed of the result, and do not vote.",
        Ruling.TRUE,
        "They send no messages.",
        (holds(Paxos(), learners_are_passive),),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.unique-numbers",
        "Proposal numbers are unique.",
        Ruling.DEFINITION,
        "Each proposer has its own. Sharing a number, or reusing one after a crash, violates agreement.",
        (
            holds(Paxos(learners=0), numbers_are_unique),
            violated(SharedNumber(), agreement, length=14),
            violated(
                ReuseNumber(learners=0),
                agreement,
                "reused after a crash",
                crashes=PROPOSER,
                restarts=1,
                slow=True,
            ),
            holds(Paxos(learners=0), agreement, "recorded on disk", crashes=PROPOSER, restarts=1),
        ),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.one-value-per-number",
        "Each proposal number is used with only one value.",
        Ruling.TRUE,
        "This is why proposal numbers must be unique.",
        (
            holds(Paxos(proposers=3, learners=0), paxos.one_value_per_number, slow=True),
            violated(SharedNumber(), paxos.one_value_per_number),
        ),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.prepare-to-all",
        "Prepare requests go to all acceptors.",
        Ruling.DEFINITION,
        "A majority is enough: a value can be chosen although one acceptor has received nothing.",
        (
            holds(Paxos(learners=0), all_acceptors_are_asked),
            reachable(Paxos(learners=0), only_asks_a_majority),
        ),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.promise-monotone",
        "An acceptor never accepts a proposal numbered below its promise.",
        Ruling.TRUE,
        "The promised number must be stored, must also rise with each acceptance, and must survive a crash.",
        (
            holds(Paxos(learners=0), promises_are_kept),
            violated(PromiseNotStored(), promises_are_kept, "the promise is not stored"),
            violated(AcceptUnchecked(), promises_are_kept, "the promise is not checked"),
            violated(PromiseNotStored(), agreement, "the promise is not stored", length=14),
            violated(AcceptUnchecked(), agreement, "the promise is not checked", length=14),
            violated(
                NoPromiseOnAccept(proposers=3, learners=0),
                agreement,
                "accepting does not raise the promise",
                length=20,
                slow=True,
            ),
            holds(NoPromiseOnAccept(), agreement, "two proposal numbers do not show the bug"),
            violated(
                ForgetOnCrash(learners=0),
                agreement,
                "lost in a crash",
                length=16,
                crashes=MINORITY,
                restarts=1,
                slow=True,
            ),
        ),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.set-on-prepare",
        "A prepare request sets the acceptor's accepted proposal.",
        Ruling.FALSE,
        "That overwrites a proposal that was really accepted, so two values can be chosen.",
        (
            violated(NotesAdopt(proposers=3, learners=0), agreement, length=16),
            holds(NotesAdopt(learners=0), agreement, "two proposal numbers do not show the bug"),
        ),
        "Lamport 2001, section 2.2",
    ),
    make_claim(
        "paxos.accept-after-majority",
        "A proposer sends accept requests once more than half of the acceptors have replied.",
        Ruling.TRUE,
        "It must also adopt the value of the highest-numbered proposal in those replies.",
        (
            holds(Paxos(learners=0), accept_after_majority),
            violated(HalfQuorum(), agreement, "half of the acceptors form a quorum", length=14, slow=True),
            holds(HalfQuorum(acceptors=3), agreement, "half of 3 rounds up to a majority"),
            violated(IgnoreHighest(), agreement, "always proposes its own value", length=14),
            violated(AnyFree(), agreement, "proposes its own value after one empty reply", length=14),
            violated(
                AdoptLowest(proposers=3, learners=0),
                agreement,
                "adopts the lowest-numbered proposal",
                length=20,
                slow=True,
            ),
            holds(AdoptLowest(), agreement, "two proposal numbers do not show the bug"),
        ),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.notes-strict-chooses-nothing",
        "An acceptor accepts a proposal whose number is greater than the one that it promised.",
        Ruling.FALSE,
        "It must be 'at least'. Otherwise the majority that promised a number refuses it, and nothing is "
        "ever chosen.",
        (
            unreachable(Textbook(), paxos.a_value_is_chosen),
            unreachable(Textbook(proposers=3, learners=0), paxos.a_value_is_chosen),
            holds(Textbook(), agreement, "nothing is chosen"),
        ),
        "Lamport 2001, section 2.2",
    ),
    make_claim(
        "paxos.learn-by-proposal",
        "A value that a majority has accepted is the chosen value.",
        Ruling.CONDITIONAL,
        "True if acceptances of a single proposal are counted. Counting by value is wrong, which shows with "
        "3 or 4 proposal numbers.",
        (
            holds(Paxos(), paxos.learned_is_chosen),
            violated(LearnByValue(), paxos.learned_is_chosen, "counting by value", length=14, slow=True),
            holds(Paxos(learners=0), one_value_by_counting_values),
            holds(
                Paxos(proposers=3, learners=0),
                one_value_by_counting_values,
                slow=True,
            ),
            violated(Paxos(proposers=4, learners=0), one_value_by_counting_values, length=24, slow=True),
        ),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.learned-is-chosen",
        "The value that a learner learns is the chosen one.",
        Ruling.TRUE,
        "True if it counts acceptances of one proposal, each acceptor once.",
        (
            holds(Paxos(), paxos.learned_is_chosen),
            reachable(Paxos(), paxos.a_value_is_learned),
        ),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.acceptor-accepts-once",
        "Only one value is chosen because an acceptor can accept only one proposal.",
        Ruling.FALSE,
        "Acceptors may accept several proposals. Otherwise those that accept a proposal which then fails "
        "are lost to all later proposals, and too few may remain for a majority.",
        (
            violated(Paxos(), accepts_once, length=12),
            holds(AcceptOnce(), agreement),
            holds(AcceptOnce(proposers=3, learners=0), agreement, slow=True),
            violated(AcceptOnce(2, 3, 0), paxos.can_finish, "too few acceptors remain", length=8),
        ),
        "Lamport 2001, section 2.2, P2c",
    ),
    make_claim(
        "paxos.termination",
        "Some proposal is eventually chosen.",
        Ruling.FALSE,
        "Two proposers may preempt each other forever, without any fault. The claim is true with a single "
        "proposer.",
        (
            violated(Duel(), something_is_accepted),
            violated(Duel(), something_is_accepted, fairness="strong"),
            holds(Duel(proposers=1), something_is_accepted),
        ),
        "Lamport 2001, section 2.4",
    ),
    make_claim(
        "paxos.termination-single-proposer",
        "With a single proposer, its proposal is eventually chosen.",
        Ruling.TRUE,
        "No other proposer preempts it. Paxos does not elect that proposer itself, and its safety does not "
        "depend on the election.",
        (
            holds(Duel(proposers=1), something_is_accepted),
            holds(Paxos(proposers=1), a_value_is_chosen_at_last, network="bag"),
            holds(
                Paxos(proposers=1),
                a_value_is_chosen_at_last,
                network="bag",
                crashes=MINORITY,
            ),
        ),
        "Lamport 2001, section 2.4",
    ),
    make_claim(
        "paxos.can-finish",
        "Paxos can always still choose a value.",
        Ruling.CONDITIONAL,
        "True as long as an unused proposal number remains and a majority is up.",
        (
            holds(Paxos(), paxos.can_finish),
            holds(Paxos(learners=0), paxos.can_finish, crashes=MINORITY),
            violated(Paxos(learners=0), paxos.can_finish, length=2, crashes=MAJORITY),
        ),
        "Lamport 2001, section 2",
    ),
    make_claim(
        "paxos.tolerates-minority",
        "A majority of the acceptors is enough, however long the others are down.",
        Ruling.TRUE,
        "Of 2f+1 acceptors, f may be down forever.",
        (
            holds(Paxos(acceptors=3, proposers=1, learners=0), paxos.can_finish, crashes=MINORITY),
            violated(Paxos(acceptors=3, proposers=1, learners=0), paxos.can_finish, crashes=MAJORITY),
            holds(Paxos(acceptors=5, proposers=1, learners=0), paxos.can_finish, crashes=MAJORITY),
            violated(Paxos(acceptors=4, proposers=1, learners=0), paxos.can_finish, crashes=MAJORITY),
        ),
        "Lamport 2001, section 2",
    ),
)
