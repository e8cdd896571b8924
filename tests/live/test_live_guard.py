"""A test that uses ``live`` sends nothing to another PostgreSQL or Redis. Each such server here is the test's own."""

import asyncio
import os
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import urllib.parse
from contextlib import suppress
from pathlib import Path

import pytest
from live_support import connect_redis, psycopg, redis, sql
from testkit.pytest_processes import run_pytest

from everyway import UsageError
from everyway.live.postgres.server import PostgresServer
from everyway.live.redis.server import RedisServer
from everyway.live.shim import map_page


@pytest.fixture(params=["tcp", "unix"])
def listener(request):
    """A socket that accepts connections and never answers."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        is_tcp = request.param == "tcp"
        address = ("127.0.0.1", 0) if is_tcp else f"{folder}/.s.PGSQL.1"
        with socket.create_server(address, family=socket.AF_INET if is_tcp else socket.AF_UNIX) as server:
            yield server


def host_and_port(listener):
    address = listener.getsockname()
    return address if isinstance(address, tuple) else (os.path.dirname(address), 1)


def received(listener):
    """Return what each client has sent."""
    found = []
    listener.setblocking(False)
    with suppress(BlockingIOError):
        while True:
            with listener.accept()[0] as connection:
                found.append(connection.recv(1 << 16, socket.MSG_DONTWAIT))
    return found


def use_psycopg(host, port):
    psycopg.connect(host=host, port=port)


def use_psycopg2(host, port):
    pytest.importorskip("psycopg2").connect(host=host, port=port, sslmode="disable")


def use_asyncpg(host, port):
    asyncio.run(pytest.importorskip("asyncpg").connect(host=host, port=port))


def use_pg8000(host, port):
    where = {"unix_sock": f"{host}/.s.PGSQL.1"} if port == 1 else {"host": host, "port": port}
    pytest.importorskip("pg8000").connect("postgres", **where)


def use_redis(host, port):
    redis.from_url(f"unix://{host}/.s.PGSQL.1" if port == 1 else f"redis://{host}:{port}").flushall()


@pytest.mark.parametrize("use", [use_psycopg, use_psycopg2, use_asyncpg, use_pg8000, use_redis])
def test_no_driver_sends_a_byte_and_verify_names_the_setting(live, listener, use):
    with pytest.raises(Exception, match=r"(?i)denied|closed|network|lost"):
        use(*host_and_port(listener))
    assert set(received(listener)) == {b""}
    with pytest.raises(UsageError, match="everyway_live = postgres redis"):
        live.verify({"a": lambda: None})


def client_hello(*protocols):
    context, outgoing = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), ssl.MemoryBIO()
    context.set_alpn_protocols(protocols)
    with suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname="localhost").do_handshake()
    return outgoing.read()


MESSAGES = {
    "query": (b"Q\0\0\0\x11DROP TABLE t\0", "a PostgreSQL server"),
    "command": (b"*1\r\n$8\r\nFLUSHALL\r\n", "a Redis server"),
    "inline": (b"flushall\r\n", "a Redis server"),
    "capitals": (b"LPUSH jobs 1\r\n", "a Redis server"),
    "tls": (client_hello(), "an encrypted service"),
    "tls-record": (b"\x17\3\3\0\1x", "an encrypted service"),
    "https": (client_hello("http/1.1"), ""),
    "http": (b"DELETE / HTTP/1.1\r\n\r\n", ""),
    "smtp": (b"EHLO localhost\r\n", ""),
    "memcached": (b"set key 0 0 1\r\nx\r\n", ""),
    "amqp": (b"AMQP\0\0\x09\1", ""),
    "kafka": (b"\0\0\0\x0e\0\3\0\0\0\0\0\1\xff\xff\0\0\0\0", ""),
}


@pytest.mark.parametrize("kind", MESSAGES)
def test_a_server_is_recognised_by_its_protocol(live, kind):
    message, expected = MESSAGES[kind]
    senders = [
        lambda client: client.send(message),
        lambda client: client.sendmsg([b"", message]),
        lambda client: os.write(client.fileno(), message),
        lambda client: os.writev(client.fileno(), [message]),
    ]
    with socket.create_server(("127.0.0.1", 0)) as server:
        for send in senders:
            with socket.create_connection(server.getsockname()) as client, suppress(PermissionError):
                send(client)
            refusal = live._session.take_refusal()[0]
            assert refusal.startswith(f"The test tried to use {expected}") if expected else not refusal
            assert received(server) == [b"" if expected else message]


@pytest.mark.parametrize("listener", ["tcp"], indirect=True)
@pytest.mark.parametrize("start", ["inherit", "own environment", "system"])
def test_a_subprocess_is_guarded_too(live, listener, start):
    host, port = host_and_port(listener)
    program = f"import socket; socket.create_connection(({host!r}, {port})).send(b'*1')"
    if start == "system":
        assert os.system(f'{sys.executable} -S -c "{program}" 2>/dev/null')
    else:
        variables = None if start == "inherit" else {}
        assert subprocess.run([sys.executable, "-S", "-c", program], env=variables, check=False).returncode
    assert received(listener) == [b""]
    assert live._session.take_refusal()[0].startswith("A program that the test started tried to use a Redis")


@pytest.mark.slow
def test_a_subprocess_reaches_the_private_servers_by_their_urls(live):
    program = """if True:
        import os, psycopg, redis
        for url in (os.environ["DATABASE_URL"], ""):
            psycopg.connect(url, autocommit=True).execute("INSERT INTO t VALUES (1)")
        redis.from_url(os.environ["REDIS_URL"]).incr("n")
    """
    sql("CREATE TABLE t (n int)")
    redis.Redis(unix_socket_path=live.redis_socket).incr("n")
    subprocess.run([sys.executable, "-c", program], check=True)
    assert (sql("TABLE t"), connect_redis().get("n")) == ([(1,), (1,)], b"2")


def test_common_parsers_understand_the_database_url(live):
    pydantic, dj_database_url = pytest.importorskip("pydantic"), pytest.importorskip("dj_database_url")
    url = str(pydantic.TypeAdapter(pydantic.PostgresDsn).validate_python(os.environ["DATABASE_URL"]))
    parts, django = urllib.parse.urlsplit(url), dj_database_url.parse(url)
    assert (url, django["HOST"], django["PORT"]) == (live.database_url, parts.hostname, parts.port)
    sql("CREATE TABLE t AS SELECT 0 AS n")
    with psycopg.connect(host=parts.hostname, port=parts.port, autocommit=True) as inherited:

        def connect_anew():
            with psycopg.connect(url) as db:
                db.execute("UPDATE t SET n = n + 1")

        actors = {"a": connect_anew, "b": lambda: inherited.execute("UPDATE t SET n = n + 1").rowcount}
        live.verify(actors, lambda: sql("TABLE t") == [(2,)], on=1)


@pytest.fixture
def developers_servers():
    with tempfile.TemporaryDirectory(dir="/tmp") as name:
        folder = Path(name)
        folder.chmod(0o711)
        map_page(folder / "page")
        servers = PostgresServer(folder / "pg", folder / "page"), RedisServer(folder / "r", folder / "page")
        yield servers
        for server in servers:
            server.stop()


APPLICATION = """
    import os, psycopg, redis

    URL = os.environ["DATABASE_URL"]
    db = psycopg.connect(URL, autocommit=True)
    cache = redis.from_url(os.environ["REDIS_URL"])
    cache.ping()

    def run(statement):
        with psycopg.connect(URL) as own:
            own.execute(statement)
