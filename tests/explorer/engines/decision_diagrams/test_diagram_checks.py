"""Checks with ``engine="diagrams"``: large spaces, reports, limits, and what is left to the table engine."""

import json
from typing import ClassVar

import pytest
from attrs import frozen
from testkit.one_search import one_search
from typer.testing import CliRunner

from everyway import (
    Faults,
    Limits,
    ModelError,
    Outcome,
    Shared,
    UsageError,
    always,
    check,
    every_step,
    possible,
)
from everyway.cli.program import app
from everyway.explorer.engines.decision_diagrams import events, mdd, search, verdicts
from everyway.explorer.engines.decision_diagrams.search import DiagramSearch
from everyway.explorer.portfolio import roles, routes
from everyway.invariants.atomic_commit import agreement
from everyway.invariants.consistency import EverSeen
from everyway.language import Message, Node, Protocol, System, action, choice, each, on, timeout
from everyway.models.gray_lamport import TwoPhase
from everyway.models.termination import Termination
from everyway.models.two_phase_commit import AbortAfterYes, TwoPhaseCommit


@frozen
class Philosophers(Shared):
    size: int = 20

    @property
    def seats(self):
        return range(self.size)

    def variables(self):
        return {"held": each(self.seats, 0), "fork": each(self.seats, False)}

    @action(seat="seats")
    def step(self, now, seat):
        wanted = (seat + now.held[seat]) % self.size
        if now.held[seat] == 2:
            now.held[seat], now.fork[seat], now.fork[(seat + 1) % self.size] = 0, False, False
        elif not now.fork[wanted]:
            now.held[seat], now.fork[wanted] = now.held[seat] + 1, True

    def is_final(self, state):
        return False


@frozen
class Counter(Shared):
    """Counts forever."""

    fails_at: int = -1

    def variables(self):
        return {"count": 0}

    @action
    def up(self, now):
        now.count += 1 // (now.count != self.fails_at)


class Bounded(Counter):
    def within_boundary(self, state):
        return state.count < 3


class Ping(Message):
    pass


@frozen
class Poller(Node):
    is_waiting: bool = False
    gave_up: bool = False

    @choice
    def poll(self):
        return self.become(is_waiting=not self.is_waiting)

    @timeout(awaiting="other")
    def give_up(self):
        return self.become(gave_up=True)

    @property
    def other(self):
        return "Q"


@frozen
class Idle(Node):
    @on(Ping)
    def ignore(self):
        return None


@frozen
class Polling(Protocol):
    name: ClassVar[str] = "polling"

    def nodes(self):
        return {"P": Poller(), "Q": Idle()}


class Plain:
    def initial(self):
        return [0]

    def steps(self, state):
        return [("up", state + 1)] if state < 2 else []


small = always(lambda state: state.count < 30, name="small")
natural = always(lambda state: state.count >= 0, name="natural")


@pytest.fixture
def _short_stages(monkeypatch):
    monkeypatch.setattr(mdd, "WORK_PER_POLL", 100)
    monkeypatch.setattr(search, "FIRST_STAGE_WORK", 1_000)


def test_a_deadlock_among_millions_of_states_is_found_and_replayed():
    report = one_search(Philosophers(), engine="diagrams")
    pell_lucas = [2, 2]
    while len(pell_lucas) <= 20:
        pell_lucas.append(2 * pell_lucas[-1] + pell_lucas[-2])
    assert (report.statistics.states, report.statistics.ends) == (pell_lucas[20], 1)
    assert len(report.trace(report["no deadlock"]).states) == 21


def test_the_report_equals_that_of_the_table_engine():
    options = {"crashes": 1, "restarts": 1, "losses": 1, "duplicates": 1, "symmetry": False}
    tables, diagrams = (
        one_search(AbortAfterYes(), engine=engine, **options) for engine in ("auto", "diagrams")
    )
    assert diagrams.findings == tables.findings != ()
    assert diagrams.statistics.action_counts == tables.statistics.action_counts
    assert [(one.outcome, one.length, one.is_shortest) for one in diagrams.verdicts] == [
        (one.outcome, one.length, one.is_shortest) for one in tables.verdicts
    ]
    for verdict in tables.verdicts[:4]:
        worlds = [visit.state for visit in tables["commit is possible"].path + tables["agreement"].path]
        assert diagrams.dangers.of(diagrams[verdict.property.name], worlds) == tables.dangers.of(
            verdict, worlds
        )


class Pong(Message):
    pass


@frozen
class Resender(Node):
    @choice
    def repeat(self):
        return self.send("Q", Ping())

    @on(Pong)
    def ignore(self):
        return None


@frozen
class Responder(Node):
    @on(Ping)
    def answer(self):
        return self.send("P", Pong())


def acted(event):
    return ["somebody"] if event.after else []


