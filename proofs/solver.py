"""Creates every z3 solver, with a fixed seed, and runs its queries so that Ctrl-C interrupts them."""

import threading
import time
from collections.abc import Sequence
from concurrent.futures import Future, wait
from enum import Enum
from typing import Any

from attrs import evolve, field, frozen

from everyway.explorer.control.interrupts import raise_unless_deferred
from everyway.explorer.control.memory import (
    LAST_ADDRESS_RESERVE_BYTES,
    MEASURE_SECONDS,
    is_address_space_used_up,
)
from everyway.support.address_space import (
    address_limit,
    is_solver_out_of_memory,
    raising_memory_errors,
    require_address_space,
    require_library,
    start_thread,
    thread_bytes,
)
from everyway.support.quantity import Duration, parse_duration

DEFAULT_TIMEOUT = 10.0
"""Seconds for one query."""
SEED = 0
_SECONDS_BETWEEN_INTERRUPTS = 0.05
_MAX_TIMEOUT_MILLISECONDS = 2**32 - 1
"""The longest timeout that z3 accepts, in milliseconds."""
_CONTEXT_BYTES = 20 << 20
"""The address space of an empty context."""
_LIMIT_REACHED = "a limit was reached"
_REASONS_FOR_LIMITS = ("timeout", "canceled", "resource limit")
"""Parts of z3's reasons after the limit on time or on effort. They differ between engines, and do not say which."""


def _timeout(value: Duration) -> float:
    return parse_duration(value, "timeout")


@frozen
class SolverLimits:
    """Resource limits of one query. A query that exceeds them is unknown."""

    timeout: float = field(default=DEFAULT_TIMEOUT, converter=_timeout)
    """Seconds; may be given as text such as ``"2min"``."""
    effort: int | None = None
    """Limit on z3's work counter (``rlimit``), which is the same on every machine; None for no limit."""


class Answer(Enum):
    """The result of a query: satisfiable, unsatisfiable or undecided."""

    SAT = "sat"
    UNSAT = "unsat"
    UNKNOWN = "unknown"


@frozen(eq=False)
class Reply:
    """z3's answer to one query."""

    answer: Answer
    seconds: float
    why: str = ""
    """The reason, if the answer is unknown."""
    model: Any = None
    query: str = ""
    """The query as SMT-LIB, if requested."""
    core: tuple[Any, ...] = ()
    """For "unsat": the unsat core of the assumptions."""


class Engine(Enum):
    """The kinds of solver that z3 offers."""

    SMT = "the SMT core, without preprocessing"
    AUTOMATIC = "whatever z3 chooses for the query"
    FINITE = (
        "the incremental SAT solver, for truth values and bit vectors; assumptions must be truth variables"
    )
    OPTIMIZER = "a solver that also minimizes an objective"


def load_z3() -> Any:
    """Import z3, which is slow to load and so not imported at the start. Raises ``MemoryError`` if it does not fit."""
    require_library("z3")
    import z3

    return z3


def new_context() -> Any:
    """Return a private z3 context, in which answers do not depend on the earlier queries of other contexts."""
    z3 = load_z3()
    require_address_space(
        _CONTEXT_BYTES + LAST_ADDRESS_RESERVE_BYTES, "starting z3"
    )  # it crashes if this fails
    return z3.Context()


def new_solver(
    context: Any, limits: SolverLimits | None = None, engine: Engine = Engine.SMT, *, seed: int = SEED
) -> Any:
    """Return a new solver. Ask it with ``check`` or ``answer_of``, which let Ctrl-C through."""
    z3 = load_z3()
    match engine:
        case Engine.SMT:
            solver = z3.SimpleSolver(ctx=context)
        case Engine.AUTOMATIC:
            solver = z3.Solver(ctx=context)
        case Engine.FINITE:
            solver = z3.SolverFor("QF_FD", ctx=context)
        case Engine.OPTIMIZER:
            solver = z3.Optimize(ctx=context)
    if engine is not Engine.OPTIMIZER:  # which has no seed
        solver.set("random_seed", seed)
    solver.set("ctrl_c", False)  # otherwise z3 handles Ctrl-C itself and answers "unknown"
    if limits is not None:
        set_timeout(solver, limits.timeout)
        if limits.effort is not None:
            solver.set("rlimit", limits.effort)
    return solver


