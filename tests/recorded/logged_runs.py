"""A correct and a faulty run of two-phase commit, and helpers that write them as logs."""

import io
import json
from datetime import UTC, datetime, timedelta

import pytest

from everyway.models.two_phase_commit import TwoPhaseCommit
from everyway.recorded.trace_validation import explain_logs


def receive(node, message, sender, phase):
    return {"node": node, "event": "receive", "message": message, "from": sender, "state": {"phase": phase}}


CORRECT = [
    {"node": "C", "event": "ask_for_votes", "state": {"phase": "waiting"}},
    receive("P1", "prepare", "C", "prepared"),
    receive("P2", "prepare", "C", "prepared"),
    receive("C", "yes", "P1", "waiting"),
    receive("C", "yes", "P2", "committed"),
    receive("P1", "commit", "C", "committed"),
    receive("P2", "commit", "C", "committed"),
]
FAULTY = [*CORRECT[:-1], receive("P2", "commit", "C", "aborted")]


def save(content, folder):
    for name, data in (content if isinstance(content, dict) else {"run.log": content}).items():
        (folder / name).write_bytes(data.encode() if isinstance(data, str) else data)
    return folder


def stamp(seconds):
    return (datetime(2025, 3, 1, tzinfo=UTC) + timedelta(seconds=seconds)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def without(step, *keys):
    return {key: value for key, value in step.items() if key not in keys}


def flat(step):
    return without(step, "state") | {f"state.{key}": value for key, value in step["state"].items()}


def timed(steps, per_second=1):
    return [step | {"time": stamp(index // per_second)} for index, step in enumerate(steps)]


def json_lines(steps):
    return "".join(json.dumps(step) + "\n" for step in steps)


def wrap(steps, wrapper):
    return "".join(wrapper(json.dumps(step), index) + "\n" for index, step in enumerate(steps))


def with_structlog(steps, renderer):
    import structlog

    out = io.StringIO()
    processors = [structlog.processors.add_log_level, structlog.processors.TimeStamper("iso"), renderer]
    logger = structlog.wrap_logger(structlog.PrintLogger(out), processors)
    logger.info("listening", port=8080)
    for step in steps:
        logger.info(step["event"], **without(step, "event"))
    return out.getvalue()


def with_loguru(calls):
    logger, out = pytest.importorskip("loguru").logger, io.StringIO()
    sink = logger.add(out, serialize=True)
    logger.info("listening on 8080")
    for message, extra in calls:
        logger.bind(**extra).info(message)
    logger.remove(sink)
    return out.getvalue()


def outcome_of(content, folder, **options):
    return explain_logs(TwoPhaseCommit(), [save(content, folder)], **options).outcome
