"""What the notes say of Paxos (lines 97 to 120)."""

from __future__ import annotations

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
    AsNoted,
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
    agreement,
    chosen,
    quorum,
)
from everyway.models.specifications import Consensus

from .claim import Claim, Ruling, holds, reachable, unreachable, violated

MINORITY = at_most(1, "acceptor")
MAJORITY = at_most(2, "acceptor")
PROPOSER = at_most(1, "proposer")


@always(when=lambda world: bool(chosen(world)))
def chosen_stays_chosen(world: World) -> Any:
    """Once a value is chosen, more than half of the acceptors hold it for ever."""
    held = [acceptor.accepted.value for acceptor in world.nodes(Acceptor) if acceptor.accepted]
    for value in sorted({proposal.value for proposal in chosen(world)}):
        if 2 * held.count(value) <= len(world.nodes(Acceptor)):
            return f"{value} was chosen, and is held by {held.count(value)}"
    return True


@every_step
def learners_are_passive(before: World, action: Action, after: World) -> bool:
    """Learners send nothing."""
    learners = {learner.id for learner in before.nodes(Learner)}
    return not any(envelope.sender in learners for envelope in action.sent)


@always
def numbers_are_unique(world: World) -> Any:
    """No two proposers use one number."""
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
    """Who asks for promises asks all acceptors."""
    asked = {one.to for one in (*action.sent, *action.unsent) if isinstance(one.message, Prepare)}
    return not asked or asked == {acceptor.id for acceptor in after.nodes(Acceptor)}


@every_step
def promises_are_kept(before: World, action: Action, after: World) -> Any:
    """No acceptor accepts a proposal under a lower number than it has promised."""
    accept = action.envelope.message if action.envelope else None
    if not isinstance(accept, Accept) or action.node is None or before[action.node] == after[action.node]:
        return True
    number = accept.proposal.number
    for envelope in before.in_flight(Promise):  # the network forgets none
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
            return f"{number} was proposed, and not promised by a majority"
    return True


@always
def accepts_once(world: World) -> Any:
    """No acceptor ever accepts two proposals: not promised by Paxos, and not true of it."""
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
    """A value is chosen, and one acceptor was never heard of."""
    return bool(chosen(world)) and any(acceptor.promised == 0 for acceptor in world.nodes(Acceptor))


@always
def one_value_by_counting_values(world: World) -> Any:
    """Only one value has ever been accepted by a majority, under whatever numbers."""
    voters: dict[str, set[str]] = {}
    for acceptor, proposal in world.observer("accepted").values:
        voters.setdefault(proposal.value, set()).add(acceptor)
    values = sorted(value for value, who in voters.items() if len(who) >= quorum(world))
    return len(values) <= 1 or f"{' and '.join(values)} were both accepted by a majority"


@eventually
def a_value_is_chosen_at_last(world: World) -> bool:
    """In the end a value is chosen."""
    return bool(chosen(world))


def _values(world: World) -> frozenset[str]:
    return frozenset(proposal.value for proposal in chosen(world))


