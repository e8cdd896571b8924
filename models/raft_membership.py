"""Raft with single-server membership changes: a server uses the latest configuration in its log, committed or not.

Majorities of two configurations that differ by one server always intersect, so a change needs no second
phase. But two leaders may each make a different change to the same configuration, and those majorities need
not intersect. A leader may therefore start a change only after committing an entry of its own term. By then
no majority can still use an older leader's change.

Ongaro, "Consensus: bridging theory and practice" (2014), chapter 4; the rule was added in his message "bug in
single-server membership changes" to the raft-dev list (2015).
"""

from collections.abc import Iterable
from typing import ClassVar

from attrs import evolve, frozen

from everyway.invariants import Property, possible
from everyway.language import REMOVED, NodeId, Step, Steps, World, choice
from everyway.models.raft import (
    TURNS,
    Raft,
    by_default,
    election_safety,
    leader_completeness,
    log_matching,
    state_machine_safety,
)
from everyway.models.raft_server import Appended, Entry, Refused, Server, State


@frozen
class Change(Entry):
    """A log entry with a new configuration."""

    members: frozenset[NodeId]

    def __str__(self) -> str:
        return f"{', '.join(sorted(self.members))} by {self.leader} in term {self.term}"


@frozen
class MemberServer(Server):
    """A server that takes its configuration from its log. As leader it may remove a member."""

    @property
    def members(self) -> frozenset[NodeId]:
        changes = [entry.members for entry in self.log if isinstance(entry, Change)]
        return changes[-1] if changes else self.peers | {self.id}

    def stand_for_election(self) -> Steps:
        return super().stand_for_election() if self.id in self.members else None

    def note_success(self, answer: Appended, follower: NodeId) -> Steps:
        return super().note_success(answer, follower) if self.is_asked(follower) else None

    def note_failure(self, answer: Refused, follower: NodeId) -> Steps:
        return super().note_failure(answer, follower) if self.is_asked(follower) else None

    def is_asked(self, follower: NodeId) -> bool:
        """Return whether a follower's reply is relevant. A leader ignores removed servers."""
        return self.state is not State.LEADER or any(one.follower == follower for one in self.progress)

    @choice
    def remove_member(self) -> Steps:
        """Remove another server from the configuration."""
        if self.state is State.LEADER and len(self.log) < self.most_entries and self.may_change:
            for name in sorted(self.others):
                yield self.remove(name)

    def remove(self, name: NodeId) -> Step:
        """Return the step that removes a server from the configuration."""
        members = self.members - {name}
        progress = frozenset(one for one in self.progress if one.follower in members)
        change = Change(self.term, self.id, self.taken + 1, members)
        return evolve(self, progress=progress).take(change).named(f"remove {name}")

    @property
    def may_change(self) -> bool:
        """Whether the last change and an entry of the current term are both committed."""
        changes = [index for index, entry in enumerate(self.log, 1) if isinstance(entry, Change)]
        return (not changes or changes[-1] <= self.commit) and self.has_committed_in_term

    @property
    def has_committed_in_term(self) -> bool:
        """Whether an entry of its own term is committed."""
        return any(entry.term == self.term for entry in self.log[: self.commit])


@possible
def a_member_is_removed(world: World) -> bool:
    """A membership change can be committed."""
    return any(isinstance(entry, Change) for _, entry, _ in world.observer("committed").values)


@by_default(entries=2, **TURNS)
class RaftMembership(Raft):
    """Raft with single-server membership changes, allowed only after the leader has committed in its own term."""

    name: ClassVar[str] = "raft-membership"
    server_class: ClassVar[type[Server]] = MemberServer

    def promises(self) -> Iterable[Property]:
        return [election_safety, log_matching, leader_completeness, state_machine_safety, a_member_is_removed]


# Variants. Each changes one thing in the protocol above.


class HastyServer(MemberServer):
    """Changes the configuration as soon as it is elected."""

    @property
    def has_committed_in_term(self) -> bool:
        return True

    take_command = REMOVED  # the bug shows without client commands


@by_default(servers=4, terms=3, entries=1, bystanders=2)
class NoEntryOfOwnTerm(RaftMembership):
    """Wrong, as first published: a new leader changes the membership at once, so two configurations can compete."""

    variant: ClassVar[str] = "no-entry-of-own-term"
    server_class: ClassVar[type[Server]] = HastyServer
