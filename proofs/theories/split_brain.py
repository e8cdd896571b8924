"""Split brain: the network is partitioned, nodes notice one by one, and only a piece with a majority continues.

Davidson, Garcia-Molina & Skeen, Consistency in partitioned networks (1985), section 3.1; Gifford, Weighted voting for
replicated data (SOSP 1979). Each way of dividing the network into pieces is an element of the sort ``Partition``.
"""

from everyway.proofs.language import (
    TRUE,
    Formula,
    Function,
    Quorum,
    Relation,
    Sort,
    Step,
    Theory,
    action,
    axiom,
    derived,
    empty,
    exists,
    given,
    goal,
    initially,
    lemma,
    when,
)


class Node(Sort):
    """A node of the cluster."""


class Piece(Quorum):
    """A set of nodes that reach each other."""

    letter = "p"


class Partition(Quorum):
    """A way in which the network is divided into pieces."""

    letter = "w"


class SplitBrain(Theory):
    """At most one of the nodes that have noticed the current partition leads, and at most one piece can commit."""

    note = (
        "A node that has not noticed yet may still consider itself the leader (see the variant at-every-instant); "
        "it cannot commit."
    )

    member = Relation(Node, Piece, fixed=True)
    has_majority = Relation(Piece, fixed=True)
    """The piece has more than half of all nodes."""
    piece_of = Relation(Piece, Partition, fixed=True)
    first = Function(Piece, to=Node, fixed=True)
    """The node with the lowest number in the piece, which leads it."""

    now = Function(to=Partition)
    """How the network is divided."""
    view = Relation(Node, Piece)
    """The piece that the node believes it is in."""
    committed = Relation(Node, Piece)
    """The node, in this piece, had a write acknowledged since the partition last changed."""

    @axiom
    def any_two_majorities_meet(self, p: Piece, q: Piece) -> Formula:
        """Two pieces that have a majority share a node."""
        return given(self.has_majority(p), self.has_majority(q)).then(
            exists(Node, lambda n: self.member(n, p) & self.member(n, q))
        )

    @axiom
    def pieces_are_disjoint(self, w: Partition, p: Piece, q: Piece, n: Node) -> Formula:
        """A node is in one piece of a partition only."""
        return given(self.piece_of(p, w), self.piece_of(q, w), self.member(n, p), self.member(n, q)).then(
            p == q
        )

    @axiom
    def the_first_is_a_member(self, p: Piece) -> Formula:
        """The first node of a piece is in it."""
        return self.member(self.first(p), p)

    @initially
    def nobody_has_noticed_anything(self) -> Formula:
        return empty(self.view, self.committed)

    @derived
    def is_in(self, n: Node, p: Piece) -> Formula:
        """The node is in this piece of the network as it is now divided."""
        return self.piece_of(p, self.now()) & self.member(n, p)

    @derived
    def is_enough(self, p: Piece) -> Formula:
        return self.has_majority(p)

    @derived
    def leads(self, n: Node) -> Formula:
        """The node considers itself the leader: it sees a majority, and is the first node in it."""
        return exists(Piece, lambda p: self.view(n, p) & self.is_enough(p) & (self.first(p) == n))

    @derived
    def has_noticed(self, n: Node) -> Formula:
        return exists(Piece, lambda p: self.view(n, p) & self.is_in(n, p))

    @action
    def cut(self, w: Partition) -> Step:
        """The partition changes, or the network heals."""
        return when().set(self.now(), w).remove_all(self.committed)

    @action
    def notice(self, n: Node, p: Piece) -> Step:
        """A node notices which nodes it reaches."""
        return when(self.is_in(n, p)).remove_all(self.view, lambda m, q: m == n).add(self.view(n, p))

    @action
    def commit(self, n: Node, p: Piece) -> Step:
        """A node that considers itself the leader has a write acknowledged by a majority that it can reach."""
        return when(self.leads(n), self.is_in(n, p), self.has_majority(p)).add(self.committed(n, p))

    @lemma
    def one_view_each(self, n: Node, p: Piece, q: Piece) -> Formula:
        """A node believes that it is in at most one piece."""
        return given(self.view(n, p), self.view(n, q)).then(p == q)

    @lemma
    def views_contain_their_node(self, n: Node, p: Piece) -> Formula:
        """A node is a member of the piece that it believes it is in."""
        return given(self.view(n, p)).then(self.member(n, p))

    @lemma
    def commits_reach_a_majority(self, n: Node, p: Piece) -> Formula:
        """A node that committed is in a majority piece of the current partition."""
        return given(self.committed(n, p)).then(self.is_in(n, p), self.has_majority(p))

    @goal
    def one_leader_once_noticed(self, n: Node, m: Node) -> Formula:
        """At most one of the nodes that have noticed the current partition leads."""
        return given(self.leads(n), self.leads(m), self.has_noticed(n), self.has_noticed(m)).then(n == m)

    @goal
    def one_piece_commits(self, n: Node, p: Piece, m: Node, q: Piece) -> Formula:
        """Two nodes that commit during the same partition are in the same piece."""
        return given(self.committed(n, p), self.committed(m, q)).then(p == q)


# Faulty variants.


class NoRule(SplitBrain):
    """Every piece elects a leader, however small it is."""

    variant = "no-rule"

    @derived
    def is_enough(self, p: Piece) -> Formula:
        return TRUE


class NotSmaller(SplitBrain):
    """A piece continues unless it is the smaller one, so two equal halves both continue."""

    variant = "not-smaller"

    @axiom
    def any_two_majorities_meet(self, p: Piece, q: Piece) -> Formula:
        """Nothing is assumed, because two halves need not share a node."""
        return TRUE


class CommitAlone(SplitBrain):
    """A leader commits without an acknowledgement from a majority."""

    variant = "commit-alone"

    @action
    def commit(self, n: Node, p: Piece) -> Step:
        """A node that considers itself the leader commits."""
        return when(self.leads(n), self.is_in(n, p)).add(self.committed(n, p))


class AtEveryInstant(SplitBrain):
    """The false claim that there is at most one leader at every instant, even before all nodes have noticed."""

    variant = "at-every-instant"

    @goal
    @lemma
    def one_leader_at_every_instant(self, n: Node, m: Node) -> Formula:
        """At most one node considers itself the leader."""
        return given(self.leads(n), self.leads(m)).then(n == m)
