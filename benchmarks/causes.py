"""How often an explanation marks a step at which the correct protocol would have acted differently.

The cases are the wrong variants in docs/library.md, and mutants of correct library models. A hash of its name puts each
case into the half on which the rules were tuned, or into the half that is reported. A case is a hit if one of the
marked steps is such a step. "last three" is what marking the last three steps would score.
"""

from __future__ import annotations

import argparse
import json
import re
import time
import zlib
from collections import Counter
from collections.abc import Iterator
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Any

from attrs import evolve, frozen

from everyway import EverywayError, Limits, Outcome, System
from everyway.api.check import run
from everyway.api.schedules import follow, spell
from everyway.automatic.mutation.mutants import mutants_of
from everyway.counterexamples.parts import values_of, with_value
from everyway.counterexamples.replay import replayed
from everyway.counterexamples.trace import Trace
from everyway.explorer.check import Check, as_system
from everyway.explorer.control.deadline import try_until
from everyway.models.catalogue import model

MAX_MUTANTS = 30
CASE_SECONDS = 20
"""A case is left out if its search or its replay takes longer."""
LIMITS, MUTANT_LIMITS = Limits(max_states=400_000, max_seconds=20), Limits(max_states=20_000, max_seconds=2)
"""A mutant may have infinitely many states."""
MUTATED = {
    "2pc": {"crashes": 1, "restarts": 1, "losses": 1},
    "3pc": {"crashes": 1},
    "paxos": {},
    "saga": {"losses": 1},
    "tcc": {},
    "chain-replication": {"crashes": 1},
    "lease-lock": {},
    "job-table": {},
}
"""The models that are mutated, each with the faults under which it is checked."""
BUDGETS = {
    "loss": "losses",
    "duplicate": "duplicates",
    "crash": "crashes",
    "restart": "restarts",
    "partition": "partitions",
    "premature": "premature",
    "suspicion": "suspicions",
}


@frozen
class Case:
    """A wrong model, the correct one, and the check that shows the difference."""

    name: str
    wrong: Any
    correct: Any
    faults: dict[str, int]
    promises: list[str]
    applied: Any = nullcontext
    """Returns a context in which the mistake is in the model's code."""


def wrong_variants() -> Iterator[Case]:
    """Yield the variants in the library's table of bugs."""
    page = (Path(__file__).parents[1] / "docs" / "library.md").read_text(encoding="utf-8")
    table = page.partition("## Bugs in the wrong variants")[2]
    for name, variant, promise, needs in re.findall(
        r"^\| (\S+) \| (\S+) \| (.+) \| (.+) \| \d+ \|$", table, re.M
    ):
        parameters = {key: int(value) for key, value in re.findall(r"(\w+) = (\d+)", needs)}
        faults: Counter[str] = Counter()
        for count, words in re.findall(r"(\d) ([a-z ]+)", needs):
            faults.update({budget: int(count) for word, budget in BUDGETS.items() if word in words})
        wrong = model(name).variants()[variant](**parameters)
        sizes = {one.name: getattr(wrong, one.name) for one in model(name).parameters()}
        correct = model(name)(**{key: value for key, value in sizes.items() if type(value) is int})
        yield Case(f"{name}/{variant}", wrong, correct, dict(faults), [promise])


