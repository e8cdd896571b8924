"""Symbolic checking: the same verdicts and lengths as the reference explorer, and no verdict without a proof."""

import json
import random
from typing import Any

import pytest
from attrs import frozen
from designs.design import DESIGNS
from typer.testing import CliRunner

from everyway import (
    Faults,
    Limits,
    Message,
    ModelError,
    Node,
    Outcome,
    Property,
    Protocol,
    System,
    UsageError,
    World,
    always,
    check,
    choice,
    durable,
    never,
    on,
)
from everyway.cli.program import app
from everyway.invariants.quantified import every, every_pair
from everyway.models.gray_lamport import RM, ResourceManager, TwoPhase
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.proofs.symbolic import decide
from everyway.proofs.symbolic.automata import Automata
from everyway.proofs.symbolic.bounded import BoundedChecker, search
from everyway.proofs.symbolic.claims import Claim
from everyway.proofs.symbolic.induction import Induction


@frozen
class Ball(Message):
    number: int


Rules = tuple[tuple[Any, ...], ...]


@frozen
class Player(Node):
    """Follows a rule table that maps a state and a trigger to the next state and an optional message."""

    rules: Rules
    state: int = durable(0)
    seen: frozenset[int] = durable(frozenset())

    def answer(self, occasion: int) -> Any:
        for at, on_what, after, to, number in self.rules:
            if (at, on_what) == (self.state, occasion):
                step = self.become(state=after, seen=self.seen | {occasion})
                yield step.send(to, Ball(number)) if to else step

    @choice
    def play(self) -> Any:
        return list(self.answer(-1))

    @on(Ball)
    def catch(self, ball: Ball) -> Any:
        return list(self.answer(ball.number))


@frozen
class Game(Protocol):
    rules: tuple[Rules, ...] = ()

    def nodes(self) -> dict[str, Node]:
        return {f"N{number}": Player(own) for number, own in enumerate(self.rules)}


def game(rng: random.Random) -> Game:
    """Return a random game. Every send moves the sender to a higher state."""
    players, states, balls = rng.choice([2, 3]), 4, 2
    rules = []
    for _ in range(players):
        own = []
        for _ in range(rng.randint(4, 9)):
            at, occasion = rng.randrange(states - 1), rng.choice([-1, -1, 0, 1])
            if rng.random() < 0.6:
                after, to = rng.randrange(at + 1, states), f"N{rng.randrange(players)}"
            else:
                after, to = rng.randrange(states), ""
            own.append((at, occasion, after, to, rng.randrange(balls)))
        rules.append(tuple(own))
    return Game(tuple(rules))


def promises(rng: random.Random) -> list[Property]:
    a, b, ball = rng.randrange(4), rng.randrange(4), rng.randrange(2)

    @never
    def two_states(world: World) -> bool:
        return world["N0"].state == a and world["N1"].state == b

    @always
    def not_thrown(world: World) -> bool:
        return not any(envelope.message.number == ball for envelope in world.in_flight(Ball))

    @never
    def twice_in_flight(world: World) -> bool:
        return len(world.in_flight(Ball)) >= 3

    @every_pair(Player)
    def apart(one: Player, other: Player) -> bool:
        return not (one.state == a and other.state == a)

    return [two_states, not_thrown, twice_in_flight, apart]


@pytest.mark.parametrize("network", ["bag", "set"])
def test_verdicts_and_shortest_lengths_are_those_of_the_reference(network: str) -> None:
    rng = random.Random(3)
    outcomes = []
    for _ in range(5):
        system = System(game(rng), network=network)
        asked = promises(rng)
        report = check(system.again(), asked, engine="reference", limits=Limits(max_states=3_000))
        for prop, found in zip(asked, report.verdicts, strict=True):
            if found.outcome is Outcome.UNKNOWN:
                continue
            bounded = BoundedChecker(automata := Automata(system), Claim(prop, automata))
            answer = search(bounded, 4)
            length = None if answer.path is None else len(answer.path) - 1
            is_near = found.length is not None and found.length <= 4
            assert length == (found.length if is_near else None)
            outcomes.append(found.outcome)
    assert set(outcomes) == {Outcome.HOLDS, Outcome.VIOLATED}


@pytest.mark.campaign
@pytest.mark.slow
def test_what_is_proved_holds_in_every_state() -> None:
    rng = random.Random(5)
    found = []
    system = System(game(rng), network="bag", allows_resending=True)
    for prop in (promises(rng)[0], promises(rng)[3]):
        verdict = decide(system, prop, depth=2, max_k=1)
        report = check(system.again(), prop, engine="reference", limits=Limits(max_states=3_000))
        known = report.verdicts[0]
        if verdict.outcome is not Outcome.UNKNOWN and known.outcome is not Outcome.UNKNOWN:
            assert verdict.outcome is known.outcome
        found.append(verdict.outcome)
    assert len(found) == 2


@pytest.mark.overpriced("a link with thousands of messages stays in the kernel")
def test_a_saturated_message_counter_does_not_prove_a_property() -> None:
    # Three copies of a message can be in flight after enough steps, which exceeds the cap of the counters.
    rules = (
        ((0, -1, 3, "N2", 1), (0, -1, 2, "N2", 1), (2, -1, 0, "", 0), (2, 0, 3, "N0", 0)),
        ((1, 0, 2, "", 1), (0, 0, 2, "", 1), (1, 1, 0, "", 1), (2, 1, 0, "", 0)),
        (
            *(
                (1, 1, 3, "N0", 0),
                (1, -1, 2, "", 0),
                (2, 0, 3, "N0", 0),
                (1, 1, 2, "", 0),
                (1, 1, 2, "N0", 0),
            ),
            *((1, -1, 3, "N0", 1), (1, -1, 0, "", 1), (1, -1, 0, "", 0)),
        ),
    )

    @never
    def thrice_in_flight(world: World) -> bool:
        return len(world.in_flight(Ball)) >= 3

    system = System(Game(rules), allows_resending=True)
    verdict = decide(system, thrice_in_flight, depth=4, max_k=1)
    assert (verdict.outcome, verdict.depth) == (Outcome.UNKNOWN, 4)


