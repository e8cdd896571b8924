"""Audits a complete search: random schedules, run without the reduction and the cache, must end as it predicted."""

import itertools
from collections.abc import Collection, Iterator

from everyway.live.errors import DivergedError
from everyway.live.runner import Runner
from everyway.live.scheduler import ScheduleResult
from everyway.live.search.schedule import FollowLoosely, FollowRandomly
from everyway.live.tally import Tally

SHARE_OF_WORK = 0.1


def run_random_schedules(runner: Runner, tally: Tally, give_up: float) -> Iterator[ScheduleResult]:
    """Yield random schedules while they stay within their share of the work in ``tally``.

    A wrong footprint makes a search small, so even that gets one, unless its actors write files or start programs.
    """
    spent, largest = 0, tally.work // tally.schedules if tally.has_effects else 0
    for seed in itertools.count():
        if spent + largest > SHARE_OF_WORK * tally.work:
            return
        policy = FollowRandomly(seed, tally.longest)
        try:
            result = runner.run(policy, give_up, reuses=False)
        except DivergedError as error:
            result = runner.run(policy, give_up, is_fresh=True)
            result.divergence = str(error)
        yield result
        spent, largest = spent + result.work, max(largest, result.work)


def is_unpredicted(
    runner: Runner, result: ScheduleResult, seen: Collection[int | None], give_up: float
) -> bool:
    """Return whether a random schedule has a reproducible outcome that the reduced search missed.

    An outcome that changes from run to run, such as one with a transaction id, is no evidence against the reduction.
    """
    if result.outcome in seen:
        return False
    return runner.run(FollowLoosely(result.choices), give_up, is_fresh=True).outcome == result.outcome
