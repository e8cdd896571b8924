"""Each kind of ending has the same run, assumptions and advice by every route."""

import json
import math
import re
import warnings
from typing import NamedTuple

import pytest
from attrs import evolve, frozen
from typer.testing import CliRunner

from everyway import (
    Fairness,
    Message,
    Node,
    Protocol,
    assume,
    check,
    climb,
    durable,
    eventually,
    on,
    recoverable,
    timeout,
)
from everyway.answer.answer import answer_of
from everyway.api.recheck import recheck_commands
from everyway.cli.frontier_summary import printing_frontier
from everyway.cli.options import ReportOptions
from everyway.cli.program import app
from everyway.explorer.control.bottleneck import BOUND_MESSAGES, Bottleneck
from everyway.explorer.safeguards.stalls import examination, long_partitions
from everyway.reports.brief_json import report_in_brief
from everyway.testing import CounterexampleFound, assert_holds, assert_survives


class Put(Message):
    attempt: int


class Stored(Message):
    attempt: int


@frozen
class Sender(Node):
    can_crash = False
    attempt: int = durable(0)
    done: bool = durable(False)

    @timeout
    def put(self):
        if not self.done:
            return self.become(attempt=self.attempt + 1).send("store", Put(self.attempt + 1))

    @on(Stored)
    def finish(self, reply):
        if reply.attempt == self.attempt:
            return self.become(done=True)


@frozen
class Store(Node):
    repeats: bool = True
    has_block: bool = durable(False)

    @on(Put)
    def keep(self, put):
        if self.repeats or not self.has_block:
            return self.become(has_block=True).send("sender", Stored(put.attempt))


class Upload(Protocol):
    """Right, but declares no fair repairs."""

    def nodes(self):
        return {"sender": Sender(), "store": Store()}

    def promises(self):
        return [eventually(lambda world: world["sender"].done, name="stored")]


class Repaired(Upload):
    """Right."""

    fairness = Fairness(restarts="weak", heals="weak")


class Silent(Repaired):
    """Wrong: the store ignores a retry, so one lost reply stalls the sender."""

    def nodes(self):
        return {"sender": Sender(), "store": Store(repeats=False)}


@frozen
class SingleAttempt(Sender):
    @timeout
    def put(self):
        if not self.attempt:
            return super().put()


class Once(Upload):
    """Finite, so that a lasting partition is a violation."""

    assumes = (assume(crashes=0, losses=0),)

    def nodes(self):
        return {"sender": SingleAttempt(), "store": Store()}


class Unsupervised(Once):
    assumes = (assume(partitions=0, losses=0),)


class Ending(NamedTuple):
    model: type
    options: dict
    step: str = ""
    """A pattern for a step of the run."""
    assumption: str = ""
    advice: tuple[str, str, str | None] = ("", "", "")
    """For a single check, an assertion and the automatic search, which is None if it cannot end that way."""


BOUND = {"bound": "sender.attempt=2"}
HEAL = ("--fairness heals=weak", 'fairness="weak,heals=weak"', 'heals="weak")')
RESTART = ("cannot restart: use --restarts 1", "cannot restart: use restarts=1", None)
FAIR_RESTART = (
    "--restarts 1 --fairness restarts=weak",
    'restarts=1, fairness="weak,restarts=weak"',
    'Fairness(restarts="weak")',
)
ENDINGS = {
    "violation without a restart": Ending(
        Unsupervised, {"crashes": 1}, "store receives put", advice=FAIR_RESTART
    ),
    "violation without a heal": Ending(Once, {"partitions": 1}, r"sender \| store", advice=HEAL),
    "stall without a heal": Ending(Upload, {"partitions": 1, **BOUND}, r"sender \| store", advice=HEAL),
    "stall without a restart": Ending(Repaired, {"crashes": 1, **BOUND}, "store crashes", advice=RESTART),
    "stall of a wrong design": Ending(Silent, {"losses": 1, **BOUND}, "loses stored|is lost"),
    "early heal": Ending(
        Repaired, {"partitions": 1, **BOUND}, assumption="the partition heals while sender.attempt"
    ),
    "limit": Ending(Once, {"losses": 0, "max_states": 2}, advice=("with --quick", "with --quick", None)),
}
FORMS = {"": {}, "--json": {"json": True}, "--brief": {"brief": True}}
ROUTES = ("check", "assert_holds", "assert_survives", "automatic")


def cases():
    for name, ending in ENDINGS.items():
        for route in ROUTES:
            if (route == "automatic" and ending.advice[2] is None) or (route, name) == (
                "assert_survives",
                "limit",
            ):
                continue
            marks = [pytest.mark.slow] if "bound" in ending.options or route == "automatic" else []
            if (route, ending.model) == ("automatic", Upload):
                marks.append(pytest.mark.campaign)
            yield pytest.param(ending, route, id=f"{name}: {route}", marks=marks)


