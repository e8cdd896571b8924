"""A promise that fails while a node stays down also gets an answer for the runs in which the node comes back."""

import json
import math
import shlex
from functools import cache, partial
from unittest import mock

import pytest
from attrs import evolve, frozen
from rich.console import Console
from testkit.planning import bare_climb, omit_stages
from testkit.random_cases import campaign_except
from typer.testing import CliRunner

from everyway import (
    Fairness,
    Message,
    Node,
    Outcome,
    Protocol,
    assume,
    check,
    choice,
    climb,
    compare,
    durable,
    eventually,
    on,
    recoverable,
    restart,
    timeout,
    volatile,
)
from everyway.answer import repairs
from everyway.answer.dead_nodes import advise_on_repairs
from everyway.answer.frontier_commands import further_commands
from everyway.answer.repair_advice import describe_results_with_repairs
from everyway.cli.frontier_summary import printing_frontier, summarize_standings
from everyway.cli.options import ReportOptions
from everyway.cli.program import app
from everyway.explorer.automatic.frontier.checks import tasks
from everyway.explorer.automatic.frontier.frontier import Ending
from everyway.invariants import atomic_commit
from everyway.invariants.atomic_commit import Decision, Vote
from everyway.reports.frontier_json import as_json, exit_code
from everyway.reports.frontier_table import cell, footnotes
from everyway.reports.frontier_verdict import describe_outcome
from everyway.testing import CounterexampleFound, assert_holds, assert_survives

pytestmark = pytest.mark.slow


class Ballot(Message): ...


class Result(Message): ...


@frozen
class Coordinator(Node):
    decision: Decision | None = durable(None)

    @on(Ballot)
    def decide(self, ballot, sender):
        return self.become(decision=Decision.COMMIT).send(sender, Result())


@frozen
class Participant(Node):
    vote: Vote | None = durable(None)
    decision: Decision | None = durable(None)
    is_asking: bool = durable(False)

    @choice
    def cast(self):
        if self.vote is None:
            return self.become(vote=Vote.YES, is_asking=True).send("C", Ballot())

    @timeout
    def ask_again(self):
        if self.is_asking and self.decision is None:
            return self.send("C", Ballot())

    @on(Result)
    def learn(self):
        return self.become(decision=Decision.COMMIT)


@frozen
class Forgetful(Participant):
    is_asking: bool = volatile(False)


def ends(world):
    return world["P"].decision is not None


class Right(Protocol):
    participant = Participant()

    def nodes(self):
        return {"C": Coordinator(), "P": self.participant}

    def promises(self):
        return [eventually(ends)]


class Wrong(Right):
    participant = Forgetful()


class Limited(Wrong):
    assumes = (assume("ends", crashes=0, partitions=0),)


def search(model, *promises):
    return climb(
        model, promises or None, within=math.inf, max_work=1, workers=1, quick=True, stop_at_bug=True
    )


search_once = cache(search)
"""For tests that patch no part of the search."""
ENDS = {kind: kind(ends) for kind in (eventually, recoverable)}


@pytest.mark.parametrize("kind", campaign_except(ENDS, eventually))
@pytest.mark.parametrize(
    ("model", "effect", "fails"),
    [(Right, "unless {} restarts", False), (Wrong, "even if crashed nodes restart", True)],
)
def test_plain_check_gives_both_answers(kind, model, effect, fails):
    found = search_once(model, ENDS[kind])
    standing = found["ends"]
    assert describe_outcome(found) in [
        f'Bug found: 1 crash breaks "ends", {effect.format(node)}.' for node in "CP"
    ]
    assert cell(standing, "crashes").text == "fails at 1"
    assert (cell(standing, "restarts").text == "fails at 1") is fails
    assert (as_json(found)["promises"][0]["broken_despite_repairs"] is not None) is fails


def test_a_partition_that_heals_gets_its_own_answer():
    standing = search_once(Right, ENDS[eventually])["ends"]
    assert cell(standing, "partitions").text == "fails at 1"
    assert [text for text, _ in footnotes(standing, ["partitions"])] == [
        "if partitions heal: survives any number of them"
    ]


@pytest.mark.campaign
def test_the_second_search_uses_the_tables_of_the_first():
    def count_tables(run):
        with mock.patch.object(tasks, "CachedChecker", wraps=tasks.CachedChecker) as built:
            return run(Right()).repair_work > 0, built.call_count

    has_searched, tables = count_tables(search)
    alone = partial(bare_climb, max_work=1, quick=True, stop_at_bug=True)
    assert (has_searched, count_tables(alone)) == (True, (False, tables))


