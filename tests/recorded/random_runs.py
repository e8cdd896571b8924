"""Logs as a real system would write them, from random runs of a model."""

import json
import random
from pathlib import Path
from typing import Any

import attrs

from everyway import Faults, Kind, Protocol, System
from everyway.language.node import is_managed_field, survives
from everyway.recorded.plain_values import plain

WEIGHTS = {Kind.TIMEOUT: 0.05, Kind.SUSPICION: 0.02, Kind.CRASH: 0.02}
Run = list[tuple[Any, Any]]


def random_run(protocol: Protocol, steps: int, seed: int, *, crashes: int = 0) -> Run:
    """Return a run as (action, next world) pairs, with few faults and with reordered messages."""
    system = System(protocol, Faults(crashes=crashes, restarts=crashes), timeouts="early")
    system = system.replace(allows_resending=True)
    chance, run = random.Random(seed), Run()
    world = chance.choice(list(system.initial()))
    for _ in range(steps):
        ways = [step for step in system.steps(world) if not step[0].crashed and step[1] != world]
        if not ways:
            break
        action, world = chance.choices(ways, [WEIGHTS.get(action.kind, 1) for action, _ in ways])[0]
        run.append((action, world))
    return run


def write(run: Run, folder: Path, *, keys: tuple[str, ...] = ("message", "from", "state")) -> list[Path]:
    """Write a log for each node, with the event and the fields in ``keys``; return the files."""
    logs: dict[str, list[dict[str, Any]]] = {}
    for number, (action, world) in enumerate(run):
        if not action.node or action.kind is Kind.CRASH:
            continue
        node = world[action.node]
        state = {
            one.name: plain(getattr(node, one.name))
            for one in attrs.fields(type(node))
            if survives(one) is not None and not is_managed_field(one)
        }
        line: dict[str, Any] = {"time": number, "event": action.kind.value, "state": state}
        if action.envelope:
            message = {"message": plain(action.envelope.message), "from": action.envelope.sender}
            line |= message | {"event": "receive"}
        elif action.kind in (Kind.CHOICE, Kind.TIMEOUT):
            line["event"] = action.handler
        logs.setdefault(node.id, []).append(
            {key: value for key, value in line.items() if key in ("time", "event", *keys)}
        )
    for node, lines in logs.items():
        (folder / f"{node}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return [folder / f"{node}.jsonl" for node in logs]
