"""Runs a sample of schedules in which each actor and each restart has its own hash seed and its own import.

A new interpreter also lacks whatever else the test has changed in memory, so a failure there proves nothing by itself.
It counts only if the same schedule passes in each control, in which all actors are forks of one of those interpreters.

The imports take seconds. So by default they follow only a search that took longer, or whose actors handle a set or
send a value that may come from the import.

The interpreters may all order a set alike by chance, and they share the name of the host.
"""

import itertools
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress

from attrs import evolve

from everyway.language import UsageError
from everyway.support.naming import truncate

from ..actors.shared_ids import describe_shared_id
from ..differences import NEEDS_INTERPRETERS, Difference
from ..errors import DivergedError, EndlessError, NoInterpreterError, OutOfTimeError
from ..events import LiveEvent
from ..runner import Runner
from ..scenario import Scenario
from ..scheduler import ScheduleResult
from ..search.schedule import FollowLoosely, Move, Option
from ..tally import Tally
from ..variation import Variation
from .divergence import contrast
from .shared_values import find_shared_values, list_sent_values
from .variations import LARGE_SAMPLE, sample_search

MIN_INTERPRETERS, MAX_INTERPRETERS = 4, 8
"""A set of two strings has the same order in four interpreters with a probability of 1/8."""
SCHEDULES_WITHOUT_DIFFERENCE = 3
"""The size of the sample if the longest schedule has the same requests in all of them."""
LARGE_WORK = 30_000
"""In the unit of ``ScheduleResult.work``. Such a search takes several times as long as the imports."""
MAX_ERROR_CHARACTERS = 120


