"""A theory that z3 can neither prove nor refute, because it has only infinite models."""

from everyway.proofs.language import (
    Formula,
    Ordered,
    Relation,
    Step,
    Theory,
    action,
    axiom,
    empty,
    exists,
    goal,
    initially,
    lemma,
    when,
)


class Moment(Ordered):
    """A point in time."""


class Endless(Theory):
    """There is always a later moment: z3 looks for a finite state, and there is none."""

    marked = Relation(Moment)

    @axiom
    def there_is_a_later_one(self, t: Moment) -> Formula:
        return exists(Moment, lambda u: t < u)

    @initially
    def nothing_is_marked(self) -> Formula:
        return empty(self.marked)

    @action
    def mark(self, t: Moment) -> Step:
        return when().add(self.marked(t))

    @lemma
    @goal
    def nothing_gets_marked(self, t: Moment) -> Formula:
        return ~self.marked(t)


class Other(Endless):
    variant = "other"
