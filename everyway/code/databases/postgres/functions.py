"""Replaces the clock and the random functions of a scratch database with deterministic ones.

The replacements are in ``pg_catalog`` itself, so every search path finds them. Each use raises an INFO message.
"""

from typing import Any

from everyway.code.databases.engine import FROZEN_TIME, Observations
from everyway.language import ModelError
from everyway.postgres.lexer import CLOCK_KEYWORDS, clock_literals

_CLOCK, _ID, _RANDOM = "everyway: clock", "everyway: id", "everyway: random "
INVALID_DATETIME_FORMAT = "22007"

_NOW = f"RAISE INFO '{_CLOCK}'; RETURN timestamptz '{FROZEN_TIME}+00';"
_NEXT = f"RAISE INFO '{_ID}'; RETURN "
_ASCENDING = "to_hex(nextval('everyway.ids'))"
_DESCENDING = "to_hex(-nextval('everyway.ids'))"
"""Random ids descend, which exposes code that takes their order for the order of their creation."""
_BODIES = {
    **dict.fromkeys(("now", "clock_timestamp", "statement_timestamp", "transaction_timestamp"), _NOW),
    "timeofday": "RETURN to_char(pg_catalog.now(), 'Dy Mon DD HH24:MI:SS.US YYYY TZ');",
    "uuidv7": f"{_NEXT} lpad({_ASCENDING}, 32, '0')::uuid;",
    **dict.fromkeys(
        ("gen_random_uuid", "uuidv4", "uuid_generate_v1", "uuid_generate_v1mc", "uuid_generate_v4"),
        f"{_NEXT} lpad({_DESCENDING}, 32, '0')::uuid;",
    ),
    "gen_random_bytes": f"{_NEXT} decode(right(repeat('00', $1) || {_DESCENDING}, 2 * $1), 'hex');",
    **{
        name: f"RAISE INFO '{_RANDOM}{name}'; RAISE '{name}() is not deterministic';"
        for name in ("random", "random_normal", "gen_salt")
    },
}
"""The new body of each function of PostgreSQL, pgcrypto or uuid-ossp."""
REPLACED_FUNCTIONS = tuple(_BODIES)


def install(admin: Any) -> None:
    """Replace the functions of a new database."""
    admin.execute("CREATE SCHEMA everyway; CREATE SEQUENCE everyway.ids")
    admin.execute("GRANT USAGE ON SCHEMA everyway TO PUBLIC; GRANT USAGE ON everyway.ids TO PUBLIC")
    replace_functions(admin)
    for name, kind in CLOCK_KEYWORDS.items():
        for parameters in ("", "integer"):  # the precision makes no difference for whole seconds
            admin.execute(
                f'CREATE FUNCTION pg_catalog."{name}"({parameters}) RETURNS {kind} LANGUAGE sql STABLE '
                f"AS 'SELECT pg_catalog.now()::{kind}'"
            )
    for kind in ("timestamp", "timestamptz"):
        admin.execute(
            f"CREATE OR REPLACE FUNCTION pg_catalog.age({kind}) RETURNS interval LANGUAGE sql STABLE "
            f"AS 'SELECT pg_catalog.age(pg_catalog.now()::date::{kind}, $1)'"
        )


def replace_functions(admin: Any) -> None:
    """Replace the functions that are still written in C; call it again when an extension has been created."""
    found = admin.execute(
        "SELECT pronamespace::regnamespace::text, proname, pg_get_function_identity_arguments(p.oid), "
        "pg_get_function_arguments(p.oid), pg_get_function_result(p.oid), lanname = 'internal' "
        "FROM pg_proc p JOIN pg_language l ON l.oid = prolang "
        "WHERE proname = ANY(%s) AND lanname IN ('internal', 'c') AND pronamespace <> 'everyway'::regnamespace "
        "ORDER BY p.oid",
        (list(_BODIES),),
    ).fetchall()
    for schema, name, identity, parameters, result, is_built_in in found:
        if is_built_in and schema == "pg_catalog":  # the server calls these by OID, whatever the catalog says
            admin.execute(f"ALTER FUNCTION pg_catalog.{name}({identity}) RENAME TO everyway_real_{name}")
        volatility = "STABLE" if _BODIES[name] == _NOW else "VOLATILE"
        admin.execute(
            f"CREATE OR REPLACE FUNCTION {schema}.{name}({parameters}) RETURNS {result} LANGUAGE plpgsql "
            f"{volatility} AS $$ BEGIN {_BODIES[name]} END $$"
        )


class FunctionUse:
    """Collects the messages of the replaced functions."""

    def __init__(self) -> None:
        self._messages: set[str] = set()

    def add(self, message: str) -> None:
        """Record a message of the server."""
        if message.startswith("everyway: "):
            self._messages.add(message)

    def clear(self) -> None:
        """Forget all messages."""
        self._messages.clear()

    def report(self, observed: Observations, who: str) -> None:
        """Record the use of the clock and of ids. Raises ``ModelError`` if the SQL requested a random number."""
        observed.reads_clock |= _CLOCK in self._messages
        observed.generates_ids |= _ID in self._messages
        for message in sorted(self._messages):
            if message.startswith(_RANDOM):
                raise ModelError(
                    f"{who} calls {message.removeprefix(_RANDOM)}() in SQL, which returns something else each time.\n"
                    f"Pass the value in as a parameter, or use gen_random_uuid() for an id."
                ) from None


def refuse_clock_literals(admin: Any, sql: str, who: str) -> None:
    """Raise ``ModelError`` if the server interprets a string in a query, such as ``'now'``, as the real time."""
    for literal, probe in clock_literals(sql):
        result = admin.pgconn.prepare(b"", probe.encode())
        if result.error_field(ord("C")) == INVALID_DATETIME_FORMAT.encode():
            raise real_clock_error(who, literal)


def real_clock_error(who: str, expression: str) -> ModelError:
    """Return the error for an expression whose clock cannot be stopped."""
    return ModelError(
        f"{who} reads the real clock by {expression}, while all other SQL sees a frozen clock.\n"
        f"Write now() instead."
    )
