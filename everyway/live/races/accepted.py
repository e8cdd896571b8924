"""The file of accepted findings: TOML, with a reason for each."""

from __future__ import annotations

import json
import tomllib
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from attrs import frozen

from everyway.language import UsageError

from .findings import Harm, RaceFinding

SCHEMA = "everyway-accepted-races/1"
_HEADER = f'# Findings of pytest --races that do not fail the run.\nschema = "{SCHEMA}"\n'


@frozen
class Acceptance:
    """An entry of the file."""

    harm: Harm
    table: str
    code: tuple[str, ...]
    reason: str

    def covers(self, finding: RaceFinding) -> bool:
        """Return whether a finding has the same cause, and does no worse harm."""
        return finding.has_cause(self.table, self.code) and finding.harm.rank >= self.harm.rank


def read_accepted(path: Path) -> list[Acceptance]:
    """Return the entries of a file, which need not exist. Raises ``UsageError`` if it is malformed."""
    try:
        content = tomllib.loads(path.read_text(encoding="utf-8"))
    except FileNotFoundError:
        return []
    except (OSError, ValueError) as error:
        raise UsageError(f"cannot read the accepted races in {path}: {error}.") from None
    entries = content.get("accepted", [])
    if (
        content.get("schema") != SCHEMA
        or content.keys() - {"schema", "accepted"}
        or not isinstance(entries, list)
    ):
        raise UsageError(f'{path} must consist of the line schema = "{SCHEMA}" and of [[accepted]] entries.')
    return [_parse(one, f"entry {number} of {path}") for number, one in enumerate(entries, 1)]


def _parse(entry: Any, place: str) -> Acceptance:
    entry = entry if isinstance(entry, dict) else {}
    kind, table, code, reason = map(entry.get, ("kind", "table", "code", "reason"))
    if kind not in list(Harm):
        raise UsageError(f"{place} needs a kind, which is one of {', '.join(Harm)}.")
    if (
        not isinstance(table, str)
        or not isinstance(code, list)
        or not all(isinstance(one, str) for one in code)
    ):
        raise UsageError(f"{place} needs a table and a list named code, as --races-accept writes them.")
    if not isinstance(reason, str) or not reason.strip():
        raise UsageError(f"{place} needs a reason. Say why the race on {table} is acceptable.")
    return Acceptance(Harm(str(kind)), table, tuple(sorted(set(code))), reason)


def append_accepted(path: Path, findings: Iterable[RaceFinding], reason: str) -> None:
    """Add entries to a file, and leave what it contains as it is."""
    entries = [
        f"\n[[accepted]]\nkind = {_quote(one.harm)}\ntable = {_quote(one.table)}\ncode = [\n"
        + "".join(f"  {_quote(line)},\n" for line in one.code)
        + f"]\nreason = {_quote(reason)}\n"
        for one in findings
    ]
    header = "" if path.exists() else _HEADER
    with path.open("a", encoding="utf-8") as file:
        file.write(header + "".join(entries))


def _quote(text: str) -> str:
    is_literal = '"' in text and "'" not in text and text.isprintable()
    return f"'{text}'" if is_literal else json.dumps(text, ensure_ascii=False)