def run_in_interpreters(runner: Runner, tally: Tally, give_up: float) -> Iterator[ScheduleResult]:
    """Yield the schedules of the sample. Raises ``NoInterpreterError`` if it cannot be completed."""
    scenario = runner.scenario
    if not _may_use_interpreters(scenario):
        return
    lives = len(scenario.actors) * (1 + scenario.budgets[Move.RESTART].count)
    numbers = range(1, min(max(lives, MIN_INTERPRETERS), MAX_INTERPRETERS) + 1)
    with _skipping_on_errors():
        with runner.watching_sets():
            probe = runner.run(FollowLoosely(tally.longest_steps), give_up, reuses=False, is_recording=True)
        shared = find_shared_values(probe.events, runner.stores.start)
        signs = (*NEEDS_INTERPRETERS, Difference.USES_SET, Difference.RECEIVED_ID)
        may_depend = shared or any(sign in runner.differences for sign in signs)
        if not (may_depend or scenario.interpreters or tally.work >= LARGE_WORK):
            return
        runner.start_interpreters(numbers, give_up)
        controls = {number: _run_control(runner, number, tally.longest_steps, give_up) for number in numbers}
        if Difference.HASH not in runner.differences:  # that names the line which has made the value
            _note_imported_id(runner, shared, probe, controls[1])
        if all(len(control.steps) < tally.longest and not control.failure for control in controls.values()):
            raise NoInterpreterError("the actors send fewer requests after a new import")
        depends = any(control.failure is None for control in controls.values()) and _note_dependence(
            runner, controls, give_up
        )
        for control in controls.values():
            _require_pass(control)
        # Any difference among the interpreters is one between two neighbours.
        for first in numbers if depends else numbers[:1]:
            rotated = [*numbers[first - 1 :], *numbers[: first - 1]]
            size = (LARGE_SAMPLE + tally.schedules // 10) // len(numbers)
            variation = Variation(interpreters=tuple(rotated[:lives]))
            for result in sample_search(
                runner, variation, size if depends else SCHEDULES_WITHOUT_DIFFERENCE, give_up
            ):
                if result.failure is not None:
                    require_controls(runner, result, give_up)
                yield result


def require_controls(runner: Runner, failed: ScheduleResult, give_up: float) -> None:
    """Raise ``NoInterpreterError`` unless a schedule fails only because its actors have different interpreters."""
    with _skipping_on_errors():
        for number in failed.variation.interpreters:
            _require_pass(_run_control(runner, number, failed.choices, give_up))


def note_interpreters(runner: Runner, failed: ScheduleResult, give_up: float) -> None:
    """Note if a counterexample needs new interpreters, or if its actors share an id that those would not."""
    if not (numbers := failed.variation.interpreters):
        if _may_use_interpreters(runner.scenario) and Difference.SHARED_ID not in runner.differences:
            _look_for_imported_id(runner, failed, give_up)
        return
    differences = (
        _describe_difference(runner, pair, failed.choices, give_up) for pair in itertools.pairwise(numbers)
    )
    example = next(filter(None, differences), "")
    runner.differences.note(
        Difference.INTERPRETER,
        "each actor and each restart ran in a new interpreter, with its own hash seed and its own ids made on import, "
        "as in production. The schedule passes if they share one" + (f". {example}" if example else ""),
    )


def _may_use_interpreters(scenario: Scenario) -> bool:
    has_functions = any(map(callable, scenario.actors.values()))  # a command has its own interpreter anyway
    is_allowed = scenario.interpreters is not False and not scenario.is_recorded
    return is_allowed and scenario.has_peers and has_functions


def _look_for_imported_id(runner: Runner, failed: ScheduleResult, give_up: float) -> None:
    if shared := find_shared_values(failed.events, runner.stores.start):
        with suppress(NoInterpreterError), _skipping_on_errors():
            runner.start_interpreters([1], give_up)
            _note_imported_id(runner, shared, failed, _run_control(runner, 1, failed.choices, give_up))


def _note_imported_id(
    runner: Runner, shared: dict[str, list[str]], original: ScheduleResult, control: ScheduleResult
) -> None:
    """Name a value that several actors have sent, if the same steps have another one after a new import."""
    if [step.choice.label for step in original.steps] != [step.choice.label for step in control.steps]:
        return
    if missing := sorted(shared.keys() - list_sent_values(control.events)):
        place = (
            f"value {missing[0]}, which differs in a new interpreter, like a hash() or an id made on import"
        )
        runner.differences.note(Difference.SHARED_ID, describe_shared_id(shared[missing[0]], place))


@contextmanager
def _skipping_on_errors() -> Iterator[None]:
    try:
        yield
    except OutOfTimeError:
        raise NoInterpreterError("the time limit was reached") from None
    except (DivergedError, EndlessError, UsageError) as error:
        raise _differs(str(error)) from None


def _require_pass(control: ScheduleResult) -> None:
    if control.failure is not None:
        raise _differs(control.failure.message)


def _differs(message: str) -> NoInterpreterError:
    first_line = truncate(message.partition("\n")[0], MAX_ERROR_CHARACTERS)
    return NoInterpreterError(f"the test fails after a new import even if all actors share it ({first_line})")


def _run_control(
    runner: Runner, number: int, steps: Sequence[Option], give_up: float, *, finds_sources: bool = False
) -> ScheduleResult:
    with runner.varied(evolve(runner.variation, interpreters=(number,))):
        return runner.run(FollowLoosely(steps), give_up, is_fresh=finds_sources, is_recording=True)


def _note_dependence(runner: Runner, controls: dict[int, ScheduleResult], give_up: float) -> bool:
    """Return whether the requests of one schedule differ between the interpreters, and note it."""
    for (first, before), (second, after) in itertools.pairwise(controls.items()):
        if _first_difference(before, after):
            is_named = any(risk in runner.differences for risk in NEEDS_INTERPRETERS)
            if not is_named and (
                text := _describe_difference(runner, (first, second), before.choices, give_up)
            ):
                runner.differences.note(
                    Difference.INTERPRETER,
                    f"a request depends on the hash seed or on an id made on import. {text}. In the search all actors "
                    f"share these, unlike real processes. Sort sets, and make a process's id inside the actor",
                )
            return True
    return False


def _describe_difference(
    runner: Runner, numbers: tuple[int, int], steps: Sequence[Option], give_up: float
) -> str:
    """Return the first request of a schedule that differs between two interpreters in words, or ""."""
    with suppress(NoInterpreterError), _skipping_on_errors():
        runs = [_run_control(runner, number, steps, give_up, finds_sources=True) for number in numbers]
        if found := _first_difference(*runs):
            before, after = contrast(found[0].request, found[1].request)
            place = f" at {found[0].source}" if found[0].source else ""
            return f"In one interpreter {found[0].option.actor} sends {before}{place}, and in another {after}"
    return ""


def _first_difference(first: ScheduleResult, second: ScheduleResult) -> tuple[LiveEvent, LiveEvent] | None:
    pairs = zip(first.events, second.events, strict=False)
    return next(((before, after) for before, after in pairs if before.request != after.request), None)
