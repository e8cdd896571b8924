"""Exports of log services, Java's layouts and ``--field`` give the right verdict on a correct and a faulty run."""

import base64
import csv
import gzip
import io
import json

import pytest
from logged_runs import CORRECT, FAULTY, flat, json_lines, outcome_of, save, stamp, timed, without, wrap

from everyway import Outcome, UsageError
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.recorded.logs.records import RecordReader
from everyway.recorded.trace_validation import explain_logs
from everyway.testing import assert_explained

MILLISECONDS = 1_740_000_000_000


def logfmt(step, separator=" ", quote=""):
    return separator.join(f"{key}={quote}{value}{quote}" for key, value in flat(step).items())


def table(rows, delimiter=","):
    out = io.StringIO()
    writer = csv.DictWriter(out, list({key: None for row in rows for key in row}), delimiter=delimiter)
    writer.writeheader()
    writer.writerows(rows)
    return out.getvalue()


def cloudwatch_events(steps, write=json.dumps, per_millisecond=1):
    return [
        {
            "logStreamName": step["node"],
            "timestamp": MILLISECONDS + index // per_millisecond,
            "message": write(without(step, "node")) + "\n",
            "ingestionTime": MILLISECONDS + 99,
            "eventId": f"3195{index}",
        }
        for index, step in enumerate(steps)
    ]


def subscriptions(steps):
    """Return one batch for each step, newest first."""
    return [
        {
            "messageType": "DATA_MESSAGE",
            "logStream": event["logStreamName"],
            "logEvents": [
                {"id": event["eventId"], "timestamp": event["timestamp"], "message": event["message"]}
            ],
        }
        for event in cloudwatch_events(steps)[::-1]
    ]


def insights_rows(steps):
    return [
        {"@timestamp": f"2025-03-01 00:00:00.00{index}", "@message": json.dumps(step), "@ptr": f"Cm{index}"}
        for index, step in enumerate(steps)
    ][::-1]


def insights(rows):
    return [[{"field": key, "value": value} for key, value in row.items()] for row in rows]


def loki_streams(steps, write=json.dumps):
    """Return streams that split each node's lines, newest first."""
    streams = {}
    for index, step in reversed(list(enumerate(steps))):
        entry = [str(MILLISECONDS * 10**6 + index), write(without(step, "node"))]
        streams.setdefault((step["node"], index % 2), []).append(entry)
    return [
        {"stream": {"app": "shop", "pod": node, "level": str(level)}, "values": values}
        for (node, level), values in streams.items()
    ]


def query_range(streams):
    return json.dumps(
        {"status": "success", "data": {"resultType": "streams", "result": streams, "stats": {}}}
    )


def google_entries(steps, key, write):
    resource = {"type": "k8s_container", "labels": {"container_name": "shop"}}
    return [
        {"insertId": f"x{index}", key: write(step), "resource": resource, "timestamp": stamp(index)}
        for index, step in enumerate(steps)
    ][::-1]


def logback(step, **parts):
    context = {"name": "default", "birthdate": MILLISECONDS, "properties": {}}
    base = {"sequenceNumber": 0, "timestamp": MILLISECONDS, "level": "INFO", "loggerName": "com.shop.Node"}
    return base | {"context": context, "mdc": {}, "message": "step", "throwable": None} | parts


def log4j2(index, **parts):
    instant = {"epochSecond": 1_740_000_000, "nanoOfSecond": index}
    return {
        "instant": instant,
        "thread": "main",
        "level": "INFO",
        "message": "step",
        "endOfBatch": False,
    } | parts


def pattern(write):
    return lambda steps: "".join(
        f"2025-03-01 00:00:0{index}.000 {write(step)}\n" for index, step in enumerate(steps)
    )


