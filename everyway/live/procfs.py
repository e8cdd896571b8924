"""Reads the state of processes and threads from ``/proc``."""

import os


def read(path: str) -> bytes:
    """Return the content of a small file; empty if its process has ended."""
    try:
        descriptor = os.open(path, os.O_RDONLY)
        try:
            return os.read(descriptor, 2048)
        finally:
            os.close(descriptor)
    except FileNotFoundError, ProcessLookupError, PermissionError:
        return b""


def _status_fields(folder: str) -> list[bytes]:
    return read(f"{folder}/stat").rpartition(b") ")[2].split(b" ", 2)


def state(pid: int, tid: int | None = None) -> bytes:
    """Return the state of a process or thread: ``S`` sleeping, ``T`` stopped, ``Z`` dead, and empty if it is gone."""
    return _status_fields(f"/proc/{pid}/task/{tid or pid}")[0]


def parent(pid: int) -> int:
    """Return the id of a process's parent, or 0."""
    fields = _status_fields(f"/proc/{pid}")
    return int(fields[1]) if len(fields) > 1 else 0


def threads(pid: int) -> list[int]:
    """Return the ids of a process's threads."""
    try:
        return [int(name) for name in os.listdir(f"/proc/{pid}/task")]
    except FileNotFoundError, ProcessLookupError:
        return []


def activity(pid: int, tid: int) -> bytes | None:
    """Return a value that changes whenever a thread has run; None unless the thread is asleep or dead."""
    folder = f"/proc/{pid}/task/{tid}"
    # A thread has the state S before it sleeps, and in wait4() even while it reaps a child. It can be preempted there.
    # Reading "syscall" waits until the thread has really left the run queue, or reports that it went on.
    if state(pid, tid) not in (b"S", b"Z", b"") or read(f"{folder}/syscall").startswith(b"running"):
        return None
    # Kernels without scheduler statistics still count context switches, at the end of "status".
    return read(f"{folder}/schedstat") or read(f"{folder}/status").partition(b"voluntary_ctxt_switches")[2]
