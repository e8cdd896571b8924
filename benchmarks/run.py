"""Compares the speed and memory of everyway and SPIN on the same state spaces; ``README.md`` has the method."""

import argparse
import sys
import tempfile
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from multiprocessing import get_context
from pathlib import Path
from statistics import median

import drafts_in_promela
from attrs import evolve, frozen
from known import DRAFTS, GRAY_LAMPORT, PAXOS
from paxos import Paxos, agreement
from rivals import Measurement, RivalFailed, RivalMissing, run_spin

from everyway import Limits, Outcome, Protocol, System
from everyway.explorer import Check, explore
from everyway.models.gray_lamport import TwoPhase, consistency

HERE = Path(__file__).resolve().parent
DRAFTS_FOLDER = HERE.parent / "tests" / "designs" / "drafts"
DRAFT_LIMITS = {"token_ring": 8, "river": 7, "orders": 15}
HEADER = """\
| model | states | everyway, seconds | SPIN, seconds | everyway, bytes a state | SPIN, bytes a state |
|---|--:|--:|--:|--:|--:|"""


class BenchmarkFailed(Exception):
    """A tool gave a wrong result, so its figures cannot be compared."""


@frozen
class Case:
    """One state space, as a model for each tool."""

    title: str
    check: Callable[[], Check]
    """Builds everyway's check. It is sent to another process."""
    promela: str
    macros: dict[str, int]
    counts: tuple[int, int]
    """The known numbers of states and transitions."""


def two_phase_case(managers: int) -> Case:
    """Return Gray & Lamport's two-phase commit."""
    title, promela = f"two-phase commit, {managers} managers", (HERE / "gray_lamport.pml").read_text()
    return Case(
        title, partial(_classic_check, TwoPhase(managers)), promela, {"N": managers}, GRAY_LAMPORT[managers]
    )


def paxos_case(acceptors: int, proposers: int) -> Case:
    """Return single-decree Paxos."""
    title = f"Paxos, {acceptors} acceptors, {proposers} proposers"
    check, macros = partial(_classic_check, Paxos(acceptors, proposers)), {"A": acceptors, "P": proposers}
    return Case(title, check, (HERE / "paxos.pml").read_text(), macros, PAXOS[acceptors, proposers])


def draft_case(name: str, limit: int) -> Case:
    """Return a draft whose messages are numbered up to a limit."""
    promela = getattr(drafts_in_promela, name)(limit)
    return Case(
        f"`{name}.py`, bound {limit}", partial(_draft_check, name, limit), promela, {}, DRAFTS[name, limit]
    )


def _classic_check(protocol: Protocol) -> Check:
    return Check(System(protocol), [consistency if isinstance(protocol, TwoPhase) else agreement])


def _draft_check(name: str, limit: int) -> Check:
    bounds = {
        "orders": {"client.issued": limit},
        "river": {"client.connection": limit},
        "token_ring": {"first.generation": limit, "first.laps": drafts_in_promela.MAX_LAPS},
    }
    check = Check.of(f"{DRAFTS_FOLDER / name}.py:Right", timeouts="early", bound=bounds[name])
    return evolve(check, properties=check.properties[:1])  # the others are goals


def search(case: Case) -> Measurement:
    """Check the invariant of a case with everyway, in this process."""
    explored = explore(evolve(case.check(), limits=Limits(max_states=None), symmetry=False))
    [verdict] = explored.verdicts()
    if verdict.outcome is not Outcome.HOLDS:
        raise BenchmarkFailed(f"everyway's verdict on {case.title} is {verdict.outcome.value}.")
    found = explored.statistics
    return Measurement(
        "everyway", found.states, found.transitions, found.seconds, found.memory / found.states
    )


def run_everyway(case: Case) -> Measurement:
    """Search in a new process, after a small search has loaded the engine."""
    with ProcessPoolExecutor(1, get_context("spawn")) as process:
        process.submit(search, two_phase_case(3)).result()
        return process.submit(search, case).result()


def measure(case: Case, rounds: int, folder: Path) -> str:
    """Run both tools in alternation, and return the row of the table."""
    states, _ = case.counts
    hash_bits = (states - 1).bit_length()
    model = folder / "model.pml"
    model.write_text(case.promela)
    ours, spins = [], []
    for _ in range(rounds):
        spins.append(run_spin(model, case.macros, hash_bits=hash_bits, folder=folder))
        ours.append(run_everyway(case))
        print(f"everyway {ours[-1].seconds:.1f} s, SPIN {spins[-1].seconds:.1f} s", file=sys.stderr)
    return table_row(case, ours, spins)


def table_row(case: Case, ours: Sequence[Measurement], spins: Sequence[Measurement]) -> str:
    """Return the medians as Markdown. Raises ``BenchmarkFailed`` if a run has the wrong counts."""
    for run in [*ours, *spins]:
        counts = run.states, run.transitions
        if counts != case.counts:
            raise BenchmarkFailed(f"{run.name} counted {counts} states and transitions, not {case.counts}.")
    cells = [case.title, f"{ours[0].states:,}"]
    cells += [_format_seconds(median(run.seconds for run in runs)) for runs in (ours, spins)]
    cells += [f"{median(run.bytes_per_state for run in runs):.0f}" for runs in (ours, spins)]
    return f"| {' | '.join(cells)} |"


def _format_seconds(seconds: float) -> str:
    return f"{seconds:.2f}" if seconds < 1 else f"{seconds:.1f}"


def main() -> None:
    """Print the table."""
    cases = {"gray-lamport": two_phase_case(9), "paxos": paxos_case(3, 3)}
    cases |= {name: draft_case(name, limit) for name, limit in DRAFT_LIMITS.items()}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repeat", type=int, default=3, help="the number of rounds (default 3)")
    parser.add_argument("--only", nargs="+", choices=cases, help="only these models")
    parser.add_argument("--quick", action="store_true", help="a smoke test on small models")
    options = parser.parse_args()
    if options.repeat < 1:
        parser.error(f"--repeat must be 1 or more, not {options.repeat}.")
    if options.quick:
        cases = {"gray-lamport": two_phase_case(5), "paxos": paxos_case(3, 2)}
        cases |= {name: draft_case(name, 3) for name in DRAFT_LIMITS}
    with tempfile.TemporaryDirectory() as folder:
        try:
            rows = [measure(cases[name], options.repeat, Path(folder)) for name in options.only or cases]
        except (BenchmarkFailed, RivalFailed, RivalMissing) as reason:
            sys.exit(str(reason))
    print(HEADER, *rows, sep="\n")


if __name__ == "__main__":
    main()
