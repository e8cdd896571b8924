"""A design for each notice and assumption. It is green only if the finding states a scope.

A new kind of finding needs an entry in ``KINDS`` and a row here. If its broken design passes, then either make the kind
withhold the pass, or say in the row's ``scope`` why the question that was asked has been answered.
"""

import inspect
import math
import os
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

import pytest
from testkit import doubtful_code as code
from testkit import handover, hidden_runs, outage_designs
from testkit import hidden_bugs as bugs
from testkit import withheld_passes as withheld
from testkit.automata import REPLY, Automata, Automaton, X, Y, Z, awaiting
from testkit.finding_codes import EVERYWHERE, finding_codes
from testkit.hidden_bugs import DoubleCharge, model_of
from testkit.planning import keep_stages, replace_stage, set_limits

from everyway import (
    Fairness,
    Faults,
    Outcome,
    Timing,
    always,
    always_eventually,
    at_most,
    check,
    climb,
    eventually,
    never,
    possible,
)
from everyway.answer.answer import answer_of
from everyway.code import postgres, sqlite
from everyway.explorer.check import NO_FAULT_TRIED
from everyway.explorer.conclusion import more_copies, rules, slow_choices
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.engines.tables.symmetry import symmetry
from everyway.explorer.mistakes.purity import Purity
from everyway.language.finding_kinds import KINDS
from everyway.language.semantics.timeouts import retry_cycles
from everyway.testing import assert_survives, load_module


class Row(NamedTuple):
    """A check of a design that has some finding."""

    run: Callable
    """It returns the result, and may take the fixture ``monkeypatch`` or ``tmp_path``."""
    scope: str = ""
    """Why the result may be green; empty if it must not be."""
    exposed_by: Callable | None = None
    """A check outside that scope, which finds the bug."""
    needs_postgres: bool = False


# The reasons why a pass stands.
AS_WRITTEN = "the model was checked as written, and every promise that was asked for is true of it"
ASKED = "the user or the model has set this limit, and the verdict states it"
NAMED_FAULT = "it is a rule of the semantics, and a fault or an option that the finding names lifts it"
STATED_SIZE = "an infinite search needs some limit, and the verdict states the one that was searched"
SAMPLED = "it qualifies a safeguard of the search, and no run was left out"
ONLY_SLOWER = "states were searched more than once, and no run was left out"
ENVIRONMENT = (
    "the manual defines the environment of production code in this way, and right code has the finding too"
)


class Tables(Automata):
    """Each table of transitions uses only some of the messages and handlers."""

    may_be_unused = (X, Y, Z, "receive", "choose", "optional", "expire", "recover", "notice", "timeouts")


def automatic(model, *promises, **options):
    return climb(model, promises or None, **{"within": math.inf, "max_work": 0.3, "workers": 1} | options)


def with_shop(shop, bank=None, **options):
    return partial(check, DoubleCharge(shop, bank or bugs.Bank()), **options)


def with_bank(bank):
    return with_shop(bugs.RetryingShop(), bank)


def as_written(shop, bank):
    """Return the row of a mistake without which the design is ``DoubleCharge``. No related model uses its parts."""
    run = partial(check, model_of(shop=shop, bank=bank), DoubleCharge().promises())
    return Row(run, AS_WRITTEN, partial(check, DoubleCharge()))


def slip(run):
    """Return the row of a slip without which the design is ``DoubleCharge``."""
    return Row(run, exposed_by=partial(check, DoubleCharge()))


def with_option(run, scope, **options):
    """Return the row of a bug that further options expose."""
    return Row(run, scope, partial(run, **options))


def in_phase(node, phase):
    return lambda world: world[node].phase == phase


def are_both_hasty(world):
    return all(node.phase == 2 for node in world)


def raise_memory_error(*_):
    raise MemoryError


def check_with_lost_states(*, monkeypatch):
    monkeypatch.setattr(
        "everyway.explorer.engines.decision_diagrams.space.StateSpace.explore", lambda _: None
    )
    return check(DoubleCharge(), engine="diagrams")


