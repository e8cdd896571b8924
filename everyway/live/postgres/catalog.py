"""Reads from a database's catalogs what the footprints depend on, and detects changes of the schema."""

import re
from collections import defaultdict

from attrs import frozen

from ..search.footprint import ANY
from .functions import Function, UnknownFunctions
from .snapshot import FIRST_USER_OID, RELATIONS
from .sql import makes_random_choice, signals_session
from .wire import Backend

_FUNCTIONS = f"""
SELECT proname, 'built-in', '', false, '', '', '' FROM pg_proc WHERE oid < {FIRST_USER_OID} AND provolatile <> 'i'
UNION ALL
SELECT proname, CASE prokind WHEN 'a' THEN 'sql' ELSE lanname END,
  (SELECT extname FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
   WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'e'),
  provolatile = 'i' OR 'internal'::regtype = ANY (proargtypes), pg_get_function_arguments(p.oid),
  CASE WHEN prokind = 'a' THEN
         (SELECT concat_ws('() ', aggtransfn, aggfinalfn, aggmtransfn, aggminvtransfn, aggmfinalfn, '')
          FROM pg_aggregate WHERE aggfnoid = p.oid)
       WHEN prosrc = '' THEN regexp_replace(pg_get_functiondef(p.oid), '^[^(]*', '')  -- BEGIN ATOMIC
       ELSE prosrc END,
  ' SET ' || array_to_string(proconfig, ' SET ')
FROM pg_proc p JOIN pg_language l ON l.oid = prolang WHERE p.oid >= {FIRST_USER_OID}"""
# The code that runs without being named in a statement: when a relation is read, when it is written, or at any time.
_IMPLICIT_CODE = f"""
SELECT 'write', adrelid, pg_get_expr(adbin, adrelid) FROM pg_attrdef
UNION ALL SELECT CASE conrelid WHEN 0 THEN 'any' ELSE 'write' END, conrelid, pg_get_constraintdef(oid)
  FROM pg_constraint WHERE contype = 'c' AND oid >= {FIRST_USER_OID}
UNION ALL SELECT 'write', tgrelid, pg_get_triggerdef(oid) FROM pg_trigger
  WHERE tgfoid::regproc::text !~ '^("RI_FKey_|unique_key_recheck$)'
UNION ALL SELECT 'write', indrelid, pg_get_indexdef(indexrelid) FROM pg_index
  WHERE indexprs IS NOT NULL OR indpred IS NOT NULL
UNION ALL SELECT 'write', partrelid, pg_get_partkeydef(partrelid) FROM pg_partitioned_table
UNION ALL SELECT CASE ev_type WHEN '1' THEN 'read' ELSE 'write' END, ev_class, pg_get_ruledef(r.oid)
  FROM pg_rewrite r JOIN pg_class c ON c.oid = ev_class WHERE r.oid >= {FIRST_USER_OID} AND relkind <> 'm'
UNION ALL SELECT 'read', polrelid, concat_ws(' ', pg_get_expr(polqual, polrelid), pg_get_expr(polwithcheck, polrelid))
  FROM pg_policy
UNION ALL SELECT 'any', 0, typdefault FROM pg_type WHERE oid >= {FIRST_USER_OID} AND typdefault IS NOT NULL
UNION ALL SELECT 'any', 0, function::regproc || '()' FROM (
  SELECT oprcode::oid FROM pg_operator WHERE oid >= {FIRST_USER_OID}
  UNION SELECT castfunc FROM pg_cast WHERE oid >= {FIRST_USER_OID} AND castfunc >= {FIRST_USER_OID}
  UNION SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid >= {FIRST_USER_OID}
    AND classid::regclass::text !~ '^pg_(attrdef|constraint|trigger|class|rewrite|policy|proc|event_trigger)$'
) AS functions (function)"""
# A deferred check of a key locks rows of the other table, and those of a referenced or unique key of its own table too.
_DEFERRED = f"""
SELECT tgrelid::regclass,
  CASE WHEN tgfoid::regproc::text ~ '^("RI_FKey_(check|noaction)_|unique_key_recheck$)'
        AND relkind = 'r' AND NOT relispartition THEN c.oid::regclass::text ELSE '{ANY}' END
FROM pg_trigger JOIN pg_class c ON c.oid = tgconstrrelid
  OR c.oid = tgrelid AND tgfoid::regproc::text !~ '^"RI_FKey_check_'
WHERE tgdeferrable"""
_SCHEMA_VIEWS = """
SELECT oid FROM pg_class WHERE relnamespace = to_regnamespace('information_schema')
OR relnamespace = 'pg_catalog'::regnamespace AND relname IN ('pg_tables', 'pg_indexes', 'pg_views', 'pg_roles')"""
_VIEWS = f"SELECT relname, pg_get_viewdef(oid) FROM pg_class WHERE relkind = 'v' AND oid >= {FIRST_USER_OID}"
_STABLE_FUNCTIONS = f"""
SELECT FROM pg_proc p JOIN pg_language l ON l.oid = prolang
WHERE p.oid >= {FIRST_USER_OID} AND provolatile <> 'v' AND lanname NOT IN ('c', 'internal')"""
_CATALOGS = """
SELECT relname FROM pg_class WHERE relnamespace = 'pg_catalog'::regnamespace AND relkind = 'r'
AND has_table_privilege(oid, 'SELECT')"""
_ROW_VERSIONS = "SELECT '{0}', count(*) || ' ' || sum(hashtext({1})) FROM {0} AS item WHERE {2}"
_STORAGE_COLUMNS = (
    "{relfilenode, relpages, reltuples, relallvisible, relallfrozen, relfrozenxid, relminmxid, relhasindex, "
    "relhasrules, relhastriggers, relhassubclass}"
)
"""The columns of ``pg_class`` that TRUNCATE and VACUUM change."""
_VERSIONS = {
    "pg_class": (
        f"CASE WHEN oid < {FIRST_USER_OID} THEN xmin::text "
        f"ELSE (to_jsonb(item) - '{_STORAGE_COLUMNS}'::text[])::text END",
        "true",
    ),
    "pg_namespace": ("xmin::text", "nspname !~ '^pg_(toast_)?temp_'"),
}
_LASTING_STATE = re.compile(r"""(?i)\b(RE)?SET\s+(\w+\s+)?["\w]+\.|set_config"?\s*\((?!\s*'\w+')|uuidv7""")
_SETTING = re.compile(r"(?i)set_config|(^|;|\*/|--.*\n|\b(BEGIN|THEN|ELSE|LOOP)|')\s*SET\s")


