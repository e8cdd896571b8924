"""The parts of ``pytest --races`` that need no application."""

import os
import subprocess
import sys
from collections import Counter
from types import SimpleNamespace

import live_support  # noqa: F401  # skips the module without the servers
import pytest

from everyway import UsageError
from everyway.live.races.accepted import SCHEMA, append_accepted, read_accepted
from everyway.live.races.anomalies import Anomaly, SerialOutcomes
from everyway.live.races.environment import find_database_url
from everyway.live.races.findings import Harm, RaceFinding
from everyway.live.races.frameworks.request import Answer
from everyway.live.races.isolation import FileJournal
from everyway.live.races.ledger import MAX_ATTEMPTS, Ledger, RaceRecord, RequestTally
from everyway.live.races.plugin import repeatable_arguments
from everyway.live.races.report import RaceReport
from everyway.live.serial.contents import RowChange
from everyway.live.serial.observer import Observation
from everyway.live.serial.oracle import Oracle
from everyway.live.shim import EPOCH


def finding(harm=Harm.LOST_UPDATE, table="post", code=("a.py: f: save()",)):
    return RaceFinding(harm, table, ("a.py:1",), code, "", None, ())


def record(name, *findings, **more):
    return RaceRecord(name, "test.py::test", (name,), findings=findings, **more)


def report(records=(), accepted=(), databases=(), **counts):
    return RaceReport(records, [RequestTally(Counter(counts), set(databases))], accepted, ["pytest"])


def test_findings_are_grouped_by_cause_and_lasting_damage_comes_first():
    error, duplicate = finding(Harm.SERVER_ERROR, "tag"), finding(Harm.DUPLICATE, "user")
    records = [record("POST /a", error, finding()), record("POST /b", finding(), duplicate)]
    assert [(one.finding.table, one.race.name, one.other_races) for one in report(records).causes] == [
        ("user", "POST /b", ()),
        ("post", "POST /a", ("POST /b",)),
        ("tag", "POST /a", ()),
    ]


def test_a_finding_with_a_further_line_has_the_same_cause():
    records = [
        record("POST /a", finding(code=("get", "read", "save"))),
        record("POST /b", finding(code=("get", "save"))),
    ]
    assert [one.finding.code for one in report(records).causes] == [("get", "save")]


def test_an_acceptance_covers_its_cause_unless_the_harm_is_worse(tmp_path):
    path, code = tmp_path / "accepted.toml", ('a.py: f: get("é")', "a.py: f: put('\\n', \"x\")")
    append_accepted(path, [finding(code=code)], "Known.")
    append_accepted(path, [finding(table="gone")], "Old.")
    accepted = read_accepted(path)
    for harm, reason in ((Harm.SERVER_ERROR, "Known."), (Harm.LOST_UPDATE, "Known."), (Harm.DUPLICATE, None)):
        result = report([record("POST /a", finding(harm, code=code))], accepted)
        assert ([one.accepted for one in result.causes], result.unused) == ([reason], accepted[1:])


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[[accepted", "cannot read"),
        ('schema = "everyway-accepted-races/2"', "must consist of"),
        (f'schema = "{SCHEMA}"\n[[accept]]', "must consist of"),
        (f'schema = "{SCHEMA}"\n[[accepted]]\nkind = "odd"', "entry 1 of .* needs a kind"),
        (
            f'schema = "{SCHEMA}"\n[[accepted]]\nkind = "duplicate"\ntable = "t"\ncode = "x"',
            "a list named code",
        ),
        (f'schema = "{SCHEMA}"\n[[accepted]]\nkind = "duplicate"\ntable = "t"\ncode = []', "needs a reason"),
    ],
)
def test_a_malformed_file_of_acceptances_is_an_error(tmp_path, text, message):
    (tmp_path / "accepted.toml").write_text(text)
    with pytest.raises(UsageError, match=message):
        read_accepted(tmp_path / "accepted.toml")


@pytest.mark.parametrize(
    ("result", "advice"),
    [
        (report(), "sent no request"),
        (report(databases=["SQLite"], requests=3), "run on SQLite. It starts a private server"),
        (report(databases=["SQLite"], requests=3, using=3), "--races-setup"),
        (report(requests=3, using=3, writing=1), "--races-only"),
        (report([record("POST /a", reason="it is odd")], requests=1), "listed above"),
    ],
)
def test_it_is_an_error_if_no_request_was_raced(result, advice):
    assert result.error.startswith("No request was raced.")
    assert advice in result.error


def test_a_race_is_claimed_once_and_tried_again_only_after_a_failure(tmp_path):
    first, second = Ledger(tmp_path), Ledger(tmp_path)
    for attempt in range(MAX_ATTEMPTS):
        assert (first.claim("key"), second.claim("key")) == (attempt, None)
        first.add(record("key", attempt=attempt, reason="it is odd"))
    assert (second.claim("key"), len(second.read()[0])) == (None, MAX_ATTEMPTS)


