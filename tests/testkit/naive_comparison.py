"""Compares the steps and state counts of a system with those of the naive semantics."""

from collections import Counter
from collections.abc import Iterator

from everyway import (
    Limits,
    Process,
    World,
)
from everyway.explorer import Check, Exploration, explore
from everyway.language.message import Call as Part
from everyway.language.network import NO_CALLS
from everyway.language.semantics.runs import steps_to_match
from everyway.language.workers import busy_workers
from testkit.generated_systems import SMALL, Case
from testkit.naive import Actor, Call, Letter, Model, NaiveStep, Space, State


def seen(case: Case, world: World) -> State:
    """Convert a world to a state of the naive semantics."""
    letters = [Letter(one.sender, one.to, one.message) for one in world.in_flight() if not one.call]
    ledger = None
    if case.protocol.is_observed:
        kept = world.observer("ledger")
        ledger = (kept.writer, kept.vanished, kept.struck)
    actors = [Actor(actor.memory, actor.disk, world.is_up(actor)) for actor in world]
    return State(
        tuple(actors),
        Model(case).in_pairs(letters),
        tuple(sorted(calls_in(world), key=repr)),
        world.cut_off or frozenset(),
        world.left[:-1],  # the last budget is for pauses, which need durations
        ledger,
        world.start,
        world.cells,
        world.cut_links,
        frozenset((node, handler, callee or "") for node, handler, callee in world.due_timeouts),
    )


def calls_in(world: World) -> Iterator[Call]:
    """Yield the calls of a world in the form of the naive semantics."""
    for node in world:
        links = dict(world.mailboxes[world.roster.position[node.id]].links)
        workers = list(busy_workers(node)) if isinstance(node, Process) else []
        assert {worker.caller for _, worker in workers} - {None} <= links.keys()
        for caller, link in links.items():
            calls, by = link.calls, link.calls.workers or (0,) * len(link.calls.open)
            for request in calls.forgotten:
                for again in range(calls.count_forgotten(request)):
                    yield Call(caller, node.id, "asked", False, request.message, again=again)
            for request, count in calls.copies.counts if hasattr(calls, "copies") else ():
                for copy in range(1, count + 1):
                    yield Call(caller, node.id, "asked", False, request.message, copy)
            serving = [
                (at, getattr(worker, "scratch", 0)) for at, worker in workers if worker.caller == caller
            ]
            for (at, scratch), asked in zip(serving, calls.at_work, strict=True):
                waiting = 0 if asked is None else by[asked]
                yield Call(caller, node.id, "at work", asked is not None, by=waiting, at=at, scratch=scratch)
            for number, sent in enumerate(calls.open):
                if sent:
                    assert sent.worker == by[number]
                    where = "answered" if sent.call is Part.ANSWER else "asked"
                    yield Call(caller, node.id, where, True, sent.message, by=by[number])
                elif number not in calls.at_work:
                    yield Call(caller, node.id, "silent", True, by=by[number])
        for caller in world.nodes(Process):
            calls = links[caller.id].calls if caller.id in links else NO_CALLS
            waiting = tuple(number for number, worker in busy_workers(caller) if node.id in worker.calls)
            assert waiting == (calls.workers or (0,) * len(calls.open))


def text(case: Case, action, after: World) -> NaiveStep:
    """Convert a step to the form of the naive semantics."""
    what = action.kind.value + (" and crash" if action.crashed else "")
    writes = frozenset((entry.key, entry.value) for entry in action.writes)
    is_timer = action.kind.value == "timeout" and not action.is_false
    timer = (action.node, action.handler, action.about or "") if is_timer else None
    return NaiveStep(
        what, action.node or "", action.is_fault, action.is_repair, seen(case, after), writes, timer
    )


def explored(case: Case, search: str = "bfs", properties=(), limits: Limits = SMALL) -> Exploration:
    return Exploration(case.system(), properties, search=search, limits=limits).run()


def assert_same_steps(case: Case, max_states: int) -> None:
    model, system = Model(case), case.system()
    starts = list(dict.fromkeys(seen(case, world) for world in system.initial()))
    assert starts == model.initial()
    for world in explored(case, limits=Limits(max_states=max_states)).states:
        steps = list(system.steps(world))
        assert Counter(text(case, *step) for step in steps) == Counter(model.moves(seen(case, world)))
        assert len({action for action, _ in steps}) == len(steps), "two steps with equal actions"
        assert set(steps_to_match(system, world)) == set(steps)
        assert all(action.is_late for action, _ in set(steps) - set(system.steps_without_lookahead(world)))


def assert_same_counts(case: Case) -> None:
    """Assert that the tables and the decision diagrams count the states and steps of a small case correctly."""
    if not explore(Check.of(case.system(), [], deadlock=False, limits=SMALL)).is_complete:
        return
    space = Space(Model(case))
    for engine in ("auto", "diagrams"):
        counts = explore(Check.of(case.system(), [], deadlock=False, engine=engine)).statistics
        assert (counts.states, counts.transitions) == (len(space.depths), space.transitions), engine
