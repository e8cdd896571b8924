"""The Django and SQLAlchemy code that both tools test. Each function imports only its own library."""

import os
from types import SimpleNamespace


def django_tags():
    """Create a table without a unique constraint; return functions that add a tag, count and reset."""
    import django
    from django.conf import settings
    from django.db import connection, models

    settings.configure(DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}})
    django.setup()

    class Tag(models.Model):
        name = models.TextField()

        class Meta:
            app_label = "blog"

    with connection.schema_editor() as editor:
        editor.create_model(Tag)
    return SimpleNamespace(
        add=lambda: Tag.objects.get_or_create(name="python"),
        count=Tag.objects.count,
        reset=lambda: Tag.objects.all().delete(),
    )


def sqlalchemy_account():
    """Create an empty account; return the engine and functions that deposit, read the balance and reset."""
    from sqlalchemy import create_engine, orm

    class Base(orm.DeclarativeBase):
        pass

    class Account(Base):
        __tablename__ = "account"
        id: orm.Mapped[int] = orm.mapped_column(primary_key=True)
        cents: orm.Mapped[int]

    engine = create_engine(os.environ["DATABASE_URL"].replace(":", "+psycopg2:", 1))

    def deposit():
        with orm.Session(engine) as session:
            session.get(Account, 1).cents += 1
            session.commit()

    def balance():
        with orm.Session(engine) as session:
            return session.get(Account, 1).cents

    def reset():
        with orm.Session(engine) as session, session.begin():
            session.merge(Account(id=1, cents=0))

    Base.metadata.create_all(engine)
    reset()
    return SimpleNamespace(engine=engine, deposit=deposit, balance=balance, reset=reset)
