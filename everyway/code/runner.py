"""The transition function of a process: the possible steps after an event, with states identified by snapshots."""

from collections import defaultdict
from collections.abc import Sequence
from functools import partial
from typing import Any

from everyway.language import ModelError, NodeId
from everyway.language.message import Call
from everyway.language.purity.determinism import confirming, is_repeating, set_order_was_used
from everyway.support.naming import enumerated

from .captions import Citation
from .choices import Choices, each_execution
from .coverage import Coverage
from .messages import Request, at_node
from .program import Answered, Event, History, Program, Requested, Resumed, Turn
from .progress import Progress, with_run
from .runtime.execution import Effects, ProcessRun
from .runtime.sandbox import Sandbox

MAX_PAUSES = 32
"""Maximum number of task switch points in one step; later points are reached by resuming from the last one."""
SPIN_CHECK_INTERVAL = 10_000
"""The number of callbacks between two checks of whether a long step is spinning through the same states."""


Successors = tuple[tuple[Effects, Progress], ...]


def effects_of(turn: Turn, run: ProcessRun, sandbox: Sandbox) -> Effects:
    """Repeat a recorded step, and return its effects."""
    with sandbox.traced():
        run.take(turn)
    effects = run.effects()
    run.commit(turn)
    return effects


def _step(run: ProcessRun, sandbox: Sandbox, turn: Turn) -> tuple[Effects, Progress]:
    """Return the effects and the state of a run that is within a step, or at its end."""
    with sandbox.untraced():
        return run.effects(), Progress(run, (*run.history, turn))


def _paused_steps(
    event: Event, choices: Choices, pauses: Sequence[int], run: ProcessRun, sandbox: Sandbox
) -> list[tuple[Effects, Progress]]:
    """Return the steps that pause after each of the given numbers of callbacks."""
    steps = []
    with sandbox.traced():
        for callbacks in run.play(event, choices):
            if callbacks in pauses:
                steps.append(_step(run, sandbox, Turn(event, choices.made, callbacks)))
            if callbacks == pauses[-1]:
                break
    return steps


