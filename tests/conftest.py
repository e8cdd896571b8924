"""Settings for all tests."""

import gc

from random_cases import ignore_source_constants

ignore_source_constants()
# By default, the collector scans thousands of tests and their modules again and again.
gc.set_threshold(20_000)
