"""``pytest --races`` respects how a project configures its database."""

import os
from types import SimpleNamespace

import pytest
from test_live_processes import compile_c
from test_live_races_projects import run_pytest

from everyway.live.races.environment import choose_database_url
from everyway.live.races.project import Project

PRIVATE = "postgresql://postgres@127.0.0.1:40000/postgres"


@pytest.fixture
def choose(tmp_path, monkeypatch):
    def run(files, exported=None, needs_postgres=False):
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
        session = SimpleNamespace(database_url=PRIVATE, replaced_environment={"DATABASE_URL": exported})
        with monkeypatch.context() as patch:
            patch.setattr(os, "environ", {"DATABASE_URL": PRIVATE})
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
    ],
)
def test_a_default_stays_in_force(choose, code):
    assert choose({"app/core/anything.py": code}) is None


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
    ],
)
def test_a_project_without_a_value_gets_the_variable(choose, code):
    installed = {"venv/pyvenv.cfg": "", "venv/library.py": 'getenv("DATABASE_URL", "sqlite://")'}
    assert choose({"app.py": code, ".env": "TEST_DATABASE_URL=sqlite://", **installed}) == PRIVATE


@pytest.mark.parametrize("url", ["sqlite+aiosqlite:///a.db", "postgresql+asyncpg://app:1234@db:5433/shop"])
def test_a_value_stays_in_force(choose, url):
    assert (choose({}, url), choose({".env": f'export DATABASE_URL="{url}"'})) == (url, None)


@pytest.mark.parametrize("rest", [":6543/shop", "/shop?sslmode=require"])
def test_a_url_that_is_not_redirected_gets_the_private_address(choose, rest):
    assert choose({}, f"postgres://app:secret@db{rest}") == "postgres://app@127.0.0.1:40000/shop"


def test_an_example_selects_the_driver_and_the_names(choose):
    files = {".env.example": "DATABASE_URL=postgresql+asyncpg://u:${P}@db:5432/app"}
    assert choose(files) == "postgresql+asyncpg://u@127.0.0.1:40000/app"


def test_a_setup_command_does_not_migrate_the_projects_sqlite_file(choose):
    assert choose({".env": "DATABASE_URL=sqlite:///a.db"}, needs_postgres=True) == PRIVATE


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
    (tmp_path / "test_blog.py").write_text(BLOG)
    run = run_pytest(tmp_path, "-q", "--races")
    assert run.output.splitlines()[-1].startswith("3 passed"), run.output
