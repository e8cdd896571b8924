"""The promises of the commit and replication models reject wrong edits of a copy, and accept right ones."""

import pytest
from testkit.library_copies import Case, edited

from everyway import ModelError, Outcome

RESTART = {"crashes": 1, "restarts": 1}
SMALL_CAP = {"replicas": 2, "reads": 1}
SMALL_ABD = {"servers": 1, "reads": 1}
SMALL_CHAIN = {"servers": 1, "reads": 1}
ONE_SESSION = {"readers": 0, "reads": 1}


def added_choice(before, condition, step):
    """Return the edit that adds a handler in front of the line that begins with some text."""
    return (
        before,
        f"@choice\n    def added(self):\n        if {condition}:\n            return {step}\n\n    {before}",
    )


def sending_first(step):
    return step, f"{step}.sending_first()"


def failures(name, case, *edits, promises=None, max_states=20_000):
    """Return the outcomes of the promises that do not hold after some replacements in a model's source."""
    with edited(name, dict(edits)) as copy:
        outcomes, _ = case.search(copy, promises, max_states=max_states)
    return {promise: outcome for promise, outcome in outcomes.items() if outcome is not Outcome.HOLDS}


EARLY_ACKNOWLEDGEMENT = (
    "self.become(taken=deliver.order)",
    "self.become(taken=deliver.order).send(self.broker, Acknowledge(deliver.order))",
)
INBOX = (
    (
        "self.become(taken=deliver.order)",
        "self.become(inbox=self.inbox | {deliver.order}).send(self.broker, Acknowledge(deliver.order))",
    ),
    added_choice("def knows", "self.inbox and not self.taken", "self.become(taken=min(self.inbox))"),
    (
        "is_done=False).send(self.broker, Acknowledge(self.taken))",
        "is_done=False, inbox=self.inbox - {self.taken})",
    ),
)
BROKER_BUFFER = (
    ("is_out: bool =", "current: int = durable(0)\n    is_out: bool ="),
    ("self.queue and not self.is_out", "self.queue and not self.current"),
    ("become(is_out=True)", "become(current=self.queue[0], queue=self.queue[1:])"),
    ("self.is_out and self.queue[0] ==", "self.current =="),
    ("queue=self.queue[1:], is_out=False", "current=0"),
)
REDELIVERY = "if self.is_out:\n            return self.send(self.consumer, Deliver(self.queue[0]))"
BUFFER_REDELIVERY = (
    REDELIVERY,
    "if self.current:\n            return self.send(self.consumer, Deliver(self.current))",
)

