"""``pytest --races`` on a small application for each framework, with planted races and their corrected twins."""

import os
import pickle
import shlex
import shutil
from pathlib import Path

import live_support  # noqa: F401  # skips the module without the servers
import pytest
from testkit.race_runs import run_pytest

pytestmark = pytest.mark.slow
PROJECTS = Path(__file__).with_name("race_projects")
SHOP = """
import subprocess
import flask, psycopg

app = flask.Flask(__name__)

def sql(statement):
    with psycopg.connect() as db:
        db.execute(statement)

@app.post("/visit")
def visit():
    sql("UPDATE shop SET visits = visits + 1")
    return "ok"

@app.post("/print")
def print_receipt():
    subprocess.run(["true"])
    return visit()

def setup_module():
    sql("CREATE TABLE shop AS SELECT 0 AS visits")

def test_visit():
    app.test_client().post("/visit")

def test_print():
    app.test_client().post("/print")
"""


def hunt(tmp_path_factory, project, *arguments):
    """Run a project once, even if several workers of pytest-xdist have tests that read the result."""
    fcntl = pytest.importorskip("fcntl")
    shared = tmp_path_factory.getbasetemp()
    if "PYTEST_XDIST_WORKER" in os.environ:
        shared = shared.parent
    saved = shared / f"{project}.pickle"
    with saved.with_suffix(".lock").open("w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        if not saved.exists():
            folder = shutil.copytree(PROJECTS / project, tmp_path_factory.mktemp("races") / project)
            saved.write_bytes(pickle.dumps(run_pytest(folder, "--races", "-q", *arguments)))
    return pickle.loads(saved.read_bytes())


def findings(run):
    assert run.report, run.output
    return [
        (one["kind"], " + ".join(one["requests"]), one["table"], one["conflict"]["pattern"])
        for one in run.report["findings"]
    ]


def raced(run):
    return [" + ".join(one["requests"]) for one in run.report["raced"]]


@pytest.fixture(scope="module")
def django(tmp_path_factory):
    pytest.importorskip("pytest_django")
    return hunt(tmp_path_factory, "django_shop")


@pytest.fixture(scope="module")
def starlette(tmp_path_factory):
    for module in ("starlette", "httpx", "asyncpg", "sqlalchemy", "xdist"):
        pytest.importorskip(module)
    return hunt(tmp_path_factory, "starlette_bank", "-n", "1")


@pytest.fixture(scope="module")
def flask(tmp_path_factory):
    pytest.importorskip("flask_sqlalchemy")
    return hunt(tmp_path_factory, "flask_forum")


@pytest.mark.campaign
def test_django_races_are_ranked_and_no_twin_is_blamed(django):
    assert findings(django) == [
        ("duplicate", "POST /racy/refund", "store_entry", "check then insert"),
        ("duplicate", "POST /racy/subscribe", "store_subscriber", "check then insert"),
        (
            "lost-update",
            "POST /racy/prefer/<name> + POST /racy/prefer/<name>",
            "store_preferences",
            "lost update",
        ),
        ("wrong-data", "POST /racy/spend", "store_entry", "check then insert"),
        ("repeated-call", "POST /racy/pay/<int:pk>", "store_order", "check then update"),
        ("double-success", "POST /safe/confirm + POST /racy/cancel", "store_order", "lost update"),
        ("server-error", "POST /racy/tag", "store_tag", "check then insert"),
    ]
    assert sorted({one for one in raced(django) if "/safe/" in one}) == [
        "POST /safe/confirm",
        "POST /safe/confirm + POST /racy/cancel",
        "POST /safe/pay/<int:pk>",
        "POST /safe/prefer/<name>",
        "POST /safe/prefer/<name> + POST /safe/prefer/<name>",
        "POST /safe/subscribe",
        "POST /safe/tag",
        "POST /safe/upload",
    ]
    assert django.report["not_raced"] == []


def test_the_tests_pass_and_a_finding_fails_the_run(django, starlette, flask):
    for run, counts in (
        (django, "12 passed, 7 race findings"),
        (starlette, "6 passed, 3 race findings"),
        (flask, "7 passed, 3 race findings, 1 not raced"),
    ):
        assert (run.code, run.output.splitlines()[-1].split(" in ")[0]) == (1, counts), run.output


def test_a_mock_that_the_test_has_used_up_and_a_mail_on_commit_are_counted(django):
    outcome = django.report["findings"][4]["outcome"]
    assert outcome == "charge is called 2 times instead of 1; 2 mails are sent instead of 1"


def test_a_shared_helper_does_not_merge_two_checks(django):
    refund = django.report["findings"][0]
    assert (refund["code"], refund["damage"]) == (
        [
            "store/views.py: record: Entry.objects.create(kind=kind, cents=cents)",
            'store/views.py: refund: if not Entry.objects.filter(kind="refund").exists():',
        ],
        ["more rows in store_entry"],
    )


def test_the_remedy_after_a_sum_is_a_lock_and_no_constraint(django):
    refund, spend = (django.report["findings"][index]["remedy"] for index in (0, 3))
    assert (
        refund
        == "Add a partial unique index on store_entry (kind) WHERE kind = 'refund' and handle its error."
    )
    assert ("advisory lock" in spend, "parent" in spend, "unique" in spend) == (True, False, False)


def test_the_masked_columns_are_reported(django):
    assert django.report["masked"] == [
        "store_entry.id",
        "store_subscriber.created",
        "store_subscriber.id",
        "store_subscriber.token",
        "store_tag.id",
        "store_upload.id",
        "store_upload.name",
    ]


def test_actors_leave_no_files(django):
    assert [one.name for one in (django.folder / "media/notes").iterdir()] == ["a.txt"]


def test_a_finding_has_its_route_conflict_remedy_and_command(django):
    text = " ".join(django.output.partition("7. Error 500")[2].partition("Masked as")[0].split())
    assert text.startswith(": POST /racy/tag, sent twice")
    assert "Check then insert on store_tag: a finds no row in store_tag (name = 'tea') in step 1" in text
    assert "Remedy: The unique constraint holds, but its error is not handled." in text
    assert text.endswith("pytest --races -q 'cases.py::test_tag[racy]' --races-only 'POST /racy/tag'")
    assert [line for line in django.output.splitlines() if len(line) > 80 and "Repeat: " not in line] == []


def test_the_page_has_every_finding_with_its_diagram(django):
    page = (django.folder / ".pytest_cache/d/everyway/races.html").read_text()
    assert (page.count('<section id="finding-'), page.count("<figure><svg")) == (7, 7)


def test_starlette_with_sync_and_async_sessions_under_xdist(starlette):
    assert findings(starlette) == [
        ("lost-update", "POST /racy/deposit/{id}", "ledger.account", "lost update"),
        (
            "wrong-data",
            "POST /racy/close/{number} + POST /racy/close/{number}",
            "ledger.voucher",
            "write skew",
        ),
        ("double-success", "POST /racy/redeem", "ledger.voucher", "check then update"),
    ]
    # Closing one voucher twice has the same stale read as closing two.
    skew = starlette.report["findings"][1]
    assert (skew["other_races"], "double success" in skew["damage"]) == (["POST /racy/close/{number}"], True)
    assert raced(starlette)[4:] == [
        "POST /safe/close/{number}",
        "POST /safe/close/{number} + POST /safe/close/{number}",
        "POST /safe/deposit/{id}",
        "POST /safe/redeem",
    ]
    assert starlette.report["not_raced"] == []


def test_flask_with_a_session_that_is_bound_to_one_connection(flask):
    assert findings(flask) == [
        ("lost-update", "POST /racy/like", "post", "lost update"),
        ("wrong-data", "POST /racy/publish", "post", "check then update"),
        ("server-error", "POST /racy/join/<name>", "member", "check then insert"),
    ]
    assert raced(flask)[3:] == ["POST /safe/join/<name>", "POST /safe/like", "POST /safe/publish"]


def test_jobs_in_redis_and_calls_to_a_hand_written_fake_are_outcomes(flask):
    assert flask.report["findings"][1]["outcome"] == (
        "in a row of Redis (key = jobs), value is a list of 2 instead of a list of 1; "
        "FakeNotifier.notify is called 2 times instead of 1"
    )


def test_a_request_that_is_not_raced_has_its_reason(flask):
    reason = "it starts the program true, which could not be undone"
    assert flask.report["not_raced"] == [
        {"requests": ["POST /export"], "test": "cases.py::test_export", "reason": reason, "accepted": None}
    ]
    assert "POST /export  (test_export)" in flask.output


def test_a_race_that_could_not_be_run_fails_until_it_is_accepted(tmp_path):
    pytest.importorskip("flask")
    (tmp_path / "test_shop.py").write_text(SHOP)
    failed = run_pytest(tmp_path, "--races", "-q")
    assert (failed.code, findings(failed), raced(failed)) == (1, [], ["POST /visit"])
    assert "2 passed, 1 not raced in " in failed.output.splitlines()[-1]
    assert run_pytest(tmp_path, "--races", "-q", "--races-accept=It prints.").code == 0
    accepted = run_pytest(tmp_path, "--races", "-q")
    assert (accepted.code, accepted.report["not_raced"][0]["accepted"]) == (0, "It prints.")
    assert "POST /print  (test_print; accepted)" in accepted.output


def test_the_command_repeats_one_race_and_can_accept_it(flask, tmp_path):
    folder = shutil.copytree(flask.folder, tmp_path / "copy")
    source = folder / "forum.py"
    source.write_text(f"# An unrelated edit.\n{source.read_text()}")
    finding = flask.report["findings"][0]
    run = run_pytest(folder, *shlex.split(finding["command"])[3:], "--races-accept", "Likes are approximate.")
    [again] = run.report["findings"]
    assert (run.code, raced(run), again["accepted"]) == (0, ["POST /racy/like"], "Likes are approximate.")
    assert (again["code"], again["lines"] == finding["lines"]) == (finding["code"], False)
    assert (
        (folder / "accepted-races.toml")
        .read_text()
        .endswith(
            '[[accepted]]\nkind = "lost-update"\ntable = "post"\ncode = [\n'
            '  "forum.py: like: db.session.commit()",\n'
            '  "forum.py: like: post = db.session.query(Post).one()",\n'
            ']\ndamage = ["wrong post.likes"]\nroutes = ["POST /racy/like"]\nreason = "Likes are approximate."\n'
        )
    )


def test_the_json_has_the_documented_keys(flask):
    manual = (Path(__file__).parents[2] / "docs/reference/json.md").read_text()
    section = manual.partition("## `everyway-races/1`")[2].partition("\n## ")[0]
    report = flask.report
    keys = {*report, *report["findings"][0], *report["raced"][0], *report["not_raced"][0]}
    assert [key for key in sorted(keys) if f"`{key}`" not in section] == []


@pytest.fixture(scope="module")
def tickets(tmp_path_factory):
    pytest.importorskip("flask")
    return hunt(tmp_path_factory, "flask_tickets")


@pytest.mark.campaign
def test_limits_tokens_and_features_of_postgres(tickets):
    assert [found[:2] for found in findings(tickets)] == [
        ("duplicate", "POST /racy/day/<int:lock> + POST /racy/day/<int:lock>"),
        ("duplicate", "POST /racy/seat/<int:room>"),
        ("lost-update", "POST /racy/offer"),
        ("lost-update", "POST /racy/visit"),
        ("wrong-data", "POST /racy/buy"),
        ("double-success", "POST /racy/enter"),
        ("double-success", "POST /racy/nuclear"),
        ("double-success", "POST /racy/redeem"),
        ("double-success", "POST /racy/refresh"),
        ("double-success", "POST /racy/sign"),
    ]
    assert tickets.report["findings"][0]["damage"] == ["more rows in booking"]
    assert [name for name in raced(tickets) if "/safe/" in name] == [
        "DELETE /safe/link",
        "POST /safe/draft",
        "POST /safe/redeem",
        "POST /safe/visit",
    ]


@pytest.mark.campaign
def test_a_race_that_everyway_cannot_run_is_counted_in_the_last_line(tickets):
    assert tickets.output.splitlines()[-1].startswith("19 passed, 10 race findings, 3 not raced in ")
    assert "10 new findings, but everyway could not run 3 races." in tickets.output


@pytest.fixture(scope="module")
def club(tmp_path_factory):
    for module in ("pytest_django", "flask_sqlalchemy", "aiosqlite"):
        pytest.importorskip(module)
    return hunt(tmp_path_factory, "sqlite_club")


@pytest.mark.campaign
def test_suites_on_sqlite_and_views_that_tests_call(club):
    assert findings(club) == [
        ("duplicate", "POST join()", "club_member", "check then insert"),
        ("lost-update", "POST /star", "note", "lost update"),
        ("lost-update", "POST Reward()", "club_member", "lost update"),
        ("duplicate", "POST /basket", "club_basket", "check then insert"),
    ]
    assert (club.report["replaced_sqlite"], (club.folder / "db.sqlite3").exists()) == (True, False)


def test_a_test_that_fails_only_on_postgres_is_named_with_the_option(club):
    assert club.output.splitlines()[-1].startswith("2 failed, 9 passed")
    assert club.report["passing_on_sqlite"] == ["cases.py::test_only_sqlite_has_this_function"]
    assert "--races-keep-sqlite turns that off.\n1 test fails only because of this switch" in club.output


@pytest.mark.campaign
def test_each_direct_call_of_a_view_is_raced_or_counted(tmp_path_factory):
    for module in ("pytest_django", "rest_framework"):
        pytest.importorskip(module)
    run = hunt(tmp_path_factory, "django_views")
    assert [found[:2] for found in findings(run)] == [
        ("lost-update", "POST /double"),
        ("lost-update", "POST add_point()"),
        ("double-success", "POST Codes.redeem()"),
    ]
    assert run.report["findings"][0]["code"] == [
        "scores/views.py: double_points: await score.asave()",
        "scores/views.py: double_points: score = await Score.objects.aget()",
    ]
    assert raced(run) == [
        "POST /double",
        "POST AddPoint.post()",
        "POST Codes.redeem()",
        "POST Reset()",
        "POST add_point()",
    ]
    assert {record["requests"][0]: record["reason"] for record in run.report["not_raced"]} == {
        "GET /download": "it writes while its response is streamed",
        "POST Reset.reset()": "the test calls only a part of the view, which does not receive the request",
        "POST add_code_and_fail()": "the view raises an exception in the test",
        "POST add_code_and_refuse()": "the view raises an exception in the test",
        "Views that tests call themselves": "another profiler is running",
    }
    assert run.output.splitlines()[-1].startswith("10 passed, 3 race findings, 5 not raced in ")


ROLES = """
import psycopg, pytest

@pytest.mark.parametrize("role", ["app", "owner"])
def test_notes(role):
    with psycopg.connect(f"postgresql://{role}@localhost/{role}") as db:
        assert db.execute("SELECT 'ENABLE ROW LEVEL SECURITY'").fetchone()
"""


@pytest.mark.sampled(1)
@pytest.mark.parametrize("has_policy", [True, False])
def test_superusers_are_named_exactly_if_a_table_has_row_level_security(tmp_path, has_policy):
    (tmp_path / "test_roles.py").write_text(ROLES)
    setup = "CREATE ROLE app LOGIN; CREATE TABLE note ()"
    if has_policy:
        setup += "; ALTER TABLE note ENABLE ROW LEVEL SECURITY"
    text = " ".join(run_pytest(tmp_path, "-q", "--races", f"--races-setup=psql -c '{setup}'").output.split())
    assert "2 passed" in text
    assert ("superuser" in text, "log in as a superuser (owner)," in text) == (has_policy, has_policy)


@pytest.mark.campaign
def test_a_remedy_fits_the_rows_the_serial_orders_and_the_code(tmp_path_factory):
    pytest.importorskip("flask")
    run = hunt(tmp_path_factory, "flask_remedies")
    lock = (
        "In one transaction, lock the parent of these rows (SELECT ... FOR UPDATE) or take an advisory lock before "
        "the check."
    )
    condition = (
        "Before any other effect, use an atomic update with the old `{}` in its WHERE, and go on only if it changed a "
        "row (otherwise read it again)"
    )
    assert {finding["table"]: finding["remedy"] for finding in run.report["findings"]} == {
        "ticket": f"{condition.format('stage')}; or lock the row when it is read (SELECT ... FOR UPDATE).",
        "cart": f"{lock} If only one row may match, add a partial unique index on cart (buyer) WHERE state = 'open' "
        "AND deleted IS NULL and handle its error.",
        "gift": lock,
        "seat": lock,
        "member": "Add a unique constraint on member (name) and handle its error.",
        "stake": f"{condition.format('cents')}. The lock of step 1 ends before the write. Do both in one transaction.",
        "wallet": "In one transaction, lock the row when it is read (SELECT ... FOR UPDATE). An increment (SET cents = "
        "cents + ...) is enough only if its WHERE repeats each check of the row, such as a limit on cents.",
        "tag": "In one transaction, take an advisory lock (pg_advisory_xact_lock) before the check.",
        "plan": f"{condition.format('until')}; or lock the row when it is read (SELECT ... FOR UPDATE).",
    }
    assert "a finds no matching row in tag in step" in " ".join(run.output.split())
    assert ", 1 not raced in " in run.output.splitlines()[-1]