LAYOUTS = {
    "filter-log-events": lambda steps: json.dumps({"events": cloudwatch_events(steps)}, indent=4),
    "filter-log-events with ties": lambda steps: json.dumps(
        {"events": cloudwatch_events(steps, json.dumps, 4)}
    ),
    "filter-log-events of logfmt": lambda steps: json.dumps({"events": cloudwatch_events(steps, logfmt)}),
    "an entry without text": lambda steps: json.dumps(
        {"events": [{"timestamp": 1, "message": None}, *cloudwatch_events(steps)]}
    ),
    "overlapping pages": lambda steps: json_lines(
        {"events": cloudwatch_events(steps)[part]} for part in (slice(3, None), slice(5))
    ),
    "get-log-events": lambda steps: {
        f"{node}.json": json.dumps(
            {
                "events": [
                    without(event, "logStreamName", "eventId")
                    for event in cloudwatch_events(steps)
                    if event["logStreamName"] == node
                ],
                "nextForwardToken": "f/1",
            }
        )
        for node in ("C", "P1", "P2")
    },
    "events alone": lambda steps: json.dumps(cloudwatch_events(steps)),
    "messages alone": lambda steps: json.dumps(list(map(json.dumps, steps)), indent=4),
    "text output": lambda steps: wrap(steps, lambda line, i: f"EVENTS\t31{i}\t174\tshop\t{line}\t174{i}"),
    "logs tail": lambda steps: wrap(steps, lambda line, i: f"{stamp(i)[:-1]}+00:00 ecs/shop/7f9c {line}"),
    "S3 export": lambda steps: gzip.compress(wrap(steps, lambda line, i: f"{stamp(i)} {line}").encode()),
    "Lambda": lambda steps: wrap(steps, lambda line, i: f"[INFO]\t{stamp(i)}\t7f9c-11\t{line}"),
    "Firehose": lambda steps: b"".join(
        gzip.compress(json.dumps(one).encode()) for one in subscriptions(steps)
    ),
    "subscription for Lambda": lambda steps: json_lines(
        {"awslogs": {"data": base64.b64encode(gzip.compress(json.dumps(one).encode())).decode()}}
        for one in subscriptions(steps)
    ),
    "Insights": lambda steps: json.dumps({"results": insights(insights_rows(steps)), "status": "Complete"}),
    "Insights rows alone": lambda steps: json.dumps(insights(insights_rows(steps)), indent=1),
    "Insights with discovered fields": lambda steps: json.dumps(
        {
            "results": insights(
                flat(step) | {"@timestamp": stamp(i), "@ptr": f"Cm{i}"} for i, step in enumerate(steps)
            )[::-1]
        }
    ),
    "Insights download": lambda steps: json.dumps(
        [row | {"@message": json.loads(row["@message"])} for row in insights_rows(steps)]
    ),
    "Insights CSV": lambda steps: table(insights_rows(steps)),
    "CSV of steps": lambda steps: table(list(map(flat, steps)), ";"),
    "query_range": lambda steps: query_range(loki_streams(steps)),
    "query_range of logfmt": lambda steps: query_range(loki_streams(steps, logfmt)),
    "query_range of Docker": lambda steps: query_range(
        loki_streams(steps, lambda step: json.dumps({"log": json.dumps(step) + "\n", "stream": "stdout"}))
    ),
    "Loki push": lambda steps: json.dumps({"streams": loki_streams(steps)}),
    "Loki streams alone": lambda steps: json.dumps(loki_streams(steps)),
    "logcli": lambda steps: "".join(
        f'{stamp(index)} {{level="info", pod="{step["node"]}"}}  {json.dumps(without(step, "node"))}\n'
        for index, step in reversed(list(enumerate(steps)))
    ),
    "logcli without labels": lambda steps: "".join(
        f"{stamp(index)} {{}} {logfmt(step)}\n" for index, step in reversed(list(enumerate(steps)))
    ),
    "logcli jsonl": lambda steps: json_lines(
        {"labels": {"app": "shop"}, "line": json.dumps(step), "timestamp": stamp(index)}
        for index, step in reversed(list(enumerate(steps)))
    ),
    "jsonPayload": lambda steps: json.dumps(google_entries(steps, "jsonPayload", dict), indent=2),
    "jsonPayload with text": lambda steps: json_lines(
        google_entries(steps, "jsonPayload", lambda step: {"message": json.dumps(step)})
    ),
    "textPayload": lambda steps: json.dumps(google_entries(steps, "textPayload", logfmt)),
    "entries.list": lambda steps: json.dumps({"entries": google_entries(steps, "textPayload", json.dumps)}),
    "Google CSV": lambda steps: table(
        [
            {"timestamp": stamp(i)} | {f"jsonPayload.{k}": v for k, v in flat(s).items()}
            for i, s in enumerate(steps)
        ]
    ),
    "Google labels": lambda steps: json_lines(
        {"textPayload": "step", "labels": flat(step)} for step in steps
    ),
    "Splunk": lambda steps: json_lines({"result": {"_raw": json.dumps(step)}} for step in steps),
    "Splunk's collector": lambda steps: json_lines(
        {"time": i, "event": step} for i, step in enumerate(steps)
    ),
    "a line number": lambda steps: json_lines(
        without(step, "event") | {"msg": step["event"], "line": "12", "timestamp": stamp(0)} for step in steps
    ),
    "Elasticsearch": lambda steps: json.dumps(
        {"hits": {"hits": [{"_source": s} for s in timed(steps)[::-1]]}}
    ),
    "Fluent Bit": lambda steps: json_lines(
        {"log": json.dumps(without(step, "node")), "kubernetes": {"pod_name": step["node"]}} for step in steps
    ),
    "logstash encoder": lambda steps: json_lines(
        {"@timestamp": stamp(0), "@version": "1", "message": "step", "level_value": 20000} | flat(step)
        for step in steps
    ),
    "JsonEncoder with MDC": lambda steps: json_lines(logback(step, mdc=flat(step)) for step in steps),
    "JsonEncoder with pairs": lambda steps: json_lines(
        logback(
            step,
            mdc={"node": step["node"]},
            message=step["event"],
            kvpList=[{key: value} for key, value in without(flat(step), "node", "event").items()],
        )
        for step in steps
    ),
    "JsonEncoder with a template": lambda steps: json_lines(
        logback(step, message="{}", arguments=[logfmt(step)], formattedMessage=logfmt(step)) for step in steps
    ),
    "JsonEncoder with only arguments": lambda steps: json_lines(
        logback(step, message=" ".join(f"{key}={{}}" for key in flat(step)), arguments=[*flat(step).values()])
        for step in steps
    ),
    "JsonLayout, newest first": lambda steps: json_lines(
        [log4j2(index, contextMap=flat(step)) for index, step in enumerate(steps)][::-1]
    ),
    "JsonLayout, complete": lambda steps: "[\n{}\n]".format(
        "\n, ".join(
            json.dumps(
                log4j2(i, contextMap=[{"key": k, "value": v} for k, v in flat(step).items()]), indent=2
            )
            for i, step in enumerate(steps)
        )
    ),
    "JsonLayout with a MapMessage": lambda steps: json_lines(
        log4j2(index, message=logfmt(step, quote='"')) for index, step in enumerate(steps)
    ),
    "ECS with labels": lambda steps: json_lines(
        {"message": "step", "event.dataset": "shop"}
        | {f"labels.{key}": one for key, one in flat(step).items()}
        for step in steps
    ),
    "GELF": lambda steps: json_lines(
        {"version": "1.1", "short_message": "step"} | {f"_{key}": one for key, one in flat(step).items()}
        for step in steps
    ),
    "pattern with %kvp": pattern(
        lambda step: "[main] INFO  com.shop.Node -" + logfmt(step, quote='"') + "- step"
    ),
    "pattern with %mdc": pattern(lambda step: f"[main] INFO  c.s.Node [{logfmt(step, ', ')}] - step"),
    "pattern with %X": pattern(lambda step: f"[main] INFO  c.s.Node {{{logfmt(step, ', ')}}} - step"),
    "pattern with the event as text": pattern(
        lambda step: f" INFO 81 --- [  main] c.s.Node   : {step['event']} {logfmt(without(step, 'event'))}"
    ),
    "Python's default pattern": lambda steps: "".join(f"INFO:root:{logfmt(step)}\n" for step in steps),
    "zap's console": pattern(
        lambda step: f"INFO\tshop/a.go:1\t{step['event']}\t{json.dumps(without(step, 'event'))}"
    ),
    "a step as a Go struct": pattern(lambda step: "{" + logfmt(step).title().replace("=", ":") + "}"),
    "pattern with MDC and JSON": pattern(
        lambda step: f"INFO [node={step['node']}] c.s.Node - {json.dumps(without(step, 'node'))}"
    ),
}


