"""The parts of ``pytest --races`` that need no application."""

from collections import Counter
from types import SimpleNamespace

import live_support  # noqa: F401  # skips the module without the servers
import pytest
from attrs import evolve, make_class

from everyway import UsageError
from everyway.live.events import LiveEvent
from everyway.live.explanation import Conflict, Pattern
from everyway.live.races.accepted import SCHEMA, Acceptance, append_accepted, read_accepted
from everyway.live.races.anomalies import Anomaly, SerialOutcomes
from everyway.live.races.findings import Harm, RaceFinding
from everyway.live.races.frameworks.request import Answer, Exchange, RecordedRequest
from everyway.live.races.hunter import OUT_OF_TIME
from everyway.live.races.ledger import MAX_ATTEMPTS, Ledger, RaceRecord, RequestTally
from everyway.live.races.planning import SentRequest
from everyway.live.races.plugin import find_options_with_value, repeatable_arguments
from everyway.live.races.recorder import Recorder
from everyway.live.races.remedies import Remedies
from everyway.live.races.report import RaceReport
from everyway.live.search.schedule import Move
from everyway.live.serial.contents import RowChange
from everyway.live.serial.observer import Observation
from everyway.live.serial.oracle import Oracle
from everyway.live.shim import EPOCH

ENTRY = f'schema = "{SCHEMA}"\n[[accepted]]\nkind = "duplicate"\ntable = "t"\ncode = []\n'


def finding(harm=Harm.LOST_UPDATE, table="post", code=("a.py: f: save()",), damage=("wrong post.likes",)):
    return RaceFinding(harm, table, ("a.py:1",), code, damage, "", None, ())


def record(name, *findings, **more):
    return RaceRecord(name, "test.py::test", (name,), findings=findings, **more)


def report(records=(), accepted=(), databases=(), failed=False, **counts):
    tally = RequestTally(Counter(counts), set(databases), {"POST /a"})
    return RaceReport(records, [tally], accepted, ["pytest"], failed)


def test_findings_are_grouped_by_cause_and_lasting_damage_comes_first():
    error, duplicate = finding(Harm.SERVER_ERROR, "tag"), finding(Harm.DUPLICATE, "user")
    records = [record("POST /a", error, finding()), record("POST /b", finding(), duplicate)]
    assert [(one.finding.table, one.race.name, one.other_races) for one in report(records).causes] == [
        ("user", "POST /b", []),
        ("post", "POST /a", ["POST /b"]),
        ("tag", "POST /a", []),
    ]


@pytest.mark.parametrize(("damage", "count"), [("wrong post.likes", 1), ("wrong post.status", 2)])
def test_a_finding_with_a_further_line_has_the_same_cause_only_with_the_same_damage(damage, count):
    wider = finding(code=("get", "save"), damage=(damage,))
    assert len(report([record("POST /a", wider), record("POST /b", finding(code=("get",)))]).causes) == count


def test_a_group_names_the_damage_that_its_example_lacks():
    [cause] = report(
        [record("POST /a", finding()), record("POST /b", finding(damage=("more mails",)))]
    ).causes
    assert cause.further_damage == ["more mails, in POST /b"]


CODE = ('a.py: f: get("é", 1)', "a.py: f: put('\\n', \"x\")")


@pytest.mark.parametrize(
    ("route", "found", "reason"),
    [
        ("POST /a", finding(code=CODE), "Known."),
        ("POST /a", finding(code=("a.py: f: get('é',1)", CODE[1])), "Known."),
        ("POST /a", finding(Harm.WRONG_DATA, code=CODE), "Known."),
        ("POST /a", finding(Harm.DUPLICATE, code=CODE), None),
        ("POST /a", finding(code=(*CODE, "a.py: g: save()")), None),
        ("POST /a", finding(code=CODE, damage=("wrong post.likes", "more calls of charge")), None),
        ("POST /b", finding(code=CODE), None),
    ],
)
def test_an_acceptance_covers_no_other_line_route_or_damage(tmp_path, route, found, reason):
    path = tmp_path / "accepted.toml"
    append_accepted(path, [(finding(code=CODE), record("POST /a"))], "Known.")
    append_accepted(path, [(finding(table="gone"), record("POST /a"))], "Old.")
    accepted = read_accepted(path)
    result = report([record(route, found)], accepted)
    assert ([one.accepted for one in result.causes], result.unused) == ([reason], accepted[bool(reason) :])


