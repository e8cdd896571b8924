"""Remote executors: a Dask cluster, or the ranks of an MPI program.

The workers must have everyway installed. The source of the model is sent with each task.
"""

import importlib
import pickle
import sys
import tempfile
import threading
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Executor, Future
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from attrs import frozen

from everyway.inspection.module_versions import is_users
from everyway.inspection.ownership import (
    Owner,
    loaded_modules,
    owner_of_class,
)
from everyway.language import UsageError
from everyway.support.shell import install_command

CONNECT_TIMEOUT = "10s"
"""The timeout for connecting to a Dask scheduler, and for its first worker."""


@contextmanager
def connect(address: str) -> Iterator[Executor]:
    """Yield an executor for an address: ``dask://host:8786``, or ``mpi`` in a program started by MPI.

    Raises ``UsageError`` if the address is invalid or unreachable, or the package for it is not installed.
    """
    kind, _, place = address.partition("://")
    if kind == "dask" and place:
        with _dask(place) as executor:
            yield executor
    elif address == "mpi":
        with _mpi() as executor:
            yield executor
    else:
        raise UsageError(f"unknown cluster address '{address}': use dask://host:port or mpi.")


@contextmanager
def _dask(place: str) -> Iterator[Executor]:
    try:
        import distributed
    except ImportError:
        raise UsageError(f"Dask is not installed: {install_command('distributed')}.") from None
    untyped: Any = distributed
    try:
        client = untyped.Client(f"tcp://{place}", timeout=CONNECT_TIMEOUT)
    except (OSError, ValueError) as error:
        raise UsageError(f"no Dask scheduler answers at {place}: {error}") from error
    with client:
        try:
            client.wait_for_workers(1, timeout=CONNECT_TIMEOUT)
        except TimeoutError:
            raise UsageError(
                f"the Dask scheduler at {place} has no worker. Start one: dask worker tcp://{place}"
            ) from None
        try:
            # With pure=True, Dask would return the cached error of an identical task.
            yield client.get_executor(pure=False)
        except Exception as error:
            if client.status == "running":
                raise
            raise UsageError(
                f"the connection to the Dask scheduler at {place} was lost. Restart it, or run without --on."
            ) from error


def has_killed_workers(error: Exception) -> bool:
    """Return whether Dask gave up on a task because it killed several workers in a row."""
    untyped: Any = sys.modules.get("distributed")
    return untyped is not None and isinstance(error, untyped.KilledWorker)


@contextmanager
def _mpi() -> Iterator[Executor]:
    try:
        from mpi4py import MPI  # type: ignore[import-not-found,unused-ignore]
        from mpi4py.futures import MPIPoolExecutor  # type: ignore[import-not-found,unused-ignore]
    except ImportError, RuntimeError:  # the second if mpi4py finds no MPI library
        raise UsageError(f"MPI is not installed: {install_command('mpi4py', 'mpich')}.") from None
    if MPI.COMM_WORLD.Get_size() < 2:
        raise UsageError(
            "this program was not started by MPI: mpiexec -n 5 python -m mpi4py.futures -m everyway ... --on mpi"
        )
    with MPIPoolExecutor() as executor:
        yield executor


@frozen
class RemoteExecutor(Executor):
    """An executor that sends the model's source files with each task.

    Args:
        executor: runs the tasks. Its workers need the same version of everyway.
        model: an instance of the model.
    """

    executor: Executor
    model: Any

    def submit[Result](self, fn: Callable[..., Result], /, *args: Any, **kwargs: Any) -> Future[Result]:
        """Run a function on a remote worker."""
        return self.executor.submit(
            run_with_sources, sources_of(type(self.model)), pickle.dumps((fn, args, kwargs))
        )

    def raise_if_disconnected(self) -> None:
        """Raise ``ConnectionError`` if Dask has lost its scheduler. A result on its way then never arrives."""
        client = getattr(self.executor, "_client", None)
        if getattr(client, "status", None) == "closed":
            raise ConnectionError("the Dask client has lost its scheduler")


def sources_of(kind: type) -> Mapping[str, bytes]:
    """Return the source of each imported module in the model's project, by its relative path.

    The project is the current folder if the model lies in it, and otherwise the model's folder.
    Everyway, the standard library and installed packages are never sent. For a model among them it is empty.
    """
    module = sys.modules.get(kind.__module__)
    file = getattr(module, "__file__", None)
    if file is None or owner_of_class(kind) is not Owner.USER:
        return {}
    folder = Path(file).parents[kind.__module__.count(".") + (Path(file).name == "__init__.py")]
    if folder.is_relative_to(Path.cwd()):  # the promises may be in a folder beside that of the model
        folder = Path.cwd()
    found = {}
    for name, module in loaded_modules().items():
        place = Path(getattr(module, "__file__", None) or "")
        if not is_users(module) or folder not in place.parents:
            continue
        target = name.replace(".", "/") + ("/__init__.py" if place.name == "__init__.py" else ".py")
        if name != module.__name__ and module.__name__ != "__main__":  # a second name for the same module
            found[target] = (
                f"import importlib, sys\nsys.modules[__name__] = importlib.import_module({module.__name__!r})"
            ).encode()
            continue
        with suppress(FileNotFoundError):  # deleted since its import; a worker that needs it says so
            found[target] = place.read_bytes()
    # Replacing the main program would break the worker.
    return {
        place: source for place, source in found.items() if place not in ("__main__.py", "__mp_main__.py")
    }


def run_with_sources(sources: Mapping[str, bytes], call: bytes) -> Any:
    """Make the sources importable, then run a pickled call."""
    with _import_lock:
        _install(sources)
        function, arguments, named = pickle.loads(call)
    return function(*arguments, **named)


_import_lock = threading.Lock()
"""A Dask worker runs several tasks at a time in threads."""
_installed: dict[str, Mapping[str, bytes]] = {}
"""The temporary folder with the sources that were received last, and these sources; at most one entry."""


def _install(sources: Mapping[str, bytes]) -> None:
    """Make modules importable. They are written to files, because error messages and the purity test read the source.

    A worker outlives its tasks, so a model that was edited since the last task is imported again.
    """
    if not sources or sources in _installed.values():
        return
    folder = Path(tempfile.mkdtemp(prefix="everyway-"))
    for place, source in sources.items():
        (folder / place).parent.mkdir(parents=True, exist_ok=True)
        (folder / place).write_bytes(source)
        sys.modules.pop(place.removesuffix(".py").removesuffix("/__init__").replace("/", "."), None)
    sys.path[:] = [str(folder), *(place for place in sys.path if place not in _installed)]
    _installed.clear()
    _installed[str(folder)] = sources
    importlib.invalidate_caches()
