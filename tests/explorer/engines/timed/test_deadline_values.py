"""A deadline can be stored, sent and shared, and passes everywhere on time. Each border is worked out by hand."""

import pickle
from dataclasses import dataclass
from functools import reduce

import pytest
from attrs import fields_dict, frozen
from testkit.handover import Handover
from testkit.one_search import one_search

from everyway import (
    PASSED,
    Deadline,
    Map,
    Message,
    ModelError,
    Node,
    Protocol,
    Timing,
    UsageError,
    always_eventually,
    check,
    choice,
    deadline,
    durable,
    eventually,
    leads_to,
    never,
    on,
    timeout,
)
from everyway.api.schedules import spell
from everyway.language.message import Call, Envelope
from everyway.language.network import Link, Network
from everyway.language.node import with_time_state
from everyway.language.semantics.deadline_slots import Expiry, deadlines_in


def outcome(model, promise, **options):
    return one_search(model, [promise], **{"crashes": 0} | options).verdicts[0].outcome.value


@frozen
class Design(Protocol):
    members: tuple

    def nodes(self):
        return dict(self.members)

    def variables(self):
        return {"row": PASSED, "is_late": False}


@frozen
class Cache(Node):
    ttl = deadline("10s")
    entries: Map = durable(Map())
    is_dropped: bool = durable(False)

    @choice
    def fill(self):
        if not self.entries:
            return self.become(entries=self.entries.put("key", ("value", self.ttl())))

    @property
    def is_fresh(self):
        return any(not until.has_passed for _, until in self.entries.values())

    @timeout(after="0s")
    def drop(self):
        if self.entries and not self.is_fresh and not self.is_dropped:
            return self.become(is_dropped=True)


@pytest.mark.parametrize(("within", "expected"), [("10s", "violated"), ("10.1s", "holds")])
def test_a_durable_deadline_passes_while_its_node_is_down_and_no_restart_renews_it(within, expected):
    is_stale = always_eventually(lambda world: not world["C"].is_fresh, within=within, name="stale")
    assert outcome(Design((("C", Cache()),)), is_stale, crashes=2, restarts=1) == expected


@pytest.mark.parametrize(("within", "expected"), [("10s", "violated"), ("10.1s", "holds")])
def test_a_timeout_of_no_time_fires_at_the_deadline(within, expected):
    dropped = leads_to(
        lambda world: bool(world["C"].entries),
        lambda world: world["C"].is_dropped,
        within=within,
        name="dropped",
    )
    assert outcome(Design((("C", Cache()),)), dropped) == expected


def test_a_deadline_passes_in_every_fair_run():
    assert (
        outcome(Design((("C", Cache()),)), eventually(lambda world: world["C"].is_dropped, name="dropped"))
        == "holds"
    )


class Token(Message):
    exp: Deadline


@frozen
class Issuer(Node):
    exp = deadline("5s")

    @timeout(after="2s")
    def issue(self):
        return self.send("G", Token(self.exp()))


@frozen
class Gateway(Node):
    seen: frozenset = durable(frozenset())

    @on(Token)
    def verify(self, token):
        return self.become(seen=self.seen | {"expired" if token.exp.has_passed else "valid"})


@pytest.mark.parametrize(
    ("delay", "verdict", "expected"),
    [
        ("0..4.9s", "expired", "holds"),
        ("0..5s", "expired", "violated"),
        ("5..7s", "valid", "violated"),
        ("5.1..7s", "valid", "holds"),
    ],
)
@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_a_deadline_passes_in_flight_and_a_later_one_does_not_revive_it(delay, verdict, expected, network):
    seen = never(lambda world: verdict in world["G"].seen, name="seen")
    assert (
        outcome(Design((("I", Issuer()), ("G", Gateway()))), seen, timing=Timing(delay), network=network)
        == expected
    )


@frozen
class Holder(Node):
    lease = deadline("10s")

    @timeout(after="4s")
    def renew(self, now):
        now.row = self.lease()


@frozen
class Reaper(Node):
    can_crash = False
    has_seen: bool = durable(False)

    @choice
    def look(self, now):
        if self.has_seen and now.row.has_passed:
            now.is_late = True
        return self.become(has_seen=self.has_seen or not now.row.has_passed)


