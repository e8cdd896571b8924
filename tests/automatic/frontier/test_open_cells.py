"""The cells that a pass needs get the work first, and an undecided ending says how to go on."""

import math
import re
import shlex

import pytest
from attrs import evolve, frozen
from testkit.planning import keep_stages, set_limits
from typer.testing import CliRunner

from everyway import (
    Fairness,
    Message,
    Node,
    Outcome,
    Protocol,
    always,
    choice,
    climb,
    durable,
    eventually,
    on,
    recoverable,
    restart,
    volatile,
)
from everyway.answer.frontier_commands import deciding_commands, gating_commands
from everyway.cli.program import app
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate
from everyway.explorer.automatic.frontier.checks.work import Effort, WorkBudget
from everyway.explorer.automatic.frontier.climb import Climb
from everyway.explorer.automatic.frontier.knowledge.doubted import with_too_many_waits
from everyway.explorer.automatic.frontier.planning.requests import Request
from everyway.explorer.automatic.frontier.planning.stages import table
from everyway.explorer.automatic.frontier.results.undecided import why_undecided
from everyway.explorer.verdict import UndecidedBy, Verdict, Waits
from everyway.language.semantics.bound import Bound
from everyway.reports.frontier_verdict import describe_outcome

MODEL = f"{__file__}:Repairs"


class Ping(Message): ...


@frozen
class Server(Node):
    """After a restart it takes many steps."""

    has_pinged: bool = durable(False)
    repairs: int = volatile(0)

    @choice
    def ping(self):
        return None if self.has_pinged else self.become(has_pinged=True).send("sink", Ping())

    @restart
    def recover(self):
        return self.become(repairs=100)

    @choice
    def repair(self):
        return self.become(repairs=self.repairs - 1) if self.repairs else None


@frozen
class Sink(Node):
    can_fail = False
    has_heard: bool = durable(False)

    @on(Ping)
    def hear(self):
        return self.become(has_heard=True)


class Repairs(Protocol):
    def nodes(self):
        return {"server": Server(), "sink": Sink()}

    def promises(self):
        return [
            always(lambda world: world["server"].has_pinged or not world["sink"].has_heard, name="caused"),
            recoverable(lambda world: not world["server"].repairs, name="repaired"),
        ]


@pytest.fixture
def low_limits(monkeypatch):
    """Only the last try is long enough for progress after a restart."""
    keep_stages(monkeypatch, "cheap cells", "all faults at once", "more faults", "remaining cells")
    set_limits(monkeypatch, MIN_SLICE_WORK=0.1, VERDICT_WORK=0.1)
    monkeypatch.setattr(table, "retry", lambda _: iter(()))


def stages_of(**options):
    stages = []
    found = climb(
        Repairs(),
        within=math.inf,
        workers=1,
        on_progress=lambda search: stages.append(search.stage),
        **options,
    )
    return found, list(dict.fromkeys(stages))


@pytest.mark.usefixtures("low_limits")
def test_an_open_cell_gets_the_remaining_work_before_the_budgets_rise():
    found, stages = stages_of(max_work=100)
    assert found.outcome is Outcome.HOLDS
    assert stages.index("remaining cells") < stages.index("more faults")


@pytest.mark.usefixtures("low_limits")
def test_a_quick_search_raises_no_budget_while_a_cell_is_open():
    found, stages = stages_of(max_work=100, quick=True)
    assert found.open_cells == {"restarts": ["repaired"]}
    assert "more faults" not in stages


def run(command):
    return CliRunner().invoke(app, shlex.split(command)[1:])


def test_the_commands_of_an_undecided_ending_pass(low_limits):
    ending = run(f"everyway check {shlex.quote(MODEL)} --quick --on 1")
    assert ending.exit_code == 3
    text = re.sub(r"\\\n +", "", ending.stdout)
    assert '--within 10m, or one check for each open cell: "repaired" under restarts' in " ".join(
        text.split()
    )
    advice, gates = (re.findall(r"everyway check .*", part) for part in text.split("for CI"))
    assert [shlex.split(command)[3:] for command in advice] == [
        ["--crashes", "1", "--restarts", "1", "-p", "repaired"]
    ]
    assert [" ".join(shlex.split(command)[3:]) for command in gates] == [
        "-p caused --quick",
        "--crashes 1 -p repaired",
        "--partitions 1 -p repaired",
    ]
    assert [run(command).exit_code for command in (*advice, *gates)] == [0] * 4


def test_without_a_decided_fault_the_gate_has_no_faults():
    found = climb(Repairs(), within=math.inf, max_work=1e-9, workers=1, quick=True)
    assert list(deciding_commands(found, ["m.py"])) == [
        "everyway check m.py --losses 1 -p caused -p repaired"
    ]
    assert list(gating_commands(found, ["m.py"])) == ["everyway check m.py --crashes 0 -p caused -p repaired"]


@frozen
class Worker(Node):
    """After a restart it retries until its list of delays ends, beyond the boundary."""

    tries: int = durable(0)
    delay: int = durable(0)
    is_recovering: bool = durable(False)
    is_done: bool = durable(False)

    @choice
    def work(self):
        if self.is_recovering and not self.is_done:
            return self.become(tries=self.tries + 1, delay=(1, 2, 4, 8)[self.tries])
        return None if self.is_done else self.become(is_done=True)

    @restart
    def recover(self):
        return self.become(is_recovering=True)


