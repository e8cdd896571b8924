"""Detects hidden state that ``memory.py`` does not find, by replaying histories in a fresh interpreter.

State that survives a run leaks into other histories and other processes. So the interpreter is forked before a check
runs any code. Afterwards a sample of the histories is replayed, each in a fresh copy of that fork, and must have the
same effects as in the search. A replay that cannot be done is reported as an assumption of the verdict.
"""

import atexit
import io
import os
import pickle
import signal
import warnings
import weakref
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from multiprocessing import Pipe
from typing import Any, NoReturn

from everyway.inspection.classes import with_subclasses
from everyway.language import ModelError, NodeId

from .messages import at_node
from .program import History
from .progress import with_run
from .runner import Runner, effects_of
from .runtime.execution import Effects, ProcessRun

MAX_REPLAYS = 6
"""The number of histories that are replayed for each node."""
MAX_SECONDS = 30
"""A replay is abandoned after this much CPU time, or if it blocks for this long: the fork may have copied a lock that
another thread held."""
CPU_TICKS = 100
"""That CPU time is counted in this many intervals."""


_DONE, _SKIPPED = "=", "?"
"""First character of a reply from the fork. The rest is the difference that was found, or the reason for skipping."""


def prepare_replay(runners: Sequence[tuple[NodeId, Runner]]) -> Callable[[], None] | None:
    """Fork the interpreter, and return the function that replays histories after the search.

    If the interpreter cannot be forked, record that as an assumption for each node and return None.
    """
    reason = "this platform has no os.fork"
    if hasattr(os, "fork"):
        try:
            return CleanReplay(runners).verify
        except OSError as error:
            reason = f"the interpreter could not be forked ({error.strerror})"
    for id, runner in runners:
        runner.coverage[id].record_skipped_replay(reason)
    return None


class CleanReplay:
    """A copy of the interpreter in which no code under test has run yet.

    Args:
        runners: the runner of each node that runs code.
    """

    def __init__(self, runners: Sequence[tuple[NodeId, Runner]]) -> None:
        self._runners = runners
        self._connection, theirs = Pipe()
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)  # forking with threads; see MAX_SECONDS
            child = os.fork()
        if not child:
            self._connection.close()
            self._serve(theirs)
        theirs.close()
        self._close = weakref.finalize(self, _stop, os.getpid(), child, self._connection)
        # The fork keeps each running server alive. Exit handlers run in reverse order, so this one ends the fork before
        # that of a server waits for it.
        atexit.register(self._close)

    def verify(self) -> None:
        """Replay a sample of the histories. Raises ``ModelError`` if the effects differ from those in the search."""
        try:
            for number, (id, runner) in enumerate(self._runners):
                for history in _sample(id, runner):
                    if (id, history) in runner.replayed:  # by an earlier check of the same search
                        continue
                    expected = [runner.effects.get((id, history[: end + 1])) for end in range(len(history))]
                    reply = self._request_replay((number, history, expected))
                    status, text = reply[0], reply[1:]
                    if status == _SKIPPED:
                        runner.coverage[id].record_skipped_replay(text)
                    elif text:
                        with at_node(id, runner):
                            raise ModelError(_LEAK.format(text), code="impure")
                    else:
                        runner.replayed.add((id, history))
        finally:
            self._close()
            atexit.unregister(self._close)

    def _request_replay(self, request: Any) -> str:
        """Send a history to the fork, and return its reply."""
        stream = io.BytesIO()
        try:
            _Pickler(stream).dump(request)
        except Exception as error:  # a value's own __reduce__ may raise anything
            return f"{_SKIPPED}its messages cannot be pickled ({type(error).__name__})"
        try:
            self._connection.send_bytes(stream.getvalue())
            return self._connection.recv_bytes().decode(errors="replace")
        except EOFError, OSError:
            return f"{_SKIPPED}the forked interpreter has exited"

    # In the fork.

    def _serve(self, connection: Any) -> NoReturn:
        """Handle each request in a new fork, until the connection is closed."""
        try:
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            signal.signal(signal.SIGTERM, signal.SIG_DFL)
            while True:
                request = connection.recv_bytes()
                if not (child := os.fork()):
                    with _safety_limit():
                        reply = self._replay(request)
                    connection.send_bytes(reply.encode(errors="replace"))
                    os._exit(0)
                if exit_code := os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]):
                    is_timeout = exit_code == -signal.SIGALRM
                    reason = (
                        f"the replay took more than {MAX_SECONDS} s" if is_timeout else "the replay crashed"
                    )
                    connection.send_bytes(f"{_SKIPPED}{reason}".encode())
        finally:
            os._exit(1)

    def _replay(self, request: bytes) -> str:
        """Replay one pickled history, and return the reply."""
        try:
            arguments = _Unpickler(io.BytesIO(request)).load()
        except Exception as error:  # such as a class that was defined after the fork
            return f"{_SKIPPED}its messages cannot be unpickled ({type(error).__name__})"
        return _DONE + self._difference(*arguments)

    def _difference(self, number: int, history: History, expected: list[Effects | None]) -> str:
        """Return how a replay differs from the search; empty if it does not."""
        id, runner = self._runners[number]

        def compare(run: ProcessRun, sandbox: Any) -> str:
            for turn, before in zip(history, expected, strict=True):
                effects = effects_of(turn, run, sandbox)
                if before is not None and not effects.matches(before):
                    return (
                        f"in the search it would {_describe(before)}, in a new process {_describe(effects)}"
                    )
            return ""

        try:
            return with_run(runner.program, id, (), compare)
        except (ModelError, IndexError) as error:  # IndexError: a call or timer of the history does not exist
            return f"in a new process its history fails ({str(error).splitlines()[0]})"


