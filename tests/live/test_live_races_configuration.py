"""``pytest --races`` respects how a project configures its database."""

import os
import socket
from types import SimpleNamespace

import pytest
from testkit.c_programs import compile_c
from testkit.pytest_processes import run_pytest

from everyway.live.races.environment import choose_database_url
from everyway.live.races.project import Project
from everyway.live.races.sqlite.dialect import find_foreign_keys_pragma

PRIVATE = "postgresql://postgres@127.0.0.1:40000/postgres"


@pytest.fixture
def choose(tmp_path, monkeypatch):
    def run(files, exported=None, needs_postgres=False, **variables):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        session = SimpleNamespace(
            database_url=PRIVATE, page=SimpleNamespace(), replaced_environment={"DATABASE_URL": exported}
        )
        with monkeypatch.context() as patch:
            patch.setattr(os, "environ", {"DATABASE_URL": PRIVATE, **variables})
            choose_database_url(session, Project(tmp_path), needs_postgres=needs_postgres)
            return os.environ.get("DATABASE_URL")

    return run


@pytest.mark.parametrize(
    "code",
    [
        'URL = getenv(\n  "DATABASE_URL",\n  "postgres://db/a_test",\n)',
        'URL = os.environ.get("DATABASE_URL", DEFAULT)',
        'URL = os.environ.get("DATABASE_URL") or "sqlite:///" + path',
        'os.environ.setdefault("DATABASE_URL", "sqlite://")',
        'URL = config("DATABASE_URL", default="sqlite://")',
        'DATABASE = dj_database_url.config(default="sqlite://")',
        'class Settings(BaseSettings):\n  database_url: str = "sqlite+aiosqlite://"',
        'class Settings(BaseSettings):\n  DATABASE_URL: str = Field(default="sqlite://")',
        'class Settings(BaseSettings):\n  url: str = Field("sqlite://", alias="DATABASE_URL")',
        'URL = os.getenv("DATABASE_URL")\nif not URL:\n  URL = "postgres://db/a"',
        'URL = environ["DATABASE_URL"] if "DATABASE_URL" in environ else "sqlite:///a.db"',
        'try:\n  URL = environ["DATABASE_URL"]\nexcept KeyError:\n  URL = "sqlite:///a.db"',
        'class Settings(BaseSettings):\n  database_url: str | None = None\nOWN = f"postgresql://{user}@db/a"',
        'class Settings(BaseSettings):\n  database_url: str | None = None\nOWN = URL.create("postgresql+asyncpg")',
    ],
)
def test_a_default_stays_in_force(choose, code):
    assert choose({"app/core/anything.py": code, "main.py": "from app.core import (\n  anything,\n)"}) is None


def test_a_default_in_a_configuration_file_of_flask_stays_in_force(choose):
    files = {"app.cfg": 'URL = getenv("DATABASE_URL", "sqlite://")', "setup.cfg": "[env]\nDATABASE_URL: x y"}
    assert choose(files) is None


@pytest.mark.parametrize(
    "code",
    [
        'URL = os.environ["DATABASE_URL"]',
        'URL = os.getenv("DATABASE_URL", "")',
        'URL = os.getenv("DATABASE_URL") or os.getenv("POSTGRES_URL")',
        '# URL = os.getenv("DATABASE_URL", "sqlite://")',
        'monkeypatch.setenv("DATABASE_URL", "sqlite://")',
        "class Settings(BaseSettings):\n  database_url: str",
        "class Settings(BaseSettings):\n  database_url: str = Field(...)",
        "DATABASE_URL = (",
        'URL = os.getenv("DATABASE_URL").replace("postgres://", "postgresql+psycopg://")',
        'URL = os.environ["DATABASE_URL"]\nCACHE = "sqlite:///cache.db"',
    ],
)
def test_a_project_without_a_value_gets_the_variable(choose, code):
    installed = {"venv/pyvenv.cfg": "", "venv/library.py": 'getenv("DATABASE_URL", "sqlite://")'}
    others = {
        "test_app.py": 'import app\nif os.getenv("DATABASE_URL"): create_engine("sqlite:///a.db")',
        "scripts/seed.py": 'URL = os.getenv("DATABASE_URL", "postgres://db/a")',
        ".env": "TEST_DATABASE_URL=sqlite://",
    }
    assert choose({"app.py": code, **others, **installed}) == PRIVATE


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "code", "words"),
    [
        ("conftest.py", 'assert "DATABASE_URL" not in os.environ', "set DATABASE_URL to its private server"),
        (
            "test_a.py",
            'os.getenv("DATABASE_URL", "sqlite://"), os.environ["DATABASE_URL"]',
            "did not set DATABASE_URL, because the project has a value for it in test_a.py:2.",
        ),
    ],
)
def test_a_failed_import_is_told_about_the_variable(tmp_path, file, code, words):
    files = {file: f"import os\n{code}"}
    assert f"--races {words}" in " ".join(run_pytest(tmp_path, files, "--races").split())