def check_without_memory_for_audit(*, monkeypatch):
    monkeypatch.setattr(TableSearch, "recall", raise_memory_error)
    return check(DoubleCharge(bugs.Shop()))


def check_without_memory_for_purity(*, monkeypatch):
    monkeypatch.setattr(Purity, "confirm", raise_memory_error)
    return check(DoubleCharge(bugs.Shop()))


UNLISTED = """
from everyway import always
from testkit.hidden_bugs import DoubleCharge

@always
def charged_once(world):
    return world["bank"].taken <= 1

class Payment(DoubleCharge):
    def promises(self):
        return [always(lambda world: world["bank"].taken >= 0, name="safe")]
"""


def check_with_unlisted_promise(*, tmp_path):
    (tmp_path / "payment.py").write_text(UNLISTED, encoding="utf-8")
    return check(load_module(tmp_path / "payment.py").Payment())


def check_after_an_edit(*, tmp_path):
    names = {"__name__": "edited"}
    exec(compile(UNLISTED, tmp_path / "edited.py", "exec"), names)
    (tmp_path / "edited.py").write_text(UNLISTED.replace(">= 0", ">= 1"), encoding="utf-8")
    return check(names["Payment"]())


def check_without_source():
    names = {"__name__": "typed_in"}
    exec(UNLISTED, names)
    return check(names["Payment"]())


def check_refinement_without_a_step():
    from everyway.models.two_phase_commit import TwoPhaseCommit
    from everyway.proofs.bridge.refinement_check import check_refinement
    from everyway.proofs.bridges.two_phase_commit import TwoPhaseCommitBridge
    from everyway.proofs.cli.refinement_report import as_report

    return as_report(check_refinement(TwoPhaseCommitBridge(TwoPhaseCommit(participants=1)), faults=Faults()))


def check_of_a_goal_only(**options):
    is_sold = possible(lambda world: world["stock"].units == 0, name="sells")
    return check(code.sale(code.misspell_later), is_sold, engine="reference", **options)


def search_with_small_slices(*, monkeypatch):
    """Only single faults are planned, with so little work for each that three terms do not fit."""
    monkeypatch.setattr("everyway.explorer.automatic.frontier.knowledge.bounding.FIRST_RISES", 3)
    monkeypatch.setattr(
        "everyway.explorer.portfolio.adapters.reduced.ReducedEngine.obstacle", lambda *_: "it is off"
    )
    keep_stages(monkeypatch, "single faults", "cheap cells", "smaller bounds")
    replace_stage(monkeypatch, "single faults", lambda state: iter([state.samples([state.space.default])]))
    set_limits(monkeypatch, MIN_SLICE_WORK=0.05, CELL_WORK=0.05)
    return automatic(bugs.Repairs(), max_work=100)


def search_with_one_attempt(*, monkeypatch):
    """The chosen bound is as low as that of a large model."""
    monkeypatch.setattr("everyway.explorer.automatic.frontier.knowledge.bounding.FIRST_RISES", 1)
    keep_stages(monkeypatch, "single faults", "cheap cells")
    return automatic(bugs.Ballots(), max_work=5)


def check_with_short_repeat(*, monkeypatch):
    monkeypatch.setattr(more_copies, "REPEAT_FACTOR", 0.01)
    no_backlog = always(lambda world: len(world.in_flight()) < 2, name="no backlog")
    model = bugs.ShortQueue(bugs.PollingShop(), bugs.CappedBank(12))
    return check(model, [no_backlog, *model.promises()], engine="reference")


def check_with_sampled_symmetry(*, monkeypatch):
    monkeypatch.setattr(symmetry, "MAX_RENAMED_CALLS", 5)
    return check(bugs.Levels())


