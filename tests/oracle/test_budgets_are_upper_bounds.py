"""Budgets are upper bounds: every run under smaller budgets is a run under larger ones, in both engines.

Restarts add steps that must be taken: messages to a crashed node are dropped. Runs are compared without them.
"""

import random
from collections import deque
from operator import attrgetter

import pytest
from attrs import evolve, frozen
from hypothesis import strategies as st
from testkit.generated_systems import Case, Ping, Reply, Rule, Script, Scripted, Sending, cases
from testkit.naive import Model, Space
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN, tried

from everyway import (
    Faults,
    Limits,
    Message,
    Network,
    Node,
    Outcome,
    Process,
    Protocol,
    Timeouts,
    at_most,
    choice,
    durable,
    never,
    on,
    timeout,
)
from everyway.explorer import Exploration
from everyway.explorer.engines.tables.search import TableSearch
from everyway.language.fairness import fairness_classes
from everyway.language.faults import FAULT_KINDS, Budget

MAX_STATES = 25
ENGINES = ["auto", "reference"]


def enlarged(faults: Faults, kind: str, how: str) -> tuple[Faults, Faults]:
    """Return a smaller and a larger budget that differ in one kind of fault."""
    if kind == "heals" and not faults.partitions:
        faults = evolve(faults, partitions=1)
    smaller, larger = {
        "first": (Budget(0), Budget(1)),
        "second": (Budget(1), None if kind == "heals" else Budget(2)),
        "anywhere": (at_most(1, "A"), Budget(1)),
    }[how]
    return evolve(faults, **{kind: smaller}), evolve(faults, **{kind: larger})


def plain(world):
    """Return a world without the fields that depend only on the budget."""
    return evolve(world, left=(), start=0)


def table_steps(system):
    """Return a function like ``system.steps`` that uses the table engine."""
    search = TableSearch(system, limits=Limits(max_states=1))
    search.begin()
    tables, model, expander = search.tables, search.model, search.worker.expander
    expander.looks_ahead = True

    def steps(world):
        found = search._retry_with_wider_rows(lambda: expander.steps(search._rows_of([world])))
        return [
            (model.actions[move], tables.world(row))
            for move, row in zip(found.moves, found.rows, strict=True)
        ]

    return steps


def assert_simulated(smaller, larger, steps_of) -> None:
    """Assert that the larger system can follow each step of the smaller one, and that fairness forces no other."""
    small_steps, large_steps, class_of = steps_of(smaller), steps_of(larger), fairness_classes(smaller)

    def urgent(steps):
        return {kind.key for action, _ in steps if (kind := class_of(action)) and kind.is_urgent}

    waiting = deque(zip(smaller.initial(), larger.initial(), strict=True))
    seen = set(waiting)
    for _ in range(MAX_STATES):
        if not waiting:
            break
        # Depth-first and from the last step, which is a fault if there is any.
        small, large = waiting.pop()
        assert plain(small) == plain(large)
        mine, theirs = list(small_steps(small)), dict(large_steps(large))
        assert urgent(mine) == urgent(theirs.items())
        for action, after in mine:
            assert action in theirs, f"a larger budget removes '{action}'"
            if (pair := (after, theirs[action])) not in seen:
                seen.add(pair)
                waiting.append(pair)


@pytest.mark.parametrize(  # pauses need durations, which these systems lack
    "kind", [kind for kind in FAULT_KINDS if kind not in ("restarts", "pauses")]
)
@tried(
    2,
    4,
    case=cases(timeouts=st.just(Timeouts.LATE)),
    how=st.sampled_from(["first", "second", "anywhere"]),
)
def test_a_larger_budget_removes_no_step(kind, case, how):
    smaller, larger = (evolve(case, faults=faults).system() for faults in enlarged(case.faults, kind, how))
    for steps_of in (attrgetter("steps"), table_steps):
        assert_simulated(smaller, larger, steps_of)


