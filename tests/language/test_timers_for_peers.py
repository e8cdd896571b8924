"""A timeout that takes an argument has a timer for each node that it awaits."""

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import (
    Kind,
    Message,
    ModelError,
    Node,
    NodeId,
    Outcome,
    Process,
    Protocol,
    System,
    always,
    check,
    choice,
    durable,
    each,
    eventually_always,
    on,
    timeout,
)
from everyway.api.schedules import spell
from everyway.conforms import play
from everyway.counterexamples.conditions.calls import probing
from everyway.recorded.conformance import suite_of
from everyway.testing import CounterexampleFound, NotProved, assert_kept, assert_proved

WORKERS = ("W1", "W2")
ENGINES = pytest.mark.parametrize("engine", ["auto", "reference"])


class Beat(Message): ...


class Probe(Message): ...


@frozen
class Worker(Node):
    @choice
    def beat(self):
        return self.send("monitor", Beat())

    @on(Probe)
    def ignore(self):
        return None


@frozen
class Listener(Node):
    can_crash = False
    listed: frozenset[NodeId] = durable(frozenset(WORKERS))

    @on(Beat)
    def hear(self):
        return self.stay()


class Monitor(Listener):
    @timeout(awaiting="listed")
    def expire(self, worker):
        return self.become(listed=self.listed - {worker})


class MonitorByHand(Listener):
    @timeout(awaiting=lambda self: "W1")
    def expire_first(self):
        if "W1" in self.listed:
            return self.become(listed=self.listed - {"W1"})

    @timeout(awaiting=lambda self: "W2")
    def expire_second(self):
        if "W2" in self.listed:
            return self.become(listed=self.listed - {"W2"})


def cluster(monitor, worker=Worker, **members):
    nodes = {"monitor": monitor()} | {name: worker() for name in WORKERS}
    return type("Cluster", (Protocol,), {"nodes": lambda self: nodes, **members})()


@always
def nobody_is_removed(world):
    return len(world["monitor"].listed) == 2


@eventually_always
def the_dead_are_removed(world):
    return all(world.is_up(name) for name in world["monitor"].listed)


@always
def the_living_stay(world):
    return all(worker.id in world["monitor"].listed for worker in world.live(Worker))


@always
def first_worker_stays(world):
    return "W1" in world["monitor"].listed


@ENGINES
def test_the_heartbeats_of_one_worker_do_not_hide_the_death_of_another(engine):
    report = one_search(cluster(Monitor), [the_dead_are_removed, the_living_stay], crashes=1, engine=engine)
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.HOLDS, Outcome.HOLDS]


@pytest.mark.parametrize(
    "options", [{}, {"engine": "reference"}, {"engine": "diagrams"}, {"reduce": True}], ids=str
)
@pytest.mark.parametrize("faults", [{"crashes": 2}, {"partitions": 1}, {"premature": 1}], ids=str)
def test_they_behave_like_one_method_for_each_peer(faults, options):
    def result(monitor):
        report = one_search(cluster(monitor), [the_living_stay, nobody_is_removed], **faults, **options)
        return report.statistics.states, [(one.outcome, one.length) for one in report.verdicts]

    assert result(Monitor) == result(MonitorByHand)


def test_symmetry_renames_the_timers():
    def result(symmetry):
        design = cluster(Monitor, interchangeable=lambda self: [WORKERS])
        report = one_search(design, [the_living_stay, nobody_is_removed], crashes=2, symmetry=symmetry)
        return report.statistics.states, [verdict.outcome for verdict in report.verdicts]

    outcomes = [Outcome.HOLDS, Outcome.VIOLATED]
    assert (result(True), result(False)) == ((15, outcomes), (25, outcomes))


@ENGINES
def test_two_timers_for_the_same_peer_both_fire(engine):
    class Probing(Monitor):
        @timeout(awaiting="listed")
        def ask(self, worker):
            return self.send(worker, Probe())

    report = one_search(cluster(Probing), nobody_is_removed, crashes=1, engine=engine)
    handlers = {action.handler for action in report.statistics.action_counts if action.kind is Kind.TIMEOUT}
    assert (report.outcome, handlers) == (Outcome.VIOLATED, {"ask", "expire"})