def test_an_entry_may_cover_any_route_and_is_mentioned_if_it_matches_nothing():
    entry = Acceptance(Harm.LOST_UPDATE, "post", finding().code, finding().damage, ("*",), "Known.")
    assert report([record("POST /b", finding())], [entry]).new == []
    assert next(report([record("POST /b")], [entry]).lines()) == (
        "The accepted lost-update on post (Known.) matches no finding of this run."
    )


def test_a_dropped_pair_is_counted_with_its_reason():
    names = (
        "POST /accounts/wishlists/<key>/lines/<pk>/add/",
        "POST /accounts/wishlists/<key>/lines/<pk>/delete/",
    )
    result = report([record("POST /a"), RaceRecord("key", "test.py::test", names, reason="a is odd")])
    assert [*result.lines()][:4] == [
        "Not raced:",
        "  a is odd:",
        f"    {names[0]} +",
        f"      {names[1]}  (test)",
    ]
    assert "1 not raced, among them 1 pair." in result.totals


def test_only_a_reason_in_the_requests_is_left_out_of_the_last_line():
    records = [record("POST /a").failed(OUT_OF_TIME), record("POST /b").skipped("it gets 500 in the test")]
    assert [failure.name for failure in report(records).failures] == ["POST /a"]


def test_findings_without_a_pattern_are_one_if_their_race_and_stale_read_are_the_same():
    first, second = (evolve(finding(table=name, code=(name,)), unnamed_read="a.py:1") for name in "tu")
    assert len(report([record("POST /a", first, second)]).causes) == 1
    assert len(report([record("POST /a", first), record("POST /b", second)]).causes) == 2


def test_a_read_of_a_written_table_makes_a_request_new():
    def key(*reads):
        request = RecordedRequest()
        request.exchange = Exchange("POST", "/seats", "")
        statements = frozenset(["INSERT INTO seat VALUES (?)", *reads])
        return SentRequest(request, None, statements, frozenset(["seat"]), frozenset()).key

    assert key() == key("SELECT name FROM room") != key("SELECT id FROM seat")


def test_a_last_allowed_request_without_a_fork_is_listed(tmp_path, monkeypatch):
    monkeypatch.setattr("everyway.live.races.recorder.Twin", lambda session: None)
    log, ledger = SimpleNamespace(update=lambda: None), Ledger(tmp_path)
    recorder = Recorder(SimpleNamespace(log=log), ledger, "", seconds=0)
    for attempt in range(MAX_ATTEMPTS + 2):
        request = RecordedRequest()
        request.exchange = Exchange("POST", "/seats", "", status=200)
        with recorder.watching(request):
            log.on_statement("SELECT count(*) FROM seat")
            if attempt <= MAX_ATTEMPTS:
                log.on_statement("INSERT INTO seat VALUES (1)")
    assert len({entry.key for entry in ledger.read()[0] if entry.is_failure}) == 2


def test_pairs_are_listed_after_the_time_limit(tmp_path, monkeypatch):
    monkeypatch.setattr("everyway.live.races.recorder.Twin", lambda session: None)
    log, ledger = SimpleNamespace(update=lambda: None), Ledger(tmp_path)
    recorder = Recorder(SimpleNamespace(log=log), ledger, "", seconds=0)
    exchange = make_class("Exchange", ["method", "name", "status"])
    for name in ("POST /a", "POST /b"):
        request = RecordedRequest()
        request.exchange = exchange("POST", name, 200)
        with recorder.watching(request):
            log.on_statement("UPDATE t SET n = 1")
    assert {one.name: one.reason for one in report(ledger.read()[0]).not_raced} == dict.fromkeys(
        ["POST /a", "POST /b", "POST /a + POST /b"], OUT_OF_TIME
    )


