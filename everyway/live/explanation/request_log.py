"""Describes the steps of a failing schedule for the reader, and chooses those that can be folded."""

import itertools
from collections import defaultdict
from collections.abc import Iterator, Sequence

from everyway.live.pictures.log import DataAccess, RequestLog, RequestStep, StepFold
from everyway.support.naming import counted, enumerated, truncate

from ..events import LiveEvent
from ..search.schedule import CLOCK, FAULTS, Move
from .conditions import format_row, is_literal
from .conflict import Conflict
from .operations import POSTGRES, REDIS, VALUE, Operation, brief, collect_values, operations_of
from .shortening import MAX_COLUMNS, shorten_rows, shorten_statement
from .statements import table_uses

MAX_COMMAND_CHARACTERS, MAX_ANSWER_CHARACTERS = 300, 200
MAX_UNFOLDED_STEPS = 10
"""In a schedule up to this length without a conflict, only the clock's steps are folded."""
MAX_SHOWN_STEPS = 30
MAX_CHECK_REQUESTS, MAX_OTHER_CONFLICTS, MAX_FOLD_TARGETS = 2, 2, 3
_LOSSES = {Move.LOSS: "the answer is lost", Move.DROP: "the connection breaks before it is executed"}
PHRASES = {
    Move.CRASH: "crashes",
    Move.RESTART: "restarts",
    Move.WAIT: "{} pass",
    Move.PAUSE: "{} pass while the actors are paused",
    Move.PREMATURE: "{} pass while a request is pending",
    Move.TICK: "from here on, each step takes {}",
}


def make_request_log(
    events: Sequence[LiveEvent], conflicts: Sequence[Conflict], check_requests: Sequence[LiveEvent]
) -> RequestLog:
    """Return what the listing, the picture and the page show. The first of the ``conflicts`` is marked."""
    operations, checked = operations_of(events), operations_of(check_requests)
    conflicts = conflicts[: 1 + MAX_OTHER_CONFLICTS]
    describer = _Describer(events, operations, conflicts)
    steps = tuple(describer.step(number, event) for number, event in enumerate(events, 1))
    places = {one.place for one in operations if conflicts and one.step in conflicts[0].steps}
    notes = [
        f"Also in this schedule: {one.title[0].lower()}{one.title[1:]} (steps {enumerated(list(map(str, one.steps)))})."
        for one in conflicts[1:]
    ]
    numbers = [one.step for one in checked if one.place in places] or [one.step for one in checked]
    for event in (check_requests[n - 1] for n in list(dict.fromkeys(numbers))[-MAX_CHECK_REQUESTS:]):
        notes.append(f"The check reads: {describer.request(event)} → {describer.answer(event, event)}")
    folds = tuple(_folds(events, operations, _shown_steps(events, operations, conflicts, checked)))
    if not conflicts:
        return RequestLog(steps, folds, notes=tuple(notes))
    first = conflicts[0]
    return RequestLog(
        steps,
        folds,
        first.title,
        first.description,
        first.steps,
        first.culprit,
        tuple(notes),
        stale_read=first.stale_read,
        experiment=first.experiment,
    )


