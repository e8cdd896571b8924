"""Decides which requests are alike, and which are worth racing against each other.

A request is raced if its route, its writing statements or its aggregate queries are new, if it is the first to read a
table that it writes, or if it takes a column to zero. Limits and stocks are decided in those requests.

Two requests of one test are paired if each writes a table that the other uses; two ``GET`` requests are not, nor a
redirect and the page after it. A refused request is paired with the latest one that had the same route or wrote a table
that it read.
"""

import hashlib
import re
from collections.abc import Collection, Iterable

from attrs import astuple, frozen

from .capture import SESSION_TABLES, Capture
from .frameworks.request import FIRST_REFUSAL, RecordedRequest

_TABLE = r'(?:ONLY )?(?:(?:"[^"]+"|\w+)\.)?"?(\w+)'
_WRITTEN = re.compile(
    rf"(?i)\b(?:INSERT INTO|(?<!FOR )(?<!DO )(?<!KEY )UPDATE|DELETE FROM|MERGE INTO) {_TABLE}"
)
_READ = re.compile(rf"(?i)\b(?:FROM|JOIN) {_TABLE}")
_AGGREGATE = re.compile(r"(?i)\b(?:count|sum|avg)\(")


@frozen
class SentRequest:
    """A request that the running test has sent."""

    request: RecordedRequest
    capture: Capture | None
    """The data before it; None after the time limit, when races are only listed."""
    statements: frozenset[str]
    """Its SQL, masked."""
    written: frozenset[str]
    used: frozenset[str]
    """The tables that it read or wrote."""
    exhausted: frozenset[str] = frozenset()
    """The columns in which it has taken a number to zero."""

    @property
    def name(self) -> str:
        """Such as ``POST /orders/{id}``."""
        return self.request.exchange.name

    @property
    def key(self) -> str:
        """The same for requests that need only one race.

        A count, a sum or a read of a table that the request writes may be a check that other requests skip. To take
        the last of something may do harm where taking one of many does not.
        """
        writes = [statement for statement in self.statements if guess_written_tables([statement])]
        aggregates = filter(_AGGREGATE.search, self.statements)
        reads = guess_read_tables(self.statements.difference(writes)) & self.written
        checks = [*_shapes(aggregates), *sorted(reads), *sorted(self.exhausted)]
        return make_key(self.name, *_shapes(writes or self.statements), *checks)

    @property
    def refusal_key(self) -> str:
        """The same for requests that have probably been refused for the same reason."""
        return make_key(str(self.request.exchange.status), *_shapes(self.statements))


def make_key(*parts: str) -> str:
    """Return a name for a combination of texts, which is the same in all processes."""
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:16]


def guess_written_tables(statements: Collection[str]) -> set[str]:
    """Return the tables that masked statements name as their targets. That serves if the server cannot be asked."""
    return {table for statement in statements for table in _WRITTEN.findall(statement)} - SESSION_TABLES


def guess_read_tables(statements: Collection[str]) -> set[str]:
    """Return the same for the tables that they read."""
    return {table for statement in statements for table in _READ.findall(statement)}


def _shapes(statements: Iterable[str]) -> list[str]:
    """Return the names in each masked statement, which do not depend on its values or on its number of rows."""
    shapes = set()
    for statement in statements:
        if not re.match(r"(?i)(SAVEPOINT|RELEASE|ROLLBACK)\b", statement):  # each has a new name
            names = re.findall(r'"[^"]+"|(?<![:$])\b[A-Za-z_]\w*', statement.partition(" VALUES ")[0])
            kept = (name for name in names if name.upper() not in ("NULL", "TRUE", "FALSE"))
            shapes.add(" ".join(dict.fromkeys(kept)))
    return sorted(shapes)


def may_conflict(earlier: SentRequest, latest: SentRequest, *, is_next: bool) -> bool:
    """Return whether each request writes a table that the other uses, or the first may be why the second is refused."""
    first, second = earlier.request.exchange, latest.request.exchange
    if astuple(first)[:5] == astuple(second)[:5]:
        return False
    # The page after a redirect cannot overlap it, and two pages only write such things as the last visit.
    if second.method == "GET" and (first.method == "GET" or (is_next and first.status // 100 == 3)):
        return False
    if latest.written:
        return bool(earlier.written & latest.used and latest.written & earlier.used)
    is_refused = first.status < FIRST_REFUSAL <= second.status and second.method != "GET"
    return is_refused and bool(earlier.written & latest.used or (latest.used and first.name == second.name))


def may_have_reached_limit(allowed: SentRequest, latest: SentRequest) -> bool:
    """Return whether a request looks at a table that an earlier one of its route wrote, and then does not write it.

    The status is no guide, since the refusal may be in the body of a 200, or a redirect.
    """
    return bool((allowed.written - latest.written) & latest.used)
