"""What ``everyway.live`` needs from the machine, for ``everyway doctor``."""

from collections.abc import Iterator

from everyway.language import UsageError
from everyway.live.redis.server import find_program
from everyway.live.shim import load_shim
from everyway.postgres.programs import find_programs


def list_requirements() -> Iterator[tuple[str, bool, str]]:
    """Yield the name of each requirement, whether it was found, and where or else what to do."""
    for name, find in (("live", _find_shim), ("PostgreSQL", find_programs), ("Redis", find_program)):
        try:
            yield name, True, f"{find()}, for everyway.live"
        except UsageError as error:
            yield name, False, str(error)


def _find_shim() -> str:
    load_shim()
    return "the virtual clock"
