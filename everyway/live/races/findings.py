"""Traces the symptoms of a schedule back to their tested causes. Each cause is a finding."""

import linecache
import os
import re
import sys
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator
from enum import StrEnum
from functools import cached_property

from attrs import frozen

from ..actors.source_lines import is_user_code, project_folder
from ..events import CallSite, LiveEvent
from ..explanation import Conflict, Operation, Pattern, operations_of
from ..explanation.causes import Cause, find_causes
from ..explanation.conditions import is_number
from ..explanation.experiments import Experiments
from ..explanation.operations import POSTGRES, REDIS
from ..explanation.ranking import find_candidates
from ..serial.calls import is_test_file
from ..serial.contents import NULL
from ..serial.observer import Observation
from ..serial.oracle import MASK, describe_calls
from .anomalies import (
    ACTORS,
    DOUBLE_SUCCESS,
    ERROR,
    Anomaly,
    SerialOutcomes,
    name_calls,
    name_error,
    name_table,
)
from .capture import SESSION_TABLES
from .constraints import UniqueIndex
from .remedies import Remedies, find_aggregate

_STRING_OR_COMMENT = re.compile(r"""("(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*')|#.*""")
_FAKE_LOCK = re.compile(r"(?i:(cache|redis)\w*\.(add|set|setnx|incr|lock)$)|(?<![A-Za-z])lock|Lock")
_EMPTY_VALUES = (MASK, NULL, "", "0", "f", "{}", "[]")
_KEY_OR_STATUS = re.compile(r"(\w+_)?(id|status|state)")
_WRONG_STATUS = re.compile(r"wrong .+\.(\w+_)?(status|state|stage|phase)")
_DAMAGED_TABLE = re.compile(r"(?:more|fewer|other) rows in (.+)|wrong (.+)\.[^.]+")
_HISTORY_TABLE = re.compile(
    r"(?i)histor(y|ies|ical)|(\b|_)(audit(s|trail)?|(audit|change|activity|event)?log(s|entry)?)(\b|_)"
)
_EVENT_TABLE = re.compile(r"(?i)(activit(y|ies)|(event|(?<!ex)change|revision|transition)s?)$")
"""Such a table is a history only if the race is on another one."""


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
    remedy: str = ""
    """Empty if no correction is known to fit."""
    is_empty_duplicate: bool = False
    """Whether all damage is a second row with nothing but keys and defaults, such as a second empty basket."""
    unnamed_read: str = ""
    """If no pattern fits the conflict: the source line of its stale read."""
    both_succeed: bool = False
    """Whether a request succeeds that the serial orders refuse."""

    @property
    def rank(self) -> tuple[int, int, bool]:
        """The smallest for the worst damage.

        A wrong status, such as that of a reopened order, comes first. An empty duplicate comes after all other wrong
        data and answers. Rows of a history count as no damage, which leaves a double success or the last place.
        """
        if self.damage and all(map(self._is_in_history, self.damage)):
            return 1, Harm.DOUBLE_SUCCESS.rank if self.both_succeed else len(Harm), True
        has_wrong_status = any(map(_WRONG_STATUS.fullmatch, self.damage))
        harm = Harm.DOUBLE_SUCCESS if self.is_empty_duplicate else self.harm
        return 0 if has_wrong_status else 1, harm.rank, self.is_empty_duplicate

    def _is_in_history(self, damage: str) -> bool:
        if (found := _DAMAGED_TABLE.fullmatch(damage)) is None:
            return False
        table = found[1] or found[2]
        if _HISTORY_TABLE.search(table):
            return True
        return bool(_EVENT_TABLE.search(table)) and not _same_table(table, self.table)

    @property
    def cause(self) -> tuple[str, ...]:
        """The code by which it is grouped. Every route that changes a status may write its history on one line."""
        return self.follow_up or self.code