@pytest.mark.parametrize(
    "url",
    [
        "sqlite+aiosqlite:///a.db",
        "postgresql+asyncpg://app:1234@db:5433/shop",
        "postgres://app@db:6543/shop?sslmode=require",
    ],
)
def test_a_value_stays_in_force(choose, url):
    assert (choose({}, url), choose({".env": f'export DATABASE_URL="{url}"'})) == (url, None)


@pytest.mark.parametrize(
    ("file", "code", "is_loaded"),
    [
        ("a/b/test.env", 'load_dotenv("test.env")', True),
        ("a/b/config/variables", 'load_dotenv(BASE / "config" / "variables")', True),
        ("a/b/ci.env", 'load_dotenv(f"{stage}.env")', True),
        ("a/b/ci.env", 'config = SettingsConfigDict(env_file="ci.env")', True),
        ("config/ci.env", 'env.read_env("../../config/ci.env")', True),
        (".env", "load_dotenv()", True),
        (".env", "", False),
        ("a/b/production.env", "load_dotenv()", False),
        ("a/b/.env.example", 'load_dotenv(f".env.{stage}")', False),
    ],
)
def test_a_file_counts_if_the_project_loads_it(tmp_path, file, code, is_loaded):
    for name, text in {file: "DATABASE_URL=sqlite://", "a/b/settings.py": code}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert bool(Project(tmp_path / "a/b").find_own_url()) == is_loaded


def test_a_file_that_a_pytest_plugin_loads_stays_in_force(choose):
    assert (
        choose({"pytest.ini": "[pytest]\nenv_files =\n  ci.env", "ci.env": "DATABASE_URL=sqlite://"}) is None
    )


@pytest.mark.slow
def test_the_queries_of_djangos_error_report_are_not_the_views(tmp_path):
    pytest.importorskip("pytest_django")
    (tmp_path / "shop").mkdir()
    files = {
        "pytest.ini": "[pytest]\nDJANGO_SETTINGS_MODULE = settings\ndjango_debug_mode = true",
        "settings.py": """
            SECRET_KEY, INSTALLED_APPS, ROOT_URLCONF = "test", ["shop"], "shop.models"
            DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}}
        """,
        "shop/__init__.py": "",
        "shop/models.py": """
            from django import db, http, urls
            import django.db.models

            class Member(db.models.Model):
                name = db.models.TextField(unique=True)

            def join(request):
                if not Member.objects.filter(name="ann").exists():
                    Member.objects.create(name="ann")
                return http.HttpResponse()

            urlpatterns = [urls.path("join", join)]
        """,
        "test_shop.py": "def test_join(db, client): client.post('/join')",
    }
    output = " ".join(run_pytest(tmp_path, files, "--races", "-p", "pytest_django.plugin").split())
    assert "check then insert" in output.lower()
    assert "Catch it, or use get_or_create" in output


def test_a_worker_does_not_take_the_url_of_its_controller_for_the_projects(choose):
    outer = PRIVATE.replace("40000", "40001")
    assert choose({}, outer, EVERYWAY_PRIVATE_DATABASE_URL=outer) == PRIVATE


def test_an_example_selects_the_driver_and_the_names(choose):
    files = {".env.example": "DATABASE_URL=postgresql+asyncpg://u:${P}@db:5432/app"}
    assert choose(files) == "postgresql+asyncpg://u@127.0.0.1:40000/app"


