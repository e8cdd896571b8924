"""Reads and writes EDN, the data notation of Clojure, with the extensions that Clojure's printer emits.

All values are hashable: lists and vectors become tuples. Tags are dropped, so that a record reads as a map.
"""

import json
import re
from functools import lru_cache
from typing import Any

from attrs import frozen

from everyway.invariants.consistency.values import FrozenDict

MAX_DEPTH = 100
SPACE = re.compile(r"(?:[\s,]++|;[^\n]*+)*+")
CLOSERS = {"[": "]", "(": ")", "{": "}", "#{": "}"}
_TOKEN = re.compile(r'\#?"(?:[^"\\]++|\\.)*+"|\#[{_]|[\[\](){}]|\\.\w*|[^\s,;"\[\](){}]+', re.S)
_INTEGER = re.compile(r"[+-]?[0-9]+N?")
_FLOAT = re.compile(r"[+-]?[0-9]++\.?[0-9]*+(?:[eE][+-]?[0-9]+)?M?")


@frozen(cache_hash=True)
class Atom:
    """A keyword, symbol, character or boolean. Unlike Python's ``True``, the atom ``true`` differs from 1."""

    text: str

    def __str__(self) -> str:
        return self.text


TRUE, FALSE = Atom("true"), Atom("false")


def skip_space(text: str, position: int) -> int:
    """Return the position after any whitespace, commas and comments."""
    space = SPACE.match(text, position)
    return space.end() if space else position


def read_value(text: str, position: int = 0, depth: int = 0) -> tuple[Any, int]:
    """Return the next value and the position after it. Raises ``ValueError`` if it is malformed."""
    if depth > MAX_DEPTH:
        raise ValueError(f"a value is nested more than {MAX_DEPTH} levels deep")
    match = _TOKEN.match(text, skip_space(text, position))
    if match is None:
        raise ValueError("a value is missing or cut off")
    token, position = match[0], match.end()
    if token in CLOSERS:
        return _read_collection(token, text, position, depth)
    if token in CLOSERS.values():
        raise ValueError(f"unexpected '{token}'")
    if token == "#_":
        position = read_value(text, position, depth + 1)[1]
    if token[0] == "#" and token[1:2] not in ('"', "#", "'"):
        return read_value(text, position, depth + 1)
    return _scalar(token), position


def _read_collection(opener: str, text: str, position: int, depth: int) -> tuple[Any, int]:
    items = []
    while not text.startswith(CLOSERS[opener], position := skip_space(text, position)):
        is_discarded = text.startswith("#_", position)
        item, position = read_value(text, position + 2 * is_discarded, depth + 1)
        if not is_discarded:
            items.append(item)
    if opener != "{":
        return frozenset(items) if opener == "#{" else tuple(items), position + 1
    mapping = FrozenDict(zip(items[::2], items[1::2], strict=False))
    if 2 * len(mapping) != len(items):
        raise ValueError("a map has a key twice, or a key without a value")
    return mapping, position + 1


@lru_cache(maxsize=4096)  # most tokens are the same few keywords
def _scalar(token: str) -> Any:
    if token[0] == '"':
        return json.loads(token, strict=False) if "\\" in token else token[1:-1]
    if _INTEGER.fullmatch(token):
        return int(token.removesuffix("N"))
    if _FLOAT.fullmatch(token):
        return float(token.removesuffix("M"))
    return None if token == "nil" else Atom(token)


def from_json(value: Any, depth: int = 0) -> Any:
    """Convert a JSON value to what ``read_value`` would return. Raises ``ValueError`` if it is nested too deeply."""
    if depth > MAX_DEPTH:
        raise ValueError(f"a value is nested more than {MAX_DEPTH} levels deep")
    if isinstance(value, list):
        return tuple(from_json(item, depth + 1) for item in value)
    if isinstance(value, dict):
        return FrozenDict({key: from_json(item, depth + 1) for key, item in value.items()})
    if isinstance(value, bool):
        return TRUE if value else FALSE
    return value


def to_edn(value: Any) -> str:
    """Return a value as EDN."""
    if isinstance(value, tuple):
        return f"[{' '.join(map(to_edn, value))}]"
    if isinstance(value, frozenset):
        return f"#{{{' '.join(sorted(map(to_edn, value)))}}}"
    if isinstance(value, dict):
        return f"{{{', '.join(f'{to_edn(key)} {to_edn(item)}' for key, item in value.items())}}}"
    if isinstance(value, Atom):
        return value.text
    return "nil" if value is None else json.dumps(value, ensure_ascii=False)