WRONG_EDITS = {
    "cap: a local read": (
        ["linearizable"],
        Case(reads=1),
        added_choice(
            "def begun", "not self.is_primary and self.may_ask", "self.begun(Phase.READING).answered()"
        ),
    ),
    "cap: a request is dropped": (
        ["available"],
        Case(variant="cp", **SMALL_CAP),
        ("become(phase=Phase.REFUSED", "become(phase=Phase.IDLE"),
    ),
    "abd: a local read": (
        ["linearizable"],
        Case(**SMALL_ABD),
        added_choice("@choice\n    def read", "self.can_begin", "self.become(begun=1, has_read='0')"),
    ),
    "abd: a write returns without an acknowledgement": (
        ["linearizable"],
        Case(**SMALL_ABD),
        added_choice("@choice\n    def write", "self.phase is Phase.STORING", "self.finish(self.newest)"),
    ),
    "pn-counter: a decrement that adds": (
        ["nothing is made up"],
        Case(updates=1),
        ("- sum(self.down", "+ sum(self.down"),
    ),
    "chain-replication: a local read": (
        ["linearizable"],
        Case(**SMALL_CHAIN),
        added_choice("@on(Value)", "not self.asked", "self.become(asked=1, phase=Phase.DONE)"),
    ),
    "chain-replication: a request is dropped": (
        ["available"],
        Case(**SMALL_CHAIN),
        added_choice("@on(Value)", "self.phase is Phase.WAITING", "self.become(phase=Phase.IDLE)"),
    ),
    "session-store: a read without a version": (
        ["read your writes"],
        Case(**ONE_SESSION),
        added_choice(
            "def at_least",
            "self.reads_left and not self.question",
            "self.become(question=9, reads_left=0).send('R2', Get(9, 0))",
        ),
    ),
    "session-store: an early read is ignored": (
        ["every read is answered"],
        Case(**ONE_SESSION),
        ("return LATER", "return None"),
    ),
    "session-store: a request is dropped": (
        ["every read is answered"],
        Case(**ONE_SESSION),
        added_choice("def at_least", "self.question", "self.become(question=0)"),
    ),
    "base-store: a comparison repairs nothing": (
        ["eventual"],
        Case(replicas=2, losses=1),
        ("sorted(message.seen - self.seen)", "[]"),
    ),
    "replicated-account: bookings are ignored": (
        ["converges", "a booking is heard of"],
        Case(),
        ("self.become(balance=self.balance + message.amount)", "self.stay()"),
    ),
    "cluster: a call is dropped": (
        ["every call is answered"],
        Case(functions=1, losses=1),
        ("self.look_elsewhere(self.asked)", "self.become(left=frozenset(), asked=None)"),
    ),
    "load-shedding: a job is forgotten": (
        ["core available"],
        Case(crashes=1),
        ("self.waiting | back", "self.waiting"),
    ),
    "load-shedding: no job counts as core": (
        ["core available"],
        Case(crashes=1),
        ('return job.startswith("core")', "return False"),
    ),
    "3pc: a restarted participant never asks": (
        ["non-blocking"],
        Case(participants=1, **RESTART),
        (".send(self.others | {self.coordinator}, Inquire())", ""),
    ),
    "3pc: a restarted coordinator never asks": (
        ["coordinator learns"],
        Case(participants=1, **RESTART),
        (".send(self.participants, Inquire())", ""),
    ),
    "2pc: the coordinator reverses its decision": (
        ["no decision is reversed", "agreement"],
        Case("no decision is reversed", participants=1),
        added_choice("@on(No)", "self.phase is Phase.COMMITTED", "self.become(phase=Phase.ABORTED)"),
    ),
    "acid: the new value is sent early": (
        ["no dirty read"],
        Case(servers=1),
        ("locked.send(reader, Value(self.is_new))", "locked.send(reader, Value(True))"),
    ),
    "acid: a lock stays": (
        ["locks can be released", "locks are released"],
        Case("locks are released", servers=1),
        ("self.readers - {reader}", "self.readers"),
    ),
    "outbox: an inbox in memory": (
        ["no loss"],
        Case(orders=1),
        ("taken: int =", "inbox: frozenset = volatile(frozenset())\n    taken: int ="),
        *INBOX,
    ),
    "outbox: a buffer that is never sent again": (["no loss"], Case(orders=1), *BROKER_BUFFER),
    "outbox: only a record of the order is on disk": (
        ["no loss"],
        Case(orders=1),
        ("taken: int =", "last: int = durable(0)\n    taken: int ="),
        EARLY_ACKNOWLEDGEMENT,
        ("(taken=deliver.order)", "(taken=deliver.order, last=deliver.order)"),
    ),
    "saga: it never gives up": (
        ["ends"],
        Case(steps=2),
        ("self.become(phase=Phase.GIVEN_UP)", "self.stay()"),
    ),
    "tcc: a repeated confirm is ignored": (
        ["can end"],
        Case(services=1),
        ("self.state in (State.RESERVED, State.CONFIRMED)", "self.state is State.RESERVED"),
    ),
    "tcc: one reservation is enough": (
        ["all or none", "can end"],
        Case(timeouts="late"),
        ("if self.calls:", "if False:"),
    ),
    "job-table: a job is only marked": (["all is done"], Case(), ("now.done[job] += 1", "pass")),
    "termination: messages are not counted": (
        ["detected only if ended"],
        Case(processes=2),
        ("state.token_sum + state.sent[0] == 0", "not state.pending[1] and not state.active[1]"),
    ),
}
"""For the name of a model and of an edit: the violated promises, the check, and the replacements."""

