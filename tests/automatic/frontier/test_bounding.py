"""The automatic search bounds only what grows without end, and claims nothing that a run beyond the bound refutes."""

import math
from dataclasses import dataclass
from functools import partial

import pytest
from attrs import frozen
from testkit.planning import bare_climb, keep_stages, omit_stages

from everyway import (
    Map,
    Message,
    Node,
    Outcome,
    Protocol,
    Shared,
    System,
    UsageError,
    action,
    always,
    assume,
    check,
    choice,
    climb,
    durable,
    leads_to,
    on,
    possible,
    recoverable,
    simulate,
    timeout,
)
from everyway.explorer.automatic.frontier.planning.stages import bounds, samples
from everyway.explorer.control.statistics import Statistics
from everyway.explorer.engines.reference.sample import Sample
from everyway.explorer.growth.parts import GrowingPart
from everyway.explorer.growth.probe import GrowthProbe, KnownParts
from everyway.explorer.mistakes import vacuity
from everyway.language.semantics.bound import size_of
from everyway.reports.frontier_json import as_json
from everyway.reports.frontier_table import cell
from everyway.reports.frontier_verdict import describe_outcome
from everyway.reports.frontier_wording import LineKind
from everyway.testing import CounterexampleFound, assert_survives


class Order(Message):
    number: int


@frozen
class Client(Node):
    can_crash = False
    limit: float = math.inf
    issued: int = durable(0)

    @choice
    def order(self):
        if self.issued < self.limit:
            return self.become(issued=self.issued + 1).send("shop", Order(self.issued + 1))


@frozen
class Shop(Node):
    can_crash = False
    latest: int = durable(0)
    missed: int = durable(0)

    @on(Order)
    def note(self, order):
        return self.become(latest=order.number, missed=max(self.missed, order.number - self.latest - 1))


@frozen
class Orders(Protocol):
    network = "fifo"
    client = Client()

    def nodes(self):
        return {"client": self.client, "shop": Shop()}


def below(limit):
    return always(lambda world: world["shop"].latest < limit, name="low")


FINE = below(math.inf)


def search(model, promise, max_work=5, **options):
    options = {"quick": True, "stop_at_bug": True, **options}
    return bare_climb(model, promise, max_work=max_work, **options)


@pytest.mark.campaign
@pytest.mark.slow
def test_the_ending_and_the_json_state_the_bound_and_a_single_check_repeats_it():
    found = search(Orders(), FINE)
    assert describe_outcome(found).startswith("No bug found while client.issued ≤ 4")
    assert as_json(found)["bound"] == {"client.issued": 4}
    assert check(Orders(), FINE, losses=1, bound=found.bound).is_complete


@pytest.mark.slow
def test_a_bug_beyond_the_first_bound_is_reported_without_a_bound():
    found = search(Orders(), below(14), 100, quick=False)
    assert (found.outcome, found["low"].survived, found.bound.limits) == (Outcome.VIOLATED, (), ())
    assert (found.mistakes[0].length, found.mistakes[0].check.bound.limits) == (28, ())


@pytest.mark.campaign
def test_a_budget_that_a_low_bound_cannot_use_up_is_not_taken_for_any_number(monkeypatch):
    """Three losses in a row need four orders."""
    monkeypatch.setattr(bounds, "raise_cheaply", lambda _: iter(()))

    class Connected(Orders):
        assumes = (assume(partitions=0),)  # one partition drops any number of orders

    found = search(Connected(), always(lambda world: world["shop"].missed < 3, name="gaps"), 100, quick=False)
    assert [bug.combination.faults for bug in found.mistakes] == [{"losses": 3}]


