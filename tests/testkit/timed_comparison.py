"""Compares the checker under time bounds with the integer-time oracle.

From the folder ``tests``:

    python -m testkit.timed_comparison 0 500               # seeds 0 to 499: worlds, safety and goals
    python -m testkit.timed_comparison 0 200 --liveness
    python -m testkit.timed_comparison 17                  # one seed: prints its model, and then the differences
"""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Iterator

from attrs import astuple, evolve

from everyway import Limits, Verdict, World, check
from everyway.explorer import Check
from everyway.explorer.engines.timed.search import TimedSearch
from testkit.integer_time import IntegerTime, TooManyStatesError
from testkit.random_timed_cases import random_case, random_liveness_case
from testkit.timed_cases import PromiseSpec, TimedCase

MAX_ZONES = 2_000
"""A case with more zones is too large, unless these already contain a wrong world."""
CHECK_LIMITS = Limits(max_states=20 * MAX_ZONES)
"""Ends a check that wrongly finds infinitely many states."""


def comparable(world: World) -> World:
    """Return a world with tuples for its nodes, because the oracle's model has node classes of its own."""
    return evolve(world, states=tuple(astuple(node, recurse=False) for node in world))


def differences(case: TimedCase, tally: Counter[str] | None = None) -> list[str]:
    """Describe how the checker differs from the oracle on a case. Raises ``TooManyStatesError``."""
    oracle = IntegerTime(case)
    return list(world_differences(oracle)) or list(verdict_differences(oracle, tally))


def world_differences(oracle: IntegerTime) -> Iterator[str]:
    """Describe the first world that only the zones reach, and the first that only the oracle reaches."""
    prepared = Check.of(oracle.case.model, [], **oracle.case.options)
    search = TimedSearch(prepared.system, prepared.timing, limits=Limits(max_states=MAX_ZONES)).run()
    expected = set(map(comparable, oracle.worlds))
    if extra := [world for world in search.worlds if comparable(world) not in expected]:
        world = min(extra, key=search.worlds.get)
        yield f"Only zones reach {len(extra)} worlds. After {search.worlds[world]} steps: {world}"
    elif not search.is_complete:
        raise TooManyStatesError
    if search.is_complete and (missing := expected - set(map(comparable, search.worlds))):
        first = next(number for number, one in enumerate(oracle.states) if comparable(one.world) in missing)
        yield f"Only the oracle reaches {len(missing)} worlds. A run to one:\n{describe_run(oracle, first)}"


def describe_run(oracle: IntegerTime, target: int) -> str:
    """Return a shortest run to a state of the oracle, with the time of each step and the timers that it restarts."""
    run = []
    number = target
    while number:
        number, edge = next(
            (source, edge)
            for source, edges in enumerate(oracle.edges)
            for edge in edges
            if edge.target == number
        )
        run.append(edge)
    lines = []
    seconds = 0
    for action, _, restarted in reversed(run):
        if action is None:
            seconds += 1
        else:
            timers = sorted(".".join(filter(None, timer)) for timer in restarted)
            lines.append(f"  {seconds} s: {action}" + (f" [restarts {', '.join(timers)}]" if timers else ""))
    return "\n".join([*lines, f"  {oracle.states[target].world}"])


def verdict_differences(oracle: IntegerTime, tally: Counter[str] | None = None) -> Iterator[str]:
    """Describe the verdicts of ``check`` that the oracle does not allow, and count all verdicts in ``tally``."""
    if oracle.withholds_copies and oracle.case.copies is None:
        # Without an explicit limit, the checker also searches with more copies than the oracle has.
        oracle = IntegerTime(evolve(oracle.case, copies=1))
    case = oracle.case
    report = check(case.model, limits=CHECK_LIMITS, **case.options)
    for name, promise in case.promises.items():
        verdict = report[name]
        expected = "holds" if oracle.holds(promise) else "violated"
        is_decided = verdict.outcome.value in ("holds", "violated")
        excuse = "" if is_decided else reason_to_leave_undecided(oracle, promise, verdict)
        if tally is not None:
            tally[f"{promise.kind}: {verdict.outcome.value} {excuse}".strip()] += 1
        if verdict.outcome.value != expected and not excuse:
            yield f"{name}: the oracle says {expected}, the checker {verdict.outcome.value}. {verdict.why}"


def reason_to_leave_undecided(oracle: IntegerTime, promise: PromiseSpec, verdict: Verdict) -> str:
    """Return why the checker need not decide a promise; empty if it must."""
    if oracle.withholds_copies and verdict.unconfirmed is not None:
        return "(a copy was withheld)"
    has_run = oracle.holds(promise) == (promise.kind == "possible")
    if oracle.case.has_durations and oracle.deliveries_can_stop_time and not has_run:
        return "(deliveries can stop time)"
    return "(zones may mix traps with other states)" if promise.kind == "recoverable" else ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, nargs="?", default=1, help="the number of seeds")
    parser.add_argument("--liveness", action="store_true")
    arguments = parser.parse_args()
    tally: Counter[str] = Counter()
    for seed in range(arguments.first, arguments.first + arguments.count):
        case = random_liveness_case(seed) if arguments.liveness else random_case(seed)
        if arguments.count == 1:
            print(case)
        try:
            found = differences(case, tally)
        except TooManyStatesError:
            tally["seeds that are too large"] += 1
            continue
        except Exception as error:
            error.add_note(f"The seed is {seed}.")
            raise
        tally["seeds that differ" if found else "seeds that agree"] += 1
        for difference in found:
            _print_comment(f"Seed {seed}: {difference}")
    for name, count in sorted(tally.items()):
        _print_comment(f"{count:5} {name}")
    return 1 if tally["seeds that differ"] else 0


def _print_comment(text: str) -> None:
    """Print text as a comment, so that the output for one seed is a model file."""
    print("# " + text.replace("\n", "\n# "), flush=True)


if __name__ == "__main__":
    raise SystemExit(main())