_LEAK = (
    "remembers something from other runs or other processes: {}.\n"
    "It keeps state where everyway cannot find it, such as in a C extension or in a module of the standard library, or "
    "it depends on time or randomness. Keep that state in a global variable, or put it behind a node."
)


@contextmanager
def _safety_limit() -> Iterator[None]:
    """End this process by ``SIGALRM`` as ``MAX_SECONDS`` says. Each tick of CPU time restarts the wall-clock alarm."""
    ticks_left = CPU_TICKS

    def count_tick(*_: object) -> None:
        nonlocal ticks_left
        ticks_left -= 1
        if not ticks_left:
            signal.raise_signal(signal.SIGALRM)
        signal.setitimer(signal.ITIMER_REAL, MAX_SECONDS)

    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.signal(signal.SIGPROF, count_tick)
    signal.setitimer(signal.ITIMER_REAL, MAX_SECONDS)
    signal.setitimer(signal.ITIMER_PROF, MAX_SECONDS / CPU_TICKS, MAX_SECONDS / CPU_TICKS)
    yield
    # A process that is ended after its reply would cause a second one, which would be taken for the next.
    signal.signal(signal.SIGPROF, signal.SIG_IGN)
    signal.setitimer(signal.ITIMER_REAL, 0)


def _describe(effects: Effects) -> str:
    return "".join([str(effects), *(f" ({name}: {outcome})" for name, outcome in effects.ended)])


def _sample(id: NodeId, runner: Runner) -> list[History]:
    """Choose histories greedily to cover as many distinct (event, effects) pairs as possible."""
    covered = {
        history: {
            (turn.event, runner.effects.get((id, history[: end + 1]))) for end, turn in enumerate(history)
        }
        for history in [history for node, history in runner.effects if node == id][:2000]
    }
    sample: list[History] = []
    while covered and len(sample) < MAX_REPLAYS:
        sample.append(max(covered, key=lambda history: len(covered[history])))
        done = covered[sample[-1]]
        covered = {history: rest for history, steps in covered.items() if (rest := steps - done)}
    return sample


def _stop(parent: int, child: int, connection: Any) -> None:
    if os.getpid() == parent:  # not in a worker that was forked later
        connection.close()
        with suppress(ProcessLookupError, ChildProcessError):
            os.kill(child, signal.SIGKILL)
            os.waitpid(child, 0)


class _Pickler(pickle.Pickler):
    """Pickles local classes by address, which is the same in a fork."""

    def persistent_id(self, value: Any) -> int | None:
        return id(value) if isinstance(value, type) and "<locals>" in value.__qualname__ else None


class _Unpickler(pickle.Unpickler):
    def persistent_load(self, address: int) -> type:
        for kind in with_subclasses(object):
            if id(kind) == address:
                return kind
        raise pickle.UnpicklingError("the class was defined after the fork")
