"""Decides which functions are harmless.

Code is harmless if the locks of its transaction show all that it shares with other sessions, and if it leaves the
schema alone. All other code is called unknown, and conflicts with every step on its server.
"""

import re
from collections.abc import Sequence
from functools import lru_cache
from itertools import pairwise

from attrs import frozen

from everyway.postgres import lexer

from .sql import selects_into

_HARMLESS_BUILT_INS = re.compile(
    r"""now | (clock|statement|transaction)_timestamp | timeofday | date | date_(part|trunc|add|subtract) | extract
    | time | timetz | (make_)?timestamp(tz)? | timezone | overlaps | generate_series
    | to_(char|date|number|timestamp) | numeric | money | length | concat(_ws)? | format | quote_(literal|nullable)
    | convert(_from|_to)? | array_to_string | enum_(first|last|range) | jsonb?_\w+ | \w*to_jsonb? | xml
    | to_tsvector | \w*to_tsquery | ts_headline | tsvector_update_trigger(_column)?
    | suppress_redundant_updates_trigger | random(_normal)? | setseed | gen_random_uuid | uuidv[47]
    | (next|curr|last|set)val | pg_(try_)?advisory_\w+ | pg_notify | set_config | current_setting
    | current_(database|schemas?|user) | session_user | version | pg_backend_pid | pg_is_in_recovery
    | pg_typeof | pg_trigger_depth | pg_client_encoding | pg_column_size | system | bernoulli
    | regclass | to_reg\w+ | format_type | (col|obj|shobj)_description | pg_\w+_is_visible | has_\w+_privilege
    | pg_has_role | pg_get_(expr|userbyid|serial_sequence|(constraint|index|view|trigger|function)def)""",
    re.VERBOSE,
)
"""Besides those that are immutable."""
_HARMLESS_EXTENSIONS = frozenset(
    {
        "btree_gin",
        "btree_gist",
        "citext",
        "cube",
        "fuzzystrmatch",
        "hstore",
        "intarray",
        "ltree",
        "moddatetime",
    }
    | {"pg_trgm", "pgcrypto", "unaccent", "uuid-ossp"}
)
_OTHER_COMMAND = re.compile(
    r"(^|;|\b(BEGIN|ATOMIC|THEN|ELSE|LOOP)) ?(ABORT|ALTER|ANALY[SZ]E|CHECKPOINT|CLUSTER|COMMENT|COMMIT|COPY|CREATE"
    r"|DEALLOCATE|DISCARD|DO|DROP|EXPLAIN|GRANT|IMPORT|LISTEN|LOAD|PREPARE|REASSIGN|REFRESH|REINDEX|REVOKE|ROLLBACK"
    r"|SECURITY|UNLISTEN|VACUUM)\b|(?<!RAISE )\bEXCEPTION\b|\bEXECUTE\b"
)
"""The rest of the grammar, besides queries and control flow. A handler of exceptions drops its block's locks unseen."""
_TRANSACTION_COLUMNS = frozenset({"xmin", "xmax"})
"""They show transactions that are not committed, and the order of those on other tables."""


@frozen
class Function:
    """A row of ``pg_proc``."""

    name: str
    language: str
    """``built-in`` for the server's own functions."""
    extension: str
    is_pure: bool
    """Whether it is declared immutable, or can be called only by the server. That is trusted for compiled code."""
    arguments: str
    """Their declarations, with the defaults."""
    body: str

    @property
    def is_harmless_itself(self) -> bool:
        """Whether it is harmless, provided that the functions that it calls are."""
        if self.language == "built-in":
            return self.is_pure or bool(_HARMLESS_BUILT_INS.fullmatch(self.name))
        if self.language in ("c", "internal"):
            return self.is_pure or self.extension in _HARMLESS_EXTENSIONS
        if self.language == "plpgsql" or (self.language == "sql" and not selects_into(self.body)):
            return not _OTHER_COMMAND.search(_keywords(self.body))
        return False


@frozen
class UnknownFunctions:
    """The names of a database's functions that are not known to be harmless, in any of their overloads."""

    built_in: frozenset[str]
    defined: frozenset[str]

    @classmethod
    def among(cls, functions: Sequence[Function]) -> UnknownFunctions:
        """Find them, with all that call them."""
        unknown = [one for one in functions if not one.is_harmless_itself]
        found = cls(
            frozenset(one.name for one in unknown if one.language == "built-in"),
            frozenset(one.name for one in unknown if one.language != "built-in"),
        )
        texts = [(one.name, f"{one.arguments} {one.body}") for one in functions if one.language != "built-in"]
        while callers := {name for name, text in texts if name not in found.defined and found.occur_in(text)}:
            found = cls(found.built_in, found.defined | callers)
        return found

    def occur_in(self, sql: str) -> bool:
        """Return whether SQL may call one of them, or reads the ids of transactions."""
        called, attributes, is_readable = _names(sql)
        return not (
            is_readable and self.built_in.isdisjoint(called) and self.defined.isdisjoint(called | attributes)
        )


@lru_cache(maxsize=4096)
def _names(sql: str) -> tuple[frozenset[str], frozenset[str], bool]:
    """Return the names before a parenthesis, those after a dot (``row.f`` is ``f(row)``), and if they tell all."""
    words = [
        sql[start + 1 : end - 1].replace('""', '"') if kind == "name" else sql[start:end].lower()
        for kind, start, end in lexer.tokens(sql)
    ]
    pairs = list(pairwise(words))
    return (
        frozenset(word for word, following in pairs if following == "("),
        frozenset(word for previous, word in pairs if previous == "."),
        _TRANSACTION_COLUMNS.isdisjoint(words)
        and ("u", "&") not in pairs,  # U&"..." spells a name in escapes
    )


def _keywords(sql: str) -> str:
    """Return the tokens in upper case, with ``?`` for literals and quoted names."""
    found = lexer.tokens(sql)
    return " ".join(
        sql[start:end].upper() if kind in ("word", "other") else "?" for kind, start, end in found
    )
