"""A progress promise that fails because its nodes are down gets the assumption that excuses it."""

import pytest
from attrs import frozen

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
from everyway.invariants import atomic_commit
from everyway.reports.dead_nodes import (
    advise_on_dead_nodes,
    advise_on_ignored_repairs,
    advise_on_lasting_partition,
    advise_on_optional_restart,
)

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


@pytest.mark.parametrize("kind", [eventually, recoverable])
@pytest.mark.parametrize(("workers", "dead"), [("A", "A stays"), ("AB", "A and B stay")])
def test_the_promise_need_not_read_the_dead_nodes(kind, workers, dead):
    class Office(Protocol):
        def nodes(self):
            return {"boss": Boss(), **dict.fromkeys(workers, Reporter())}

    promise = kind(lambda world: world["boss"].is_done or not world.is_up("boss"), name="done")
    [advice] = advise_on_dead_nodes(check(Office, promise, crashes=len(workers)).verdicts)
    assert advice.startswith(f"{dead} down.")
    assert advice.endswith(f'assume("done", crashes={len(workers) - 1}),)')


def test_fair_restarts_are_advised_where_they_exclude_the_run():
    def advice(kind, **options):
        report = check(Pair, kind(job_is_done), crashes=2, **options)
        assert report.outcome.value == "violated"
        return advise_on_optional_restart(report.system, report["job is done"])

    fair = "weak,restarts=weak"
    [line] = advice(eventually)
    assert line.endswith('Fairness(restarts="weak")')
    assert advice(recoverable) == advice(eventually, fairness=fair) == []
    assert check(Pair, eventually(job_is_done), crashes=2, restarts=2, fairness=fair).outcome.value == "holds"


def test_the_advice_says_which_run_it_is_about():
    class Office(Protocol):
        def nodes(self):
            return {"boss": Boss(), "A": Reporter()}

    promise = eventually(lambda world: world["boss"].is_done or not world.is_up("boss"), name="done")
    split, crashed = check(Office, promise, partitions=1), check(Office, promise, crashes=1)
    [other] = advise_on_dead_nodes([split["done"], crashed["done"]])
    assert other.startswith("in another run, A stays down.")
    [own] = advise_on_lasting_partition(split.system, split["done"])
    assert own.endswith('Fairness(heals="weak")')
    assert advise_on_lasting_partition(crashed.system, crashed["done"]) == []
    assert check(Office, promise, partitions=1, heals=1, fairness="weak,heals=weak").outcome.value == "holds"


@pytest.mark.parametrize(("fault", "repair"), [("crashes", "restarts"), ("partitions", "heals")])
def test_blocking_under_fair_repairs_names_the_list_that_passes(fault, repair):
    def advice(**options):
        report = check("2pc", atomic_commit.promises, **options)
        return advise_on_ignored_repairs(report.system, report.verdicts)

    faults = {fault: 1, repair: 1}
    assert advice(**faults) == []
    [line] = advice(fairness=f"weak,{repair}=weak", **faults)
    assert line.startswith(f'"non-blocking" ignores {repair}')
    assert "atomic_commit.with_recovery" in line
    report = check("2pc", atomic_commit.with_recovery, **faults)
    assert {verdict.outcome.value for verdict in report.verdicts} == {"holds"}
    assert report["commit is possible"].path