RIGHT_EDITS = {
    "abd: a client gives up": (
        Case(servers=1),
        added_choice("@on(Stored)", "self.phase is not Phase.IDLE", "self.end()"),
    ),
    "pn-counter: another label": (Case(updates=1), ('yield "increment"', 'yield "inc"')),
    "or-set: other labels": (
        Case(updates=1),
        ('yield f"add', 'yield f"insert'),
        ('yield f"remove', 'yield f"drop'),
    ),
    "lww-map: other labels": (
        Case(updates=1),
        ('yield f"put', 'yield f"set'),
        ('yield f"delete', 'yield f"drop'),
    ),
    "lww-map: equal values": (Case(updates=1), ('replica, f"{replica}.{number}"', 'replica, "v"')),
    "cap: a retry inside read": (
        Case(**SMALL_CAP),
        (
            '"""The client reads."""',
            "if self.phase is Phase.READING:\n            return self.send(self.awaited, Query(self.asked))",
        ),
    ),
    "cap: the write leaves first": (
        Case(crashes="1:N1", reads=1),
        sending_first("step.send(self.others, Store(begun.asked, 1))"),
    ),
    "chain-replication: the write leaves first": (
        Case(crashes="1:writer", **SMALL_CHAIN),
        sending_first("Phase.WAITING).send(self.addressee(self.chain), self.request)"),
    ),
    "session-store: a read from the session's cache": (
        Case(**ONE_SESSION),
        added_choice("def at_least", "self.reads_left and not self.question", "self.become(reads_left=0)"),
    ),
    "replicated-account: larger deposits": (Case(), ("book(+1)", "book(+2)")),
    "replicated-account: bookings are buffered and acknowledged": (
        Case(),
        ("waits: bool =", "buffer: int = durable(0)\n    waits: bool ="),
        ("become(balance=self.balance + message.amount)", "become(buffer=self.buffer + message.amount)"),
        added_choice(
            "def book",
            "self.buffer",
            "self.become(balance=self.balance + self.buffer, buffer=0).send(self.others, Granted())",
        ),
        ("@on(Booked)", "@on(Granted)\n    def ignore(self):\n        return self.stay()\n\n    @on(Booked)"),
    ),
    "cap: the write is queued": (
        Case(**SMALL_CAP),
        ('IDLE = "idle"', 'IDLE = "idle"\n    QUEUED = "queued"'),
        ("if self.is_primary and self.may_ask:", "if self.phase is Phase.QUEUED:"),
        added_choice("def begun", "self.is_primary and self.may_ask", "self.become(phase=Phase.QUEUED)"),
    ),
    "chain-replication: the write is queued": (
        Case(**SMALL_CHAIN),
        ('IDLE = "idle"', 'IDLE = "idle"\n    QUEUED = "queued"'),
        ("Phase.WAITING).send(self.addressee(self.chain), self.request)", "Phase.QUEUED)"),
        added_choice(
            "@on(Written)",
            "self.phase is Phase.QUEUED",
            "self.become(phase=Phase.WAITING).send(self.chain[0], self.request)",
        ),
    ),
    "session-store: the client rejects an old version once": (
        Case(**ONE_SESSION),
        ("met: int =", "is_strict: bool = durable(False)\n    met: int ="),
        ("return self.met", "return self.met if self.is_strict else 0"),
        (
            "return self.become(question=0, met=max(self.met, message.version))",
            "if message.version < self.met:\n"
            "                return self.become(question=0, reads_left=self.reads_left + 1, is_strict=True)\n"
            "            return self.become(question=0, met=message.version)",
        ),
    ),
    "outbox: the broker has a buffer": (Case(orders=1, **RESTART), *BROKER_BUFFER, BUFFER_REDELIVERY),
    "outbox: the broker sends its buffer after a restart": (
        Case(orders=1),
        *BROKER_BUFFER,
        BUFFER_REDELIVERY,
        ("from attrs", "from everyway import restart\nfrom attrs"),
        ('@timeout(awaiting="consumer")', "@restart"),
    ),
    "outbox: the producer has a buffer": (
        Case(orders=1, **RESTART),
        ("rows: frozenset", "staged: int = durable(0)\n    rows: frozenset"),
        ("outbox=self.outbox | {order})", "staged=order)"),
        added_choice(
            "def publish(", "self.staged", "self.become(outbox=self.outbox | {self.staged}, staged=0)"
        ),
    ),
    "outbox: the taken order is on disk": (
        Case(orders=1, **RESTART),
        ("taken: int = volatile", "taken: int = durable"),
        EARLY_ACKNOWLEDGEMENT,
    ),
    "outbox: an inbox on disk": (
        Case(orders=1, **RESTART),
        ("taken: int =", "inbox: frozenset = durable(frozenset())\n    taken: int ="),
        *INBOX,
    ),
}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("label", WRONG_EDITS)
def test_a_wrong_edit_violates_the_promises_that_it_concerns(label):
    violated, case, *edits = WRONG_EDITS[label]
    assert failures(label.partition(":")[0], case, *edits) == dict.fromkeys(violated, Outcome.VIOLATED)


def test_a_crdt_update_with_an_unknown_label_and_no_effect_is_refused():
    with pytest.raises(ModelError, match="the update 'set k' changed nothing"):
        failures("lww-map", Case(variant="skewed-clocks", updates=1), ('yield f"put', 'yield f"set'))


@pytest.mark.campaign
@pytest.mark.slow
def test_a_restarted_participant_of_3pc_must_keep_out_of_the_termination_protocol():
    case = Case(participants=3, crashes=3, restarts=1)
    edit = "self.duty is not Duty.KEEP_OUT and ", ""
    found = failures("3pc", case, edit, promises=["agreement"], max_states=1_000_000)
    assert found == {"agreement": Outcome.VIOLATED}


@pytest.mark.sampled(2)
@pytest.mark.parametrize("label", RIGHT_EDITS)
def test_a_right_edit_keeps_all_promises(label):
    assert failures(label.partition(":")[0], *RIGHT_EDITS[label]) == {}
