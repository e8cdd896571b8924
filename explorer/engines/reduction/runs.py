"""Turns a run of the reduced search into a run of the reference semantics.

The search removes dead messages and renames its states, and treats resending and unlimited duplicates in its own way.
So each of its steps is renamed, and matched with a real step, after the steps that the search has left out.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import product
from typing import Any, NamedTuple, cast

from attrs import evolve

from everyway.explorer.renaming import rename_nodes
from everyway.explorer.shrinking.violations import explain_violation, is_broken_by
from everyway.explorer.verdict import Path, Visit
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language.action import Action, Kind
from everyway.language.boundary import boundary_of
from everyway.language.message import Envelope, NodeId
from everyway.language.network import Network
from everyway.language.semantics.resending import is_at_limit
from everyway.language.system import System
from everyway.language.world import World

from .tables import RESENDS, Link, Local, Tables

RENAMED = -4
_NETWORK_KINDS = {-1: Kind.LOSS, -2: Kind.DUPLICATION, -3: Kind.DROP}
"""The markers of ``attempt.h``."""


class _Wanted(NamedTuple):
    """A step of the reduced search, under the names of the real run."""

    action: Action
    after: Local | None = None
    """None for a step of the network."""
    copy: int = 0
    """For a step of the network: how many equal messages are ahead of the one that it strikes."""
    may_resend: bool = False
    keeps_message: bool = False
    """Whether the delivered message stays in flight, although its link is a bag."""
    leaves_bound: bool = False


def real_run(
    tables: Tables, permutations: Sequence[Mapping[NodeId, NodeId]], labels: Sequence[int], prop: Property
) -> Path | None:
    """Return a run that violates a promise or reaches its goal; None if the system does not have the labelled one.

    Args:
        tables: the tables of the search.
        permutations: its permutations.
        labels: the run as the kernel gives it, from the last step to the first.
        prop: the promise.
    """
    steps = list(_wanted_steps(tables, permutations, labels))[::-1]
    for schedule, start in product(_schedules_within_bound(steps), tables.starts):
        run = _Run(tables.system, start)
        if all(map(run.take, schedule)) and run.conclude(prop):
            return tuple(run.path)
    return None


def _schedules_within_bound(steps: Sequence[_Wanted]) -> Iterator[list[_Wanted]]:
    """Yield the steps that stay within the bound, and then these followed by each one that leaves it."""
    within = [step for step in steps if not step.leaves_bound]
    yield within
    yield from ([*within, step] for step in steps if step.leaves_bound)


def _wanted_steps(
    tables: Tables, permutations: Sequence[Mapping[NodeId, NodeId]], labels: Sequence[int]
) -> Iterator[_Wanted]:
    """Yield the steps backwards. Each is renamed by the permutations that the search applied after it."""
    names = dict(permutations[0])
    for number, subject, copy in zip(labels[::3], labels[1::3], labels[2::3], strict=True):
        if number == RENAMED:
            names = {old: names[new] for old, new in permutations[subject].items()}
        elif number in _NETWORK_KINDS:
            envelope = rename_nodes(tables.envelopes.values[subject], names)
            yield _Wanted(Action(_NETWORK_KINDS[number], envelope=envelope), copy=copy)
        else:
            move = tables.all_moves[number]
            envelope = move.action.envelope
            is_in_bag = envelope is not None and not tables.system.is_kept(envelope)
            yield _Wanted(
                rename_nodes(move.action, names),
                rename_nodes(tables.locals.values[move.after], names),
                may_resend=bool(move.flags & RESENDS),
                keeps_message=is_in_bag and tables.traits(subject).link is Link.SET,
                leaves_bound=tables.is_halted(move.after),
            )


class _Run:
    """A run of the reference semantics that grows step by step."""

    def __init__(self, system: System, start: World) -> None:
        self._system, self._is_within = system, boundary_of(system)
        self.path = [Visit(None, start)]

    @property
    def _world(self) -> World:
        return cast(World, self.path[-1].state)

    def _steps(self) -> Iterator[Visit]:
        return (Visit(action, after) for action, after in self._successors())

    def _successors(self) -> Iterator[tuple[Action, World]]:
        if self._is_within is None or self._is_within(self._world):
            yield from self._system.steps(self._world)

    def _append_first(self, candidates: Iterator[Visit]) -> bool:
        visit = next(candidates, None)
        if visit is not None:
            self.path.append(visit)
        return visit is not None

    def take(self, wanted: _Wanted) -> bool:
        """Append the real steps for a step of the search; return whether there are any."""
        envelope = wanted.action.envelope
        if wanted.keeps_message:
            self._take_plain(Action(Kind.DUPLICATION, envelope=envelope))
        if envelope is not None and wanted.action.kind.effects.arrives:
            is_connection = self._system.network_between(*envelope.ends) is Network.CONNECTION
            queue = self._system.link(self._world, *envelope.ends).content()
            if is_connection and wanted.action.kind is Kind.DROP and queue:
                return self._take_plain(
                    Action(Kind.DROP, envelope=queue[0])
                )  # dead or not, it takes the rest along
            self._clear_queue_before(envelope)
        while not self._append_first(visit for visit in self._steps() if self._matches(visit, wanted)):
            if wanted.may_resend and self._take_without_resending(wanted):
                return True
            if wanted.after is None and self._is_down_for_good(cast(Envelope, envelope).to):
                return True  # the search drops messages to such a node, which makes no difference
            # A late timeout waits for the messages that the search has removed.
            if not wanted.action.is_late or not self._consume_ignored(None):
                return False
        return True

    def conclude(self, prop: Property) -> bool:
        """Return whether the run decides a promise. For one about steps, a last step is added if it needs one."""
        if prop.kind is PropertyKind.POSSIBLE:
            return prop.judge(self._world) is None
        if explain_violation(prop, self.path) is not None:
            return True
        before = self._world
        return self._append_first(
            visit for visit in self._steps() if is_broken_by(prop, before, visit.action, visit.state)
        )

    def _is_down_for_good(self, name: NodeId) -> bool:
        return not self._world.is_up(name) and not self._world.faults_left("restarts")

    def _matches(self, visit: Visit, wanted: _Wanted) -> bool:
        action, other = visit.action, wanted.action
        if _trigger(action) != _trigger(other):
            return False
        after = cast(World, visit.state)
        if wanted.after is None:
            return self._strikes_copy(after, wanted)
        if (after[action.node], after.is_up(action.node)) != (wanted.after.state, wanted.after.is_up):
            return False
        expected = other.sent
        if wanted.may_resend and action.is_repeated:
            rest = Counter(self._world.in_flight()) - Counter([action.envelope])
            expected = tuple(
                sent for sent in expected if not is_at_limit(self._system, action, sent, rest[sent])
            )
        is_as_false = action.is_false == other.is_false or action.kind is Kind.TIMEOUT
        return is_as_false and self._by_link(action.sent) == self._by_link(expected)

    def _by_link(self, sent: Sequence[Envelope]) -> dict[Any, list[Envelope]]:
        """Return messages in a form that ignores their order, except within a queue."""
        groups: dict[Any, list[Envelope]] = {}
        for envelope in sent:
            is_ordered = self._system.network_between(*envelope.ends).is_ordered
            groups.setdefault(envelope.to if is_ordered else envelope, []).append(envelope)
        return groups

    def _strikes_copy(self, after: World, wanted: _Wanted) -> bool:
        """Return whether a loss or a duplication has struck the right one of several equal messages in a queue."""
        envelope, kind = cast(Envelope, wanted.action.envelope), wanted.action.kind
        network = self._system.network_between(*envelope.ends)
        if not network.is_ordered or kind is Kind.DROP:
            return True
        queue = self._system.link(self._world, *envelope.ends).content()
        places = [place for place, held in enumerate(queue) if held == envelope]
        if wanted.copy >= len(places):
            return False
        place = places[wanted.copy]
        if kind is Kind.DUPLICATION:
            rest = (envelope, *queue[place:])
        else:
            rest = () if network is Network.CONNECTION else queue[place + 1 :]
        return self._system.link(after, *envelope.ends).content() == (*queue[:place], *rest)

    def _take_plain(self, action: Action) -> bool:
        return self._append_first(
            visit for visit in self._steps() if _trigger(visit.action) == _trigger(action)
        )

    def _clear_queue_before(self, envelope: Envelope) -> None:
        """Consume the dead messages that are ahead of a message in a queue."""
        if self._system.network_between(*envelope.ends).is_ordered:
            while (queue := self._system.link(self._world, *envelope.ends).content()) and queue[
                0
            ] != envelope:
                if not self._consume_ignored(queue[0]):
                    return

    def _consume_ignored(self, envelope: Envelope | None) -> bool:
        """Take a step that only consumes a message, or any message for None; return whether there is one."""
        before = self._world
        return self._append_first(
            Visit(action, after)
            for action, after in self._successors()
            if action.kind.effects.arrives
            and envelope in (None, action.envelope)
            and not action.sent
            and (after.states, after.up, after.memory) == (before.states, before.up, before.memory)
            and after != before
        )

    def _take_without_resending(self, wanted: _Wanted) -> bool:
        """Imitate a resending step that does not exist because its messages are in flight. It changes no field."""
        action = wanted.action
        in_flight = self._world.in_flight()
        if not action.crashed:
            return all(sent in in_flight for sent in action.sent)
        if action.wrote:  # nothing was left to send at the crash
            whole = evolve(action, crashed=False, sent=action.sent + action.unsent, unsent=())
            state = self._world[cast(NodeId, action.node)]
            if not self.take(
                wanted._replace(action=whole, after=Local(state, True, None), keeps_message=False)
            ):
                return False
        self._take_plain(Action(Kind.CRASH, node=action.node))
        if action.envelope is not None and not action.wrote:
            self._take_plain(Action(Kind.DROP, envelope=action.envelope))
        return True


def _trigger(action: Action) -> tuple[Any, ...]:
    return (
        action.kind,
        action.node,
        action.handler,
        action.envelope,
        action.about,
        action.crashed,
        action.wrote,
    )
