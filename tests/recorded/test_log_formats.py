"""Every log format gives the right verdict on a correct and on a faulty run of two-phase commit."""

import bz2
import gzip
import io
import json
import logging
import lzma
import random

import pytest
from logged_runs import (
    CORRECT,
    FAULTY,
    flat,
    json_lines,
    outcome_of,
    save,
    stamp,
    timed,
    with_loguru,
    with_structlog,
    without,
    wrap,
)
from typer.testing import CliRunner

from everyway import Outcome, UsageError
from everyway.cli.program import app
from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.recorded.trace_validation import explain_logs

FORMATS = {"json_lines": json_lines}


def log_format(write):
    """Register a function that returns a log of the given steps: its content, or contents by file name."""
    FORMATS[write.__name__] = write
    return write


def explain(*arguments, stdin=None):
    return CliRunner().invoke(app, ["explain", "2pc", *map(str, arguments)], input=stdin)


# Python's logging libraries


@log_format
def structlog_json(steps):
    return with_structlog(steps, pytest.importorskip("structlog").processors.JSONRenderer())


@log_format
def structlog_logfmt(steps):
    return with_structlog(map(flat, steps), pytest.importorskip("structlog").processors.LogfmtRenderer())


@log_format
def structlog_logfmt_with_dicts(steps):
    return with_structlog(steps, pytest.importorskip("structlog").processors.LogfmtRenderer())


@log_format
def structlog_key_value(steps):
    return with_structlog(map(flat, steps), pytest.importorskip("structlog").processors.KeyValueRenderer())


@log_format
def structlog_ecs(steps):
    pytest.importorskip("structlog")
    steps = [without(step, "message") | {"event": step.get("message", step["event"])} for step in steps]
    return with_structlog(steps, pytest.importorskip("ecs_logging").StructlogFormatter())


def stdlib_logger(handler):
    logger = logging.Logger("shop.commit")
    logger.addHandler(handler)
    logger.info("listening on 8080")
    return logger


def with_formatter(formatter, calls):
    handler = logging.StreamHandler(io.StringIO())
    handler.setFormatter(formatter)
    logger = stdlib_logger(handler)
    for message, extra in calls:
        logger.info(message, extra=extra)
    return handler.stream.getvalue()


def json_formatter():
    return pytest.importorskip("pythonjsonlogger.json").JsonFormatter("%(asctime)s %(name)s %(message)s")


@log_format
def python_json_logger_dict(steps):
    return with_formatter(json_formatter(), [(step, {}) for step in steps])


@log_format
def python_json_logger_extra(steps):
    return with_formatter(
        json_formatter(),
        [(step.get("message", "asking for votes"), without(step, "message")) for step in steps],
    )


@log_format
def python_json_logger_event_as_text(steps):
    return with_formatter(
        json_formatter(),
        [(step.get("message", step["event"]), without(step, "message", "event")) for step in steps],
    )


@log_format
def ecs_logging(steps):
    return with_formatter(
        pytest.importorskip("ecs_logging").StdlibFormatter(),
        [
            (
                step.get("message", "asking for votes"),
                without(step, "message", "event", "node")
                | {"event.action": step["event"], "service.name": step["node"]},
            )
            for step in steps
        ],
    )


@log_format
def loguru_bound(steps):
    return with_loguru(("took a step", step) for step in steps)


@log_format
def loguru_event_as_text(steps):
    return with_loguru((step["event"], without(step, "event")) for step in steps)


# OpenTelemetry


def resource(node):
    resources = pytest.importorskip("opentelemetry.sdk.resources")
    return resources.Resource({"service.name": node, "service.instance.id": f"7f9c-{node.encode().hex()}"})


def spans(steps):
    trace = pytest.importorskip("opentelemetry.sdk.trace")
    for index, step in enumerate([{"node": "C", "event": "GET /health", "state": {}}, *steps]):
        tracer = trace.TracerProvider(resource=resource(step["node"]), shutdown_on_exit=False).get_tracer(
            "shop"
        )
        start = 1_740_000_000_000_000_000 + 2_000 * index
        attributes = without(flat(step), "node", "event") | {"event.name": "audit"}
        span = tracer.start_span(step["event"], attributes=attributes, start_time=start)
        span.end(start + 1_000)
        yield span


def otlp_json(request, indent=None):
    from google.protobuf.json_format import MessageToJson

    return MessageToJson(request, indent=indent) + "\n"


