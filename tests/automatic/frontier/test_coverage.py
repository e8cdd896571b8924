"""The automatic search reports a fault as survived only if it occurred."""

import json
import math
import time

import pytest
from attrs import frozen
from testkit.frontier_oracle import cell_state
from testkit.transfer import Transfer

from everyway import (
    Faults,
    Message,
    ModelError,
    Node,
    Outcome,
    Protocol,
    always,
    choice,
    climb,
    durable,
    on,
    parameter,
    possible,
    restart,
    strength,
    timeout,
)
from everyway.code import client, process, service
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.automatic.frontier.results.progress import stop_after
from everyway.explorer.automatic.frontier.storage.stored_results import from_stored, to_stored
from everyway.explorer.automatic.mutation import strength as mutation
from everyway.reports.frontier_json import exit_code
from everyway.reports.frontier_page import frontier_page
from everyway.reports.frontier_wording import describe_standing, extent_sections
from everyway.testing import CounterexampleFound, NoticeWarning, assert_survives

anything = always(lambda world: True, name="anything")


def search(model, *properties, **options):
    return climb(model, properties or None, within=math.inf, workers=1, **options)


def described(frontier, name):
    return [line for line, _ in describe_standing(frontier, frontier[name])]


class Hello(Message): ...


@frozen
class Listener(Node):
    heard: int = durable(0)

    @on(Hello)
    def hear(self):
        return self.become(heard=self.heard + 1)


@frozen
class Loner(Node):
    is_done: bool = durable(False)

    @choice
    def work(self):
        return None if self.is_done else self.become(is_done=True)


class Silent(Protocol):
    def nodes(self):
        return {"A": Loner(), "B": Loner()}

    def promises(self):
        return [anything]


def test_faults_without_anything_to_strike_are_reported_and_searched_once():
    seen = []
    found = search(
        Silent(),
        on_progress=lambda so_far: seen.append((so_far._climb.evidence, so_far._climb.dispatcher.current)),
    )
    # In the reduced search, partitions cost nothing.
    configs = [climb.space.subject(config)[1] for climb, config in seen if config not in climb.reduced]
    assert found.impossible == dict.fromkeys(
        ["losses", "duplicates", "partitions"], "no node sends a message"
    )
    assert described(found, "anything") == ["survives any number of crashes and restarts"]
    assert found.findings == ()
    assert {kind for one in (*found.covered, *found.not_covered) for kind in one.faults} == {
        "crashes",
        "restarts",
    }
    assert max(faults.partitions.count for faults in configs) == 1
    assert not any(faults.partitions and faults.crashes.count > 1 for faults in configs)
    assert "losses, duplicates and partitions have no effect" in frontier_page(found)


def test_more_faults_than_can_occur_are_not_survived():
    standing = search(Silent())["anything"]
    assert [cell_state(standing, "crashes", count) for count in (1, 2, 3)] == ["holds", "holds", "unused"]
    assert [cell_state(standing, "restarts", count) for count in (1, 2, 3)] == ["holds"] * 3


def test_a_partition_counts_if_a_promise_sees_it():
    def is_connected_or_up(world):
        return not world.is_partitioned or all(world.up)

    found = search(Silent(), always(is_connected_or_up, name="one at a time"))
    assert [str(one.combination) for one in found.mistakes] == ["1 crash + 1 partition"]


@frozen
class Announcer(Loner):
    has_announced: bool = durable(False)

    @restart
    def announce(self):
        return None if self.has_announced else self.become(has_announced=True).send("L", Hello())


heard_once = always(lambda world: world["L"].heard <= 1, name="heard once")


class AfterRestart(Protocol):
    def nodes(self):
        return {"A": Announcer(), "L": Listener()}


def test_a_fault_may_strike_only_after_another():
    found = search(AfterRestart(), heard_once)
    assert [one.combination.describe() for one in found.mistakes] == ["1 duplicate + 1 crash with restart"]
    assert found.impossible == {}
    assert found["heard once"].any_of[1] == ("crashes",)
    assert found.notices == ()  # the checks without a restart never send the message


