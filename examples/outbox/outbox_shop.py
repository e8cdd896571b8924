"""The local message table (transactional outbox): a shop, a relay, and a warehouse that consumes the messages.

Orders and the outbox are in PostgreSQL, and the broker is a Redis list. Nothing here knows about everyway.
"""

import os
import time

import psycopg
import redis

SCHEMA = """
CREATE TABLE orders (id int PRIMARY KEY);
CREATE TABLE outbox (id serial PRIMARY KEY, order_id int NOT NULL);
CREATE TABLE inbox (order_id int PRIMARY KEY);
CREATE TABLE shipments (order_id int NOT NULL);
"""
QUEUE = "orders"
POLL_SECONDS = 1
INSERT_ORDER = "INSERT INTO orders VALUES (%s) ON CONFLICT DO NOTHING"


def connect_database():
    """Return a connection that commits at the end of a ``with`` block."""
    return psycopg.connect(os.environ["DATABASE_URL"])


def connect_broker():
    """Return a client of the broker."""
    return redis.Redis.from_url(os.environ["REDIS_URL"])


def place_order_with_dual_write(order_id):
    """Commit the order, and then publish it. A crash in between loses the message."""
    with connect_database() as db:
        is_new = db.execute(INSERT_ORDER, (order_id,)).rowcount
    if is_new:
        connect_broker().rpush(QUEUE, order_id)


def place_order(order_id):
    """Commit the order and its message in one transaction."""
    with connect_database() as db:
        if db.execute(INSERT_ORDER, (order_id,)).rowcount:
            db.execute("INSERT INTO outbox (order_id) VALUES (%s)", (order_id,))


def relay():
    """Move messages from the outbox to the broker. A crash after publishing repeats the message."""
    db, broker = connect_database(), connect_broker()
    while True:
        with db.transaction():
            for [order_id] in db.execute("DELETE FROM outbox RETURNING order_id").fetchall():
                broker.rpush(QUEUE, order_id)
        time.sleep(POLL_SECONDS)


def consume(*, is_idempotent):
    """Ship each order in the queue. A message is removed only after its transaction has committed."""
    db, broker = connect_database(), connect_broker()
    while True:
        while (message := broker.lindex(QUEUE, 0)) is not None:
            with db.transaction():
                remember = "INSERT INTO inbox VALUES (%s) ON CONFLICT DO NOTHING"
                if not is_idempotent or db.execute(remember, (int(message),)).rowcount:
                    db.execute("INSERT INTO shipments VALUES (%s)", (int(message),))
            broker.lpop(QUEUE)
        time.sleep(POLL_SECONDS)
