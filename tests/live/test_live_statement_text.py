"""The parsing and shortening of SQL for counterexamples."""

import random
from uuid import UUID

import pytest

from everyway.live.explanation.conditions import equal, satisfies
from everyway.live.explanation.operations import brief
from everyway.live.explanation.shortening import shorten_statement
from everyway.live.explanation.statements import table_uses


@pytest.mark.parametrize(
    ("statement", "short"),
    [
        ('SELECT "t"."a", "t"."b" FROM "t" WHERE "t"."a" = 1::INTEGER', "SELECT a, b FROM t WHERE a = 1"),
        (
            "SELECT a, b, c, d, e, max(f) FROM t FOR NO KEY UPDATE",
            "SELECT d, max(f), … FROM t FOR NO KEY UPDATE",
        ),
        ("SELECT t.a AS t_a, u.b FROM t JOIN u ON t.a = u.a", "SELECT t.a, u.b FROM t JOIN u ON t.a = u.a"),
        (
            "UPDATE t SET a = 1, b = 2, c = 3, d = d - 1, e = 5 WHERE a > -1.5",
            "UPDATE t SET d = d - 1, … WHERE a > -1.5",
        ),
        (
            "INSERT INTO t (a, b, c, d, e) VALUES (1, 2, 3, f(4, 5), 'x,y') ON CONFLICT (e) DO NOTHING",
            "INSERT INTO t (a, b, d, …) VALUES (1, 2, f(4, 5), …) ON CONFLICT (e) DO NOTHING",
        ),
        ("INSERT INTO t VALUES (1), (2), (3), (4)", "INSERT INTO t VALUES (1), (2), (3), …"),
        ("SELECT DISTINCT a, b, c, d, e FROM t", "SELECT DISTINCT a, d, … FROM t"),
        ("WITH s AS (SELECT 1 AS a) MERGE INTO t USING s ON a = s.a WHEN MATCHED THEN DELETE", None),
        (
            "MERGE INTO t USING s ON true WHEN MATCHED THEN UPDATE SET a = 1, b = 2, c = 3, d = 4, e = 5 "
            "WHEN NOT MATCHED THEN DO NOTHING",
            None,
        ),
        ("UPDATE t SET a = v.a FROM (VALUES (1, 2)) v (id, a) WHERE t.id = v.id", None),
        ("SELECT 1 FROM t, unnest(ARRAY[1]) u (a) WHERE t.a = u.a", None),
        ("CREATE TABLE t (a int, b int, c int, e int, f int)", None),
        (
            f"SELECT 1 FROM t WHERE a IN (1, 2, 3, 4, 5, 6) AND b = '{'x' * 200}' OR c IS DISTINCT FROM d",
            None,
        ),
        (f"SELECT EXISTS (SELECT 1 FROM t WHERE b = '{'x' * 200}')", None),
    ],
)
def test_lists_of_columns_are_shortened_and_conditions_are_not(statement, short):
    assert shorten_statement(statement, ["d"]) == (short or statement)


@pytest.mark.parametrize(
    ("condition", "answer"),
    [
        ("(t.a = 1 AND b IN ('x', 'y')) AND NOT c AND d IS NULL", True),
        ("a >= 2", False),
        ("a <> 1", False),
        ("d IS NOT NULL", False),
        ("a = 2 OR b = 'x'", None),
        ("a BETWEEN 0 AND 2", None),
        ("a = 2 - 1", None),
        ("lower(b) = 'z'", None),
        ("e = 1", None),
    ],
)
def test_conditions_are_true_false_or_unknown(condition, answer):
    [use] = table_uses(f"SELECT * FROM public.tag t WHERE {condition} ORDER BY a")
    assert use.table == "tag"
    assert satisfies({"a": "1", "b": "'x'", "c": "false", "d": "NULL"}, use.conditions) is answer


@pytest.mark.parametrize(
    ("first", "second", "answer"),
    [
        ("4.00", "'4'", True),
        ("'2040-01-01 00:00:00+00'", "'2040-01-01T00:00:00+00:00'", True),
        ("""'{"a":1}'""", """'{"a": 1}'""", True),
        ("NULL", "0", False),
        ("'long…'", "'long…'", None),
        ("'<5 bytes>'", "'<5 bytes>'", None),
        ("now()", "now()", None),
    ],
)
def test_values_are_compared_in_any_notation(first, second, answer):
    assert equal(first, second) is answer


