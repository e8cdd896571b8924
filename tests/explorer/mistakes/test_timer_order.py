"""A verdict that rests on the order of two late timers names them, in at most two lines."""

import pytest
from attrs import frozen
from testkit.automata import Automata, Automaton, awaiting

from everyway import (
    Message,
    Node,
    Outcome,
    Process,
    Protocol,
    always,
    check,
    choice,
    climb,
    durable,
    eventually,
    never,
    on,
    timeout,
)
from everyway.explorer.mistakes.timer_order import OUTLASTS_LOSSES, REMEDY, TIMER_ORDER, select_timer_orders
from everyway.language.finding import Finding
from everyway.testing import AssumptionWarning, CounterexampleFound, assert_holds, assert_survives

ANYTHING = always(lambda world: True, name="anything")


def orders(result):
    return [finding.text for finding in result.findings if finding.code in (TIMER_ORDER, OUTLASTS_LOSSES)]


def design(**nodes):
    return type("Design", (Protocol,), {"nodes": lambda self: nodes})()


class Heartbeat(Message): ...


class Ack(Message): ...


@frozen
class Primary(Node):
    peer: str = "standby"
    serving: bool = durable(True)

    @timeout
    def beat(self):
        if self.serving:
            return self.send("standby", Heartbeat())

    @on(Ack)
    def heard(self):
        return self.stay()

    @timeout(awaiting="peer")
    def fence(self):  # after 5 s
        if self.serving:
            return self.become(serving=False)


@frozen
class Standby(Node):
    peer: str = "primary"
    serving: bool = durable(False)

    @on(Heartbeat)
    def heard(self):
        return self.stay().send("primary", Ack())

    @timeout(awaiting="peer")
    def take_over(self):  # after 10 s
        if not self.serving:
            return self.become(serving=True)


@always
def one_serves(world):
    return sum(node.serving for node in world) <= 1


FAILOVER = design(primary=Primary(), standby=Standby())
FENCE_WAS_DUE = f"take_over fires before fence of primary, which would have kept 'one serves'{REMEDY}"


@pytest.mark.parametrize("engine", ["auto", "reference"])
def test_a_counterexample_names_the_due_timer_that_would_have_prevented_it(engine):
    assert orders(check(FAILOVER, one_serves, partitions=1, engine=engine)) == [FENCE_WAS_DUE]


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_a_failed_assertion_names_it_too(assertion):
    with pytest.raises(CounterexampleFound) as failure:
        assertion(FAILOVER, one_serves, partitions=1)
    assert f"assumes: {FENCE_WAS_DUE}" in str(failure.value).splitlines()


def test_a_timer_that_would_not_have_prevented_it_is_not_named():
    stays_passive = never(lambda world: world["standby"].serving, name="passive")
    report = check(FAILOVER, stays_passive, partitions=1)
    assert (report.outcome, orders(report)) == (Outcome.VIOLATED, [])


@frozen
class Sender(Node):
    message: Message
    has_sent: bool = durable(False)

    @timeout
    def fill(self):
        if self.message == Heartbeat() and not self.has_sent:
            return self.become(has_sent=True).send("cache", self.message)

    @timeout
    def delete(self):
        if self.message == Ack() and not self.has_sent:
            return self.become(has_sent=True).send("cache", self.message)


@frozen
class Cache(Node):
    last: tuple = durable(())

    @on(Heartbeat, Ack)
    def note(self, message):
        return self.become(last=(*self.last, message))


def test_the_messages_of_the_other_timer_would_have_arrived_first():
    model = design(reader=Sender(Heartbeat()), writer=Sender(Ack()), cache=Cache())
    stale = never(lambda world: world["cache"].last == (Ack(), Heartbeat()), name="stale")
    [order] = orders(check(model, stale, timeouts="staggered"))
    assert order.startswith("delete fires before fill of reader")


def test_an_early_timeout_assumes_no_order():
    report = check(FAILOVER, one_serves, timeouts="early")
    assert (report.outcome, orders(report)) == (Outcome.VIOLATED, [])


def test_two_timers_of_one_handler_have_no_order():
    twins = Automata((Automaton(((0, "timeout", 1),)),) * 2)
    report = check(twins, never(lambda world: world["A"].phase > world["B"].phase, name="A is first"))
    assert (report.outcome, orders(report)) == (Outcome.VIOLATED, [])


def test_a_pass_under_losses_names_the_timers_that_outlast_lost_heartbeats():
    class Steady(Primary):
        @choice
        def beat(self):
            return super().beat()

    report = check(design(primary=Steady(), standby=Standby()), one_serves, losses=1)
    assert orders(report) == [
        "fence outlasts any number of lost heartbeats",
        f"take_over outlasts any number of lost heartbeats{REMEDY}",
    ]


class Refresh(Message): ...


class Tokens(Message): ...


