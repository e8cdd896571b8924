"""Proves the CAP theorem for arbitrary strategies, and searches small tables for each pair of its properties."""

from typing import Any

from attrs import evolve, frozen

from everyway.explorer import Check
from everyway.explorer.decide import decide
from everyway.explorer.portfolio import PORTFOLIO
from everyway.language import Faults, System, at_most
from everyway.support.quantity import Count, Duration, parse_count, parse_duration

from .demands import Demand, Promise, violations
from .model import KEEPS_READING, SynthesisedRegister, convergent, protocol_of
from .scenarios import AVAILABILITY, CONSISTENCY, Induction, ScenarioAnswer, ask, induction
from .search import MAX_ROUNDS, Result, Synthesis, synthesise
from .strategy import NOTHING, Family, Strategy, TableEntry

ROUNDS = (1, 4, 16)
"""The reply deadlines that are checked directly, in rounds. Induction covers all others."""


@frozen
class Question:
    """A synthesis problem: is there a strategy that meets these demands?"""

    name: str
    words: str
    demands: tuple[Demand, ...]
    expected: Result
    """The result that the theorem predicts for a large enough family."""


def _demands(*promised: tuple[Promise, bool]) -> tuple[Demand, ...]:
    return tuple(Demand(promise, partitions) for promise, partitions in promised)


QUESTIONS = (
    Question(
        "CAP",
        "consistent and available under a partition",
        _demands((Promise.CONSISTENT, True), (Promise.AVAILABLE, True)),
        Result.NONE,
    ),
    Question(
        "CA",
        "consistent and available without a partition",
        _demands((Promise.CONSISTENT, False), (Promise.AVAILABLE, False)),
        Result.FOUND,
    ),
    Question(
        "CP",
        "consistent under a partition, and available without one",
        _demands((Promise.CONSISTENT, True), (Promise.AVAILABLE, False)),
        Result.FOUND,
    ),
    Question(
        "AP",
        "available under a partition, with valid reads that converge without one",
        _demands((Promise.AVAILABLE, True), (Promise.VALID, True), (Promise.CONVERGENT, False)),
        Result.FOUND,
    ),
)


@frozen
class Recheck:
    """The result of checking a synthesised strategy as an ordinary protocol."""

    partitions: bool
    verdicts: tuple[tuple[str, str], ...]
    """Each property with its outcome."""
    states: int

    def outcome(self, name: str) -> str:
        """Return a property's outcome. For "available", return the worst outcome over all replicas."""
        outcomes = [word for prop, word in self.verdicts if prop == name or prop.startswith(f"{name} at ")]
        if not outcomes:
            return "unknown"
        return next((word for word in ("violated", "unknown") if word in outcomes), "holds")


@frozen
class TableAnswer:
    """The result of one synthesis problem."""

    question: Question
    synthesis: Synthesis
    model: SynthesisedRegister | None = None
    rechecks: tuple[Recheck, ...] = ()
    """If a strategy was found: its checks without a partition, and with a permanent one at any moment."""

    @property
    def is_confirmed(self) -> bool:
        """Whether the independent checks confirm that the strategy meets its demands."""
        for demand in self.question.demands:
            for recheck in self.rechecks:
                if recheck.partitions is demand.partitions:
                    asked = (demand.promise.value, "one message on a link", "a read sees the write")
                    if any(recheck.outcome(name) != "holds" for name in asked):
                        return False
        return True


@frozen
class CapReport:
    """All results of ``prove_cap``."""

    replicas: int
    theorem: tuple[ScenarioAnswer, ...]
    """The results for strategies with unlimited memory."""
    induction: Induction
    tables: tuple[TableAnswer, ...]
    """The results for finite tables."""

    @property
    def is_theorem_proved(self) -> bool:
        """Whether z3 ruled out all strategies, with any memory and for any number of rounds."""
        refuted = [answer for answer in self.theorem if _is_cap(answer)]
        return bool(refuted) and self.induction.is_proved and all(a.result == "unsat" for a in refuted)

    @property
    def outcome(self) -> str:
        """The overall result: "proved", "unknown" if a limit was reached, or "refuted" if CAP was contradicted."""
        wrong = [a for a in self.theorem if a.result not in ("unknown", "unsat" if _is_cap(a) else "sat")]
        contradicted = [
            a for a in self.tables if a.question.name == "CAP" and a.synthesis.result is Result.FOUND
        ]
        if wrong or contradicted or any(not a.is_confirmed for a in self.tables):
            return "refuted"
        is_done = self.is_theorem_proved and all(a.result != "unknown" for a in self.theorem)
        is_found = all(a.synthesis.result is not Result.UNKNOWN for a in self.tables)
        return "proved" if is_done and is_found else "unknown"

    @property
    def exit_code(self) -> int:
        """For the shell: 0 proved, 1 refuted, 3 unknown."""
        return {"proved": 0, "refuted": 1, "unknown": 3}[self.outcome]