@pytest.mark.parametrize(
    ("sent", "returned", "other"),
    [
        (f"'{UUID(int=2**127 - 1).hex}'::uuid", f"'{UUID(int=2**127 - 1)}'", f"'{UUID(int=1)}'"),
        (f"'{UUID(int=1).hex}'", f"'{UUID(int=1)}'", f"'{UUID(int=2)}'"),
        (f"'{str(UUID(int=255)).upper()}'", f"'{UUID(int=255)}'", "'x'"),
        ("'2040-01-02'::date", "'2040-01-02'", "'2040-01-03'"),
        ("'2040-01-02T01:00+01:00'::TIMESTAMP(6) WITH TIME ZONE", "'2040-01-02 00:00:00+00'", "NULL"),
        ("'09:30:00.500000'::time", "'09:30:00.5'", "'09:30:00'"),
        ("'1:00:00'::interval", "'01:00:00'", "'02:00:00'"),
        ("1E+2", "100.00", "1"),
        ("-1e-07::double precision", "-0.0000001", "0"),
        ("'t'::boolean", "true", "false"),
        ("'paid'::shop.\"Status\"", "'paid'", "'open'"),
        ("'10.0.0.1'::inet", "'10.0.0.1'", "'10.0.0.2'"),
        (r"E'a\\b'", r"'a\b'", "'ab'"),
    ],
)
def test_a_condition_in_a_drivers_notation_selects_the_row_that_the_server_returns(sent, returned, other):
    [use] = table_uses(f"UPDATE t SET n = 1 WHERE a = {sent}")
    assert [satisfies({"a": one}, use.conditions) for one in (returned, other)] == [True, False]


def test_any_text_is_accepted():
    """The server rejects a malformed statement, but the counterexample must still be shown."""
    words = "SELECT INSERT INTO UPDATE DELETE FROM SET VALUES WHERE WITH AS AND NOT IN JOIN"
    words += " ( ( ) ) [ ] , , . = * t a 1 'x' ' \""
    generator = random.Random(0)
    for _ in range(1500):
        text = " ".join(generator.choices(words.split(), k=generator.randrange(12)))
        text = f"{generator.choice(['', 'SELECT', 'INSERT INTO t', 'UPDATE t SET', 'DELETE FROM'])} {text}"
        assert {use.verb for use in table_uses(text)} <= {"SELECT", "INSERT", "UPSERT", "UPDATE", "DELETE"}
        assert len(shorten_statement(text, [])) <= len(text) + 3


def test_a_recursive_query_is_no_table():
    statement = "WITH RECURSIVE up AS (SELECT id FROM folder UNION SELECT id FROM up) SELECT id FROM up"
    assert [use.table for use in table_uses(statement)] == ["folder"]


@pytest.mark.parametrize(
    ("statement", "uses"),
    [
        (
            "MERGE INTO tag USING (VALUES (1)) v (id) ON true WHEN NOT MATCHED THEN INSERT VALUES (1)",
            ["MERGE tag"],
        ),
        (
            "merge into s.tag t using new n on t.id = n.id when matched then update set a = 1",
            ["MERGE s.tag", "SELECT new"],
        ),
        (
            "WITH n AS (SELECT 1 FROM new) MERGE INTO tag USING n ON true WHEN MATCHED THEN DELETE",
            ["MERGE tag", "SELECT new"],
        ),
        ("WITH n AS (INSERT INTO tag VALUES (1) RETURNING id) SELECT id FROM n", ["INSERT tag"]),
        ("SELECT merge FROM tag", ["SELECT tag"]),
    ],
)
def test_a_compound_write_names_its_table(statement, uses):
    assert [f"{use.verb} {use.table}" for use in table_uses(statement)] == uses


def test_long_values_that_differ_are_shortened_to_texts_that_differ():
    for place in range(100):
        values = [
            f"'{'x' * place}{end}'" for end in ("", "a" + "y" * 50, "b" + "y" * 50, "b" + "y" * 49 + "z")
        ]
        shown = {brief(value, values) for value in values}
        assert (len(shown), max(map(len, shown)) < 70) == (4, True), shown
