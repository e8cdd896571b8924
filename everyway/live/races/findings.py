"""Traces the symptoms of a schedule back to its conflicts. Each conflict that does harm is a finding."""

from __future__ import annotations

import linecache
import os
import re
import sys
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from enum import StrEnum

from attrs import evolve, frozen

from ..actors.source_lines import is_user_code, project_folder
from ..events import CallSite, LiveEvent, ScheduleFailure
from ..explanation import Conflict, Pattern, find_conflicts, operations_of
from ..explanation.conditions import is_number
from ..explanation.operations import POSTGRES, REDIS
from ..serial.calls import is_test_file
from ..serial.observer import Observation
from ..serial.oracle import describe_calls
from .anomalies import ACTORS, DOUBLE_SUCCESS, Anomaly, SerialOutcomes, name_calls, name_error
from .capture import SESSION_TABLES

_AGGREGATE = re.compile(r'(?i)\b(sum|avg|count|max)\((?:[\w"]+\.)*"?(\w*)')
_STRING_OR_COMMENT = re.compile(r"""("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')|#.*""")
_LOCK = "lock the row when it is read (SELECT ... FOR UPDATE)"


class Harm(StrEnum):
    """What a race does, the worst first."""

    DUPLICATE = "duplicate"
    LOST_UPDATE = "lost-update"
    WRONG_DATA = "wrong-data"
    REPEATED_CALL = "repeated-call"
    DOUBLE_SUCCESS = "double-success"
    SERVER_ERROR = "server-error"

    @property
    def rank(self) -> int:
        """0 for the worst."""
        return list(Harm).index(self)

    @property
    def heading(self) -> str:
        """Its name in a report."""
        special = {Harm.DUPLICATE: "Duplicate rows", Harm.SERVER_ERROR: "Error 500"}
        return special.get(self, self.replace("-", " ").capitalize())


@frozen
class _Symptom:
    harm: Harm
    text: str
    damage: Collection[str]


@frozen
class RaceFinding:
    """A conflict of a replayed schedule, and the harm that it does."""

    harm: Harm
    table: str
    lines: tuple[str, ...]
    """The source lines of the conflicting statements, as ``shop/views.py:12``."""
    code: tuple[str, ...]
    """The same without line numbers: file, function and text. Unrelated edits do not change it."""
    damage: tuple[str, ...]
    """A name for each difference from the serial orders, without values, as ``wrong account.cents``."""
    outcome: str
    conflict: Conflict
    steps: tuple[LiveEvent, ...]
    follow_up: tuple[str, ...] = ()
    """If a repeated change of a column inserts a row twice: the column and the code that inserts."""

    @property
    def cause(self) -> tuple[str, ...]:
        """The code by which it is grouped. Every route that changes a status may write its history on one line."""
        return self.follow_up or self.code

    @property
    def remedy(self) -> str:
        """The usual correction."""
        conflict = self.conflict
        column = conflict.columns[0] if conflict.columns else "x"
        if self.table in SESSION_TABLES:
            return (
                "Sessions are not locked. Keep what may happen only once in a row, and use an atomic update."
            )
        if conflict.server == REDIS:
            return "Use one atomic command, such as INCR or SET NX, or WATCH the key."
        if numbered := _find_numbered_column(conflict, self.steps):
            return (
                f"Both requests compute the next {numbered} from the same MAX. Lock the parent row or a counter row "
                "before reading it (SELECT ... FOR UPDATE), or use a sequence. With a unique constraint, retry after "
                "its error and read the MAX again; ignoring the error loses a row."
            )
        if any("duplicate key" in self.steps[number - 1].answer for number in conflict.steps):
            return (
                "The unique constraint holds, but its error is not handled. Catch it, or use get_or_create or "
                "INSERT ... ON CONFLICT."
            )
        if conflict.pattern is Pattern.CHECK_THEN_INSERT:
            function, columns = _find_aggregate(conflict, self.steps), ", ".join(conflict.columns)
            unique = f"a unique constraint on {self.table} ({columns}) and handle its error."
            if columns and not function:
                return f"Add {unique}"
            return (
                "In one transaction, lock the parent of these rows (SELECT ... FOR UPDATE) or take an advisory lock "
                "before the check."
                + f" If only one row may match, add {unique}"
                * (bool(columns) and function == "count")
            )
        if conflict.pattern is Pattern.LOST_UPDATE and conflict.read == conflict.written[-1]:
            return f"Write only the columns that the request changes (update_fields in Django), or {_LOCK}."
        if (
            conflict.pattern is Pattern.LOST_UPDATE
            and is_number(conflict.read or "")
            and not column.endswith("_id")
        ):
            return f"Use an atomic update (SET {column} = {column} + ...), or {_LOCK}."
        if conflict.pattern in (Pattern.LOST_UPDATE, Pattern.CHECK_THEN_UPDATE):
            return (
                f"Use an atomic update with the old {column} in its WHERE, and go on only if it changed a row; or "
                f"{_LOCK}."
            )
        if conflict.pattern is Pattern.WRITE_SKEW:
            return "Lock the rows that the decision depends on (SELECT ... FOR UPDATE)."
        if conflict.pattern is Pattern.DEADLOCK:
            return "Lock the rows in the same order everywhere, or retry the transaction."
        return f"In one transaction, {_LOCK}, and handle a row that has changed or gone."