def check_with_short_lookahead(*, monkeypatch):
    monkeypatch.setattr(retry_cycles, "MAX_RETRY_CYCLE_WORLDS", 1)
    retries = Automaton(((0, "timeout", 1, "C!x"), (1, "timeout", 0, "C!x")))
    return check(Tables((retries, awaiting("A", (0, "timeout", 1)), Automaton())), never(in_phase("B", 1)))


def check_without_fork(*, monkeypatch):
    monkeypatch.delattr(os, "fork")
    return check(code.sale(code.take_one))


def check_with_library(name, *, monkeypatch):
    return check(code.sale_that_asks(code.install_library(monkeypatch), name))


def check_with_state_in_library(*, monkeypatch):
    return check(code.sale_with_state_in(code.install_library(monkeypatch)))


def in_code(*buyers, scope=ENVIRONMENT, **options):
    return Row(lambda: check(code.sale(*buyers, **options)), scope)


def in_sqlite(adapter, sql, scope=ENVIRONMENT):
    return Row(lambda: check(code.SqlSale(sqlite(adapter, code.SCHEMA), sql)), scope)


def in_postgres(adapter, schema=code.SCHEMA, *, buyers, scope=ENVIRONMENT):
    def run():
        return check(code.SqlSale(postgres(adapter, schema), code.TAKE, buyers))

    return Row(run, scope, needs_postgres=True)


HEARTBEATS = model_of(A=bugs.Beater(), monitor=bugs.Monitor())
IS_DRAINED = always_eventually(lambda world: not world.in_flight(), name="safe")
IS_QUIET = always(lambda world: not world.in_flight(), name="safe")
FIRES = eventually(lambda world: world["watchdog"].has_fired, name="safe")
THREE_TIMERS = Tables((Automaton(((0, "timeout", 1, "D!x"),)),) * 3 + (Automaton(),))
MERE_REPLIES = Tables(
    (Automaton(((0, "timeout", 0, "B!x"),)), awaiting("A", (0, "x", REPLY, "A!y"), (0, "timeout", 1)))
)
RENEWED_LEASE = Tables(
    (Automaton(((0, "timeout", 1, "B!x"),), ("B",)), awaiting("B", (0, "timeout", 1), (0, "x", 2)))
)

HASTY = Automaton(((0, "choice", 1), (0, "timeout", 2)))
TWO_HASTY_NODES = Tables((HASTY, HASTY))
X_BEFORE_Y = Tables((Automaton(((0, "choice", 1, "B!x", "B!y"),)), Automaton(((0, "x", 1), (0, "y", 2)))))
FLICKERING = Tables((Automaton(((0, "choice", 1), (1, "choice", 0))), Automaton(((0, "choice", 1),))))
STARVING = model_of(A=bugs.Dawdler())
IS_CHARGED = eventually(lambda world: world["bank"].taken > 0)

