"""A reusable promise refuses a model that it cannot read, brings its observers, and says if it saw nothing."""

import pytest
from attrs import frozen

from everyway import (
    Message,
    ModelError,
    Node,
    Protocol,
    check,
    choice,
    climb,
    durable,
    eventually_always,
    implements,
    on,
    volatile,
)
from everyway.invariants import (
    always,
    atomic_commit,
    consensus,
    consistency,
    delivery,
    leader_election,
    mutual_exclusion,
    needs,
    replicated_log,
)
from everyway.invariants.quantified import every, every_pair
from everyway.models.specifications import Consensus


class Copy(Message): ...


@frozen
class Primary(Node):
    value: int | None = volatile(None)

    @choice
    def put(self):
        if self.value is None:
            return self.become(value=1).send("backup", Copy())


@frozen
class Backup(Node):
    value: int | None = volatile(None)

    @on(Copy)
    def get(self):
        return self.become(value=1)


def store(observers=None, **members):
    """Return the protocol, with further members on the backup."""

    class Store(Protocol):
        def nodes(self):
            return {"primary": Primary(), "backup": backup()}

        def observers(self):
            return observers or {}

    backup = frozen(type("Backup", (Backup,), members))
    return Store()


def notices(model, promise, **options):
    return [notice.text for notice in check(model, promise, **options).notices]


@pytest.mark.parametrize(
    ("members", "message"),
    [
        ({}, r"(?s)`decision`, which no node has.*Decision.COMMIT.*Primary has value; Backup has value\."),
        ({"decision": "pending"}, "backup.decision is 'pending', but it must be Decision.COMMIT"),
        ({"decision": property(lambda node: node.value and "done")}, "backup.decision is 'done'"),
        ({"decision": lambda node: None}, "Decorate it with @property"),
        ({"decision": property(lambda node: node.valeu)}, "no attribute 'valeu'"),
    ],
)
def test_a_model_that_does_not_fit_is_refused(members, message):
    with pytest.raises(ModelError, match=message):
        check(store(**members), atomic_commit.agreement)


def test_a_model_without_nodes_is_refused():
    with pytest.raises(ModelError, match="JobTable has no nodes"):
        check("job-table", mutual_exclusion)


def test_a_combined_promise_keeps_its_needs():
    with pytest.raises(ModelError, match="`is_leader`, which no node has"):
        check(store(holds_lock=False), mutual_exclusion.mutual_exclusion & leader_election.one_leader)


@frozen
class Fickle(Node):
    attempts: int = durable(0)
    decided_value: int | None = volatile(None)

    @choice
    def decide(self):
        if self.decided_value is None and self.attempts < 2:
            return self.become(decided_value=self.attempts, attempts=self.attempts + 1)


class Alone(Protocol):
    def nodes(self):
        return {"A": Fickle()}


@pytest.mark.parametrize("options", [{}, {"engine": "reference"}, {"engine": "diagrams"}, {"reduce": True}])
def test_a_promise_brings_its_observer(options):
    report = check(Alone(), consensus.agreement, crashes=1, restarts=1, **options)
    assert report["agreement"].broken.reason == "A decided 0, but A decided 1"
    assert len(report.trace(report["agreement"]).steps) == report["agreement"].length


def test_the_automatic_search_has_the_observer_and_the_notices():
    found = climb(Alone, [consensus.agreement, every(Backup, name="idle")(bool)], max_work=0.5, workers=1)
    assert found["agreement"].breaks[0].combination.faults == {"crashes": 1, "restarts": 1}
    assert "'idle' saw nothing: the model has no node of the class Backup" in found.notices


def test_an_attribute_that_never_has_a_value():
    lock = mutual_exclusion.HOLDS_LOCK
    promise = always(needs(lock)(lambda world: True), name="mutual exclusion")
    assert notices(store(holds_lock=property(lambda node: node.value == 1)), promise) == []
    never_true = property(lambda node: node.value == 2)
    place = f"test_needs.py, line {never_true.fget.__code__.co_firstlineno}"
    assert notices(store(holds_lock=never_true), promise) == [
        f"'mutual exclusion' saw nothing: `holds_lock` is always False, on every node ({place})"
    ]


def test_a_connecting_property_is_checked_for_slips():
    def holds_lock(node):
        return node.value == "1"

    found = notices(store(holds_lock=property(holds_lock)), mutual_exclusion.mutual_exclusion)
    assert any("`node.value == '1'` is never true" in notice for notice in found)


