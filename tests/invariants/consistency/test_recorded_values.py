"""The checker accepts values as real clients record them, and keeps to a time limit."""

import pytest

from everyway.invariants.consistency import (
    Call,
    History,
    Invoked,
    KeyValue,
    Linearizability,
    Operation,
    Queue,
    Register,
    Returned,
    linearizable,
    sequentially_consistent,
)

CHECKS = pytest.mark.parametrize("check", [linearizable, sequentially_consistent])


def in_sequence(*steps):
    return History(
        [Operation(Call("A", name, value), result, k, k) for k, (name, value, result) in enumerate(steps)]
    )


@CHECKS
@pytest.mark.parametrize("value", [1, [1, [2]], {"a": [1]}, {1, 2}])
@pytest.mark.parametrize(
    ("kind", "write", "read"),
    [(Register(), "write", "read"), (KeyValue(), "put", "get"), (Queue(), "enqueue", "dequeue")],
)
def test_an_update_may_echo_its_value_which_may_be_mutable(check, kind, write, read, value):
    assert check(in_sequence((write, value, value), (read, None, value)), kind)
    assert not check(in_sequence((write, value, value), (read, None, [7])), kind)
    assert not check(in_sequence((write, value, [7])), kind)


@CHECKS
def test_a_cas_that_echoes_its_argument_has_succeeded(check):
    history = in_sequence(("cas", [[0], [1]], [[0], [1]]))
    assert check(history, Register([0]))
    assert not check(history, Register([1]))


def test_the_observer_accepts_an_echo():
    observer = Linearizability(Register(0), lambda event: ()).after(Invoked(Call("A", "write", 1)))
    assert not observer.after(Returned("A", 1)).broken
    assert observer.after(Returned("A", 2)).broken


@CHECKS
def test_the_time_limit_raises_timeout_error(check):
    with pytest.raises(TimeoutError):
        check(in_sequence(("write", 1, None)), Register(), max_seconds=0)
