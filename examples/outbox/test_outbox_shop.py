"""Three designs under one crash, against a real PostgreSQL and Redis: pytest examples/outbox"""

import shutil

import pytest

pytest.importorskip("psycopg")
pytest.importorskip("redis")
import outbox_shop as shop

from everyway.testing import CounterexampleFound

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(
        not (shutil.which("redis-server") or shutil.which("valkey-server")), reason="needs Redis"
    ),
]


@pytest.fixture(autouse=True)
def schema(live):
    with shop.connect_database() as db:
        db.execute(shop.SCHEMA)


def shipped_once():
    with shop.connect_database() as db:
        [shipments] = db.execute("SELECT count(*) FROM shipments").fetchone()
    assert shipments == 1


def with_outbox(*, is_idempotent):
    return {
        "shop": lambda: shop.place_order(1),
        "relay": shop.relay,
        "warehouse": lambda: shop.consume(is_idempotent=is_idempotent),
    }


def test_the_dual_write_loses_a_message(live):
    actors = {
        "shop": lambda: shop.place_order_with_dual_write(1),
        "warehouse": lambda: shop.consume(is_idempotent=True),
    }
    with pytest.raises(CounterexampleFound, match="assert 0 == 1"):
        live.verify(actors, shipped_once, crashes=1, restarts=1, forever=["warehouse"])


def test_the_relay_delivers_twice_after_a_crash(live):
    actors = with_outbox(is_idempotent=False)
    with pytest.raises(CounterexampleFound, match="assert 2 == 1"):
        live.verify(
            actors, shipped_once, crashes="1:relay", restarts=1, forever=["relay", "warehouse"], run_for=2.5
        )


def test_the_idempotent_consumer_ships_once(live):
    shop.place_order(1)
    actors = with_outbox(is_idempotent=True)
    del actors["shop"]
    live.verify(
        actors, shipped_once, crashes=1, restarts=1, forever=list(actors), run_for=2.5, within="10min"
    )
