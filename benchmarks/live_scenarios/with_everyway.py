"""The ORM scenarios for everyway.live. The others are in tests/live/public_bugs.py."""

from orm_code import django_tags, sqlalchemy_account


def test_django(live):
    """Without a unique constraint, get_or_create creates two rows."""
    tags = django_tags()

    def check():
        assert tags.count() == 1

    live.verify({"a": tags.add, "b": tags.add}, check, on=1)


def test_sqlalchemy(live):
    """Two transactions that read and then write lose an update."""
    account = sqlalchemy_account()

    def check():
        assert account.balance() == 2

    live.verify({"a": account.deposit, "b": account.deposit}, check, on=1)