def mutants() -> Iterator[Case]:
    """Yield evenly spaced mutants of each model, with the promises that the model itself keeps."""
    for name, faults in MUTATED.items():
        correct = model(name)()
        verdicts = run(Check.of(correct, limits=evolve(MUTANT_LIMITS, max_seconds=None), **faults)).verdicts
        kept = [verdict.property.name for verdict in verdicts if verdict.outcome is not Outcome.VIOLATED]
        found = mutants_of(correct)
        for mutant in found[:: len(found) // MAX_MUTANTS + 1]:
            yield Case(
                f"{name}/{mutant.method} {mutant.words}", correct, correct, faults, kept, mutant.applied
            )


def find_run(case: Case) -> list[Any] | None:
    """Return the promise, the schedule and the loop of a shortest counterexample; None if there is none."""
    limits = MUTANT_LIMITS if case.wrong is case.correct else LIMITS
    try:
        report = run(
            Check.of(case.wrong, case.promises, limits=limits, stop_when_decided=True, **case.faults)
        )
    except EverywayError:
        return None
    verdict = report.shown()
    if (
        verdict is None
        or verdict.outcome is not Outcome.VIOLATED
        or verdict.property.name not in case.promises
    ):
        return None
    return [verdict.property.name, [spell(visit.action) for visit in verdict.path[1:]], verdict.loop]


def trace_of(case: Case, promise: str, schedule: list[str], loop: int | None) -> Trace | None:
    """Return the explained trace of a stored run."""
    check = Check.of(case.wrong, promise, deadlock=False, **case.faults)
    for found in follow(check.system, schedule):
        if found.is_exact and len(found.path) > len(schedule):
            steps = [(visit.action, visit.state) for visit in found.path]
            try:
                return replayed(check.system, check.properties[0], steps, loop=loop)
            except EverywayError:  # another run with the same texts
                continue
    return None


def differing_steps(case: Case, trace: Trace) -> set[int]:
    """Return the steps that the correct model does not take in the same way, if it is given the same values."""
    correct = as_system(case.correct, **case.faults)
    start = trace.states[0] if case.wrong is case.correct else next(iter(correct.initial()))
    first = values_of(trace.states[0])
    if not isinstance(correct, System) or start.roster.names == trace.states[0].roster.names:
        shared = values_of(start).keys() & first.keys()
    else:
        return set()

    def effect(before: Any, action: Any, after: Any) -> tuple[Any, ...]:
        old, new = values_of(before), values_of(after)
        changes = {location: str(new[location]) for location in shared if old[location] != new[location]}
        if not isinstance(correct, System):
            return action.name, action.arguments, changes
        event = action.kind, action.node, str(action.envelope), action.about, action.sides, action.crashed
        return event, changes, sorted(map(str, action.sent + action.unsent))

    found = set()
    for step, before, after in zip(trace.steps, trace.states, trace.states[1:], strict=False):
        state = start
        if isinstance(correct, System):
            state = evolve(
                before, roster=start.roster, states=start.states, memory=start.memory, cells=start.cells
            )
        for location, value in values_of(before).items():
            if location in shared and value != first[location]:
                state = with_value(state, location, value)
        try:
            steps = list(correct.steps(state))
            if (
                step.node
            ):  # a timeout counts as the same, even if the correct model has other steps to take first
                outcomes = correct.outcomes_of(state, step.node)
                steps += [one for outcome in outcomes for one in correct.taken(state, outcome)]
        except EverywayError:
            steps = []
        if effect(before, step.action, after) not in [effect(state, *one) for one in steps]:
            found.add(step.number)
    return found


def explained_cases(runs: dict[str, Any], halves: list[str]) -> Iterator[tuple[str, Case, Trace, set[int]]]:
    """Yield the half, the trace and the differing steps of each case that has some. New runs are added to ``runs``."""
    for case in (*wrong_variants(), *mutants()):
        half = "reported" if zlib.crc32(case.name.encode()) % 2 else "tuning"
        if half not in halves:
            continue
        with case.applied():
            if case.name not in runs:
                runs[case.name] = try_until(time.monotonic() + CASE_SECONDS, partial(find_run, case))
            trace = runs[case.name] and try_until(
                time.monotonic() + CASE_SECONDS, partial(trace_of, case, *runs[case.name])
            )
        if trace and (differing := differing_steps(case, trace)):
            yield half, case, trace, differing


def main() -> None:
    """Print the score of each half."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--runs", type=Path, help="a file that keeps the counterexamples, to compare two commits"
    )
    parser.add_argument("--half", nargs="+", choices=["tuning", "reported"], default=["tuning", "reported"])
    parser.add_argument("--verbose", action="store_true", help="print each case")
    options = parser.parse_args()
    runs = json.loads(options.runs.read_text()) if options.runs and options.runs.exists() else {}
    scores: dict[str, Counter[str]] = {}
    for half, case, trace, differing in explained_cases(runs, options.half):
        marked, last = list(trace.marked), len(trace.steps)
        if options.runs:
            options.runs.write_text(json.dumps(runs))
        if options.verbose:
            print(f"{case.name}: {last} steps, marked {marked}, differing {sorted(differing)}", flush=True)
        for group in (half, f"{half}, 8 steps or more")[: 1 + (last >= 8)]:
            score = scores.setdefault(group, Counter())
            score["cases"] += 1
            score["hits"] += not differing.isdisjoint(marked)
            score["last three"] += max(differing) > last - 3
    for group, score in sorted(scores.items()):
        print(f"{group}: {score['hits']} of {score['cases']} (last three: {score['last three']})")


if __name__ == "__main__":
    main()