@frozen
class Resending(Protocol):
    name: ClassVar[str] = "resending"

    def nodes(self):
        return {"P": Resender(), "Q": Responder()}

    def observers(self):
        return {"acted": EverSeen(acted)}


def test_a_step_that_only_resends_is_learned_again_after_an_observer_is_merged():
    tables, diagrams = (
        one_search(Resending(), [], engine=engine).statistics for engine in ("auto", "diagrams")
    )
    assert (diagrams.engine, diagrams.engine_note) == ("diagrams", "")
    assert (diagrams.states, diagrams.action_counts) == (tables.states, tables.action_counts)


@frozen
class Overwriting(Shared):
    def variables(self):
        return {"x": 0, "y": 0}

    @action
    def reset(self, now):
        now.x, now.y = 0, 7

    @action
    def copy(self, now):
        now.x = now.y + 1


def test_a_variable_may_be_written_without_being_read():
    report = one_search(Overwriting(), always(lambda state: state.x < 8, name="small"), engine="diagrams")
    assert (report.statistics.engine, report.statistics.states) == ("diagrams", 4)
    assert [str(visit.action) for visit in report["small"].path[1:]] == ["reset", "copy"]


def test_a_path_that_may_not_be_the_shortest_says_so(monkeypatch):
    monkeypatch.setattr(search, "MIN_PATH_WORK", 0)
    monkeypatch.setattr(search, "PATH_WORK_SHARE", 0)
    words = ["check", "2pc", "--variant", "abort-after-yes", "--losses", "1", "-p", "agreement"]
    result = CliRunner().invoke(app, [*words, "--engine", "diagrams", "-qv"])
    assert result.exit_code == 1
    assert "a shorter schedule may exist for 'agreement'" in result.stdout
    assert "counted by decision diagrams, without symmetry reduction" in result.stdout


def test_json_names_the_engine_and_has_neither_depth_nor_state_limit():
    result = CliRunner().invoke(
        app, ["check", "gray-lamport", "--crashes", "0", "--engine", "diagrams", "--json"]
    )
    report = json.loads(result.stdout)
    wanted = {"states": 288, "transitions": 1_145, "depth": None, "engine": "diagrams", "engine_note": None}
    assert {key: report["statistics"][key] for key in wanted} == wanted
    assert report["limits"]["max_states"] is None


@pytest.mark.parametrize(
    ("model", "options", "reason"),
    [
        (Bounded(), {}, "the model has a boundary"),
        (Polling(), {}, "late timeouts are armed in a livelock"),
        (Plain(), {}, "the states of a plain transition system have no parts"),
        (TwoPhase(), {"limits": Limits(max_depth=2)}, "saturation does not keep track of depth"),
        (Counter(), {"limits": Limits(max_states=80)}, "count takes more than 50 values"),
        (Philosophers(3), {}, "the state has more than 5 parts"),
        (
            Termination(processes=2),
            {"properties": "the end is detected"},
            "for 'the end is detected', liveness needs the graph of all states",
        ),
    ],
)
def test_what_diagrams_cannot_decide_is_enumerated_with_a_note(model, options, reason, monkeypatch):
    monkeypatch.setattr(events, "MAX_VALUES", 50)
    monkeypatch.setattr(search, "MAX_LEVELS", 5)
    tables, diagrams = (one_search(model, engine=engine, **options) for engine in ("auto", "diagrams"))
    assert diagrams.statistics.engine_note == f"the diagram engine was not used: {reason}"
    assert (diagrams.statistics.states, diagrams.outcome) == (tables.statistics.states, tables.outcome)


def test_liveness_goes_to_the_table_engine_and_the_rest_stays():
    report = one_search(Termination(processes=2), engine="diagrams")
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.HOLDS] * 3
    assert report.statistics.engine == "diagrams"
    assert report.statistics.engine_note == (
        "the table engine checked 'the end is detected': liveness needs the graph of all states"
    )
    assert report.findings == ()


@pytest.mark.parametrize("option", ["search", "spill", "checkpoints"])
def test_options_of_the_table_engine_are_refused(option, tmp_path):
    with pytest.raises(UsageError, match=r"(?i)leave"):
        check(TwoPhase(), engine="diagrams", **{option: "dfs" if option == "search" else tmp_path})


def test_an_error_of_the_model_comes_with_its_schedule():
    with pytest.raises(
        ModelError,
        match=r"(?s)ZeroDivisionError.*It occurs in the step after this schedule:\n  1. up\n  2. up$",
    ):
        one_search(Counter(fails_at=2), natural, engine="diagrams")


@pytest.mark.parametrize(
    "prop",
    [
        always(lambda state: 1 / (state.held[1] - 2) < 9, name="divides"),
        possible(lambda state: 1 / (state.held[1] - 2) > 9, name="divides"),
        every_step(lambda before, _, after: 1 / (after.held[1] - 2) < 9, name="divides"),
    ],
)
def test_an_error_of_a_predicate_is_reported(prop):
    with pytest.raises(ModelError, match="property 'divides' raised ZeroDivisionError"):
        DiagramSearch(Philosophers(3), [prop]).run()


