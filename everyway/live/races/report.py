"""The result of ``pytest --races``: one finding for each cause, and what was and was not raced."""

import re
import shlex
import textwrap
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

from attrs import frozen

from everyway.live.pictures.log import RequestLog
from everyway.support.naming import counted, enumerated

from ..explanation.request_log import make_request_log
from ..listing import format_conflict
from ..report import conflict_as_json, step_as_json
from .accepted import Acceptance, AcceptedGap
from .findings import RaceFinding
from .ledger import RaceRecord, RequestTally
from .sqlite.rerun import KEEP_OPTION

SCHEMA = "everyway-races/1"
WIDTH = 79
MAX_MASKED = 12
_GLUE = "\N{NO-BREAK SPACE}"
CAVEAT = "This is a hunt, not a proof: only some schedules of the tests' own requests were run."
_Found = list[tuple[RaceFinding, RaceRecord]]
_HOW_TO_SWITCH = (
    "--races needs PostgreSQL, and these tests run on {}. It starts a private server, so only the test settings must "
    "change. In Django, set the ENGINE of DATABASES to 'django.db.backends.postgresql', with any NAME. With "
    "SQLAlchemy, use any postgresql:// URL. In these two, SQLite is replaced "
    "without any change if psycopg is installed (psycopg2 before Django 4.2 and SQLAlchemy 2)."
)
_SWITCHED = f"The tests name SQLite, and ran on a private PostgreSQL instead. {KEEP_OPTION} turns that off."
_SUPERUSER = (
    "A table has row-level security, but the tests log in as a superuser ({}), to whom no policy applies. Roles that "
    "--races creates are superusers, so create the application's role yourself:"
)
_CREATE_ROLE = """--races-setup='psql -c "CREATE ROLE name LOGIN CREATEDB"'"""


@frozen
class Cause:
    """The findings with the same table and source lines, represented by the worst and shortest."""

    finding: RaceFinding
    race: RaceRecord
    members: _Found
    command: str
    """Repeats only this race."""
    accepted: str | None
    """The reason, if it is accepted."""

    @property
    def other_races(self) -> list[str]:
        """The names of the other races with this cause."""
        return sorted({race.name for _, race in self.members} - {self.race.name})

    @property
    def further_damage(self) -> list[str]:
        """The damage that only other schedules show, each with a race that does."""
        races = {name: race.name for one, race in reversed(self.members) for name in one.damage}
        return [f"{name}, in {races[name]}" for name in sorted(races.keys() - self.finding.damage)]

    @property
    def title(self) -> str:
        """The harm and the requests."""
        requests = self.race.requests
        sent = (
            f"{requests[0]}, sent twice" if len(requests) == 1 else f"{requests[0]} (a) and {requests[1]} (b)"
        )
        return f"{self.finding.harm.heading}: {sent}"

    @property
    def outcome(self) -> str:
        """What no serial order has, as a sentence."""
        return f"Unlike in any serial order, {self.finding.outcome}."

    @property
    def log(self) -> RequestLog:
        """The schedule, as a live report shows it."""
        return make_request_log(self.finding.steps, [self.finding.conflict], ())