"""
TESTS = """
    import contextlib, subprocess, sys, pytest
    from app import URL, cache, db, run

    @pytest.fixture(scope="session")
    def unrelated():
        yield
        run("INSERT INTO precious VALUES ('unrelated teardown')")

    @pytest.fixture(scope="module")
    def schema():
        run("DROP TABLE precious")

    @pytest.fixture(scope="session")
    def cleanup():
        yield
        run("DROP TABLE precious")

    def test_without_live(unrelated, cleanup):
        run("INSERT INTO precious VALUES ('before')")

    def test_opened_on_import(live):
        db.execute("DROP TABLE precious")

    def test_error_is_caught(live):
        with contextlib.suppress(Exception):
            cache.flushall()

    def test_wider_fixture(schema, live):
        pass

    def test_subprocess(live):
        subprocess.run([sys.executable, "-c", f"import psycopg; psycopg.connect({URL!r})"], check=True)

    def test_requested_late(request):
        request.getfixturevalue("live")
        run("DROP TABLE precious")

    def test_without_live_again():
        run("INSERT INTO precious VALUES ('after')")

    def test_wider_teardown(live, cleanup):
        pass
"""


@pytest.mark.slow
def test_only_tests_that_use_live_and_their_fixtures_are_stopped(tmp_path, developers_servers):
    postgres, store = developers_servers
    postgres.admin().query("CREATE TABLE public.precious (who text)")
    store.admin.call("SET", "precious", "data")
    output = run_pytest(
        tmp_path,
        {"app.py": APPLICATION, "test_app.py": TESTS},
        DATABASE_URL=f"postgresql://postgres@/postgres?host={postgres.folder}",
        REDIS_URL=f"unix://{store.socket_path}",
    )
    assert "4 failed, 3 passed, 2 errors" in output, output
    assert output.count("\n    everyway_live = postgres redis\n") == 6, output
    assert postgres.admin().query("TABLE public.precious") == [["before"], ["after"], ["unrelated teardown"]]
    assert store.admin.call("GET", "precious") == b"data"


def test_a_refusal_in_another_thread_names_it(live, listener):
    tried, done = threading.Event(), threading.Event()

    def reconnect():
        with suppress(psycopg.OperationalError):
            use_psycopg(*host_and_port(listener))
        tried.set()
        done.wait()

    threading.Thread(target=reconnect, name="pool-1").start()
    tried.wait()
    message, _ = live._session.take_refusal()
    done.set()
    assert message.startswith("While the test ran, the thread 'pool-1' tried to use")


@pytest.mark.parametrize("listener", ["tcp"], indirect=True)
def test_the_private_server_connects_only_to_itself(live, listener):
    host, port = host_and_port(listener)
    if not sql("SELECT 1 FROM pg_available_extensions WHERE name = 'dblink'"):
        pytest.skip("needs dblink")
    sql("CREATE EXTENSION dblink")
    assert sql("SELECT n FROM dblink(%s, 'SELECT 1') AS t (n int)", live.database_url) == [(1,)]
    for attempt in (
        lambda: sql("SELECT dblink_exec(%s, 'DROP TABLE t')", f"host={host} port={port}"),
        lambda: connect_redis().set("n", 1) and connect_redis().migrate(host, port, "n", 0, 100),
    ):
        with pytest.raises((psycopg.Error, redis.RedisError)):
            attempt()
        assert live._session.take_refusal()[0].startswith(
            f"The private server tried to connect to {host}:{port}"
        )
    assert received(listener) == []


LATE_WRITES = """
    import atexit, subprocess, sys
    PROGRAM = "import socket; socket.create_connection({address}).send(b'*1')"

    def start_program():
        subprocess.run([sys.executable, "-S", "-c", PROGRAM])

    def pytest_sessionstart(session):
        if session.config.option.races:
            start_program()

    atexit.register(exec, PROGRAM, {{}})
    atexit.register(start_program)
"""


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("listener", ["tcp"], indirect=True)
@pytest.mark.parametrize(("options", "attempts"), [("", 2), ("--races -p xdist.plugin -n1", 6)])
def test_exit_handlers_and_the_controller_of_xdist_are_guarded(tmp_path, listener, options, attempts):
    pytest.importorskip("xdist")
    files = {
        "conftest.py": LATE_WRITES.format(address=listener.getsockname()),
        "test_app.py": "def test_nothing(live): pass",
    }
    output = run_pytest(tmp_path, files, *options.split())
    assert received(listener) == [b""] * attempts, output
    assert "code outside the tests" in output.lower()


@pytest.mark.slow
def test_the_databases_of_everyway_code_are_dropped_although_exit_handlers_are_guarded(tmp_path):
    test = """
        from everyway.code import postgres
        from everyway.code.databases.postgres.server import own_server

        def test_code():
            postgres(lambda connection: None, "CREATE TABLE t (v int)", url=own_server())

        def test_live(live):
            pass
    """
    output = run_pytest(tmp_path, {"test_both.py": test})
    assert "2 passed" in output.splitlines()[-1], output
