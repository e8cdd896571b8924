"""Tests on reproducible random cases: a few in the quick run, and many in the campaign."""

from __future__ import annotations

import math
import random
from collections import defaultdict
from collections.abc import Callable
from inspect import Parameter, Signature, signature
from typing import Any

import pytest
from hypothesis import HealthCheck, Phase, given, seed, settings
from hypothesis.internal.conjecture import providers
from hypothesis.strategies import SearchStrategy

CAMPAIGN = (pytest.mark.slow, pytest.mark.campaign)
"""The marks of cases that ``.ci/run all`` leaves to the campaign. Leave a sample of each test without them."""


def mark_unsampled_cases(items: list[pytest.Item]) -> None:
    """Leave all but a seeded sample of the cases of each ``@pytest.mark.sampled(count)`` test to the campaign.

    A case that is not marked ``slow`` always runs.
    """
    cases = defaultdict(list)
    for item in items:
        mark = item.get_closest_marker("sampled")
        if mark and item.get_closest_marker("slow") and not item.get_closest_marker("campaign"):
            cases[item.nodeid.partition("[")[0], mark.args[0]].append(item)
    for (_, count), own in cases.items():
        # Each case has its own rank, so a new case changes at most one member of the sample.
        own.sort(key=lambda item: random.Random(item.name).random())
        for item in own[count:]:
            item.add_marker(pytest.mark.campaign)


def ignore_source_constants() -> None:
    """Keep Hypothesis from drawing the constants that it finds in imported modules.

    With them, the cases of a derandomized test change with unrelated edits, and with the tests that ran before it.
    """
    providers.is_local_module_file = lambda path: False


def tried(
    few: int, many: int, *, parts: int = 1, **drawn: SearchStrategy[Any]
) -> Callable[[Callable[..., None]], Any]:
    """Run a test on a few random cases, and on many in the campaign.

    Only the campaign shrinks a failing case, which can take minutes.

    Args:
        few: the number of cases in the quick run.
        many: the number of cases in the campaign.
        parts: the number of tests that share the campaign's cases, so that none takes more than a minute.
        drawn: the strategies for the test's arguments; other arguments are fixtures.
    """

    def decorated(test: Callable[..., None]) -> Any:
        def with_examples(count: int, *phases: Phase) -> Any:
            return settings(
                max_examples=count,
                derandomize=True,
                database=None,
                deadline=None,
                phases=[Phase.generate, *phases],
                suppress_health_check=list(HealthCheck),
            )(given(**drawn)(test))

        if parts == 1:
            campaign = {str(many): with_examples(many, Phase.shrink)}
        else:
            count = math.ceil(many / parts) + 1  # each part begins with the same simplest case
            campaign = {
                f"{many}-part{part}": seed(part)(with_examples(count, Phase.shrink)) for part in range(parts)
            }
        tests = {str(few): with_examples(few), **campaign}

        def run(examples: str, **fixtures: Any) -> None:
            tests[examples](**fixtures)

        others = [one for name, one in signature(test).parameters.items() if name not in drawn]
        made: Any = run
        made.__signature__ = Signature([Parameter("examples", Parameter.KEYWORD_ONLY), *others][::-1])
        made.__name__, made.__doc__, made.__module__ = test.__name__, test.__doc__, test.__module__
        cases = [str(few), *(pytest.param(name, marks=CAMPAIGN) for name in campaign)]
        return pytest.mark.parametrize("examples", cases)(made)

    return decorated
