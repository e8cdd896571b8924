"""The state of one schedule while it runs: the actors, their connections, and the virtual clock."""

import hashlib
import re
import zlib
from collections import Counter, deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any

from attrs import evolve

from everyway.language import UsageError

from . import routes
from .actor import Actor
from .actors import messages
from .actors.cache import CachedProcess
from .actors.messages import CallService, Ending, Exit, RunCheck
from .actors.private_files import original_path
from .actors.process import CONTROL, Opened, Stimulus
from .actors.shared_ids import SharedId, SharedIdWatch
from .connection_log import Inherited
from .control_links import ControlLink, RecordLink
from .differences import Difference, Differences
from .errors import UnsupportedError
from .events import LiveEvent, ScheduleFailure
from .http.apps import Request, Response
from .http.link import HttpLink
from .link import Link
from .postgres.link import PostgresLink
from .postgres.row_order import LockingStatement
from .redis.expiry import Expiry, expire, list_expiries
from .redis.link import RedisLink
from .scenario import CHECK, Scenario
from .search.footprint import Access
from .search.schedule import Move, Option
from .shim import MILLISECOND
from .stores import Stores
from .variation import Merging, Variation

OVERSLEEP = MILLISECOND
"""A timer fires this long after its deadline, so that a key with the same time to live has expired."""
SEQUENCE_GAP = 1009
"""How far each variation of a schedule moves the sequences."""
_ENDS_TRANSACTION = re.compile(r"(?i)(COMMIT|ROLLBACK|END|DISCARD)\b")
_BLAMES_FORK = re.compile(r"(?i)\b(across|after) (a )?fork\b|\bforked\b|\bfork[- ]safe")


