"""Every entry of ``FAULTS`` in every engine, reduction, proof and picture. A new kind is tested without an edit."""

import math
from functools import cache

import pytest
from attrs import frozen
from reducible_systems import compare
from testkit.one_search import one_search
from testkit.terminal_text import to_text

from everyway import (
    Faults,
    Kind,
    Message,
    Node,
    Outcome,
    Protocol,
    Timing,
    always,
    choice,
    durable,
    never,
    on,
    restart,
    simulate,
    suspect,
    timeout,
    volatile,
)
from everyway.api.frontier import survival
from everyway.api.schedules import replay_schedule, spell, unknown_name
from everyway.api.views.run_page import run_page
from everyway.counterexamples.drawing.render import save
from everyway.explorer.check import as_system
from everyway.explorer.engines.dead_messages import applicability as dead_messages
from everyway.explorer.engines.decision_diagrams import search as diagrams
from everyway.explorer.engines.reduction.conditions import obstacle_for_system
from everyway.explorer.engines.tables.symmetry import symmetry
from everyway.explorer.shrinking.steps import shrink_path
from everyway.language.action import EFFECTS
from everyway.language.faults import FAULTS
from everyway.proofs.api import ProofOutcome, prove_protocol
from everyway.proofs.reports.protocol_proof import theorem

UNTIMED_FAULTS = [kind for kind in FAULTS if kind != "pauses"]
"""Pauses need durations; ``explorer/engines/timed/test_pauses.py`` tests them."""
every_fault = pytest.mark.parametrize("kind", UNTIMED_FAULTS)
REPAIRED = {"restarts": {"crashes": 1}, "heals": {"partitions": 1}}


class Order(Message):
    is_urgent: bool


class Hint(Message):
    is_true: bool


@frozen
class Boss(Node):
    has_sent: bool = durable(False)

    @choice
    def order(self):
        if not self.has_sent:
            return self.become(has_sent=True).send(("A", "B"), Order(False)).send(("A", "B"), Hint(False))


@frozen
class Worker(Node):
    orders: int = durable(0)
    mood: str = volatile("idle")

    @on(Order)
    def obey(self, order):
        return self.become(orders=min(self.orders + 1, 2), mood="rushed" if order.is_urgent else "busy")

    @on(Hint)
    def listen(self, hint):  # a dead message, unless a fault alters it
        if hint.is_true:
            return self.become(mood="warned")

    @timeout
    def give_up(self):
        if self.mood == "idle":
            return self.become(mood="bored")

    @suspect
    def worry(self, peer):
        if self.mood == "busy":
            return self.become(mood="worried")

    @restart
    def wake(self):
        return self.become(mood="awake")


class Office(Protocol):
    def nodes(self):
        return {"boss": Boss(), "A": Worker(), "B": Worker()}

    def interchangeable(self):
        return [["A", "B"]]


def budgets(kind):
    return {kind: 1} | REPAIRED.get(kind, {})


def workers(world):
    # With ``world.nodes(Worker)``, a check would inspect that class again for each of the many promises.
    return sorted((world[name].orders, world[name].mood, world.is_up(name)) for name in "AB")


@cache
def reachable(kind):
    system = as_system(Office(), **budgets(kind))
    found = list(system.initial())
    seen = set(found)
    for world in found:
        new = {after for _, after in system.steps(world)} - seen
        seen |= new
        found += new
    return found


@cache
def worker_states(kind):
    return {repr(workers(world)) for world in reachable(kind)}


def promises(kind):
    """Return a promise for each state of the workers that some fault reaches, and the names of the violated ones."""
    states = sorted({state for other in UNTIMED_FAULTS for state in worker_states(other)})
    unreached = [
        never(lambda world, state=state: repr(workers(world)) == state, name=state) for state in states
    ]
    return unreached, worker_states(kind)


def violated(report):
    return {verdict.property.name for verdict in report.verdicts if verdict.outcome is Outcome.VIOLATED}


def never_strikes(kind):
    return never(lambda world: not world.faults_left(kind), name="no fault")


def test_every_kind_of_step_has_effects():
    assert EFFECTS.keys() == set(Kind)


@every_fault
def test_the_effects_of_a_step_explain_how_the_world_changes(kind):
    system = as_system(Office(), **budgets(kind))
    for before in reachable(kind):
        for action, after in system.steps(before):
            effects, flying = action.kind.effects, [*before.in_flight(), *action.copies, *action.sent_by_node]
            if effects.consumes:
                flying.remove(action.envelope)
            assert sorted(map(str, flying)) == sorted(map(str, after.in_flight())), action
            assert effects.changes_links == (
                (before.sides, before.cut_links) != (after.sides, after.cut_links)
            )
            if action.node:
                assert after.is_up(action.node) != (effects.stops_node or action.crashed)
                assert before.is_up(action.node) or effects.starts_node