@ENGINES
def test_the_peers_may_come_from_a_variable(engine):
    @frozen
    class Holder(Node):
        @choice
        def renew(self, now):
            if now.alive[self.id]:
                now.alive[self.id] = True

    @frozen
    class Reaper(Node):
        can_crash = False

        @timeout(awaiting=lambda self, now: [name for name in WORKERS if now.alive[name]])
        def reap(self, worker, now):
            now.alive[worker] = False

    exact = eventually_always(
        lambda world: all(world.alive[n] == world.is_up(n) for n in WORKERS), name="exact"
    )
    design = cluster(Reaper, Holder, variables=lambda self: {"alive": each(WORKERS, True)})
    assert one_search(design, exact, crashes=1, engine=engine).outcome is Outcome.HOLDS


def test_an_optional_argument_keeps_its_default():
    @frozen
    class Stopper(Listener):
        reason: str = durable("")

        @timeout(awaiting="listed")
        def stop(self, reason="silence"):
            return self.become(reason=reason)

    known = always(lambda world: world["monitor"].reason in ("", "silence"), name="known")
    assert one_search(cluster(Stopper), known, crashes=2).outcome is Outcome.HOLDS


def test_an_argument_without_awaiting_is_refused_with_advice():
    class Plain(Listener):
        @timeout
        def expire(self, worker):
            return None

    with pytest.raises(ModelError, match=r'For a timer for each peer, write @timeout\(awaiting="peers"\)'):
        check(cluster(Plain), nobody_is_removed)


class NamedMonitor(Listener):
    @timeout(awaiting="listed")
    def expire(self, worker):
        return self.become(listed=self.listed - {worker}).named("evict" if worker == "W1" else "drop W2")


@pytest.mark.parametrize(
    ("monitor", "labels"), [(Monitor, ["expire W1", "expire W2"]), (NamedMonitor, ["evict W1", "drop W2"])]
)
def test_a_stored_schedule_names_the_peer(monitor, labels):
    system = System(cluster(monitor), timeouts="early")
    [start] = system.initial()
    first, second = (spell(action) for action, _ in system.steps(start) if action.kind is Kind.TIMEOUT)
    assert [first, second] == [f"monitor times out: {label}" for label in labels]
    assert_kept(cluster(monitor), first_worker_stays, [second], timeouts="early")
    with pytest.raises(CounterexampleFound):
        assert_kept(cluster(monitor), first_worker_stays, [first], timeouts="early")


@pytest.mark.parametrize("fault", ["crashes", "premature"])
def test_a_run_names_the_peer(fault):
    report = one_search(cluster(Monitor), first_worker_stays, **{fault: 1})
    step = report.trace(report.verdicts[0]).steps[-1]
    assert (step.action.about, step.action.label) == ("W1", "expire W1")


def test_each_handler_is_probed_with_its_own_peers_and_only_a_call_is_closed():
    @frozen
    class Caller(Process):
        @choice
        def ask(self):
            return self.call("W1", Probe())

        @timeout(awaiting="calls")
        def give_up(self, callee):
            return None if callee in self.calls else self.stay()

        @timeout(awaiting=lambda self: WORKERS)
        def watch(self, worker):
            return self.stay() if worker in self.calls else None

    class Callee(Process):
        @on(Probe)
        def ignore(self):
            return None

    system = System(cluster(Caller, Callee))
    [start] = system.initial()
    [(_, calling)] = system.steps(start)
    with probing(system) as prober:
        calls = [(call.handler, call.is_enabled) for call in prober.spontaneous(calling)]
    assert calls == [("ask", True), ("give_up", True), ("watch", True), ("watch", False)]


def test_a_conformance_test_passes_the_peer_to_the_implementation():
    expired = set()

    class Service:
        def start(self, node):
            self.listed = node.listed

        def state(self):
            return {"listed": self.listed}

        def receive(self, message, sender):
            return None

        def timeout(self, name, peer):
            expired.add((name, peer))
            self.listed -= {peer}

    suite = suite_of(cluster(Monitor), "monitor")
    for case in suite.cases:
        play(suite, case, Service())
    assert expired == {("expire", "W1"), ("expire", "W2")}


@pytest.mark.slow
def test_the_prover_does_not_ignore_these_timers():
    pytest.importorskip("z3")
    with pytest.raises(NotProved, match="cannot read"):
        assert_proved(
            cluster(Monitor, may_be_unused=(Probe,)),
            always(lambda world: len(world["monitor"].listed) <= 2, name="at most two"),
        )
