"""docs/reference/json.md has every schema, and agrees with what the program prints."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from everyway.cli.program import app
from everyway.explorer.control.stop_reason import StopReason
from everyway.invariants.machinery.property import PropertyKind
from everyway.language import Kind, Network, Timeouts

ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs" / "reference/json.md").read_text(encoding="utf-8")
_, *_PARTS = re.split(r"^## `?(.+?)`?\n", PAGE, flags=re.M)
SECTIONS = dict(zip(_PARTS[::2], _PARTS[1::2], strict=True))
CHECK = "everyway-check/2"
STORAGE_FORMATS = ("everyway-accepted-races/", "everyway-checkpoint/", "everyway-climb/")
TESTED_ELSEWHERE = {"everyway-live/1", "everyway-races/1"}
"""They need servers; see test_live_verdicts.py and test_live_races_projects.py in tests/live."""

COMMANDS = {
    CHECK: [
        "check 2pc --crashes 1 --losses 1:abort --max-depth 6 --json",
        "check duel --crashes 0 --json",
        "check termination --max-states 50 --json",
        "simulate 2pc --walks 5 --seed 1 --json",
        "bridge gray-lamport --managers 2 --json",
    ],
    "everyway-frontier/1": ["check 2pc --max-work 1 --on 1 --json"],
    "everyway-comparison/1": ["compare 2pc 3pc --max-work 0.5 --on 1 --json"],
    "everyway-strength/1": ["strength gray-lamport --managers 2 --within 3s --on 1 --json"],
    "everyway-brief/1": [
        "check 2pc --crashes 1 --brief",
        "check duel --crashes 0 --brief",
        "check 2pc --max-states 5 --brief",
        "check 2pc --max-work 0.5 --on 1 --brief",
        "strength gray-lamport --managers 2 --within 2s --on 1 --brief",
    ],
    "everyway-error/1": ["check no-such-model --json"],
    "everyway-tests/1": ["conform 2pc --role participant --crashes 1 --restarts 1"],
    "everyway-logs/1": ["explain 2pc {tmp}/C.jsonl --json", "explain 2pc {tmp}/P1.jsonl --json"],
    "everyway-history/1": ["history {tmp}/history.txt --object register --json"],
    "everyway-claims/1": ["claims 2pc.blocking --on 1 --json"],
    "everyway-timing/1": ["timing {root}/examples/leader_lease/leader_lease.py -p one-leader --json"],
    "everyway-prove-protocol/1": ["prove --model gray-lamport --json"],
    "everyway-prove/1": ["prove 2pc --json", "prove 2pc --variant abort-after-yes --json"],
    "everyway-invariant/1": ["prove 2pc --find-invariant --json"],
    "everyway-prove-cap/1": ["prove-cap --states 1 --json"],
    "Lists without a schema": ["prove --json", "symbolic gray-lamport --managers 2 --json"],
}
KEYED_BY_THE_MODEL = {
    *(
        "left_out",
        "reached",
        "parameters",
        "spent",
        "values",
        "initial",
        "grown",
        "cannot_occur",
        "by_fault",
        "needs_faults",
        "goals",
        "faults",
    ),
    *(
        "start",
        "state",
        "message",
        "elements",
        "relations",
        "functions",
        "fails_for",
        "strategy",
        "verdicts",
        "promises",
    ),
}
"""Where these hold an object, its keys are names from the model."""
ENUMERATED = ("outcome", "kind", "fate", "search", "stopped_by", "ruling", "part", "event")


def items(value: Any) -> Iterator[tuple[str, Any]]:
    """Yield the keys and values of all objects in a JSON value, except for embedded reports."""
    if isinstance(value, list):
        for element in value:
            yield from items(element)
    elif isinstance(value, dict):
        for key, inner in value.items():
            yield key, inner
            if key != "frontiers" and not (key in KEYED_BY_THE_MODEL and isinstance(inner, dict)):
                yield from items(inner)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("schema", COMMANDS)
def test_a_schema_has_the_documented_keys_and_values(schema: str, tmp_path: Path) -> None:
    (tmp_path / "C.jsonl").write_text('{"event": "ask_for_votes"}\n')
    (tmp_path / "P1.jsonl").write_text('{"event": "receive", "message": "commit", "from": "P2"}\n')
    (tmp_path / "history.txt").write_text("0 :invoke :read nil\n0 :ok :read 1\n")
    emitted = []
    for command in COMMANDS[schema]:
        words = [word.format(tmp=tmp_path, root=ROOT) for word in command.split()]
        value = json.loads(CliRunner().invoke(app, words).stdout)
        assert isinstance(value, list) or value["schema"] == schema, value
        emitted += items(value)
    # Other schemas embed the traces, models and findings of a check.
    documented = set(re.findall(r"`(\w+)`", SECTIONS[schema] + SECTIONS[CHECK]))
    keys = {key for key, _ in emitted}
    assert keys - documented == set()
    values = {value for key, value in emitted if key in ENUMERATED and isinstance(value, str)}
    assert {value for value in values if f'`"{value}"`' not in PAGE} == set()
    if schema != "everyway-brief/1":  # it omits empty keys
        first_cells = "".join(re.findall(r"^\| (`.*?) \|", SECTIONS[schema], re.M))
        assert set(re.findall(r"`(\w+)`", first_cells)) - keys == set()


def test_every_schema_of_the_source_is_documented_and_tested() -> None:
    folders = ("everyway", "explorer", "proofs", "counterexamples")
    source = "".join(path.read_text("utf-8") for folder in folders for path in (ROOT / folder).rglob("*.py"))
    schemas = {
        name
        for name in re.findall(r'"(everyway-[a-z-]+/\d+)"', source)
        if not name.startswith(STORAGE_FORMATS)
    }
    assert {*schemas, "Lists without a schema"} == set(SECTIONS) == {*COMMANDS, *TESTED_ELSEWHERE}


@pytest.mark.parametrize("enumeration", [Kind, Network, PropertyKind, StopReason, Timeouts])
def test_every_enumerated_value_is_documented(enumeration: Any) -> None:
    reported = [member.value for member in enumeration if member is not StopReason.GAVE_UP]
    assert [value for value in reported if f'`"{value}"`' not in SECTIONS[CHECK]] == []