def otlp_spans(batch, indent=None):
    encoder = pytest.importorskip("opentelemetry.exporter.otlp.proto.common.trace_encoder")
    return otlp_json(encoder.encode_spans(batch), indent)


@log_format
def console_spans(steps):
    out = io.StringIO()
    pytest.importorskip("opentelemetry.sdk.trace.export").ConsoleSpanExporter(out=out).export(
        list(spans(steps))
    )
    return out.getvalue()


@log_format
def otlp_spans_indented(steps):
    return otlp_spans(list(spans(steps)), indent=2)


@log_format
def otlp_spans_resent_out_of_order(steps):
    batch = list(spans(steps))
    return otlp_spans(batch[4:]) + otlp_spans(batch[:5]) + otlp_spans(batch[4:])


def emit_log_records(steps, exporter, event_in):
    sdk = pytest.importorskip("opentelemetry.sdk._logs")
    export = pytest.importorskip("opentelemetry.sdk._logs.export")
    for step in steps:
        provider = sdk.LoggerProvider(resource=resource(step["node"]), shutdown_on_exit=False)
        provider.add_log_record_processor(export.SimpleLogRecordProcessor(exporter))
        attributes = without(flat(step), "node", "event")
        provider.get_logger("shop").emit(attributes=attributes, **{event_in: step["event"]})


@log_format
def console_log_records(steps):
    out = io.StringIO()
    emit_log_records(
        steps, pytest.importorskip("opentelemetry.sdk._logs.export").ConsoleLogRecordExporter(out), "body"
    )
    return out.getvalue()


@log_format
def otlp_log_records(steps):
    encoder = pytest.importorskip("opentelemetry.exporter.otlp.proto.common._log_encoder")
    exporter = pytest.importorskip("opentelemetry.sdk._logs.export").InMemoryLogRecordExporter()
    emit_log_records(steps, exporter, "event_name")
    return otlp_json(encoder.encode_logs(exporter.get_finished_logs()))


def otlp_batch(lines, start=0, unit=1_000_001, **fields):
    """Return an export of the collector's file receiver, which puts each line into a body."""
    records = [
        {"observedTimeUnixNano": str(1_740_000_000 * 10**9 + index * unit), "body": {"stringValue": line}}
        | fields
        for index, line in enumerate(lines, start)
    ]
    return json_lines([{"resourceLogs": [{"resource": None, "scopeLogs": [{"logRecords": records}]}]}])


@log_format
def otlp_bodies_with_json_and_null_fields(steps):
    return otlp_batch(map(json.dumps, steps), attributes=None, timeUnixNano=None, eventName=None)


@log_format
def otlp_bodies_with_logfmt(steps):
    return otlp_batch(" ".join(f"{key}={value}" for key, value in flat(step).items()) for step in steps)


@log_format
def otlp_bodies_with_lines_of_docker(steps):
    return otlp_batch(json.dumps({"log": json_lines([step]), "stream": "stdout"}) for step in steps)


@log_format
def otlp_bodies_with_the_node_in_an_attribute(steps):
    def node(step):
        return [{"key": "node", "value": {"stringValue": step["node"]}}]

    return "".join(
        otlp_batch([json.dumps(without(step, "node"))], index, attributes=node(step))
        for index, step in enumerate(steps)
    )


@log_format
def otlp_logs_resent_in_another_batch(steps):
    lines = list(map(json.dumps, steps))
    return otlp_batch(lines[:3]) + otlp_batch(lines[1:], start=1)


def test_equal_log_records_are_dropped_only_if_they_must_be_copies(tmp_path):
    lines = list(map(json.dumps, CORRECT))
    in_milliseconds = otlp_batch(lines, unit=10**6) + otlp_batch(lines[:1], unit=10**6)
    assert outcome_of(in_milliseconds, tmp_path) is Outcome.UNKNOWN
    in_one_batch = otlp_batch(lines[:1] * 2, timeUnixNano="1740000000123456789", observedTimeUnixNano="0")
    assert outcome_of(in_one_batch, tmp_path) is Outcome.VIOLATED


def spans_with_events(steps):
    trace = pytest.importorskip("opentelemetry.sdk.trace")
    for index, step in enumerate(steps):
        provider = trace.TracerProvider(resource=resource(step["node"]), shutdown_on_exit=False)
        span = provider.get_tracer("shop").start_span("POST /rpc")
        span.add_event(step["event"], without(flat(step), "node", "event"), timestamp=10**18 + 2_000 * index)
        span.record_exception(ValueError("P1 did not receive commit"))
        span.end()
        yield span