def _is_cap(answer: ScenarioAnswer) -> bool:
    return answer.is_cut and len(answer.demanded) == 2


def prove_cap(
    replicas: int = 2,
    states: int = 2,
    *,
    messages: int = 1,
    max_rounds: Count = MAX_ROUNDS,
    max_seconds: Duration | None = None,
    seed: int = 0,
) -> CapReport:
    """Prove that no register is both consistent and available under network partitions.

    The theorem is proved twice: for strategies with unlimited memory, by three runs that no strategy handles correctly,
    and for all tables of the given size, by checking every interleaving of each candidate. Strategies are then
    synthesised for each pair of properties, converted to models, and checked again.

    Args:
        replicas: the number of replicas. Only 2 and 3 are feasible.
        states: the number of states in each replica's table. The first proof does not depend on it.
        messages: the number of message types.
        max_rounds: the maximum number of candidates in each search.
        max_seconds: the time limit of each search.
        seed: the solver's random seed.

    Raises:
        UsageError: if a size is too small.
    """
    max_rounds = parse_count(max_rounds, "max_rounds")
    max_seconds = parse_duration(max_seconds, "max_seconds")
    both = (CONSISTENCY, AVAILABILITY)
    family = Family(replicas, states, messages)
    theorem = [ask(replicas, rounds, both) for rounds in ROUNDS if replicas == 2 or rounds < 16]
    theorem += [ask(replicas, 1, (one,)) for one in both]
    # A reply within one round also meets every longer deadline.
    theorem.append(ask(replicas, 1, both, is_cut=False))
    tables = [
        _answered(question, family, max_rounds=max_rounds, max_seconds=max_seconds, seed=seed)
        for question in QUESTIONS
    ]
    return CapReport(replicas, tuple(theorem), induction(replicas), tuple(tables))


def _answered(question: Question, family: Family, **limits: Any) -> TableAnswer:
    synthesis = solve_question(question, family, **limits)
    if synthesis.strategy is None:
        return TableAnswer(question, synthesis)
    model = protocol_of(synthesis.strategy, f"A register that is {question.words}.")
    return TableAnswer(question, synthesis, model, tuple(recheck_model(model, cut) for cut in (False, True)))


def solve_question(question: Question, family: Family, *, seed: int = 0, **limits: Any) -> Synthesis:
    """Solve a synthesis problem, and simplify the strategy if one is found.

    If a strategy is expected, the much smaller family without spontaneous steps is searched first. A negative result
    always covers the whole family.
    """
    spent = 0
    if question.expected is Result.FOUND:
        quick = synthesise(evolve(family, ticks=False), question.demands, seed=seed, **limits)
        if quick.strategy is not None:
            return simplify(quick)
        spent = quick.rounds
    whole = synthesise(family, question.demands, seed=seed, **limits)
    return simplify(evolve(whole, rounds=whole.rounds + spent)) if whole.strategy else whole


def simplify(synthesis: Synthesis) -> Synthesis:
    """Simplify a strategy by removing each state change, message and reply that the demands do not need."""
    strategy, used = synthesis.strategy, synthesis.used
    assert strategy is not None
    for cell in sorted(used):
        for move in _simplifications(cell.state, strategy.moves[cell]):
            tried = Strategy(strategy.family, {**strategy.moves, cell: move})
            broken, cells = violations(tried, synthesis.demands)
            if not broken:
                strategy, used = tried.restricted(cells), cells
                break
    return evolve(synthesis, strategy=strategy, used=used)


def _simplifications(state: int, move: TableEntry) -> list[TableEntry]:
    """Return the simplifications of a table entry, simplest first."""
    silent = (0,) * len(move.sends)
    candidates = {
        TableEntry(after, sends, reply): None
        for after in (state, move.next)
        for sends in (silent, move.sends)
        for reply in (NOTHING, move.reply)
    }
    ranked = sorted(
        candidates, key=lambda one: (one.next != state) + (one.sends != silent) + (one.reply != NOTHING)
    )
    return [one for one in ranked if one != move]


def recheck_model(model: SynthesisedRegister, partitions: bool) -> Recheck:
    """Check all promises of a synthesised model with the table engine, including liveness."""
    faults = Faults(partitions=at_most(1), heals=at_most(0)) if partitions else Faults()
    system = System(model, faults)
    first = decide(Check(system, model.promises()), PORTFOLIO)
    again = decide(Check(System(model, faults, fairness=KEEPS_READING), [convergent]), PORTFOLIO)
    decided = (*first.verdicts, *again.verdicts)
    verdicts = tuple((v.property.name, v.outcome.value) for v in decided)
    return Recheck(partitions, verdicts, first.search.statistics.states)