def assert_verdicts(write, folder, **options):
    for steps, expected in ((CORRECT, (Outcome.HOLDS, 7, 7)), (FAULTY, (Outcome.VIOLATED, 6, 7))):
        report = explain_logs(TwoPhaseCommit(), [save(write(steps), folder)], **options)
        assert (report.outcome, report.explained, report.lines) == expected, report.reader.unreadable


@pytest.mark.parametrize("name", LAYOUTS)
def test_a_known_layout_needs_no_option(name, tmp_path):
    assert_verdicts(LAYOUTS[name], tmp_path)


def renamed(step):
    return without(step, "event") | {"action": step["event"]}


def items(steps):
    return json.dumps(
        {"page": {"items": [{"host": s["node"], "body": json.dumps(without(s, "node"))} for s in steps]}}
    )


@pytest.mark.parametrize(
    ("write", "fields"),
    [
        (items, {"record": "page.items.body", "node": "host"}),
        (items, {"record": "page.items[].body", "node": "page.items[].host"}),
        (items, {"event": "page.items[*].body.event", "node": "page.items[*].host"}),
        (lambda steps: json.dumps({"rows": [[1, json.dumps(s)] for s in steps]}), {"record": "rows.1"}),
        (lambda steps: json.dumps({"rows": list(map(renamed, steps))}), {"event": "rows.action"}),
        (lambda steps: json_lines({"args": ["x", renamed(s)]} for s in steps), {"event": "args[1].action"}),
        (lambda steps: json_lines({"args": ["x", renamed(s)]} for s in steps), {"event": "args.action"}),
        (
            lambda steps: json_lines({"message": json.dumps(renamed(s))} for s in steps),
            {"event": "message.action"},
        ),
        (lambda steps: json_lines({"raw": logfmt(renamed(s))} for s in steps), {"event": "raw.action"}),
        (
            lambda steps: json_lines({"tags": [{"key": k, "value": v} for k, v in s.items()]} for s in steps),
            {"record": "tags"},
        ),
        (
            lambda steps: json_lines(
                without(s, "state") | {"after": json.dumps([s["state"]])} for s in steps
            ),
            {"state": "after.0"},
        ),
        (
            lambda steps: json.dumps({"events": cloudwatch_events(map(renamed, steps))}),
            {"event": "events.message.action", "node": "events.logStreamName"},
        ),
        (
            lambda steps: query_range(loki_streams(list(map(renamed, steps)))),
            {"event": "action", "node": "stream.pod"},
        ),
    ],
)
def test_a_field_reaches_into_lists_and_strings(write, fields, tmp_path):
    assert_verdicts(write, tmp_path, fields=fields)