@frozen
class Greeter(Node):
    is_loud: bool
    is_done: bool = durable(False)

    @choice
    def greet(self):
        if not self.is_done:
            return self.become(is_done=True).send(["L"] * self.is_loud, Hello())


@frozen
class Crowd(Protocol):
    greeters: int = parameter(1, at_least=1, no_more_than=2)

    def nodes(self):
        return {"L": Listener(), **{f"G{n}": Greeter(n == 1) for n in range(self.greeters)}}


def test_a_fault_may_strike_only_at_a_larger_size():
    found = search(Crowd(), heard_once, on_progress=stop_after(60, 10**6, stop_at_first_bug=True))
    assert [str(one.combination) for one in found.mistakes] == ["1 duplicate (greeters = 2)"]
    assert "duplicates" not in found.impossible
    assert not any("duplicates" in one.faults for one in found["heard once"].survived)


def test_a_search_without_a_bug_reports_its_extent():
    found = search(Crowd(), anything)
    assert extent_sections(found)["covered"][0].startswith(
        "up to greeters = 2 without faults; 1 crash; 3 crashes with restart;"
    )
    assert found["anything"].most_survived("crashes") == math.inf
    assert all(one.parameters.get("greeters", 1) <= 2 for one in found.not_covered)
    assert "4 crashes with restart" not in [one.describe() for one in found.covered]
    stopped = search(
        Transfer(), always(lambda world: len(world.in_flight()) < 9), on_progress=stop_after(1, 10**6)
    )
    assert extent_sections(stopped) == {
        "covered": ["no faults"],
        "not covered": ["1 loss; 1 duplicate; 1 crash; 1 partition"],
    }


@frozen
class Sleeper(Loner):
    @timeout
    def wake(self):
        return None

    @restart
    def recover(self):
        return self.become(is_done=False)


class Sleeping(Silent):
    def nodes(self):
        return {"A": Sleeper()}


def test_notices_that_no_check_refutes_are_reported_and_fail_a_strict_search():
    found, strict = search(Sleeping(), quick=True), search(Sleeping(), quick=True, strict=True)
    assert [one.code for one in found.findings] == ["timeouts-never-fired"]
    assert found.notices == (found.findings[0].text,)
    assert found.notices[0] in frontier_page(found)
    assert (exit_code(found), exit_code(strict)) == (0, 1)
    assert search(Silent(), quick=True, strict=True).outcome is Outcome.HOLDS


def test_a_fault_that_was_asked_for_and_cannot_occur_is_a_notice():
    with pytest.warns(NoticeWarning, match="losses cannot occur in this model: no node sends a message"):
        assert assert_survives(Silent(), losses=2, crashes=4, within=math.inf).is_done
    with pytest.raises(CounterexampleFound, match="restarts cannot occur in this model: nothing crashes"):
        assert_survives(Silent(), restarts=1, strict=True, within=math.inf)


def test_a_restricted_budget_is_an_assumption():
    assert search(Silent(), faults=Faults(crashes="1:A"), quick=True).assumptions == (
        "crashes affect only A",
    )


def test_an_impure_promise_is_refused():
    with pytest.raises(ModelError, match="time"):
        search(Silent(), always(lambda world: time.time() > 0, name="clock"))


def test_coverage_survives_the_journal():
    result = CachedChecker(Check.of(Sleeping())).run(Faults(crashes=1, losses=1))
    stored = json.loads(json.dumps(to_stored(result), default=sorted))
    assert from_stored(stored).coverage == result.coverage


# Production code.


class Ledger:
    def __init__(self):
        self.credits = 0

    def credit(self):
        self.credits += 1


async def webhook(ledger):
    await ledger.credit()


async def webhook_with_typo(ledger):
    await ledger.credit()
    "ok".lowr()


async def deliver(api):
    await api.webhook()


