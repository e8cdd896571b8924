"""The promises of lease-lock reject wrong edits, accept right ones, and ask for a field where they cannot tell."""

import itertools

import pytest
from attrs import frozen
from testkit.library_copies import Case, edited

from everyway import ModelError, Outcome, choice, durable, every_step, on
from everyway.counterexamples.conditions.promise_coverage import conditions_never_run
from everyway.explorer import Check
from everyway.models.lease_lock import LeaseLock, Refused, Storage, Write, Written

STALE = "no stale write"
RELEASES = "only the holder releases"
TWO_CLIENTS = Case(clients=2)
DUPLICATE = Case(clients=2, duplicates=1)
RESTART = Case(clients=2, crashes="1:S", restarts=1)

FENCING = "if self.accepts(write):"
NO_FENCING = {FENCING: "if True:"}
REFUSE = "self.send(client, Refused())"
CONFIRM_AGAIN = "if write.token in self.applied:\n            return self.send(client, Written())\n        "
THE_WRITE = "(client, write.token)"


def field(name, default=None, accepted=None, refused=None):
    """Return the edits that add a field to the storage, with its value after an accepted or refused write."""
    edits = {"    seen: int =": f"    {name}: object = durable({default})\n    seen: int ="}
    if accepted:
        edits["become(seen="] = f"become({name}={accepted}, seen="
    if refused:
        edits[REFUSE] = f"self.become({name}={refused}).send(client, Refused())"
    return edits


def expires_lazily(mark, is_reset=True):
    """Return the edits that make the timeout only set a field, which lets the next request take the lock."""
    edits = {
        "    token: int = durable(0)": f"    {mark}: bool = durable(False)\n    token: int = durable(0)",
        "is not None:\n            return LATER": f"is not None and not self.{mark}:\n            return LATER",
        "is not None:\n            return self.become(holder=None)": (
            f"is not None and not self.{mark}:\n            return self.become({mark}=True)"
        ),
    }
    if is_reset:
        edits["holder=client, "] = f"holder=client, {mark}=False, "
    return edits


