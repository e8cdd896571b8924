"""Compares "no stale write" with an oracle on a family of storages, however they queue writes and reply.

The oracle is the same storage with its data in a known field, so that a stale write shows in a single step.
"""

import itertools
from functools import cache

import pytest
from attrs import evolve, frozen
from testkit.library_copies import Case

from everyway import Message, ModelError, Outcome, choice, durable, every_step, on
from everyway.models.lease_lock import Client, LeaseLock, Phase, Refused, Storage, Write, Written

pytestmark = pytest.mark.slow

STALE = "no stale write"
CASES = [Case(clients=2), Case(clients=2, duplicates=1), Case(clients=2, crashes="1:S", restarts=1)]
PIPELINES = [
    "check store reply",
    "check store | reply",
    "check | store reply",
    "| check store reply",
    "check | store | reply",
    "check reply | store",
    "store check reply",
    "store | check reply",
]
"""What a storage does with a write. Each bar is a queue between two steps."""


@frozen
class Put(Message):
    token: int


class Done(Message):
    pass


@frozen
class Design:
    pipeline: str
    on_stale: str
    is_fifo: bool = True
    counts_steps: bool = False
    reply: type | None = Written
    request: type = Write
    has_data: bool = True
    keeps_token: bool = True


def lock_of(design, *, sets_stored_write=False):
    """Return the model of a design. If it ``sets_stored_write``, it also declares that it queues writes."""
    stages = [stage.split() for stage in design.pipeline.split("|")]

    @frozen
    class Pipelined(Storage):
        row: object = durable(None)
        queue: tuple = durable(())
        steps: int = durable(0)

        if sets_stored_write:
            queues = ("queue",)

        @on(design.request)
        def write(self, write, client):
            return self.run_stage(self.queue, 0, client, write.token)

        @choice
        def proceed(self):
            for index, entry in enumerate(self.queue[:1] if design.is_fifo else self.queue):
                yield self.run_stage(self.queue[:index] + self.queue[index + 1 :], *entry)

        def run_stage(self, queue, stage, client, token):
            changes = {"queue": queue, "steps": self.steps + design.counts_steps}
            reply = None
            for operation in stages[stage]:
                if operation == "store" and sets_stored_write:
                    changes["stored_write"] = (client, token)
                if operation == "store":
                    changes["row"] = (client, token) if design.has_data else None
                elif operation == "reply":
                    reply = design.reply
                elif token >= self.seen:
                    changes["seen"] = token if design.keeps_token else 0
                elif design.on_stale != "accept":
                    reply = {"refuse": Refused, "skip": design.reply, "drop": None}[design.on_stale]
                    break
            else:
                if stage + 1 < len(stages):
                    changes["queue"] = (*queue, (stage + 1, client, token))
            step = self.become(**changes)
            return step.send(client, reply()) if reply else step

    class Writer(Client):
        @choice
        def write(self):
            if self.phase is Phase.HOLDING:
                phase = Phase.WRITING if design.reply else Phase.WROTE
                return self.become(phase=phase).send(self.storage, design.request(self.token))

        @on(Done)
        def finish(self):
            return self.release()

    class Lock(LeaseLock):
        storage_class = Pipelined
        client_class = Writer

    return Lock


@every_step
def token_of_row_never_falls(before, action, after):
    return before["S"].row is None or before["S"].row[1] <= after["S"].row[1]


@cache
def expected(design, case):
    (outcome,) = case.search(lock_of(evolve(design, has_data=True)), [token_of_row_never_falls])[0].values()
    return outcome


def verdict(design, case, *, sets_stored_write):
    try:
        return case.search(lock_of(design, sets_stored_write=sets_stored_write), [STALE])[0][STALE]
    except ModelError as error:
        if "cannot tell" not in str(error):
            raise
        return "refused"


def designs(**choices):
    return [Design(**dict(zip(choices, one, strict=True))) for one in itertools.product(*choices.values())]


WITH_DATA = designs(
    pipeline=PIPELINES,
    on_stale=["refuse", "skip", "drop", "accept"],
    is_fifo=[False, True],
    counts_steps=[False, True],
    reply=[Written, Done, None],
)
WITHOUT_FENCING = designs(
    pipeline=PIPELINES,
    on_stale=["accept"],
    counts_steps=[False, True],
    reply=[Written, Done, None],
    request=[Write, Put],
    has_data=[False, True],
    keeps_token=[False, True],
)


@pytest.mark.campaign_sample(250)
@pytest.mark.sampled(2)
@pytest.mark.parametrize(("design", "case"), list(itertools.product(WITH_DATA, CASES)))
def test_no_verdict_differs_from_the_oracle(design, case):
    assert verdict(design, case, sets_stored_write=True) == expected(design, case), design


@pytest.mark.sampled(2)
@pytest.mark.parametrize("design", WITHOUT_FENCING)
def test_no_storage_passes_without_fencing(design):
    assert verdict(design, CASES[0], sets_stored_write=False) in (Outcome.VIOLATED, "refused"), design
    assert verdict(design, CASES[0], sets_stored_write=True) is Outcome.VIOLATED, design
