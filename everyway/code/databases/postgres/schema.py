"""Runs a schema, written by the user or by pg_dump, in a template database.

The statements run as a dedicated role without privileges outside that database. So the server itself rejects anything
that would outlast the database, even in dynamic SQL: roles, tablespaces, other databases, ALTER SYSTEM, files and
replication slots.
"""

import re
from typing import Any

from everyway.language import UsageError
from everyway.postgres.lexer import Statement, clock_literals, split, stop_clock

from . import functions as postgres_functions
from .cluster import import_psycopg

_IGNORED = re.compile(
    r"\\(un)?restrict\b|\\(set\s+ON_ERROR_STOP|echo)\b|SET TRANSACTION_TIMEOUT\b|(BEGIN|START TRANSACTION|DISCARD)\b"
    r"|(RE)?SET (SESSION |LOCAL )?(SESSION )?(AUTHORIZATION|SESSION_AUTHORIZATION|ROLE)\b"
    r"|(GRANT|REVOKE) .* ON (DATABASE|TABLESPACE|PARAMETER)\b|ALTER (?!DATABASE|TABLESPACE).* OWNER TO POSTGRES$"
)
_PRIVILEGES = re.compile(
    r"(GRANT|REVOKE|ALTER DEFAULT PRIVILEGES)\b|ALTER (?!DATABASE|TABLESPACE)[^,(]*(\(.*\))? OWNER TO \S+$"
)
"""Statements that are skipped unless the schema has a dedicated server, as with pg_restore --no-owner --no-acl."""
_FOR_SUPERUSER = re.compile(
    r"(CREATE|ALTER|DROP|COMMENT ON) (OR REPLACE )?"
    r"(EXTENSION|EVENT TRIGGER|PUBLICATION|CAST|OPERATOR CLASS|OPERATOR FAMILY|(PROCEDURAL )?LANGUAGE|TRANSFORM)\b"
    r"|ALTER TABLE [^,]* (DISABLE|ENABLE) TRIGGER ALL$|(RE)?SET (LOCAL |SESSION )?SESSION_REPLICATION_ROLE\b"
    r"|COPY [^']* FROM '"
)
"""Statements that need a superuser, and change nothing outside the database."""
_OUTSIDE = re.compile(
    r"(CREATE|ALTER|DROP|COMMENT ON) (DATABASE|TABLESPACE|SYSTEM|SUBSCRIPTION|SERVER|FOREIGN TABLE)\b"
    r"|PREPARE TRANSACTION\b|CREATE EXTENSION (IF NOT EXISTS )?\"?DBLINK\b|\\c(onnect)?\b",
    re.IGNORECASE,
)
_NOT_IN_TRANSACTION = re.compile(
    r"(VACUUM|COMMIT|END)\b|(CREATE (UNIQUE )?INDEX|DROP INDEX|REINDEX \w+) CONCURRENTLY\b"
)
_MISSING_ROLE = re.compile(r'role "(.+)" does not exist')
INSUFFICIENT_PRIVILEGE = "42501"


class NeedsOwnServerError(UsageError):
    """A schema needs roles or superuser privileges, which it gets only on a dedicated server."""


