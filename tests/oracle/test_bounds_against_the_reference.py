"""Bounded searches of random protocols with endless counters agree with a plain search of the unedited protocol."""

import math
import random
from collections import deque

import pytest
from attrs import evolve, frozen
from testkit.planning import keep_stages
from testkit.random_cases import CAMPAIGN, campaign_except
from testkit.unread_counters import is_unfollowed

from everyway import (
    Faults,
    Message,
    Node,
    Outcome,
    Protocol,
    System,
    always,
    check,
    choice,
    climb,
    durable,
    on,
    recoverable,
    timeout,
)
from everyway.answer.case import case_of
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.planning.stages import samples
from everyway.explorer.automatic.frontier.planning.task_builder import TaskBuilder
from everyway.explorer.automatic.frontier.space.budgets import only
from everyway.explorer.safeguards.audit import Audit
from everyway.explorer.verdict import UndecidedBy
from everyway.language.action import is_fault

PHASES, LIMIT = 3, 2
BOUND = {"Counter.count": LIMIT}


class Number(Message):
    value: int


@frozen
class Counter(Node):
    """Follows a random table. Only a step that counts sends a message, so a bound ends each search."""

    seed: int
    other: str
    phase: int = durable(0)
    count: int = durable(0)

    def _rule(self, *event):
        return random.Random(repr((self.seed, self.id, self.phase, min(self.count, 4) // 2, *event)))

    def _act(self, rule):
        if rule.random() < 0.45:
            return None
        if rule.random() < 0.25:
            return self.become(phase=rule.randrange(PHASES))
        return self.become(phase=rule.randrange(PHASES), count=self.count + 1).send(
            self.other, Number(self.count)
        )

    @choice
    def act(self):
        return self._act(self._rule("choice"))

    @timeout
    def expire(self):
        return self._act(self._rule("timeout"))

    @on(Number)
    def note(self, number):
        rule = self._rule("delivery", number.value >= self.count)
        return self.become(phase=rule.randrange(PHASES) if rule.random() < 0.7 else self.phase)


@frozen
class Counters(Protocol):
    may_be_unused = ("act", "expire", "note", Number)
    seed: int

    def nodes(self):
        return {"a": Counter(self.seed, "b"), "b": Counter(self.seed, "a")}

    def is_safe(self, world):
        return (world["a"].phase, world["b"].phase) != (1, 2) or world["a"].count < self.seed % 4

    def is_goal(self, world):
        return world["a"].phase == 2

    def promises(self):
        return [
            always(lambda world: self.is_safe(world), name="safe"),
            recoverable(lambda world: self.is_goal(world), name="goal"),
        ]


def highest_count(world):
    return max(node.count for node in world)


def visit(system, starts, limit, *, takes_faults=True):
    """Yield the states that are reachable through those within a limit, breadth-first."""
    seen, waiting = set(starts), deque(starts)
    while waiting:
        yield (world := waiting.popleft())
        for action, after in system.steps(world) if highest_count(world) <= limit else ():
            if after not in seen and (takes_faults or not is_fault(action)):
                seen.add(after)
                waiting.append(after)


def reaches_goal(system, world, limit):
    return any(map(system.protocol.is_goal, visit(system, [world], limit, takes_faults=False)))


def seeds(few, many):
    return [seed if seed < few else pytest.param(seed, marks=CAMPAIGN) for seed in range(many)]


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(6, 400))
def test_a_single_check_within_a_bound(seed, monkeypatch):
    if seed % 3 == 0:  # as in a large model, the search for lock-outs begins with the deepest states
        monkeypatch.setattr("everyway.explorer.safeguards.stalls.examination.EARLY_STATES", 0)
    model, faults = Counters(seed), Faults(losses=seed % 2)
    system = System(model, faults, timeouts="early")
    states = list(visit(system, list(system.initial()), LIMIT))
    report = check(model, faults=faults, timeouts="early", bound=BOUND, copies=9)
    assert report.statistics.states == len(states)
    safe, goal = report["safe"], report["goal"]
    if not all(map(model.is_safe, states)):
        assert safe.outcome is Outcome.VIOLATED
    elif safe.outcome is not Outcome.HOLDS:
        assert safe.undecided_by is UndecidedBy.RUN_BEYOND_BOUND
        wider = int(safe.why.rpartition(" ")[2])
        assert not all(map(model.is_safe, visit(system, list(system.initial()), wider)))
    if goal.outcome is Outcome.HOLDS or is_unfollowed(goal):
        assert all(
            reaches_goal(system, world, LIMIT + 6) for world in states if highest_count(world) <= LIMIT
        )
    else:
        end = (goal.path or goal.unconfirmed.verdict.path)[-1].state
        assert not reaches_goal(system, end, highest_count(end) + 1)


@pytest.mark.slow
@pytest.mark.parametrize("seed", campaign_except(range(400), 1, 2, 3, 4, 5))
def test_a_pass_with_late_timeouts_covers_the_runs_of_a_wider_bound_that_stay_within_it(seed):
    """A timer that one bound keeps waiting may fire within a wider one."""
    model = Counters(seed)
    if check(model, "safe", crashes=0, bound=BOUND).outcome is Outcome.HOLDS:
        wider = Check.of(model, "safe", crashes=0, bound={"Counter.count": LIMIT + 2}).system
        assert all(map(model.is_safe, visit(wider, list(wider.initial()), LIMIT)))


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1, 60))
def test_the_automatic_search_claims_only_what_holds_within_its_bound(seed):
    model = Counters(seed)
    found = climb(model, "safe", timeouts="early", quick=True, within=math.inf, max_work=3, workers=1)
    for bug in found["safe"].breaks:
        assert not bug.check.bound
        assert case_of(bug).counterexample().is_violation
    limit = dict(found.bound.limits).get("Counter.count", math.inf)
    for kind in ("losses", "duplicates", "crashes"):
        if found["safe"].most_survived(kind):
            system = System(model, Faults(**{kind: 1}), timeouts="early")
            assert all(map(model.is_safe, visit(system, list(system.initial()), limit)))


