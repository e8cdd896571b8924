"""A mailer must record a mail before it sends it, or a restart sends it again. An observer counts the mails."""

from attrs import frozen

from everyway import (
    Kind,
    Message,
    Node,
    Observer,
    Protocol,
    always,
    choice,
    durable,
    on,
    volatile,
)


class Mail(Message): ...


@frozen
class Mailer(Node):
    records_first: bool
    has_sent: bool = durable(False)

    @choice
    def welcome(self):
        if not self.has_sent:
            step = self.become(has_sent=True).send("inbox", Mail())
            return step if self.records_first else step.sending_first()


@frozen
class Inbox(Node):
    has_mail: bool = volatile(False)

    @on(Mail)
    def receive(self):
        return self.become(has_mail=True)


@frozen
class Count(Observer):
    matches: object
    events: int = 0

    def observe(self, event):
        return Count(self.matches, min(2, self.events + 1)) if self.matches(event) else self


class Right(Protocol):
    records_first = True

    def nodes(self):
        return {"mailer": Mailer(self.records_first), "inbox": Inbox()}

    def observers(self):
        return {"mails": Count(lambda event: event.kind is Kind.DELIVERY and isinstance(event.message, Mail))}


class Wrong(Right):
    records_first = False


# Promises.


@always
def one_mail(world):
    return world.observer("mails").events <= 1


promises = [one_mail]

# Verdicts.

FAULTS = {"crashes": 1, "restarts": 1}
BREAKS = {"Wrong": "one mail"}
UNDECIDED = {"prove": "it does not read a function in the field of an observer"}