def run_schema(admin: Any, schema: str, owner: str, has_own_server: bool) -> None:
    """Run a schema as ``owner``.

    Args:
        admin: a superuser's connection to the template database.
        schema: the SQL.
        owner: everyway's role.
        has_own_server: whether the server is dedicated. Then roles are created, even those that are only referred to.

    Raises ``UsageError`` with the line of a statement that fails or is refused.
    """
    psycopg = import_psycopg()
    admin.execute(f"SET lc_messages = 'C'; ALTER SCHEMA public OWNER TO {owner}; BEGIN")
    for kind in ("TABLES", "SEQUENCES", "SCHEMAS"):  # for objects that extensions create
        admin.execute(f"ALTER DEFAULT PRIVILEGES GRANT ALL ON {kind} TO {owner}")
    if has_own_server:
        admin.execute(f"ALTER ROLE {owner} SUPERUSER")
    for statement in split(schema):
        where = f"line {statement.line} of the schema ({statement})"
        if _OUTSIDE.match(statement.words):
            raise UsageError(
                f"{where} reaches outside the scratch database, so it was not run.\n"
                f"Remove it; run pg_dump without --create."
            )
        if _IGNORED.match(statement.words) or (_PRIVILEGES.match(statement.words) and not has_own_server):
            continue
        if statement.words.startswith("\\"):
            raise UsageError(f"{where} is a command of psql, not SQL. Remove it.")
        try:
            _run(admin, statement, where, owner, has_own_server)
        except psycopg.Error as error:
            raise _schema_error(error, where) from None
    try:
        admin.execute("RESET SESSION AUTHORIZATION")
        if has_own_server:
            _demote(admin, owner)
        admin.execute("COMMIT")
    except psycopg.Error as error:
        raise UsageError(f"the schema fails when it is committed: {error.diag.message_primary}.") from None


def _run(admin: Any, statement: Statement, where: str, owner: str, has_own_server: bool) -> None:
    psycopg = import_psycopg()
    user = "DEFAULT" if _FOR_SUPERUSER.match(statement.words) else owner
    admin.execute(f"SET SESSION AUTHORIZATION {user}")
    sql = stop_clock(statement.text)
    for literal, probe in clock_literals(sql):
        try:
            with admin.transaction(force_rollback=True):
                admin.execute(probe)
        except psycopg.Error as error:
            if error.sqlstate == postgres_functions.INVALID_DATETIME_FORMAT:
                raise postgres_functions.real_clock_error(where, literal) from None
    if statement.data is not None:
        with admin.cursor().copy(sql) as copy:
            copy.write(statement.data)
    elif _NOT_IN_TRANSACTION.match(statement.words):
        admin.execute("COMMIT")
        admin.execute(sql)
        admin.execute("BEGIN")
    elif has_own_server:
        _run_creating_roles(admin, sql)
    else:
        admin.execute(sql, prepare=False)
    if re.search(r"CREATE\s+EXTENSION", statement.words, re.IGNORECASE):
        admin.execute("RESET SESSION AUTHORIZATION")
        postgres_functions.replace_functions(admin)


def _run_creating_roles(admin: Any, sql: str) -> None:
    psycopg = import_psycopg()
    created = set()
    while True:
        try:
            with admin.transaction():
                admin.execute(sql, prepare=False)
            return
        except psycopg.errors.UndefinedObject as error:
            missing = _MISSING_ROLE.fullmatch(error.diag.message_primary)
            if not missing or missing[1] in created:
                raise
            created.add(missing[1])
            admin.execute(psycopg.sql.SQL("CREATE ROLE {}").format(psycopg.sql.Identifier(missing[1])))


def _demote(admin: Any, owner: str) -> None:
    """Revoke superuser rights from our role, and make it a member of each of the schema's roles."""
    admin.execute(f"ALTER ROLE {owner} NOSUPERUSER")
    roles = admin.execute(
        "SELECT oid::regrole::text FROM pg_roles WHERE NOT rolsuper AND rolname !~ '^(pg|everyway)_'"
    )
    for (role,) in roles.fetchall():
        admin.execute(f"GRANT {role} TO {owner}")


def _schema_error(error: Any, where: str) -> UsageError:
    reason = str(error.diag.message_primary or error)
    if error.sqlstate == INSUFFICIENT_PRIVILEGE or _MISSING_ROLE.match(reason):
        return NeedsOwnServerError(
            f"{where} fails: {reason}.\nOn your server, a schema may create no roles and change nothing outside its "
            f"scratch database. Remove the statement, or leave out url= to have a temporary server started."
        )
    return UsageError(f"{where} fails: {reason}.")
