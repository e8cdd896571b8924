"""The PostgreSQL server that everyway starts."""

import subprocess
import sys
import time
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest

from everyway import UsageError
from everyway.code.databases.postgres.server import own_server

pytestmark = pytest.mark.slow

PROGRAM = """
from everyway.code.databases.postgres.server import own_server
print(own_server(), flush=True)
input()
"""


@pytest.mark.usefixtures("installed_postgres")
def test_the_server_ends_even_when_its_program_is_killed():
    command = [sys.executable, "-c", PROGRAM]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
        url = program.stdout.readline().strip()
        (folder,) = map(Path, parse_qs(urlsplit(url).query)["host"])
        assert (folder / "data").exists()
        program.kill()
    for _ in range(1000):
        if not folder.exists():
            return
        time.sleep(0.05)
    pytest.fail(f"{folder} is still there")


@pytest.mark.slow
def test_an_unused_fork_for_replays_does_not_keep_the_server_alive():
    program = """
import weakref
from everyway.code.clean_replay import CleanReplay
from everyway.code.databases.postgres.server import own_server
from everyway.support import supervisor

supervisor.RELEASE_SECONDS = 1000
weakref.finalize(weakref, int)  # finalizers now run after the server's exit handler
print(own_server(), flush=True)
replay = CleanReplay([])
"""
    url = subprocess.check_output([sys.executable, "-c", program], text=True, timeout=120)
    (folder,) = parse_qs(urlsplit(url).query)["host"]
    assert not Path(folder).exists()


def test_without_postgresql_it_says_how_to_install_it(monkeypatch):
    monkeypatch.setattr("shutil.which", lambda *_, **__: None)
    with pytest.raises(UsageError, match=r"PostgreSQL is not installed.* 'apt install postgresql'.*url="):
        own_server.__wrapped__()


def test_on_windows_it_says_to_pass_a_url(monkeypatch):
    monkeypatch.delattr("os.geteuid", raising=False)
    with pytest.raises(UsageError, match=r"cannot start a PostgreSQL server on Windows.* pass url="):
        own_server.__wrapped__()
