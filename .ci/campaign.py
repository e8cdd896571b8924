"""A pytest plugin that selects one shard of the campaign's cases.

The cases are dealt out in turn, so each shard gets its part of every costly test function. The shards depend only on
the collected tests.
"""

import random
from collections import defaultdict

import pytest

SHARDS = 10


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add ``--shard``."""
    parser.addoption("--shard", type=int, choices=range(1, SHARDS + 1), help="The shard whose cases run.")


def fixed_rank(test_id: str) -> float:
    """Return a pseudorandom number that depends only on the id of a test."""
    return random.Random(test_id).random()


def cases_of_all_shards(items: list[pytest.Item]) -> list[pytest.Item]:
    """Return the cases by function. Of a function with the mark ``campaign_sample``, return only that many."""
    functions = defaultdict(list)
    for item in items:
        functions[item.nodeid.partition("[")[0]].append(item)
    kept = []
    for cases in functions.values():
        mark = cases[0].get_closest_marker("campaign_sample")
        cases.sort(key=lambda item: fixed_rank(item.name))
        kept += cases[: mark.args[0]] if mark else cases
    return kept


@pytest.hookimpl(trylast=True)  # after -m has deselected tests
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Deselect the cases of the other shards."""
    cases = cases_of_all_shards(items)
    if not cases:
        return
    # Each folder runs in its own process. Without this offset, all would give their first case to the first shard.
    offset = int(fixed_rank(cases[0].path.name) * SHARDS)
    first = (config.getoption("shard") + offset) % SHARDS
    selected = set(cases[first::SHARDS])
    config.hook.pytest_deselected(items=[item for item in items if item not in selected])
    items[:] = [item for item in items if item in selected]