@log_format
def otlp_span_events_resent(steps):
    return otlp_spans(list(spans_with_events(steps))) * 2


@log_format
def console_span_events(steps):
    return "".join(span.to_json() + "\n" for span in spans_with_events(steps))


# Layouts of other loggers, and wrappers


@log_format
def steps_with_the_keys_of_wrappers(steps):
    others = [
        {"resource": "orders/7", "attributes": {"size": 1}},
        {"resource": {"attributes": {}}, "attributes": {}, "body": "", "severity_number": 9},
        {"resourceLogs": 3},
        {"log": "wal-7", "stream": "orders"},
        {"text": "", "record": {"id": 7}},
    ]
    return json_lines(step | others[index % len(others)] for index, step in enumerate(steps))


@log_format
def pino(steps):
    base = {"level": 30, "time": 1740000000000, "pid": 1, "hostname": "a1b2", "name": "shop"}
    calls = [without(step, "event") | {"msg": step["event"]} for step in steps]
    return json_lines(base | call for call in [{"msg": "listening on 8080"}, *calls])


@log_format
def winston(steps):
    base = {"level": "info", "service": "shop", "timestamp": stamp(0)}
    return json_lines(base | {"message": "asking for votes"} | step for step in steps)


@log_format
def winston_object(steps):
    return json_lines({"level": "info", "message": step, "timestamp": stamp(0)} for step in steps)


@log_format
def winston_metadata(steps):
    return json_lines({"level": "info", "message": "took a step", "metadata": step} for step in steps)


@log_format
def docker(steps):
    return wrap(
        steps, lambda line, index: json.dumps({"log": line + "\n", "stream": "stdout", "time": stamp(index)})
    )


@log_format
def docker_split_lines(steps):
    parts = [part for line in json_lines(steps).splitlines(True) for part in (line[:20], line[20:])]
    return json_lines({"log": part, "stream": "stdout", "time": stamp(0)} for part in parts)


@log_format
def cri(steps):
    return wrap(steps, lambda line, index: f"{stamp(index)[:-1]}123Z stdout F {line}")


@log_format
def cri_split_lines(steps):
    return wrap(
        steps, lambda line, index: f"{stamp(index)} stdout P {line[:20]}\n{stamp(index)} stdout F {line[20:]}"
    )


@log_format
def kubectl_timestamps(steps):
    return wrap(steps, lambda line, index: f"{stamp(index)} {line}")


@log_format
def kubectl_prefix(steps):
    return wrap(steps, lambda line, index: f"[pod/shop-7f9c/app] {stamp(index)} {line}")


@log_format
def compose(steps):
    return "Attaching to shop-1\n" + wrap(steps, lambda line, index: f"shop-1  | {stamp(index)} {line}")


@log_format
def compose_coloured_names_the_node(steps):
    return "".join(
        f"\x1b[36m{step['node'].lower()}-1  | \x1b[0m{json.dumps(without(step, 'node'))}\n" for step in steps
    )


@log_format
def journald_json(steps):
    return wrap(
        steps,
        lambda line, index: json.dumps({"__REALTIME_TIMESTAMP": f"174000000{index}000000", "MESSAGE": line}),
    )


@log_format
def journald_short(steps):
    return wrap(steps, lambda line, index: f"Mar 01 00:00:0{index} host shop[81]: {line}")


@log_format
def text_logger_prefix(steps):
    return wrap(steps, lambda line, index: f"2025-03-01 00:00:0{index},000 INFO shop {line}")


# Records, bytes and order


@log_format
def indented_array(steps):
    return json.dumps(steps, indent=2)


@log_format
def concatenated(steps):
    return "".join(map(json.dumps, steps))


@log_format
def traceback_and_cut_off_line(steps):
    traceback = 'Traceback (most recent call last):\n  File "shop.py", line 3, in commit\nKeyError: 3\n'
    return json_lines(steps[:3]) + traceback + json_lines(steps[3:]) + '{"node": "C", "eve'


@log_format
def banner_and_cut_off_cri_line(steps):
    return "Starting two-phase commit participant P1\n" + cri(steps) + f'{stamp(9)} stdout F {{"event": "rec'


@log_format
def message_under_msg(steps):
    return json_lines(without(step, "message") | {"msg": step.get("message")} for step in steps)