@frozen
class Client(Node):
    state: str = durable("new")

    @choice
    def refresh(self):
        if self.state == "new":
            return self.become(state="waiting").send("auth", Refresh())

    @timeout
    def retry(self):  # every 5 s
        if self.state == "waiting":
            return self.send("auth", Refresh())

    @on(Tokens)
    def store(self):
        return self.become(state="done")


@frozen
class Auth(Node):
    client: str = "client"
    state: str = durable("new")

    @on(Refresh)
    def refresh(self):
        return self.become(state="grace" if self.state in ("new", "grace") else "revoked").send(
            "client", Tokens()
        )

    @timeout(awaiting="client")
    def grace_ends(self):  # after 30 s, which six lost answers outlast
        if self.state == "grace":
            return self.become(state="rotated")


@always
def never_revoked(world):
    return world["auth"].state != "revoked"


ROTATION = design(client=Client(), auth=Auth())
GRACE_IS_LONG = f"grace_ends outlasts any number of retries{REMEDY}"


@pytest.mark.parametrize(("losses", "expected"), [(0, []), (1, [GRACE_IS_LONG]), (6, [GRACE_IS_LONG])])
def test_a_pass_under_losses_names_the_timer_that_outlasts_all_retries(losses, expected):
    assert orders(check(ROTATION, never_revoked, losses=losses)) == expected


def test_a_passed_assertion_warns_about_it():
    with pytest.warns(AssumptionWarning) as warned:
        assert_holds(ROTATION, never_revoked, losses=1)
    assert [one.message.finding.text for one in warned if one.message.finding.code == OUTLASTS_LOSSES] == [
        GRACE_IS_LONG
    ]


@pytest.mark.slow
def test_the_automatic_search_names_both_kinds():
    assert orders(climb(ROTATION, never_revoked, workers=1, max_work=0.5))[-1] == GRACE_IS_LONG
    assert orders(climb(FAILOVER, one_serves, workers=1, max_work=0.5))[0] == FENCE_WAS_DUE.removesuffix(
        REMEDY
    )


def test_a_violation_alone_does_not_rest_on_a_long_timer():
    report = check(ROTATION, never(lambda world: world["client"].state == "done", name="not done"), losses=1)
    assert (report.outcome, orders(report)) == (Outcome.VIOLATED, [])


@frozen
class Caller(Process):
    calls_at_once: bool
    is_done: bool = durable(False)

    @choice
    def refresh(self):
        if not (self.is_done or self.calls):
            return self.call("auth", Refresh())

    @timeout(awaiting="calls")
    def retry(self):
        return self.call("auth", Refresh()) if self.calls_at_once else self.stay()

    @on(Tokens)
    def store(self):
        return self.become(is_done=True)


@frozen
class Callee(Process):
    is_in_grace: bool = durable(False)

    @on(Refresh)
    def refresh(self):
        return self.become(is_in_grace=True).answer(Tokens())

    @timeout(awaiting=lambda self: "client")
    def grace_ends(self):
        if self.is_in_grace:
            return self.become(is_in_grace=False)


@pytest.mark.parametrize("calls_at_once", [True, False])
def test_a_repeated_call_is_a_retry(calls_at_once):
    assert orders(check(design(client=Caller(calls_at_once), auth=Callee()), ANYTHING, losses=1)) == [
        GRACE_IS_LONG
    ]


@frozen
class Payer(Process):
    has_asked: bool = durable(False)

    @choice
    def pay(self):
        if not self.has_asked:
            return self.become(has_asked=True).call("api", Refresh())

    @on(Tokens)
    def finish(self):
        return self.stay()

    @timeout(awaiting="calls")
    def give_up(self):
        return self.stay()


@frozen
class Gateway(Process):
    @on(Refresh)
    def forward(self):
        return self.call("bank", Refresh())

    @on(Tokens)
    def report(self):
        return self.answer(Tokens())

    @timeout(awaiting="calls")
    def fail(self):
        return self.answer(Tokens())


@frozen
class Bank(Process):
    @on(Refresh)
    def charge(self):
        return self.answer(Tokens())


def test_a_call_that_is_never_repeated_is_named_instead_of_retries():
    report = check(design(client=Payer(), api=Gateway(), bank=Bank()), ANYTHING, losses=1)
    assert orders(report) == [f"give_up outlasts fail of api{REMEDY}"]


@frozen
class Booker(Node):
    counts: bool
    tries: int = durable(0)

    @choice
    def begin(self):
        if not self.tries:
            return self.become(tries=1).send("shop", Refresh())

    @timeout(awaiting=lambda node: "shop")
    def retry(self):
        if 0 < self.tries < 3:
            return self.become(tries=self.tries + self.counts).send("shop", Refresh())


@frozen
class Shop(Node):
    seats: int = durable(0)

    @on(Refresh)
    def reserve(self):
        return self.become(seats=min(self.seats + 1, 2))

    @timeout(awaiting="id")
    def expire(self):
        if self.seats:
            return self.become(seats=0)


