"""Compares "no stale write" with an oracle on a family of storages, however they reply and whatever they declare.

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


def lock_of(design, declaration=None):
    """Return the model of a design. ``declaration`` says when it sets ``stored_write``, if it has that field."""
    stages = [stage.split() for stage in design.pipeline.split("|")]

    @frozen
    class Pipelined(Storage):
        row: object = durable(None)
        queue: tuple = durable(())
        steps: int = durable(0)

        if declaration:
            stored_write: object = durable(None)
            queues = ("queue",)
            bookkeeping = ("steps",)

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
                if self.declares(operation, token):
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

        def declares(self, operation, token):
            if declaration == "at the check":
                return operation == "check" and token >= self.seen
            if declaration == "once":
                return operation == "store" and self.stored_write is None
            if declaration == "if newer":
                return operation == "store" and (self.stored_write is None or token > self.stored_write[1])
            return operation == "store" and declaration == "always"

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


def verdict(design, case, declaration=None):
    try:
        return case.search(lock_of(design, declaration), [STALE])[0][STALE]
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


@pytest.mark.sampled(8)
@pytest.mark.parametrize(("design", "case"), list(itertools.product(WITH_DATA, CASES)))
def test_no_verdict_differs_from_the_oracle(design, case):
    assert verdict(design, case) in (expected(design, case), "refused"), design
    assert verdict(design, case, "always") == expected(design, case), design


@pytest.mark.sampled(8)
@pytest.mark.parametrize("design", WITH_DATA)
def test_a_mistaken_declaration_hides_no_stale_write(design):
    for declaration in ("never", "once", "if newer", "at the check"):
        assert verdict(design, CASES[0], declaration) in (expected(design, CASES[0]), "refused"), design


@pytest.mark.sampled(8)
@pytest.mark.parametrize("design", WITHOUT_FENCING)
def test_no_storage_passes_without_fencing(design):
    for declaration in (None, "never", "once"):
        assert verdict(design, CASES[0], declaration) in (Outcome.VIOLATED, "refused"), design
    assert verdict(design, CASES[0], "always") is Outcome.VIOLATED, design