@log_format
def utf16_gzip_crlf(steps):
    return gzip.compress(json_lines(steps).replace("\n", "\r\n").encode("utf-16"))


@log_format
def utf16_without_bom(steps):
    return json_lines(steps).encode("utf-16-be")


@log_format
def rotated(steps):
    steps = timed(steps)
    return {
        "a.log": json_lines(steps[5:]),
        "a.log.1": json_lines(steps[3:5]),
        "a.log.2.gz": gzip.compress(json_lines(steps[:3]).encode()),
    }


@log_format
def rotated_with_tied_times(steps):
    steps = timed(steps, per_second=5)
    return {"a.log": json_lines(steps[4:]), "a.log.1": json_lines(steps[:4])}


@log_format
def rotated_without_times(steps):
    return {"a.log": json_lines(steps[4:]), "a.log.1": json_lines(steps[:4])}


@log_format
def newest_first(steps):
    return json_lines(timed(steps)[::-1])


@log_format
def newest_first_with_tied_times(steps):
    return json_lines(timed(steps, per_second=5)[::-1])


@pytest.mark.slow
@pytest.mark.parametrize("name", FORMATS)
def test_a_correct_run_is_explained_and_a_faulty_run_is_not(name, tmp_path):
    for steps, expected in ((CORRECT, (Outcome.HOLDS, 7, 7)), (FAULTY, (Outcome.VIOLATED, 6, 7))):
        report = explain_logs(TwoPhaseCommit(), [save(FORMATS[name](steps), tmp_path)])
        assert (report.outcome, report.explained, report.lines) == expected


@pytest.mark.parametrize("compress", [bz2.compress, lzma.compress])
def test_a_file_with_another_compression_is_not_skipped(compress, tmp_path):
    files = {"run.log": json_lines(FAULTY[:-1]), "later.log.z": compress(json_lines(FAULTY[-1:]).encode())}
    with pytest.raises(UsageError, match="the file is compressed, but not with gzip"):
        outcome_of(files, tmp_path)


def test_standard_input_and_show_steps():
    result = explain("-", "--show-steps", stdin=gzip.compress(("starting\n" + json_lines(FAULTY)).encode()))
    assert result.exit_code == 1
    assert "stdin, line 1: ignored: not JSON or logfmt" in result.output
    assert 'stdin, line 2: C {"event": "ask_for_votes"' in result.output


@pytest.mark.parametrize("container", ["data", "extra"])
def test_field_maps_nested_keys(container, tmp_path):
    fields = {"event": f"{container}.action", "state": f"{container}.state"}
    for steps, expected in ((CORRECT, Outcome.HOLDS), (FAULTY, Outcome.VIOLATED)):
        log = json_lines(
            without(step, "event", "state") | {container: {"action": step["event"], "state": step["state"]}}
            for step in steps
        )
        assert outcome_of(log, tmp_path, fields=fields) is expected
    with pytest.raises(UsageError, match="no line has the key 'sender'"):
        outcome_of(log, tmp_path, fields=fields | {"from": "sender"})


@pytest.mark.parametrize(
    "line",
    [
        "P2 received commit and aborted",
        '{"node": "P2", "msg": "received abort"}',
        '{"node": "P2", "event": "tx.abort"}',
        '{"node": "P2", "event": "aborted"}',
        '{"node": "P2", "event": "commit", "new_state": "aborted"}',
        '{"node": "P2", "event": "commit", "context": {"tx": {"phase": "aborted"}}}',
        json.dumps({"node": "P2", "event": "commit", "data": json.dumps({"phase": "aborted"})}),
        '{"node": "P2", "event": "receive", "type": "abort"}',
        '{"node": "P2", "event": "decision", "from": "C"}',
        '{"node": "P2", "event": "commit", "message": "abort"}',
    ],
)
def test_an_unreadable_step_is_never_accepted(line, tmp_path):
    assert outcome_of(json_lines(CORRECT[:-1]) + line, tmp_path) is Outcome.UNKNOWN


@pytest.mark.parametrize(
    "event", ["listening", "connected", "shutdown", "request", "no config file", "started"]
)
def test_unrelated_events_are_ignored(event, tmp_path):
    assert outcome_of(json_lines([{"node": "C", "event": event}, *CORRECT]), tmp_path) is Outcome.HOLDS