def test_a_request_that_another_test_has_raced_is_not_listed_as_skipped():
    assert report([record("POST /a", reason="it is odd"), record("POST /a", attempt=1)]).not_raced == []


def test_the_command_of_a_finding_keeps_the_settings_but_not_the_selection():
    words = [
        "--races",
        "tests",
        "--ds",
        "app.settings",
        "-k",
        "slow",
        "-n4",
        "--races-within=1m",
        "-p",
        "no:x",
    ]
    assert repeatable_arguments(words, ["tests"]) == ["--races", "--ds", "app.settings", "-p", "no:x"]


@pytest.mark.parametrize(
    ("file", "text", "parts"),
    [
        (".env", "DATABASE_URL=postgresql+asyncpg://u:${P}@db:5432/app", ("postgresql+asyncpg", "app")),
        (
            "app/config.py",
            'URL = getenv(\n  "DATABASE_URL",\n  "postgres://db/a_test",\n)',
            ("postgres", "a_test"),
        ),
        (".env", "# DATABASE_URL=postgresql://db/app\nTEST_DATABASE_URL=postgresql://db/app", None),
    ],
)
def test_the_driver_and_name_of_the_projects_url_are_found(tmp_path, file, text, parts):
    path = tmp_path / "project" / file
    path.parent.mkdir(parents=True)
    path.write_text(text)
    found = find_database_url(tmp_path / "project")
    assert (found and found.groups()) == parts


def test_changes_of_files_are_undone(tmp_path):
    work = tmp_path / "work"
    (work / "folder").mkdir(parents=True)
    for name in ("changed", "renamed", "folder/removed"):
        (work / name).write_text(name)

    def contents():
        return {one: one.is_file() and one.read_text() for one in work.rglob("*")}

    before, journal = contents(), FileJournal(tmp_path / "session" / "journal")
    (tmp_path / "session").mkdir()
    script = (
        "import os, pathlib, shutil, sys; from everyway.live.races.isolation import FileJournal;"
        "FileJournal(pathlib.Path(sys.argv[1])).install(); open('changed', 'a').write('more');"
        "os.rename('renamed', 'other'); shutil.rmtree('folder'); os.makedirs('a/b'); open('a/b/c', 'w')"
    )
    subprocess.run([sys.executable, "-B", "-c", script, tmp_path / "session/journal"], cwd=work, check=True)
    assert sorted(os.listdir(work)) == ["a", "changed", "other"]
    journal.undo()
    assert contents() == before


def outcome(a, b, count, **calls):
    changes = (RowChange("counter", "update", "id = 1", (("n", str(count)),)),)
    by_actor = {name: Counter(mail=calls.get(name + "_mails", 0)) for name in "ab"}
    return Observation({"a": Answer(a), "b": Answer(b)}, by_actor, changes)


def serial(second_status, count, **calls):
    mirrored = {"b_mails": calls.get("a_mails", 0)}
    orders = [outcome(200, second_status, count, **calls), outcome(second_status, 200, count, **mirrored)]
    return SerialOutcomes(Oracle(EPOCH), orders, dict.fromkeys("ab", outcome(200, 200, 1)))


@pytest.mark.parametrize(
    ("orders", "concurrent", "anomaly"),
    [
        (serial(200, 2), outcome(200, 200, 2), Anomaly()),
        (serial(200, 2), outcome(200, 200, 1), Anomaly(("counter",))),
        (serial(200, 2), outcome(200, 409, 1), Anomaly()),  # an optimistic lock
        (serial(200, 2), outcome(200, 409, 3), Anomaly(("counter",))),
        (serial(200, 2), outcome(500, 200, 1), Anomaly(failed=("a",))),
        (serial(500, 1), outcome(500, 200, 1), Anomaly()),
        (serial(400, 1), outcome(409, 200, 1), Anomaly()),
        (serial(400, 1), outcome(200, 200, 1), Anomaly(both_succeed=True)),
        (serial(200, 1, a_mails=1), outcome(200, 200, 1, a_mails=1, b_mails=1), Anomaly(calls=("mail",))),
        (serial(200, 1, a_mails=1), outcome(200, 200, 1, a_mails=2), Anomaly()),  # a retry
    ],
)
def test_what_counts_as_harm(orders, concurrent, anomaly):
    assert orders.find_anomaly(concurrent, {"a", "b"}) == anomaly


def test_an_option_without_the_flag_is_an_error():
    from everyway.live_plugin import pytest_load_initial_conftests

    names = ("within", "only", "setup", "accept", "json", "page")
    options = SimpleNamespace(races=False, **{f"races_{name}": None for name in names} | {"races_only": "x"})
    with pytest.raises(pytest.UsageError, match="--races-only has no effect without --races"):
        next(pytest_load_initial_conftests(SimpleNamespace(known_args_namespace=options)))
