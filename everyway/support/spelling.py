"""Matches the names and file endings that users type, in any of their spellings."""

from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

from .errors import UsageError, did_you_mean

_typed_variant = ContextVar("typed_variant", default="")


def match_case(name: str, known: Collection[str]) -> str:
    """Return the one known name that differs from ``name`` only in letter case; otherwise ``name`` itself.

    >>> match_case("2PC", ["2pc", "3pc"])
    '2pc'
    """
    matches = [other for other in known if other.casefold() == name.casefold()]
    return matches[0] if len(matches) == 1 else name


def find_variant[T](name: str, variants: Mapping[str, T], owner: str) -> T:
    """Return a variant of a model or a theory by name. Raises ``UsageError``, with a suggestion, if there is none."""
    name = match_case(name, variants)
    if name not in variants and name.lower() == "textbook" and "as-noted" in variants:
        name = "as-noted"
    if name not in variants:
        known = ", ".join(map(spell_variant, variants)) or "it has none"
        spellings = [*variants, "textbook"] if "as-noted" in variants else variants
        suggestion = did_you_mean(name, spellings)
        raise UsageError(f"{owner} has no variant '{name}'.{suggestion} Variants: {known}.")
    return variants[name]


@contextmanager
def typed_variant(name: str) -> Iterator[None]:
    """Tell ``spell_variant`` which name the user gave to the current command."""
    token = _typed_variant.set(name.lower())
    try:
        yield
    finally:
        _typed_variant.reset(token)


def spell_variant(name: str) -> str:
    """Return a variant's name for a reader: "textbook" for "as-noted", unless the latter was typed.

    JSON and checkpoints keep the declared name.
    """
    return "textbook" if name == "as-noted" and name != _typed_variant.get() else name


def normalize_name(name: str) -> str:
    """Return the form in which names of properties are compared: lower case, with spaces between the words.

    >>> normalize_name("Non-blocking"), normalize_name("all_acked")
    ('non blocking', 'all acked')
    """
    return name.lower().replace("-", " ").replace("_", " ").strip()


def is_python_file(name: str) -> bool:
    """Return whether a name ends in ``.py``, in any letter case."""
    return name.lower().endswith(".py")
