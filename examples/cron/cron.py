"""Two servers run the same schedule, and both send the invoice. An invoice number makes sending idempotent.

everyway check examples/cron/cron.py --crashes 0
everyway check examples/cron/cron.py --variant numbered --crashes 1 --restarts 1
"""

from attrs import frozen

from everyway import Node, Protocol, always, choice, recoverable, volatile


@frozen
class Server(Node):
    """Checks whether the invoice was sent, sends it, and records that."""

    doing: str = volatile("")

    @choice
    def look(self, now):
        if not self.doing and not now.noted:
            return self.become(doing="send")

    @choice
    def send(self, now):
        if self.doing == "send":
            self.deliver(now)
            return self.become(doing="note")

    def deliver(self, now):
        now.invoices += 1

    @choice
    def note(self, now):
        if self.doing == "note":
            now.noted = True
            return self.become(doing="done")


@always
def one_invoice(world):
    """The customer gets one invoice."""
    return world.invoices <= 1


@recoverable
def invoice_can_be_sent(world):
    """Whichever server crashes, the invoice can still be sent."""
    return world.invoices >= 1


class Cron(Protocol):
    """Two servers that share a database."""

    server = Server

    def variables(self):
        return {"invoices": 0, "noted": False}

    def nodes(self):
        return {"S1": self.server(), "S2": self.server()}

    def promises(self):
        return [one_invoice, invoice_can_be_sent]


class NumberingServer(Server):
    """Gives the invoice a number, so that sending it again has no effect."""

    def deliver(self, now):
        now.invoices = 1  # INSERT ... ON CONFLICT DO NOTHING


class NumberedCron(Cron):
    """The fix: the work is idempotent."""

    variant = "numbered"
    server = NumberingServer