CLAIMS = (
    Claim(
        "paxos.agreement",
        "L97, L119",
        "能保证选出唯一值；最后只有一个提议值生效",
        "Of the values of several nodes one is chosen, and only one.",
        Ruling.TRUE,
        "Paxos keeps agreement. To the letter of the notes nothing is chosen; with 'at least' two values are.",
        (
            holds(Paxos(), agreement),
            holds(Paxos(proposers=3, learners=0), agreement, slow=True),
            holds(Paxos(), implements(Consensus(["v1", "v2"]), _values)),
            reachable(Paxos(), paxos.a_value_is_chosen),
            violated(NotesAtLeast(), agreement, "the notes with 'at least' for 'greater'", length=14),
            violated(
                NotesAdopt(proposers=3, learners=0),
                agreement,
                "the same, with the answer's content",
                length=16,
                slow=True,
            ),
            holds(NotesAdopt(), agreement, "2 numbers do not show it"),
        ),
        "Lamport 2001, section 2.2",
    ),
    Claim(
        "paxos.validity",
        "L100",
        "提议者Proposer：提议一个值",
        "Only a value that somebody proposed is chosen.",
        Ruling.TRUE,
        "Values come from proposers' own or from what acceptors accepted.",
        (holds(Paxos(), paxos.validity),),
    ),
    Claim(
        "paxos.stable",
        "L97",
        "选出唯一值",
        "What is chosen stays chosen (implied).",
        Ruling.TRUE,
        "Whatever is proposed later has that value, so an acceptor that accepts again accepts the same.",
        (holds(Paxos(), chosen_stays_chosen),),
    ),
    Claim(
        "paxos.learner-passive",
        "L102",
        "告知者Learner：被告知投票的结果，不进行投票",
        "Learners are told, and do not vote.",
        Ruling.TRUE,
        "They send nothing.",
        (holds(Paxos(), learners_are_passive),),
    ),
    Claim(
        "paxos.unique-numbers",
        "L106",
        "n为唯一序号",
        "Numbers are unique.",
        Ruling.DEFINITION,
        "Each proposer has its own. Numbers that are shared, or forgotten in a crash, break agreement.",
        (
            holds(Paxos(learners=0), numbers_are_unique),
            violated(SharedNumber(), agreement, length=14),
            violated(
                ReuseNumber(learners=0),
                agreement,
                "used again after a crash",
                crashes=PROPOSER,
                restarts=1,
                slow=True,
            ),
            holds(Paxos(learners=0), agreement, "noted on disk", crashes=PROPOSER, restarts=1),
        ),
    ),
    Claim(
        "paxos.one-value-per-number",
        "L106",
        "n为唯一序号，v为提议值",
        "Under one number one value is proposed (implied).",
        Ruling.TRUE,
        "It is what unique numbers are for.",
        (
            holds(Paxos(proposers=3, learners=0), paxos.one_value_per_number, slow=True),
            violated(SharedNumber(), paxos.one_value_per_number),
        ),
    ),
    Claim(
        "paxos.prepare-to-all",
        "L109",
        "向所有Acceptor发送Prepare请求",
        "Prepare requests go to all acceptors.",
        Ruling.DEFINITION,
        "A majority is enough: a value can be chosen while one has heard of nothing.",
        (
            holds(Paxos(learners=0), all_acceptors_are_asked),
            reachable(Paxos(learners=0), only_asks_a_majority),
        ),
    ),
    Claim(
        "paxos.promise-monotone",
        "L110-111",
        "保证之后不会接受序号小于 n1 的提议",
        "A promise is kept.",
        Ruling.TRUE,
        "Promises only grow; they must be stored, count with acceptances, and survive a crash.",
        (
            holds(Paxos(learners=0), promises_are_kept),
            violated(PromiseNotStored(), promises_are_kept, "promised, not stored"),
            violated(AcceptUnchecked(), promises_are_kept, "not looked at"),
            violated(PromiseNotStored(), agreement, "promised, not stored", length=14),
            violated(AcceptUnchecked(), agreement, "not looked at", length=14),
            violated(
                NoPromiseOnAccept(proposers=3, learners=0),
                agreement,
                "accepting does not promise",
                length=20,
                slow=True,
            ),
            holds(NoPromiseOnAccept(), agreement, "2 numbers do not show it"),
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
    ),
    Claim(
        "paxos.set-on-prepare",
        "L110-111",
        "发送Prepare响应，设置当前接受的提议为 [n1,v1]",
        "A prepare request sets what the acceptor has accepted.",
        Ruling.FALSE,
        "That overwrites what was really accepted, so that two values are chosen.",
        (
            violated(NotesAtLeast(), agreement, length=14),
            violated(
                NotesAdopt(proposers=3, learners=0),
                agreement,
                "even if the answer tells what was there",
                length=16,
                slow=True,
            ),
        ),
    ),
    Claim(
        "paxos.accept-after-majority",
        "L113",
        "接收到超过一半的Acceptor的响应时，发送Accept请求",
        "A proposer asks to accept once more than half have answered.",
        Ruling.TRUE,
        "It must also take over the value of the highest-numbered proposal that it is told of.",
        (
            holds(Paxos(learners=0), accept_after_majority),
            violated(HalfQuorum(), agreement, "half are enough", length=14, slow=True),
            holds(HalfQuorum(acceptors=3), agreement, "of 3 a half is 2, which is enough"),
            violated(IgnoreHighest(), agreement, "its own value always", length=14),
            violated(AnyFree(), agreement, "its own value if one is free", length=14),
            violated(
                AdoptLowest(proposers=3, learners=0), agreement, "the lowest-numbered", length=20, slow=True
            ),
            holds(AdoptLowest(), agreement, "2 numbers do not show it"),
        ),
    ),
    Claim(
        "paxos.notes-strict-chooses-nothing",
        "L115",
        "若序号 > 承诺的最小序号，就发送Learn提议",
        "An acceptor accepts if the number is greater than the one it promised.",
        Ruling.FALSE,
        "Those who promised a number then refuse it for ever, and they are a majority: nothing is ever chosen.",
        (
            unreachable(AsNoted(), paxos.a_value_is_chosen),
            unreachable(AsNoted(proposers=3, learners=0), paxos.a_value_is_chosen),
            holds(AsNoted(), agreement, "nothing is chosen"),
        ),
    ),
    Claim(
        "paxos.learn-by-proposal",
        "L116",
        "大多数的Acceptor接受了某个提议，则该提议值就是选出的唯一值",
        "What a majority has accepted is the chosen value.",
        Ruling.TRUE,
        "True if acceptances of one proposal are counted. Counting by value is wrong, which shows at 3 or 4 numbers.",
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
    ),
    Claim(
        "paxos.learned-is-chosen",
        "L116",
        "该提议值就是选出的唯一值",
        "What a learner takes for the outcome is chosen.",
        Ruling.TRUE,
        "True if it counts acceptances of one proposal, each acceptor once.",
        (
            holds(Paxos(), paxos.learned_is_chosen),
            reachable(Paxos(), paxos.a_value_is_learned),
        ),
    ),
    Claim(
        "paxos.acceptor-accepts-once",
        "L119",
        "因为接受者只能接受一个提议",
        "The reason: an acceptor can accept only one proposal.",
        Ruling.FALSE,
        "Acceptors may accept several. If they could not, votes might be split for good.",
        (
            violated(Paxos(), accepts_once, length=12),
            holds(AcceptOnce(), agreement),
            holds(AcceptOnce(proposers=3, learners=0), agreement, slow=True),
            violated(AcceptOnce(2, 3, 0), paxos.can_finish, "but votes may be split for good", length=8),
        ),
        "Lamport 2001, section 2.2, P2c",
    ),
    Claim(
        "paxos.termination",
        "L120",
        "最后总有一个提议生效",
        "In the end some proposal takes effect.",
        Ruling.FALSE,
        "Two proposers may outbid each other for ever, without any fault. With one proposer it is true.",
        (
            violated(Duel(), something_is_accepted),
            violated(Duel(), something_is_accepted, fairness="strong"),
            holds(Duel(proposers=1), something_is_accepted),
        ),
        "Fischer, Lynch & Paterson 1985; Lamport 2001, section 2.4",
    ),
    Claim(
        "paxos.termination-single-proposer",
        "L120",
        "最后总有一个提议生效",
        "In the end the proposal takes effect, if only one proposer acts.",
        Ruling.TRUE,
        "Nobody outbids it; electing one proposer is left to others, and safety does not depend on it.",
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
    Claim(
        "paxos.can-finish",
        "L120",
        "最后总有一个提议生效",
        "Paxos can always still come to an end.",
        Ruling.TRUE,
        "True as long as a number is left and a majority is up.",
        (
            holds(Paxos(), paxos.can_finish),
            holds(Paxos(learners=0), paxos.can_finish, crashes=MINORITY),
            violated(Paxos(learners=0), paxos.can_finish, length=2, crashes=MAJORITY),
        ),
    ),
    Claim(
        "paxos.tolerates-minority",
        "L116",
        "大多数的Acceptor",
        "A majority of the acceptors is enough, however long the others are down (implied).",
        Ruling.TRUE,
        "With 2f+1 acceptors f may be down for ever.",
        (
            holds(Paxos(acceptors=3, proposers=1, learners=0), paxos.can_finish, crashes=MINORITY),
            violated(Paxos(acceptors=3, proposers=1, learners=0), paxos.can_finish, crashes=MAJORITY),
            holds(Paxos(acceptors=5, proposers=1, learners=0), paxos.can_finish, crashes=MAJORITY),
            violated(Paxos(acceptors=4, proposers=1, learners=0), paxos.can_finish, crashes=MAJORITY),
        ),
    ),
)