def stop_checks_at_random(monkeypatch, seed):
    """Make the model seem large: under some faults, a check stops at once unless it has the smallest bound."""
    costly_faults = random.Random(seed).sample(["losses", "duplicates", "crashes", "premature"], 2)
    build = TaskBuilder.build

    def build_with_limit(self, request, names, seconds):
        task = build(self, request, names, seconds)
        if task is None or request.rises == 1:
            return task
        if not any(getattr(task.faults, kind) for kind in costly_faults):
            return task
        return evolve(task, limits=evolve(task.limits, max_states=1))

    monkeypatch.setattr(TaskBuilder, "build", build_with_limit)
    monkeypatch.setattr(samples, "search_without_bound", lambda *_: iter(()))
    keep_stages(monkeypatch, "single faults", "safety", "cheap cells", "the table", "smaller bounds")


@pytest.fixture
def without_audits(monkeypatch):
    monkeypatch.setattr("everyway.explorer.automatic.frontier.climb.audit_final_claims", lambda *_: None)
    monkeypatch.setattr(
        "everyway.explorer.decide.audited_search.audit",
        lambda system, search, verdicts, *_, **__: Audit(tuple(verdicts)),
    )


@pytest.mark.slow
@pytest.mark.usefixtures("without_audits")
@pytest.mark.parametrize("timeouts", ["early", "late"])
@pytest.mark.parametrize("seed", seeds(1, 60))
def test_cells_with_different_bounds_are_each_searched_within_their_own(seed, timeouts, monkeypatch):
    """The invariant records what it is asked about. A claimed state that it never saw could have been a violation."""
    stop_checks_at_random(monkeypatch, seed)
    model, seen = Counters(seed), set()

    def view(world):
        return tuple((world[name].phase, world[name].count, world.is_up(name)) for name in "ab")

    def record(world):
        seen.add(view(world))
        return True

    found = climb(model, always(record), timeouts=timeouts, within=math.inf, max_work=5, workers=1)
    [standing] = found.standings
    claims = [(kind, found.bound) for kind in found.kinds if standing.most_survived(kind)]
    if standing.wider:
        claims += [(kind, standing.wider.bound) for kind in standing.wider.survives]
    for kind, bound in claims:
        system = Check.of(model, faults=Faults(**only(kind, 1)), timeouts=timeouts, bound=bound).system
        limit = dict(bound.limits).get("Counter.count", LIMIT + 2)
        assert set(map(view, visit(system, list(system.initial()), limit))) <= seen, (kind, bound)


@frozen
class Batcher(Node):
    """Counts in silence, and after each batch has one exchange with a server, by a random table."""

    seed: int
    count: int = durable(0)
    phase: int = durable(0)
    is_waiting: bool = durable(False)

    def _next_phase(self, event):
        return random.Random(repr((self.seed, self.phase, self.is_waiting, event))).randrange(PHASES)

    @choice
    def work(self):
        if self.is_waiting:
            return None
        if (self.count + 1) % batch_size(self.seed):
            return self.become(count=self.count + 1)
        return self.become(count=self.count + 1, is_waiting=True).send("server", Number(0))

    @timeout
    def give_up(self):
        if self.is_waiting and self._next_phase("patience"):
            return self.become(is_waiting=False, phase=self._next_phase("timeout"))

    @on(Number)
    def go_on(self):
        return self.become(
            is_waiting=False, phase=self.phase if self.is_waiting else self._next_phase("late")
        )


class Server(Node):
    @on(Number)
    def answer(self, number, sender):
        return self.send(sender, number)


def batch_size(seed):
    return (3, 7, 13, 30)[seed % 4]


@frozen
class Batches(Protocol):
    may_be_unused = ("give_up",)
    seed: int

    def nodes(self):
        return {"a": Batcher(self.seed), "server": Server()}

    def promises(self):
        return [
            always(lambda world: world["a"].phase != 2, name="safe"),
            recoverable(lambda world: not (world["a"].is_waiting and world.is_up("a")), name="goal"),
        ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1, 24))
def test_no_cell_hides_a_violation_in_the_first_exchange(seed):
    model = Batches(seed)
    found = climb(model, within=math.inf, max_work=5, workers=1, quick=True)
    for kind in ("losses", "duplicates"):
        report = check(model, bound={"a.count": batch_size(seed)}, **{kind: 1})
        for name in ("safe", "goal"):
            is_violated = report[name].outcome is Outcome.VIOLATED
            assert bool(found[name].violations_under(kind, 1)) or not is_violated, (name, kind)
            assert not (is_violated and found[name].most_survived(kind)), (name, kind)