class Runner:
    """Runs a program, and caches the results."""

    _is_compared_exactly = True
    __slots__ = (
        "_confirmed",
        "_endings",
        "_impure_call",
        "_known",
        "coverage",
        "effects",
        "program",
        "replayed",
    )

    def __init__(self, program: Program) -> None:
        self.program = program
        self._known: dict[tuple[NodeId, Progress, Event], Successors] = {}
        self.effects: dict[tuple[NodeId, History], Effects] = {}
        """The effects of the last step of each history that was run."""
        self.coverage: defaultdict[NodeId, Coverage] = defaultdict(Coverage)
        self._endings: defaultdict[tuple[NodeId, Progress, Progress], list[History]] = defaultdict(list)
        """For the states before and after a step in which a function ends: the histories that end with such a step."""
        self.replayed: set[tuple[NodeId, History]] = set()
        """The histories that have had the same effects in a fresh interpreter; see ``clean_replay.py``."""
        self._confirmed: set[Any] = set()
        self._impure_call = ""

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, Runner) and self.program == other.program)

    def __hash__(self) -> int:
        return hash(self.program)

    def __reduce__(self) -> Any:
        return Runner, (self.program,)

    def __repr__(self) -> str:
        return f"<{self}>"

    def __str__(self) -> str:
        return enumerated(list(self.program.functions))

    def after(self, id: NodeId, progress: Progress, event: Event) -> Successors:
        """Return each step that a process may take on an event, with its next state; paused ones last."""
        key = id, progress, event
        with at_node(id, self):
            if key not in self._known:
                self._known[key] = self._successors(id, progress, event)
            elif is_repeating():
                self._confirm(id, progress, self._known[key])
        return self._known[key]

    def last_line(
        self,
        id: NodeId,
        before: Progress,
        after: Progress,
        request: Request,
        received: Any,
        sent: Sequence[Any],
    ) -> Citation:
        """Return the line at which a step ended the function for ``request``; none if that is not certain."""

        def matches(history: History) -> bool:
            event = history[-1].event
            if isinstance(event, Answered) and event.answer != received:
                return False
            if isinstance(event, Requested) and event.request != received:
                return False
            return [send.message for send in self.effects[id, history].sends] == list(sent)

        lines = {
            with_run(
                self.program, id, history, lambda run, _: run.last_lines.get(request), records_last_lines=True
            )
            for history in self._endings.get((id, before, after), ())
            if matches(history)
        }
        return (lines.pop() if len(lines) == 1 else None) or ()

    def _successors(self, id: NodeId, progress: Progress, event: Event) -> Successors:
        def execute(choices: Choices) -> list[tuple[Effects, Progress]]:
            run = partial(with_run, self.program, id, progress.history)
            steps, pauses = run(partial(self._run_to_end, event, choices))
            if pauses:
                steps += run(partial(_paused_steps, event, Choices(choices.made), pauses))
            return steps

        self._impure_call = ""
        found = dict.fromkeys(step for steps in each_execution(execute) for step in steps)
        if self._impure_call and any(step not in found for step in execute(Choices())):
            raise ModelError(
                f"{self._impure_call} and keeps the result, which is different in every run.\n"
                f"Give it a constant in its place, such as timer=lambda: 0, or replace it for the check.",
                code="impure",
            )
        for effects, after in found:
            self.program.traced.add(after.history)
            self.effects[id, after.history] = effects
            self.coverage[id].record_step(effects, after)
            if effects.ended or any(send.call is Call.ANSWER for send in effects.sends):
                self._endings[id, progress, after].append(after.history)
        return tuple(sorted(found, key=lambda step: step[0].is_paused))

    def _run_to_end(
        self, event: Event, choices: Choices, run: ProcessRun, sandbox: Sandbox
    ) -> tuple[list[tuple[Effects, Progress]], list[int]]:
        """Return the step that runs until every task waits, and the callback counts at which it may pause instead.

        There is no such step if a task spins until another event arrives.
        """
        steps, queued, snapshots = [], [], set()
        was_paused, calls = run.is_paused, run.calls_under_test
        with sandbox.traced():
            for callbacks in run.play(event, choices):
                queued.append(callbacks + run.ready)
                if callbacks >= MAX_PAUSES and (callbacks - MAX_PAUSES) % SPIN_CHECK_INTERVAL < MAX_PAUSES:
                    _, paused = _step(run, sandbox, Turn(event, choices.made, callbacks))
                    if paused.snapshot in snapshots and not paused.unknown:
                        break
                    snapshots.add(paused.snapshot)
            else:
                steps.append(_step(run, sandbox, Turn(event, choices.made)))
        # Once all callbacks are queued, another event would wait behind them as if the step had ended.
        pauses = [
            count for count, known in enumerate(queued[:MAX_PAUSES]) if known < len(queued) or not steps
        ]
        if isinstance(event, Resumed):  # the paused step already offered the later pauses, up to MAX_PAUSES
            pauses = pauses[1:] if len(queued) >= MAX_PAUSES else []
        elif steps and not was_paused and run.calls_under_test == calls and not steps[0][0].sends:
            pauses = []  # only asyncio ran, to pass on a result that wakes no code under test
        self._impure_call = sandbox.impure_call or self._impure_call or self.program.memory.impure_default
        self.coverage[run.id].record_run(event, run)
        return steps, pauses

    def _confirm(self, id: NodeId, progress: Progress, known: Successors) -> None:
        """Repeat the first step with instrumented code; raise ``ModelError`` if its effects differ."""
        effects, after = known[0]
        turn = after.history[-1]
        # One interleaving stands for all others that run the same lines.
        call_key = (progress.waits, after.waits, effects) if progress.is_paused else progress, id, turn.event
        if call_key in self._confirmed:
            return
        with confirming(self._confirmed, call_key):
            again = with_run(self.program, id, progress.history, partial(effects_of, turn))
            if set_order_was_used(keep=True) and not again.matches(effects):
                raise ModelError(
                    f"depends on the order in which it iterates over a set, which Python does not define: in one order "
                    f"it would {effects}, in another {again}.\nIterate over sorted(...) of the set.",
                    code="impure",
                )
        if not again.matches(effects):
            raise ModelError(
                f"does something else when it is run again with the same answers: first it would {effects}, then "
                f"{again}.\nThe code may depend only on its arguments and on the answers to its calls. Pass "
                f"everything else in, such as process(pay, now=...).",
                code="impure",
            )
