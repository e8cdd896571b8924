"""Equal messages of overlapping requests stay apart: in the trace, in the text of a step, and in a stored schedule."""

import random
import re

import pytest
from attrs import frozen
from testkit.one_search import one_search
from testkit.racing_code import Counting
from testkit.shop import Buy, Store

from everyway import Faults, Node, Protocol, System, choice, durable, never
from everyway.api.schedules import follow, spell, spell_exactly, spell_run, unknown_name
from everyway.counterexamples.drawing.layout import lay_out_picture
from everyway.counterexamples.replaying.replay import replayed
from everyway.counterexamples.runs.recording import record
from everyway.counterexamples.trace import Fate
from everyway.language import Kind

SYSTEMS = {
    "workers": lambda: System(Store(), Faults(losses=1)),
    "functions": lambda: System(Counting(), Faults(losses=1)),
}


def random_runs(system, count=30):
    generator = random.Random(0)
    for _ in range(count):
        run = [(None, next(iter(system.initial())))]
        while steps := list(system.steps(run[-1][1])):
            run += generator.choices(steps, [0.1 if action.is_fault else 1 for action, _ in steps])
        yield run


@pytest.mark.parametrize("name", SYSTEMS)
def test_the_arrows_lead_back_to_the_client_that_a_step_names(name):
    """The name comes from the state of the process, and so is independent of the arrows."""
    system, named = SYSTEMS[name](), 0
    for run in random_runs(system):
        recording, clients = record(system, run), {}
        for step in recording.steps:
            is_first = step.message is None
            clients[step.number] = (
                step.node if is_first else clients[recording.messages[step.message].sent_by]
            )
            for client in re.findall(r"for (ann|bob)\)", step.story):
                assert client == clients[step.number]
                named += 1
    assert named > 50


@pytest.mark.parametrize("name", SYSTEMS)
def test_a_schedule_matches_only_its_own_run(name):
    system = SYSTEMS[name]()
    for run in random_runs(system, 10):
        actions, states = [action for action, _ in run[1:]], [state for _, state in run]
        whole = [one for one in follow(system, spell_run(actions, states)) if len(one.path) == len(run)]
        assert [([visit.state for visit in one.path], one.is_exact) for one in whole] == [(states, True)]


def test_a_schedule_without_tags_or_with_the_texts_of_a_report_is_followed():
    report = one_search(Store(), "first-wins", crashes=0)
    trace = report.trace(report.shown())
    tagged = spell_run((step.action for step in trace.steps), trace.states)
    assert tagged[-2] == "db receives read-stock from shop: read [worker 2 of shop]"
    assert unknown_name(report.system, tagged[-2]) == ""
    for schedule in ([spell(step.action) for step in trace.steps], [step.text for step in trace.steps]):
        ends = [run.path[-1].state for run in follow(report.system, schedule) if run.is_exact]
        assert trace.states[-1] in ends


def test_a_tag_that_fits_no_step_makes_the_replay_inexact():
    schedule = ["ann: buy", "shop receives buy from ann: begin [worker 3 of ann]"]
    *_, last = follow(System(Store()), schedule)
    assert (len(last.path), last.is_exact) == (3, False)


@frozen
class Coin(Node):
    side: str = durable("")

    @choice
    def toss(self):
        if not self.side:
            return [self.become(side=side).send("coin", Buy()) for side in ("heads", "tails")]


class Toss(Protocol):
    def nodes(self):
        return {"coin": Coin()}


def test_an_exact_step_matches_one_alternative_of_its_handler():
    system = System(Toss(), Faults(crashes=1))
    [start] = system.initial()
    steps = list(system.steps(start))
    texts = [spell_exactly(action, start, (other for other, _ in steps)) for action, _ in steps]
    assert "coin: toss [option 2]" in texts
    for text, (_, after) in zip(texts, steps, strict=True):
        assert [run.path[-1].state for run in follow(system, [text])] == [start, after]
        assert unknown_name(system, text) == ""


def run_of(system, *texts):
    """Return the run that takes, for each text, the first step whose sentence contains it."""
    run = [(None, next(iter(system.initial())))]
    for text in texts:
        steps = system.steps(run[-1][1])
        run.append(next(step for step in steps if text in record(system, [*run, step]).steps[-1].story))
    return run


def test_an_answer_that_nobody_awaits_does_not_displace_an_equal_one():
    system = System(Counting(), Faults(premature=1))
    begin = ("ann", "api receives", "bob", "api receives", "counter receives get from api (for bob)")
    messages = record(system, run_of(system, *begin, "api times out", "no longer waits")).messages
    answers = [(one.sent_by, one.fate) for one in messages if one.sender == "counter"]
    assert answers == [(5, Fate.IN_FLIGHT), (7, Fate.TOO_LATE)]


def test_a_picture_draws_a_message_that_a_healed_partition_has_held_up():
    system = System(Store(), Faults(partitions=1))
    run = run_of(system, "ann: buy")
    run.append(next(step for step in system.steps(run[-1][1]) if not step[1].can_reach("ann", "shop")))
    run.append(next(step for step in system.steps(run[-1][1]) if step[0].kind is Kind.HEAL))
    run.append(next(step for step in system.steps(run[-1][1]) if step[0].node == "bob"))
    trace = replayed(system, never(lambda world: bool(world["bob"].calls), name="bob buys"), run)
    [held] = [group for group in lay_out_picture(trace).stopped if group.sender == "ann"]
    assert (held.text, trace.steps[held.step - 1].kind) == ("buy to shop is held up", Kind.PARTITION)


def test_a_picture_draws_each_kind_of_message_that_a_partition_cuts_off():
    report = one_search("3pc", "agreement", partitions=1)
    trace = report.trace(report.shown())
    assert trace.steps[5].kind is Kind.PARTITION
    assert [(group.step, group.text) for group in lay_out_picture(trace).stopped] == [
        (6, "pre-commit to P1 and P2 is cut off"),
        (7, "commit to P1 and P2 is cut off"),
    ]
