"""Tests that Django wraps in a transaction: their uncommitted rows are the actors' starting data."""

import sys
from types import SimpleNamespace

import pytest
from testkit.pytest_processes import run_pytest

from everyway.live import UnsupportedError

SETTINGS = """
    INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth"]
    DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "app"}}
"""
TESTS = """
    import uuid
    import pytest
    from django.contrib.auth.models import Group, User
    from django.db import connection, transaction
    from django.test import TestCase
    from everyway.live import UnsupportedError
    from everyway.live.interpreters.transfer import Transfer

    def names():
        return sorted(Group.objects.values_list("name", flat=True))

    def join():
        with transaction.atomic():
            user, _ = User.objects.get_or_create(first_name="Zoë", defaults={"username": uuid.uuid4().hex})
            user.groups.add(Group.objects.get(name="staff"))
            transaction.on_commit(lambda: Group.objects.filter(name="old").update(name="new"))

    class Races(TestCase):
        @pytest.fixture(autouse=True)
        def _live(self, live):
            self.live = live

        @classmethod
        def setUpTestData(cls):
            Group.objects.create(name="staff")

        def test_actors_commit_and_the_test_keeps_its_rows(self):
            Group.objects.create(name="old")
            report = self.live.verify({"a": join}, lambda: (names(), User.objects.get().groups.get().name), on=1)
            assert list(report.returned) == [(["new", "staff"], "staff")]
            assert (names(), User.objects.count()) == (["old", "staff"], 0)
            assert __file__ in Transfer.of(report.scenario).test_files  # despite the test case's own patches

        def test_a_race_is_found(self):
            assert names() == ["staff"]
            report = self.live.explore({"a": join, "b": join}, lambda: User.objects.count() == 1, on=1)
            assert report.outcome.value == "violated"

        def test_an_uncommitted_table_is_refused(self):
            connection.cursor().execute("CREATE TABLE extra (id int)")
            with pytest.raises(UnsupportedError, match="changed the schema in the transaction that wraps it"):
                self.live.verify({"a": join})
            assert names() == ["staff"]

    @pytest.mark.django_db
    def test_the_marker_without_transaction(live):
        Group.objects.create(name="staff")
        live.verify({"a": join}, lambda: User.objects.count() == 1, on=1)

    def test_the_db_fixture(db, live):
        Group.objects.create(name="staff")
        live.verify({"a": join}, lambda: User.objects.count() == 1, on=1)
"""


@pytest.mark.slow
def test_uncommitted_rows_of_a_test_case(tmp_path):
    pytest.importorskip("pytest_django")
    files = {"settings.py": SETTINGS, "test_races.py": TESTS}
    output = run_pytest(tmp_path, files, "-p", "pytest_django.plugin", "--ds=settings", "--nomigrations")
    assert " 5 passed" in output.splitlines()[-1], output


def test_django_before_4_1_is_refused(live, monkeypatch):
    django = SimpleNamespace(
        VERSION=(4, 0, 10), __version__="4.0.10", settings=SimpleNamespace(configured=True)
    )
    for name in ("django", "django.conf", "django.test"):
        monkeypatch.setitem(sys.modules, name, django)
    with pytest.raises(UnsupportedError, match=r"needs Django 4\.1 or later, but 4\.0\.10 is installed"):
        live.verify({"a": lambda: None}, on=1)
    monkeypatch.undo()
