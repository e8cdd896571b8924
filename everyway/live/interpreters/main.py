"""The program of a new interpreter: imports the application under an actor's guards, and starts a fork server."""

import builtins
import os
import pickle
import random
import signal
import sys
import zlib
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from importlib import import_module
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import ModuleType

from attrs import frozen

from everyway.support.naming import truncate

from ..actors.identifiers import replace_libuuid
from ..actors.source_lines import set_project_folder
from ..actors.zygote import Zygote, end_with_parent
from ..differences import Differences
from ..scenario import Scenario
from ..shim import Page, Role, attach, load_shim, map_page
from .transfer import Transfer

READY = "ready"
"""The line that an interpreter prints when it can fork actors. Any other says why it cannot."""
MAX_ERROR_CHARACTERS = 120
_COMMON = 0
"""Takes the place of an interpreter's number in the seeds that all have in common."""


@frozen
class Order:
    """What an interpreter reads from its standard input."""

    transfer: Transfer
    number: int
    page: Path
    address: Path
    parent: int
    project_folder: str
    hash_seed_variable: str | None
    """The test's value of ``PYTHONHASHSEED``, for the programs that actors start."""


def main() -> None:
    """Serve until the process is killed."""
    order: Order = pickle.load(sys.stdin.buffer)
    end_with_parent(order.parent)
    with open(os.dup(1), "w", errors="replace") as answer:
        os.dup2(os.open(os.devnull, os.O_RDWR), 1)
        try:
            Zygote(order.address, _import_application(order), {}, 1, Differences())
            print(READY, file=answer)
        except BaseException as error:
            cause = truncate(" ".join(f"{type(error).__name__}: {error}".split()), MAX_ERROR_CHARACTERS)
            if refused := map_page(order.page).refused.decode(errors="replace"):
                print(f"the application uses {refused} on import", file=answer)
            else:
                print(f"a new import fails ({cause})", file=answer)
    while True:
        signal.pause()


def _import_application(order: Order) -> Scenario:
    del os.environ["PYTHONHASHSEED"]
    if order.hash_seed_variable is not None:
        os.environ["PYTHONHASHSEED"] = order.hash_seed_variable
    sys.dont_write_bytecode, sys.argv = True, sys.argv[:1]
    set_project_folder(Path(order.project_folder))
    replace_libuuid()
    page, shim = map_page(order.page), load_shim()
    _seed(order.page, page, order.number, "")
    shim.everyway_virtualize_pid()
    shim.everyway_forbid_direct_connections()
    shim.everyway_forbid_direct_writes()
    with _sharing_ids_of(order.transfer.test_files, order, page):
        scenario = order.transfer.load()
    if page.refused:  # the application has caught the error, and may now be set up differently
        raise PermissionError
    return scenario


def _seed(path: Path, page: Page, number: int, place: str) -> None:
    """Make this process an actor, whose random numbers depend only on an interpreter's number and a place."""
    seed = zlib.crc32(place.encode()) << 16 | number
    page.attached = 0
    attach(path, Role.ACTOR, seed)
    random.seed(seed)


@contextmanager
def _sharing_ids_of(test_files: Collection[str], order: Order, page: Page) -> Iterator[None]:
    """Give the test's own modules the same random numbers in all interpreters.

    An id that such a module makes may be meant for all actors, like the key of a request that is sent twice.
    """
    execute, numbers = SourceFileLoader.exec_module, [order.number]

    def execute_with_seed(loader: SourceFileLoader, module: ModuleType) -> None:
        outer, inner = numbers[-1], _COMMON if loader.path in test_files else order.number
        if inner == _COMMON:  # for the asserts in the test's closures, which pytest has rewritten
            helpers = {"@py_builtins": builtins, "@pytest_ar": import_module("_pytest.assertion.rewrite")}
            vars(module).update(helpers)
        numbers.append(inner)
        if inner != outer:
            _seed(order.page, page, inner, f"in {module.__name__}")
        try:
            execute(loader, module)
        finally:
            numbers.pop()
            if inner != outer:
                _seed(order.page, page, outer, f"after {module.__name__}")

    SourceFileLoader.exec_module = execute_with_seed  # type: ignore[method-assign, assignment]
    try:
        yield
    finally:
        del SourceFileLoader.exec_module