class Diagnosis:
    """Explains the anomaly of a recorded schedule."""

    def __init__(
        self, steps: Sequence[LiveEvent], outcome: Observation, anomaly: Anomaly, serial: SerialOutcomes
    ) -> None:
        self._steps, self._outcome, self._anomaly, self._serial = tuple(steps), outcome, anomaly, serial
        self._operations = operations_of(steps)
        failure = ScheduleFailure("exception" if anomaly.failed else "check", "", anomaly.failed)
        sessions = {one.step for one in self._operations if one.target in SESSION_TABLES}
        others = [
            evolve(one, server="", request="") if n in sessions else one for n, one in enumerate(steps, 1)
        ]
        self._conflicts = list(find_conflicts(others, failure))
        self._repeated_inserts: dict[Conflict, LiveEvent] = {}
        self._symptoms: dict[Conflict, list[_Symptom]] = defaultdict(list)

    def findings(self) -> Iterator[RaceFinding]:
        """Yield a finding for each conflict that explains a symptom."""
        anomaly, outcome, serial = self._anomaly, self._outcome, self._serial
        causes = {
            table: conflict
            for table in anomaly.tables
            for conflict in self._conflicts
            if conflict.pattern and _is_on(conflict, table) and not self._has_failed_step(conflict)
        }
        # The first duplicate row brings its children with it, although each of them may have a check of its own.
        inserts = [table for table, one in causes.items() if one.pattern is Pattern.CHECK_THEN_INSERT]
        for table in sorted(inserts, key=lambda table: causes[table].steps[-1])[1:]:
            del causes[table]
        for table, cause in causes.items():
            self._blame_for_table(cause, table)
        # After an error, the other differences come from its handler, or from a half-done request.
        error_cause = None
        for actor in anomaly.failed:
            error, error_cause = outcome.results[actor].error, error_cause or self._find_cause_of_error(actor)
            text = f"{actor} gets an error 500" + f" ({error})" * bool(error)
            self._symptoms[error_cause].append(_Symptom(Harm.SERVER_ERROR, text, [name_error(error)]))
        for table in anomaly.tables:
            if table not in causes:
                self._blame_for_table(error_cause or self._find_cause(table), table)
        for name in anomaly.calls:
            text = describe_calls(name, outcome.total_calls[name], serial.most_calls(name))
            symptom = _Symptom(Harm.REPEATED_CALL, text, [name_calls(name)])
            self._symptoms[error_cause or self._find_cause("")].append(symptom)
        if anomaly.both_succeed and not self._symptoms:
            self._blame_for_double_success()
        found = (self._make_finding(conflict, symptoms) for conflict, symptoms in self._symptoms.items())
        # A mock may send statements of its own. They are no bug, unless the application itself is in such a file.
        lines = {one.source for one in self._steps if one.source}
        has_application = any(is_user_code(_path_of(one)) and not _is_in_tests(one) for one in lines)
        return (
            one for one in found if not (has_application and one.lines and all(map(_is_in_tests, one.lines)))
        )

    def _blame_for_table(self, cause: Conflict, table: str) -> None:
        oracle, orders = self._serial.oracle, self._serial.orders
        harm = Harm.LOST_UPDATE if cause.pattern is Pattern.LOST_UPDATE else Harm.WRONG_DATA
        is_overdrawn = _find_aggregate(cause, self._steps) in ("sum", "avg")
        if oracle.count_surplus_rows(table, self._outcome, orders) and not is_overdrawn:
            harm = Harm.DUPLICATE
            inserts = (
                one for one in self._operations if one.verb == "INSERT" and _same_table(one.target, table)
            )
            step = next((self._steps[one.step - 1] for one in inserts), None)
            if step is not None and step.source and is_user_code(_path_of(step.source)):
                self._repeated_inserts.setdefault(cause, step)
        text = oracle.describe_table(table, self._outcome, orders)
        self._symptoms[cause].append(_Symptom(harm, text, oracle.name_damage(table, self._outcome, orders)))

    def _blame_for_double_success(self) -> None:
        """Blame a row that both have updated. Two deletions, or an insert that did nothing, are harmless."""
        updates = [one for one in self._operations if one.verb == "UPDATE" and one.committed]
        for conflict in self._conflicts:
            if conflict.pattern is Pattern.LOST_UPDATE and not self._decides(conflict):
                continue
            if {one.actor for one in updates if one.target == conflict.target} == set(ACTORS):
                is_claim = conflict.pattern is Pattern.CHECK_THEN_UPDATE and self._decides(conflict)
                cause = conflict if is_claim else self._find_session_conflict() or conflict
                first = self._serial.orders[0].results
                text = f"both requests succeed, instead of getting {first['a']!r} and {first['b']!r}"
                self._symptoms[cause].append(_Symptom(Harm.DOUBLE_SUCCESS, text, [DOUBLE_SUCCESS]))
                return

    def _has_failed_step(self, conflict: Conflict) -> bool:
        return any(one.has_failed and one.step in conflict.steps for one in self._operations)

    def _find_cause(self, table: str) -> Conflict:
        """Return the conflict that most likely let a request do something twice, here or outside the servers.

        A lost update of a counter, as in a rate limiter, comes last: it would hide the real cause. If no
        conflict is convincing and both requests changed the user's session, the cause is a flag in there.
        """

        def likelihood(conflict: Conflict) -> tuple[bool, ...]:
            harms = {one.harm for one in self._symptoms.get(conflict, ())}
            is_check = conflict.pattern not in (None, Pattern.READ_SKEW) and not harms
            is_status = conflict.pattern is Pattern.LOST_UPDATE and not is_number(conflict.read or "")
            return (
                not self._has_failed_step(conflict) and (Harm.DUPLICATE in harms or is_check or is_status),
                not self._has_failed_step(conflict),
                Harm.DUPLICATE in harms,
                _is_on(conflict, table),
                conflict.pattern is not Pattern.LOST_UPDATE,
                not harms,
            )

        best = max(self._conflicts, key=likelihood, default=None)
        if best is not None and ((likelihood(best)[0] and self._decides(best)) or _is_on(best, table)):
            return best
        return self._find_session_conflict() or best or self._describe_writes(table)

    def _find_session_conflict(self) -> Conflict | None:
        for name in SESSION_TABLES:
            if {one.actor for one in self._operations if one.target == name and one.has_effect} == set(
                ACTORS
            ):
                return self._describe_writes(name)
        return None

    def _decides(self, conflict: Conflict) -> bool:
        """Return whether a conflict is about more than generated values, such as the time of the last login."""
        if conflict in self._symptoms:
            return True
        columns = {f"{conflict.target}.{name}" for name in conflict.columns}
        return conflict.pattern is Pattern.CHECK_THEN_INSERT or not columns <= set(self._serial.oracle.masked)

    def _find_cause_of_error(self, actor: str) -> Conflict:
        def likelihood(conflict: Conflict) -> tuple[int, ...]:
            own = [one for one in self._operations if one.actor == actor and one.step in conflict.steps]
            is_in_vain = any(one.has_failed or (one.is_write and one.is_empty) for one in own)
            is_lost_update = conflict.pattern is Pattern.LOST_UPDATE
            last = max((one.step for one in own), default=0)
            return conflict.pattern is Pattern.DEADLOCK, is_in_vain, not is_lost_update, last

        failed = [one for one in self._operations if one.actor == actor and one.has_failed]
        if failed and not any(failed[-1].step in one.steps for one in self._conflicts):
            same = [one for one in self._conflicts if one.target == failed[-1].target]
            if same or not self._conflicts:
                return next((one for one in same if one.pattern), None) or self._describe_writes(
                    failed[-1].target
                )
        return max(self._conflicts, key=likelihood, default=None) or self._describe_writes("")

    def _describe_writes(self, table: str) -> Conflict:
        """Return each actor's first write as the conflict, if the text of the statements shows no better one."""
        writes = [one for one in self._operations if one.is_write]
        own = [one for one in writes if _same_table(one.target, table)]
        writes = own or [one for one in writes if one.target not in SESSION_TABLES]
        steps = sorted({one.actor: one.step for one in reversed(writes)}.values()) or [len(self._steps)]
        description = "The requests overlap. The text of their statements does not show how they interfere."
        if table in SESSION_TABLES:
            description = "Both requests change the same session, and neither sees the other's change."
        return Conflict(
            None, POSTGRES, table or (writes[0].target if writes else ""), "", (), description, (*steps,)
        )

    def _make_finding(self, conflict: Conflict, symptoms: list[_Symptom]) -> RaceFinding:
        steps = [self._steps[number - 1] for number in conflict.steps]
        if conflict.pattern in (Pattern.LOST_UPDATE, Pattern.CHECK_THEN_UPDATE) and conflict.culprit:
            # Whose write gets overwritten is no part of the cause.
            steps = [
                one for one in steps if one.option.actor == self._steps[conflict.culprit - 1].option.actor
            ]
        if conflict.target in SESSION_TABLES:  # the framework writes it, after the view has returned
            steps = []
        sites = {one.source: _describe_code(one.call_site) for one in steps if one.source}
        follow_up: tuple[str, ...] = ()
        if conflict.pattern is Pattern.CHECK_THEN_UPDATE and (insert := self._repeated_inserts.get(conflict)):
            follow_up = (conflict.columns[0], _describe_code(insert.call_site))
        return RaceFinding(
            harm=symptoms[0].harm,
            table=REDIS if conflict.server == REDIS else conflict.target,  # keys contain ids
            lines=tuple(sites),
            code=tuple(sorted(set(sites.values()))),
            damage=tuple(sorted({name for one in symptoms for name in one.damage})),
            outcome="; ".join(one.text for one in symptoms),
            conflict=conflict,
            steps=self._steps,
            follow_up=follow_up,
        )


