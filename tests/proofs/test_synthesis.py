"""CAP: no strategy has all three properties, and those synthesised for any two pass the explorer's checks."""

import itertools
import json
import random
from collections.abc import Iterator
from pathlib import Path

import pytest
from attrs import evolve
from testkit.random_cases import CAMPAIGN
from typer.testing import CliRunner

from everyway import Faults, UsageError, at_most, check
from everyway.cli.program import app
from everyway.cli.target import find_target
from everyway.proofs.synthesis.cap import QUESTIONS, recheck_model, solve_question
from everyway.proofs.synthesis.demands import Demand, Promise, violations
from everyway.proofs.synthesis.model import as_python, protocol_of
from everyway.proofs.synthesis.scenarios import AVAILABILITY, CONSISTENCY, ask, induction
from everyway.proofs.synthesis.search import Result, synthesise
from everyway.proofs.synthesis.strategy import NOTHING, Choice, Family, Strategy, TableEntry, choice_value

BY_NAME = {question.name: question for question in QUESTIONS}
SMALL = Family(2, 1, ticks=False)


# Strategies with unlimited memory.


@pytest.mark.parametrize("replicas", [2, 3])
@pytest.mark.parametrize("rounds", [1, 3])
def test_no_strategy_is_consistent_and_available_under_a_partition(replicas: int, rounds: int) -> None:
    assert ask(replicas, rounds).result == "unsat"


def test_any_two_of_the_three_properties_are_possible() -> None:
    assert ask(2, 1, (CONSISTENCY,)).result == "sat"
    assert ask(2, 1, (AVAILABILITY,)).result == "sat"
    assert ask(2, 1, is_cut=False).result == "sat"


@pytest.mark.parametrize("replicas", [2, 3])
def test_the_number_of_rounds_does_not_matter(replicas: int) -> None:
    steps = induction(replicas)
    assert (steps.start, steps.step, steps.conclusion) == ("unsat", "unsat", "unsat")


# Tables.


def all_strategies(family: Family) -> Iterator[Strategy]:
    """Yield every strategy of a family, one by one."""
    cells = list(family.cells())
    choices = []
    for cell in cells:
        values = [values for _, values in family.parts(cell)]
        choices.append(
            [TableEntry(after, tuple(sends), reply) for after, *sends, reply in itertools.product(*values)]
        )
    for moves in itertools.product(*choices):
        yield Strategy(family, dict(zip(cells, moves, strict=True)))


@pytest.mark.campaign
@pytest.mark.slow
@pytest.mark.parametrize("demands", [BY_NAME["AP"].demands, (Demand(Promise.AVAILABLE, True),)])
def test_the_search_finds_a_strategy_exactly_if_there_is_one(demands) -> None:
    strategies = list(all_strategies(SMALL))
    assert len(strategies) == SMALL.size == 576
    good = [one for one in strategies if not violations(one, demands)[0]]
    found = synthesise(SMALL, demands)
    assert found.result is (Result.FOUND if good else Result.NONE)
    if found.strategy is not None:
        assert found.strategy.moves in [one.restricted(found.used).moves for one in good]


@pytest.mark.campaign
@pytest.mark.slow
def test_no_table_of_two_states_has_all_three_properties() -> None:
    assert solve_question(BY_NAME["CAP"], Family(2, 2)).result is Result.NONE


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "whole", "cut"),
    [
        ("CA", ("holds", "holds"), ("holds", "violated")),
        ("CP", ("holds", "holds"), ("holds", "violated")),
        ("AP", ("violated", "holds"), ("violated", "holds")),
    ],
)
def test_synthesised_strategies_are_confirmed_by_the_explorer(
    name: str, whole: tuple[str, str], cut: tuple[str, str], tmp_path: Path
) -> None:
    found = solve_question(BY_NAME[name], Family(2, 2))
    assert found.strategy is not None
    model = protocol_of(found.strategy, "A register.")
    for partitions, expected in ((False, whole), (True, cut)):
        recheck = recheck_model(model, partitions)
        assert (recheck.outcome("linearizable"), recheck.outcome("available")) == expected
        assert recheck.outcome("one message on a link") == recheck.outcome("a read sees the write") == "holds"
    assert recheck_model(model, False).outcome("convergent") == "holds"

    path = tmp_path / "found.py"
    path.write_text(as_python(found.strategy, "Found", "A register."))
    kind = find_target(f"{path}:Found")
    assert kind.tables == model.tables
    faults = Faults(partitions=at_most(1), heals=at_most(0))
    printed, made = check(kind, faults=faults), check(model, faults=faults)
    assert [v.outcome for v in printed.verdicts] == [v.outcome for v in made.verdicts]
    assert printed.statistics.states == made.statistics.states