REMEMBERS_WRITES = field("applied", (), accepted="(*self.applied, write.token)")
CONFIRMS_LATER = field("owed", (), accepted="(*self.owed, client)") | {
    ").send(client, Written())": ")",
    "    @on(Write)\n": (
        "    @choice\n"
        "    def confirm(self):\n"
        "        for index, client in enumerate(self.owed):\n"
        "            yield self.become(owed=self.owed[:index] + self.owed[index + 1 :]).send(client, Written())\n\n"
        "    @on(Write)\n"
    ),
}
CONFIRMS_AGAIN = REMEMBERS_WRITES | {FENCING: CONFIRM_AGAIN + FENCING}
STORED_WRITE = {
    "seen: int =": "stored_write: object = durable(None)\n    seen: int =",
    "seen=max": f"stored_write={THE_WRITE}, seen=max",
}
RELEASES_LAZILY = expires_lazily("has_expired") | {"become(holder=None)": "become(has_expired=True)"}
WRONG = {
    "has no fencing": (STALE, NO_FENCING, TWO_CLIENTS),
    "has data but no fencing": (STALE, field("row", accepted="client") | NO_FENCING, TWO_CLIENTS),
    "has an unused field but no fencing": (STALE, field("value") | NO_FENCING, TWO_CLIENTS),
    "keeps no token": (
        STALE,
        NO_FENCING
        | {"    seen: int = durable(0)\n": "", "become(seen=max(self.seen, write.token))": "stay()"},
        TWO_CLIENTS,
    ),
    "is off by one": (STALE, {FENCING: "if write.token >= self.seen - 1:"}, TWO_CLIENTS),
    "forgets the token": (STALE, {"seen: int = durable": "seen: int = volatile"}, RESTART),
    "sends no token": (STALE, {"Write(self.token)": "Write(0)"}, TWO_CLIENTS),
    "applies a repeated write": (
        STALE,
        REMEMBERS_WRITES | {FENCING: "if write.token in self.applied or self.accepts(write):"},
        DUPLICATE,
    ),
    "only deduplicates": (STALE, REMEMBERS_WRITES | {FENCING: f"{CONFIRM_AGAIN}if True:"}, TWO_CLIENTS),
    "applies what it refuses": (
        STALE,
        {REFUSE: "self.become(seen=write.token).send(client, Refused())"},
        TWO_CLIENTS,
    ),
    "stores what it refuses": (STALE, field("stored_write", None, THE_WRITE, THE_WRITE), TWO_CLIENTS),
    "ignores the token of a release": (
        RELEASES,
        {" and release.token == self.token": ""},
        Case(clients=1, crashes="1:C1", restarts=1),
    ),
    "lets anybody release lazily": (
        RELEASES,
        RELEASES_LAZILY | {"self.holder == client and release.token == self.token": "True"},
        TWO_CLIENTS,
    ),
    "stores a write without a lock": (
        STALE,
        STORED_WRITE
        | NO_FENCING
        | {"self.phase is Phase.HOLDING": "self.phase in (Phase.IDLE, Phase.HOLDING)"},
        TWO_CLIENTS,
    ),
    "ignores the token of a lazy release": (
        RELEASES,
        RELEASES_LAZILY | {" and release.token == self.token": ""},
        Case(clients=2, crashes="1:C1", restarts=1),
    ),
    "frees the lock if its holder asks again": (
        RELEASES,
        {"return LATER": "return self.become(holder=None) if self.holder == client else LATER"},
        DUPLICATE,
    ),
    "records no holder": (RELEASES, {"holder=client, ": ""}, TWO_CLIENTS),
    "grants a held lock": (
        RELEASES,
        {"return LATER": "return self.become(token=self.token + 1).send(client, Granted(self.token + 1))"},
        TWO_CLIENTS,
    ),
    "keeps the mark of an expired lease": (RELEASES, expires_lazily("has_expired", is_reset=False), Case()),
    "takes the lock after another timeout": (
        RELEASES,
        expires_lazily("is_warned") | {"    @on(Acquire)": "    has_expired = False\n\n    @on(Acquire)"},
        TWO_CLIENTS,
    ),
    "never expires": (
        "no client blocks others",
        {"self.become(holder=None).because": "self.stay().because"},
        Case(clients=2, crashes=1),
    ),
}
RIGHT = {
    "checks in the handler": {
        "return write.token >= self.seen": "return True",
        FENCING: "if write.token >= self.seen:",
    },
    "has data": field("value", accepted="client"),
    "counts refusals": field("refusals", 0, refused="self.refusals + 1"),
    "confirms a repeated write": CONFIRMS_AGAIN | STORED_WRITE,
    "confirms later": CONFIRMS_LATER | STORED_WRITE,
    "releases lazily": RELEASES_LAZILY,
    "expires lazily": expires_lazily("has_expired"),
}
UNCLEAR = {
    "changed 'row' for a write that arrived too late": field("row", None, "client", "client"),
    "may have skipped it": field("value", accepted="42") | NO_FENCING,
    "together or out of order": CONFIRMS_LATER,
    "in a step that names no write": CONFIRMS_LATER | {":]).send(client, Written())": ":])"},
    "neither Written nor Refused": NO_FENCING | {"Written())": "Granted(write.token))"},
    "received one write and confirmed another": {"client, Written())": "['C1', 'C2'], Written())"},
    "confirms_early = True": field("stored_write") | NO_FENCING,
    "something other than": field("stored_write", accepted="client"),
    "Boolean field or property has_expired": expires_lazily("is_warned"),
}
"""Edits by a part of their error."""


@pytest.mark.slow
@pytest.mark.parametrize(("promise", "edits", "case"), WRONG.values(), ids=WRONG)
def test_a_wrong_edit_breaks_a_promise_that_the_original_keeps(promise, edits, case):
    with edited("lease-lock", edits) as copy:
        assert case.search(copy, [promise], stop_when_decided=True)[0] == {promise: Outcome.VIOLATED}
    assert case.search(LeaseLock, [promise])[0] == {promise: Outcome.HOLDS}


@pytest.mark.slow
@pytest.mark.parametrize("edits", RIGHT.values(), ids=RIGHT)
def test_a_right_edit_keeps_all_promises(edits):
    with edited("lease-lock", edits) as copy:
        assert set(DUPLICATE.search(copy)[0].values()) == {Outcome.HOLDS}
        assert set(RESTART.search(copy, [STALE, RELEASES])[0].values()) == {Outcome.HOLDS}


