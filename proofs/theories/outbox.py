"""A transactional outbox (local message table) with a consumer that processes each message once.

Pritchett, BASE: an ACID alternative (2008); Helland, Life beyond distributed transactions (2007). The relay and the
consumer may crash at any moment, confirmations may be lost, and the broker may deliver again until it is acknowledged.
"""

from everyway.proofs.language import (
    Formula,
    Relation,
    Sort,
    Step,
    Theory,
    action,
    any_of,
    empty,
    given,
    goal,
    initially,
    lemma,
    when,
)


class Message(Sort):
    """A message and the order that it describes."""


class Outbox(Theory):
    """Every order is processed at most once, no order is lost, and only orders are processed."""

    note = "That every order is eventually processed is a liveness property, which this proof does not cover."

    ordered = Relation(Message)
    """The order is in the producer's database."""
    outbox = Relation(Message)
    """The message is in the outbox table."""
    fetched = Relation(Message)
    """The relay has read the message; volatile."""
    confirm_counterexample = Relation(Message)
    """The broker has confirmed the message to the relay; volatile."""
    queued = Relation(Message)
    """The broker holds the message."""
    seen = Relation(Message)
    """The consumer has recorded in its database that it processed the message."""
    effect = Relation(Message)
    """The message was processed."""
    repeated = Relation(Message)
    """The message was processed more than once."""

    @initially
    def nothing_has_happened(self) -> Formula:
        return empty(
            self.ordered,
            self.outbox,
            self.fetched,
            self.confirm_counterexample,
            self.queued,
            self.seen,
            self.effect,
            self.repeated,
        )

    @action
    def take_order(self, m: Message) -> Step:
        """The producer writes the order and the message in one local transaction."""
        return when(~self.ordered(m)).add(self.ordered(m), self.outbox(m))

    @action
    def fetch(self, m: Message) -> Step:
        """The relay reads a message in the table."""
        return when(self.outbox(m)).add(self.fetched(m))

    @action
    def publish(self, m: Message) -> Step:
        """The relay sends the message to the broker, and the confirmation is lost."""
        return when(self.fetched(m)).add(self.queued(m))

    @action
    def publish_and_hear(self, m: Message) -> Step:
        """The relay sends the message to the broker and receives a confirmation."""
        return when(self.fetched(m)).add(self.queued(m), self.confirm_counterexample(m))

    @action
    def delete(self, m: Message) -> Step:
        """The relay deletes a message that the broker has confirmed."""
        return when(self.confirm_counterexample(m)).remove(
            self.outbox(m), self.fetched(m), self.confirm_counterexample(m)
        )

    @action
    def crash_relay(self) -> Step:
        """The relay crashes and restarts, losing its memory."""
        return when().remove_all(self.fetched).remove_all(self.confirm_counterexample)

    @action
    def carry_out(self, m: Message) -> Step:
        """The consumer processes a message and records this, in one local transaction."""
        return self.carried_out(m, when(self.queued(m), ~self.seen(m)).add(self.seen(m)))

    def carried_out(self, m: Message, step: Step) -> Step:
        """Extend a step with the effects of processing a message, noting whether it is a repeat."""
        return step.add_all(self.repeated, lambda x: (x == m) & self.effect(m)).add(self.effect(m))

    @action
    def acknowledge(self, m: Message) -> Step:
        """The consumer acknowledges a processed message, and the broker deletes it."""
        return when(self.queued(m), self.seen(m)).remove(self.queued(m))

    @lemma
    def seen_exactly_if_carried_out(self, m: Message) -> Formula:
        """A message is recorded as processed exactly if it was processed."""
        return self.seen(m).iff(self.effect(m))

    @lemma
    def table_holds_orders(self, m: Message) -> Formula:
        """The table, the relay and the broker hold only messages of orders that were taken."""
        return given(any_of(self.outbox(m), self.fetched(m), self.queued(m))).then(self.ordered(m))

    @lemma
    def confirmed_is_kept(self, m: Message) -> Formula:
        """A confirmed message is at the broker or has been processed."""
        return given(self.confirm_counterexample(m)).then(self.queued(m) | self.effect(m))

    @lemma
    @goal
    def exactly_one_effect(self, m: Message) -> Formula:
        """No message is processed twice."""
        return ~self.repeated(m)

    @lemma
    @goal
    def nothing_is_lost(self, m: Message) -> Formula:
        """Every order is in the table, is at the broker, or has been processed."""
        return given(self.ordered(m)).then(any_of(self.outbox(m), self.queued(m), self.effect(m)))

    @lemma
    @goal
    def no_phantom(self, m: Message) -> Formula:
        """Only orders that were taken are processed."""
        return given(self.effect(m)).then(self.ordered(m))


# Faulty variants.


class NoDedup(Outbox):
    """The consumer does not check whether it has already processed a message."""

    variant = "no-dedup"

    @action
    def carry_out(self, m: Message) -> Step:
        """The consumer processes every delivered message."""
        return self.carried_out(m, when(self.queued(m)).add(self.seen(m)))


class NotedSeparately(Outbox):
    """The consumer records a processed message in a separate transaction, and may crash in between."""

    variant = "noted-separately"

    @action
    def carry_out(self, m: Message) -> Step:
        """The consumer processes a message that is not recorded as processed."""
        return self.carried_out(m, when(self.queued(m), ~self.seen(m)))

    @action
    def write_down(self, m: Message) -> Step:
        """The consumer records that it has processed a message."""
        return when(self.effect(m)).add(self.seen(m))


class DeleteFirst(Outbox):
    """The relay deletes a message before the broker has it, and may crash in between."""

    variant = "delete-first"

    @action
    def delete(self, m: Message) -> Step:
        """The relay deletes a message that it has read."""
        return when(self.fetched(m)).remove(self.outbox(m))


class AcknowledgeFirst(Outbox):
    """The consumer acknowledges a message before processing it, and may crash in between."""

    variant = "acknowledge-first"

    @action
    def acknowledge(self, m: Message) -> Step:
        """The consumer acknowledges any delivered message."""
        return when(self.queued(m)).remove(self.queued(m))


class DatabaseFirst(Outbox):
    """There is no outbox: the producer writes the order, and then publishes it in a separate step."""

    variant = "database-first"

    @action
    def take_order(self, m: Message) -> Step:
        """The producer writes only the order, and keeps the message to publish in memory."""
        return when(~self.ordered(m)).add(self.ordered(m), self.fetched(m))


class BrokerFirst(Outbox):
    """There is no outbox: the producer publishes first, and then writes the order, which may fail."""

    variant = "broker-first"

    @action
    def publish(self, m: Message) -> Step:
        """The producer publishes a message whether or not the order is ever written."""
        return when().add(self.queued(m))