ROWS = {
    # The promise could not have failed.
    "nothing-promised": Row(partial(check, withheld.NothingPromised())),
    "slip-in-promise": Row(partial(check, withheld.EnumAsString())),
    "promise-saw-nothing": Row(partial(check, withheld.LockNeverHeld())),
    "satisfied-by-fault": Row(partial(check, withheld.SatisfiedByCrash(), crashes=1, restarts=1)),
    "promise-empty": Row(partial(check, hidden_runs.EmptyLog()), "", partial(check, hidden_runs.EmptyLog(1))),
    "dead-part": Row(with_shop(bugs.ShopWithFalseGuard())),
    "goal-needs-duplicate": Row(partial(automatic, hidden_runs.Quorum())),
    "goal-needs-excluded-fault": Row(partial(automatic, hidden_runs.QuorumOverTcp())),
    # Something that was asked for was not searched.
    "start-outside-boundary": Row(partial(check, withheld.StartOutsideBoundary())),
    "faults-beyond-bound": Row(partial(check, withheld.LateLockout(), losses=5, bound="client.attempt=3")),
    "retries-excluded": Row(search_with_one_attempt),
    "unlimited-losses-outlasted": with_option(
        partial(check, withheld.UnfencedFailover(), losses="any"), "", premature=1
    ),
    "crashes-not-tried": Row(partial(automatic, withheld.UndeclaredField())),
    "fault-not-tried": with_option(with_shop(bugs.RestartingShop(), restarts=1), "", crashes=1),
    "check-failed": Row(partial(automatic, withheld.ErrorAfterManyRestarts(), max_work=1)),
    # The search could not be trusted.
    "engine-fault": Row(check_with_lost_states),
    "source-differs": Row(check_after_an_edit),
    "not-audited": Row(check_without_memory_for_audit),
    "not-asked-again": Row(check_without_memory_for_purity),
    # A part of the model had no effect.
    "premise-never-true": Row(
        partial(check, bugs.UnmetPremise()),
        "the implication is true, and a right design meets many premises only under other faults",
        partial(check, DoubleCharge()),
    ),
    "promise-never-used": Row(check_with_unlisted_promise),
    "message-never-sent": as_written(bugs.ShopWithFalseGuard(), bugs.Bank()),
    "message-never-received": as_written(bugs.RetryingShop(), bugs.DeferringBank()),
    "message-without-handler": Row(with_bank(bugs.SimpleBank())),
    "message-always-ignored": as_written(bugs.RetryingShop(), bugs.IgnoringBank()),
    "handler-never-ran": as_written(bugs.ShopWithFalseGuard(), bugs.Bank()),
    "action-never-happened": Row(partial(check, bugs.Account()), AS_WRITTEN),
    "action-never-taken": Row(
        check_refinement_without_a_step, "a refinement need not use every action of a theory"
    ),
    "timeouts-never-fired": as_written(bugs.ShopWithFalseTimerGuard(), bugs.Bank()),
    "fault-never-spent": Row(
        partial(check, hidden_runs.EmptyLog(1), IS_QUIET, losses=1), "the model has no such fault"
    ),
    "handler-without-decorator": slip(with_shop(bugs.ShopWithoutDecorator())),
    "ineffective-code": slip(with_bank(bugs.BankWithUnusedSum())),
    "method-not-called": slip(with_shop(bugs.ShopWithUncalledMethod())),
    "misspelt-name": slip(partial(check, bugs.MisspeltStart(bugs.Shop()))),
    "unread-setting": with_option(partial(check, bugs.UnreadSetting(bugs.Shop())), "", duplicates=1),
    "tuple-of-steps": Row(partial(check, bugs.ChargedAndRecorded(bugs.ShopWithTuple()))),
    # The model or the command has limited the scope.
    "no-fault-tried": Row(
        partial(check, DoubleCharge(bugs.Shop(), bugs.SimpleBank())),
        "the function check() tries only the faults that are named, and its result says so",
        with_shop(bugs.Shop(), duplicates=1),
    ),
    "faults-restricted": Row(
        partial(automatic, withheld.ForgetfulPayment(), crashes=at_most(1, "bank")),
        ASKED,
        partial(check, withheld.ForgetfulPayment(), crashes=1, restarts=1),
    ),
    "search-bounded": Row(partial(check, bugs.Terms(), bound="voter.term=3"), ASKED),
    "search-pruned": Row(partial(check, bugs.FewTerms()), ASKED),
    "states-excused": Row(partial(check, bugs.ExcusedRecovery()), ASKED, partial(check, DoubleCharge())),
    "fair-repairs": Row(
        partial(automatic, bugs.NeedsRestart(bugs.Shop())),
        ASKED,
        partial(check, bugs.NeedsRestart(bugs.Shop()), crashes=1, fairness=Fairness(restarts="none")),
    ),
    "model-narrowed": Row(
        partial(assert_survives, bugs.Narrowed(), crashes=0),
        ASKED,
        partial(check, bugs.Narrowed(is_patient=False)),
    ),
    "optional-step-required": Row(
        partial(check, bugs.OptionalCharge(bugs.ImpatientShop()), fairness=Fairness()),
        ASKED,
        partial(check, bugs.OptionalCharge(bugs.ImpatientShop())),
    ),
    "implicit-promise-undecided": with_option(
        partial(check_of_a_goal_only, stop_when_decided=True),
        "only a goal was asked for, and a run reaches it",
        stop_when_decided=False,
    ),
    # The search has chosen the scope.
    "bound-lowered": Row(
        search_with_small_slices,
        STATED_SIZE,
        partial(check, bugs.Repairs(), crashes=1, restarts=1, bound="voter.term=3", stop_when_decided=True),
    ),
    "further-search-bounded": Row(partial(automatic, hidden_runs.Reminders(), max_work=5), STATED_SIZE),
    "early-heal": Row(
        partial(
            check,
            HEARTBEATS,
            IS_DRAINED,
            partitions=1,
            bound={"messages": 3},
            fairness=Fairness(heals="weak"),
        ),
        ASKED,
    ),
    "fewer-copies": Row(check_with_short_repeat),
    "symmetry-sampled": Row(
        check_with_sampled_symmetry, "the model declares the symmetry, and a sample confirms it"
    ),
    "source-not-found": Row(check_without_source, SAMPLED),
    # A rule of the semantics has left out runs.
    "copy-withheld": with_option(
        partial(check, bugs.ShortQueue(bugs.PollingShop(), bugs.CappedBank(1))), STATED_SIZE, copies=3
    ),
    "requests-merged": Row(
        partial(check, bugs.FewRequests(bugs.RetryingWebhook(), bugs.CalledBank()), premature=3), STATED_SIZE
    ),
    "request-waited": Row(partial(check, bugs.Sale(bugs.SerialApi())), ASKED, partial(check, bugs.Sale())),
    "workers-unknown": Row(partial(check, bugs.SaleWithField())),
    "calls-never-repeated": Row(
        partial(check, DoubleCharge(bugs.Webhook(), bugs.CalledBank()), duplicates="1:done"),
        NAMED_FAULT,
        partial(check, bugs.AtLeastOnce(bugs.Webhook(), bugs.CalledBank()), duplicates=1),
    ),
    "timeout-waited": with_option(with_shop(bugs.ImpatientShop()), NAMED_FAULT, premature=1),
    "timeouts-bounded": with_option(
        partial(check, THREE_TIMERS, always(lambda world: len(world.in_flight()) < 3, name="safe")),
        NAMED_FAULT,
        timeouts="early",
    ),
    "timeout-held": Row(check_with_short_lookahead),
    "timeout-despite-messages": Row(partial(check, MERE_REPLIES, eventually(in_phase("B", 1), name="safe"))),
    "timeout-despite-traffic": Row(
        partial(check, model_of(watchdog=bugs.Watchdog(), peer=bugs.Ticker()), FIRES, bound="peer.ticks=2"),
        "it is a rule of the semantics that only a message resets a timer",
    ),
    "timer-order": with_option(
        partial(check, RENEWED_LEASE, never(in_phase("B", 2), name="safe")), NAMED_FAULT, timeouts="early"
    ),
    "choice-overtaken": Row(with_shop(bugs.ImpatientShop())),
    "timer-outlasts-losses": with_option(
        partial(check, withheld.UnfencedFailover(), losses=2), NAMED_FAULT, premature=1
    ),
    "timers-start-together": Row(
        partial(
            check,
            Tables((Automaton(((0, "timeout", 1), (1, "timeout", 0))),) * 2),
            IS_QUIET,
            timing=Timing("0s", timeouts={"A": "3s", "B": "3s"}),
        ),
        "the given time bounds count from the start of the run, and the verdict says so",
    ),
    # The rules of a check with durations.
    "ideal-time": with_option(
        partial(check, outage_designs.Heartbeats()), NAMED_FAULT, timing=Timing("0..4s")
    ),
    "no-pauses": with_option(partial(check, outage_designs.Heartbeats()), NAMED_FAULT, timeouts="early"),
    "one-clock": Row(
        partial(check, handover.Handover("10s", is_shared=True)),
        NAMED_FAULT,
        partial(check, handover.Handover("9..11s", is_shared=False)),
    ),
    "skew-not-checked": Row(partial(check, handover.Handover("9..11s", is_shared=True))),
    "deadlines-renewed": Row(
        partial(check, HEARTBEATS, always(lambda world: len(world.in_flight()) < 9), crashes=1, restarts=1),
        "it is a rule of the semantics that a restart starts the timers of its node",
    ),
    # The settings of a check.
    "timeouts-late": with_option(with_shop(bugs.ImpatientShop()), NAMED_FAULT, premature=1),
    "other-timeouts-late": with_option(
        partial(check, TWO_HASTY_NODES, never(are_both_hasty), premature=1), ASKED, premature=2
    ),
    "timeouts-restricted": with_option(
        with_shop(bugs.ImpatientShop(), timeouts="never"), ASKED, timeouts="early"
    ),
    "network-restricted": with_option(
        partial(check, X_BEFORE_Y, never(in_phase("B", 2)), network="fifo"), ASKED, network="bag"
    ),
    "nodes-exempt": Row(
        partial(automatic, withheld.InfalliblePayment()),
        ASKED,
        partial(check, withheld.ForgetfulPayment(), crashes=1, restarts=1),
    ),
    "promise-scope": Row(
        partial(check, withheld.LockWithIntruder()), "the verdict names the nodes that it covers"
    ),
    "library-nodes-skipped": Row(
        partial(check, "redlock", "mutual exclusion"),
        "the library's promises are not about those nodes",
    ),
    "steps-optional": Row(
        partial(check, bugs.OptionalRetry(bugs.ImpatientRetryingShop()), IS_CHARGED),
        "an optional step only adds runs",
    ),
    "weak-fairness": with_option(
        partial(check, FLICKERING, eventually(in_phase("B", 1))), ASKED, fairness=Fairness(choices="none")
    ),
    "strong-fairness": with_option(
        partial(check, STARVING, eventually(in_phase("A", 2)), fairness=Fairness(choices="strong")),
        ASKED,
        fairness=Fairness(),
    ),
    "fairness-changed": Row(
        partial(check, bugs.OptionalRetry(), IS_CHARGED), "an optional step only adds runs"
    ),
    "budgeted-repairs": with_option(
        partial(check, bugs.NeedsRestart(bugs.Shop()), crashes=1, restarts=1), ASKED, fairness=Fairness()
    ),
    # Production code.
    "function-never-ran": Row(lambda: check(code.sale_without_buyer()), AS_WRITTEN),
    "function-never-ended": in_code(code.deadlock_first, scope=AS_WRITTEN),
    "function-always-raises": in_code(code.raise_first, scope=AS_WRITTEN),
    "function-raised": in_code(code.raise_first, scope=AS_WRITTEN),
    "error-never-raised": in_code(code.retry_after_library_error, scope=""),
    "exception-never-retrieved": in_code(code.raise_in_background, scope=AS_WRITTEN),
    "states-not-merged": Row(lambda: check(code.sale(code.hold_a_hash, code.take_if_left))),
    "clean-replay-skipped": Row(check_without_fork, SAMPLED),
    "timers-approximated": in_code(code.sleep_in_many_steps, scope="the approximation only adds runs"),
    "task-order-assumed": in_code(code.iterate_over_tasks, scope=""),
    "memory-assumed-constant": in_code(code.read_a_native_object, scope=""),
    "default-impure": Row(
        lambda: check(code.sale_with_a_native_default(pytest.importorskip("pydantic"))), ENVIRONMENT
    ),
    "library-impure": Row(partial(check_with_library, "is_unlucky")),
    "library-clock-stood-still": Row(partial(check_with_library, "stamp"), ENVIRONMENT),
    "library-clock-compared": Row(partial(check_with_library, "has_expired")),
    "library-state-reset": Row(check_with_state_in_library),
    "service-sleep-skipped": in_code(code.retry_when_slow, stock=code.SlowStock, scope=""),
    "service-not-atomic": in_code(code.take_one, code.take_one, stock=code.YieldingStock, scope=""),
    "service-task-dropped": in_code(code.take_two, stock=code.DeferringStock, scope=""),
    "database-adapter-shared": in_sqlite(code.OnceOnlySql, code.TAKE, scope=""),
    "database-adapter-unknown": in_sqlite(code.HashingSql, code.TAKE, scope=""),
    "database-calls-serial": in_postgres(code.ReadThenWrite, buyers=("ann", "bob"), scope=""),
    "database-clock-still": in_sqlite(code.Sql, "INSERT INTO stock VALUES (unixepoch('now'))"),
    "database-clock-compared": in_sqlite(code.Sql, f"{code.TAKE} WHERE date('now') > '2001'", scope=""),
    "database-ids-fixed": in_sqlite(code.Sql, f"{code.TAKE} WHERE randomblob(4) = x'00000000'"),
    "database-row-security": in_postgres(
        code.AsyncSql, code.SCHEMA + code.ROW_SECURITY, buyers=("ann",), scope=""
    ),
    "database-writes-rolled-back": in_postgres(code.UncommittedSql, buyers=("ann",), scope=""),
}


