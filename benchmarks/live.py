"""The speed and the memory of everyway.live: pytest -s benchmarks/live.py"""

import os
import time

import psutil
import redis
from sqlalchemy import create_engine, orm


class Base(orm.DeclarativeBase):
    """The schema."""


class Account(Base):
    """One row that all transactions update."""

    __tablename__ = "account"
    id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
    cents: orm.Mapped[int]


def test_three_sqlalchemy_transactions(live):
    """Print the schedules a second on one core, with and without the cache of reactions."""
    engine = create_engine(live.database_url.replace(":", "+psycopg2:", 1))
    Base.metadata.create_all(engine)
    with orm.Session(engine) as session, session.begin():
        session.add(Account(id=1, cents=0))

    def deposit():
        with orm.Session(engine) as session, session.begin():
            session.get(Account, 1).cents += 1

    def balance():
        with orm.Session(engine) as session:
            return session.get(Account, 1).cents

    for cache, limit in ((True, 1000), (False, 20)):
        report = live.explore(dict.fromkeys("abc", deposit), balance, on=1, cache=cache, max_schedules=limit)
        print(f"\ncache={cache}: {report!r}, {report.schedules / report.seconds:.0f} a second")


def test_memory_over_ten_thousand_schedules(live):
    """Print the scheduler's resident memory after each 2,000 schedules."""
    client, megabytes = redis.from_url(os.environ["REDIS_URL"]), {}

    def write():
        for _ in range(4):
            client.set("key", 1)

    def measure(progress):
        megabytes.setdefault(progress.schedules // 2000 * 2000, psutil.Process().memory_info().rss >> 20)

    began = time.monotonic()
    live.explore(dict.fromkeys("abc", write), on=1, max_schedules=10_500, within="10min", on_progress=measure)
    print(f"\nMB by schedules: {megabytes}, in {time.monotonic() - began:.0f} s")
