"""Compares the checker under time bounds with the integer-time oracle.

From the folder ``tests``:

    python -m testkit.timed_comparison 0 500               # seeds 0 to 499: worlds, safety and goals
    python -m testkit.timed_comparison 0 200 --liveness
    python -m testkit.timed_comparison 0 300 --extended    # changing durations, lengths of faults, deadlines
    python -m testkit.timed_comparison 0 300 --detectors   # failure detectors with a duration
    python -m testkit.timed_comparison 17                  # one seed: prints its model, and then the differences
"""

import argparse
from collections import Counter
from collections.abc import Iterator

from attrs import astuple, evolve

from everyway import Limits, Outcome, Verdict, World
from everyway.explorer import Check
from everyway.explorer.engines.timed.search import TimedSearch
from testkit.integer_time import IntegerTime, TooManyStatesError
from testkit.one_search import one_search
from testkit.random_timed_cases import features_of, random_case, random_extended_case, random_liveness_case
from testkit.timed_cases import PromiseSpec, TimedCase
from testkit.timed_detectors import IntegerDetectors, random_detector_case

MAX_ZONES = 2_000
"""A case with more zones is too large, unless these already contain a wrong world."""
CHECK_LIMITS = Limits(max_states=20 * MAX_ZONES)
"""Ends a check that wrongly finds infinitely many states."""
MAX_EXTENDED_STATES = 4_500
"""The oracle's limit for ``extended_differences``. The checker can need a minute for a larger case."""
HORIZON_SECONDS = 20
"""A wait of this length is taken for endless when a deadline is moved to its border."""
MAX_GOALS = 12
"""The number of the oracle's views that the checker must reach."""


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


def extended_differences(case: TimedCase, tally: Counter[str] | None = None) -> list[str]:
    """Describe how the verdicts of a search differ from the oracle. Raises ``TooManyStatesError``.

    A second check has promises that follow from the oracle's results: on the reachable views, and with each deadline
    on the other side of its border.
    """
    oracle = IntegerTime(case, MAX_EXTENDED_STATES)
    if oracle.withholds_copies:
        case = evolve(case, copies=1)  # the limit that the oracle has applied
    derived = evolve(case, promises=promises_on_views(oracle) | deadlines_at_borders(oracle))
    return [*report_differences(oracle, case, tally), *report_differences(oracle, derived, tally)]


def detector_differences(case: TimedCase, tally: Counter[str] | None = None) -> list[str]:
    """Describe how the checker differs from the oracle for detectors, also with each deadline at its border."""
    oracle = IntegerDetectors(case, MAX_EXTENDED_STATES)
    promises = case.promises | deadlines_at_borders(oracle)
    if "crashes" in case.lasting:  # the oracle's worlds then have another budget of restarts
        promises |= promises_on_views(oracle)
    elif found := list(world_differences(oracle)):
        return found
    return list(report_differences(oracle, evolve(case, promises=promises), tally))


def promises_on_views(oracle: IntegerTime) -> dict[str, PromiseSpec]:
    """Return an invariant that allows only the oracle's views, and goals for those that it has found last."""
    view = oracle.case.view
    promises = {"views": PromiseSpec("always", (f"{view} in {oracle.views}",))}
    for number, value in enumerate(oracle.views[-MAX_GOALS:]):
        promises[f"view_{number}"] = PromiseSpec("possible", (f"{view} == {value}",))
    return promises


def deadlines_at_borders(oracle: IntegerTime) -> dict[str, PromiseSpec]:
    """Return each deadline that holds as a tie with its longest wait, and each other one as a second longer."""
    moved = {}
    for name, promise in oracle.case.promises.items():
        if promise.within and 0 < (wait := oracle.longest_wait(promise, HORIZON_SECONDS)) < HORIZON_SECONDS:
            moved[f"moved_{name}"] = promise._replace(within=wait if wait < promise.within else wait + 1)
    return moved


