"""Plain SQL. Each route under /racy/ has a race, and those under /safe/ have none."""

import secrets
import subprocess

import psycopg
from flask import Flask, redirect

app = Flask(__name__)
shared_connection = None


def sql(text, *values):
    with psycopg.connect(autocommit=True) as db:
        cursor = db.execute(text, values or None)
        return cursor.fetchall() if cursor.description else None


@app.post("/racy/seat/<int:room>")
def book_seat(room):
    [[places]] = sql("SELECT places FROM room WHERE id = %s", room)
    if places is not None and sql("SELECT count(*) FROM seat WHERE room = %s", room)[0][0] >= places:
        return {"error": "full"}
    sql("INSERT INTO seat VALUES (%s)", room)
    return {}


@app.post("/racy/buy")
def buy():
    if not sql("SELECT n FROM stock")[0][0]:
        return "", 409
    sql("UPDATE stock SET n = n - 1")
    return ""


@app.get("/download")
def download():
    def make_chunks():
        yield "seats"
        sql("INSERT INTO seat VALUES (7)")

    return make_chunks()


def consume_link():
    if not sql("SELECT 1 FROM link WHERE code = 'abc'"):
        return "", 404
    sql("DELETE FROM link WHERE code = 'abc'")
    return {"pass": secrets.token_hex(8)}


app.add_url_rule("/racy/enter", "enter", consume_link, methods=["POST"])
app.add_url_rule("/safe/link", "delete", consume_link, methods=["DELETE"])


@app.post("/racy/redeem")
def redeem():
    if sql("SELECT used FROM coupon")[0][0]:
        return {"ok": False}
    sql("UPDATE coupon SET used = true")
    return {"ok": True, "receipt": secrets.token_hex(8)}


@app.post("/safe/redeem")
def redeem_atomically():
    is_first = bool(sql("UPDATE coupon SET used = true WHERE NOT used RETURNING 1"))
    return {"ok": is_first, "receipt": secrets.token_hex(8)}


@app.post("/racy/sign")
def sign():
    if sql("SELECT 1 FROM nonce WHERE value = 'abc'"):
        return redirect("/refused")
    sql("INSERT INTO nonce VALUES ('abc') ON CONFLICT DO NOTHING")
    return redirect("/signed")


@app.post("/racy/refresh")
def refresh():
    """Each attempt is logged, the token is replaced by a random one, and only a cookie tells the answers apart."""
    sql("INSERT INTO attempt DEFAULT VALUES")
    response = redirect("/")
    if sql("SELECT 1 FROM login WHERE token = 'abc'"):
        token = secrets.token_hex(8)
        sql("UPDATE login SET token = %s", token)
        response.set_cookie("token", token)
    return response


@app.post("/racy/nuclear")
def launch():
    if not sql("SELECT 1 FROM permit"):
        return "", 403
    sql("SELECT use_permit()")
    return ""


@app.post("/racy/day/<int:lock>")
def book_day(lock):
    with psycopg.connect() as db:
        db.execute("SELECT pg_advisory_xact_lock(%s)", [lock])
        if db.execute("SELECT 1 FROM booking_view WHERE day = 5").fetchone():
            return "taken", 409
        db.execute("SELECT book(5)")
    return ""


@app.post("/racy/offer")
def buy_offer():
    if not sql("SELECT 1 FROM offer"):
        return "", 404
    [[sold]] = sql("SELECT sold FROM shop")
    sql("UPDATE shop SET sold = %s", sold + 1)
    return ""


@app.post("/safe/draft")
def number_draft():
    with psycopg.connect() as db:
        [draft] = db.execute("INSERT INTO draft DEFAULT VALUES RETURNING id").fetchone()
        [sold] = db.execute("UPDATE shop SET sold = sold + 1 RETURNING sold").fetchone()
        db.execute("INSERT INTO numbered VALUES (%s, %s)", [draft, sold])
    return ""


def visit(lock):
    with shared_connection.transaction():
        [visits] = shared_connection.execute(f"SELECT visits FROM shop {lock}").fetchone()
        shared_connection.execute("UPDATE shop SET visits = %s", [visits + 1])
    return ""


app.add_url_rule("/racy/visit", "racy", lambda: visit(""), methods=["POST"])
app.add_url_rule("/safe/visit", "safe", lambda: visit("FOR UPDATE"), methods=["POST"])


@app.post("/delegate")
def delegate():
    subprocess.run(["psql", "-c", "INSERT INTO seat VALUES (8)"], check=True)
    return ""


@app.post("/import")
def import_seats():
    with psycopg.connect() as db, db.cursor().copy("COPY seat FROM STDIN") as copy:
        copy.write_row([9])
    return ""