class Webhooks(Protocol):
    handler = staticmethod(webhook)

    def nodes(self):
        api = process(self.handler, ledger="ledger")
        return {"sender": client(deliver, api="api"), "api": api, "ledger": service(Ledger)}

    def promises(self):
        return [
            always(lambda world: world["ledger"].credits <= 1, name="credited once"),
            possible(lambda world: world["ledger"].credits == 1, name="credited"),
        ]


class Repeated(Webhooks):
    links = {("sender", "api"): "at-least-once"}  # noqa: RUF012


async def deliver_to_typo(api):
    await api.webhook_with_typo()


class Typo(Webhooks):
    def nodes(self):
        api = process(webhook_with_typo, ledger="ledger")
        return {"sender": client(deliver_to_typo, api="api"), "api": api, "ledger": service(Ledger)}


def test_calls_are_duplicated_only_at_least_once():
    stop = stop_after(10, 10**6, stop_at_first_bug=True)
    found = search(Webhooks(), on_progress=stop)
    assert "at-least-once" in found.impossible["duplicates"]
    assert [one.property.name for one in found.standings] == ["credited once", "credited"]
    assert [str(one.combination) for one in search(Repeated(), on_progress=stop).mistakes] == ["1 duplicate"]


@pytest.mark.parametrize("asked", ["credited once", "credited"])
def test_an_exception_in_the_code_is_found_whichever_promise_is_selected(asked):
    found = search(Typo(), asked, on_progress=stop_after(10, 10**6, stop_at_first_bug=True))
    assert [(one.verdict.property.name, one.combination.size) for one in found.mistakes] == [
        ("no mistakes", 0)
    ]


# Mutants, and limits.


@pytest.mark.slow
def test_a_promise_that_the_original_violates_detects_no_mutant():
    too_short = search(Transfer(), on_progress=stop_after(1, 10**6))
    found = strength(Transfer(), within=math.inf, workers=1, frontier=too_short)
    # Transfer itself is broken by a duplicate, so the promise is no evidence against a mutant there.
    assert {str(one.combination) for one in found.noticed} == {"nothing failing"}
    assert found.unnoticed


@frozen
class Spinner(Node):
    count: int = durable(0)

    @choice
    def step(self):
        left = 1
        while left > 0:
            left = left - 1
        return self.become(count=1)


class Spinning(Silent):
    def nodes(self):
        return {"A": Spinner()}


@pytest.mark.slow
def test_a_mutant_that_never_returns_is_left_out(monkeypatch):
    monkeypatch.setattr(mutation, "MUTANT_TIME_SHARE", 0)
    found = strength(Spinning(), within=10_000, workers=1, frontier=search(Spinning(), quick=True))
    assert found.left >= 1
    assert "takes 'left' for 'left - 1'" not in [one.words for one in found.attempts]
    assert not found.is_interrupted


@frozen
class Stuck(Loner):
    @restart
    def recover(self):
        while True:
            pass


@pytest.mark.parametrize("workers", [1, 2])
def test_a_check_that_the_time_limit_ends_leaves_the_search_unfinished(workers):
    found = climb(Hanging(), within=0.3, workers=workers)
    assert not found.is_done
    assert not found["anything"].budgets.holds({"crashes": 1, "restarts": 1})


class Hanging(Silent):
    def nodes(self):
        return {"A": Stuck()}


def test_nothing_holds_without_memory():
    found = search(Silent(), max_memory="1M")
    assert (found.outcome, found.is_done, found.is_out_of_memory) == (Outcome.UNKNOWN, False, True)


@frozen
class Member(Node): ...


@frozen
class Club(Protocol):
    members: int = parameter(2)

    def nodes(self):
        return {f"N{number}": Member() for number in range(self.members)}


def test_what_is_survived_names_its_scope_if_a_larger_size_has_a_bug():
    found = search(Club(), always(lambda world: len(world) < 3, name="small"), max_work=1)
    first, second = described(found, "small")
    assert first.startswith("broken without faults (members = 3), from the start")
    assert second.startswith("with the default parameters, ")
