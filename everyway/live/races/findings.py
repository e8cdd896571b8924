"""Traces the symptoms of a schedule back to its conflicts. Each conflict that does harm is a finding."""

from __future__ import annotations

import linecache
import os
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
from .anomalies import ACTORS, Anomaly, SerialOutcomes
from .capture import SESSION_TABLES

MAX_SYMPTOMS = 3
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
class RaceFinding:
    """A conflict of a replayed schedule, and the harm that it does."""

    harm: Harm
    table: str
    lines: tuple[str, ...]
    """The source lines of the conflicting statements, as ``shop/views.py:12``."""
    code: tuple[str, ...]
    """The same without line numbers: file, function and text. Unrelated edits do not change it."""
    outcome: str
    conflict: Conflict
    steps: tuple[LiveEvent, ...]

    @property
    def cause(self) -> tuple[str, tuple[str, ...]]:
        """What the findings of one cause have in common."""
        return self.table, self.code

    def has_cause(self, table: str, code: Collection[str]) -> bool:
        """Return whether it includes a cause. One schedule may show a further read that another does not."""
        return self.table == table and {*code} <= {*self.code} and bool(code) == bool(self.code)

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
        if any("duplicate key" in self.steps[number - 1].answer for number in conflict.steps):
            return (
                "The unique constraint holds, but its error is not handled. Catch it, or use get_or_create or "
                "INSERT ... ON CONFLICT."
            )
        if conflict.pattern is Pattern.CHECK_THEN_INSERT:
            columns = f" ({', '.join(conflict.columns)})" * bool(conflict.columns)
            return (
                f"Add a unique constraint on {self.table}{columns} and handle its error. For a limit on the number "
                f"of rows, lock their parent row before counting."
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
        self._symptoms: dict[Conflict, list[tuple[Harm, str]]] = defaultdict(list)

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
        # After an error, the other tables differ by its log, or by a half-done request.
        effects = [] if anomaly.failed else [table for table in anomaly.tables if table not in causes]
        for table in effects:
            self._blame_for_table(self._find_cause(table), table)
        for name in anomaly.calls:
            text = describe_calls(name, outcome.total_calls[name], serial.most_calls(name))
            self._symptoms[self._find_cause("")].append((Harm.REPEATED_CALL, text))
        for actor in anomaly.failed[:1]:
            error = outcome.results[actor].error
            text = f"{actor} gets an error 500" + f" ({error})" * bool(error)
            self._symptoms[self._find_cause_of_error(actor)].append((Harm.SERVER_ERROR, text))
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
        if oracle.count_surplus_rows(table, self._outcome, orders):
            harm = Harm.DUPLICATE
            inserts = (
                one for one in self._operations if one.verb == "INSERT" and _same_table(one.target, table)
            )
            step = next((self._steps[one.step - 1] for one in inserts), None)
            if step is not None and step.source and is_user_code(_path_of(step.source)):
                self._repeated_inserts.setdefault(cause, step)
        self._symptoms[cause].append((harm, oracle.describe_table(table, self._outcome, orders)))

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
                self._symptoms[cause].append((Harm.DOUBLE_SUCCESS, text))
                return

    def _has_failed_step(self, conflict: Conflict) -> bool:
        return any(one.has_failed and one.step in conflict.steps for one in self._operations)

    def _find_cause(self, table: str) -> Conflict:
        """Return the conflict that most likely let a request do something twice, here or outside the servers.

        A lost update that shows in its own table, as in a rate limiter, comes last: it would hide the real cause. If
        no conflict is convincing and both requests changed the user's session, the cause is a flag in there.
        """

        def likelihood(conflict: Conflict) -> tuple[bool, ...]:
            harms = {harm for harm, _ in self._symptoms.get(conflict, ())}
            is_named = conflict.pattern is not None
            return (
                not self._has_failed_step(conflict) and (Harm.DUPLICATE in harms or (is_named and not harms)),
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
                return same[0] if same else self._describe_writes(failed[-1].target)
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

    def _make_finding(self, conflict: Conflict, symptoms: list[tuple[Harm, str]]) -> RaceFinding:
        steps = [self._steps[number - 1] for number in conflict.steps]
        if conflict.pattern in (Pattern.LOST_UPDATE, Pattern.CHECK_THEN_UPDATE) and conflict.culprit:
            # Whose write gets overwritten is no part of the cause.
            steps = [
                one for one in steps if one.option.actor == self._steps[conflict.culprit - 1].option.actor
            ]
        if conflict.target in SESSION_TABLES:  # the framework writes it, after the view has returned
            steps = []
        elif conflict.pattern is Pattern.CHECK_THEN_INSERT:  # one constraint corrects every check
            steps = [one for one in steps if not one.summary.startswith("SELECT")]
        sites = {one.source: _describe_code(one.call_site) for one in steps if one.source}
        texts = [text for _, text in symptoms]
        if len(texts) > MAX_SYMPTOMS:
            texts[MAX_SYMPTOMS - 1 :] = [f"there are {len(texts) - MAX_SYMPTOMS + 1} more differences"]
        outcome = "; ".join(texts)
        lines, code = tuple(sites), tuple(sorted(set(sites.values())))
        if conflict.pattern is Pattern.CHECK_THEN_UPDATE and (insert := self._repeated_inserts.get(conflict)):
            # Every route that changes this column writes its history, or its follow-up, through that line.
            code = tuple(sorted([_describe_code(insert.call_site), f"a change of {conflict.columns[0]}"]))
        table = REDIS if conflict.server == REDIS else conflict.target  # keys contain ids
        return RaceFinding(symptoms[0][0], table, lines, code, outcome, conflict, self._steps)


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
    text = linecache.getline(_path_of(site.line), int(number))
    return ": ".join(filter(None, (path, function, " ".join(text.split()))))
