"""Idle workers pull jobs from a broker, which takes each job off its queue before it sends it: at-most-once jobs."""

from collections import Counter

from attrs import frozen

from everyway import Message, Node, Protocol, always, choice, durable, on, parameter, volatile


class Pull(Message): ...


class Job(Message):
    number: int


class Done(Message):
    number: int


@frozen
class Broker(Node):
    queue: tuple[int, ...] = durable(())
    finished: frozenset[int] = durable(frozenset())

    @on(Pull)
    def dispatch(self, _, worker):
        if self.queue:
            first, *rest = self.queue
            return self.become(queue=tuple(rest)).send(worker, Job(first))

    @on(Done)
    def record(self, done):
        return self.become(finished=self.finished | {done.number})


@frozen
class Worker(Node):
    idle: bool = volatile(True)
    executed: frozenset[int] = durable(frozenset())

    @choice
    def pull(self):
        if self.idle:
            return self.become(idle=False).send("broker", Pull())

    @on(Job)
    def execute(self, job, broker):
        if job.number not in self.executed:
            return self.become(idle=True, executed=self.executed | {job.number}).send(
                broker, Done(job.number)
            )


@always
def one_worker_per_job(world):
    runs = Counter(job for worker in world.nodes(Worker) for job in worker.executed)
    return all(count == 1 for count in runs.values())


@always
def finished_jobs_were_executed(world):
    executed = set()
    for worker in world.nodes(Worker):
        executed |= worker.executed
    return world["broker"].finished <= executed


@frozen
class WorkQueue(Protocol):
    workers: int = parameter(2, help="how many workers pull jobs", at_least=1)
    jobs: int = parameter(3, help="how many jobs are queued", at_least=1)

    def nodes(self):
        return {"broker": Broker(queue=tuple(range(self.jobs)))} | {
            f"w{i}": Worker() for i in range(self.workers)
        }

    def promises(self):
        return [one_worker_per_job, finished_jobs_were_executed]
