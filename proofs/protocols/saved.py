"""Saved lemmas. A file is untrusted data: its formulas are type-checked, and then proved like any others."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from everyway.support.errors import UsageError

from .search.lemmas import Invariant
from .trusted import terms
from .trusted.terms import BOOL, INT, Term
from .trusted.translation import Translation
from .wording import Wording

FORMAT, VERSION = "everyway lemmas", 1
_SORTS = {"not": [BOOL], "lt": [INT, INT]}


def read_lemmas(path: Path) -> dict[str, Any]:
    """Return the entry of each promise in a file. Raises ``UsageError`` if it is not a file of lemmas."""
    try:
        content = json.loads(path.read_text(encoding="utf-8"))
    except OSError as error:
        raise UsageError(f"{path} cannot be read: {error.strerror}. Write it with --save-lemmas.") from None
    except (ValueError, RecursionError):
        content = None
    if (
        not isinstance(content, dict)
        or content.get("format") != FORMAT
        or not isinstance(content.get("promises"), dict)
    ):
        raise UsageError(f"{path} is not a file of lemmas. Name one that --save-lemmas wrote, or a new one.")
    if content.get("version") != VERSION:
        raise UsageError(f"{path} was written by a later version of everyway. Upgrade, or name a new file.")
    return dict(content["promises"])


def write_lemmas(path: Path, entries: Mapping[str, Any]) -> None:
    """Save the entries of some promises, and keep those of others. Raises ``UsageError`` if that fails."""
    promises = (read_lemmas(path) if path.exists() else {}) | dict(entries)
    lines = [
        f"{json.dumps(name)}: {json.dumps(entry)}".replace('{"text"', '\n  {"text"')
        for name, entry in promises.items()
    ]
    body, partial = ",\n".join(lines).replace(", \n", ",\n"), path.with_name(f"{path.name}.partial")
    try:
        partial.write_text(
            f'{{"format": "{FORMAT}", "version": {VERSION}, "promises": {{\n{body}\n}}}}\n', encoding="utf-8"
        )
        partial.replace(path)
    except OSError as error:
        raise UsageError(f"{path} cannot be written: {error.strerror}.") from None


def to_entry(invariant: Invariant, translation: Translation, hints: list[str]) -> dict[str, Any]:
    """Return an invariant as JSON values. Formulas are numbered from the goals on, which are not stored."""
    goals, wording = translation.system.goals, Wording(translation)
    order = [*goals, *(one for one in invariant if one not in goals)]

    def plain(term: Term) -> list[Any]:
        return [term.op, term.name, term.sort, *map(plain, term.args)]

    return {
        "hints": hints,
        "needs": [
            [order.index(other) for other in invariant[one]] if one in invariant else None for one in order
        ],
        "lemmas": [{"text": wording.lemma(one), "formula": plain(one)} for one in order[len(goals) :]],
    }


def from_entry(entry: Any, translation: Translation) -> Invariant | None:
    """Return the invariant of an entry, or None if it does not fit the translation."""
    try:
        lemmas = [_parse(one["formula"], translation) for one in entry["lemmas"]]
        order = [*translation.system.goals, *lemmas]
        found = {
            one: [order[k] for k in needs]
            for one, needs in zip(order, entry["needs"], strict=True)
            if needs is not None
        }
    except (LookupError, TypeError, ValueError, RecursionError):
        return None
    return None if any(one.free or one.sort != BOOL for one in lemmas) else found


def _parse(values: Any, translation: Translation) -> Term:
    op, name, sort, *rest = values
    parts = [_parse(one, translation) for one in rest]
    sorts, families = [one.sort for one in parts], translation.families
    if op == "const" and type(name) in (bool, int):
        return terms.truth(name) if type(name) is bool else terms.integer(name)
    if op == "var" and sort in (INT, *families):
        return terms.variable(f"saved{name}", sort)
    if op == "app":
        known = {key: (list(one.sorts), one.result) for key, one in translation.system.symbols.items()}
        known |= {prefix + one: ([one], INT) for prefix in terms.NUMBERINGS for one in families}
        known |= {
            key: ([], INT) for key in ("start", *(one.term.name for one in translation.ranges.values()))
        }
        is_valid = known[name] == (sorts, sort)
    elif op in terms.BINDERS:
        is_valid = sorts[-1] == BOOL and all(one.op == "var" for one in parts[:-1])
        is_valid &= op == "exists" or (len(parts) == 2 and sorts[0] in families)
    elif op in ("sum", "div"):
        numbers = name if op == "sum" else [1, name] if name > 0 else []
        is_valid = sorts == [INT] * (len(numbers) - 1) != [] and all(type(one) is int for one in numbers)
    else:
        expected = _SORTS | {
            "and": [BOOL] * len(parts),
            "or": [BOOL] * len(parts),
            "eq": sorts[:1] * 2,
            "ite": [BOOL, *sorts[-1:] * 2],
        }
        is_valid = sorts == expected[op]
    if not is_valid:
        raise ValueError(op)
    return terms.rebuild(Term(op, name, sort, tuple(parts)), parts)
