"""Runs one schedule: offers the possible steps and faults to a policy, takes its choices, and judges the end."""

import math
import time
from collections import Counter, deque
from functools import lru_cache

from attrs import define, field

from everyway.language import UsageError
from everyway.support.naming import counted, enumerated

from .actors.messages import Exit
from .control_links import refuse_split_lock_files
from .errors import EndlessError, LongWaitError, OutOfTimeError, UnsupportedError
from .events import CallSite, LiveEvent, ScheduleFailure, UnsentRequest
from .execution import OVERSLEEP, Execution
from .link import Link
from .postgres.link import PostgresLink
from .postgres.row_order import LockingStatement
from .redis.store import ALL_KEYS
from .run import pack
from .search.footprint import EVERYTHING, Access, Footprint, Mode
from .search.schedule import CLOCK, FAULTS, TICK, Move, Option, Options, Policy, Taken
from .shim import SECOND
from .time_in_requests import mentions_time
from .variation import TICKS, Merging, Variation

IDLE_WAITS_PER_STEP = 10
"""Times ``max_steps``, how often actors may wake without sending anything before each time counts as a step."""
IDLE_WAITS_BEFORE_PROBE = 1000
"""After this many in a row, actors that wait for a server are tested for whether they would ever go on."""
PROBE_SECONDS = tuple(4**power for power in range(14))
"""The jumps of the clock in that test, which add up to almost three years."""


@define
class ScheduleResult:
    """What one schedule did."""

    steps: list[Taken] = field(factory=list)
    last_options: Options = ()
    """What was still possible at the end; empty unless the schedule was abandoned or an actor failed."""
    failure: ScheduleFailure | None = None
    returned: bytes | None = None
    """What the check returned, packed."""
    is_false_value: bool = False
    """Whether it failed only because the check returned 0, an empty container or the like."""
    outcome: int | None = None
    """A checksum of what the actors returned and the check read; None if the schedule did not get that far."""
    work: int = 0
    """The steps, plus a number of steps for each process."""
    ticks: bool = False
    variation: Variation = field(factory=Variation)
    events: list[LiveEvent] = field(factory=list)
    check_requests: list[LiveEvent] = field(factory=list)
    mentions_time: bool = False
    """Whether a request may have contained a timestamp."""
    uses_postgres: bool = False
    may_have_read_ids: bool = False
    """Whether code has run in PostgreSQL that could see the order of transaction ids."""
    has_timers: bool = False
    """Whether time passed."""
    has_effects: bool = False
    """Whether an actor has used files or other programs."""
    has_concurrency: bool = False
    """Whether an actor had several requests pending at once."""
    used_cache: bool = False
    """Whether an actor's requests were reused, in this schedule or an earlier one."""
    bulk_statements: set[LockingStatement] = field(factory=set)
    """Those that have locked several rows."""
    waiting_statements: set[LockingStatement] = field(factory=set)
    divergence: str = ""

    @property
    def choices(self) -> list[Option]:
        """The schedule."""
        return [TICK] * self.ticks + [step.choice for step in self.steps]


@lru_cache(maxsize=4096)
def _intern(footprint: Footprint) -> Footprint:
    return footprint


def _pending_request(link: Link) -> UnsentRequest | None:
    step = link.step
    if step is None or not link.is_open or not step.is_request:
        return None
    request = step.describe() if step.describe else step.label
    return UnsentRequest(link.server, request, link.call_site)


