"""Which replies to a heartbeat reset a late timeout, and what the report says where they do not."""

import warnings

import pytest
from attrs import evolve, frozen
from testkit.automata import REPLY, Automata, Automaton, awaiting
from testkit.one_search import one_search

from everyway import (
    Limits,
    Message,
    Node,
    NodeId,
    Outcome,
    Process,
    Protocol,
    check,
    choice,
    climb,
    durable,
    eventually,
    never,
    on,
    timeout,
)
from everyway.explorer import Check, explore
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.mistakes.vacuity import assumptions
from everyway.explorer.provenance.provenance import Provenance
from everyway.language.finding import POLL_WITHHELD


class Beat(Message): ...


class Ack(Message): ...


@frozen
class Leader(Process):
    calls_follower: bool = False

    @choice
    def beat(self):
        if not self.calls_follower:
            return self.send("follower", Beat())
        return None if self.calls else self.call("follower", Beat())

    @on(Ack)
    def miss(self):
        return None


REPLIES = {
    "stay": lambda self: self.stay().send("leader", Ack()),
    "become": lambda self: self.become(leader="leader").send("leader", Ack()),
    "send": lambda self: self.send("leader", Ack()),
    "stay and answer": lambda self: self.stay().answer(Ack()),
    "answer": lambda self: self.answer(Ack()),
}


@frozen
class Follower(Process):
    reply: str
    leader: NodeId = durable("leader")
    took_over: bool = durable(False)

    @on(Beat)
    def note(self):
        return REPLIES[self.reply](self)

    @timeout(awaiting="leader")
    def take_over(self):
        if not self.took_over:
            return self.become(took_over=True)


def replaced(world):
    return world["follower"].took_over


@frozen
class Office(Protocol):
    reply: str = "stay"

    def nodes(self) -> dict[str, Node]:
        return {"leader": Leader("answer" in self.reply), "follower": Follower(self.reply)}

    def promises(self):
        return [never(replaced, name="keeps its office"), eventually(replaced, name="is replaced")]


engines = pytest.mark.parametrize("engine", ["reference", "auto", "diagrams"])


def outcomes(report):
    return [verdict.outcome for verdict in report.verdicts]


@engines
@pytest.mark.parametrize("reply", ["stay", "become", "stay and answer"])
def test_an_answered_heartbeat_resets_the_timeout(engine, reply):
    report = one_search(Office(reply), engine=engine)
    assert outcomes(report) == [Outcome.HOLDS, Outcome.VIOLATED]
    *others, reset = assumptions(report.findings)
    assert others == ([] if reply == "stay and answer" else [POLL_WITHHELD])
    assert reset.text == "follower: message beat from leader keeps resetting the timeout take_over"


def test_the_timeout_fires_once_the_leader_has_crashed():
    assert one_search(Office(), "keeps its office", crashes=1).verdicts[0].length == 2


@engines
@pytest.mark.parametrize("reply", ["send", "answer"])
def test_a_mere_reply_does_not_reset_it_and_the_trace_says_so(engine, reply):
    report = one_search(Office(reply), engine=engine)
    assert outcomes(report) == [Outcome.VIOLATED, Outcome.HOLDS]
    step = report.trace(report["keeps its office"]).steps[-1]
    assert step.note == "timeout: a mere reply to beat from leader does not reset it"


def test_a_mere_reply_to_a_heartbeat_on_a_timer_is_named_too():
    nodes = Automaton(((0, "timeout", 0, "B!x"),)), awaiting("A", (0, "x", REPLY, "A!y"), (0, "timeout", 1))
    report = one_search(Automata(nodes), never(lambda world: world["B"].phase == 1, name="takes over"))
    assert (
        report.trace(report.verdicts[0]).steps[-1].note
        == "timeout: a mere reply to x from A does not reset it"
    )
    assert "timeout-despite-messages" in [finding.code for finding in report.findings]


def test_on_a_set_network_the_trace_says_that_repeated_messages_do_not_count():
    report = one_search(Office(), "keeps its office", network="set")
    step = report.trace(report.verdicts[0]).steps[-1]
    assert step.note == "timeout: repeating beat from leader does not reset it"


@engines
@pytest.mark.parametrize("promise", ["keeps its office", "is replaced"])
def test_the_report_says_why_it_fires_whatever_the_verdict(engine, promise):
    assert [
        finding.text for finding in assumptions(check(Office("send"), promise, engine=engine).findings)
    ] == [
        POLL_WITHHELD.text,
        "follower: timeout take_over fires although beat from leader keeps arriving: a mere reply is no sign of life; "
        "begin the step with self.stay(), as in self.stay().send(...), if it should reset the timeout; "
        'otherwise give the timer awaiting="id"',
    ]


def test_the_automatic_search_says_it_too():
    frontier = climb(Office("send"), "is replaced", workers=1, max_work=0.2)
    assert "timeout-despite-messages" in [finding.code for finding in frontier.findings]


@pytest.mark.parametrize(("max_states", "restarts"), [(2, False), (100, True)])
def test_an_older_checkpoint_restarts_if_it_has_found_a_livelock(tmp_path, monkeypatch, max_states, restarts):
    def stop_in_the_second_pass(search):
        reset(search)
        if len(search.worker.expander.livelocks):
            search.limits = Limits(max_states=2)

    reset, subject = TableSearch._reset, (Office("send"), "is replaced")
    with monkeypatch.context() as older:
        older.setattr(TableSearch, "_reset", stop_in_the_second_pass)
        older.setattr(Provenance, "of", lambda *given, of=Provenance.of: evolve(of(*given), revision=2))
        explore(Check.of(*subject, max_states=max_states), checkpoints=tmp_path)
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")
        search = explore(Check.of(*subject), checkpoints=tmp_path, resumes=True)
    assert [verdict.outcome for verdict in search.verdicts()] == [Outcome.HOLDS]
    assert ("an answered heartbeat did not reset" in search.statistics.checkpoint_error) is restarts