class Execution:
    """Moves data between actors and links. ``scheduler.py`` decides in which order.

    Args:
        scenario: what runs.
        stores: the servers, at the starting data.
        inherited: the test's open connections by their inodes.
        fork: returns the process for an actor's current life.
        give_up: the time limit, as a value of ``time.monotonic()``.
        differences: receives those that occur.
        shared_ids: the generated values that all actors inherit.
    """

    variation = Variation()
    judge: Callable[[Execution], str] | None = None
    """Called once the actors have stopped. If it returns a message, the schedule fails with it."""

    def __init__(
        self,
        scenario: Scenario,
        stores: Stores,
        inherited: Mapping[int, Inherited],
        fork: Callable[[Actor], CachedProcess],
        give_up: float,
        differences: Differences,
        shared_ids: Sequence[SharedId],
    ) -> None:
        self.differences, self._shared_ids = differences, SharedIdWatch(shared_ids, differences)
        self.scenario, self.stores, self.give_up = scenario, stores, give_up
        self._inherited, self._fork = inherited, fork
        self.actors = {name: Actor(name) for name in scenario.actors}
        self._checker = Actor(CHECK)
        self.links: list[Link] = []
        self.now = self.calm_since = stores.start.now
        """``calm_since`` is when the last fault struck or the last actor ended."""
        self.step_number = 0
        self.footprint: set[Access] = set()
        self.event: LiveEvent | None = None
        """The description of the current step, if the schedule is being recorded."""
        self.records: list[bytes] = []
        self.service_calls: Counter[tuple[str, str, str]] = Counter()
        """The number of requests to fakes by service, method and path."""
        self.bulk_statements: set[LockingStatement] = set()
        """Those that have locked several rows."""
        self.waiting_statements: set[LockingStatement] = set()
        self.crashed: list[str] = []
        self.failure: ScheduleFailure | None = None
        self.check_has_requested = False
        """Whether the check or a fake has sent a request to a server."""
        self._statements_of_fake = 0
        self.read_by_check: int | None = None
        """Once the check runs, a checksum of the answers that it has received."""
        self.is_broken = False
        """Whether an exception has left the links in an unknown state."""
        self._stimuli: deque[tuple[Actor, int, int | None, bytes | None]] = deque()

    # For links.

    def touch(self, accesses: Iterable[Access]) -> None:
        """Add to the footprint of the current step."""
        self.footprint.update(accesses)

    def note(
        self, *, request: Callable[[], str] | None = None, answer: Callable[[], str] | None = None
    ) -> None:
        """Describe the current step; the functions are called only if it is being recorded, or is the check's."""
        if self.read_by_check is not None and answer:
            # In any order, because that of Redis's keys depends on the order of insertions that commute.
            self.read_by_check += sum(map(zlib.crc32, re.findall(rb"\w+", answer().encode(errors="replace"))))
        if self.event is not None:
            self.event.request = request() if request else self.event.request
            self.event.answer = answer() if answer else self.event.answer

    def may_merge_requests(self, link: Link) -> bool:
        """Return whether a request may continue the current step; not if each request can be lost."""
        merging = self.variation.merging
        if merging is Merging.NEVER or self.scenario.may_strike(Move.LOSS, link.actor.name):
            return False
        others = [other for other in self.links if other.actor is link.actor and other is not link]
        return merging is Merging.ALWAYS or not any(other.is_open and other.step for other in others)

    def deliver(self, link: Link, data: bytes | None) -> None:
        """Send bytes to an actor, or with None close the connection."""
        actor = self.actors.get(link.actor.name, self._checker)
        self._stimuli.append((actor, link.life, link.number, data))

    def end(self, actor: Actor, ending: Ending) -> None:
        """Note that an actor or the check has ended."""
        if ending.exit is Exit.MISUSED:
            raise UsageError(ending.text)
        if ending.exit is Exit.UNSUPPORTED:
            raise UnsupportedError(ending.text)
        actor.ending, self.calm_since = ending, self.now
        actor.stop(drop_requests=False)
        if ending.exit is Exit.FAILED and self.failure is None:
            kind, actors = ("check", ()) if actor is self._checker else ("exception", (actor.name,))
            self.failure = ScheduleFailure(
                kind, ending.text, actors, ending.source, ending.value.decode(), ending.traceback
            )
            if _BLAMES_FORK.search(ending.text):
                self.differences.note(
                    Difference.FORK_ERROR,
                    "the error mentions a fork, and everyway runs each actor in a fork of the test. If the object "
                    "was made on import or before verify(), make it inside the actor",
                )
        if self.event is not None and self.event.option.actor == actor.name:
            verb = "returns" if ending.exit is Exit.RETURNED else "raises"
            self.event.ending = f"{verb} {ending.text.splitlines()[0]}".removesuffix(" None")

    def call_service(self, service: str, request: Request) -> Response:
        """Return a fake's response. What the fake does in the servers is part of the current step."""
        event, self.event = self.event, None
        self.service_calls[service, request.method, request.path] += 1
        self._statements_of_fake = 0
        control = self._ask_checker(CallService(service, request))
        while not control.responses:
            if self.failure is not None:
                self.event = event
                self.failure = self.failure if self.failure.actors else evolve(self.failure, service=service)
                return Response(500, [], b"")
            if not self._advance_checker():
                raise UnsupportedError(
                    f"the fake {service} sleeps, waits or has died. A fake must answer at once."
                )
        if self._statements_of_fake > 1 and self.scenario.has_peers:
            self.differences.note(
                Difference.APPLICATION_AS_FAKE,
                f"the fake {service} sends several requests to the servers for {request.method} {request.path}. A call "
                f"of a service is one step, so no race among these is tried. If it is the application under test, "
                f"call it inside the actors, as with a test client",
            )
        self.event = event
        response: Response = control.responses.pop()
        return response

    # For the scheduler.

    def vary(self, variation: Variation) -> None:
        """Apply a variation. Call this before the start."""
        self.variation = variation
        self.now = self.calm_since = self.stores.page.now = self.now + variation.delay
        for actor in self.actors.values():
            actor.life = variation.seed  # it seeds the actor and its sessions
        if variation.shift and self.stores.start.postgres:
            self.stores.postgres.advance_sequences(variation.shift * SEQUENCE_GAP)

    def start(self, actor: Actor) -> None:
        """Start an actor's next life, and run it up to its first step."""
        actor.life += 1
        actor.is_down, actor.connections, actor.process = False, {}, self._fork(actor)
        self._open(actor, Opened(CONTROL, routes.CONTROL, 0))
        self.wake(actor)

    def wake(self, actor: Actor) -> None:
        """Let an actor see the current time, which fires its timers."""
        self._stimuli.append((actor, actor.life, None, None))
        self.settle()

    def set_clock(self, now: int) -> None:
        """Move the clock of the servers. Each actor sees the new time with its next stimulus."""
        for link in self.links:
            link.refuse_expiry(now)
        expiries = sorted({*self._announced_expiries(), *self.stores.list_field_expiries(self.now)})
        self.now = self.stores.page.now = max(now, self.now)
        if expiries:
            self.stores.redis.is_changed = True
            expire(self.stores.redis.server.admin, expiries, self.stores.page)
            for link in self._subscribers():
                link.collect_messages()

    def next_timer(self) -> int | None:
        """Return when the first of the actors' timers is due, or a key expires that a subscriber may hear of."""
        deadlines = [one.deadline for one in self._announced_expiries()[:1]] if self._subscribers() else []
        deadline = _next_deadline(self.actors.values())
        return min(deadlines if deadline is None else [deadline, *deadlines], default=None)

    def _announced_expiries(self) -> list[Expiry]:
        if not self.stores.start.redis.announces_expiry:
            return []
        keys = list_expiries(self.stores.redis.server.admin, self.now)
        return sorted([*keys, *self.stores.list_field_expiries(self.now)])

    def _subscribers(self) -> list[RedisLink]:
        return [link for link in self.links if isinstance(link, RedisLink) and link.subscriptions()]

    def tick(self) -> None:
        """Move the clock by the duration of a step."""
        later = self.now + self.variation.tick
        if any(expiry.deadline < later for expiry in self.stores.list_field_expiries(self.now)):
            self.set_clock(later)  # which deletes the field
        self.now = self.stores.page.now = later

    def settle(self) -> None:
        """Deliver all that is on its way to the actors, and hand their reactions to the links."""
        while self._stimuli:
            actor, life, connection, data = self._stimuli.popleft()
            process = actor.process
            if process is None or actor.life != life:
                continue
            if data and actor is not self._checker:
                self._shared_ids.note_answer(actor.name, life, data)
            reaction = process.react(Stimulus(self.now, connection, data), self.give_up)
            actor.deadline = reaction.deadline
            for opened in reaction.opened:
                self._open(actor, opened)
            for number, sent in sorted(
                reaction.sent, key=lambda one: one[0] == CONTROL
            ):  # the end comes last
                link = actor.connections[number]
                link.call_site = process.call_site(number)
                if not isinstance(link, (ControlLink, RecordLink)) and actor is not self._checker:
                    self._shared_ids.note_request(actor.name, life, sent)
                link.receive(sent)
                if isinstance(link, RecordLink) and link.lock:
                    self._shared_ids.note_lock(actor.name, life, original_path(link.lock.path))
            for number in reaction.closed:
                actor.connections[number].close(drop_requests=False)
            if not reaction.is_alive and actor.process is not None:
                self.end(actor, Ending(Exit.FAILED, "the process died, through os._exit() or a signal"))

    def _open(self, actor: Actor, opened: Opened) -> None:
        number, route = opened.connection, opened.route
        history = self._inherited[opened.inherited].history if opened.inherited else []
        link: Link
        if route == routes.CONTROL:
            may_crash = actor is not self._checker and self.scenario.may_strike(Move.CRASH, actor.name)
            link = ControlLink(self, actor, number, partial(self.end, actor), may_crash=may_crash)
        elif route == routes.POSTGRES:
            link = PostgresLink(self, actor, number, history)
        elif route in (routes.REDIS_PORT, routes.REDIS_SOCKET):
            link = RedisLink(self, actor, number, history)
        elif route == routes.RECORDS:
            link = RecordLink(self, actor, number, self.records)
        elif actor is self._checker:
            raise UsageError(
                "only actors can call a service. In a fake or the check, read its variables directly."
            )
        else:
            service = list(self.scenario.services)[route - routes.FIRST_SERVICE]
            link = HttpLink(self, actor, number, service, self.call_service)
        actor.connections[number] = link
        actor.links.append(link)
        self.links.append(link)

    def run_check(self, requests: list[LiveEvent] | None) -> Ending | None:
        """Stop the actors, and run the check against what they have committed. Its ``requests`` may be recorded."""
        self.event = None
        self._stop(self.actors.values())
        if self.judge is not None and (message := self.judge(self)):
            self.failure = ScheduleFailure("check", message)
        if self.scenario.check is None or self.failure is not None:
            return None
        order = RunCheck()
        if self.scenario.check_takes_run:
            results, errors = (self._endings(one) for one in (Exit.RETURNED, Exit.RAISED))
            order = RunCheck(results, errors, tuple(self.records), tuple(self.crashed))
        checker = self._checker
        self.read_by_check = 0
        self._ask_checker(order)
        for _ in range(100 * self.scenario.max_steps):
            if checker.ending is not None:
                return checker.ending
            if not self._advance_checker(requests):
                if (deadline := _next_deadline([checker])) is None:
                    break
                self.set_clock(deadline + OVERSLEEP)
                if not self._advance_checker(requests):
                    self.wake(checker)
        raise UsageError(
            "the check never ends. It runs after the actors have stopped, so it cannot wait for them."
        )

    def outcome(self) -> int:
        """Return a checksum of all that the check could see and has answered, after it has run."""
        endings = [
            one.ending and (one.ending.exit, one.ending.value)
            for one in (*self.actors.values(), self._checker)
        ]
        content = repr((endings, self.records, self.crashed, self.read_by_check)).encode()
        return int.from_bytes(hashlib.blake2b(content, digest_size=8).digest())

    def _endings(self, exit: Exit) -> tuple[tuple[str, bytes], ...]:
        return tuple(
            (name, one.ending.value)
            for name, one in self.actors.items()
            if one.ending and one.ending.exit is exit
        )

    def _ask_checker(self, order: Any) -> ControlLink:
        if not self._checker.life:
            self.start(self._checker)
        control = self._checker.connections[CONTROL]
        assert isinstance(control, ControlLink)
        self.deliver(control, messages.encode(order))
        self.settle()
        return control

    def _advance_checker(self, requests: list[LiveEvent] | None = None) -> bool:
        """Take the next step of the fakes or the check, and return whether there was one."""
        for link, label in self._checker.enabled_steps():
            self.check_has_requested = True
            if link.step and link.step.is_request and not _ENDS_TRANSACTION.match(label):
                self._statements_of_fake += 1
            if requests is not None and link.step is not None:
                self.event = LiveEvent(Option(CHECK, Move.STEP, label), 0, label, server=link.server)
                self.note(request=link.step.describe)
                requests.append(self.event)
            link.advance()
            self.event = None
            self.settle()
            return True
        return False

    def _stop(self, actors: Iterable[Actor]) -> None:
        links = []
        for actor in actors:
            if actor.process is not None:
                actor.process.kill()
            actor.process = None
            links += actor.links
        # A waiting backend goes first: otherwise it would get the lock that another one releases.
        for link in sorted(links, key=lambda link: not (link.step and link.step.enabled_as)):
            link.release()

    def close(self) -> None:
        """Kill all processes and free all connections."""
        self._stop([*self.actors.values(), self._checker])


def _next_deadline(actors: Iterable[Actor]) -> int | None:
    """Return when the first timer or blocking request of some actors is due."""
    deadlines = [
        deadline
        for actor in actors
        for deadline in (actor.deadline, *(link.next_deadline() for link in actor.links))
        if deadline is not None
    ]
    return min(deadlines, default=None)