@pytest.mark.slow
@pytest.mark.sampled(8)
@every_fault
@pytest.mark.parametrize(
    "options",
    [
        {"engine": "reference"},
        {"symmetry": False},
        {},
        {"search": "dfs"},
        {"engine": "diagrams"},
        {"reduce": True},
    ],
    ids=str,
)
def test_every_engine_and_reduction_reaches_the_same_states(kind, options):
    unreached, expected = promises(kind)
    report = one_search(Office(), unreached, deadlock=False, **budgets(kind), **options)
    assert report.is_complete
    assert violated(report) == expected


@every_fault
def test_the_reduced_search_reaches_the_same_states_or_names_the_fault(kind):
    system = as_system(Office(), **budgets(kind))
    if obstacle := obstacle_for_system(system):
        assert kind in obstacle
    else:
        assert compare(system, len(reachable(kind)))["compared"]


@pytest.mark.sampled(3)
@every_fault
def test_the_automatic_search_breaks_the_same_promises(kind):
    unreached, expected = promises(kind)
    found, _ = survival(Office(), unreached, Faults(**budgets(kind)), math.inf, deadlock=False)
    assert {standing.property.name for standing in found.standings if standing.breaks} == expected


@always
def calm(world):
    """Only a fault that alters a message breaks this."""
    return all(worker.mood not in ("rushed", "warned") for worker in world.nodes(Worker))


def test_a_theorem_excludes_each_fault_that_breaks_its_promise():
    (proof,) = prove_protocol(Office(), [calm], checks_first=False).promises
    assert proof.outcome is ProofOutcome.PROVED
    scope = theorem(Office(), proof)
    for kind, fault in FAULTS.items():
        if fault.plural not in scope["not for"]:
            assert all(map(calm.predicate, reachable(kind))), kind
            assert fault.plural in scope["under"] or kind in ("heals", "premature")


@every_fault
def test_clocks_and_walks_meet_the_fault(kind):
    timing = Timing("1..2ms", timeouts={"worker": "1..3ms"})
    reports = [simulate(Office(), never_strikes(kind), walks=500, deadlock=False, **budgets(kind))]
    if kind != "premature":  # under time bounds, any timeout may fire early
        options = {"timing": timing, "deadlock": False, "stop_when_decided": True, **budgets(kind)}
        reports.append(one_search(Office(), never_strikes(kind), **options))
    for report in reports:
        assert FAULTS[kind].is_spent_by(report.trace(report["no fault"]).steps[-1].action)


@pytest.mark.sampled(2)
@every_fault
def test_a_run_with_the_fault_is_shrunk_stored_and_drawn(kind, tmp_path, monkeypatch):
    monkeypatch.setattr("everyway.api.views.run_page.MAX_EXPANDED_STATES", 50)
    report = one_search(Office(), never_strikes(kind), deadlock=False, **budgets(kind))
    verdict = report["no fault"]
    assert shrink_path(report.system, verdict.property, verdict.path) == verdict.path
    schedule = [spell(visit.action) for visit in verdict.path[1:]]
    assert {unknown_name(report.system, step) for step in schedule} == {""}
    trace = report.trace(verdict)
    assert replay_schedule(report.check, schedule, None).violation.states == trace.states
    words = [word.removesuffix("s") for word in trace.steps[-1].description.split()[:3]]
    for text in (
        to_text(trace, 200),
        *(save(trace, tmp_path / name).read_text() for name in ("a.svg", "a.gv")),
    ):
        assert all(word in text for word in words)
    assert "<script" in run_page(report)


def test_a_shortcut_is_off_under_a_fault_that_it_does_not_list(monkeypatch):
    system = as_system(Office(), losses=1, timeouts="early")
    for module in (symmetry, diagrams, dead_messages):
        monkeypatch.setattr(module, "SOUND_FAULTS", module.SOUND_FAULTS - {"losses"})
    assert dead_messages.reducible_networks(system) == (set(), "it is not known to be sound under losses")
    statistics = one_search(Office(), [], losses=1, deadlock=False, engine="diagrams").statistics
    assert statistics.states == len(reachable("losses"))
    assert statistics.asymmetry == "it is not known to be sound under losses"
    assert (
        statistics.engine_note == "the diagram engine was not used: it is not known to be sound under losses"
    )