@pytest.mark.slow
@pytest.mark.parametrize(("error", "edits"), UNCLEAR.items(), ids=UNCLEAR)
def test_an_edit_with_unclear_effects_is_neither_passed_nor_accused(error, edits):
    with edited("lease-lock", edits) as copy, pytest.raises(ModelError, match=error):
        TWO_CLIENTS.search(copy, [STALE, RELEASES])


@pytest.mark.slow
def test_a_repeated_confirmation_may_be_a_repeated_write():
    with edited("lease-lock", CONFIRMS_AGAIN) as copy:
        assert outcome_or_refusal(DUPLICATE, copy) == "refused"


@pytest.mark.slow
def test_confirmations_in_order_are_clear_unless_a_crash_hides_one():
    with edited("lease-lock", CONFIRMS_LATER | {"enumerate(self.owed)": "enumerate(self.owed[:1])"}) as copy:
        assert outcome_or_refusal(DUPLICATE, copy) is Outcome.HOLDS
        assert outcome_or_refusal(RESTART, copy) == "refused"


@pytest.mark.slow
def test_an_unedited_copy_is_not_told_that_part_of_a_promise_never_ran():
    with edited("lease-lock", {}) as copy:
        check = Check.of(copy, clients=2)
        assert conditions_never_run(check.system, check.properties, 0) == ()


# An oracle: a family of storages whose data is a known field, so that a stale write shows in a single step.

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


def lock_with_storage(pipeline, on_stale, is_fifo, counts_steps, is_declared):
    stages = [stage.split() for stage in pipeline.split("|")]

    @frozen
    class Pipelined(Storage):
        row: object = durable(None)
        queue: tuple = durable(())
        steps: int = durable(0)

        if is_declared:
            stored_write = property(lambda self: self.row)
            confirms_early = on_stale == "skip" or pipeline.endswith("store")

        @on(Write)
        def write(self, write, client):
            return self.run_stage(self.queue, 0, client, write.token)

        @choice
        def proceed(self):
            for index, entry in enumerate(self.queue[:1] if is_fifo else self.queue):
                yield self.run_stage(self.queue[:index] + self.queue[index + 1 :], *entry)

        def run_stage(self, queue, stage, client, token):
            changes = {"queue": queue, "steps": self.steps + counts_steps}
            confirmed = []
            for operation in stages[stage]:
                if operation == "store":
                    changes["row"] = (client, token)
                elif operation == "reply":
                    confirmed = [client]
                elif token >= self.seen:
                    changes["seen"] = token
                elif on_stale != "accept":
                    return self.become(**changes).send(client, Written() if on_stale == "skip" else Refused())
            if stage + 1 < len(stages):
                changes["queue"] = (*queue, (stage + 1, client, token))
            return self.become(**changes).send(confirmed, Written())

    class Lock(LeaseLock):
        storage_class = Pipelined

    return Lock


@every_step
def token_of_row_never_falls(before, action, after):
    return before["S"].row is None or before["S"].row[1] <= after["S"].row[1]


def outcome_or_refusal(case, lock):
    try:
        return case.search(lock, [STALE])[0][STALE]
    except ModelError as error:
        if "cannot tell" not in str(error):
            raise
        return "refused"


@pytest.mark.slow
@pytest.mark.sampled(8)
@pytest.mark.parametrize(
    ("pipeline", "on_stale", "is_fifo", "counts_steps", "case"),
    list(
        itertools.product(
            PIPELINES,
            ["refuse", "skip", "accept"],
            [False, True],
            [False, True],
            [TWO_CLIENTS, DUPLICATE, RESTART],
        )
    ),
    ids=str,
)
def test_no_verdict_differs_from_the_oracle(pipeline, on_stale, is_fifo, counts_steps, case):
    design = (pipeline, on_stale, is_fifo, counts_steps)
    undeclared = lock_with_storage(*design, is_declared=False)
    (expected,) = case.search(undeclared, [token_of_row_never_falls])[0].values()
    assert outcome_or_refusal(case, undeclared) in (expected, "refused")
    assert outcome_or_refusal(case, lock_with_storage(*design, is_declared=True)) == expected
