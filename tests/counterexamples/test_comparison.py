"""A violation without a reason shows the values that its predicate compared, and the steps that wrote them."""

from enum import Enum
from functools import partial

import pytest
from attrs import frozen
from pings import Pings, Receiver, trace_to
from script import describe_causes
from testkit.faulty_models import Link, Migration, Queue, counterexample

from everyway import (
    ModelError,
    Node,
    Protocol,
    Shared,
    action,
    always,
    check,
    choice,
    durable,
    eventually,
    eventually_always,
    every_step,
    leads_to,
    never,
    never_again,
    one_of,
    possible,
    recoverable,
)
from everyway.counterexamples.values.comparison import compare
from everyway.invariants.quantified import every
from everyway.reports.check_json import trace_as_json

LIMIT = 1


def is_idle(node):
    return node.pings == 0


def is_below(value, *, limit):
    return value < limit


def with_locals(world):
    total = sum(node.pings for node in world.nodes(Receiver))
    if world["A"].sent:
        return total < 1
    return True


def with_a_loop(world):
    for node in world.nodes(Receiver):  # noqa: SIM110
        if node.pings > 0:
            return False
    return True


def with_an_accumulator(world):
    pinged = []
    for node in world.nodes(Receiver):
        pinged += [node.id] * node.pings
    return not pinged


def with_a_flag(world):
    is_fine = world["B"].pings < LIMIT
    if is_fine:  # noqa: SIM103
        return True
    return False


def with_an_assertion(world):
    assert world["B"].pings < 1
    return True


def with_an_asserting_helper(world):
    return with_an_assertion(world)


def with_a_limit(limit, world):
    return world["B"].pings < limit


@pytest.mark.parametrize(
    ("predicate", "sentence"),
    [
        (lambda w: w["B"].pings == w["C"].pings, "B.pings == C.pings failed: B.pings = 1, C.pings = 0."),
        (lambda w: all(is_idle(n) for n in w.nodes(Receiver)), "B.pings == 0 failed: B.pings = 1."),
        (lambda w: not any(w[name].pings for name in "CB"), "B.pings = 1."),
        (lambda w: not w["A"].sent or w["B"].pings < 1, "B.pings < 1 failed: B.pings = 1."),
        (lambda w: w["B"].pings < 1 or len(w.live()) < len(w), "B.pings < 1 failed: B.pings = 1."),
        (lambda w: not w["B"].pings or not w.is_up("A"), "B.pings = 1."),
        (
            lambda w: bool(w["C"].pings) or w["B"].pings < 1,
            "C.pings = 0; B.pings < 1 failed: B.pings = 1.",
        ),
        (lambda w: is_below(w["B"].pings, limit=1), "B.pings = 1."),
        (
            lambda w: w["B"].pings in (None, w["C"].pings),
            "B.pings in (None, C.pings) failed: B.pings = 1, C.pings = 0.",
        ),
        (
            lambda w: sum(n.pings for n in w.nodes(Receiver)) + max(n.seen for n in w.nodes(Receiver)) < 2,
            "B.pings = 1 and B.seen = 1.",
        ),
        (lambda w: all([w["C"].pings == 0, w["B"].pings == 0]), "B.pings == 0 failed: B.pings = 1."),
        (lambda w: not any(n is not w["C"] and n.pings for n in w.nodes(Receiver)), "B.pings = 1."),
        (with_locals, "B.pings = 1 and A.sent = True."),
        (with_a_loop, "B.pings > 0 is true: B.pings = 1."),
        (with_an_accumulator, "B.pings = 1."),
        (with_a_flag, "B.pings < LIMIT failed: B.pings = 1, LIMIT = 1."),
        (with_an_assertion, "B.pings < 1 failed: B.pings = 1."),
        (with_an_asserting_helper, "B.pings < 1 failed: B.pings = 1."),
        (partial(with_a_limit, 1), "B.pings < limit failed: B.pings = 1, limit = 1."),
        (eval("lambda w: w['B'].pings < 1"), "B's pings = 1."),  # no source
    ],
)
def test_the_headline_has_the_compared_values(predicate, sentence):
    trace = trace_to(predicate, kind=always)
    assert trace.sentence == sentence
    assert (2, "B") in trace.rings