def test_a_connecting_property_must_not_depend_on_the_order_of_a_set():
    def is_leader(node):
        return next(iter({"primary", "backup"})) == node.id

    with pytest.raises(ModelError, match="iteration over a set"):
        check(store(is_leader=property(is_leader)), leader_election.a_leader_is_elected)


def test_a_refusal_lists_the_properties_that_the_nodes_have():
    with pytest.raises(ModelError, match=r"Backup has value, leads\."):
        check(store(leads=property(bool)), leader_election.one_leader)


def test_a_record_of_deliveries_that_a_crash_erases():
    model = store(delivered_items=property(lambda node: (1,) if node.value else ()))
    assert notices(model, delivery.at_most_once) == []
    (notice,) = notices(model, delivery.at_most_once, crashes=1)
    assert notice.startswith("'at most once' may miss a violation: backup.delivered_items loses")


@pytest.mark.parametrize(
    ("write", "read", "expected"),
    [
        ("put", "get", []),
        ("put", "read", ["no read that returns"]),
        ("write", "read", ["no operation that returns"]),
    ],
)
def test_a_history_without_results(write, read, expected):
    def calls(event):
        if event.action.handler == write:
            yield from (consistency.Invoked(consistency.Call("ann", "write", 1)), consistency.Returned("ann"))
        elif event.action.handler == read:
            yield from (consistency.Invoked(consistency.Call("ann", "read")), consistency.Returned("ann", 1))

    model = store({"history": consistency.Linearizability(consistency.Register(0), calls)})
    assert [
        text.partition(" recorded ")[2] for text in notices(model, consistency.is_linearizable())
    ] == expected
    with pytest.raises(ModelError, match="must be a Recording, not a Linearizability"):
        check(model, consistency.keeps_guarantee(consistency.monotonic_reads))


@pytest.mark.parametrize("unfinished", ["read", "write"])
def test_an_operation_that_is_invoked_but_never_returns(unfinished):
    def calls(event):
        if event.action.handler == "put":
            yield consistency.Invoked(consistency.Call("write", "write", 1))
            yield consistency.Invoked(consistency.Call("read", "read"))
        elif event.action.handler == "get":
            yield consistency.Returned("write" if unfinished == "read" else "read", 1)

    register = consistency.Register(0)
    for observer, promise in [
        (consistency.Linearizability(register, calls), consistency.is_linearizable()),
        (consistency.Recording(calls), consistency.is_sequentially_consistent(register)),
    ]:
        (notice,) = notices(store({"history": observer}), promise)
        assert notice.endswith(f"recorded no {unfinished} that returns")


def test_replicas_that_are_not_compared():
    (notice,) = notices(store(committed_log=(1,)), replicated_log.logs_agree)
    assert "only one node has `committed_log`" in notice

    class Misspelt(Protocol):
        def nodes(self):
            names = {"A": "committed_log", "B": "committed_log", "C": "commited_log"}
            return {node: frozen(type(node, (Node,), {name: (1,)}))() for node, name in names.items()}

    scope = check(Misspelt(), replicated_log.logs_agree).check.promise_scope
    assert scope == ["C has no `committed_log`, and is ignored by the promises that read it"]


def test_a_node_that_wants_the_lock_must_say_whether_it_holds_it():
    class Misfit(Protocol):
        def nodes(self):
            names = {"A": "holds_lock", "B": "holds_lock", "C": "wants_lock"}
            return {node: frozen(type(node, (Node,), {name: False}))() for node, name in names.items()}

    with pytest.raises(ModelError, match="`holds_lock`, which C lacks although it has `wants_lock`"):
        check(Misfit(), "everyway.invariants.mutual_exclusion:mutual_exclusion")


def test_a_replica_that_is_left_at_none():
    promise = eventually_always(consistency.converged(lambda node: node.value))
    assert notices(store(), promise) == []
    (notice,) = notices(store(), promise, losses=1)
    assert "it ignores backup, whose value stays None" in notice


def test_one_node_is_no_pair():
    assert notices(store(), every_pair(Backup, name="differ")(lambda one, other: False)) == [
        "'differ' saw nothing: the model has no two nodes of the class Backup"
    ]


def test_a_constant_refinement_mapping():
    assert notices(store(), implements(Consensus(["x"]), lambda world: frozenset())) == [
        "'implements consensus' saw nothing: no step changes the result of the mapping"
    ]
