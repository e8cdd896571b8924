"""The copies of a message are a bound: no violation rests on it, and a pass is also tried with two copies."""

import pytest
from attrs import frozen

from everyway import (
    Envelope,
    Message,
    ModelError,
    Node,
    Protocol,
    System,
    UsageError,
    always,
    check,
    choice,
    durable,
    eventually,
    eventually_always,
    on,
    possible,
    probability,
    recoverable,
    restart,
    simulate,
    timeout,
)
from everyway.explorer.conclusion import more_copies


class Request(Message): ...


@frozen
class Counter(Node):
    count: int = durable(0)

    @on(Request)
    def add(self, now):
        now.paid = True
        return self.become(count=min(12, self.count + 1))


class Sweeper(Node):
    can_crash = False

    @timeout
    def sweep(self, now):
        if not now.paid:
            return self.send("server", Request())


class Resender(Node):
    @restart
    def resend(self):
        return self.send("server", Request())


class Pinger(Node):
    can_crash = False

    @choice
    def ping(self):
        return self.send("server", Request())


class Deaf(Counter):
    @on(Request)
    def add(self):
        return None


def service(client, server=None):
    class Service(Protocol):
        def variables(self):
            return {"paid": False}

        def nodes(self):
            return {"client": client, "server": server or Counter()}

    return Service()


def counts(kind, number):
    return kind(lambda world: world["server"].count >= number, name=f"counts {number}")


def at_most(number):
    return always(lambda world: world["server"].count <= number, name=f"at most {number}")


def result(protocol, promise, **options):
    report = check(protocol, promise, **options)
    for verdict in report.verdicts:
        if verdict.path is not None:
            report.trace(verdict)
    return report.outcome.value, report.system.copies


@pytest.mark.parametrize(
    "engine", [{}, {"engine": "reference"}, {"engine": "diagrams"}, {"reduce": True}], ids=str
)
def test_a_retry_beside_its_original_is_found_without_an_option(engine):
    assert result(service(Sweeper()), at_most(1), premature=1, **engine) == ("violated", 2)


@pytest.mark.parametrize(("copies", "bound"), [(None, "1 copy"), (2, "2 copies")])
def test_a_pass_names_the_bound_that_it_has_reached(copies, bound):
    report = check(service(Sweeper()), at_most(2), timeouts="early", copies=copies)
    assert (report.outcome.value, report.system.copies) == ("holds", copies)
    assert [f"with {bound} in flight" in finding.text for finding in report.assumptions] == [True]


def test_a_given_bound_is_kept():
    assert result(service(Sweeper()), at_most(1), timeouts="early", copies=1) == ("holds", 1)
    assert result(service(Sweeper()), at_most(2), timeouts="early", copies=3) == ("violated", 3)


@pytest.mark.parametrize("copies", [0, -1, 1.5, True, "two"])
def test_an_invalid_bound_is_refused(copies):
    with pytest.raises(UsageError, match="copies must be a whole number of at least 1"):
        check(service(Sweeper()), at_most(1), copies=copies)


def has_every_request(world):
    has_restarted = not world.faults_left("restarts")
    return world["server"].count == 1 + has_restarted


ONE_RESTART = {"network": "fifo", "crashes": "1:client", "restarts": 1}
NOTHING_IS_LOST = always(has_every_request, when=lambda world: not world.in_flight())


class Resending(type(service(Resender()))):
    def in_flight(self):
        return [Envelope("client", "server", Request())]


@pytest.mark.parametrize(
    "promise", [NOTHING_IS_LOST, eventually_always(has_every_request), recoverable(has_every_request)]
)
def test_a_run_that_needs_a_withheld_copy_is_no_counterexample(promise):
    assert result(Resending(), promise, **ONE_RESTART) == ("holds", 2)
    assert result(Resending(), promise, copies=1, **ONE_RESTART) == ("unknown", 1)


def test_random_walks_report_no_such_run_either():
    report = simulate(Resending(), NOTHING_IS_LOST, walks=50, fault_rate=0.5, **ONE_RESTART)
    assert (report.outcome.value, report.system.copies) == ("unknown", 8)


def test_random_walks_try_a_second_copy():
    report = simulate(service(Sweeper()), at_most(1), walks=50, timeouts="early")
    assert (report.outcome.value, report.system.copies) == ("violated", 2)


def test_a_goal_gets_the_copies_that_it_needs():
    assert result(service(Sweeper()), counts(possible, 3), timeouts="early") == ("holds", 4)


