"""A reusable barrier: a coordinator counts arrivals, and starts the next round when every worker has arrived."""

from attrs import frozen

from everyway import Message, Node, NodeId, Protocol, always, assume, choice, durable, on, parameter


class Arrived(Message): ...


class Proceed(Message):
    round: int


@frozen
class Worker(Node):
    rounds: int
    round: int = durable(0)
    waiting: bool = durable(False)

    @choice
    def arrive(self):
        if not self.waiting and self.round < self.rounds:
            return self.become(waiting=True).send("coordinator", Arrived())

    @on(Proceed)
    def proceed(self, message):
        if message.round > self.round:
            return self.become(round=message.round, waiting=False)


@frozen
class Coordinator(Node):
    workers: tuple[NodeId, ...]
    round: int = durable(0)
    arrivals: int = durable(0)

    @on(Arrived)
    def count(self):
        if self.arrivals + 1 < len(self.workers):
            return self.become(arrivals=self.arrivals + 1)
        return self.become(arrivals=0, round=self.round + 1).send(self.workers, Proceed(self.round + 1))


@always
def in_lockstep(world):
    """No worker is more than one round ahead of another."""
    rounds = [worker.round for worker in world.nodes(Worker)]
    return max(rounds) - min(rounds) <= 1


@frozen
class CountingBarrier(Protocol):
    workers: int = parameter(3, help="how many workers meet at the barrier", at_least=1)
    rounds: int = parameter(2, help="how often they meet", at_least=1)

    assumes = (assume("in lockstep", duplicates=0),)

    def nodes(self):
        workers = {f"w{i}": Worker(self.rounds) for i in range(self.workers)}
        return {"coordinator": Coordinator(tuple(workers)), **workers}

    def promises(self):
        return [in_lockstep]