class Scheduler:
    """Runs an ``Execution`` to its end. With ``probes_waits``, ``run`` may raise ``LongWaitError``."""

    def __init__(self, execution: Execution, *, is_recording: bool, probes_waits: bool) -> None:
        self._execution, self._scenario = execution, execution.scenario
        self._is_recording, self._probes_waits = is_recording, probes_waits
        self._spent: Counter[Move] = Counter()
        self._result = ScheduleResult()
        self._idle_waits = 0

    def run(self, policy: Policy) -> ScheduleResult:
        """Run the schedule that a policy chooses."""
        execution, result = self._execution, self._result
        result.ticks, result.variation = policy.ticks, execution.variation
        if policy.ticks and self._is_recording:
            result.events.append(LiveEvent(TICK, 0, TICKS[execution.variation.tick]))
        later = deque(execution.variation.order)
        if not later:
            for name in execution.actors:
                self._start(name)
        while execution.failure is None:
            options = result.last_options = self._options()
            if later and not options:
                self._start(later.popleft())
                continue
            if (choice := policy.choose(result.steps, options)) is None:
                break
            self._check_limits()
            result.steps.append(Taken(options, choice, self._take(choice)))
        if execution.failure is None and not result.last_options:
            self._judge()
        result.failure = execution.failure
        result.bulk_statements = execution.bulk_statements
        result.waiting_statements = execution.waiting_statements
        return result

    def _start(self, name: str) -> None:
        execution = self._execution
        if self._result.ticks:  # an actor may read the clock before its first request
            execution.tick()
        execution.start(execution.actors[name])

    def _check_limits(self) -> None:
        execution, steps = self._execution, self._result.steps
        if time.monotonic() >= execution.give_up:
            raise OutOfTimeError
        if len(steps) >= self._scenario.max_steps:
            running = enumerated(
                [name for name, actor in execution.actors.items() if actor.process] or ["nobody"]
            )
            last = next((step.choice for step in reversed(steps) if step.choice.actor != CLOCK), "none")
            raise EndlessError(
                f"a schedule had not ended after {counted(len(steps), 'step')} and "
                f"{(execution.now - execution.stores.start.now) / SECOND:.3g} s of virtual time, with {running} still "
                f"running; the last request was '{last}'. List worker loops in forever=, let polling loops sleep, or "
                f"raise max_steps"
            )

    # What can happen.

    def _may(self, move: Move, actor: str) -> bool:
        return self._spent[move] < self._scenario.budgets[move].count and self._scenario.may_strike(
            move, actor
        )

    def _options(self) -> Options:
        options: list[Option] = []
        may_pause = may_delay = False
        served = self._served_at_once()
        for name, actor in self._execution.actors.items():
            is_between_steps = False
            if served:
                steps = [(link, label) for link, label in served if link.actor is actor]
            else:
                steps = actor.enabled_steps(interleave=self._scenario.interleave)
            self._result.has_concurrency |= actor.is_concurrent
            for link, label in steps:
                assert link.step is not None
                # A saved schedule must distinguish tasks that send the same request.
                place = f" (connection {link.number})" if self._scenario.interleave else ""
                option = Option(name, Move.STEP, label + place, actor.links.index(link), link.step.digest)
                options.append(option)
                is_between_steps |= link.is_open and not link.step.is_server_side
                if link.is_open and link.step.is_request and self._may(Move.LOSS, name):
                    options += [option._replace(move=Move.LOSS), option._replace(move=Move.DROP)]
                may_pause |= link.is_open and self._may(Move.PAUSE, name)
                may_delay |= self._may(Move.PREMATURE, name)
            if is_between_steps and self._may(Move.CRASH, name):
                options.append(Option(name, Move.CRASH))
            if actor.is_down and not served and self._may(Move.RESTART, name):
                options.append(Option(name, Move.RESTART))
            actor.has_requested |= any(link.step and link.step.is_request for link in actor.links)
        if served:
            return tuple(options)
        if may_pause:
            options.append(Option(CLOCK, Move.PAUSE))
        if (may_delay or not options) and self._has_timer():
            options.append(Option(CLOCK, Move.PREMATURE if options else Move.WAIT))
        return tuple(options)

    def _served_at_once(self) -> list[tuple[Link, str]]:
        """Return the blocked requests that the server answers before anything else: the oldest that it can."""
        now, ready = self._execution.now, []
        for link in self._execution.links:
            step = link.step
            if link.blocked_since is None or not link.is_open or step is None or step.enabled_as is None:
                continue
            if (step.deadline is None or now < step.deadline) and (label := step.enabled_as()):
                ready.append((link.blocked_since, link, label))
        oldest = min((since for since, _, _ in ready), default=None)
        return [(link, label) for since, link, label in ready if since == oldest]

    def _has_timer(self) -> bool:
        """Return whether a timer is set that fires before the actors in ``forever`` are stopped."""
        execution = self._execution
        if (deadline := execution.next_timer()) is None:
            return False
        return bool(self._unfinished()) or deadline <= execution.calm_since + self._scenario.run_for * SECOND

    def _unfinished(self) -> list[str]:
        actors = self._execution.actors
        return [
            name for name, actor in actors.items() if actor.process and name not in self._scenario.forever
        ]

    # Taking a step.

    def _take(self, choice: Option) -> Footprint:
        execution = self._execution
        execution.step_number += 1
        execution.footprint = set()
        if self._is_recording:
            execution.event = LiveEvent(choice, execution.now - execution.stores.start.now, choice.label)
            self._result.events.append(execution.event)
        if choice.move not in (Move.STEP, Move.WAIT):
            self._spent[choice.move.budget] += 1
            execution.touch([Access("budget", choice.move.budget, Mode.EXCLUSIVE)])
        if choice.actor == CLOCK:
            self._advance_clock(choice.move)
        else:
            if self._result.ticks:
                execution.tick()
            self._move_actor(choice)
        if choice.move in FAULTS:
            execution.calm_since = execution.now
        return _intern(frozenset(execution.footprint))

    def _move_actor(self, choice: Option) -> None:
        execution = self._execution
        actor = execution.actors[choice.actor]
        execution.touch(actor.waits_for())
        if choice.move is Move.CRASH:
            if execution.event:
                execution.event.unsent = next(filter(None, map(_pending_request, actor.links)), None)
            actor.is_down = True
            actor.stop(drop_requests=True)
            execution.crashed = sorted([*execution.crashed, actor.name])
        elif choice.move is Move.RESTART:
            execution.start(actor)
        else:
            link = actor.links[choice.link]
            assert link.step is not None
            if event := execution.event:
                event.summary, event.server = link.step.summary, link.server
                event.call_site = link.call_site if link.is_open else CallSite()
                execution.note(request=link.step.describe)
            self._result.mentions_time = self._result.mentions_time or mentions_time(
                link.step.content, execution.now
            )
            self._result.uses_postgres |= isinstance(link, PostgresLink)
            link.loses_answer |= choice.move is Move.LOSS
            if choice.move is Move.DROP:
                link.disrupt()
            else:
                link.advance(delay_answer=self._scenario.interleave and actor.is_concurrent)
        execution.settle()
        execution.touch(actor.waits_for())
        if self._served_at_once():  # no step can come between the two, so this one has the effects of both
            execution.touch([ALL_KEYS])

    def _advance_clock(self, move: Move) -> None:
        execution, before = self._execution, self._execution.now
        execution.touch([EVERYTHING])
        self._result.has_timers |= move is Move.WAIT
        self._fire_timers(move)
        # psycopg wakes ten times a second while it waits.
        merges = move is Move.WAIT and execution.variation.merging is not Merging.NEVER
        limit = IDLE_WAITS_PER_STEP * self._scenario.max_steps
        probe_at, must_probe = min(limit, self._idle_waits + IDLE_WAITS_BEFORE_PROBE), False
        while merges and not must_probe and self._idle_waits < limit and self._is_idle():
            self._idle_waits += 1
            self._fire_timers(move)
            must_probe = self._idle_waits == probe_at and self._may_be_stuck()
        execution.note(request=lambda: f"{(execution.now - before) / SECOND:.4g} s")
        if must_probe:
            self._probe_waits()

    def _is_idle(self) -> bool:
        return self._execution.failure is None and self._options() == (Option(CLOCK, Move.WAIT),)

    def _may_be_stuck(self) -> bool:
        """Return whether all actors that should end wait for a lock, a key or a message."""
        actors = [self._execution.actors[name] for name in self._unfinished()]
        return (
            self._probes_waits
            and self._is_idle()
            and bool(actors)
            and all(actor.waits_for() for actor in actors)
        )

    def _probe_waits(self) -> None:
        """Fail the schedule if no timeout ends the waits within years. Otherwise the jumps have spoilt it."""
        execution, waiting = self._execution, self._unfinished()
        for seconds in PROBE_SECONDS:
            execution.set_clock(execution.now + seconds * SECOND)
            self._fire_timers(Move.WAIT)
            if not self._is_idle() or self._unfinished() != waiting:
                raise LongWaitError
        self._fail_as_stuck(waiting)

    def _fire_timers(self, move: Move) -> None:
        execution = self._execution
        if move is Move.WAIT:
            for link in execution.links:
                link.note_arrival()
        if move is Move.PAUSE:
            execution.set_clock(execution.now + round(self._scenario.pause_for * SECOND))
        else:
            execution.set_clock((execution.next_timer() or execution.now) + OVERSLEEP)
        for actor in execution.actors.values():
            is_due = actor.deadline is not None and actor.deadline <= execution.now
            # An actor whose answer is ready gets that first; its timeout would otherwise fire during every pause.
            if is_due and (
                move is Move.PREMATURE or not any(link.is_open for link, _ in actor.enabled_steps())
            ):
                execution.wake(actor)

    # The end.

    def _judge(self) -> None:
        execution = self._execution
        refuse_split_lock_files(execution.links)
        self._refuse_waits_in_system()
        silent = [name for name, actor in execution.actors.items() if not actor.has_requested]
        is_usual = not self._spent and execution.variation == Variation() and not self._result.ticks
        if silent and is_usual and not self._scenario.is_recorded:
            raise UsageError(
                f"{enumerated(silent)} made no request to PostgreSQL, Redis or a service, so there is nothing to "
                f"schedule. Check that the code uses DATABASE_URL, PGHOST or REDIS_URL, and is not mocked."
            )
        if stuck := self._unfinished():
            self._fail_as_stuck(stuck)
            return
        ending = execution.run_check(self._result.check_requests if self._is_recording else None)
        if ending is not None and ending.exit in (Exit.RETURNED, Exit.REJECTED):
            self._result.returned = ending.value
            if ending.exit is Exit.REJECTED:
                execution.failure = ScheduleFailure("check", f"it returned {ending.text}")
                self._result.is_false_value = ending.value != pack(False)
            elif ending.is_blind and not execution.check_has_requested and not self._scenario.services:
                raise UsageError(
                    "the check reads no server, no fake and not the run, so its answer cannot depend on the schedule. "
                    "Each actor is a process of its own: the check sees none of its variables, mocks or log records. "
                    "Return what happened or pass it to live.record(), and read it in check(run)."
                )
        self._result.outcome = execution.outcome()

    def _refuse_waits_in_system(self) -> None:
        """Refuse an actor that seems to wait, but has gone on although nothing was delivered to it."""
        execution, options = self._execution, self._options()
        for name in self._unfinished():
            execution.wake(execution.actors[name])
            if execution.actors[name].process is None or self._options() != options:
                raise UnsupportedError(
                    f"{name} waits for another actor through the operating system, as with a semaphore, a lock of "
                    f"multiprocessing or a pipe. Such waits cannot be scheduled. Use a lock in PostgreSQL or Redis, "
                    f"or fcntl.flock()."
                )

    def _fail_as_stuck(self, names: list[str]) -> None:
        for link in self._execution.links:  # the end of a session may end a wait
            link.refuse_expiry(math.inf)
        message = "; ".join(map(self._describe_wait, names))
        self._execution.failure = ScheduleFailure("stuck", message, tuple(names))

    def _describe_wait(self, name: str) -> str:
        for link in self._execution.actors[name].links:
            if step := link.step:
                return f"{name} waits forever " + (f"in {step.describe()}" if step.describe else "for a lock")
        return f"{name} waits forever"
