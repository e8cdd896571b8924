"""Saved lemmas. A file is untrusted data: its formulas are type-checked, and then proved like any others."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from everyway.support.errors import UsageError
from everyway.support.input_files import MalformedFileError, read_json
from everyway.support.output_files import has_content, write_file

from .search.lemmas import Invariant
from .trusted import terms
from .trusted.terms import BOOL, INT, Term
from .trusted.translation import Translation
from .wording import Wording

FORMAT, VERSION = "everyway lemmas", 1
_HOW_TO_SAVE = "Such a file is made by --save-lemmas NEW_FILE."


def read_lemmas(path: Path) -> dict[str, Any]:
    """Return the entry of each promise in a file. Raises ``UsageError`` if it is not a file of lemmas."""
    try:
        content = read_json(path)
        name, version, promises = content["format"], content["version"], {**content["promises"]}
    except OSError as error:
        raise UsageError(f"{path} cannot be read: {error.strerror}. Write it with --save-lemmas.") from None
    except MalformedFileError as error:
        raise UsageError(f"{path} is not a file of lemmas: {error}. {_HOW_TO_SAVE}") from None
    except (LookupError, TypeError):
        name = None
    if name != FORMAT:
        raise UsageError(f"{path} is not a file of lemmas. {_HOW_TO_SAVE}")
    if version != VERSION:
        raise UsageError(f"{path} was written by a later version of everyway. Upgrade, or name a new file.")
    return promises


def write_lemmas(path: Path, entries: Mapping[str, Any]) -> None:
    """Save the entries of some promises, and keep those of others. Raises ``UsageError`` if that fails."""
    promises = (read_lemmas(path) if has_content(path) else {}) | dict(entries)
    text = json.dumps({"format": FORMAT, "version": VERSION, "promises": promises}, separators=(",", ":"))
    try:
        write_file(path, text.replace('{"text"', '\n{"text"') + "\n")
    except OSError as error:
        raise UsageError(f"{path} cannot be written: {error.strerror}.") from None


def to_entry(invariant: Invariant, translation: Translation) -> dict[str, Any]:
    """Return an invariant as JSON values. Formulas are numbered from the goals on, which are not stored."""
    goals, wording = _promised(translation), Wording(translation)
    order = [*goals, *(one for one in invariant if one not in goals)]

    def plain(term: Term) -> list[Any]:
        return [term.op, term.name, term.sort, *map(plain, term.args)]

    lemmas = [{"text": wording.lemma(one), "formula": plain(one)} for one in order[len(goals) :]]
    return {"needs": [list(map(order.index, invariant[one])) for one in order], "lemmas": lemmas}


def from_entry(entry: Any, translation: Translation) -> Invariant | None:
    """Return the invariant of an entry, or None if it does not fit the translation."""
    try:
        order = [*_promised(translation), *(_parse(one["formula"], translation) for one in entry["lemmas"])]
        found = {one: [order[k] for k in needs] for one, needs in zip(order, entry["needs"], strict=True)}
    except (LookupError, RecursionError, TypeError, ValueError):
        return None
    if any(one.free or one.sort != BOOL for one in order):
        return None
    return found | {goal: list(found) for goal in translation.hazards if goal not in found}


def _promised(translation: Translation) -> list[Term]:
    """Return the goals of the promise and its hints. Those that exclude exceptions are saved like lemmas."""
    goals = translation.system.goals
    return list(goals[: len(goals) - len(translation.hazards)])


def _parse(values: Any, translation: Translation) -> Term:
    op, name, sort, *rest = values
    parts = [_parse(one, translation) for one in rest]
    sorts, own = tuple(one.sort for one in parts), parts[:-1]
    if (op, type(name)) == ("const", int) or (op == "var" and sort in (INT, *translation.families)):
        return terms.variable(f"saved{name}", sort) if op == "var" else terms.constant(name)
    if op == "app":
        symbol = translation.system.symbols[name]
        is_valid = (sorts, sort) == (symbol.sorts, symbol.result)
    elif op in terms.BINDERS:
        is_finite = all(one.sort != INT or (parts[-1].op == "app" and one in parts[-1].args) for one in own)
        is_valid = sorts[-1] == BOOL and all(one.op == "var" for one in own) and (op == "exists" or is_finite)
    elif op in ("sum", "div"):
        is_valid = {*sorts} == {INT} and {*map(type, name if op == "sum" else [name > 0 and name])} == {int}
    else:
        expected = {"not": (BOOL,), "lt": (INT, INT), "eq": sorts[:1] * 2, "ite": (BOOL, *sorts[-1:] * 2)}
        is_valid = {*sorts} == {BOOL} if op in ("and", "or") else sorts == expected[op]
    if not is_valid:
        raise ValueError(op)
    return terms.rebuild(op, name, sort, parts)