def _find_aggregate(conflict: Conflict, steps: Sequence[LiveEvent]) -> str:
    """Return the aggregate function that the check before an insert uses, or ""."""
    for number in conflict.steps if conflict.pattern is Pattern.CHECK_THEN_INSERT else ():
        if steps[number - 1].summary.startswith("SELECT") and (
            found := _AGGREGATE.search(steps[number - 1].request)
        ):
            return found[1].lower()
    return ""


def _find_numbered_column(conflict: Conflict, steps: Sequence[LiveEvent]) -> str:
    """Return the column of which a conflict reads the maximum, and into which it inserts one number twice; or ""."""
    operations = [one for one in operations_of(steps) if one.target == conflict.target]
    for read in (one for one in operations if one.step in conflict.steps and not one.is_write):
        for function, column in _AGGREGATE.findall(read.request):
            values = (one.values.get(column, "") for one in operations if one.verb in ("INSERT", "UPSERT"))
            numbers = [*filter(is_number, values)]
            if function.lower() == "max" and len(set(numbers)) < len(numbers):
                return str(column)
    return ""


def _path_of(line: str) -> str:
    """Return the file of a source line, whose path begins in the project's folder or in that of a package."""
    files = [os.path.join(folder, line.rpartition(":")[0]) for folder in (project_folder(), *sys.path)]
    return next(filter(os.path.isfile, files), files[0])


def _is_in_tests(line: str) -> bool:
    return is_test_file(_path_of(line))


def _same_table(first: str, second: str) -> bool:
    return first.rpartition(".")[2] == second.rpartition(".")[2]


def _is_on(conflict: Conflict, table: str) -> bool:
    return table == REDIS if conflict.server == REDIS else _same_table(conflict.target, table)


def _describe_code(site: CallSite) -> str:
    path, _, number = site.line.rpartition(":")
    function = next(
        (one.partition(" in ")[2] for one in site.stack if one.startswith(f"{site.line} in ")), ""
    )
    text = _STRING_OR_COMMENT.sub(r"\1", linecache.getline(_path_of(site.line), int(number)))
    return ": ".join(filter(None, (path, function, " ".join(text.split()))))