@pytest.mark.slow
def test_a_finite_model_gets_no_bound(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")

    class Few(Orders):
        client = Client(limit=12)

    found = search(Few(), FINE)
    assert (found.outcome, found.bound.limits, as_json(found)["bound"]) == (Outcome.HOLDS, (), {})


@pytest.mark.slow
def test_a_goal_beyond_the_bound_is_not_called_unreachable(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    far = possible(lambda world: world["shop"].latest == 10**6, name="far")
    found = search(Orders(), [FINE, far], 3)
    assert (found["far"].outcome, found.is_done) == (Outcome.UNKNOWN, True)


@pytest.mark.slow
def test_an_assertion_chooses_no_bound_but_gives_the_keyword():
    with pytest.raises(
        CounterexampleFound, match=r"client.issued keeps growing.*bound=\{'client.issued': 3\}"
    ):
        assert_survives(Orders(), FINE, losses=1, within=2)


@pytest.mark.campaign
@pytest.mark.slow
def test_a_resumed_search_reaches_the_same_bound(tmp_path):
    saved = partial(climb, Orders(), FINE, max_work=5, quick=True, workers=1, checkpoints=tmp_path)
    first, resumed = saved(), saved(resumes=True)
    assert (resumed.bound, resumed["low"].survived) == (first.bound, first["low"].survived)
    with pytest.raises(UsageError, match="another model"):
        saved(resumes=True, bound={"client.issued": 2})


def test_a_checkpoint_of_shared_variables_is_not_resumed_with_another_bound(tmp_path):
    class Counter(Shared):
        def variables(self):
            return {"n": 0}

        @action
        def count(self, now):
            now.n += 1

    check(Counter(), [], bound={"n": 9}, max_states=3, checkpoints=tmp_path)
    with pytest.raises(UsageError, match="another check"):
        check(Counter(), [], bound={"n": 5}, checkpoints=tmp_path, resumes=True)
    assert check(Counter(), [], bound={"n": 9}, checkpoints=tmp_path, resumes=True).statistics.states == 11


def test_a_probe_is_not_repeated_below_the_sizes_at_which_another_has_stopped():
    class Few(Orders):
        client = Client(limit=6)

    system = System(Few())
    first = GrowthProbe(system)
    assert (first.find(), first.largest["client.issued"]) == (None, 6)
    run = [visit.state for visit in check(Few(), below(6), crashes=0).verdicts[0].path]
    assert GrowthProbe(system).follow(run)
    assert not GrowthProbe(system, known=KnownParts(largest=tuple(first.largest.items()))).follow(run)


@pytest.mark.parametrize(
    ("bound", "message"),
    [
        ({"client.isued": 3}, r"no part 'client.isued'. Did you mean 'client.issued'\?"),
        ({"client.issued": -1}, "must be a number, 0 or more, not -1"),
        ({"client.issued": True}, "must be a number, 0 or more, not True"),
        ("client.issued", "a name and a number"),
        (3, "must name what it limits"),
    ],
)
def test_a_wrong_bound_is_refused(bound, message):
    with pytest.raises(UsageError, match=message):
        check(Orders(), FINE, bound=bound)


@pytest.mark.parametrize(
    ("bound", "highest"),
    [("client.issued=2", 3), ("Client.issued=2", 3), ("Order.number=2", 3), ("messages=1,shop.latest=1", 3)],
)
def test_a_state_beyond_the_bound_is_checked_but_not_expanded(bound, highest):
    goals = [
        possible(lambda world, n=n: world["client"].issued == n, name=f"is {n}")
        for n in (highest, highest + 1)
    ]
    report = check(Orders(), goals, bound=bound)
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.HOLDS, Outcome.UNKNOWN]


@pytest.mark.parametrize(
    ("value", "size"),
    [
        (None, 0),
        (True, 0),
        ("text", 0),
        ("c1-req-7", 7),
        ((3, "S9"), 3),
        (math.inf, 0),
        (-3, 3),
        (2.5, 2.5),
        ((0, 0, 0), 3),
        ((1, (7,)), 7),
        (Order(5), 5),
    ],
)
def test_the_size_of_a_value_is_its_largest_number_or_length(value, size):
    assert size_of(value) == size


@frozen
class Flusher(Node):
    """Its timer waits for the endless orders."""

    has_flushed: bool = durable(False)

    @timeout
    def flush(self):
        if not self.has_flushed:
            return self.become(has_flushed=True)


@pytest.fixture
def no_numbered_cycles(monkeypatch):
    """Keeps a timer waiting beside numbered traffic, as in a search that is too large to repeat."""
    monkeypatch.setattr("everyway.explorer.decide.procedure.MAX_NUMBERED_STATES", 0)


class WithTimer(Orders):
    def nodes(self):
        return super().nodes() | {"flusher": Flusher()}


@pytest.mark.parametrize(
    ("promise", "outcome"),
    [
        (FINE, Outcome.HOLDS),
        (always(lambda world: not world["flusher"].has_flushed, name="waits"), Outcome.UNKNOWN),
    ],
)
@pytest.mark.usefixtures("no_numbered_cycles")
def test_a_waiting_timer_leaves_open_only_what_early_timeouts_break(promise, outcome):
    assert check(WithTimer(), promise, bound={"client.issued": 2}, crashes=0).outcome is outcome


@frozen
class Sender(Node):
    """Its timer waits for the endless orders, and then sends two of its own."""

    can_crash = False
    has_sent: bool = durable(False)

    @timeout
    def flush(self):
        if not self.has_sent:
            return self.become(has_sent=True).send("shop", Order(1)).send("shop", Order(2))


@frozen
class Spinner(Node):
    can_crash = False
    turns: int = durable(0)

    @choice
    def turn(self):
        return self.become(turns=self.turns + 1)


class SendsLate(Orders):
    def nodes(self):
        return {"spinner": Spinner(), "sender": Sender(), "shop": Shop()}


@pytest.mark.slow
@pytest.mark.usefixtures("no_numbered_cycles")
def test_a_fault_is_not_called_harmless_because_a_waiting_timer_has_sent_nothing():
    no_gap = always(lambda world: not world["shop"].missed, name="no gap")
    found = search(SendsLate(), no_gap, 10)
    assert cell(found["no gap"], "losses").kind is LineKind.UNDECIDED


def test_a_simulation_ends_although_a_timer_waits_for_a_counter():
    report = simulate(SendsLate(), FINE, walks=2, crashes=0)
    assert "2 random walks" in report.stopped


@dataclass(frozen=True)
class Row:
    balance: int
    version: int


def counting(first, following):
    """Return a model whose one variable takes the values that a function computes."""

    @frozen
    class Store(Node):
        can_fail = False
        value: object = durable(first)

        @choice
        def update(self):
            return self.become(value=following(self.value))

    class Counting(Protocol):
        def nodes(self):
            return {"store": Store()}

    return Counting()


@pytest.mark.parametrize(
    ("first", "following", "name"),
    [
        ("req-0", lambda key: f"req-{int(key[4:]) + 1}", "store.value"),
        (Row(9000, 0), lambda row: Row(9000, row.version + 1), "store.value.version"),
        ((9000, 0), lambda row: (9000, row[1] + 1), "store.value[1]"),
        (
            Map({"k": Row(9000, 0)}),
            lambda rows: rows.put("k", Row(9000, rows["k"].version + 1)),
            "store.value.version",
        ),
    ],
)
def test_a_counter_in_text_or_beside_a_large_number_is_found_and_bounded(first, following, name):
    model = counting(first, following)
    bound = GrowthProbe(System(model)).find().bound
    [(found, limit)] = bound.limits
    assert (found, check(model, [], bound=bound.argument).statistics.states) == (name, limit + 2)


def test_a_countdown_that_doubles_is_found():
    def tick(row):
        return Row(row.balance, row.version - 1) if row.version else Row(2 * row.balance, 2 * row.balance)

    assert GrowthProbe(System(counting(Row(1, 0), tick))).find().bound.argument == "store.value=8"


def test_a_bound_beyond_the_run_of_the_probe_continues_its_last_increase():
    assert list(map(GrowingPart("n", (0, 1, 4)).size_after, range(5))) == [0, 1, 4, 7, 10]


def test_a_bound_that_allows_no_step_is_refused():
    with pytest.raises(UsageError, match="has the size 100 at the start, so a bound of 4 allows no step"):
        check(counting(100, lambda delay: 2 * delay), [], bound={"store.value": 4})


def test_the_suggested_bound_keeps_the_counterexample_of_its_report():
    promises = [below(9), always(lambda world: world["shop"].missed == 0, name="no gap")]
    bound = check(Orders(), promises, max_states=300).growth.bound
    assert (bound.argument, check(Orders(), promises, bound=bound).outcome) == (
        "client.issued=9",
        Outcome.VIOLATED,
    )


def test_the_look_ahead_of_the_audit_pays_for_a_growing_log():
    def append(log):
        assert len(log) < 200  # at one unit for each state, it would get to 500
        return (*log, 0)

    class Logging(type(counting((), append))):
        def nodes(self):
            return super().nodes() | {"flusher": Flusher()}

    assert Sample(System(Logging())).draw(6000).work >= 6000


@pytest.mark.slow
def test_a_stall_that_begins_far_beyond_the_bound_is_found(monkeypatch):
    keep_stages(monkeypatch, "single faults", "long runs")
    model = counting(0, lambda count: count + 1)
    for pool, outcome in [(40, Outcome.UNKNOWN), (10**9, Outcome.HOLDS)]:
        served = recoverable(
            lambda world, pool=pool: world["store"].value in range(0, pool, 2),
            name="served",
        )
        assert search(model, served, 20, quick=False).outcome is outcome


def keep_bounded_stages(monkeypatch, *names):
    keep_stages(monkeypatch, *names)
    monkeypatch.setattr(samples, "search_without_bound", lambda *_: iter(()))


@pytest.mark.slow
def test_a_quick_search_raises_the_bound_without_faults(monkeypatch):
    keep_bounded_stages(monkeypatch, "single faults", "a larger bound")
    served = recoverable(lambda world: world["store"].value in range(0, 16, 2), name="served")
    model = counting(0, lambda count: count + 1)
    assert [search(model, served, work).outcome for work in (5, 100)] == [Outcome.HOLDS, Outcome.UNKNOWN]


@pytest.mark.slow
def test_a_quick_search_samples_beyond_the_bound_of_a_cell_that_has_passed(monkeypatch):
    keep_bounded_stages(monkeypatch, "single faults", "long runs")
    low = always(lambda world: world["store"].value < 100, name="low")
    model = counting(0, lambda count: count + 1)
    assert [search(model, low, work).outcome for work in (5, 100)] == [Outcome.HOLDS, Outcome.VIOLATED]


class Ping(Message): ...


@frozen
class Retrier(Node):
    can_crash = False
    tries: int = durable(0)

    @timeout
    def retry(self):
        return self.become(tries=self.tries + 1).send("server", Ping())

    @on(Ping)
    def hear(self):
        return self.stay()


class Echo(Node):
    @on(Ping)
    def answer(self, ping, sender):
        return self.send(sender, ping)


class Retrying(Protocol):
    assumes = (assume(crashes=0, partitions=0, losses=0, premature=0),)

    def nodes(self):
        return {"client": Retrier(), "server": Echo()}


@pytest.mark.slow
def test_a_fault_that_only_shortens_a_long_counterexample_does_not_excuse_it():
    found = search(Retrying(), always(lambda world: world["client"].tries < 25, name="no overflow"))
    assert describe_outcome(found) == 'Bug found: "no overflow" is broken without faults.'


def test_a_premise_that_was_not_evaluated_is_not_called_false():
    promise = leads_to(lambda world: world["client"].issued > 0)(lambda world: world["shop"].latest > 0)
    statistics = Statistics()
    assert list(vacuity._premises(statistics, [promise])) == []
    statistics.premises[promise.name] = 0
    assert [one.code for one in vacuity._premises(statistics, [promise])] == [vacuity.UNMET_PREMISE]
