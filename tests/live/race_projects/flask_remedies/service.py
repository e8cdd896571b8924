"""Each route has a race for which the obvious remedy is wrong."""

import os
import random
from datetime import timedelta

import psycopg
from flask import Flask, request

app = Flask(__name__)


def sql(text, *values):
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as connection:
        cursor = connection.execute(text, values or None)
        return cursor.fetchall() if cursor.description else None


@app.post("/advance")
def advance():
    """The history is only shown. The decision rests on the ticket."""
    [[stage]] = sql("SELECT stage FROM ticket WHERE id = 1")
    earlier = sql("SELECT id FROM history WHERE ticket = 1")
    if stage == request.args["to"]:
        return "no change", 409
    sql("UPDATE ticket SET stage = %s WHERE id = 1", request.args["to"])
    sql("INSERT INTO history (ticket) VALUES (1)")
    return {"steps": len(earlier) + 1}


@app.post("/cart")
def open_cart():
    if not sql(
        "SELECT id FROM cart WHERE buyer = 1 AND state = 'open' AND deleted IS NULL AND state = 'open'"
    ):
        sql("INSERT INTO cart (buyer, state) VALUES (1, 'open')")
    return "ok"


@app.post("/gift")
def send_gift():
    """Another buyer has two gifts already."""
    if not sql("SELECT id FROM gift WHERE buyer = 1"):
        sql("INSERT INTO gift (buyer) VALUES (1)")
    return "ok"


@app.post("/seats")
def add_seats():
    """One request inserts two rows that match its check."""
    if not sql("SELECT id FROM seat WHERE hall = 1"):
        sql("INSERT INTO seat (hall) VALUES (1), (1)")
    return "ok"


@app.post("/join")
def join():
    if not sql("SELECT id FROM member WHERE name = 'ann'"):
        sql("INSERT INTO member (name) VALUES ('ann')")
    return "ok"


@app.post("/double")
def double():
    """The lock ends with its statement, and the change is no increment."""
    [[cents]] = sql("SELECT cents FROM stake WHERE id = 1 FOR UPDATE")
    sql("UPDATE stake SET cents = %s WHERE id = 1", 2 * cents)
    return "ok"


@app.post("/spend")
def spend():
    """An increment alone would overdraw the wallet."""
    [[cents]] = sql("SELECT cents FROM wallet WHERE id = 1")
    if cents >= 40:
        sql("UPDATE wallet SET cents = %s WHERE id = 1", cents - 40)
    return "ok"


@app.post("/tag")
def tag():
    """A tag has no parent."""
    if not sql("SELECT id FROM tag WHERE upper(name) = upper('Tea')"):
        sql("INSERT INTO tag (name) VALUES ('Tea')")
    return "ok"


@app.post("/extend")
def extend():
    """Only a date is lost."""
    [[until]] = sql("SELECT until FROM plan WHERE id = 1")
    sql("UPDATE plan SET until = %s WHERE id = 1", until + timedelta(days=30))
    return "ok"


@app.post("/visit")
def visit():
    """There is no race, although the two dates may come from different requests."""
    for column in ("soon", "later"):
        sql(
            f"UPDATE visit SET {column} = now() + %s WHERE id = 1", timedelta(seconds=random.randrange(10**6))
        )
    return "ok"


@app.post("/purge")
def purge():
    """It cannot be sent again, since its file is gone."""
    sql("DELETE FROM upload")
    os.remove("upload.bin")
    return "ok"