class _Describer:
    """Shortens requests and answers to the columns that are tested, changed, or part of a conflict."""

    def __init__(
        self, events: Sequence[LiveEvent], operations: Sequence[Operation], conflicts: Sequence[Conflict]
    ) -> None:
        self._by_step: dict[int, list[Operation]] = defaultdict(list)
        self._tested: dict[str, set[str]] = defaultdict(set)
        self._changed: dict[str, set[str]] = defaultdict(set)
        self._events, self._targets = events, {conflict.target for conflict in conflicts}
        self._callers: dict[tuple[str, str], set[str]] = defaultdict(set)
        self._values = collect_values(operations)
        for event in events:
            self._callers[event.option.actor, event.source].add(event.call_site.caller)
        for one in operations:
            for number in {one.step, one.ended, one.closed if one.has_effect else 0}:
                self._by_step[number].append(one)
            self._tested[one.target] |= one.tested
            if one.verb == "UPDATE" and (one.before or len(one.values) <= MAX_COLUMNS):
                self._changed[one.target] |= one.changes.keys()
        for conflict in conflicts:
            self._changed[conflict.target].update(conflict.columns)

    def _important(self, event: LiveEvent, *, with_tested: bool) -> set[str]:
        tables = [use.table for use in table_uses(event.request)]
        sources = (self._changed, self._tested) if with_tested else (self._changed,)
        return {name for table in tables for source in sources for name in source[table]}

    def request(self, event: LiveEvent) -> str:
        """Return the short form of a request."""
        if event.server != POSTGRES:
            return truncate(event.request, MAX_COMMAND_CHARACTERS)
        important = self._important(event, with_tested=not event.request.upper().startswith("UPDATE"))
        return shorten_statement(event.request, important, self._values)

    def answer(self, event: LiveEvent, request: LiveEvent) -> str:
        """Return the short form of an answer. Its ``request`` is an earlier step if it waited for a lock."""
        if event.result is None or not event.result.rows or event.answer.startswith("ERROR"):
            return truncate(event.answer, MAX_ANSWER_CHARACTERS)
        names = list(event.result.columns)
        for use in table_uses(request.request):
            if use.outputs and len(use.outputs) == len(names):
                names = [own or name for own, name in zip(use.outputs, names, strict=True)]
        return shorten_rows(event.result, names, self._important(request, with_tested=True), self._values)

    def step(self, number: int, event: LiveEvent) -> RequestStep:
        """Describe a step."""
        move, site, operations = event.option.move, event.call_site, self._by_step[number]
        request, full_request = self.request(event), event.request
        if move in PHRASES:
            request = full_request = PHRASES[move].format(event.request)
        if (unsent := event.unsent) is not None:
            site, pending = unsent.call_site, LiveEvent(event.option, 0, unsent.request, server=unsent.server)
            request, full_request = (
                f"crashes before {one}" for one in (self.request(pending), unsent.request)
            )
        asked = next((self._events[one.step - 1] for one in operations if one.ended == number), event)
        endings = [_LOSSES.get(move, ""), event.ending]
        answers = [self.answer(event, asked), *(truncate(one, MAX_ANSWER_CHARACTERS) for one in endings)]
        if later := next((one.ended for one in operations if one.step == number < one.ended), 0):
            answers[0] += f"; in step {later}: {self.answer(self._events[later - 1], event)}"
            endings.append(f"in step {later}: {self._events[later - 1].answer}")
        rows = [
            format_row(dict(zip(event.result.columns, row, strict=False)))
            for row in (event.result.rows if event.result else ())
            if event.result and len(set(event.result.columns)) == len(row)
        ]
        if event.result and rows and event.result.count > len(rows):
            rows.append(f"… ({counted(event.result.count, 'row')})")
        caller = site.caller.removeprefix(site.line.rpartition("/")[0] + "/")
        is_helper = len(self._callers[event.option.actor, site.line]) > 1
        # The picture has room for the first few only.
        first = sorted(operations, key=lambda one: one.target not in self._targets)
        accesses = [self._access(one, number) for one in first]
        return RequestStep(
            number,
            "" if event.option.actor == CLOCK else event.option.actor,
            request,
            "; ".join(one for one in answers if one and one != request.rstrip(";")),
            f"{site} from {caller}" if is_helper and caller else str(site),
            event.server,
            full_request,
            "\n".join(filter(None, [*(rows or [event.answer]), *endings])),
            site.stack,
            tuple(dict.fromkeys(accesses)),
        )

    def _access(self, one: Operation, number: int) -> DataAccess:
        subject = one.subject if one.server == POSTGRES else one.target
        if number not in (one.step, one.ended):
            return DataAccess(one.server, subject, "commits" if one.committed else "ends")
        if one.has_failed and number == one.ended:
            return DataAccess(one.server, subject, "fails")
        important = self._changed[one.target] | (self._tested[one.target] if one.verb == "INSERT" else set())
        if one.is_write and not one.is_pop:
            values = {k: v for k, v in one.values.items() if one.server == POSTGRES or is_literal(v)}
            value = _format_values(one, values, important) or one.verb
            if number != one.ended:
                return DataAccess(one.server, subject, "waits", value)
            return DataAccess(one.server, subject, "writes", "no change" if one.is_empty else value)
        if number != one.ended:
            return DataAccess(one.server, subject, "waits")
        value = _format_values(one, one.rows[0], important) if len(one.rows) == 1 else ""
        is_subquery = one.server == POSTGRES and one.answer.startswith(("INSERT", "UPDATE", "DELETE"))
        if not value and not is_subquery:  # the answer to a write says nothing of what it has read
            is_plain = one.server != POSTGRES or not one.rows
            value = truncate(one.answer, 40) if is_plain else counted(len(one.rows), "row")
        verb = "takes" if one.is_pop else "locks" if one.locks and not one.is_empty else "reads"
        return DataAccess(one.server, subject, verb, value, is_read=True)


