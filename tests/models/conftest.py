"""Settings for the tests of the library's models."""

import warnings

import pytest

from everyway.testing import NoticeWarning


@pytest.fixture(autouse=True)
def _expect_unused_parts():
    """Small instances leave messages, handlers and timeouts unused. Other notices, as of a fault, are still shown."""
    unused = ".*(was never sent|never did anything|but always ignored|no timeout ever fired)"
    warnings.filterwarnings("ignore", unused, NoticeWarning)
