"""Scenarios that fail. Each function prepares the servers, and returns the actors and the check."""

import contextlib
import os

import psycopg
import redis


def sql(statement):
    with psycopg.connect() as connection:
        cursor = connection.execute(statement)
        return cursor.fetchone()[0] if cursor.description else None


def cache():
    return redis.Redis.from_url(
        os.environ["REDIS_URL"], retry=redis.retry.Retry(redis.backoff.NoBackoff(), 0)
    )


def lost_update():
    sql("CREATE TABLE account AS SELECT 0 AS cents")

    def deposit():
        cents = sql("SELECT cents FROM account")
        sql(f"UPDATE account SET cents = {cents + 1}")

    def check():
        assert sql("SELECT cents FROM account") == 2

    return {"a": deposit, "b": deposit}, check


def retried_increment():
    def increment():
        for _ in range(2):
            with contextlib.suppress(redis.ConnectionError):
                cache().incr("count")
                return

    def check():
        assert cache().get("count") == b"1"

    return {"a": increment}, check


def dropped_write():
    def write():
        with contextlib.suppress(redis.ConnectionError):
            cache().set("count", 1)

    def check():
        assert cache().get("count") == b"1"

    return {"a": write}, check