def test_an_unknown_layout_is_refused(tmp_path):
    with pytest.raises(UsageError, match=r"no event; see --field"):
        outcome_of(items(CORRECT), tmp_path)
    fields = {"record": "page.items.body", "node": "host"}
    report = assert_explained(TwoPhaseCommit, tmp_path, fields=fields)
    assert repr(report).endswith(": holds, 7 of 7 lines explained>")


def test_a_path_to_several_values_of_one_step_is_refused(tmp_path):
    log = json_lines([CORRECT[0] | {"peers": [{"id": "P1"}, {"id": "P2"}]}])
    with pytest.raises(UsageError, match=r"from=peers\.id leads to several values"):
        outcome_of(log, tmp_path, fields={"from": "peers.id"})


def test_an_entry_of_an_export_is_named_by_its_position(tmp_path):
    report = explain_logs(
        TwoPhaseCommit(), [save(json.dumps({"events": cloudwatch_events(FAULTY)}), tmp_path)]
    )
    assert report.obstacle.line.place == f"{tmp_path / 'run.log'}, line 1, entry 7"


@pytest.mark.parametrize(
    "rest",
    [
        json.dumps({"events": cloudwatch_events(FAULTY[-2:])})[:-30],
        json.dumps({"events": [{"timestamp": 1, "message": "listening"}, {"body": json.dumps(FAULTY[-1])}]}),
        json.dumps({"events": [{"timestamp": 1, "message": json.dumps(FAULTY[-1])[:-9]}]}),
        json.dumps({"batch": [logfmt(FAULTY[-1])]}),
        json.dumps({"jsonPayload": without(FAULTY[-1], "state"), "labels": FAULTY[-1]["state"]}),
    ],
    ids=[
        "cut-off export",
        "entry in another form",
        "cut-off entry",
        "unknown layout",
        "state in the envelope",
    ],
)
def test_steps_that_cannot_be_taken_out_are_not_ignored(rest, tmp_path):
    assert outcome_of(json_lines(CORRECT[:-2]) + rest, tmp_path) is Outcome.UNKNOWN