@pytest.mark.parametrize(
    ("value", "pattern", "answer", "start"),
    [
        ("1", Pattern.CHECK_THEN_INSERT, "INSERT 0 1", "Both requests compute the next n from the same MAX."),
        ("1", Pattern.CHECK_THEN_INSERT, "ERROR: duplicate key", "Both requests compute the next n"),
        ("1", None, "INSERT 0 0", "Both requests compute the next n"),
        ("now()", Pattern.CHECK_THEN_INSERT, "INSERT 0 1", "In one transaction, take an advisory"),
    ],
)
def test_the_remedy_for_a_number_from_max_keeps_both_rows(value, pattern, answer, start):
    insert = f"INSERT INTO bill (n) VALUES ({value})"
    requests = [
        ("a", "SELECT max(bill.n) FROM bill", "(NULL)"),
        ("b", insert, "INSERT 0 1"),
        ("a", insert, answer),
    ]
    steps = tuple(
        LiveEvent(
            SimpleNamespace(actor=actor, move=Move.STEP, link=0), 0, sql, sql[:6], "PostgreSQL", answer=reply
        )
        for actor, sql, reply in requests
    )
    conflict = Conflict(
        pattern, "PostgreSQL", "bill", "", (), "", (1, 2, 3), stale_read=1, experiment="tested"
    )
    assert Remedies(steps, [], ["a"], lambda index: True).propose(conflict).startswith(start)


JOIN = "SELECT v.id FROM voucher v JOIN applied a ON a.voucher_id = v.id WHERE a.basket_id = 1"


@pytest.mark.parametrize(
    "requests",
    [
        [
            ("a", JOIN, 0),
            ("b", "INSERT INTO applied (basket_id, voucher_id) VALUES (1, 2)", 1),
            ("a", f"{JOIN} FOR UPDATE", 1),
        ],
        [
            ("a", "SELECT 1 FROM applied WHERE basket_id = 1 AND voucher_id <> 1", 1),
            ("b", "DELETE FROM applied WHERE basket_id = 1 AND voucher_id = 2", 1),
        ],
    ],
)
def test_the_parent_is_locked_if_a_join_finds_no_row_or_a_read_looks_for_another_one(requests):
    steps = tuple(
        LiveEvent(
            SimpleNamespace(actor=actor, move=Move.STEP, link=0),
            0,
            sql,
            sql[:6],
            "PostgreSQL",
            result=SimpleNamespace(columns=(), rows=(), count=count),
        )
        for actor, sql, count in requests
    )
    conflict = Conflict(None, "PostgreSQL", "applied", "", (), "", (1, 2), stale_read=1, experiment="tested")
    remedy = Remedies(steps, [], [], lambda index: True).propose(conflict)
    assert remedy.startswith("In one transaction, lock the parent of these rows")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[[accepted", "cannot read"),
        ('schema = "everyway-accepted-races/3"', "must consist of"),
        (f'schema = "{SCHEMA}"\n[[accept]]', "must consist of"),
        (f'schema = "{SCHEMA}"\n[[accepted]]\nkind = "odd"', "entry 1 of .* needs a kind"),
        (
            f'schema = "{SCHEMA}"\n[[accepted]]\nkind = "duplicate"\ntable = "t"\ncode = "x"',
            "a list named code",
        ),
        (
            f'schema = "{SCHEMA}"\n[[accepted]]\nkind = "not-raced"\nroutes = ["*"]',
            "named routes and a reason",
        ),
        (f"{ENTRY}damage = []", "a list named routes"),
        (f"{ENTRY}damage = []\nroutes = []", "needs a reason"),
    ],
)
def test_a_malformed_file_of_acceptances_is_an_error(tmp_path, text, message):
    (tmp_path / "accepted.toml").write_text(text)
    with pytest.raises(UsageError, match=message):
        read_accepted(tmp_path / "accepted.toml")