class Job(Protocol):
    fairness = Fairness(restarts="weak")

    def nodes(self):
        return {"worker": Worker()}

    def within_boundary(self, world):
        return world["worker"].tries <= 2

    def promises(self):
        return [eventually(lambda world: world["worker"].is_done, name="finishes")]


@pytest.mark.parametrize(
    ("given", "expected"), [({}, [["--crashes", "0", "-p", "finishes"]]), ({"crashes": 1, "restarts": 1}, [])]
)
def test_no_gate_repeats_given_faults_that_are_undecided(given, expected):
    found = climb(Job(), within=math.inf, workers=1, quick=True, **given)
    assert found.outcome is Outcome.UNKNOWN
    gates = list(gating_commands(found, [f"{__file__}:Job"]))
    assert [shlex.split(one)[3:] for one in gates] == expected
    assert all(run(one).exit_code == 0 for one in gates)


def test_the_ending_does_not_call_excluded_crashes_undecided():
    class Restarting(Repairs):
        fairness = Fairness(restarts="weak")

    found = climb(Restarting(), "repaired", within=math.inf, max_work=1e-9, workers=1, quick=True)
    open_only_after_crashes = evolve(found, kinds=("crashes", "restarts"))
    assert describe_outcome(open_only_after_crashes).endswith("but restarts are undecided.")


def test_an_open_cell_gets_a_bound_on_which_no_pass_rests():
    found = climb(Repairs(), within=math.inf, max_work=1e-9, workers=1, quick=True)
    growing = evolve(found, smallest_bound=Bound((("server.repairs", 2),)))
    [advice], [gate] = deciding_commands(growing, ["m.py"]), gating_commands(growing, ["m.py"])
    assert ("--bound server.repairs=2" in advice, "--bound" in gate) == (True, False)


@pytest.mark.parametrize(("stated", "suggested"), [(1, 1), (3, 2)])
def test_an_open_cell_gets_the_lower_of_two_bounds(stated, suggested):
    found = climb(Repairs(), within=math.inf, max_work=1e-9, workers=1, quick=True)
    check = found.check.with_added_bound(Bound((("server.repairs", stated),)))
    growing = evolve(found, check=check, smallest_bound=Bound((("server.repairs", 2),)))
    [advice] = deciding_commands(growing, ["m.py"])
    assert f"--bound server.repairs={suggested} " in advice


def test_a_partial_pass_gives_its_own_reason_and_is_tried_again():
    search = Climb(Repairs(), CheckTemplate(None, ()))
    evidence = search.evidence
    [cell] = [one for one in search.plan.state.singles if evidence.space.level("losses", one)]
    partial = Verdict(
        evidence.properties["repaired"],
        Outcome.HOLDS,
        why="too many waits",
        rests_on_boundary=True,
        waits=Waits.UNFOLLOWED,
        undecided_by=UndecidedBy.TOO_MANY_WAITS,
    )
    evidence.held["repaired"].add(cell)
    evidence.boundary_notes["repaired"] = {cell: partial}
    assert why_undecided(search, cell) == "for 'repaired', too many waits"
    assert (with_too_many_waits(evidence, cell), search.plan.state.needed_cells) == ({"repaired"}, [cell])
    requests = [Request(cell, 1, retries_waits=retries) for retries in (False, True)]
    assert ["repaired" in search.history.promises_for(request) for request in requests] == [False, True]


def test_overhead_uses_up_the_budget_but_says_nothing_about_the_size_of_a_model():
    plain, audited = WorkBudget(10), WorkBudget(10)
    plain.charge(Effort(), ())
    audited.charge(Effort(overhead=3), ())
    assert (audited.used, audited.left) == (plain.used, pytest.approx(plain.left - 3))


class FairRepairs(Repairs):
    fairness = Fairness(restarts="weak")


class WithPremise(FairRepairs):
    def promises(self):
        def is_repaired(world):
            return not world["server"].repairs

        return [recoverable(is_repaired, name="repaired", when=lambda world: world["sink"].has_heard)]


@pytest.fixture
def only_short_explicit_checks(monkeypatch):
    keep_stages(monkeypatch, "cheap cells", "all faults at once", "undecided cells")
    set_limits(monkeypatch, MIN_SLICE_WORK=0.1)
    monkeypatch.setattr(table, "retry", lambda _: iter(()))


@pytest.mark.usefixtures("only_short_explicit_checks")
def test_an_open_cell_is_confirmed_after_the_last_fault():
    search = Climb(FairRepairs(), CheckTemplate(None, ()), work=100)
    search.run()
    assert any("repaired" in names for names in search.evidence.reduced.values())


@pytest.mark.usefixtures("only_short_explicit_checks")
def test_an_open_cell_says_what_has_kept_that_method_from_it():
    ending = run(f"everyway check {shlex.quote(f'{__file__}:WithPremise')} --quick --on 1")
    assert ending.exit_code == 3
    reason = "not confirmed after the last fault either, as the promise is not only about the end of a run"
    assert reason in " ".join(ending.stdout.split())
