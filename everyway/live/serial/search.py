"""Searches all schedules of hand-written actors for one whose outcome no serial order has."""

import itertools
import time
from collections.abc import Callable, Collection

from attrs import evolve

from everyway.explorer.executors.local import cores
from everyway.language import UsageError

from ..counterexample import describe_failure
from ..differences import Difference
from ..environment.session import Session
from ..errors import EndlessError, OutOfTimeError
from ..execution import Execution
from ..exploration import Exploration
from ..report import LiveReport, Progress
from ..runner import Runner
from ..scenario import Scenario
from .calls import CallCounter
from .exact_oracle import ExactOracle
from .observer import Observation, Observer

MAX_ACTORS = 4
"""Every permutation is run twice."""


def search_for_anomaly(
    session: Session,
    scenario: Scenario,
    ignored: Collection[str],
    on_progress: Callable[[Progress], None] | None,
) -> LiveReport:
    """Return the report of ``Live.verify_serializable``; the columns and tables in ``ignored`` are masked."""
    if scenario.describe_faults() or scenario.forever:
        raise UsageError(
            "verify_serializable takes no faults and no forever=, since a serial order has neither. Use verify() "
            "with a check."
        )
    if not 2 <= len(scenario.actors) <= MAX_ACTORS:
        raise UsageError(f"verify_serializable needs 2 to {MAX_ACTORS} actors, not {len(scenario.actors)}.")
    ignored = [ignored] if isinstance(ignored, str) else ignored
    counter = CallCounter()
    actors = {name: counter.wrap(code) if callable(code) else code for name, code in scenario.actors.items()}
    with Runner(session, evolve(scenario, actors=actors), scenario.on or cores()) as runner:
        observer = Observer(runner, is_exact=True)
        oracle = ExactOracle(runner.stores.start.now, ignored)
        give_up, serial = time.monotonic() + scenario.within, []
        for order in itertools.permutations(actors):
            serial.append(_run_in_turn(observer, order, give_up, 0))
            oracle.learn(serial[-1], _run_in_turn(observer, order, give_up, 1))
        for name in sorted({*ignored} - observer.list_names()):
            if not name.startswith("results["):
                raise UsageError(f"ignore_columns has {name!r}, which is neither a table nor a table.column.")
        for one in serial:
            oracle.tables(one)  # so that it lists their timestamps even if workers run the search

        def judge(execution: Execution) -> str:
            is_random = Difference.RANDOM_CHOICE in runner.differences
            anomaly = oracle.judge(observer.observe(execution), serial, is_random=is_random)
            return anomaly and f"no serial order ends like this: {anomaly}"

        runner.judge = judge
        return evolve(Exploration(runner, on_progress).explore(), masked=oracle.masked)


def _run_in_turn(observer: Observer, order: tuple[str, ...], give_up: float, variation: int) -> Observation:
    names = ", then ".join(order)
    try:
        run = observer.run_in_turn(order, give_up, variation, ticks=variation > 0)
    except OutOfTimeError, EndlessError:
        raise UsageError(f"the serial order {names} does not end. Raise within= or max_steps=.") from None
    if run.outcome is None:
        assert run.result.failure is not None
        raise UsageError(
            f"even in the serial order {names}, {describe_failure(run.result.failure)}. If an actor may end like "
            f"this, list the exception in raises=."
        )
    return run.outcome