def test_an_impure_predicate_is_refused():
    calls = []

    @always
    def remembers(state):
        calls.append(1)
        return True

    with pytest.raises(ModelError, match="calls"):
        one_search(Philosophers(3), remembers, engine="diagrams")


@pytest.mark.usefixtures("_short_stages")
def test_a_violation_in_an_infinite_space_is_found_between_stages():
    report = one_search(Counter(), small, engine="diagrams", stop_when_decided=True)
    assert (report.stopped_by, report["small"].length, report["small"].is_shortest) == ("decided", 30, False)


@pytest.mark.usefixtures("_short_stages")
def test_a_limit_on_work_keeps_violations_and_proves_nothing():
    first, second = (DiagramSearch(Counter(), [small, natural], max_work=200_000).run() for _ in range(2))
    assert [verdict.outcome for verdict in first.verdicts()] == [Outcome.VIOLATED, Outcome.UNKNOWN]
    assert not first.is_complete
    assert first.statistics.states == second.statistics.states > 30


@pytest.mark.usefixtures("_short_stages")
def test_a_stopped_search_counts_the_states_in_which_a_budget_is_used_up():
    system = System(TwoPhaseCommit(), Faults(crashes=1), timeouts="early")
    stopped = DiagramSearch(system, max_work=0.85 * DiagramSearch(system).run().operations).run()
    worlds = verdicts.Worlds(stopped.space, stopped.space.reached)
    assert not stopped.is_complete
    assert stopped.statistics.spent["crashes"] == sum(not all(world.up) for world in worlds) > 0


def test_a_limit_also_stops_the_choice_of_the_variable_order():
    stopped = DiagramSearch(Philosophers(), max_work=-1).run()
    assert (stopped.stopped_by, stopped.space) == ("max_work", None)


def interrupt(statistics, _):
    if statistics.states > 1:
        raise KeyboardInterrupt


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"limits": Limits(max_seconds=0.1)}, "max_seconds"),
        ({"limits": Limits(max_memory="20M")}, "max_memory"),
        ({"on_progress": interrupt}, "interrupt"),
    ],
)
def test_a_stopped_search_is_unknown(options, reason):
    report = check(Counter(), natural, engine="diagrams", **options)
    assert (report.stopped_by, report.outcome, report.statistics.engine) == (
        reason,
        Outcome.UNKNOWN,
        "diagrams",
    )


@pytest.fixture
def default_limit(monkeypatch):
    monkeypatch.setattr(roles, "DEFAULT_MAX_STATES", 100)
    return Limits(max_states=100)


def test_diagrams_finish_a_check_that_stops_at_the_default_state_limit(default_limit):
    report = one_search(TwoPhaseCommit(), crashes=1, limits=default_limit)
    whole = one_search(TwoPhaseCommit(), crashes=1, symmetry=False)
    assert (report.is_complete, report.statistics.states) == (True, whole.statistics.states)
    assert [(one.outcome, one.length, one.why) for one in report.verdicts] == [
        (one.outcome, one.length, one.why) for one in whole.verdicts
    ]
    assert report.statistics.engine_note == (
        "the table engine stopped at the limit of 100 states; the diagram engine took over"
    )


@pytest.mark.usefixtures("default_limit")
def test_a_lower_limit_is_respected():
    report = one_search(TwoPhaseCommit(), crashes=1, limits=Limits(max_states=99))
    assert (report.stopped_by, report.statistics.engine_note) == ("max_states", "")


def test_an_attempt_that_fails_leaves_the_report_of_the_table_engine(default_limit, monkeypatch):
    monkeypatch.setattr(routes, "RESCUE_WORK", 0.05)
    report = check(Counter(), [small, natural], limits=default_limit)
    assert (report.stopped_by, report.statistics.states) == ("max_states", 100)
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.VIOLATED, Outcome.UNKNOWN]
    assert report.statistics.engine_note.startswith(
        "the diagram engine decided no more: stopped at the limit on work"
    )
    assert report.growth is not None


def test_the_cells_of_a_process_stay_together_below_the_global_variables():
    space = DiagramSearch(Termination(processes=3)).run().space
    keys = [space.model.cell_keys()[part] for part in space.order]
    assert keys == [None] * 3 + [2] * 4 + [1] * 4 + [0] * 4


@pytest.mark.campaign
@pytest.mark.slow
def test_two_phase_commit_with_42_billion_states():
    system = System(TwoPhaseCommit(participants=6), Faults(crashes=2, losses=2), timeouts="early")
    diagrams = DiagramSearch(system, [agreement]).run()
    assert (diagrams.statistics.states, diagrams.verdicts()[0].outcome) == (42_130_228_999, Outcome.HOLDS)