@pytest.mark.parametrize(
    ("counts", "outcome", "expected"),
    [
        (False, Outcome.VIOLATED, "retry fires before expire of shop, which would have kept 'one seat'"),
        (True, Outcome.HOLDS, "retry outlasts expire of shop"),
    ],
)
def test_a_counted_retry_misses_a_double_booking_and_the_report_says_so(counts, outcome, expected):
    one_seat = always(lambda world: world["shop"].seats < 2, name="one seat")
    report = check(design(client=Booker(counts), shop=Shop()), one_seat, deadlock=False)
    assert (report.outcome, orders(report)) == (outcome, [expected + REMEDY])


@pytest.mark.parametrize(
    ("timer", "expected"),
    [
        (awaiting("B", (0, "timeout", 1, "C!z")), [f"expire outlasts expire of B{REMEDY}"]),
        (awaiting("", (0, "timeout", 1)), [f"expire outlasts expire of B{REMEDY}"]),
        (awaiting("", (0, "timeout", 1, "A!y")), []),
    ],
    ids=["a TTL that sends a notice", "a silent timer", "a timer that answers"],
)
def test_a_counted_retry_that_waits_for_a_ttl_is_named(timer, expected):
    counted = awaiting("B", (0, "timeout", 1, "B!x"), (1, "timeout", 2, "B!x"))
    assert orders(check(Automata((counted, timer, Automaton())), ANYTHING)) == expected


class Ask(Message): ...


class Answer(Message): ...


@frozen
class Server(Node):
    acted: bool = durable(False)

    @on(Ask)
    def reply(self, _, sender):
        return self.become(acted=True).send(sender, Answer())


@frozen
class Asker(Node):
    server: str = "server"
    waiting: bool = durable(True)

    @timeout
    def enquire(self):
        if self.waiting:
            return self.send(self.server, Ask())

    @on(Answer)
    def hear(self):
        return self.stay()  # restarts the deadline

    @timeout(awaiting="server")
    def give_up(self):
        if self.waiting:
            return self.become(waiting=False)


@eventually
def the_wait_ends(world):
    return not world["client"].waiting


@always
def a_live_server_is_kept(world):
    return world["client"].waiting


class Chooser(Asker):
    @choice
    def enquire(self):
        return super().enquire()


DEADLINE_IS_FREE = [f"give_up may fire before enquire, whose answers reset it{REMEDY}"]


@pytest.mark.parametrize(
    ("client", "promise", "outcome", "expected"),
    [
        (Asker, the_wait_ends, Outcome.HOLDS, DEADLINE_IS_FREE),
        (Asker, a_live_server_is_kept, Outcome.VIOLATED, DEADLINE_IS_FREE),
        (Asker, ANYTHING, Outcome.HOLDS, []),
        (Chooser, the_wait_ends, Outcome.VIOLATED, []),
        (Chooser, a_live_server_is_kept, Outcome.HOLDS, []),
    ],
)
def test_a_deadline_that_may_overtake_a_ping_of_its_node_is_named(client, promise, outcome, expected):
    report = check(design(client=client(), server=Server()), promise, crashes=0)
    assert (report.outcome, orders(report)) == (outcome, expected)


def test_a_deadline_that_an_answer_stops_still_finds_the_lost_answer():
    class Payer(Asker):
        def hear(self):
            return self.become(server="paid")

        def enquire(self):
            return None if self.server == "paid" else super().enquire()

        def give_up(self):
            return None if self.server == "paid" else super().give_up()

    no_failure = always(lambda world: world["client"].waiting or not world["server"].acted, name="no failure")
    assert check(design(client=Payer(), server=Server()), no_failure, losses=1).outcome is Outcome.VIOLATED


def test_a_report_has_one_line_for_each_of_two_timers_and_the_last_has_the_remedy():
    lines = [Finding(TIMER_ORDER, text, subject=text[0]) for text in ("a first", "a again", "b", "c")]
    selected = select_timer_orders([*lines, Finding("other", "other")])
    assert [finding.text for finding in selected] == ["other", "a first", f"b{REMEDY}"]


@frozen
class Prober(Node):
    state: str = durable("waiting")

    @timeout
    def probe(self):  # every 5 s
        if self.state == "waiting":
            return self.send("server", Ask())

    @on(Answer)
    def hear(self):
        return self.become(state="up") if self.state == "waiting" else self.stay()

    @timeout
    def give_up(self):  # after 30 s
        if self.state == "waiting":
            return self.become(state="down")


def test_a_retry_whose_answer_would_have_arrived_first_is_named():
    is_kept = never(lambda world: world["client"].state == "down", name="kept")
    report = check(design(client=Prober(), server=Server()), is_kept)
    assert orders(report) == [f"give_up fires before probe of client, which would have kept 'kept'{REMEDY}"]