class RaceReport:
    """Groups and ranks the entries of a ledger.

    Args:
        records: the races.
        tallies: the counts of the processes.
        accepted: the entries of the file of accepted findings.
        command: the start of a command line that runs the project's tests with ``--races``.
        have_tests_failed: whether a test has failed.
    """

    def __init__(
        self,
        records: Sequence[RaceRecord],
        tallies: Sequence[RequestTally],
        accepted: Sequence[Acceptance | AcceptedGap],
        command: Sequence[str],
        have_tests_failed: bool = False,
    ) -> None:
        self._have_tests_failed = have_tests_failed
        self.raced = [one for one in records if not one.reason]
        done = {one.key for one in self.raced}
        failed = [one for one in records if one.key not in done]
        self.not_raced = list({(one.name, one.reason): one for one in failed}.values())
        self.failures = [record for record in self.not_raced if record.is_failure]
        """Those that were not raced for a reason that lies in everyway."""
        self._gaps = [one for one in accepted if isinstance(one, AcceptedGap)]
        self.new_failures = [record for record in self.failures if self._acceptance_of(record) is None]
        self.passing_on_sqlite: Sequence[str] = ()
        """The failed tests that pass without the switch to PostgreSQL."""
        self.schedules = sum(one.schedules for one in records)
        self.masked = sorted({name for one in self.raced for name in one.masked})
        self._counts = sum((one.counts for one in tallies), Counter[str]())
        self.has_replaced_sqlite = self._counts["switched"] > 0
        self._other_databases = sorted({name for one in tallies for name in one.other_databases})
        self._bypassing_roles = sorted({name for tally in tallies for name in tally.bypassing_roles})
        self._pragmas = sorted({line for tally in tallies for line in tally.foreign_keys_pragmas})
        found = [(finding, record) for record in records for finding in record.findings]
        entries = [one for one in accepted if isinstance(one, Acceptance)]
        by_reason = defaultdict(list)
        for finding, record in found:
            by_reason[next((one.reason for one in entries if one.covers(finding, record)), None)].append(
                (finding, record)
            )
        causes = [
            _summarize(group, reason, command)
            for reason, some in by_reason.items()
            for group in group_by_cause(some)
        ]
        self.causes = sorted(
            causes,
            key=lambda one: (one.finding.rank, one.race.name, one.finding.table, one.finding.cause),
        )
        self.new = [one for one in self.causes if one.accepted is None]
        self.unused = [one for one in entries if not any(one.covers(*member) for member in found)]
        self._race_names = sorted({name for one in tallies for name in one.races})

    def _acceptance_of(self, record: RaceRecord) -> str | None:
        """Return the reason why it is accepted that a race was not run; None if it is not."""
        return next((gap.reason for gap in self._gaps if record.is_failure and gap.covers(record)), None)

    @property
    def error(self) -> str:
        """Why no request was raced; "" if one was."""
        counts = self._counts
        if self.raced or self.causes:
            return ""
        if self.not_raced:
            why = "The reasons are listed above."
        elif not counts["requests"]:
            why = "The tests sent no request to a Django, Starlette, FastAPI or Flask application in their process."
        elif not counts["using"] and self._other_databases and not self.has_replaced_sqlite:
            why = _HOW_TO_SWITCH.format(enumerated(self._other_databases))
        elif not counts["writing"]:
            why = "No request wrote to PostgreSQL."
            if self._have_tests_failed:
                why += (
                    " If the tests fail because the private server is empty, create the tables with "
                    "--races-setup='alembic upgrade head' or the like."
                )
        else:
            names = ", ".join(self._race_names) or "none"
            why = f"No race has the name that --races-only gives. These tests have: {names}."
        return f"No request was raced. {why}"

    @property
    def totals(self) -> str:
        """What was run and found, in sentences."""
        pairs, counts = sum(len(one.requests) > 1 for one in self.raced), self._counts
        accepted = len(self.causes) - len(self.new)
        dropped = sum(len(one.requests) > 1 for one in self.not_raced)
        among = f", among them {counted(dropped, 'pair')}" * bool(dropped)
        found = counted(len(self.new), "new finding")
        if accepted:
            found += f", {accepted} accepted"
        if self.new_failures:
            found += f", but everyway could not run {counted(len(self.new_failures), 'race')}"
        return (
            f"{found}. Raced "
            f"{counted(len(self.raced) - pairs, 'request')} against a copy and {counted(pairs, 'pair')} of different "
            f"requests, in {counted(self.schedules, 'schedule')}; {len(self.not_raced)} not raced{among}. The tests "
            f"sent {counted(counts['requests'], 'request')}, of which {counts['writing']:,} wrote; those with the same "
            f"route and statements are raced once."
        )

    def lines(self) -> Iterator[str]:
        """Yield the report for a terminal."""
        for number, cause in enumerate(self.new, 1):
            yield from _format_cause(number, cause)
        if self.not_raced:
            yield "Not raced:"
            by_reason = defaultdict(list)
            for one in self.not_raced:
                by_reason[one.reason].append(one)
            for reason, records in by_reason.items():
                # The reason is not capitalised, because it may begin with an actor's name.
                yield from _fill(f"{reason}:", "  ", "  ")
                for one in records:
                    test = one.test.rpartition("::")[2] + ("; accepted" if self._acceptance_of(one) else "")
                    yield from _fill(f"{one.name}  ({test})", " " * 4, " " * 6)
            yield ""
        yield from self._describe_environment()
        if self.error:
            yield from _fill(f"ERROR: {self.error}")
            return
        for entry in self.unused:
            if any(map(entry.includes_routes, self.raced)):
                text = f"The accepted {entry.harm} on {entry.table} ({entry.reason}) matches no finding of this run."
                yield from (*_fill(text), "")
        if self.masked:
            rest = len(self.masked) - MAX_MASKED
            more = f", and {rest} more that the page lists" if rest > 0 else ""
            yield from _fill(f"Masked as generated values: {', '.join(self.masked[:MAX_MASKED])}{more}.")
            yield ""
        yield from _fill(f"{self.totals} {CAVEAT}")

    def _describe_environment(self) -> Iterator[str]:
        """Yield how the private servers differ from the project's, as far as that has mattered."""
        if self.has_replaced_sqlite:
            yield from _fill(_SWITCHED)
            for line in self._pragmas:
                yield from _fill(f"Foreign keys were turned on for all engines, because of {line}.")
            if self.passing_on_sqlite:
                tests = counted(len(self.passing_on_sqlite), "test fails", "tests fail")
                yield from _fill(f"{tests} only because of this switch, as a second run on SQLite has shown:")
                yield from (f"  {test}" for test in self.passing_on_sqlite)
            yield ""
        if self._bypassing_roles:
            yield from _fill(_SUPERUSER.format(", ".join(self._bypassing_roles)))
            yield from (f"  {_CREATE_ROLE}", "")

    def as_json(self) -> dict[str, Any]:
        """Return the report as values that ``json.dumps`` takes."""
        return {
            "schema": SCHEMA,
            "error": self.error or None,
            "requests": self._counts["requests"],
            "writing_requests": self._counts["writing"],
            "schedules": self.schedules,
            "masked": self.masked,
            "replaced_sqlite": self.has_replaced_sqlite,
            "passing_on_sqlite": list(self.passing_on_sqlite),
            "findings": list(map(_cause_as_json, self.causes)),
            "raced": [
                {
                    "requests": list(one.requests),
                    "test": one.test,
                    "schedules": one.schedules,
                    "seconds": round(one.seconds, 3),
                    "masked": list(one.masked),
                }
                for one in self.raced
            ],
            "not_raced": [
                {
                    "requests": list(one.requests),
                    "test": one.test,
                    "reason": one.reason,
                    "accepted": self._acceptance_of(one),
                }
                for one in self.not_raced
            ],
            "failed_races": len(self.failures),
            "unused_acceptances": [{"table": one.table, "code": list(one.code)} for one in self.unused],
        }