TITLES = {
    "title": "Orders report,,,\n,,,\n",
    "title with a comma": "Orders, March 3\nExported by:,ops\n\n",
    "comments": "# exported from env=prod; rows: 7\n# times are UTC\n",
    "quoted title and separator": '"Orders; all nodes"\nsep=;\n',
}


@pytest.mark.parametrize("delimiter", [",", ";", "\t"])
@pytest.mark.parametrize("title", TITLES)
def test_a_table_may_follow_a_title(title, delimiter, tmp_path):
    assert_verdicts(lambda steps: TITLES[title] + table(list(map(flat, steps)), delimiter), tmp_path)


def test_the_lines_of_a_table_are_numbered_from_its_title():
    records = RecordReader().read("Orders\n\nnode,event\nC,start\nC,stop\n", "run.csv")
    assert [(one.number, one.values.get("event")) for one in records] == [
        (1, None),
        (4, "start"),
        (5, "stop"),
    ]


def test_a_banner_that_resembles_a_header_starts_no_table(tmp_path):
    banner = "Starting\nLogging time, node, event\n"
    assert_verdicts(lambda steps: banner + "".join(f"{logfmt(step)}\n" for step in steps), tmp_path)


def test_a_banner_above_json_lines_with_as_many_commas_starts_no_table():
    text = 'Logging node, event\n{"node": "C", "event": "start"}\n{"node": "C", "event": "stop"}\n'
    assert [one.values.get("event") for one in RecordReader().read(text, "run.log")] == [
        None,
        "start",
        "stop",
    ]


@pytest.mark.parametrize("line", [json.dumps, logfmt])
@pytest.mark.parametrize("filler", ["x", '  File "app.py", line 12, in run\n'])
def test_the_first_row_of_a_table_may_be_very_long(line, filler, tmp_path):
    def export(steps):
        messages = [filler * (12_000 // len(filler)), *map(line, steps)]
        return table([{"host": "a", "@message": message, "@logStream": "shop"} for message in messages])

    assert_verdicts(export, tmp_path)


def test_a_first_column_of_json_messages_with_their_newlines_is_a_table(tmp_path):
    assert_verdicts(
        lambda steps: table([{"message": f"{json.dumps(step)}\n", "host": "a"} for step in steps]), tmp_path
    )


def test_a_banner_above_a_line_of_the_same_width_starts_no_table(tmp_path):
    banner = "Starting P1 ...\nSubscribed to order, event, payment\nConnected to C, P1, P2\n"
    assert_verdicts(lambda steps: banner + "".join(f"{logfmt(step)}\n" for step in steps), tmp_path)


@pytest.mark.parametrize("delimiter", [",", ";", "\t"])
@pytest.mark.parametrize("is_first", [False, True])
@pytest.mark.parametrize(
    "name", ["duration (ms)", "size, in kB; rounded", "code (0=ok)", "耗时 %", "two\nlines"]
)
def test_an_unrelated_column_may_have_any_name(name, is_first, delimiter, tmp_path):
    def row(step):
        return {name: 3} | flat(step) if is_first else flat(step) | {name: 3}

    assert_verdicts(lambda steps: table(list(map(row, steps)), delimiter), tmp_path)