@pytest.mark.slow
def test_two_phase_commit_is_proved_with_lemmas_that_hold() -> None:
    @every_pair(ResourceManager)
    def consistency(one: ResourceManager, other: ResourceManager) -> bool:
        return not (one.state is RM.COMMITTED and other.state is RM.ABORTED)

    system = System(TwoPhase(managers=3))
    verdict = decide(system, consistency, depth=4)
    assert (verdict.outcome, verdict.k, verdict.path) == (Outcome.HOLDS, 0, None)
    assert "never together: TM.state = init; commit from TM to R1 in flight" in verdict.lemmas


def test_without_lemmas_the_step_fails_and_nothing_is_claimed() -> None:
    @every_pair(ResourceManager)
    def consistency(one: ResourceManager, other: ResourceManager) -> bool:
        return not (one.state is RM.COMMITTED and other.state is RM.ABORTED)

    automata = Automata(System(TwoPhase(managers=2)))
    automata.close()
    proof = Induction(automata).prove(Claim(consistency, automata), 1)
    assert (proof.is_proved, proof.why) == (False, "a step from a possibly unreachable state violates it")


def test_lemmas_that_are_not_inductive_are_rejected() -> None:
    automata = Automata(System(TwoPhase(managers=2)))
    automata.close()
    induction = Induction(automata)
    induction.find_lemmas(2)
    assert induction.check_lemmas()
    kept = induction.lemmas
    fact = next(fact for lemma in kept for fact in lemma if str(fact) == "R1.state = committed")
    induction.lemmas = [*kept, (fact,)]
    assert not induction.check_lemmas()


@pytest.mark.slow
def test_a_bounded_answer_is_not_a_proof() -> None:
    @never
    def committed(world: World) -> bool:
        return world["R1"].state is RM.COMMITTED

    verdict = decide(System(TwoPhase(managers=2)), committed, depth=3)
    assert (verdict.outcome, verdict.depth) == (Outcome.UNKNOWN, 3)
    verdict = decide(System(TwoPhase(managers=2)), committed, depth=9)
    report = check(TwoPhase(managers=2), committed)
    assert (verdict.outcome, verdict.length) == (Outcome.VIOLATED, report.verdicts[0].length)


def test_the_time_limit_gives_unknown() -> None:
    verdict = decide(System(TwoPhase(managers=3)), TwoPhase(3).promises()[0], max_seconds=0)
    assert (verdict.outcome, verdict.depth, verdict.why) == (
        Outcome.UNKNOWN,
        -1,
        "the time limit was reached",
    )


@frozen
class Careless(Node):
    """Raises KeyError on the second ball."""

    caught: int = durable(0)

    @choice
    def throw(self) -> Any:
        return self.send("N0", Ball(0)) if self.caught == 0 else None

    @on(Ball)
    def catch(self) -> Any:
        return self.become(caught={0: 1}[self.caught])


@frozen
class CarelessGame(Protocol):
    def nodes(self) -> dict[str, Node]:
        return {"N0": Careless()}


def test_a_reachable_handler_error_is_reported() -> None:
    fine = every(Careless, name="fine")(lambda node: node.caught < 5)
    with pytest.raises(ModelError, match="KeyError"):
        decide(System(CarelessGame()), fine)


@pytest.mark.parametrize(
    ("system", "words"),
    [
        (System(TwoPhaseCommit()), "does not support timeouts that fire only when nothing else can happen"),
        (System(TwoPhaseCommit(), Faults(crashes=1), timeouts="early"), "does not support crashes"),
        (System(TwoPhaseCommit(), timeouts="early", network="fifo"), "not fifo"),
    ],
)
def test_unsupported_systems_are_rejected_with_an_alternative(system: System, words: str) -> None:
    with pytest.raises(UsageError, match=f"{words}.*use (`everyway check`|--timeouts early)"):
        Automata(system)


@pytest.mark.slow
def test_the_command_reports_verdicts_and_exit_codes() -> None:
    def run(*words: str) -> tuple[int, Any]:
        done = CliRunner().invoke(app, ["symbolic", "benchmarks/ring.py:Ring", *words, "--json"])
        return done.exit_code, json.loads(done.stdout)[0]

    code, text = run("--stations", "3")
    assert (code, text["outcome"], text["k"]) == (0, "holds", 0)
    code, text = run("--stations", "5", "--tokens", "2")
    assert (code, text["outcome"], text["length"]) == (1, "violated", 6)
    assert sorted(step.split(": ")[1] for step in text["steps"]) == [
        "enter",
        "enter",
        "read",
        "read",
        "want",
        "want",
    ]
    code, text = run("--stations", "3", "--tokens", "2", "--max-seconds", "0")
    assert (code, text["outcome"], text["depth"]) == (3, "unknown", -1)
    assert CliRunner().invoke(app, ["symbolic", "2pc"]).exit_code == 2


@pytest.mark.slow
@pytest.mark.campaign
def test_an_unbounded_counter_is_refused() -> None:
    automata = Automata(System(DESIGNS["numbered_attempts"].variables["Right"]()))
    with pytest.raises(UsageError, match="still reaches new states after 300,000 handler calls"):
        automata.close()