def test_accepting_a_race_that_was_not_run_upgrades_the_file_and_covers_nothing_else(tmp_path):
    path = tmp_path / "accepted.toml"
    path.write_text(f'{ENTRY}damage = []\nroutes = ["*"]\nreason = "Known."\n'.replace("races/2", "races/1"))
    late, other = record("POST /a", finding(), reason=OUT_OF_TIME), record("POST /b", reason=OUT_OF_TIME)
    pair = RaceRecord("pair", "", ("POST /a", "POST /b"), reason=OUT_OF_TIME)
    assert report([late], read_accepted(path)).new_failures == [late]
    append_accepted(path, [], "It is slow.", [late])
    assert path.read_text().startswith(ENTRY)
    result = report([late, other, pair], read_accepted(path))
    assert (result.new_failures, len(result.new)) == ([other, pair], 1)


@pytest.mark.parametrize(
    ("result", "advice"),
    [
        (report(), "sent no request"),
        (report(databases=["SQLite"], requests=3), "run on SQLite. It starts a private server"),
        (report(databases=["SQLite"], failed=True, requests=3, using=3), "--races-setup"),
        (report(requests=3, using=3, writing=1), "--races-only gives. These tests have: POST /a."),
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


def test_the_value_of_an_option_is_kept_although_it_is_also_a_path(pytestconfig):
    words = ["--rootdir", ".", "-q", ".", "--confcutdir", "."]
    kept = repeatable_arguments(words, ["."], find_options_with_value(pytestconfig))
    assert kept == ["--rootdir", ".", "-q", "--confcutdir", "."]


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


@pytest.mark.parametrize(
    ("second", "count", "concurrent", "is_finding"),
    [
        (b'{"ok": false}', 1, b'{"ok": true, "token": "y"}', True),
        (b"Already used.", 1, b'{"ok": true, "token": "y"}', True),
        (b'{"ok": false}', 1, b'{"ok": false}', False),
        (
            b'{"ok": true, "token": "y"}',
            1,
            b'{"ok": true, "token": "x"}',
            False,
        ),  # only a generated value differs
        (b'{"ok": false}', 2, b'{"ok": true, "token": "y"}', False),  # the second request has an effect
    ],
)
def test_a_refusal_may_be_in_the_body(second, count, concurrent, is_finding):
    def answered(a, b, count):
        return evolve(
            outcome(200, 200, count),
            results={"a": Answer.of_response(200, a), "b": Answer.of_response(200, b)},
        )

    first = b'{"ok": true, "token": "x"}'
    orders, alone = (
        [answered(first, second, count), answered(second, first, count)],
        answered(first, first, 1),
    )
    outcomes = SerialOutcomes(
        Oracle(EPOCH), orders, dict.fromkeys("ab", alone), {'token = "x"', 'token = "y"'}
    )
    assert outcomes.find_anomaly(answered(first, concurrent, count), {"a", "b"}).both_succeed is is_finding


def test_a_cookie_that_is_only_renewed_is_no_part_of_an_answer():
    headers = [("Set-Cookie", "session=a; Max-Age=9"), ("Set-Cookie", "message=b")]
    answer = Answer.of_response(200, b"", headers, sent="[('HTTP_COOKIE', 'session=a')]")
    assert answer.marks == {"the cookie message", "the cookie message=b"}


def test_a_reopened_order_comes_before_a_second_empty_basket():
    basket = evolve(finding(Harm.DUPLICATE, "basket"), is_empty_duplicate=True)
    found = [
        basket,
        finding(Harm.SERVER_ERROR, "tag"),
        finding(Harm.DOUBLE_SUCCESS, "token"),
        finding(table="post"),
        finding(Harm.DUPLICATE, "note"),
        finding(Harm.WRONG_DATA, "order", damage=("wrong order.status",)),
    ]
    causes = report([record("POST /a", *found)]).causes
    assert [cause.finding.table for cause in causes] == ["order", "note", "post", "token", "basket", "tag"]


@pytest.mark.parametrize(
    ("damage", "both_succeed", "is_last"),
    [
        (["more rows in order_history"], False, True),
        (["more rows in shop_historicalorder", "wrong audit_log.old_status"], False, True),
        (["more rows in order_events"], False, True),
        (["more rows in order_history"], True, False),
        (["more rows in order_history", "more mails"], False, False),
        (["more rows in blog"], False, False),
        (["wrong order.history"], False, False),
    ],
)
def test_rows_of_a_history_come_after_an_error_500(damage, both_succeed, is_last):
    history = evolve(finding(Harm.DUPLICATE, "order", damage=damage), both_succeed=both_succeed)
    assert (history.rank > finding(Harm.SERVER_ERROR, "tag").rank) is is_last


def test_an_error_does_not_hide_a_repeated_call():
    orders, concurrent = serial(400, 1, a_mails=1), outcome(200, 500, 1, a_mails=1, b_mails=1)
    assert orders.find_anomaly(concurrent, {"a", "b"}) == Anomaly(failed=("b",), calls=("mail",))


def test_a_missing_row_does_not_hide_a_wrong_value():
    before = (("id", "1"), ("status", "Open"))
    changes = (
        RowChange("basket", "update", "id = 1", (("status", "Submitted"),), before),
        RowChange("basket", "insert", "", before),
    )
    arguments = ("basket", Observation({}, {}, ()), [Observation({}, {}, changes)])
    assert Oracle(EPOCH).name_damage(*arguments) == {"wrong basket.status", "fewer rows in basket"}
    assert Oracle(EPOCH).describe_table(*arguments) == (
        "in basket (id = 1), status is Open instead of Submitted; basket gains 0 rows instead of 1"
    )


def test_an_option_without_the_flag_is_an_error():
    from everyway.live_plugin import pytest_load_initial_conftests

    names = ("within", "only", "setup", "accept", "json", "page")
    options = SimpleNamespace(races=False, **{f"races_{name}": None for name in names} | {"races_only": "x"})
    with pytest.raises(pytest.UsageError, match="--races-only has no effect without --races"):
        next(pytest_load_initial_conftests(SimpleNamespace(known_args_namespace=options)))


@pytest.mark.parametrize(
    "before", ["", "accepted = []\n", "accepted = [\n]  # emptied", "# no final newline"]
)
@pytest.mark.parametrize(("reason", "stored"), [("a\x7f\x00\n'\"", "a\x7f\x00\n'\""), ("\udcb5 ok", "? ok")])
def test_accepting_leaves_a_readable_file(tmp_path, before, reason, stored):
    path = tmp_path / "accepted.toml"
    path.write_text(f'schema = "{SCHEMA}"\n{before}', encoding="utf-8-sig")
    append_accepted(path, [(finding(), record("POST /a"))], reason)
    assert [entry.reason for entry in read_accepted(path)] == [stored]


def test_accepting_leaves_an_inline_array_unchanged(tmp_path):
    entry = '{kind = "duplicate", table = "t", code = [], damage = [], routes = [], reason = "old"}'
    path, text = tmp_path / "accepted.toml", f'schema = "{SCHEMA}"\naccepted = [{entry}]'
    path.write_text(text)
    with pytest.raises(UsageError, match="inline array"):
        append_accepted(path, [(finding(), record("POST /a"))], "new")
    assert path.read_text() == text
