"""After a pass, runs samples of schedules in which something differs that the search keeps fixed.

A failure there is real, but a pass adds nothing. Each sample is taken only if the actors have relied on what it varies.
"""

import itertools
from collections.abc import Iterator
from contextlib import suppress

from everyway.live.differences import Difference
from everyway.live.errors import EndlessError
from everyway.live.runner import Runner
from everyway.live.scheduler import ScheduleResult
from everyway.live.search.dpor import Search
from everyway.live.search.schedule import FollowLoosely, FollowRandomly, Policy
from everyway.live.tally import Tally
from everyway.live.variation import MICROSECOND, Merging, Variation

from .timestamps import changes_values, find_visible_tick

LARGE_SAMPLE, SMALL_SAMPLE = 50, 10
"""Numbers of schedules. A sample also gets a tenth of the search's number."""
SEEDS_FOR_IDS = 3
MAX_SEEDS = 200
"""An actor's seed has room for 255 lives."""


def run_variations(runner: Runner, tally: Tally, give_up: float) -> Iterator[ScheduleResult]:
    """Yield the schedules of all samples."""
    differences, share = runner.differences, tally.schedules // 10
    ticks = {MICROSECOND} if tally.uses_time else set()
    if tick := find_visible_tick(runner, tally.longest_steps, give_up):
        ticks.add(tick)
        tally.uses_time = True
    for tick in sorted(ticks):
        size = min(tally.schedules, LARGE_SAMPLE + share)
        yield from sample_search(runner, Variation(tick=tick), size, give_up, ticks=True)
    if Difference.UNMERGED_SCRIPT in differences:
        yield from sample_search(runner, Variation(Merging.ALWAYS), SMALL_SAMPLE + share, give_up)
    if Difference.MERGED_SCRIPT in differences and tally.has_choices:
        with suppress(EndlessError):  # each idle wait counts as a step
            size = min(tally.schedules, SMALL_SAMPLE + share)
            yield from sample_search(runner, Variation(Merging.NEVER), size, give_up)
    if runner.judge is None:  # a judge compares with outcomes that have the usual random numbers
        yield from _vary_seeds(runner, tally, give_up)


def _vary_seeds(runner: Runner, tally: Tally, give_up: float) -> Iterator[ScheduleResult]:
    share = tally.schedules // 10
    if Difference.RANDOM_CHOICE in runner.differences:
        searches = (
            sample_search(runner, Variation(seed=seed), SMALL_SAMPLE + share // 10, give_up)
            for seed in range(1, MAX_SEEDS)
        )
        yield from itertools.islice(itertools.chain.from_iterable(searches), LARGE_SAMPLE + share)
    elif Difference.DRAWS_NUMBERS in runner.differences and (share or not tally.has_effects):
        result = _run_with_seed(runner, 1, FollowLoosely(tally.longest_steps), give_up)
        yield result
        if changes_values(tally.longest_steps, result):  # drivers also draw numbers that they never send
            for seed in range(2, min(2 + SEEDS_FOR_IDS + share // 10, MAX_SEEDS)):
                yield _run_with_seed(runner, seed, FollowRandomly(seed, tally.longest), give_up)


def _run_with_seed(runner: Runner, seed: int, policy: Policy, give_up: float) -> ScheduleResult:
    with runner.varied(Variation(seed=seed)):
        return runner.run(policy, give_up, is_fresh=True)


def sample_search(
    runner: Runner, variation: Variation, size: int, give_up: float, *, ticks: bool = False
) -> Iterator[ScheduleResult]:
    """Yield the first schedules of a search."""
    search = Search(ticks=ticks)
    for ticket in itertools.islice(iter(search.next, None), size):
        with runner.varied(variation):
            result = runner.run_branch(ticket.branch, give_up)
        yield result
        search.report(ticket, [] if result.divergence else result.steps, result.last_options)