def replaced(strategy: Strategy, changes: dict[Choice, int]) -> Strategy:
    """Return a strategy with other values in some choices."""
    moves = {}
    for cell, move in strategy.moves.items():
        values = {
            part: changes.get(part, choice_value(move, part)) for part, _ in strategy.family.parts(cell)
        }
        sends = tuple(values[Choice(cell, "send", other)] for other in strategy.family.others(cell.replica))
        moves[cell] = TableEntry(values[Choice(cell, "next")], sends, values[Choice(cell, "reply")])
    return Strategy(strategy.family, moves)


def drawn(family: Family, rng: random.Random) -> Strategy:
    """Return a random strategy, biased towards doing nothing so that few overflow a link."""
    idle = {"next": None, "send": 0, "reply": NOTHING}
    changes = {}
    for cell in family.cells():
        for part, values in family.parts(cell):
            plain = cell.state if part.what == "next" else idle[part.what]
            changes[part] = rng.choice([*values, plain, plain])
    moves = {cell: TableEntry(cell.state, (0,) * (family.replicas - 1), NOTHING) for cell in family.cells()}
    return replaced(Strategy(family, moves), changes)


@pytest.mark.slow
@pytest.mark.parametrize("count", [2, pytest.param(6, marks=CAMPAIGN)])
def test_a_strategy_and_its_protocol_get_the_same_verdicts(count: int) -> None:
    rng = random.Random(1)
    family = Family(2, 2)
    compared = 0
    while compared < count:
        strategy = drawn(family, rng)
        found = {
            cut: violations(strategy, (Demand(Promise.CONSISTENT, cut), Demand(Promise.AVAILABLE, cut)))[0]
            for cut in (False, True)
        }
        if any(violation.overflow for broken in found.values() for violation in broken):
            continue
        compared += 1
        model = protocol_of(strategy, "Drawn.")
        for cut, broken in found.items():
            recheck = recheck_model(model, cut)
            for promise in (Promise.CONSISTENT, Promise.AVAILABLE):
                is_broken = any(violation.demand.promise is promise for violation in broken)
                assert recheck.outcome(promise.value) == ("violated" if is_broken else "holds")


def test_replicas_that_stay_busy_and_never_answer_are_not_available() -> None:
    family = Family(2, 2, reads_everywhere=False)
    idle = {cell: TableEntry(cell.state, (0,), NOTHING) for cell in family.cells()}
    ping_pong = {
        cell: TableEntry(cell.state, (1,), NOTHING) if cell.trigger.kind in ("write", "receive") else move
        for cell, move in idle.items()
    }
    found, _ = violations(Strategy(family, ping_pong), (Demand(Promise.AVAILABLE, False),))
    loops = {one.replica: len(one.path) - 1 - one.loop for one in found if one.loop is not None}
    assert loops == {0: 2, 1: 0}  # the write livelocks; the read waits in a quiescent state


def test_a_search_that_reaches_its_limit_is_unknown() -> None:
    found = synthesise(Family(2, 2), BY_NAME["CAP"].demands, max_rounds=3)
    assert (found.result, found.why) == (Result.UNKNOWN, "not decided in 3 rounds")


def test_invalid_arguments_are_rejected() -> None:
    with pytest.raises(UsageError, match="replicas must be 2 or more, not 1"):
        Family(1)
    with pytest.raises(UsageError, match="nothing is demanded"):
        synthesise(Family(), ())
    with pytest.raises(UsageError, match="rounds must be 1 or more"):
        ask(2, 0)


# The command line.


@pytest.mark.slow
def test_the_command_reports_the_scope_of_its_results() -> None:
    done = CliRunner().invoke(app, ["prove-cap", "--states", "1", "--json"])
    text = json.loads(done.stdout)
    assert (done.exit_code, text["outcome"], text["exit_code"]) == (0, "proved", 0)
    assert {table["question"]: table["result"] for table in text["tables"]} == {
        "CAP": "none",
        "CA": "none",
        "CP": "none",
        "AP": "none",
    }
    assert "2 replicas of 1 state, 1 kind of message: 10^4 strategies" in text["covered"]["tables"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "code", "text"),
    [
        (["--max-rounds", "2"], 3, "undecided: not decided in 2 rounds"),
        (["--nodes", "4"], 2, "--nodes must be 2 or 3, not 4"),
        (["--states", "0"], 2, "--states must be 1 or more, not 0"),
        (["--save", "nowhere/at/all"], 2, "there is no folder"),
    ],
)
def test_exit_codes_distinguish_unknown_from_usage_errors(words: list[str], code: int, text: str) -> None:
    done = CliRunner().invoke(app, ["prove-cap", *words], env={"COLUMNS": "200"})
    assert done.exit_code == code
    assert text in done.output


def test_a_family_with_ticks_is_larger_by_the_choices_of_its_tick_cells() -> None:
    assert evolve(SMALL, ticks=True).size == SMALL.size * 4 * 6 == 13_824