def split_output(text, form):
    """Return the texts that must have the run, the assumptions and the advice."""
    if not form:
        return [" ".join(text.split())] * 3
    values = json.loads(text)
    advice = values["advice"] if form == "--json" else values.get("next", [])
    return text, " ".join(values.get("assumptions", [])), " ".join(advice)


def ask_check(ending):
    options = [f"--{name.replace('_', '-')}={value}" for name, value in ending.options.items()]
    for form in FORMS:
        words = ["check", f"{__file__}:{ending.model.__name__}", *options, *form.split()]
        yield split_output(CliRunner().invoke(app, words, catch_exceptions=False).stdout, form)


def ask_automatic_search(ending, capsys):
    found = climb(ending.model(), quick=True, max_work=0.5, workers=1, **ending.options)
    for form, options in FORMS.items():
        with printing_frontier(found, ReportOptions(**options), ["model"]):
            pass
        yield split_output(capsys.readouterr().out, form)


def ask_assertion(ending, assertion):
    with warnings.catch_warnings(record=True) as warned:
        warnings.simplefilter("always")
        try:
            assertion(ending.model(), **ending.options)
        except CounterexampleFound as failure:
            return " ".join(getattr(failure, "__notes__", [])), "", str(failure)
    return "", " ".join(str(warning.message) for warning in warned), ""


@pytest.mark.sampled(1)
@pytest.mark.parametrize(("ending", "route"), list(cases()))
def test_an_ending_is_the_same_by_every_route(monkeypatch, capsys, ending, route):
    monkeypatch.setattr(examination, "HEAL_FIRST_WORK", math.inf)  # that search only finds the waits too many
    monkeypatch.setattr(long_partitions, "HELD_STEPS", (8,))
    for_check, for_assertion, for_automatic = ending.advice
    if route == "check":
        outputs, expected = ask_check(ending), for_check
    elif route == "automatic":
        outputs, expected = ask_automatic_search(ending, capsys), for_automatic
    else:
        assertion = assert_holds if route == "assert_holds" else assert_survives
        outputs, expected = [ask_assertion(ending, assertion)], for_assertion
    for run, assumptions, advice in outputs:
        assert re.search(ending.step, run)
        assert ending.assumption in assumptions
        assert expected in advice
        assert ("raise " in advice) == ("max_states" in ending.options)
        assert ("heals=" in advice) == (ending.advice is HEAL)


@pytest.mark.parametrize(("is_saved", "is_link"), [(True, True), (True, False), (False, True)])
def test_the_advice_on_memory_names_the_checkpoint_only_if_a_link_has_many_values(is_saved, is_link):
    report = evolve(check(Once(), losses=0, max_states=2), stopped_by="max_memory")
    report.statistics.is_saved = is_saved
    report.statistics.bottleneck = Bottleneck("a part", 5_000, BOUND_MESSAGES if is_link else "")
    assert any("--checkpoint" in line for line in answer_of(report).advice()) == (is_saved and is_link)


class Beat(Message): ...


class BeatingSender(Sender):
    @timeout
    def beat(self):
        return self.send("store", Beat())


class ListeningStore(Store):
    @on(Beat)
    def listen(self):
        return None


class Beating(Repaired):
    def nodes(self):
        return {"sender": BeatingSender(), "store": ListeningStore(repeats=False, has_block=True)}


def test_a_stall_beside_a_heartbeat_has_one_round_and_shows_the_refusing_guard():
    report = check(Beating(), crashes=0, **BOUND)
    trace = answer_of(report).leading.trace
    assert (trace.round.first, trace.round.last, trace.all_marked) == (1, 2, [])
    assert trace.summary.startswith("2 steps")
    assert report_in_brief(report, [])["stall"]["conditions"][-1].endswith("self.has_block is true")


@frozen
class Worker(Node):
    done: bool = durable(False)

    @timeout
    def work(self):
        if not self.done:
            return self.become(done=True)


@pytest.mark.parametrize(
    ("kind", "command"),
    [(eventually, "everyway check job --crashes 1 --restarts 1 -p ends"), (recoverable, "the same search")],
)
def test_the_command_that_tests_a_fix_allows_the_advised_restart(kind, command):
    class Job(Protocol):
        def nodes(self):
            return {"worker": Worker()}

        def promises(self):
            return [kind(lambda world: world["worker"].done, name="ends")]

    found = climb(Job(), quick=True, max_work=0.5, workers=1)
    assert answer_of(found).advice()[-1] == 'fairness = Fairness(restarts="weak")'
    assert recheck_commands(found, ["job"], "the same search", math.inf) == (command,)
    assert check(Job(), crashes=1, restarts=1).outcome.value == (
        "violated" if kind is eventually else "holds"
    )
