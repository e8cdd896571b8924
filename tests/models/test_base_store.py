"""The BASE store: merge policies, convergence and session guarantees."""

import itertools

import pytest

from everyway import Outcome, at_most, check, eventually_always, possible
from everyway.models import base_store
from everyway.models.base_store import (
    BaseStore,
    SessionStore,
    Write,
    broken_laws,
    last_to_arrive,
    latest,
    union,
)
from everyway.testing import assert_holds, assert_violated

VARIANTS = BaseStore.variants()
ARRIVAL, CRDT, SKEWED, ENDLESS, NO_ANTI_ENTROPY = (
    VARIANTS[name] for name in ("arrival", "crdt", "lww-skewed", "endless", "no-anti-entropy")
)
SESSIONS = SessionStore.variants()


@pytest.mark.parametrize(("model", "states"), [(BaseStore, 1_580), (CRDT, 1_580), (NO_ANTI_ENTROPY, 605)])
def test_last_writer_wins_and_set_union_keep_all_promises(model, states):
    assert assert_holds(model(), crashes=0).statistics.states == states


def test_base_soft_state():
    report = assert_holds(BaseStore(), base_store.soft_state, crashes=0)
    assert report.verdicts[0].length == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "model", [*(kind(replicas=2, writes=2) for kind in (BaseStore, CRDT, SKEWED)), SKEWED()], ids=str
)
def test_base_eventual(model):
    assert_holds(model, base_store.eventual, crashes=0)


def test_base_eventual_is_broken_if_what_arrives_last_wins():
    assert_violated(ARRIVAL(replicas=2), base_store.eventual, length=8)
    assert_violated(ARRIVAL(), base_store.eventual, crashes=0)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("replicas", [2, pytest.param(3, marks=pytest.mark.slow)])
@pytest.mark.parametrize(
    "faults",
    [{"losses": 2}, {"crashes": 1}, {"crashes": 1, "restarts": 1}, {"partitions": 1}],
    ids=lambda faults: " ".join(faults),
)
def test_anti_entropy_converges_under_any_fault(replicas, faults):
    is_too_large_for_two_copies = replicas == 3 and "partitions" in faults
    assert_holds(BaseStore(replicas=replicas), copies=1 if is_too_large_for_two_copies else None, **faults)


def test_replicas_converge_although_comparisons_are_lost():
    # An update to R2 is lost, and so are both anti-entropy messages that follow.
    assert_holds(
        BaseStore(replicas=2), [base_store.eventual, eventually_always(base_store.all_equal)], losses=3
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "faults", "length"),
    [
        (2, {"losses": 1}, 4),
        (3, {"losses": 1}, 9),
        (2, {"crashes": 1, "restarts": 1}, 4),
        (3, {"crashes": 1}, 6),  # a crash during the broadcast
    ],
    ids=str,
)
def test_without_anti_entropy_one_fault_prevents_convergence(replicas, faults, length):
    assert_violated(NO_ANTI_ENTROPY(replicas=replicas), base_store.eventual, length=length, **faults)


def test_replicas_converge_after_a_partition_heals():
    always_heals = {"partitions": 1, "fairness": "weak,heals=weak"}
    agree = eventually_always(base_store.all_equal)
    assert_holds(BaseStore(replicas=2), agree, **always_heals)
    assert_violated(BaseStore(replicas=2), agree, partitions=1)  # the partition may never heal


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("model", [BaseStore, CRDT, SKEWED])
def test_base_sec(model):
    assert_holds(model(), base_store.strong_eventual_consistency, crashes=0)
    assert_holds(model(replicas=2, writes=2), base_store.strong_eventual_consistency, duplicates=1)


def test_base_sec_is_broken_if_what_arrives_last_wins():
    assert_violated(ARRIVAL(), base_store.strong_eventual_consistency, length=4)


def sets():
    writes = [Write(1, "R1", 1), Write(1, "R2", 1), Write(2, "R1", 2)]
    return [
        frozenset(some) for count in range(len(writes) + 1) for some in itertools.combinations(writes, count)
    ]


def test_base_crdt_laws():
    one_at_most = [shown for shown in sets() if len(shown) <= 1]
    assert not broken_laws(union, sets())
    assert not broken_laws(latest, one_at_most)
    assert broken_laws(last_to_arrive, one_at_most) == {"commutative"}


def test_base_no_quiescence():
    assert_violated(ENDLESS(), base_store.no_quiescence, length=10)
    assert_holds(ENDLESS(), "copies agree", crashes=0)


@pytest.mark.slow
def test_base_lww_lost_update():
    assert_violated(SKEWED(), base_store.no_lost_update, length=3)
    assert_holds(BaseStore(), base_store.no_lost_update, crashes=0)
    assert_holds(BaseStore(replicas=2, writes=2), base_store.no_lost_update, crashes=0)
    assert_holds(CRDT(), base_store.no_lost_update, crashes=0)


def test_last_writer_wins_loses_one_of_two_concurrent_writes():
    assert_holds(BaseStore(replicas=2), base_store.a_concurrent_write_is_lost, crashes=0)
    assert_violated(CRDT(replicas=2), base_store.a_concurrent_write_is_lost, crashes=0)


def test_base_read_your_writes():
    assert_holds(SessionStore(readers=0), base_store.reads_own_writes, crashes=0)
    assert_holds(SESSIONS["sticky"](readers=0), base_store.reads_own_writes, crashes=0)
    assert_violated(SESSIONS["roaming"](readers=0), base_store.reads_own_writes, length=6)
    assert_holds(SESSIONS["roaming"](readers=0, replicas=1), base_store.reads_own_writes, crashes=0)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("kind", [SessionStore, SESSIONS["sticky"]])
@pytest.mark.parametrize(
    "faults",
    [{"losses": 2}, {"duplicates": 1}, {"crashes": 1, "restarts": 1}, {"partitions": 1}],
    ids=lambda faults: " ".join(faults),
)
def test_session_guarantees_hold_under_any_fault_but_a_lost_request_is_never_answered(kind, faults):
    verdicts = check(kind(readers=0), **faults).verdicts
    failed = {one.property.name: one.outcome for one in verdicts if one.outcome is not Outcome.HOLDS}
    loses_requests = "duplicates" not in faults
    assert failed == ({"every read is answered": Outcome.VIOLATED} if loses_requests else {})


@pytest.mark.slow
def test_a_write_with_an_unknown_outcome_is_ordered_before_the_next():
    assert_holds(SessionStore(readers=0, writes=2, reads=1), crashes=at_most(1, "client"), restarts=1)


@pytest.mark.slow
def test_a_session_blocks_if_the_replica_that_it_asks_has_crashed():
    assert_violated(SessionStore(readers=0), base_store.every_read_is_answered, crashes=1, length=2)
    assert_violated(SESSIONS["sticky"](readers=0), base_store.every_read_is_answered, crashes=1, length=2)

    @possible
    def read_waits(world):
        """A read waits for an update that is on its way."""
        return any(
            world[envelope.to].version < envelope.message.at_least
            for envelope in world.in_flight(base_store.Get)
        )

    assert_holds(SessionStore(readers=0), read_waits, crashes=0)
    assert_violated(SESSIONS["sticky"](readers=0), read_waits, crashes=0)