@pytest.mark.parametrize(("downtime", "expected"), [("1.9s", "holds"), ("2s", "violated")])
def test_a_deadline_in_a_shared_row_runs_on_while_its_maker_is_down(downtime, expected):
    """The holder crashes just before a renewal, and renews 4 s after its restart: 4 + downtime + 4 < 10."""
    late = never(lambda world: world.is_late, name="late")
    timing = Timing(lasting={"crashes": downtime})
    assert outcome(Design((("H", Holder()), ("R", Reaper()))), late, crashes=1, timing=timing) == expected


@frozen
class Scheduler(Node):
    """Tells A to stop at a time, and B to start after a gap. Each clock is up to 1 s off."""

    gap: int
    stop = deadline("9..11s")
    start = deadline(lambda node: f"{9 + node.gap}..{11 + node.gap}s")
    is_done: bool = durable(False)

    @choice
    def tell(self):
        if not self.is_done:
            start = self.start("B") if self.gap else self.stop("B")
            return self.become(is_done=True).send("A", Token(self.stop("A"))).send("B", Token(start))


@frozen
class Reader(Node):
    at: Deadline | None = durable(None)

    @on(Token)
    def note(self, token):
        return self.become(at=token.exp)


@pytest.mark.parametrize(("gap", "expected"), [(0, "violated"), (2, "violated"), (3, "holds")])
def test_each_reader_with_a_deadline_of_its_own_has_its_own_skew(gap, expected):
    @never
    def overlap(world):
        stop, start = world["A"].at, world["B"].at
        return bool(stop and start and start.has_passed and not stop.has_passed)

    assert outcome(Design((("S", Scheduler(gap)), ("A", Reader()), ("B", Reader()))), overlap) == expected


NEVER_ODD = never(lambda world: len(world["G"].seen) > 2, name="odd")


@frozen
class Misuser(Node):
    use: object
    lease = deadline("10s")
    kept: object = durable(PASSED)

    @choice
    def act(self):
        return self.use(self)


@pytest.mark.parametrize(
    ("use", "words"),
    [
        (lambda node: node.become(kept=max(node.kept, node.lease())), "only has_passed"),
        (lambda node: node.become(kept=node.lease() - "1s"), "shorter deadline"),
        (lambda node: node.become(kept=node.lease()) if node.kept == PASSED else None, "only has_passed"),
        (lambda node: node.become(kept=Map({node.lease(): 1})), "keys of a Map"),
        (lambda node: node.become(kept=frozenset({node.lease(), PASSED})), "items of a set"),
        (lambda node: node.become(kept=node.lease()) if PASSED in (node.kept,) else None, "only has_passed"),
        (lambda node: node.become(kept=node.lease()) if node.kept in {PASSED} else None, "only has_passed"),
        (lambda node: node.become(kept=node.lease()) if node.kept is PASSED else None, "only has_passed"),
        (lambda node: node.become(kept=(PASSED, 1).count(node.lease())), "only has_passed"),
        (lambda node: node.become(kept=Token(node.lease()) != Token(PASSED)), "only has_passed"),
        (lambda node: node.become(kept=PASSED in Map({1: node.lease()}).values()), "only has_passed"),
        (lambda node: node.become(kept=node.lease), r"self\.lease\(\) in its handlers"),
        (lambda node: node.become(kept=node.lease.has_passed), r"self\.lease\(\) in its handlers"),
        (lambda node: node.become(kept=deadline("5s")), "in the body of a node class"),
        (lambda node: node.become(kept=Issuer.exp()), r"self\.exp\(\) in its handlers"),
        (lambda node: node.become(kept=Deadline("5s")), "makes no deadline"),
        (lambda node: node.become(kept=node.lease("5s")), "takes no duration or key"),
    ],
)
def test_a_use_that_the_search_cannot_follow_is_refused(use, words):
    with pytest.raises(ModelError, match=words):
        outcome(Design((("M", Misuser(use)), ("G", Gateway()))), NEVER_ODD)


@dataclass(frozen=True)
class Record:
    until: Deadline


@pytest.mark.parametrize(
    ("wrap", "unwrap"),
    [
        (Record, lambda record: record.until),
        (lambda until: frozendict(key=until), lambda row: row["key"]),
        (lambda until: frozenset({(1, until)}), lambda rows: dict(rows)[1]),
    ],
)
def test_a_deadline_passes_within_any_immutable_container(wrap, unwrap):
    node = Misuser(lambda node: None if node.kept else node.become(kept=wrap(node.lease())), kept=None)
    passed = never(lambda world: bool(world["M"].kept) and unwrap(world["M"].kept).has_passed, name="passed")
    assert one_search(Design((("M", node),)), [passed], crashes=0).verdicts[0].times[-1] == 10


