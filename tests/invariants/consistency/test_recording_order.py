"""A recording without time keeps what the session guarantees need, whatever the clients are called."""

import random

from everyway import UsageError
from everyway.invariants.consistency import (
    Call,
    Invoked,
    Recording,
    Returned,
    monotonic_reads,
    monotonic_writes,
    read_your_writes,
    writes_follow_reads,
)
from everyway.language import Action, Event, Kind


def record(happenings, keeps_time=False, node="A"):
    return Recording(lambda event: happenings, keeps_time=keeps_time).observe(
        Event(Action(Kind.CHOICE, node))
    )


def random_happenings(generator):
    pending = {}
    for number in range(1, 11):
        client = generator.choice("ABC")
        if client in pending:
            yield Returned(client, generator.choice([0, 0, 1, 3]) if pending.pop(client) == "read" else None)
        else:
            name = pending[client] = generator.choice(["read", "read", "write"])
            yield Invoked(Call(client, name, number if name == "write" else None))


def verdict(guarantee, recording):
    try:
        return bool(guarantee(recording.history, initial=0))
    except UsageError:
        return "writes overlap"


def test_the_guarantees_are_judged_as_with_time():
    generator, seen = random.Random(0), set()
    for _ in range(300):
        happenings = list(random_happenings(generator))
        for guarantee in (read_your_writes, monotonic_reads, monotonic_writes, writes_follow_reads):
            expected = verdict(guarantee, record(happenings, keeps_time=True))
            assert verdict(guarantee, record(happenings)) == expected, happenings
            seen.add(expected)
    assert seen == {True, False, "writes overlap"}


def test_the_order_of_a_read_and_another_clients_write_is_dropped():
    read, write = (
        [Invoked(Call("A", "read")), Returned("A", 0)],
        [Invoked(Call("B", "write", 1)), Returned("B")],
    )
    assert record(read + write) == record(write + read)


def test_an_answer_that_reaches_no_client_is_no_return():
    assert record([Returned(None, 0)], node=None).happened == ()