@pytest.mark.parametrize(
    ("predicate", "condition"),
    [
        (lambda w: is_below(w["B"].pings, limit=1), "value < limit failed: value = 1, limit = 1"),
        (
            lambda w: sum(n.pings for n in w.nodes(Receiver)) + max(n.seen for n in w.nodes(Receiver)) < 2,
            "sum(n.pings for …) + max(n.seen for …) < 2 failed: 1 + 1 >= 2",
        ),
        (with_locals, "total < 1 failed: total = 1"),
        (with_an_accumulator, "pinged = (B,)"),
    ],
)
def test_a_condition_that_hides_the_fields_goes_into_a_note(predicate, condition):
    assert trace_to(predicate, kind=always).notes[0] == f"Condition: {condition}."


@pytest.mark.parametrize(
    ("promise", "sentence", "notes", "causes"),
    [
        (
            never(lambda w: w["B"].pings > 0, name="p", when=lambda w: w["A"].sent),
            "B.pings > 0 is true: B.pings = 1.",
            ("Premise: A.sent = True.",),
            ["step 1: A: sent = True", "step 2: B's pings = 1"],
        ),
        (
            always(lambda w: not w["A"].sent or w["B"].pings < 1, name="p"),
            "B.pings < 1 failed: B.pings = 1.",
            ("Also: A.sent = True.",),
            ["step 1: A: sent = True", "step 2: B's pings = 1"],
        ),
        (
            every(Receiver)(is_idle),
            "B.pings == 0 failed: B.pings = 1.",
            (),
            ["step 2: B's pings = 1"],
        ),
        (
            every_step(
                lambda old, _, new: all(new[n.id].pings <= n.pings for n in old.nodes(Receiver)), name="p"
            ),
            "new.B.pings <= old.B.pings failed: new.B.pings = 1, old.B.pings = 0.",
            (),
            ["at the start: old.B.pings = 0 (no step changed it)", "step 2: new.B.pings = 1"],
        ),
        (
            never_again(lambda w: w["B"].pings == 0, name="p"),
            "B.pings == 0 failed: B.pings = 1.",
            (),
            ["step 2: B.pings = 1"],
        ),
        (
            leads_to(lambda w: w["A"].sent, lambda w: w["B"].pings == 2, name="p"),
            "“w['B'].pings == 2” never becomes true (B.pings = 1): "
            "the system can stay idle forever after step 3.",
            ("Premise after step 1: A.sent = True.",),
            ["step 2: B.pings = 1 (no later step changed it)"],
        ),
        (
            eventually(lambda w: not w["A"].sent, name="p")
            & eventually_always(lambda w: is_idle(w["C"]), name="q"),
            "“is_idle(w['C'])” never becomes true again (C.pings = 1): "
            "the system can stay idle forever after step 3.",
            (),
            ["step 3: C.pings = 1 (no later step changed it)"],
        ),
    ],
)
def test_each_kind_of_property_shows_its_values_and_their_writers(promise, sentence, notes, causes):
    trace = counterexample(Pings(), promise)
    assert (trace.sentence, trace.notes, describe_causes(trace)) == (sentence, notes, causes)


def test_recoverable_names_the_part_of_the_goal_that_stays_false():
    goal = recoverable(lambda w: all(w[name].is_served for name in ("C1", "C2")), name="all are served")
    trace = counterexample(Queue(), goal)
    assert not trace.states[-1]["C1"].is_served
    assert trace.sentence == "“All are served” can no longer become true (C2.is_served = False)."


@frozen
class BoundedPings(Pings):
    def state_constraint(self, world):
        return world["B"].pings < 5


@pytest.mark.parametrize(
    ("when", "notes"), [(None, ()), (lambda w: w["A"].sent, ("Premise: A.sent = True.",))]
)
def test_the_state_constraint_is_not_shown_as_a_premise(when, notes):
    goal = recoverable(lambda w: w["B"].pings == 2, name="p", when=when)
    assert counterexample(BoundedPings(), goal).notes == notes


def test_the_step_that_wrote_a_wrong_value_is_blamed_although_no_earlier_value_was_right():
    trace = counterexample(Migration())
    assert trace.sentence == "new == last failed: new = 0, last = 1."
    assert trace.notes == ("Premise: flag = new.",)
    assert describe_causes(trace) == ["step 2: last = 1", "step 3: new = 0", "step 4: flag = new"]
    assert trace.promise == "No lost write: first violated by step 4."


