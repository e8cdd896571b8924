"""Claims about distributed transactions and the transactional outbox (local message table)."""

from typing import Any

from everyway.invariants.atomic_commit import agreement
from everyway.language import at_most
from everyway.models import acid, outbox
from everyway.models.acid import Acid, NoTimeOut, OnlyPreparedLocked, VolatileLog
from everyway.models.outbox import (
    AcknowledgeFirst,
    BrokerFirst,
    DatabaseFirst,
    DeleteFirst,
    NotedSeparately,
    Outbox,
    Poison,
    TwoDatabases,
    VolatileBroker,
)

from .claim import Ruling, holds, make_claim, reachable, unreachable, violated

CRASH_AND_RESTART: dict[str, Any] = {"crashes": 1, "restarts": 1}
PRODUCER: dict[str, Any] = {"crashes": at_most(1, "P"), "restarts": 1}
BROKER: dict[str, Any] = {"crashes": at_most(1, "B"), "restarts": 1}
CONSUMER: dict[str, Any] = {"crashes": at_most(1, "C"), "restarts": 1}

ACID = (
    make_claim(
        "acid.distributed",
        "The operations of a distributed transaction run on different nodes.",
        Ruling.DEFINITION,
        "The model has one item on each server, and one transaction over all of them.",
        (reachable(Acid(), acid.the_new_is_read),),
        "Bernstein et al. 1987",
    ),
    make_claim(
        "acid.atomic",
        "Either all nodes apply a transaction, or none does.",
        Ruling.TRUE,
        "Two-phase commit guarantees this.",
        (
            holds(Acid(), agreement, **CRASH_AND_RESTART),
            violated(VolatileLog(), agreement, "nothing on disk", **CRASH_AND_RESTART),
        ),
        "Bernstein et al. 1987, section 7.4",
    ),
    make_claim(
        "acid.consistent",
        "Transactions preserve the application's invariants.",
        Ruling.DEFINITION,
        "That is the responsibility of each transaction. For invariants of replicas during a partition, see "
        "cap.literal-c.",
        reference="Bernstein et al. 1987",
    ),
    make_claim(
        "acid.isolated",
        "With two-phase commit, no reader sees half of a transaction.",
        Ruling.FALSE,
        "Two-phase commit alone gives no isolation. Locking prepared items is not enough: readers must take "
        "locks too.",
        (
            violated(acid.Textbook(), acid.no_fractured_read, "two-phase commit alone"),
            violated(OnlyPreparedLocked(), acid.no_fractured_read, "prepared items are locked"),
            holds(Acid(), acid.no_fractured_read, "strict two-phase locking", **CRASH_AND_RESTART),
            holds(Acid(readers=2), acid.no_fractured_read, slow=True),
            reachable(Acid(), acid.the_new_is_read),
        ),
        "Bernstein et al. 1987, chapter 3; Bailis et al. 2014, section 3",
    ),
    make_claim(
        "acid.durable",
        "A committed transaction stays committed.",
        Ruling.CONDITIONAL,
        "True if votes and decisions are written to disk before they are sent.",
        (
            holds(Acid(), acid.durability, "on disk", **CRASH_AND_RESTART),
            violated(VolatileLog(), acid.durability, "in memory", **CRASH_AND_RESTART),
        ),
        "Bernstein et al. 1987",
    ),
    make_claim(
        "acid.distributed-deadlock",
        "Transactions with locks on several nodes can deadlock without any single node seeing the cycle.",
        Ruling.POSSIBLE,
        "The reader locks one server and the writer the other. The coordinator's timeout breaks the deadlock.",
        (
            reachable(Acid(), acid.a_distributed_deadlock),
            unreachable(acid.Textbook(), acid.a_distributed_deadlock, "without locks"),
            violated(NoTimeOut(), acid.reads_end, "without a timeout"),
            holds(Acid(), acid.reads_end),
        ),
        "Bernstein et al. 1987, section 3.11",
    ),
)

