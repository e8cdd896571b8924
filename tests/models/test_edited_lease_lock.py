"""The promises of lease-lock reject wrong edits, accept right ones, and ask for a field where they cannot tell."""

import inspect

import pytest
from testkit.library_copies import Case, edited

from everyway import ModelError, Outcome, check
from everyway.counterexamples.conditions.promise_coverage import conditions_never_run
from everyway.explorer import Check
from everyway.models.lease_lock import LeaseLock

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


def declares(attribute, *names):
    """Return the edit that lists some fields of the storage in a class attribute."""
    return {"    def accepts(": f"    {attribute} = {names}\n\n    def accepts("}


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
NO_CONFIRMATION = {
    ").send(client, Written())": ")",
    "become(phase=Phase.WRITING)": "become(phase=Phase.WROTE)",
}
NO_TOKEN_IN_WRITE = NO_FENCING | {
    'its fencing token."""\n\n    token: int': '"""',
    "Write(self.token)": "Write()",
    "become(seen=max(self.seen, write.token))": "stay()",
}
TELLS_THE_SERVICE = {"client, Written())": "client, Written()).send('L', Release(0))"}
REPLIES_WITH_STATUS = {
    "class Written(Message):": "@frozen\nclass Written(Message):\n    ok: bool = True",
    REFUSE: "self.send(client, Written(ok=False))",
}
OTHER_REPLY = {REFUSE: "self.send(client, Acquire())"}
RELAYS_WRITES = {
    "self.storage, Write(": "self.service, Write(",
    "    @on(Release)\n": (
        "    @on(Write)\n"
        "    def relay(self, write):\n"
        "        return self.send('S', write)\n\n"
        "    @on(Written, Refused)\n"
        "    def ignore(self):\n"
        "        return None\n\n"
        "    @on(Release)\n"
    ),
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
    "has writes without a token": (STALE, NO_TOKEN_IN_WRITE, TWO_CLIENTS),
    "never takes the lock": (STALE, {"WAITING).send(self.service, Acquire())": "HOLDING)"}, TWO_CLIENTS),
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
    "regards every lease as expired": (
        RELEASES,
        expires_lazily("is_warned") | {"    @on(Acquire)": "    has_expired = True\n\n    @on(Acquire)"},
        TWO_CLIENTS,
    ),
    "never empties its queue": (
        "everybody writes",
        REMEMBERS_WRITES | {"seen: int =": STORED_WRITE["seen: int ="]} | declares("queues", "applied"),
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
    "counts refusals beside its data": field("refusals", 0, refused="self.refusals + 1")
    | STORED_WRITE
    | declares("bookkeeping", "refusals"),
    "tells the service": TELLS_THE_SERVICE | STORED_WRITE | declares("bookkeeping", "Release"),
    "replies with a status": REPLIES_WITH_STATUS | STORED_WRITE,
    "refuses with another message": OTHER_REPLY | {"@on(Refused)": "@on(Acquire)"},
    "sends no confirmation": NO_CONFIRMATION,
    "confirms later": CONFIRMS_LATER | STORED_WRITE | declares("queues", "owed"),
    "releases lazily": RELEASES_LAZILY,
    "expires lazily": expires_lazily("has_expired"),
}
UNCLEAR = {
    "changed 'row' for a write that arrived too late": field("row", None, "client", "client"),
    "may have skipped it": field("value", accepted="42") | NO_FENCING,
    "together or out of order": CONFIRMS_LATER,
    "does not show which write it applies": CONFIRMS_LATER | {":]).send(client, Written())": ":])"},
    "neither Written nor Refused": NO_FENCING | {"Written())": "Granted(write.token))"},
    "sent a message to another node": {"client, Written())": "['C1', 'C2'], Written())"},
    "neither in stored_write, nor queued": field("stored_write") | NO_FENCING,
    "two writes arrived out of order": NO_CONFIRMATION | NO_FENCING,
    "Storage.write changed 'row' without a new stored_write": field("row", None, "client", "client")
    | STORED_WRITE,
    "from L, which is not a client": RELAYS_WRITES | NO_FENCING,
    "nor answered with Refused": field("stored_write")
    | NO_FENCING
    | {
        "@on(Write)": "@on(Release)",
        **RELAYS_WRITES,
        "self.send('S', write)": "self.send('S', Release(write.token))",
        "client, Written())": "['C1', 'C2'], Written())",
    },
    "took Acquire for a success": OTHER_REPLY | {"@on(Written)": "@on(Written, Acquire)"},
    "changed 'is_deleted'": field("is_deleted", False, refused="True"),
    "set stored_write to None": field("stored_write", None, THE_WRITE, "None"),
    "several storages": STORED_WRITE | {'"S": self.storage_class()': '"S": Storage(), "B": Storage()'},
    "sent Release to L": TELLS_THE_SERVICE | STORED_WRITE,
    "Storage.write accepted a write that arrived too late": REPLIES_WITH_STATUS,
    "without Granted": NO_FENCING | {"client, Granted(": "client, Release(", "@on(Granted)": "@on(Release)"},
    "no node is a Storage": NO_FENCING
    | {
        "class Storage(Node):": "class Database(Node):",
        "# Properties.": "class Storage(Database):\n    pass",
        "]] = Storage": "]] = Database",
    },
    "arrived too late": field("row", None, "client", "client")
    | {FENCING: "if write.token == self.seen + 1:"},
    "set stored_write to 'C.', not to": field("stored_write", accepted="client"),
    "Boolean field or @property has_expired": expires_lazily("is_warned"),
}
"""Edits by a part of their error."""


def outcome_or_refusal(case, lock):
    try:
        return case.search(lock, [STALE])[0][STALE]
    except ModelError as error:
        if "cannot tell" not in str(error):
            raise
        return "refused"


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
def test_a_refused_write_is_not_reported_as_applied():
    _, edits, _ = WRONG["applies what it refuses"]
    with edited("lease-lock", edits) as copy:
        report = check(copy(clients=2), [STALE], crashes=0)
        assert "write was refused, but changed the storage" in str(report)


@pytest.mark.slow
@pytest.mark.parametrize("step", ["None", "self.stay()"])
def test_a_storage_that_confirms_writes_may_drop_stale_ones(step):
    with edited("lease-lock", {f'{REFUSE}.named("refuse")': step}) as copy:
        assert {outcome_or_refusal(case, copy) for case in (Case(), DUPLICATE, RESTART)} == {Outcome.HOLDS}


@pytest.mark.slow
def test_a_write_without_a_token_may_belong_to_either_grant_of_its_client():
    with (
        edited("lease-lock", NO_TOKEN_IN_WRITE) as copy,
        pytest.raises(ModelError, match="Keep the field token"),
    ):
        Case(clients=1, crashes="1:C1", restarts=1).search(copy, [STALE])


@pytest.mark.slow
@pytest.mark.parametrize(("fencing", "outcome"), [(FENCING, Outcome.HOLDS), ("if True:", Outcome.VIOLATED)])
def test_renaming_the_fields_everywhere_changes_no_verdict(fencing, outcome):
    source = inspect.getsource(inspect.getmodule(LeaseLock))
    renamed = source.replace("token", "epoch").replace("seen", "fence").replace(FENCING, fencing)
    with edited("lease-lock", {source: renamed}) as copy:
        assert outcome_or_refusal(Case(clients=2, crashes=1, restarts=1), copy) is outcome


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
