"""``Live.verify_serializable``: the oracle that needs no check."""

import time
import urllib.request
import uuid
from unittest import mock

import pytest
from live_support import ACCOUNTS, connect_redis, deposit, sql

from everyway import UsageError
from everyway.testing import CounterexampleFound

pytestmark = pytest.mark.slow


def anomaly(live, actor, **options):
    with pytest.raises(CounterexampleFound):
        live.verify_serializable({"a": actor, "b": actor}, on=1, **options)
    return live.reports[-1].failure.message.removeprefix("no serial order ends like this: ")


def test_a_lost_update_is_found_and_a_row_lock_holds(live):
    sql(ACCOUNTS)
    assert anomaly(live, deposit) == "in account (id = 1), cents is 1 instead of 2"
    assert live.reports[-1].conflicts[0].pattern == "lost update"
    report = live.verify_serializable(dict.fromkeys("ab", lambda: deposit("FOR UPDATE")), on=1)
    assert (report.masked, report.as_json()["masked"]) == ((), [])
    assert live.verify_serializable(
        dict.fromkeys("ab", deposit), ignore_columns=["account.cents"], on=1
    ).masked == ("account.cents",)


def test_generated_values_are_masked_and_listed(live):
    sql("CREATE TABLE note (id serial PRIMARY KEY, token uuid, at timestamptz DEFAULT now(), text text)")

    def add():
        [[number]] = sql("INSERT INTO note (token, text) VALUES (%s, 'a') RETURNING id", uuid.uuid4())
        return {"status": 201, "id": number}

    report = live.verify_serializable({"a": add, "b": add}, on=1)
    assert report.masked == ("note.at", "note.id", "note.token", "results['a']['id']", "results['b']['id']")
    assert "Masked as generated values: note.at, note.id" in str(report)


def test_calls_to_fakes_and_mocks_are_outcomes(live):
    url, send, keys = live.service("bank", lambda request: "ok"), mock.Mock(name="send"), connect_redis()

    def pay():
        if not keys.get("paid"):
            time.sleep(1)  # the serial order waits for it
            keys.set("paid", "yes")
            urllib.request.urlopen(f"{url}/charges", b"").read()
            send()

    assert anomaly(live, pay) == (
        "bank POST /charges is called 2 times instead of 1; send is called 2 times instead of 1"
    )


def test_faults_and_a_serial_failure_are_errors(live):
    with pytest.raises(UsageError, match="takes no faults"):
        live.verify_serializable({"a": deposit, "b": deposit}, crashes=1)
    with pytest.raises(UsageError, match=r"ignore_columns has 'a\.nope'"):
        live.verify_serializable(
            dict.fromkeys("ab", lambda: sql("SELECT 1")), ignore_columns=["a.nope"], on=1
        )
    with pytest.raises(UsageError, match="even in the serial order a, then b, a fails"):
        live.verify_serializable({"a": lambda: 1 / 0, "b": deposit})
