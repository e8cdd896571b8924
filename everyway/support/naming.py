"""Formats names and values for reports, and defines a deterministic order of values."""

import re
from collections.abc import Callable
from enum import Enum, Flag
from functools import lru_cache
from types import NoneType
from typing import Any

import attrs

_REASON_END_CHARS = 250
_WORD_BOUNDARY = re.compile(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])")
_SINGULAR_ENDINGS = (
    (r"(ss|sh|[nrt]ch|x)es$", r"\1"),
    (r"(cache|[ce]ase|base|phase|[lnpr]se|cookie|zombie|\b[dlt]ie)s$", r"\1"),
    (r"(tr|pl|op|[aeio]r|ox|it|od|nc)ies(?<!series)$", r"\1y"),
    (r"([ius]s|ias|[ios]es|ches|[al]ves|[dr]ices|\b\w?s)$", None),
    (r"s$", ""),
)
"""Patterns for the end of a plural, each with its replacement, or None if it is ambiguous. The first match applies."""


@lru_cache(maxsize=1 << 12)
def hyphenated(class_name: str) -> str:
    """Return a class name as a hyphenated word.

    >>> hyphenated("PreCommit")
    'pre-commit'
    """
    return _WORD_BOUNDARY.sub("-", class_name).replace("_", "-").strip("-").lower()


@lru_cache(maxsize=1 << 12)
def spaced(name: str) -> str:
    """Return a method's or class's name as words.

    >>> spaced("ask_for_votes"), spaced("TransactionManager")
    ('ask for votes', 'transaction manager')
    """
    return _WORD_BOUNDARY.sub(" ", name).replace("_", " ").strip().lower()


def enumerated(words: list[str] | tuple[str, ...], last: str = "and") -> str:
    """Join words as in a sentence.

    >>> enumerated(["C", "P1", "P2"])
    'C, P1 and P2'
    """
    if len(words) < 2:
        return "".join(words)
    return f"{', '.join(words[:-1])} {last} {words[-1]}"


def counted(number: int, singular: str, plural: str | None = None) -> str:
    """Return a number followed by its noun. The plural defaults to the singular plus "s".

    >>> counted(1, "state"), counted(1234, "state"), counted(2, "loss", "losses")
    ('1 state', '1,234 states', '2 losses')
    """
    return f"{number:,} {singular if number == 1 else plural or singular + 's'}"


def all_of(number: int, singular: str) -> str:
    """Return the words for all things of a kind.

    >>> all_of(1, "state"), all_of(12, "state")
    ('the only state', 'all 12 states')
    """
    return f"the only {singular}" if number == 1 else f"all {counted(number, singular)}"


def singular_of(words: str) -> str | None:
    """Return words with the last one in the singular; None if the ending does not determine that form.

    >>> [singular_of(one) for one in ("processes", "retries", "open boxes", "caches", "quorum", "buses", "status")]
    ['process', 'retry', 'open box', 'cache', 'quorum', None, None]
    """
    for ending, replacement in _SINGULAR_ENDINGS:
        if re.search(ending, words):
            return None if replacement is None else re.sub(ending, replacement, words)
    return words


def shown(value: Any) -> str:
    """Return a value as text for reports: enum members by name, sets sorted.

    >>> shown(frozenset({"P2", "P1"}))
    '{P1, P2}'
    """
    if type(value) in (int, str):  # most items of a large value
        try:
            return str(value)
        except ValueError:  # Python limits the decimal digits of an integer
            return hex(value)
    if value is None:
        return "none"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, Enum):
        return str(value.name or value.value).lower().replace("_", " ")
    if isinstance(value, str):
        return value
    if isinstance(value, (set, frozenset)):
        return "{" + ", ".join(shown(item) for item in sorted(value, key=order_key)) + "}"
    if isinstance(value, tuple):
        return "(" + ", ".join(shown(item) for item in value) + ")"
    if attrs.has(type(value)) and not _defines_str(value):
        fields = (
            (field.name.replace("_", " "), getattr(value, field.name)) for field in attrs.fields(type(value))
        )
        return "(" + ", ".join(f"{name} {shown(item)}" for name, item in fields) + ")"
    return str(value)


def _defines_str(value: Any) -> bool:
    """Return whether a value's class defines its own ``__str__``."""
    return any("__str__" in vars(kind) for kind in type(value).__mro__[:-1])


def order_key(value: Any) -> tuple[Any, ...]:
    """Return a sort key for values of any types that is the same in every process.

    Set order depends on the hash seed, so every enumeration that can affect a trace or a count must use this key.
    """
    kind: Any = type(value)
    return _order_of(kind)(value)


_MAX_CACHED_KEYS = 1 << 12
_cached_keys: dict[int, tuple[tuple[Any, ...], Any]] = {}
"""Sort keys by ``id()``, each with its value, so that the id is not reused."""


def element_order_key(value: Any) -> tuple[Any, ...]:
    """``order_key`` with a cache, for immutable values that are sorted again and again, such as elements of sets."""
    found = _cached_keys.get(id(value))
    if found is None:
        if len(_cached_keys) >= _MAX_CACHED_KEYS:
            _cached_keys.clear()
        found = _cached_keys[id(value)] = order_key(value), value
    return found[0]


@lru_cache(maxsize=1 << 10)
def _order_of(kind: Any) -> Callable[[Any], tuple[Any, ...]]:
    """Return the sort key function for values of a type."""
    name = kind.__qualname__
    if kind is NoneType:
        return lambda _: (0,)
    if kind is bool:
        return lambda value: (1, int(value))
    if issubclass(kind, Flag):
        return lambda value: (4, name, value.value)
    if issubclass(kind, Enum):
        members = list(kind)
        return lambda value: (4, name, members.index(value))
    if issubclass(kind, (int, float)):
        return lambda value: (2, value)
    if issubclass(kind, str):
        return _natural_key
    if issubclass(kind, (tuple, list)):
        return lambda value: (5, tuple(map(order_key, value)))
    if issubclass(kind, (set, frozenset)):
        return lambda value: (6, tuple(sorted(map(element_order_key, value))))
    if attrs.has(kind):
        fields = [field.name for field in attrs.fields(kind)]
        return lambda value: (7, name, tuple([order_key(getattr(value, field)) for field in fields]))
    return lambda value: (8, name, repr(value))


@lru_cache(maxsize=1 << 14)
def _natural_key(text: str) -> tuple[Any, ...]:
    """Return a sort key that puts P2 before P10 and is unique per name."""
    parts = [part.lstrip("0") if place % 2 else part for place, part in enumerate(re.split(r"(\d+)", text))]
    keys = [(1, len(part), part) if place % 2 else (0, part) for place, part in enumerate(parts)]
    return (3, *keys, (0, text))


def truncate(text: str, length: int) -> str:
    """Shorten text to at most ``length`` characters, of which the last is an ellipsis.

    >>> truncate("coordinator", 6), truncate("leader", 6)
    ('coord…', 'leader')
    """
    return text if len(text) <= length else f"{text[: length - 1]}…"


def shorten_reason(reason: str) -> str:
    """Shorten the reason that a predicate gave for a violation, if it has spelled out a large value."""
    if len(reason) <= 3 * _REASON_END_CHARS:
        return reason
    return f"{reason[:_REASON_END_CHARS]}…{reason[-_REASON_END_CHARS:]}"
