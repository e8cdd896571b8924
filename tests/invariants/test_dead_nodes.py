"""A progress promise that fails because its nodes are down gets the assumption that excuses it."""

import pytest
from attrs import frozen

from everyway import Node, Protocol, always, assume, choice, climb, durable, eventually, recoverable
from everyway.reports.dead_nodes import advise_on_dead_nodes

pytestmark = pytest.mark.slow


@frozen
class Worker(Node):
    is_lazy: bool = False
    is_done: bool = durable(False)

    @choice
    def work(self):
        if not self.is_lazy:
            return self.become(is_done=True)


class Pair(Protocol):
    def nodes(self):
        return {"A": Worker(), "B": Worker()}


def job_is_done(world):
    return any(worker.is_done for worker in world)


def mistakes(model, promise):
    return [bug.verdict for bug in climb(model, promise, max_work=0.5, workers=1).mistakes]


@pytest.mark.parametrize("kind", [eventually, recoverable])
def test_the_advised_line_makes_it_a_known_limit(kind):
    [advice] = advise_on_dead_nodes(mistakes(Pair, kind(job_is_done)))
    assert advice.startswith("A and B stay down.")
    assert advice.endswith('assumes = (assume("job is done", crashes=1),)')

    class Advised(Pair):
        assumes = (assume("job is done", crashes=1),)

    assert mistakes(Advised, kind(job_is_done)) == []


@pytest.mark.parametrize("promise", [eventually(job_is_done), always(lambda world: any(world.up), name="up")])
def test_a_failed_takeover_and_a_safety_bug_get_no_excuse(promise):
    class Lazy(Protocol):
        def nodes(self):
            return {"A": Worker(), "B": Worker(is_lazy=True)}

    found = mistakes(Lazy, promise)
    assert found
    assert advise_on_dead_nodes(found) == []