def test_a_setup_command_does_not_migrate_the_projects_sqlite_file(choose):
    assert choose({".env": "DATABASE_URL=sqlite:///a.db"}, needs_postgres=True) == PRIVATE


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ('def listener(connection, _): connection.execute("PRAGMA foreign_keys = ON")', True),
        ('PRAGMAS = {"foreign_keys": 1}', True),
        ('PRAGMAS = ["journal_mode=WAL", "foreign_keys=on"]', True),
        ('# execute("PRAGMA foreign_keys=ON")', False),
        ('execute("PRAGMA foreign_keys=OFF")', False),
        ('execute("PRAGMA journal_mode=WAL; PRAGMA foreign_keys(true);")', True),
        ('PRAGMAS = [("foreign_keys", "ON")]', True),
        ('"""PRAGMA foreign_keys = ON"""', False),
        ('log("We never send PRAGMA foreign_keys = ON, so orphans are possible.")', False),
        ("owner = relationship(foreign_keys=[owner_id])", False),
    ],
)
def test_foreign_keys_are_on_whoever_decides_to_send_the_pragma(tmp_path, code, expected):
    (tmp_path / "pragmas.py").write_text(code)
    (tmp_path / "conftest.py").write_text("import pragmas")
    (tmp_path / "export.py").write_text('execute("PRAGMA foreign_keys = ON")')  # a script
    assert find_foreign_keys_pragma(Project(tmp_path)) == ("pragmas.py:1" if expected else "")


OWN_SERVER = """
import asyncio, os, asyncpg

async def find_role(url):
    connection = await asyncpg.connect(url)
    role = await connection.fetchval("SELECT current_user")
    await connection.close()
    return role

def test_tls():
    asyncio.run(find_role(os.environ["DATABASE_URL"]))

def test_port(live):
    url, _ = os.environ["DATABASE_URL"].split("?")
    assert asyncio.run(find_role(url)) == "app"
    actors = dict.fromkeys("ab", lambda: asyncio.run(find_role(url)))
    live.verify(actors, lambda run: run.results["a"] == "app")
"""


@pytest.mark.slow
def test_a_url_with_another_port_and_tls_stays_and_never_reaches_its_server(tmp_path):
    pytest.importorskip("asyncpg")
    with socket.create_server(("127.0.0.1", 0)) as server:
        url = f"postgresql://app@127.0.0.1:{server.getsockname()[1]}/shop?sslmode=require"
        output = run_pytest(tmp_path, {"test_own.py": OWN_SERVER}, "-q", "--races", DATABASE_URL=url)
        server.setblocking(False)
        with pytest.raises(BlockingIOError):
            server.accept()
    assert output.splitlines()[-1].startswith("1 failed, 1 passed"), output
    assert "FAILED test_own.py::test_tls" in output
    assert "The private server has no TLS." in output


BLOG = """
import os, sqlite3, subprocess
from sqlalchemy import create_engine, event

def test_foreign_keys_cascade():
    engine = create_engine(os.getenv("DATABASE_URL", "sqlite://"), connect_args={"check_same_thread": False})

    @event.listens_for(engine, "connect")
    def check_keys(connection, _):
        if isinstance(connection, sqlite3.Connection):
            connection.execute("PRAGMA foreign_keys=ON")

    with engine.begin() as db:
        run = db.exec_driver_sql
        run("CREATE TABLE post (id int PRIMARY KEY, parent int REFERENCES post ON DELETE CASCADE)")
        run("INSERT INTO post VALUES (1, NULL), (2, 1)")
        run("DELETE FROM post WHERE id = 1")
        assert run("SELECT id FROM post").all() == []

def test_a_static_program_gets_the_private_url():
    for variables in (None, {**os.environ, "DATABASE_URL": "postgres:///shop"}):
        assert subprocess.check_output("./program", env=variables).startswith(b"postgresql://postgres@127.0.0.1:")

def test_a_live_test_has_the_variable(live):
    assert os.environ["DATABASE_URL"] == live.database_url
"""


@pytest.mark.slow
def test_a_project_whose_default_is_sqlite_with_foreign_keys(tmp_path):
    pytest.importorskip("sqlalchemy")
    source = '#include <stdio.h>\n#include <stdlib.h>\nint main() { puts(getenv("DATABASE_URL")); }'
    compile_c(tmp_path, source, "-static")
    output = run_pytest(tmp_path, {"test_blog.py": BLOG}, "-q", "--races")
    assert output.splitlines()[-1].startswith("3 passed"), output
    assert "Foreign keys were turned on for all engines, because of test_blog.py:11." in output
