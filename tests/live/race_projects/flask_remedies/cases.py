from pathlib import Path

import pytest
from service import app, sql

TABLES = {
    "advance?to=open": """CREATE TABLE ticket AS SELECT 1 AS id, 'new' AS stage;
        CREATE TABLE history (id serial, ticket int)""",
    "cart": """CREATE TABLE cart (id serial, buyer int, state text, deleted date);
        INSERT INTO cart (buyer, state) VALUES (1, 'paid'), (1, 'paid')""",
    "gift": "CREATE TABLE gift (id serial, buyer int); INSERT INTO gift (buyer) VALUES (2), (2)",
    "seats": "CREATE TABLE seat (id serial, hall int)",
    "join": "CREATE TABLE member (id serial, name text)",
    "double": "CREATE TABLE stake AS SELECT 1 AS id, 5 AS cents",
    "spend": "CREATE TABLE wallet AS SELECT 1 AS id, 100 AS cents",
    "tag": "CREATE TABLE tag (id serial, name text)",
    "extend": "CREATE TABLE plan (id int PRIMARY KEY, until timestamptz); INSERT INTO plan VALUES (1, '2090-01-01')",
    "visit": """CREATE TABLE visit (id int PRIMARY KEY, soon timestamptz, later timestamptz);
        INSERT INTO visit VALUES (1)""",
    "purge": "CREATE TABLE upload AS SELECT 1 AS id",
}


@pytest.fixture(scope="module", autouse=True)
def tables():
    Path("upload.bin").touch()
    sql("; ".join(TABLES.values()))


@pytest.mark.parametrize("path", TABLES)
def test_route(path):
    assert app.test_client().post(f"/{path}").status_code == 200
