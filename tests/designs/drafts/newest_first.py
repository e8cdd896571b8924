"""A scheduler serves two tenants and numbers their requests. Wrong: it serves the newest request first."""

from attrs import frozen

from everyway import Message, Node, Protocol, choice, durable, leads_to, on


class Request(Message): ...


class Served(Message): ...


@frozen
class Tenant(Node):
    can_fail = False
    waiting: bool = durable(False)

    @choice
    def ask(self):
        if not self.waiting:
            return self.become(waiting=True).send("scheduler", Request())

    @on(Served)
    def served(self):
        return self.become(waiting=False)


@frozen
class Scheduler(Node):
    can_fail = False
    fixed: bool
    ticket: int = durable(0)
    queue: frozenset = durable(frozenset())

    @on(Request)
    def enqueue(self, request, sender):
        return self.become(ticket=self.ticket + 1, queue=self.queue | {(self.ticket, sender)})

    @choice
    def serve(self):
        if self.queue:
            entry = min(self.queue) if self.fixed else max(self.queue)
            return self.become(queue=self.queue - {entry}).send(entry[1], Served())


@leads_to(lambda world: world["a"].waiting)
def nobody_starves(world):
    return not world["a"].waiting


class Right(Protocol):
    fixed = True

    def nodes(self):
        return {"a": Tenant(), "b": Tenant(), "scheduler": Scheduler(self.fixed)}

    def promises(self):
        return [nobody_starves]


class Wrong(Right):
    fixed = False


# Verdicts.
FAULTS = {"crashes": 0}
BOUND = {"scheduler.ticket": 2}
STALLS = "nobody starves"
