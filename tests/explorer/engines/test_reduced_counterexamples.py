"""A liveness violation from the reduced graph is reported if the full graph is too large."""

from attrs import frozen
from testkit.one_search import one_search

from everyway import Message, Node, Outcome, Protocol, choice, durable, eventually_always, on
from everyway.explorer.engines.dead_messages import search

WORKERS = [f"w{number}" for number in range(7)]


class Pause(Message): ...


class Resume(Message): ...


@frozen
class Controller(Node):
    has_sent: bool = durable(False)

    @choice
    def pause_and_resume(self):
        if not self.has_sent:
            return self.become(has_sent=True).send(WORKERS, Pause()).send(WORKERS, Resume())


@frozen
class Worker(Node):
    is_paused: bool = durable(False)

    @on(Pause, Resume)
    def obey(self, message):
        return self.become(is_paused=isinstance(message, Pause))


class Pausing(Protocol):
    def nodes(self):
        return {"controller": Controller()} | {name: Worker() for name in WORKERS}

    def interchangeable(self):
        return [WORKERS]


@eventually_always
def running(world):
    return not any(worker.is_paused for worker in world.nodes(Worker))


def test_a_run_that_ends_needs_only_the_reduced_states(monkeypatch):
    monkeypatch.setattr(search, "MAX_SHORTER_LASSO_STATES", 0)
    assert one_search(Pausing(), running, max_states=10_000).outcome is Outcome.UNKNOWN
    report = one_search(Pausing(), running, max_states=10_000, reduce=True)
    assert (report.outcome, report.statistics.states) == (Outcome.VIOLATED, 331)
    assert len(report.trace(report["running"]).steps) == 1 + 2 * len(WORKERS)