def verdict_differences(oracle: IntegerTime, tally: Counter[str] | None = None) -> Iterator[str]:
    """Describe the verdicts of a search that the oracle does not allow, and count all verdicts in ``tally``."""
    if oracle.withholds_copies and oracle.case.copies is None:
        # Without an explicit limit, the checker also searches with more copies than the oracle has.
        oracle = IntegerTime(evolve(oracle.case, copies=1))
    return report_differences(oracle, oracle.case, tally)


def report_differences(oracle: IntegerTime, case: TimedCase, tally: Counter[str] | None) -> Iterator[str]:
    """Compare the verdicts and worst cases of one check. Its case may have other promises than the oracle's."""
    report = one_search(case.model, limits=CHECK_LIMITS, **case.options)
    for name, promise in case.promises.items():
        verdict = report[name]
        expected = "holds" if oracle.holds(promise) else "violated"
        is_decided = verdict.outcome.value in ("holds", "violated")
        excuse = "" if is_decided else reason_to_leave_undecided(oracle, promise, verdict)
        if tally is not None:
            kind = f"{promise.kind} with a deadline" if promise.within else promise.kind
            tally[f"{kind}: {verdict.outcome.value} {excuse}".strip()] += 1
        if verdict.outcome.value != expected and not excuse:
            yield f"{name}: the oracle says {expected}, the checker {verdict.outcome.value}. {verdict.why}"
        elif promise.within and verdict.outcome is Outcome.HOLDS:
            wait, stated = oracle.longest_wait(promise, promise.within), verdict.worst_case
            if not is_right_worst_case(verdict, wait, promise.within):
                yield f"{name}: the oracle's longest wait is {wait} s, and the checker says: {stated}"
            elif tally is not None:
                tally[f"worst case: {'exact' if stated.is_exact else 'an upper bound'}"] += 1
        elif verdict.worst_case is not None:
            yield f"{name}: it is no deadline that holds, but the checker says: {verdict.worst_case}"


def is_right_worst_case(verdict: Verdict, wait: int, deadline: int) -> bool:
    """Whether a pass states the longest wait, or else an upper bound that is below the deadline."""
    stated = verdict.worst_case
    if stated is None:
        return False
    return stated.seconds == wait if stated.is_exact else wait <= stated.seconds < deadline


def reason_to_leave_undecided(oracle: IntegerTime, promise: PromiseSpec, verdict: Verdict) -> str:
    """Return why the checker need not decide a promise; empty if it must."""
    if oracle.withholds_copies and verdict.unconfirmed is not None and "is withheld" in verdict.why:
        return "(a copy was withheld)"
    has_run = oracle.holds(promise) == (promise.kind == "possible")
    has_other_clocks = bool(features_of(oracle.case) & {"lasting", "within"})
    may_stop_time = oracle.deliveries_can_stop_time or (has_other_clocks and oracle.deliveries_can_cycle)
    # A trap may be left by the timeout that never fires, so even its run decides nothing.
    if "can repeat forever in no time" in verdict.why and may_stop_time:
        return "(deliveries can stop time)" if not has_run or promise.kind == "recoverable" else ""
    if promise.kind == "recoverable" and verdict.why.endswith("which the zones do not separate"):
        return "(zones may mix traps with other states)"
    return ""


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("count", type=int, nargs="?", default=1, help="the number of seeds")
    parser.add_argument("--liveness", action="store_true")
    parser.add_argument("--extended", action="store_true")
    parser.add_argument("--detectors", action="store_true")
    arguments = parser.parse_args()
    generate, compare = random_liveness_case if arguments.liveness else random_case, differences
    if arguments.extended:
        generate, compare = random_extended_case, extended_differences
    if arguments.detectors:
        generate, compare = random_detector_case, detector_differences
    tally: Counter[str] = Counter()
    for seed in range(arguments.first, arguments.first + arguments.count):
        case = generate(seed)
        if arguments.count == 1:
            print(case)
        try:
            found = compare(case, tally)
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
