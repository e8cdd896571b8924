"""Settings for all tests."""

from random_cases import ignore_source_constants

ignore_source_constants()