@frozen
class Catalog:
    """The facts about the schema of one database."""

    relations: dict[int, tuple[str, str]]
    """The name and ``relkind`` of each relation of the user's that is not temporary."""
    schema_views: frozenset[int]
    """The system views that show only the schema, and nothing of other sessions."""
    unknown_functions: UnknownFunctions
    unknown_reads: frozenset[int]
    """The relations that run unknown code whenever they are used, through a view's query or a policy."""
    unknown_writes: frozenset[int]
    """The relations that run unknown code when they are written, through a default, constraint, trigger or rule."""
    is_all_unknown: bool
    """Whether an operator, cast or type runs unknown code, which any statement might use."""
    locked_at_commit: dict[str, set[str]]
    """For a table with deferrable triggers, the tables whose rows these lock inside COMMIT, or ``ANY``."""
    sets_timeouts: bool
    """Whether some function may set a timeout of its session."""
    setting_code: str
    """The source of the functions that may change settings of their session."""
    has_lasting_state: bool
    """Whether some function or default ``leaves_lasting_state``."""
    has_stable_functions: bool
    """Whether some function may read tables with the snapshot of the statement that calls it."""
    random_code: frozenset[str]
    """The names of the functions and views that make a random choice, in lower case."""
    signalling_code: frozenset[str]
    """The names of those that cancel or end a session."""
    digest: dict[str, str]

    @classmethod
    def read(cls, session: Backend, digest: dict[str, str]) -> Catalog:
        """Read the catalogs of the database that a session is connected to."""
        rows = session.query(_FUNCTIONS)
        unknown = UnknownFunctions.among(
            [
                Function(name, language, extension, is_pure == "t", arguments, body)
                for name, language, extension, is_pure, arguments, body, _ in rows
            ]
        )
        code = session.query(_IMPLICIT_CODE)
        relations = defaultdict(set)
        for when, oid, text in code:
            if unknown.occur_in(text):
                relations[when].add(int(oid))
        locked = defaultdict(set)
        for table, other in session.query(_DEFERRED):
            locked[table].add(other)
        sources = [f"{body};{settings}" for *_, body, settings in rows] + [text for *_, text in code]
        definitions = [[name, body] for name, *_, body, _ in rows if body] + session.query(_VIEWS)
        return cls(
            {int(oid): (name, kind) for oid, name, kind in session.query(RELATIONS)},
            frozenset(int(oid) for [oid] in session.query(_SCHEMA_VIEWS)),
            unknown,
            frozenset(relations["read"]),
            frozenset(relations["write"]),
            bool(relations["any"]),
            dict(locked),
            any("_timeout" in source.lower() for source in sources),
            "\n".join(filter(may_change_settings, sources)),
            any(map(leaves_lasting_state, sources)),
            bool(session.query(_STABLE_FUNCTIONS)),
            frozenset(name.lower() for name, text in definitions if makes_random_choice(text)),
            frozenset(name.lower() for name, text in definitions if signals_session(text)),
            digest,
        )


def may_change_settings(sql: str) -> bool:
    """Return whether SQL may contain a SET or a call of ``set_config``."""
    return bool(_SETTING.search(sql))


def leaves_lasting_state(sql: str) -> bool:
    """Return whether SQL may change its session in a way that DISCARD ALL does not undo.

    A custom setting such as ``app.tenant`` is NULL only until it is first set, and ``uuidv7()`` never goes back.
    """
    return bool(_LASTING_STATE.search(sql))


def schema_digest(session: Backend) -> dict[str, str]:
    """Return for each catalog that a session may read a value that changes when its rows do."""
    queries = [
        _ROW_VERSIONS.format(name, *_VERSIONS.get(name, ("xmin::text", "true")))
        for [name] in session.query(_CATALOGS)
    ]
    return {row[0]: row[1] for row in session.query(" UNION ALL ".join(queries))}
