import psycopg
import pytest
from tickets import app, sql

SCHEMA = """
CREATE TABLE room (id int, places int); INSERT INTO room VALUES (1, NULL), (2, 3);
CREATE TABLE seat (room int); CREATE TABLE stock AS SELECT 0 AS n;
CREATE TABLE link (code text PRIMARY KEY);
CREATE TABLE coupon (id int PRIMARY KEY, used bool);
CREATE TABLE nonce (value text PRIMARY KEY);
CREATE TABLE attempt (id serial); CREATE TABLE login AS SELECT 'abc' AS token;
CREATE TABLE permit AS SELECT 1 AS id; CREATE FUNCTION use_permit() RETURNS void LANGUAGE sql AS 'DELETE FROM permit';
CREATE TABLE booking (day int) PARTITION BY RANGE (day); CREATE TABLE booking_2040 PARTITION OF booking DEFAULT;
CREATE VIEW booking_view AS TABLE booking;
CREATE FUNCTION book(day int) RETURNS void LANGUAGE sql AS 'INSERT INTO booking VALUES (day)';
CREATE TABLE shop (id int PRIMARY KEY, sold int, visits int, opened timestamptz);
INSERT INTO shop VALUES (1, 0, 0, now());
CREATE TABLE product (id int); CREATE MATERIALIZED VIEW offer AS TABLE product;
CREATE TABLE draft (id int GENERATED ALWAYS AS IDENTITY (INCREMENT -1)); CREATE TABLE numbered (draft int, n int)
"""
both = pytest.mark.parametrize("kind", ["racy", "safe"])
post = app.test_client().post


def setup_module():
    sql(SCHEMA)


def test_room_without_a_limit():
    assert post("/racy/seat/1").json == {}


def test_room_fills_up():
    assert [post("/racy/seat/2").json for _ in range(4)] == [{}, {}, {}, {"error": "full"}]


@pytest.mark.parametrize(("method", "path"), [("POST", "/racy/enter"), ("DELETE", "/safe/link")])
def test_link(method, path):
    sql("INSERT INTO link VALUES ('abc')")
    assert app.test_client().open(path, method=method).status_code == 200


@both
def test_coupon(kind):
    sql("DELETE FROM coupon; INSERT INTO coupon VALUES (1, false)")
    assert post(f"/{kind}/redeem").json["ok"]


@pytest.mark.parametrize("stock", [9, 1])
def test_buy(stock):
    sql("UPDATE stock SET n = %s", stock)
    assert post("/racy/buy").status_code == 200


def test_streamed_response():
    assert app.test_client().get("/download").text == "seats"


def test_nonce():
    assert post("/racy/sign").location == "/signed"


def test_rotated_token():
    assert "Set-Cookie" in post("/racy/refresh").headers


def test_a_function_uses_up_a_token():
    assert post("/racy/nuclear").status_code == 200


def test_a_function_writes_a_partition_that_a_view_shows():
    assert [post(f"/racy/day/{lock}").status_code for lock in (1, 2)] == [200, 409]


def test_refreshed_view():
    sql("INSERT INTO product VALUES (1); REFRESH MATERIALIZED VIEW offer")
    assert post("/racy/offer").status_code == 200


def test_descending_sequence():
    assert post("/safe/draft").status_code == 200


@both
def test_wrapped_connection_in_another_time_zone(kind, monkeypatch):
    with psycopg.connect(options="-c TimeZone=Asia/Shanghai") as db:
        db.execute("UPDATE shop SET visits = 10")
        monkeypatch.setattr("tickets.shared_connection", db)
        assert post(f"/{kind}/visit").status_code == 200
        db.rollback()


@pytest.mark.parametrize("path", ["/import", "/delegate"])
def test_unsupported(path):
    assert post(path).status_code == 200
