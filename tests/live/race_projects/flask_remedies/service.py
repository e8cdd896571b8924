"""Each route has a race for which the obvious remedy is wrong."""

import os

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
    if not sql("SELECT id FROM cart WHERE buyer = 1 AND state = 'open' AND deleted IS NULL"):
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
