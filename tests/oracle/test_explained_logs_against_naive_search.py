"""Trace validation accepts the logs of random walks, and agrees with a naive search on corrupted logs."""

import random
from collections import deque
from typing import Any

from attrs import evolve
from hypothesis import assume
from hypothesis import strategies as st
from testkit.generated_systems import cases
from testkit.random_cases import tried

from everyway import Action, Faults, Kind, System
from everyway.recorded.matching.log_search import Line, LogSearch
from everyway.recorded.plain_values import plain_fields

DOWN = frozenset({Kind.RESTART}), frozenset({Kind.CRASH})
MAX_STEPS = 9
MAX_NAIVE_STATES = 4_000
"""The state limit of the naive search."""


def walk(case: Any, rng: random.Random) -> list[tuple[Any, Any]]:
    """Return a random run with few faults."""
    timeouts = "never" if case.timeouts.value == "never" else "early"
    faults = Faults(crashes=1, restarts=1, losses=1)
    system = System(case.protocol, faults, timeouts=timeouts, network=case.network)
    system = system.replace(allows_resending=True)
    world = rng.choice(list(system.initial()))
    run = []
    for _ in range(MAX_STEPS):
        steps = list(system.steps(world))
        if not steps:
            break
        plain = [step for step in steps if not step[0].is_fault]
        action, world = rng.choice(plain if plain and rng.random() < 0.8 else steps)
        run.append((action, world))
    return run


def logged(run: list[tuple[Any, Any]], rng: random.Random, lost: int) -> dict[str, list[Line]]:
    """Return possible logs of a run: a line for each step, except some that are lost before a crash."""
    logs: dict[str, list[Line]] = {}
    for action, world in run:
        lines = logs.setdefault(action.node, []) if action.node else []
        if action.kind is Kind.RESTART:
            del lines[len(lines) - rng.randint(0, min(lost, trailing(lines))) :]
        if action.kind is Kind.DELIVERY and not action.handler and rng.random() < 0.4:
            continue  # an ignored message need not be logged
        if action.node and (action.kind is not Kind.CRASH or rng.random() < 0.3):
            lines.append(line(action, world, rng))
    return logs


def trailing(lines: list[Line]) -> int:
    """Return how many lines there are since the last crash."""
    down = [at for at, one in enumerate(lines, 1) if one.kinds in DOWN]
    return len(lines) - max(down, default=0)


def line(action: Any, world: Any, rng: random.Random) -> Line:
    """Return a log line with a random subset of a step's details."""
    entry: dict[str, Any] = {}
    if rng.random() < 0.5 and action.kind is not Kind.CRASH:
        entry["handlers"] = frozenset({action.handler})
    if action.envelope and rng.random() < 0.7:
        entry["messages"] = (type(action.envelope.message),)
        if rng.random() < 0.7:
            entry["content"] = plain_fields(action.envelope.message)
    if action.envelope and rng.random() < 0.7:
        entry["sender"] = action.envelope.sender
    if not action.crashed and action.kind is not Kind.CRASH and rng.random() < 0.7:
        fields = plain_fields(world[action.node])
        entry["state"] = {name: fields[name] for name in fields if rng.random() < 0.6}
    return Line(action.node, frozenset({action.kind}), **entry)


def corrupted(logs: dict[str, list[Line]], rng: random.Random) -> dict[str, list[Line]]:
    """Return the logs with one thing changed."""
    logs = {name: list(lines) for name, lines in logs.items()}
    lines = rng.choice([lines for lines in logs.values() if lines])
    at = rng.randrange(len(lines))
    match rng.randrange(4):
        case 0:
            del lines[at]
        case 1:
            lines.insert(at, lines[at])
        case 2:
            lines.append(lines.pop(at))
        case _:
            lines[at] = evolve(lines[at], state={"memory": rng.randrange(3), "disk": rng.randrange(2)})
    return logs