def test_a_lost_update_blames_the_step_that_wrote_the_same_value_again():
    @frozen
    class Adder(Node):
        seen: int | None = durable(None)
        is_done: bool = durable(False)

        @choice
        def add(self, now):
            if self.seen is None:
                return self.become(seen=now.total)
            if not self.is_done:
                now.total = self.seen + 1
                return self.become(is_done=True)

    class Adders(Protocol):
        def variables(self):
            return {"total": 0}

        def nodes(self):
            return {"A": Adder(), "B": Adder()}

    trace = counterexample(Adders(), always(lambda w: w.total == sum(n.is_done for n in w), name="p"))
    assert [trace.blamed_writes(number) for number in (3, 4)] == [("total = 1",), ("total = 1",)]


def test_the_message_of_an_assertion_is_the_reason():
    def calm(world):
        assert not world["B"].pings, "B was pinged"
        return True

    assert trace_to(calm, kind=always).sentence == "B was pinged."


@pytest.mark.parametrize(
    "promise",
    [
        never(lambda w: not with_an_assertion(w), name="p"),
        possible(lambda w: not with_an_assertion(w), name="p"),
        always(lambda w: True, name="p", when=with_an_assertion),
    ],
)
def test_elsewhere_a_failed_assertion_is_a_model_error(promise):
    with pytest.raises(ModelError, match="raised AssertionError"):
        check(Pings(), promise)


def test_the_start_is_shown_if_there_are_several():
    trace = counterexample(Link())
    assert trace.notes == ("Start: broken_link = True.",)
    assert trace_as_json(trace)["start"] == [{"name": "broken_link", "value": "yes"}]
    assert counterexample(Migration()).start == ()


def test_a_model_without_nodes_has_its_start_and_its_writers():
    @frozen
    class Stock(Shared):
        def variables(self):
            return {"stock": one_of(2, 1), "sold": 0}

        @action
        def sell(self, now):
            if now.sold < 2:
                now.sold += 1

    trace = counterexample(Stock(), always(lambda s: s.sold <= s.stock, name="in stock"))
    assert trace.notes == ("Start: stock = 1.",)
    assert describe_causes(trace) == ["at the start: stock = 1 (no step changed it)", "step 2: sold = 2"]


class Status(Enum):
    PAID = 1


@pytest.mark.parametrize(
    ("left", "right", "equality", "membership"),
    [
        ("1", 1, "'1' == 1", "'1' in (1, …)"),
        (Status.PAID, "paid", "Status.PAID == 'paid'", "Status.PAID in ('paid', …)"),
        ((1,), [1], "(1,) == [1]", "(1,) in ([1], …)"),
        (
            "x" * 70 + "a",
            "x" * 70 + "b",
            f"…{'x' * 12}a == …{'x' * 12}b",
            f"…{'x' * 12}a in (…{'x' * 12}b, …)",
        ),
    ],
)
def test_different_values_never_look_the_same(left, right, equality, membership):
    assert trace_to(lambda w: left == right, kind=always).sentence == f"left == right failed: {equality}."
    some = [None, right]
    assert trace_to(lambda w: left in some, kind=always).sentence == f"left in some failed: {membership}."


@pytest.mark.parametrize("kind", [always, eventually, never_again])
def test_a_partial_is_described_by_the_docstring_of_its_function(kind):
    def is_small(limit, world):
        """It stays small."""

    assert kind(partial(is_small, 1), name="p").promise == "It stays small."


def test_a_liveness_violation_says_that_the_awaited_write_never_came():
    class Request(Shared):
        def variables(self):
            return {"phase": "idle"}

        @action
        def ask(self, now):
            if now.phase == "idle":
                now.phase = "waiting"

    trace = counterexample(
        Request(), leads_to(lambda s: s.phase == "waiting", lambda s: s.phase == "served", name="p")
    )
    assert describe_causes(trace) == ["step 1: phase = waiting (no later step changed it)"]


def test_a_count_of_the_values_of_a_mapping_names_the_entries():
    pc = {"a": "done", "b": "idle", "c": "done"}
    trace = trace_to(lambda w: sum(p == "done" for p in pc.values()) < 2, kind=always)
    assert trace.sentence.endswith(" = 2 (pc[a] and pc[c]).")


def test_ordered_strings_that_look_like_numbers_are_quoted():
    def is_newer(version):
        return version > "9"

    assert [one.text for one in compare(is_newer, ["10"]).conditions] == ["version > '9' failed: '10' > '9'"]