def group_by_cause(found: _Found) -> list[_Found]:
    """Group findings with the same table and lines. One with further lines joins a group only if it shares damage.

    If no pattern fits, the lines are those of whichever statements were swapped. So such findings of one race also
    belong together if they have the same stale read.
    """
    groups: list[_Found] = []
    for finding, record in sorted(found, key=lambda one: len(one[0].cause)):
        for group in groups:
            first = group[0][0]
            shares_damage = any({*finding.damage} & {*one.damage} for one, _ in group)
            is_wider = shares_damage and set() < {*first.cause} < {*finding.cause}
            has_same_lines = first.table == finding.table and (first.cause == finding.cause or is_wider)
            reads = {(race.name, member.unnamed_read) for member, race in group if member.unnamed_read}
            if has_same_lines or (record.name, finding.unnamed_read) in reads:
                group.append((finding, record))
                break
        else:
            groups.append([(finding, record)])
    return groups


def _summarize(group: _Found, reason: str | None, command: Sequence[str]) -> Cause:
    finding, race = min(group, key=lambda one: (one[0].rank, len(one[1].requests), len(one[0].steps)))
    return Cause(finding, race, group, shlex.join([*command, race.test, "--races-only", race.name]), reason)


def _fill(text: str, first: str = "", indent: str = "") -> list[str]:
    """Wrap a text, but not between a method and its path."""
    lines = textwrap.wrap(
        re.sub(r"(?<=[A-Z]) (?=/)", _GLUE, text),
        WIDTH,
        initial_indent=first,
        subsequent_indent=indent,
        break_on_hyphens=False,
        break_long_words=False,
    )
    return [line.replace(_GLUE, " ") for line in lines]


def _format_cause(number: int, cause: Cause) -> Iterator[str]:
    indent = " " * 3
    yield from _fill(cause.title, f"{number}. ", indent)
    yield from _fill(cause.outcome, indent, indent)
    yield ""
    yield from (f"{indent}{line}".rstrip() for line in format_conflict(cause.log))
    yield ""
    yield from _fill(cause.finding.conflict.experiment, indent, indent)
    if cause.finding.remedy:
        yield from _fill(f"Remedy: {cause.finding.remedy}", indent, indent)
    if cause.other_races:
        yield from _fill(f"Also in: {', '.join(cause.other_races)}.", indent, indent)
    if cause.further_damage:
        yield from _fill(f"Further damage: {'; '.join(cause.further_damage)}.", indent, indent)
    yield f"{indent}Repeat: {cause.command}"  # on one line, so that it can be copied
    yield ""


def _cause_as_json(cause: Cause) -> dict[str, Any]:
    finding = cause.finding
    return {
        "kind": finding.harm.value,
        "table": finding.table,
        "lines": list(finding.lines),
        "code": list(finding.code),
        "damage": sorted({name for one, _ in cause.members for name in one.damage}),
        "requests": list(cause.race.requests),
        "test": cause.race.test,
        "other_races": cause.other_races,
        "outcome": finding.outcome,
        "remedy": finding.remedy,
        "command": cause.command,
        "accepted": cause.accepted,
        "conflict": conflict_as_json(finding.conflict),
        "steps": list(map(step_as_json, finding.steps)),
    }