def set_timeout(solver: Any, seconds: float) -> None:
    """Set the time limit of a solver's next queries. ``math.inf`` removes it."""
    solver.set("timeout", max(1, int(min(seconds * 1000, _MAX_TIMEOUT_MILLISECONDS))))


def ask(context: Any, assertions: Sequence[Any], limits: SolverLimits, *, keeps_query: bool = False) -> Reply:
    """Check with a fresh solver whether the assertions are satisfiable together."""
    solver = new_solver(context, limits)
    for assertion in assertions:
        solver.add(assertion)
    reply = check(solver, solver.to_smt2() if keeps_query else "")
    if reply.why == _LIMIT_REACHED and limits.effort is None:
        return evolve(reply, why=f"timeout after {limits.timeout:g} s")
    return reply


def check(solver: Any, query: str = "", assumptions: Sequence[Any] = ()) -> Reply:
    """Check a solver's assertions under assumptions that apply only to this call."""
    started = time.perf_counter()
    answer = answer_of(solver, assumptions)
    seconds = time.perf_counter() - started
    if answer is Answer.SAT:
        return Reply(answer, seconds, model=solver.model(), query=query)
    if answer is Answer.UNSAT:
        core = tuple(solver.unsat_core()) if assumptions else ()
        return Reply(answer, seconds, query=query, core=core)
    return Reply(answer, seconds, why=reason_unknown(solver), query=query)


def reason_unknown(solver: Any) -> str:
    """Return why a solver's last answer is unknown, in the same words for every engine."""
    reason = str(solver.reason_unknown())
    return _LIMIT_REACHED if any(part in reason for part in _REASONS_FOR_LIMITS) else reason


def answer_of(solver: Any, assumptions: Sequence[Any] = ()) -> Answer:
    """Like ``check``, but return only the answer. Both raise ``MemoryError`` if z3 runs out of memory."""
    require_address_space(2 * thread_bytes(), "a query of z3")  # for the query, and for z3's timer
    with raising_memory_errors():
        answer = Answer(str(_interruptible_check(solver, assumptions)))
    if answer is Answer.UNKNOWN and is_solver_out_of_memory(reason_unknown(solver)):
        raise MemoryError
    return answer


def _interruptible_check(solver: Any, assumptions: Sequence[Any]) -> Any:
    """Run ``solver.check`` so that Ctrl-C raises ``KeyboardInterrupt``.

    Python cannot handle signals while z3 runs in the main thread, so z3 runs in a worker thread.
    """
    if threading.current_thread() is not threading.main_thread():
        return solver.check(*assumptions)
    raise_unless_deferred()  # a finalizer may have swallowed the exception
    answer: Future[Any] = Future()

    def work() -> None:
        if answer.set_running_or_notify_cancel():
            try:
                answer.set_result(solver.check(*assumptions))
            except BaseException as error:  # re-raised in the calling thread
                answer.set_exception(error)

    worker = threading.Thread(target=work, name="z3", daemon=True)
    try:
        start_thread(worker)
        while address_limit() is not None and not wait([answer], MEASURE_SECONDS).done:
            if is_address_space_used_up():  # z3 may abort the process if a small allocation fails
                raise MemoryError
        worker.join()
    except BaseException:  # a lack of memory, Ctrl-C, or whatever another signal handler raises
        answer.cancel()  # in case the worker has not begun
        while not answer.done():  # repeat, because z3 ignores an interrupt that arrives before it starts
            solver.ctx.interrupt()
            wait([answer], _SECONDS_BETWEEN_INTERRUPTS)
        raise
    return answer.result()