def is_explained(search: LogSearch, lost: int) -> bool | None:
    """Search all runs for one that matches the logs; return None if there are too many."""
    system, names, logs = search.system, search.names, search.logs
    nothing = (0,) * len(names)
    waiting = deque((evolve(world, memory=()), nothing, nothing) for world in system.initial())
    seen = set(waiting)
    full = next(iter(system.initial())).left
    while waiting:
        world, at, missing = waiting.popleft()
        if sum(at) == search.total:
            return True
        if len(seen) > MAX_NAIVE_STATES:
            return None
        for i, name in enumerate(names):  # a line may record the crash that interrupted the previous step
            lines = logs[i][max(at[i] - 1, 0) : at[i] + 1]
            if (
                not world.is_up(name)
                and at[i] < len(logs[i])
                and [one.kinds for one in lines].count(DOWN[1]) == 1
            ):
                place = (world, incremented(at, i), cleared(missing, i))
                if lines[-1].kinds == DOWN[1] and place not in seen:
                    seen.add(place)
                    waiting.append(place)
            entry = logs[i][at[i]] if at[i] < len(logs[i]) else None
            if entry is None or not world.is_up(name):
                continue
            steps = {action.envelope for action, _ in system.steps(world) if action.node == name}
            for envelope in world.mailboxes[
                i
            ].deliverable():  # on a set network, ignoring a message is not a step
                ignored = Action(Kind.DELIVERY, node=name, envelope=envelope)
                place = (world, incremented(at, i), cleared(missing, i))
                is_quiet = system.is_kept(envelope) and envelope not in steps
                if is_quiet and place not in seen and not entry.mismatch(ignored, world[name]):
                    seen.add(place)
                    waiting.append(place)
        for action, after in system.steps(world):
            i = names.index(action.node) if action.node else -1
            entry = logs[i][at[i]] if i >= 0 and at[i] < len(logs[i]) else None
            later = logs[i][at[i] + 1] if i >= 0 and at[i] + 1 < len(logs[i]) else None
            is_down = entry is not None and entry.kinds in DOWN
            ways = []
            if action.kind is Kind.LOSS:
                ends = action.envelope.ends
                if not action.envelope.call and system.network_between(*ends).is_ordered:
                    ways.append((at, missing))
            elif entry is None or (action.crashed and action.wrote):
                continue
            elif action.envelope and action.envelope.call and not action.handler:
                ways.append((at, missing))
                if not entry.mismatch(action, after[action.node]):
                    ways.append((incremented(at, i), cleared(missing, i)))
            elif action.kind is Kind.CRASH:
                if is_down:
                    ways.append((incremented(at, i) if entry.kinds == DOWN[1] else at, missing))
            elif action.kind is Kind.RESTART:
                if (
                    entry.kinds == DOWN[0]
                    and not action.crashed
                    and not entry.mismatch(action, after[action.node])
                ):
                    ways.append((incremented(at, i), cleared(missing, i)))
            else:
                if is_down and action.handler and missing[i] < lost:
                    ways.append((at, incremented(missing, i)))
                is_cut = later is not None and later.kinds in DOWN
                whole = evolve(action, crashed=False) if action.crashed else action
                state = after[action.node] if not action.crashed else None
                if not is_down and (not action.crashed or is_cut):
                    if action.crashed:  # take the written state from the same step without the crash
                        state = next(
                            w[action.node]
                            for a, w in system.steps(world)
                            if not a.crashed
                            and (a.handler, a.outcome, a.envelope, a.about, a.kind)
                            == (whole.handler, whole.outcome, whole.envelope, whole.about, whole.kind)
                        )
                        whole = evolve(whole, sent=(*whole.sent, *whole.unsent))
                    if not entry.mismatch(whole, state):
                        ways.append((incremented(at, i), cleared(missing, i)))
            for way in ways:
                place = (evolve(after, left=full), *way)
                if place not in seen:
                    seen.add(place)
                    waiting.append(place)
    return False


def incremented(numbers: tuple[int, ...], i: int) -> tuple[int, ...]:
    return (*numbers[:i], numbers[i] + 1, *numbers[i + 1 :])


def cleared(numbers: tuple[int, ...], i: int) -> tuple[int, ...]:
    return (*numbers[:i], 0, *numbers[i + 1 :])


@tried(8, 80, case=cases(), seed=st.integers(0, 1 << 30), lost=st.sampled_from([0, 0, 1]))
def test_a_log_is_explained_if_a_naive_search_finds_a_run_for_it(case, seed, lost):
    rng = random.Random(seed)
    run = walk(case, rng)
    logs = logged(run, rng, lost)
    search = LogSearch(case.protocol, logs, network=case.network, lost=lost).run()
    assert search.is_explained
    if any(logs.values()):
        wrong = corrupted(logs, rng)
        search = LogSearch(case.protocol, wrong, network=case.network, lost=lost).run()
        expected = is_explained(search, lost)
        assume(expected is not None)
        assert expected == search.is_explained
