"""Fixtures for the programs that tests of production code need."""

import pytest

from everyway import UsageError
from everyway.code.databases.postgres.server import own_server


@pytest.fixture(scope="session")
def installed_postgres():
    """Skip the test if PostgreSQL is not installed; a server that fails to start is an error."""
    try:
        own_server()
    except UsageError as error:
        if "PostgreSQL is not installed" not in str(error):
            raise
        pytest.skip(str(error))