def waiting_nodes(seed: int) -> Case:
    """Return three nodes that wait for each other, and retry towards a fourth that may crash."""
    rng, names = random.Random(seed), "ABC"
    has_calls, has_table = rng.random() < 0.4, rng.random() < 0.3
    ping = (Sending("D", Ping()),)

    def script(name: str) -> Script:
        awaited = (tuple(rng.sample([other for other in "ABCD" if other != name], rng.choice([1, 1, 2]))),)
        writes = ((0, names.index(name) + 1),) if has_table else ()
        gives_up = Rule("tire", disk=0, replies=(Reply(disk=1, writes=writes),))
        retries = Rule("tire", replies=(Reply(sends=ping),))
        calls = (
            Rule("act", disk=0, replies=(Reply(disk=1, calls=ping),)),
            Rule("hang_up", replies=(Reply(calls=ping),)),
        )
        polls = Rule("act_otherwise", replies=(Reply(sends=ping),))
        kinds = [(gives_up,), (gives_up,), calls if has_calls else (retries,), (retries,), (gives_up, polls)]
        return Script(rng.choice(kinds), awaited=awaited, shares=has_table)

    protocol = Scripted(
        (*((name, script(name)) for name in names), ("D", Script((Rule("hear_ping", replies=None),)))),
        (((0, 0),) * 4,),
        has_calls=has_calls,
        cables=((("A", "D"), rng.choice(list(Network))),),
        table=(0,) if has_table else (),
    )
    return Case(protocol, Faults(crashes=at_most(1, "D")))


def visible_steps(system) -> set:
    """Return all reachable steps that change more than the messages to crashed nodes."""

    def visible(world):
        in_flight = frozenset(one for one in world.in_flight() if world.is_up(one.to))
        return world.states, world.up, world.cells, in_flight

    exploration = Exploration(system).run()
    tables = TableSearch(system.again()).run()
    assert {tables.world(number) for number in range(tables.store.count)} == set(exploration.states)
    assert tables.statistics.transitions == exploration.statistics.transitions
    steps = {
        (visible(world), visible(after)) for world in exploration.states for _, after in system.steps(world)
    }
    return {(before, after) for before, after in steps if before != after}


@pytest.mark.parametrize("seed", [*range(4), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(4, 16))])
def test_a_larger_restart_budget_removes_no_step(seed):
    smaller = waiting_nodes(seed)
    larger = evolve(smaller, faults=evolve(smaller.faults, restarts=1))
    assert visible_steps(smaller.system()) <= visible_steps(larger.system())
    assert Space(Model(larger)).transitions == TableSearch(larger.system()).run().statistics.transitions


class Ask(Message): ...


class Ok(Message): ...


@frozen
class Client(Node):
    api: str = "api"
    gave_up: bool = durable(False)

    @timeout(awaiting="api")
    def give_up(self):
        return self.become(gave_up=True)

    @on(Ok)
    def hear(self):
        return self.stay()


@frozen
class Sender(Node):
    db: str = "db"

    @timeout(awaiting="db")
    def ask_again(self):
        return self.send("db", Ask())


@frozen
class Caller(Process):
    has_asked: bool = durable(False)

    @choice
    def ask(self):
        return None if self.has_asked else self.become(has_asked=True).call("db", Ask())

    @timeout(awaiting="calls")
    def ask_again(self):
        return self.call("db", Ask())

    @on(Ok)
    def pass_on(self):
        return self.send("client", Ok())


@frozen
class Database(Process):
    @on(Ask)
    def serve(self):
        return self.answer(Ok()) if self.caller else self.stay()


@frozen
class Chain(Protocol):
    """A client waits for an API, which asks a database again and again."""

    api: Node

    def nodes(self):
        return {"client": Client(), "api": self.api, "db": Database()}


@pytest.mark.parametrize("engine", ENGINES)
@pytest.mark.parametrize("api", [Sender(), Caller()], ids=["messages", "calls"])
def test_retries_towards_a_crashed_node_do_not_hold_back_a_late_timeout(api, engine):
    gives_up = never(lambda world: world["client"].gave_up, name="gives up")
    for restarts in (0, 1, 2):
        verdict = one_search(Chain(api), gives_up, crashes="1:db", restarts=restarts, engine=engine)[
            "gives up"
        ]
        assert verdict.outcome is Outcome.VIOLATED