@pytest.mark.parametrize(
    "change",
    [{"event": "prepare", "message": "voted yes"}, {"message": {"type": "Prepare", "transaction": 7}}],
)
def test_details_that_the_model_lacks_are_no_violation(change, tmp_path):
    assert outcome_of(json_lines([CORRECT[0], CORRECT[1] | change, *CORRECT[2:]]), tmp_path) is Outcome.HOLDS


@pytest.mark.parametrize(
    "log",
    [
        json_lines(timed(CORRECT, per_second=10)[::-1]),
        json_lines(sorted(timed(CORRECT, per_second=4), key=lambda step: step["time"], reverse=True)),
        json_lines(CORRECT[::-1]),
        json_lines(step | {"time": "1 March 2025"} for step in (CORRECT[3], *CORRECT[:2])),
        json_lines([*CORRECT[:4], *CORRECT[5:], CORRECT[4]])[:-20],
        {"a.log": json_lines(timed(CORRECT)[3:]), "a.log.1": json_lines(timed(CORRECT)[:4])},
    ],
    ids=[
        "newest first, all tied",
        "newest first, ties oldest first",
        "newest first, without times",
        "newest first, with unreadable times",
        "the sender's line is cut off",
        "files overlap",
    ],
)
def test_a_correct_run_with_an_ambiguous_log_is_unknown(log, tmp_path):
    assert outcome_of(log, tmp_path) is Outcome.UNKNOWN


def test_a_clock_that_is_set_back_does_not_reverse_the_log(tmp_path):
    steps = [step | {"time": stamp(index - 9 * (index > 4))} for index, step in enumerate(CORRECT)]
    result = explain(save(json_lines(steps), tmp_path))
    assert result.exit_code == 0
    assert "the time goes backwards" in " ".join(result.output.split())


@pytest.mark.parametrize("value", ['"' + "x" * 2_000_000 + '"', "[" * 600 + "]" * 600], ids=["large", "deep"])
def test_a_huge_value_is_refused_by_line_number(value, tmp_path):
    with pytest.raises(UsageError, match="line 8: a value is larger than 1 MB or nested deeper"):
        outcome_of(json_lines(CORRECT) + f'{{"body": {value}}}', tmp_path)


@pytest.mark.parametrize("seed", range(15))
def test_encoding_case_and_wrapper_do_not_change_the_verdict(seed, tmp_path):
    rng = random.Random(seed)
    write = rng.choice([json_lines, docker, cri, compose, journald_json, kubectl_timestamps, indented_array])
    encoding = rng.choice(["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"])
    case, newline = rng.choice([str.lower, str.upper, str.title]), rng.choice(["\n", "\r\n", "\r"])
    compress = rng.choice([bytes, gzip.compress])
    for steps, expected in ((CORRECT, Outcome.HOLDS), (FAULTY, Outcome.VIOLATED)):
        text = write(json.loads(case(json.dumps(steps)))).replace("\n", newline)
        assert outcome_of(compress(text.encode(encoding)), tmp_path) is expected


def damage(data, rng):
    """Return the bytes with a few random parts replaced."""
    for _ in range(rng.randint(1, 4)):
        start = rng.randrange(len(data))
        insert = rng.choice(
            [rng.randbytes(3), b"", b"{", b'"', b"\n", b"[[", b"=", b"\\ud800", data[start // 2 : start]]
        )
        data = data[:start] + insert + data[start + rng.randrange(9) :]
    return data


@pytest.mark.parametrize("seed", range(20))
def test_any_input_gives_a_result_or_a_usage_error(seed, tmp_path):
    rng = random.Random(seed)
    values = [
        None,
        True,
        1e400,
        -1,
        "",
        "{",
        [],
        [{}],
        {},
        {"type": []},
        {"name": {}},
        [{"message": {"type": 1}}],
    ]
    keys = [*CORRECT[1], "sends", "about", "name", "time", "msg", "service", "resourceLogs", "state.a.b"]
    odd = [step | {rng.choice(keys): rng.choice(values)} if rng.random() < 0.3 else step for step in CORRECT]
    write = rng.choice([json_lines, docker_split_lines, cri_split_lines, journald_json, indented_array])
    for content in (rng.randbytes(200), damage(write(CORRECT).encode(), rng), write(odd)):
        try:
            report = explain_logs(TwoPhaseCommit(), [save(content, tmp_path)])
        except UsageError as error:
            assert "line" in str(error)  # noqa: PT017
        else:
            assert report.explained <= report.lines
            assert report.trace().headline