class Diagnosis:
    """Explains the anomaly of a recorded schedule, on which the ``experiments`` are run."""

    def __init__(
        self,
        experiments: Experiments,
        outcome: Observation,
        anomaly: Anomaly,
        serial: SerialOutcomes,
        is_safe: Callable[[UniqueIndex], bool],
    ) -> None:
        steps = self._steps = tuple(experiments.events)
        self._experiments, self._outcome, self._anomaly, self._serial = experiments, outcome, anomaly, serial
        self._operations = operations_of(steps)
        self._remedies = Remedies(steps, serial.orders, anomaly.failed, is_safe)
        self._repeated_inserts: dict[Conflict, LiveEvent] = {}
        self._symptoms: dict[Conflict, list[_Symptom]] = defaultdict(list)

    @cached_property
    def _causes(self) -> list[Cause]:
        # Every request overwrites its session, so these patterns are left to the search that follows the candidates.
        candidates = find_candidates(self._steps, self._anomaly.failed)
        candidates = [one for one in candidates if one.conflict.target not in SESSION_TABLES]
        return find_causes(self._experiments, candidates, len(self._steps))

    def findings(self) -> Iterator[RaceFinding]:
        """Yield a finding for each cause of a symptom, and one for the symptoms whose cause was not found."""
        anomaly, outcome, serial = self._anomaly, self._outcome, self._serial
        causes = {table: self._find_cause(name_table(table), table) for table in anomaly.tables}
        # A finding has the harm of its first symptom. What follows an error comes from its handler, or is half done.
        direct = [
            table
            for table, cause in causes.items()
            if cause.pattern and _is_on(cause, table) and not self._has_failed_step(cause)
        ]
        for table in direct:
            self._blame_for_table(causes.pop(table), table)
        error_cause = None
        for actor in anomaly.failed:
            failed = [one.target for one in self._operations if one.actor == actor and one.has_failed]
            error_cause = error_cause or self._find_cause(ERROR, failed[-1] if failed else "")
            error = outcome.results[actor].error
            text = f"{actor} gets an error 500" + f" ({error})" * bool(error)
            self._symptoms[error_cause].append(_Symptom(Harm.SERVER_ERROR, text, [name_error(error)]))
        for table in causes:
            self._blame_for_table(self._find_cause(name_table(table), table), table)
        for name in anomaly.calls:
            text = describe_calls(name, outcome.total_calls[name], serial.most_calls(name))
            symptom = _Symptom(Harm.REPEATED_CALL, text, [name_calls(name)])
            self._symptoms[self._find_cause(name_calls(name))].append(symptom)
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
        is_overdrawn = find_aggregate(cause, self._steps) in ("sum", "avg")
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
        """Blame a table in which both requests have used up the same right, such as a token."""
        users = defaultdict(set)
        for operation in filter(self._may_consume, self._operations):
            users[operation.target].add(operation.actor)
        tables = [table for table, actors in users.items() if actors == set(ACTORS)]
        tables += self._find_tables_consumed_indirectly()
        if not tables:
            return
        cause = self._find_cause(DOUBLE_SUCCESS, tables[0])
        if cause.target in (*tables, *SESSION_TABLES):
            text = f"both requests succeed, instead of getting {self._serial.describe_refusal()}"
            self._symptoms[cause].append(_Symptom(Harm.DOUBLE_SUCCESS, text, [DOUBLE_SUCCESS]))

    def _find_tables_consumed_indirectly(self) -> list[str]:
        """Return the tables that each request changes without naming them as a target, as through a function."""
        serial = self._serial
        if serial.is_deletion:
            return []
        named = [operation.target for operation in self._operations if operation.is_write]
        changed = set.intersection(*({*serial.oracle.tables(serial.alone[actor])} for actor in ACTORS))
        read = dict.fromkeys(
            operation.target for operation in self._operations if operation.server == POSTGRES
        )
        return [
            table
            for table in read
            if any(_same_table(table, other) for other in changed)
            and not any(_same_table(table, other) for other in named)
        ]

    def _may_consume(self, operation: Operation) -> bool:
        """Return whether a statement may mark a token as used, delete it, or record its use."""
        if operation.server != POSTGRES or operation.target in SESSION_TABLES:
            return False
        if operation.verb == "UPDATE":
            columns = {f"{operation.target}.{name}" for name in operation.changes}
            is_generated = bool(columns) and columns <= set(self._serial.oracle.masked)
            sets_first_value = "NULL" in map(operation.before.get, operation.changes)
            # A new time or random value may only note the last visit. It rotates or expires a token if it is checked.
            is_checked = self._serial.refuses_by_status or any(
                other.target == operation.target
                and not other.is_write
                and other.tested & {*operation.changes}
                for other in self._operations
            )
            return bool(operation.committed) and (sets_first_value or is_checked or not is_generated)
        return operation.verb in ("DELETE", "INSERT", "UPSERT", "MERGE") and not self._serial.is_deletion

    def _has_only_empty_duplicates(self, symptoms: list[_Symptom]) -> bool:
        """Return whether the only damage is a second row without content, of which the application refuses none."""
        damage = {name for symptom in symptoms for name in symptom.damage}
        if symptoms[0].harm is not Harm.DUPLICATE or len(damage) > 1 or self._anomaly.both_succeed:
            return False
        changes = self._serial.oracle.tables(self._outcome)
        return all(
            value in _EMPTY_VALUES or _KEY_OR_STATUS.fullmatch(column)
            for table in self._anomaly.tables
            for change in changes.get(table, ())
            for column, value in change.cells
        )

    def _mention_fake_locks(self) -> str:
        """Return a warning if the requests have called a fake whose original might have kept them apart."""
        if not (names := sorted(filter(_FAKE_LOCK.search, self._outcome.total_calls))):
            return ""
        return (
            f"Each request has its own copy of the fake behind {names[0]}. If the real cache or lock keeps the "
            f"requests apart, accept this finding."
        )

    def _has_failed_step(self, conflict: Conflict) -> bool:
        return any(one.has_failed and one.step in conflict.steps for one in self._operations)

    def _find_cause(self, symptom: str, table: str = "") -> Conflict:
        """Return a tested cause of a symptom that shows in a table, or else the writes that overlap.

        One pair of steps may fit several patterns, as when a read misses a commit that changes a status and a counter.
        """

        def preference(conflict: Conflict) -> tuple[bool, ...]:
            is_counter = conflict.pattern is Pattern.LOST_UPDATE and is_number(conflict.read or "")
            is_explanation = bool(table) and _is_on(conflict, table) and conflict.pattern is not None
            return is_explanation, conflict in self._symptoms, not is_counter

        conflicts = [cause.conflict for cause in self._causes if symptom in cause.symptoms]
        return max(conflicts, key=preference, default=None) or self._describe_writes(table)

    def _describe_writes(self, table: str) -> Conflict:
        """Return each actor's first write, for a symptom whose cause the experiments have not found."""
        for conflict in self._symptoms:
            if not conflict.experiment:
                return conflict
        writes = [one for one in self._operations if one.is_write]
        own = [one for one in writes if _same_table(one.target, table)]
        writes = own or [one for one in writes if one.target not in SESSION_TABLES]
        steps = sorted({one.actor: one.step for one in reversed(writes)}.values()) or [len(self._steps)]
        description = "No swap of two statements was found to remove the damage. These are the first writes."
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
        unnamed_read = ""
        if conflict.pattern is None and conflict.stale_read:
            unnamed_read = self._steps[conflict.stale_read - 1].source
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
            remedy=f"{self._remedies.propose(conflict)} {self._mention_fake_locks()}".strip(),
            is_empty_duplicate=self._has_only_empty_duplicates(symptoms),
            unnamed_read=unnamed_read,
            both_succeed=self._anomaly.both_succeed,
        )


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
