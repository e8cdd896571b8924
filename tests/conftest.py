"""Settings for all tests."""

import gc

from random_cases import ignore_source_constants

ignore_source_constants()


def pytest_collection_finish():
    """Keep the garbage collector from scanning thousands of tests and their modules again and again."""
    gc.freeze()
    gc.set_threshold(20_000, 10, 10)
