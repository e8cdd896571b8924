"""The fork server: a copy of the test's process from which every actor is forked, so that each has fresh memory."""

import ctypes
import gc
import multiprocessing
import os
import signal
import socket
import sys
import traceback
import warnings
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from ..connection_log import Inherited, open_sockets
from ..differences import Differences
from ..scenario import Scenario
from ..shim import load_shim
from .child import Child
from .event_loops import find_background_loops
from .identifiers import replace_libuuid
from .threads import MissingThread, find_missing_threads, reset_executors

_SET_PARENT_DEATH_SIGNAL = 1


class Zygote:
    """Forks a child for each connection to ``address``; ``acceptors`` processes do so in parallel."""

    def __init__(
        self,
        address: Path,
        scenario: Scenario,
        inherited: Mapping[int, Inherited],
        acceptors: int,
        differences: Differences,
    ) -> None:
        self.address, self.missing_threads = address, find_missing_threads(scenario.ignore_threads)
        with socket.socket(socket.AF_UNIX) as listener, warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # about the threads of pytest-xdist
            listener.bind(str(address))
            listener.listen(128)
            sys.stdout.flush()
            sys.stderr.flush()
            loops = find_background_loops()
            parent = os.getpid()
            self._pid = os.fork()
            if not self._pid:
                try:
                    end_with_parent(parent)
                    for loop in loops:
                        loop.resume_on_demand()
                    reset_executors()
                    _fork_by_default()
                    _serve(listener, scenario, inherited, self.missing_threads, acceptors, differences)
                except BaseException:
                    traceback.print_exc()
                finally:
                    os._exit(1)

    def stop(self) -> None:
        """End the fork server. Its children end with it."""
        os.kill(self._pid, signal.SIGKILL)
        with suppress(ChildProcessError):
            os.waitpid(self._pid, 0)


def end_with_parent(parent: int) -> None:
    """Have this process killed when its parent ends, which may have happened since the fork."""
    ctypes.CDLL(None).prctl(_SET_PARENT_DEATH_SIGNAL, ctypes.c_ulong(signal.SIGKILL))
    if os.getppid() != parent:
        os._exit(1)


def _fork_by_default() -> None:
    """Make "fork" the default start method of ``multiprocessing``. Its own fork server fails to start in an actor."""
    vars(multiprocessing.context)["_default_context"]._default_context = multiprocessing.get_context("fork")
    if multiprocessing.get_start_method(allow_none=True) == "forkserver":  # the test has used the old default
        multiprocessing.set_start_method(None, force=True)


def _serve(
    listener: socket.socket,
    scenario: Scenario,
    inherited: Mapping[int, Inherited],
    threads: list[MissingThread],
    acceptors: int,
    differences: Differences,
) -> None:
    # Collecting a client that the test has dropped would close a descriptor that is listed below, and its number would
    # be reused. Freezing must wait, because it hides objects from gc.get_objects().
    was_collecting = gc.isenabled()
    gc.disable()
    os.setsid()  # Ctrl-C is for the scheduler
    signal.signal(signal.SIGINT, signal.default_int_handler)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    signal.set_wakeup_fd(-1)
    sys.dont_write_bytecode = True
    replace_libuuid()
    os.environ["no_proxy"] = os.environ["NO_PROXY"] = "127.0.0.1,localhost"
    null, adopted, foreign = os.open(os.devnull, os.O_RDWR), [], []
    os.dup2(null, 0)
    for descriptor, inode in open_sockets().items():
        if inode in inherited:
            adopted.append((descriptor, inherited[inode].route, inode))
        elif descriptor > 2 and descriptor != listener.fileno():
            os.dup2(null, descriptor)  # it would bypass the proxy
            foreign.append(descriptor)
    child = Child(scenario, adopted, foreign, threads, differences)
    shim = load_shim()
    shim.everyway_patch()
    shim.everyway_forbid_direct_connections()
    shim.everyway_forbid_direct_writes()
    gc.freeze()  # a collection would touch, and so copy, every page of the heap
    if was_collecting:
        gc.enable()
    control = shim.everyway_serve_forks(listener.detach(), acceptors)
    child.run(socket.socket(fileno=control))