OUTBOX = (
    make_claim(
        "outbox.atomic",
        "The message table shares a database with the business table, so both change in one transaction.",
        Ruling.TRUE,
        "Despite any crash, a row exists if and only if its message was written.",
        (
            holds(Outbox(), outbox.row_iff_message, **CRASH_AND_RESTART),
            violated(TwoDatabases(), outbox.row_iff_message, "the table is in another database"),
        ),
        "Gray 1978; Pritchett 2008",
    ),
    make_claim(
        "outbox.row-iff-message",
        "The local transaction guarantees that the message is written.",
        Ruling.TRUE,
        "True if and only if the local transaction commits.",
        (holds(outbox.Textbook(), outbox.row_iff_message, **CRASH_AND_RESTART),),
        "Pritchett 2008; Helland 2007",
    ),
    make_claim(
        "outbox.no-loss",
        "No message is lost, because each is published until that succeeds, and deleted only then.",
        Ruling.TRUE,
        "A message is always on some disk, provided that success means that the broker has confirmed a "
        "durable write.",
        (
            holds(outbox.Textbook(), outbox.no_loss, **CRASH_AND_RESTART),
            holds(outbox.Textbook(), outbox.no_loss, losses=1),
            violated(DeleteFirst(), outbox.no_loss, "deleted before it is published"),
            violated(AcknowledgeFirst(), outbox.no_loss, "acknowledged before it is processed"),
            violated(VolatileBroker(), outbox.no_loss, "the broker has it in memory", **CRASH_AND_RESTART),
        ),
        "Pritchett 2008; Helland 2007",
    ),
    make_claim(
        "outbox.no-phantom",
        "No message is processed for an order that was not committed.",
        Ruling.TRUE,
        "The message is written with the row. Publishing before the commit may announce an order that is "
        "rolled back.",
        (
            holds(outbox.Textbook(), outbox.no_phantom, **CRASH_AND_RESTART),
            violated(BrokerFirst(), outbox.no_phantom, "published, then committed"),
        ),
        "Pritchett 2008; Helland 2007",
    ),
    make_claim(
        "outbox.eventual",
        "The message queue makes both sides eventually consistent.",
        Ruling.CONDITIONAL,
        "True if the broker stores messages on disk, and the consumer acknowledges them only after processing.",
        (
            holds(outbox.Textbook(), outbox.eventual, **CRASH_AND_RESTART),
            holds(outbox.Textbook(), outbox.eventual, losses=1),
            holds(Outbox(), outbox.eventual, crashes=2, restarts=2, slow=True),
            violated(AcknowledgeFirst(), outbox.eventual, "acknowledged first", **CONSUMER),
            violated(DeleteFirst(), outbox.eventual, "deleted first", **PRODUCER),
            violated(
                VolatileBroker(), outbox.eventual, "the broker loses messages in a crash", **CRASH_AND_RESTART
            ),
            violated(DatabaseFirst(), outbox.eventual, "no table: commits, then publishes", **PRODUCER),
            reachable(outbox.Textbook(), outbox.everything_is_carried_out),
        ),
        "Pritchett 2008; Helland 2007",
    ),
    make_claim(
        "outbox.duplicate-delivery",
        "A message that is published again may be delivered twice.",
        Ruling.POSSIBLE,
        "This happens if the consumer crashes before acknowledging, the relay crashes before deleting, or a "
        "confirmation is lost.",
        (
            unreachable(Outbox(), outbox.a_message_comes_twice),
            reachable(Outbox(), outbox.a_message_comes_twice, **CONSUMER),
            reachable(Outbox(), outbox.a_message_comes_twice, **PRODUCER),
            reachable(Outbox(), outbox.a_message_comes_twice, losses=1),
            reachable(Outbox(relays=2), outbox.a_message_comes_twice),
        ),
        "Pritchett 2008; Helland 2007",
    ),
    make_claim(
        "outbox.exactly-once-effect",
        "The consumer processes each message exactly once.",
        Ruling.FALSE,
        "A duplicate is processed twice, unless the consumer records each message in the same transaction "
        "as its effect.",
        (
            violated(outbox.Textbook(), outbox.exactly_once, **CONSUMER),
            violated(outbox.Textbook(relays=2), outbox.exactly_once),
            violated(
                NotedSeparately(), outbox.exactly_once, "recorded in a separate transaction", **CONSUMER
            ),
            holds(NotedSeparately(), outbox.exactly_once, "the bug needs a crash", losses=1),
            holds(Outbox(), outbox.exactly_once, "recorded in the same transaction", **CRASH_AND_RESTART),
            holds(Outbox(relays=2), outbox.exactly_once, crashes=2, restarts=2, slow=True),
            holds(Outbox(), outbox.exactly_once, losses=2),
        ),
        "Pritchett 2008; Helland 2007",
    ),
    make_claim(
        "outbox.order",
        "Messages are processed in the order in which they were committed.",
        Ruling.CONDITIONAL,
        "True with one relay, no crashes and no early timeouts. A second relay may reorder messages.",
        (
            holds(outbox.Textbook(), outbox.in_order, losses=1),
            violated(outbox.Textbook(), outbox.in_order, length=20, **BROKER),
            violated(outbox.Textbook(relays=2), outbox.in_order, length=22),
            violated(outbox.Textbook(), outbox.in_order, "published again too early", premature=1),
        ),
        "Pritchett 2008; Helland 2007",
    ),
    make_claim(
        "outbox.poison",
        "A message that the consumer can never process leaves its order committed but unfulfilled.",
        Ruling.POSSIBLE,
        "It is redelivered forever and blocks later messages. The outbox is not atomic commitment, so this "
        "needs compensation.",
        (
            violated(Poison(), outbox.eventual),
            holds(Poison(), outbox.row_iff_message, "the order is not rolled back"),
        ),
        "Pritchett 2008; Helland 2007",
    ),
    make_claim(
        "outbox.coupling-necessary",
        "Coupling messages to business data makes the system more complex.",
        Ruling.UNCHECKED,
        "Complexity cannot be checked. But the coupling provides the guarantee: with separate databases, "
        "messages are lost.",
        (
            violated(TwoDatabases(), outbox.eventual, "the table is in another database", **PRODUCER),
            holds(Outbox(), outbox.eventual, "the table is in the same database", **PRODUCER),
        ),
        "Pritchett 2008; Helland 2007",
    ),
)

CLAIMS = (*ACID, *OUTBOX)