def test_a_declared_limit_does_not_hide_the_run_with_a_restart(capsys):
    found = search_once(Limited)
    with printing_frontier(found, ReportOptions(verbose=True), ["m.py"]):
        pass
    text = " ".join(capsys.readouterr().out.split())
    assert exit_code(found) == 0, text
    assert "! ends: violated by 1 crash with restart" in text
    assert text.rpartition("Known limit: ")[2].startswith(
        'the failure of "ends" remains after 1 crash with restart; no unexpected violation was found.'
    )


class WithoutRestarts(Wrong):
    assumes = (assume("ends", restarts=0),)


def test_a_declared_limit_is_no_part_of_the_bug(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")
    assert describe_outcome(search(WithoutRestarts)).endswith("never restarts.")


@pytest.mark.parametrize("outcome", [Outcome.VIOLATED, Outcome.UNKNOWN])
def test_a_known_limit_has_its_own_mark_whatever_the_outcome_of_its_promise(outcome):
    found = search_once(Limited)
    found = evolve(found, standings=(evolve(found["ends"], outcome=outcome),), ended_by=Ending.BUG)
    results = summarize_standings(found, Console(), is_verbose=True).results
    assert {line.mark for line in results if line.text.startswith("known limit")} == {"!"}
    reason = "undecided within the protocol's assumptions: the search ended soon after finding a bug"
    assert (reason in [line.text for line in results]) == (outcome is Outcome.UNKNOWN)


@pytest.mark.campaign
def test_one_edit_serves_all_promises_and_keeps_the_declared_fairness():
    class Strong(Right):
        fairness = Fairness(choices="strong")

    advice = advise_on_repairs(search(Strong, eventually(ends), recoverable(ends, name="can end")))
    assert list(advice) == [
        "to check only runs where nodes restart and partitions heal, declare:",
        'fairness = Fairness(choices="strong", restarts="weak", heals="weak")',
    ]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("assumptions", [(), (assume("recovery", crashes=0),)])
@pytest.mark.parametrize(("base", "outcome"), [(Right, Outcome.HOLDS), (Wrong, Outcome.VIOLATED)])
def test_recovery_passes_only_the_design_that_recovers(base, outcome, assumptions, monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")

    class Commit(base):
        assumes = assumptions

    promises = [one for one in atomic_commit.with_recovery if one is not atomic_commit.commit_validity]
    assert search(Commit, *promises).outcome is outcome


@pytest.mark.parametrize("engine", ["auto", "reference"])
@pytest.mark.parametrize(("model", "answer"), [(Right, '"ends" holds if'), (Wrong, '"ends" also fails if')])
def test_a_single_check_keeps_its_verdict_and_adds_the_second_answer(model, answer, engine):
    report = check(model, crashes=1, restarts=1, engine=engine)
    assert report.trace(report["ends"]).lasting in ("C never restarts", "P never restarts")
    with mock.patch.object(repairs, "decide_further", wraps=repairs.decide_further) as searched_again:
        [line] = describe_results_with_repairs(report)
    assert line.startswith(f"{answer} crashed nodes restart.")
    has_own_search = len(searched_again.call_args.args) == 2  # a third argument is the finished search
    assert (report.outcome, has_own_search) == (Outcome.VIOLATED, engine == "reference")


def test_a_second_search_that_is_not_small_is_left_to_the_user(monkeypatch):
    monkeypatch.setattr(repairs, "MAX_STATES", 3)
    assert list(describe_results_with_repairs(check(Right, crashes=2, restarts=1))) == [
        'to check "ends" for the runs in which crashed nodes restart, use --restarts 2 --fairness restarts=weak'
    ]


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
@pytest.mark.parametrize("kind", [eventually, recoverable])
@pytest.mark.parametrize(("model", "answer"), [(Right, "holds"), (Wrong, "also fails")])
def test_a_check_without_restarts_says_what_they_would_change(assertion, kind, model, answer):
    advice = f'{answer} if crashed nodes restart. .* use restarts=1, fairness="weak,restarts=weak"'
    with pytest.raises(CounterexampleFound, match=advice):
        assertion(model, kind(ends), crashes=1)


def test_restarts_are_not_advised_to_a_model_that_excuses_them():
    report = check(WithoutRestarts, crashes=1)
    assert (report.trace(report["ends"]).lasting, list(describe_results_with_repairs(report))) == ("", [])


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
@pytest.mark.parametrize(("model", "answer"), [(Right, "holds"), (Wrong, "also fails")])
def test_an_assertion_gives_the_second_answer_and_the_keyword(assertion, model, answer):
    with pytest.raises(CounterexampleFound, match=f'{answer} if crashed .*fairness="weak,restarts=weak"'):
        assertion(model, crashes=1, restarts=1)


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_the_advice_of_an_assertion_covers_all_its_faults(assertion):
    with pytest.raises(CounterexampleFound, match='use restarts=2, fairness="weak,restarts=weak,heals=weak"'):
        assertion(Right, crashes=2, restarts=1, partitions=1)


def test_a_promise_that_the_goal_stays_reachable_gets_the_keyword_too():
    with pytest.raises(CounterexampleFound, match=r'holds if .* use fairness="weak,restarts=weak"'):
        assert_survives(Right, recoverable(ends), crashes=1, restarts=1)


def test_an_assumption_of_no_crashes_beside_fair_restarts_is_pointed_out(monkeypatch):
    omit_stages(monkeypatch, "pairs of faults", "more faults")

    class Contradictory(Limited):
        fairness = Fairness(restarts="weak", heals="weak")

    [advice] = advise_on_repairs(search(Contradictory))
    assert advice.endswith("remove crashes=0 from assumes")


@pytest.mark.parametrize("assertion", [assert_holds, assert_survives])
def test_an_assertion_says_that_fair_restarts_need_a_budget(assertion):
    with pytest.raises(CounterexampleFound, match="a node cannot restart: use restarts=1"):
        assertion(Right, crashes=1, fairness="restarts=weak")


@pytest.mark.parametrize(("model", "outcome"), [("Right", "holds"), ("Wrong", "violated")])
def test_the_json_of_a_single_check_has_the_second_answer(model, outcome):
    result = CliRunner().invoke(
        app, ["check", f"{__file__}:{model}", "--crashes=1", "--restarts=1", "--json"]
    )
    assert json.loads(result.stdout)["verdicts"][0]["with_repairs"]["outcome"] == outcome


@pytest.mark.campaign
def test_fair_restarts_are_not_advised_to_a_model_that_assumes_none():
    class NeverRestarts(Wrong):
        assumes = (assume(restarts=0, partitions=0),)

    assert list(advise_on_repairs(search(NeverRestarts))) == []


@pytest.mark.campaign
def test_a_declared_limit_on_blocking_says_that_recovery_is_not_checked():
    class MayBlock(Wrong):
        assumes = (assume("non-blocking", losses=0, crashes=0, partitions=0),)

    [advice] = advise_on_repairs(search(MayBlock, atomic_commit.non_blocking))
    assert advice.endswith("add atomic_commit.recovery to promises()")
    assert search(MayBlock, atomic_commit.non_blocking, atomic_commit.recovery).outcome is Outcome.VIOLATED


@pytest.mark.parametrize("kind", campaign_except(ENDS, eventually))
def test_compare_tells_a_design_that_recovers_from_one_that_does_not(kind):
    found = {model: search_once(model, ENDS[kind]) for model in (Right, Wrong)}
    with mock.patch("everyway.api.compare.climb", lambda model, *_, **__: found[type(model)]):
        [difference] = compare(Right(), Wrong(), [ENDS[kind]]).differences
    assert (difference.breaker, difference.broken.combination.faults) == (1, {"crashes": 1, "restarts": 1})


def test_the_first_suggested_command_shows_the_run_with_a_restart():
    command = next(further_commands(search_once(Limited), [f"{__file__}:Limited"]))
    result = CliRunner().invoke(app, shlex.split(command)[1:])
    assert (result.exit_code, "P restarts" in result.stdout) == (1, True)


@frozen
class ResumingOnce(Forgetful):
    has_resumed: bool = durable(False)

    @restart
    def resume(self):
        if self.vote is not None and not self.has_resumed:
            return self.become(is_asking=True, has_resumed=True)


class Fragile(Right):
    participant = ResumingOnce()


def test_the_verdict_names_a_bug_in_the_second_recovery():
    assert describe_outcome(search(Fragile)).endswith('2 crashes with restart break "ends".')
