"""The plugin in pytest processes of its own: servers, isolation between tests, Django, Alembic and xdist."""

import signal
from pathlib import Path

import live_support  # noqa: F401  # skips this module without the servers
import psutil
import pytest
from testkit.pytest_processes import run_pytest, start_pytest

pytestmark = pytest.mark.slow


def test_other_tests_pay_nothing(tmp_path):
    test = """
        import os, sys, pytest

        @pytest.fixture
        def live():
            return "the user's own fixture"

        def test_untouched(live):
            assert "everyway.live" not in sys.modules and "PGHOST" not in os.environ
    """
    assert "1 passed" in run_pytest(tmp_path, {"test_other.py": test})


def test_a_missing_server_gives_one_message(tmp_path):
    test = """
        import os, redis

        def test_it(live):
            redis.from_url(os.environ["REDIS_URL"]).ping()
    """
    output = run_pytest(tmp_path, {"test_missing.py": test}, PATH=str(tmp_path))
    assert "Redis is not installed: neither redis-server nor valkey-server is on PATH" in output
    assert "ConnectionError" not in output


@pytest.mark.campaign
def test_django_with_migrations_under_xdist(tmp_path):
    pytest.importorskip("pytest_django")
    files = {
        "pytest.ini": "[pytest]\nDJANGO_SETTINGS_MODULE = settings\npythonpath = .",
        "settings.py": """
            INSTALLED_APPS = ["blog"]
            DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "blog"}}
        """,
        "blog/__init__.py": "",
        "blog/models.py": """
            from django.db import models

            class Tag(models.Model):
                id = models.AutoField(primary_key=True)
                name = models.TextField()
                slug = models.TextField(unique=True, null=True)
        """,
        "blog/migrations/__init__.py": "",
        "blog/migrations/0001_initial.py": """
            from django.db import migrations

            class Migration(migrations.Migration):
                operations = [migrations.RunSQL("CREATE TABLE blog_tag (id serial, name text, slug text UNIQUE)")]
        """,
        "test_tags.py": """
            import pytest
            from blog.models import Tag

            @pytest.mark.parametrize("field", ["name", "slug"])
            def test_one_tag(live, field):
                def add():
                    Tag.objects.get_or_create(**{field: "python"})

                def check():
                    assert Tag.objects.count() == 1

                live.verify({"a": add, "b": add}, check, on=1)
        """,
    }
    output = run_pytest(
        tmp_path, files, "-p", "pytest_django.plugin", "-p", "xdist.plugin", "-n2", "--everyway-diagrams=out"
    )
    assert "1 failed, 1 passed" in output, output
    assert "the check fails at test_tags.py:11: assert 2 == 1" in output
    assert "test_tags.py:8  INSERT INTO" in output
    assert "test_one_tag[slug]\n  Holds for every order of the requests of a and b" in output
    assert sorted(path.suffix for path in (tmp_path / "out").iterdir()) == [
        ".html",
        ".json",
        ".schedule",
        ".svg",
    ]


def test_alembic_migrates_once_and_each_test_starts_from_its_result(tmp_path):
    pytest.importorskip("alembic")
    files = {
        "pytest.ini": "[pytest]\neveryway_live = postgres",
        "alembic.ini": "[alembic]\nscript_location = migrations",
        "app.py": """
            import os, sqlalchemy

            engine = sqlalchemy.create_engine(os.environ["DATABASE_URL"].replace(":", "+psycopg:", 1))

            def run(statement):
                with engine.begin() as db:
                    return db.exec_driver_sql(statement).rowcount
        """,
        "migrations/env.py": """
            from alembic import context
            from app import engine

            with engine.begin() as db:
                context.configure(connection=db)
                context.run_migrations()
        """,
        "migrations/versions/first.py": """
            from alembic import op

            revision, down_revision = "first", None

            def upgrade():
                op.execute("CREATE TABLE item AS SELECT 1 AS id")
        """,
        "test_items.py": """
            import subprocess, sys, pytest
            from app import run

            @pytest.fixture(scope="session", autouse=True)
            def schema():
                subprocess.run([sys.executable, "-m", "alembic", "upgrade", "head"], check=True)

            @pytest.mark.parametrize("attempt", [1, 2])
            def test_items(live, attempt):
                run("CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE extra (id serial PRIMARY KEY, m mood)")
                run("CREATE UNIQUE INDEX one ON item (id); INSERT INTO item VALUES (2)")
                live.verify({"a": lambda: run("INSERT INTO item VALUES (3)")}, lambda: run("TABLE item") == 3)
                assert live._session.redis is None
        """,
    }
    output = run_pytest(tmp_path, files)
    assert "2 passed" in output, output


@pytest.mark.sampled(1)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_no_process_or_file_outlives_an_interrupted_search(tmp_path, number):
    test = """
        import os, psycopg, redis

        def test_endless(live):
            with psycopg.connect() as db:
                db.execute("CREATE TABLE t AS SELECT 1 AS n")

            def actor():
                for _ in range(20):
                    redis.from_url(os.environ["REDIS_URL"]).incr("n")
                    with psycopg.connect() as db:
                        db.execute("UPDATE t SET n = n + 1")

            def announce(progress):
                print("searching in", os.environ["PGHOST"], flush=True)

            live.verify({"a": actor, "b": actor}, on=1, on_progress=announce, within="10min")
    """
    process = start_pytest(tmp_path, {"test_endless.py": test}, "-s")
    folder = Path(next(line for line in process.stdout if "searching in" in line).split()[-1])
    descendants = psutil.Process(process.pid).children(recursive=True)
    process.send_signal(number)
    output = process.communicate()[0]
    psutil.wait_procs(descendants, timeout=60)
    assert [one for one in descendants if one.is_running() and one.status() != psutil.STATUS_ZOMBIE] == []
    assert not folder.exists()
    assert ("the search was interrupted" in output) == (number == signal.SIGINT)
