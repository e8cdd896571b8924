"""Follows a session's prepared statements and portals, to know which SQL a message runs and how to show it."""

import re
import struct
from collections.abc import Sequence

from attrs import Factory, define

from everyway.postgres import lexer
from everyway.support.naming import counted

from ..events import QueryResult
from . import sql
from .values import format_value
from .wire import Row, error_text, message, read_values

MAX_ROWS_SHOWN, MAX_ROWS_RECORDED = 3, 100


@define
class Statement:
    """SQL, with the types of its parameters and columns as far as they are known."""

    sql: str
    parameter_types: Sequence[int] = ()
    column_types: Sequence[int] = ()
    column_names: Sequence[str] = ()


@define
class Portal:
    """A statement with its parameters."""

    statement: Statement
    parameters: Row = Factory(list)
    parameter_formats: Sequence[int] = ()
    result_formats: Sequence[int] = ()

    def describe(self) -> str:
        """Return the SQL on one line, with the parameters in place."""
        values = _format_row(self.parameters, self.statement.parameter_types, self.parameter_formats)
        numbered = {f"${number}": value for number, value in enumerate(values, 1)}
        text, parts, position = self.statement.sql, [], 0
        for _, start, end in lexer.tokens(text):  # on one line, a comment would hide the rest
            parts += [" " * (start > position), text[start:end]]
            position = end
        return re.sub(r"\$\d+", lambda name: numbered.get(name[0], name[0]), " ".join("".join(parts).split()))

    def result(self, answers: Sequence[bytes]) -> QueryResult | None:
        """Return the rows and the count in an answer; None for an error."""
        if error_text(answers):
            return None
        rows = [read_values(one, 5)[0] for one in answers if one[:1] == b"D"]
        types = self.statement.column_types
        return QueryResult(
            tuple(self.statement.column_names),
            tuple(tuple(_format_row(row, types, self.result_formats)) for row in rows[:MAX_ROWS_RECORDED]),
            count_rows(answers),
        )

    def describe_answer(self, answers: Sequence[bytes]) -> str:
        """Return the error, the rows or the command tag in an answer."""
        if error := error_text(answers):
            return f"ERROR: {error}"
        rows = [read_values(one, 5)[0] for one in answers if one[:1] == b"D"]
        tags = [one[5:-1].decode() for one in answers if one[:1] == b"C"]
        if not rows:
            return "no rows" if tags == ["SELECT 0"] else "; ".join(tags)
        shown = [
            f"({', '.join(_format_row(row, self.statement.column_types, self.result_formats))})"
            for row in rows[:MAX_ROWS_SHOWN]
        ]
        return ", ".join(shown) + (f", ... ({counted(len(rows), 'row')})" if len(rows) > len(shown) else "")

    def note_types(self, answers: Sequence[bytes]) -> None:
        """Learn the types from ParameterDescription and RowDescription messages."""
        for one in answers:
            if one[:1] == b"t":
                self.statement.parameter_types = _read_numbers(one, 5, "I")[0]
            elif one[:1] == b"T":
                types, names, position = [], [], 7
                while position < len(one):
                    end = one.index(b"\0", position)
                    names.append(one[position:end].decode(errors="replace"))
                    position = end + 19
                    types.append(int.from_bytes(one[position - 12 : position - 8]))
                self.statement.column_types, self.statement.column_names = types, names


class Statements:
    """The prepared statements and portals of one session."""

    def __init__(self) -> None:
        self._statements: dict[bytes, Statement] = {}
        self._portals: dict[bytes, Portal] = {}
        self._preparations: dict[bytes | None, str] = {}
        """The ``PREPARE`` statements that have succeeded, by name."""

    def note_answer(self, portal: Portal, answers: Sequence[bytes]) -> None:
        """Follow the server's answer to a statement."""
        if message(b"C", b"PREPARE\0") not in answers:
            return
        if name := sql.prepared_name(portal.statement.sql, "PREPARE"):
            self._preparations[name] = portal.statement.sql
        else:  # it may have reused a name
            self.forget_preparations()

    def forget_preparations(self) -> None:
        """Note that code has run which may have prepared other statements under the known names."""
        self._preparations.clear()

    def full_text(self, portal: Portal) -> str:
        """Return all the SQL that a portal runs. An ``EXECUTE`` is preceded by its ``PREPARE``, if that is known."""
        text = portal.statement.sql
        preparation = self._preparations.get(sql.prepared_name(text, "EXECUTE"))
        return f"{preparation}\n{text}" if preparation else text

    def note(self, messages: Sequence[bytes]) -> Portal | None:
        """Follow a client's messages, and return what the last of them parses, binds or executes."""
        latest = None
        for one in messages:
            kind, (name, _, rest) = one[:1], one[5:].partition(b"\0")
            if kind == b"Q":
                latest = Portal(Statement(name.decode(errors="replace")))
            elif kind == b"P":
                text, _, rest = rest.partition(b"\0")
                self._preparations.pop(name, None)  # both kinds of statements share their names
                self._statements[name] = Statement(
                    text.decode(errors="replace"), _read_numbers(rest, 0, "I")[0]
                )
                latest = Portal(self._statements[name])
            elif kind == b"B":
                source, _, rest = rest.partition(b"\0")
                formats, position = _read_numbers(rest, 0, "H")
                values, position = read_values(rest, position)
                statement = self._statements.get(source) or Statement(
                    f"EXECUTE {source.decode(errors='replace')}"
                )
                latest = Portal(statement, values, formats, _read_numbers(rest, position, "H")[0])
                self._portals[name] = latest
            elif kind == b"E":
                latest = self._portals.get(name) or Portal(
                    Statement(f"FETCH {name.decode(errors='replace')}")
                )
        return latest


def count_rows(answers: Sequence[bytes]) -> int:
    """Return how many rows a statement has returned or changed."""
    counts = [answer[5:-1].rpartition(b" ")[2] for answer in answers if answer[:1] == b"C"]
    return int(counts[0]) if counts and counts[0].isdigit() else sum(answer[:1] == b"D" for answer in answers)


def _read_numbers(data: bytes, start: int, code: str) -> tuple[tuple[int, ...], int]:
    layout = f"!{int.from_bytes(data[start : start + 2])}{code}"
    return struct.unpack_from(layout, data, start + 2), start + 2 + struct.calcsize(layout)


def _format_row(values: Row, types: Sequence[int], formats: Sequence[int]) -> list[str]:
    """Format values; a single format code applies to all of them."""
    return [
        format_value(
            value,
            types[index] if index < len(types) else 0,
            is_binary=bool(formats and formats[min(index, len(formats) - 1)]),
        )
        for index, value in enumerate(values)
    ]