def test_a_goal_beyond_the_largest_bound_is_undecided():
    [verdict] = check(service(Sweeper()), counts(possible, 9), timeouts="early").verdicts
    assert (verdict.outcome.value, verdict.why) == (
        "unknown",
        "never reached with up to 8 copies of a retry in flight, but perhaps only because a further one is "
        "withheld; raise --copies",
    )


def test_a_goal_that_no_number_of_copies_reaches_is_violated():
    assert result(service(Sweeper()), counts(possible, 13), timeouts="early") == ("violated", None)


@pytest.mark.parametrize("network", ["bag", "fifo"])
@pytest.mark.parametrize("kind", [eventually, recoverable])
def test_endless_retries_to_a_dead_or_stuck_node_remain_violations(kind, network):
    assert result(service(Sweeper()), counts(kind, 1), crashes=1, network=network) == ("violated", None)
    assert result(service(Pinger(), Deaf()), counts(kind, 1), network=network) == ("violated", None)


@pytest.mark.parametrize("kind", [possible, recoverable])
def test_a_goal_in_a_large_system_is_refuted_node_by_node(kind, monkeypatch):
    class WithoutVariables(Protocol):
        def nodes(self):
            return {"client": Pinger(), "server": Deaf()}

    monkeypatch.setattr("everyway.explorer.safeguards.copies.unreachability.MAX_STATES", 0)
    assert result(WithoutVariables(), counts(kind, 1), crashes=1, restarts=1) == ("violated", None)


class Ticket(Message):
    number: int


@frozen
class Customer(Node):
    phase: str = durable("idle")

    @choice
    def ask(self):
        if self.phase == "idle":  # the slip: it either waits or asks
            return [self.become(phase="waiting"), self.send("desk", Request())]

    @on(Ticket)
    def take(self):
        return self.become(phase="served").send("desk", Ticket(0))


@frozen
class Desk(Node):
    issued: int = durable(0)
    is_busy: bool = durable(False)

    @on(Request)
    def issue(self, request, sender):
        if not self.is_busy:
            return self.become(issued=self.issued + 1, is_busy=True).send(sender, Ticket(self.issued))

    @on(Ticket)
    def finish(self):
        return self.become(is_busy=False)


def test_a_trap_is_confirmed_after_the_other_nodes_have_stopped_retrying(monkeypatch):
    class Office(Protocol):
        def nodes(self):
            return {"ann": Customer(), "bob": Customer(), "desk": Desk()}

    monkeypatch.setattr("everyway.explorer.safeguards.copies.unreachability.MAX_EXPANSIONS_WITH_SPARES", 100)
    monkeypatch.setattr("everyway.explorer.safeguards.copies.node_by_node.MAX_QUERIES", 100)
    report = check(Office(), recoverable(lambda world: world["ann"].phase == "served", name="served"))
    verdict = report["served"]
    assert (verdict.outcome.value, verdict.is_shortest, report.system.copies) == ("violated", False, None)
    assert [visit.action.node for visit in verdict.path[1:]] == ["ann", "bob"]
    assert len(report.trace(verdict).steps) == 2


def test_a_limit_on_the_repeated_check_takes_no_verdict_away(monkeypatch):
    monkeypatch.setattr(more_copies, "REPEAT_FACTOR", 0.01)
    no_backlog = always(lambda world: len(world.in_flight()) < 2, name="no backlog")
    report = check(service(Pinger()), [no_backlog, at_most(12), counts(possible, 12)], engine="reference")
    assert [verdict.outcome.value for verdict in report.verdicts] == ["violated", "holds", "holds"]
    assert report.assumptions[-1].text == "'at most 12' was decided only with up to 1 copy"


def test_an_error_with_two_copies_names_the_bound():
    class Fragile(Counter):
        @on(Request)
        def add(self, now):
            now.paid = True
            return self.become(count=[1][self.count])

    with pytest.raises(ModelError, match="This happens with --copies 2"):
        check(service(Sweeper(), Fragile()), at_most(1), premature=1)


def test_a_used_system_gives_the_assumptions_of_a_new_one():
    used = System(service(Pinger()))
    assert check(used, at_most(12)).assumptions
    assert check(used, at_most(12), max_depth=0).assumptions == ()
    assert probability(used, lambda world: bool(world.in_flight())).assumptions == ()
    assert check(used, at_most(12)).assumptions