def _format_values(operation: Operation, values: dict[str, str], important: set[str]) -> str:
    if operation.server == REDIS and VALUE in values:
        return "nil" if values[VALUE] == "NULL" else brief(values[VALUE], operation.all_values)
    kept = [name for name in values if name in important or len(values) <= 2]
    return format_row({name: brief(values[name], operation.all_values) for name in kept[:MAX_COLUMNS]})


def _shown_steps(
    events: Sequence[LiveEvent],
    operations: Sequence[Operation],
    conflicts: Sequence[Conflict],
    checked: Sequence[Operation],
) -> set[int]:
    """Return the numbers of the steps that are not folded."""
    numbered = list(enumerate(events, 1))
    essential = {number for one in conflicts for number in one.steps}
    places = {one.place for one in operations if one.step in essential}
    for one in operations:  # a request of a cause takes effect when it gets its lock, and when it commits
        if any(one.step in conflict.steps for conflict in conflicts):
            essential |= {one.ended, one.committed, 0 if one.is_write else one.snapshot} - {0}
    unsent = [one.unsent.request for one in events if one.unsent and one.unsent.server == POSTGRES]
    places |= {(POSTGRES, use.table) for request in unsent for use in table_uses(request)}
    essential |= {
        n for n, one in numbered if one.option.move in (*FAULTS, Move.RESTART) or "raises" in one.ending
    }
    requests = {n for n, one in numbered if one.option.actor != CLOCK}
    if len(events) <= MAX_UNFOLDED_STEPS and not conflicts:
        return essential | requests
    written = {one.place for one in operations if one.has_effect}
    read_by_check = {one.place for one in checked}
    polls: set[tuple[str, str]] = set()
    related: set[int] = set()
    for one in operations:
        poll = (one.actor, events[one.step - 1].request)
        is_repeated = one.is_empty and poll in polls
        polls |= {poll} if one.is_empty else set()
        is_result = one.has_effect and (one.place in read_by_check or one.server not in (POSTGRES, REDIS))
        if (
            (one.place in places or is_result or one.has_failed)
            if conflicts
            else one.place in written or one.is_pop
        ):
            related |= (
                set() if is_repeated else {one.step, one.ended, one.closed * (one.has_effect or one.locks)}
            )
    if not conflicts:  # nothing is known to be unrelated, except what nobody writes
        related |= requests - {one.step for one in operations}
    centre = conflicts[0].steps if conflicts else [len(events)]
    nearest = sorted(related - {0}, key=lambda n: (min(abs(n - one) for one in centre), n))
    return essential | set(nearest[:MAX_SHOWN_STEPS])


def _folds(
    events: Sequence[LiveEvent], operations: Sequence[Operation], shown: set[int]
) -> Iterator[StepFold]:
    for is_shown, group in itertools.groupby(range(1, len(events) + 1), shown.__contains__):
        numbers = list(group)
        if is_shown:
            continue
        first, last = numbers[0], numbers[-1]
        actors = dict.fromkeys(events[n - 1].option.actor for n in numbers)
        names = [one for one in actors if one != CLOCK]
        targets = list(
            dict.fromkeys(truncate(one.target, 30) for one in operations if first <= one.step <= last)
        )
        if len(targets) > MAX_FOLD_TARGETS:
            targets[MAX_FOLD_TARGETS - 1 :] = [f"{len(targets) - MAX_FOLD_TARGETS + 1} more"]
        count = sum(events[n - 1].option.actor != CLOCK for n in numbers)
        parts = [
            f"{counted(count, 'step')} of {enumerated(names)}{' on ' * bool(targets)}{enumerated(targets)}"
        ]
        if not targets:
            verbs = dict.fromkeys(
                truncate(events[n - 1].summary, 20) for n in numbers if events[n - 1].summary
            )
            parts[0] += f": {', '.join(list(verbs)[:MAX_FOLD_TARGETS])}" * bool(verbs)
        waits = [events[n - 1].request for n in numbers if events[n - 1].option.actor == CLOCK]
        seconds = sum(float(one.removesuffix(" s")) for one in waits)
        yield StepFold(first, last, "; ".join(parts * bool(names) + [f"{seconds:.4g} s pass"] * bool(waits)))