def test_too_many_running_deadlines_leave_the_promise_undecided():
    flood = Misuser(lambda node: node.send("G", Token(node.lease())))
    report = check(Design((("M", flood), ("G", Gateway()))), [NEVER_ODD], crashes=0)
    assert (report.outcome.value, report.stopped_by) == ("unknown", "max_deadlines")
    assert "more than 8 deadlines lease of M run at once" in report.verdicts[0].why


@pytest.mark.parametrize(
    ("duration", "drift", "is_shared", "expected"),
    [
        ("10s", 0, True, "holds"),
        ("9..11s", 0, True, "unknown"),
        ("10s", "1%", True, "unknown"),
        ("10s", "1%", False, "violated"),
    ],
)
def test_a_pass_without_skew_between_readers_is_undecided(duration, drift, is_shared, expected):
    (verdict,) = check(Handover(duration, is_shared), crashes=0, timing=Timing("0s", drift=drift)).verdicts
    assert verdict.outcome.value == expected
    assert ('self.switch("A") and self.switch("B")' in verdict.why) == (expected == "unknown")


@frozen
class Granter(Node):
    receivers: tuple
    exp = deadline("4..6s")

    @timeout(after="7s")
    def grant(self):
        return [self.send(to, Token(self.exp())) for to in self.receivers]


@frozen
class Relay(Node):
    reads: bool
    token: Token | None = durable(None)

    @on(Token)
    def forward(self, token):
        if not (self.reads and token.exp.has_passed):
            return self.become(token=token).send("G", token)


@pytest.mark.parametrize(
    ("receivers", "relay", "expected"),
    [
        (("R",), Relay(reads=False), "holds"),
        (("R",), Relay(reads=True), "unknown"),
        (("R", "G"), Gateway(), "holds"),
    ],
)
def test_only_nodes_that_read_the_same_deadline_need_skew(receivers, relay, expected):
    model = Design((("I", Granter(receivers)), ("R", relay), ("G", Gateway())))
    expired = never(lambda world: "expired" in world["G"].seen, name="expired")
    assert check(model, [expired], crashes=0).verdicts[0].outcome.value == expected


def test_a_run_shows_when_each_deadline_was_made_and_when_it_passes():
    expired = never(lambda world: "expired" in world["G"].seen, name="expired")
    report = one_search(
        Design((("I", Issuer()), ("G", Gateway()))), [expired], crashes=0, timing=Timing("5s")
    )
    trace = report.trace(report.verdicts[0])
    assert [message.short_label for message in trace.messages] == [
        "token exp=7 s (exp from 2 s)",
        "token exp=9 s (exp from 4 s)",
        "token exp=11 s (exp from 6 s)",
    ]
    assert trace.messages[0].label == "token exp=7 s (exp from 2 s)"
    assert trace.steps[-2].description == "I's deadline exp, read by G, passes (set at 2 s)"
    assert spell(trace.steps[-2].action) == "the deadline exp of I for G passes"


def test_a_node_has_the_fields_for_deadlines_only_while_it_needs_them():
    running = frozenset({Deadline("exp", "I", slot=1)})
    extended = with_time_state(Issuer(id="I"), running, None)
    assert list(fields_dict(Issuer)) == ["id"]
    copy = pickle.loads(pickle.dumps(extended))
    assert (type(copy), hash(copy)) == (type(extended), hash(extended))
    assert with_time_state(extended, frozenset(), None) == Issuer(id="I")


def test_abandoned_requests_keep_their_number_when_a_deadline_makes_them_equal():
    def link_with(*stamps):
        requests = (Envelope("A", "B", Token(stamp), Call.REQUEST) for stamp in stamps)
        return reduce(Link.put, requests, Network.BAG.empty_link)

    running = Deadline("exp", "A", slot=1)
    after = Expiry(running).applied(link_with(PASSED, running, running, running))
    assert (after.count, deadlines_in(after.content())) == (4, frozenset())


def test_a_search_without_clocks_refuses_deadlines():
    with pytest.raises(UsageError, match="need timers with durations"):
        outcome(
            Design((("C", Cache()),)),
            never(lambda world: world["C"].is_dropped, name="dropped"),
            timeouts="late",
        )
