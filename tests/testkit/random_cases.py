"""Tests on reproducible random cases: a few in the quick run, and many in the campaign.

An oracle may skip a case, for example one that is too large. It then counts its skips, and fails above a stated share,
so that a change cannot silently leave it with nothing to compare. ``tried`` and ``seeded`` do that for their tests.
"""

import math
import random
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from functools import wraps
from inspect import Parameter, Signature, signature
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, given, seed, settings
from hypothesis.errors import UnsatisfiedAssumption
from hypothesis.internal.conjecture import providers
from hypothesis.strategies import SearchStrategy

CAMPAIGN = (pytest.mark.slow, pytest.mark.campaign)
"""The marks of cases that ``.ci/run`` leaves to the campaign. Leave a sample of each test without them."""
MAX_SKIPPED_SHARE = 2 / 3
"""The share of its cases that an oracle may skip, unless it states another."""


class SkippedCaseError(Exception):
    """Skips the current seed of a ``seeded`` test."""


def assert_few_skips(is_skipped: Iterable[object], at_most: float = MAX_SKIPPED_SHARE) -> None:
    """Fail if an oracle has skipped more than a share of its cases. ``is_skipped`` has a truth value for each case."""
    skips = [bool(one) for one in is_skipped]
    assert sum(skips) <= at_most * len(skips), (
        f"{sum(skips)} of {len(skips)} cases were skipped, which is more than {at_most:.0%}"
    )


def campaign_except(values: Collection[Any], *in_every_run: Any) -> list[Any]:
    """Return the values of one parameter. Those that are not named ``in_every_run`` belong to the campaign."""
    assert all(value in values for value in in_every_run)
    return [pytest.param(value, marks=() if value in in_every_run else CAMPAIGN) for value in values]


def mark_unsampled_cases(items: list[pytest.Item]) -> None:
    """Leave all but a seeded sample of the cases of each ``@pytest.mark.sampled(count)`` test to the campaign.

    If some of a test's cases are marked ``slow``, only those are sampled, and the others always run.
    """
    cases = defaultdict(list)
    for item in items:
        mark = item.get_closest_marker("sampled")
        if mark and not item.get_closest_marker("campaign"):
            cases[item.nodeid.partition("[")[0], mark.args[0]].append(item)
    for (_, count), own in cases.items():
        candidates = [item for item in own if item.get_closest_marker("slow")] or own
        # Each case has its own rank, so a new case changes at most one member of the sample.
        candidates.sort(key=lambda item: random.Random(item.name).random())
        for item in candidates[count:]:
            item.add_marker(pytest.mark.campaign)


def ignore_source_constants() -> None:
    """Keep Hypothesis from drawing the constants that it finds in imported modules.

    With them, the cases of a derandomized test change with unrelated edits, and with the tests that ran before it.
    """
    providers.is_local_module_file = lambda path: False


def tried(
    few: int,
    many: int,
    *,
    parts: int = 1,
    max_skipped: float = MAX_SKIPPED_SHARE,
    **drawn: SearchStrategy[Any],
) -> Callable[[Callable[..., None]], Any]:
    """Run a test on a few random cases, and on many in the campaign.

    Only the campaign shrinks a failing case, which can take minutes.

    Args:
        few: the number of cases in the quick run.
        many: the number of cases in the campaign.
        parts: the number of tests that share the campaign's cases, so that none takes more than a minute.
        max_skipped: the share of the drawn cases that the test may skip by ``assume`` or ``reject``.
        drawn: the strategies for the test's arguments; other arguments are fixtures.
    """

    def decorated(test: Callable[..., None]) -> Any:
        is_skipped: list[bool] = []

        @wraps(test)
        def counting(*arguments: Any, **keywords: Any) -> None:
            try:
                test(*arguments, **keywords)
            except UnsatisfiedAssumption:
                is_skipped.append(True)
                raise
            is_skipped.append(False)

        def with_examples(count: int, *phases: Phase) -> Any:
            return settings(
                max_examples=count,
                derandomize=True,
                database=None,
                deadline=None,
                phases=[Phase.generate, *phases],
                suppress_health_check=list(HealthCheck),
            )(given(**drawn)(counting))

        if parts == 1:
            campaign = {str(many): with_examples(many, Phase.shrink)}
        else:
            count = math.ceil(many / parts) + 1  # each part begins with the same simplest case
            campaign = {
                f"{many}-part{part}": seed(part)(with_examples(count, Phase.shrink)) for part in range(parts)
            }
        tests = {str(few): with_examples(few), **campaign}

        def run(examples: str, **fixtures: Any) -> None:
            is_skipped.clear()
            tests[examples](**fixtures)
            assert_few_skips(is_skipped, max_skipped)

        made = _in_place_of(test, run, "examples", drawn)
        cases = [str(few), *(pytest.param(name, marks=CAMPAIGN) for name in campaign)]
        return pytest.mark.parametrize("examples", cases)(made)

    return decorated


def seeded(
    few: int, many: int, *, batch: int, max_skipped: float = MAX_SKIPPED_SHARE
) -> Callable[[Callable[..., None]], Any]:
    """Run a test with each ``seed`` below ``few``, and in the campaign with the others below ``many``.

    Args:
        few: the number of seeds outside the campaign.
        many: the number of all seeds.
        batch: the number of seeds in one test of the campaign.
        max_skipped: the share of the seeds of one test for which it may raise ``SkippedCaseError``.
    """

    def decorated(test: Callable[..., None]) -> Any:
        def is_skipped(seed: int, fixtures: dict[str, Any]) -> bool:
            try:
                test(seed=seed, **fixtures)
            except SkippedCaseError:
                return True
            except Exception as error:
                error.add_note(f"with the seed {seed}")
                raise
            return False

        def run(seeds: range, **fixtures: Any) -> None:
            assert_few_skips([is_skipped(seed, fixtures) for seed in seeds], max_skipped)

        batches = [range(first, min(first + batch, many)) for first in range(few, many, batch)]
        cases = [range(few), *(pytest.param(seeds, marks=CAMPAIGN) for seeds in batches)]
        made = _in_place_of(test, run, "seeds", ["seed"])
        return pytest.mark.parametrize("seeds", cases, ids=lambda seeds: f"{seeds[0]}-{seeds[-1]}")(made)

    return decorated


def _in_place_of(test: Callable[..., None], run: Any, parameter: str, supplied: Iterable[str]) -> Any:
    """Give ``run`` the name and the fixtures of a test, with ``parameter`` in place of the ``supplied`` arguments."""
    fixtures = [one for name, one in signature(test).parameters.items() if name not in supplied]
    run.__signature__ = Signature([Parameter(parameter, Parameter.KEYWORD_ONLY), *fixtures][::-1])
    run.__name__, run.__doc__, run.__module__ = test.__name__, test.__doc__, test.__module__
    return run
