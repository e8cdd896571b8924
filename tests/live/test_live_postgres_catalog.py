"""Which statements count as harmless, and so may commute with others, judged from a real server's catalogs."""

import os
from pathlib import Path

import pytest
from live_support import sql

from everyway.live.postgres.catalog import Catalog
from everyway.live.postgres.server import DEFAULT_DATABASE, SOCKET_NAME
from everyway.live.postgres.wire import Backend, startup_message

PLPGSQL = "CREATE FUNCTION {}() RETURNS int LANGUAGE plpgsql AS $$ BEGIN {}; RETURN 1; END $$;"
FUNCTIONS = [
    PLPGSQL.format("writes", "IF true THEN INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING; END IF"),
    PLPGSQL.format("raises", "RAISE EXCEPTION 'EXECUTE pg_sleep(1)'"),
    PLPGSQL.format("recursive", "PERFORM recursive(), writes()"),
    PLPGSQL.format("handles", "BEGIN NULL; EXCEPTION WHEN others THEN NULL; END"),
    PLPGSQL.format("dynamic", "EXECUTE 'SELECT 1'"),
    PLPGSQL.format("grants", "IF true THEN GRANT ALL ON t TO PUBLIC; END IF"),
    PLPGSQL.format("indirect", "PERFORM public.dynamic()"),
    PLPGSQL.format('"Twice Removed"', "PERFORM indirect()"),
    "CREATE FUNCTION by_default(x xid8 DEFAULT pg_current_xact_id()) RETURNS int LANGUAGE sql AS 'SELECT 1';",
    "CREATE FUNCTION of_row(t) RETURNS int LANGUAGE sql AS 'SELECT dynamic()';",
    "CREATE FUNCTION step(int, int) RETURNS int LANGUAGE sql AS 'SELECT dynamic()';",
    "CREATE AGGREGATE total(int) (sfunc = step, stype = int);",
]
HARMLESS = [
    "SELECT lower(v::text), count(*), now(), nextval('s'), coalesce(v, 0), jsonb_build_object('a', 1) FROM t",
    "INSERT INTO t (v) VALUES (1) -- pg_sleep(1)",
    "SELECT 'pg_sleep(1)', t.age FROM t",
    "SELECT writes(), raises(), recursive()",
]
UNKNOWN = [
    "SELECT PG_CATALOG.TXID_CURRENT /* */ ()",
    'SELECT "pg_sleep"(1)',
    r'SELECT U&"pg\005fsleep"(1)',
    "SELECT query_to_xml('SELECT 1', true, true, '')",
    "SELECT pg_relation_size('t')",
    "SELECT xmin FROM t",
    "SELECT t.of_row FROM t",
    "SELECT total(1)",
    *(f"SELECT {name}()" for name in ["handles", "dynamic", "grants", '"Twice Removed"', "by_default"]),
]


def read_catalog(schema):
    sql("CREATE TABLE t (v int);" + "".join(FUNCTIONS) + schema)
    session = Backend.open(Path(os.environ["PGHOST"], SOCKET_NAME), startup_message(DEFAULT_DATABASE))
    try:
        return Catalog.read(session, {})
    finally:
        session.close()


def test_a_statement_is_harmless_only_if_all_that_it_calls_is(live):
    functions = read_catalog("").unknown_functions
    assert [one for one in HARMLESS + UNKNOWN if functions.occur_in(one)] == UNKNOWN


@pytest.mark.parametrize(
    ("schema", "when"),
    [
        ("ALTER TABLE t ALTER v SET DEFAULT {}", "write"),
        ("ALTER TABLE t ADD CHECK (v > {})", "write"),
        ("CREATE RULE r AS ON DELETE TO t DO ALSO SELECT {}", "write"),
        (
            "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM {}; RETURN NEW; END';"
            "CREATE TRIGGER g AFTER INSERT ON t EXECUTE FUNCTION f()",
            "write",
        ),
        ("CREATE VIEW w AS SELECT {}", "read"),
        ("CREATE POLICY p ON t USING (v = {})", "read"),
        ("CREATE DOMAIN d AS int CHECK (VALUE > {})", "always"),
        (
            "CREATE FUNCTION f(t, t) RETURNS int LANGUAGE sql AS 'SELECT {}';"
            "CREATE OPERATOR + (leftarg = t, rightarg = t, function = f)",
            "always",
        ),
        (
            "CREATE FUNCTION f(t) RETURNS int LANGUAGE sql RETURN {}; CREATE CAST (t AS int) WITH FUNCTION f",
            "always",
        ),
    ],
)
@pytest.mark.parametrize("call", ["writes()", "dynamic()"])
def test_code_that_no_statement_names(live, schema, when, call):
    catalog = read_catalog(schema.format(call))
    found = {"read": catalog.unknown_reads, "write": catalog.unknown_writes, "always": catalog.is_all_unknown}
    assert [name for name in found if found[name]] == ([when] if call == "dynamic()" else [])


def test_common_extensions_are_harmless(live):
    available = sql(
        "SELECT name FROM pg_available_extensions WHERE name IN ('citext', 'pg_trgm', 'pgcrypto')"
    )
    catalog = read_catalog("".join(f"CREATE EXTENSION {name};" for [name] in available))
    assert not catalog.is_all_unknown
    assert not catalog.unknown_functions.occur_in(
        "SELECT gen_random_bytes(1), similarity('a', 'b'), max('a'::citext)"
    )
