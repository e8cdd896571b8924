"""The speed of everyway.live: pytest -s benchmarks/live.py"""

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
