"""A progress promise that fails because its nodes are down gets the assumption that excuses it."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Message,
    Node,
    Protocol,
    always,
    assume,
    check,
    choice,
    climb,
    durable,
    eventually,
    on,
    recoverable,
)
from everyway.answer.dead_nodes import advise_on_ignored_repairs, advise_on_repairs
from everyway.invariants import atomic_commit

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


def search(model, promise):
    return climb(model, promise, max_work=0.5, workers=1)


@pytest.mark.parametrize("kind", [eventually, recoverable])
def test_a_dead_majority_gets_the_assumption_and_what_it_waives(kind):
    assert list(advise_on_repairs(search(Pair, kind(job_is_done)))) == [
        "to excuse 2 or more crashes, even with restarts, add to `assumes`:",
        'assume("job is done", crashes=1)',
    ]


@pytest.mark.parametrize("promise", [eventually(job_is_done), always(lambda world: any(world.up), name="up")])
def test_a_failed_takeover_and_a_safety_bug_get_no_excuse(promise):
    class Lazy(Protocol):
        def nodes(self):
            return {"A": Worker(), "B": Worker(is_lazy=True)}

    found = search(Lazy, promise)
    assert found.mistakes
    assert list(advise_on_repairs(found)) == []


class Finished(Message): ...


@frozen
class Reporter(Node):
    @choice
    def report(self):
        return self.send("boss", Finished())


@frozen
class Boss(Node):
    is_done: bool = durable(False)

    @on(Finished)
    def finish(self):
        return self.become(is_done=True)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("kind", [eventually, recoverable])
@pytest.mark.parametrize(
    ("workers", "line"),
    [("A", 'Fairness(restarts="weak")'), ("AB", 'assume("done", crashes=1)')],
)
def test_the_promise_need_not_read_the_dead_nodes(kind, workers, line):
    class Office(Protocol):
        assumes = (assume(partitions=0),)

        def nodes(self):
            return {"boss": Boss(), **dict.fromkeys(workers, Reporter())}

    promise = kind(lambda world: world["boss"].is_done or not world.is_up("boss"), name="done")
    [_, advice] = advise_on_repairs(search(Office, promise))
    assert line in advice


@pytest.mark.parametrize(("fault", "repair"), [("crashes", "restarts"), ("partitions", "heals")])
def test_blocking_under_fair_repairs_names_the_list_that_passes(fault, repair):
    def advice(**options):
        report = one_search("2pc", atomic_commit.promises, **options)
        return advise_on_ignored_repairs(report.system, report.verdicts)

    faults = {fault: 1, repair: 1}
    assert advice(**faults) == []
    [line] = advice(fairness=f"weak,{repair}=weak", **faults)
    assert line.startswith(f'"non-blocking" ignores {repair}')
    assert "atomic_commit.with_recovery" in line
    report = check("2pc", atomic_commit.with_recovery, **faults)
    assert {verdict.outcome.value for verdict in report.verdicts} == {"holds"}
    assert report["commit is possible"].path