UNLESS_DEAD = {
    "premise-never-true",
    "message-never-sent",
    "message-never-received",
    "message-always-ignored",
    "exception-never-retrieved",
    "handler-never-ran",
    "action-never-happened",
    "timeouts-never-fired",
    "function-never-ran",
    "function-never-ended",
    "function-always-raises",
    "function-raised",
}
"""These leave a pass standing only if another fault, parameter or model uses the part. Their rows have no such use."""
UNLESS_OVERTAKEN = {"optional-step-required", "timeout-waited", "timeouts-late", "other-timeouts-late"}
"""A slow choice exposes the bugs of these rows too, as in the row "choice-overtaken"."""


@pytest.mark.parametrize("kind", sorted(UNLESS_DEAD - {"premise-never-true"}))
def test_a_part_that_nothing_uses_is_dead(kind):
    result = ROWS[kind].run()
    assert (result.outcome, "dead-part" in [one.code for one in result.findings]) == (Outcome.UNKNOWN, True)


def test_the_table_of_kinds_has_exactly_the_codes_of_the_source():
    assert set(KINDS) == set(finding_codes(EVERYWHERE))


def test_every_kind_has_a_row():
    assert set(ROWS) == set(KINDS)


@pytest.mark.filterwarnings("ignore::everyway.testing.FindingWarning")
@pytest.mark.parametrize(
    "kind",
    [pytest.param(kind, marks=pytest.mark.slow if row.needs_postgres else ()) for kind, row in ROWS.items()],
)
def test_a_design_with_a_finding_is_green_only_within_a_stated_scope(kind, request, monkeypatch):
    row = ROWS[kind]
    if row.needs_postgres:
        request.getfixturevalue("installed_postgres")
    # In these rows another rule withholds the pass, and would hide whether the finding itself does.
    if kind in UNLESS_DEAD:
        monkeypatch.setattr(rules, "with_dead_parts", lambda check, promises, findings: findings)
    if kind in UNLESS_OVERTAKEN:
        monkeypatch.setattr(slow_choices, "required_choices", lambda _: frozenset())
    wanted = inspect.signature(row.run).parameters
    result = row.run(
        **{name: request.getfixturevalue(name) for name in ("monkeypatch", "tmp_path") if name in wanted}
    )
    findings = [*result.findings, *answer_of(result).caveats(is_verbose=True)]
    assert kind in [one.code for one in findings] or (
        kind == NO_FAULT_TRIED.code and NO_FAULT_TRIED.text in repr(result)
    )
    assert bool(result) == bool(row.scope), result.outcome
    if KINDS[kind].withholds_pass:
        assert result.outcome is Outcome.UNKNOWN
    if row.exposed_by is not None:
        assert row.exposed_by().outcome is Outcome.VIOLATED
