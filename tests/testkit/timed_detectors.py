"""Random protocols with ``@suspect(after=...)``, and their integer-time semantics, written from the manual.

Like ``integer_time.py``, this must not use ``everyway.language.time``. It keeps one age for each ordered pair of nodes,
and shares none of them. From the folder ``tests``, ``python -m testkit.timed_comparison 0 300 --detectors`` compares it
with the checker.
"""

import random
from collections.abc import Iterator
from functools import cached_property
from itertools import permutations

from attrs import evolve

from everyway import World
from everyway.language.action import Action, Kind
from everyway.language.node import as_declared
from testkit.integer_time import ClockedState, IntegerTime, Outage, TimerId, timer_of
from testkit.timed_cases import ANY, INSTANT, Bounds, HandlerSpec, PromiseSpec, TimedCase

SILENCE = "silence"
"""The kind of the ``Outage`` in which one node does not hear another. Its place is the pair of both."""
LONGEST_MINIMUM = 3
DURATIONS = [
    Bounds(1, 1),
    Bounds(1, 2),
    Bounds(2, 2),
    Bounds(2, 3),
    Bounds(3, 3),
    Bounds(0, 2),
    Bounds(2, None),
]
FAULT_BUDGETS = [
    {"crashes": "1:B"},
    {"crashes": "1:B", "restarts": 1},
    {"crashes": "1:A,B", "restarts": 1},
    {"crashes": "2:B,C"},
    {"crashes": "2:A,B", "restarts": "1:A"},
    {"partitions": "1:A,B", "heals": 0},
    {"partitions": "1:A,B"},
    {"partitions": "2:B"},
    {"cuts": "1:B"},
    {"crashes": "1:B", "partitions": "1:A"},
    {"crashes": "1:B", "suspicions": "1:B"},
    {"pauses": "1:A,B"},
    {"pauses": "2:A"},
    {"pauses": "1:A", "crashes": "1:B"},
]


class IntegerDetectors(IntegerTime):
    """Adds detectors. A silence is an outage without a maximum, and a pending report is a timer without a minimum."""

    @cached_property
    def detectors(self) -> frozenset[tuple[str, str]]:
        """The detectors with a duration. ``System`` reads this to label their steps; the oracle ignores the label."""
        timed = (one for one in self.case.handlers if one.trigger == "suspect" and one.bounds != ANY)
        return frozenset((one.node, one.name) for one in timed)

    def is_timed_report(self, action: Action) -> bool:
        is_free = action.kind is Kind.SUSPICION and (action.by_outage or not action.is_false)
        return is_free and (action.node, action.handler) in self.detectors

    def outages(self, world: World) -> frozenset[Outage]:
        watchers = {node for node, _ in self.detectors}
        silences = {
            Outage(SILENCE, (node, peer))
            for node, peer in permutations(world.roster.names, 2)
            if node in watchers and (_is_silent(world, node, peer) or world[node].open_pause is not None)
        }
        pauses = {
            Outage("pauses", node.id) for node in world if node.open_pause and "pauses" in self.case.lasting
        }
        return super().outages(world) | silences | pauses

    def can_tick(self, state: ClockedState) -> bool:
        """The timers of a paused node wait, and a node with unread heartbeats reads them at once."""
        if any(action.catches_up for action, _ in self.untimed_steps(state.world)):
            return False
        awake = frozenset(entry for entry in state.timers if not state.world[entry[0].node].open_pause)
        return super().can_tick(state._replace(timers=awake))

    def length(self, outage: Outage) -> Bounds:
        return Bounds(LONGEST_MINIMUM, None) if outage.kind == SILENCE else super().length(outage)

    def may_recur(self, number: int) -> bool:
        return all(outage.kind == SILENCE for outage, _ in self.states[number].outages)

    def running(self, world: World) -> frozenset[TimerId]:
        """Return the timers that each node would have if it were not paused."""
        found = set()
        for node in world:
            awake = evolve(world, states=tuple(as_declared(one) if one is node else one for one in world))
            reports = (action for action, _ in self.untimed_steps(awake) if self.is_timed_report(action))
            found |= {
                timer for timer in (*super().running(awake), *map(timer_of, reports)) if timer.node == node.id
            }
        return frozenset(found)

    def is_too_early(self, state: ClockedState, action: Action) -> bool:
        if not self.is_timed_report(action):
            return super().is_too_early(state, action)
        silence = dict(state.outages)[Outage(SILENCE, (action.node, action.about))]
        return silence < self.spec(timer_of(action)).bounds.low

    def restarts(self, timer: TimerId, before: World, action: Action, after: World) -> bool:
        if (timer.node, timer.handler) not in self.detectors:
            return super().restarts(timer, before, action, after)
        return self.reboots(timer, action) or (self.is_timed_report(action) and timer_of(action) == timer)

    def is_fault(self, action: Action) -> bool:
        if self.is_timed_report(action):
            return action.crashed or action.paused
        return super().is_fault(action)

    def fairness_class(self, action: Action) -> tuple[str, object] | None:
        return None if self.is_timed_report(action) else super().fairness_class(action)  # its timer forces it


def _is_silent(world: World, node: str, peer: str) -> bool:
    return not (world.is_up(peer) and world.can_reach(peer, node)) or bool(world[peer].open_pause)


def random_detector_case(seed: int) -> TimedCase:
    """Return a case in which A, and perhaps C, watch their peers, while A's own timer makes the time visible."""
    source = random.Random(f"{seed} detectors")
    faults = source.choice(FAULT_BUDGETS)
    handlers = tuple(_handlers(source))
    lasting = {}
    if "heals" not in faults and len(faults) == 1 and source.random() < 0.4:
        lasting = {next(iter(faults)): source.choice([Bounds(0, 1), Bounds(0, 2), Bounds(2, 3)])}
    is_silent = "not (world.is_up('B') and world.can_reach('B', 'A'))"
    is_settled = f"'B' in world['A'].expired or not ({is_silent}) or not world.is_up('A')"
    promises = {
        "noticed": PromiseSpec("possible", ("'B' in world['A'].expired",)),
        "in_time": PromiseSpec("always_eventually", (is_settled,), within=source.randint(1, 5)),
        "settles": PromiseSpec(source.choice(["always_eventually", "eventually_always"]), (is_settled,)),
        "recovers": PromiseSpec("recoverable", (is_settled,), repairs=source.random() < 0.5),
    }
    kept = source.choice([("noticed", "in_time"), ("in_time",), ("settles",), ("recovers",)])
    return TimedCase(
        handlers,
        has_durations=True,
        delay=source.choice([INSTANT, INSTANT, Bounds(0, 1)]) if "in_time" in kept else INSTANT,
        faults=faults,
        lasting=lasting,
        may_be_unused=tuple(dict.fromkeys(handler.name for handler in handlers)),
        promises={name: promises[name] for name in kept},
    )


def _handlers(source: random.Random) -> Iterator[HandlerSpec]:
    remember = "self.become(expired=self.expired | {peer})"
    guards = ["peer not in self.expired", *source.choice([[], ["peer == 'B'"]])]
    guards += source.choice([[], [], ["self.phase == 1"], ["self.phase != 1"]])
    duration = source.choice(DURATIONS)
    yield HandlerSpec("A", "miss", "suspect", remember, " and ".join(guards), bounds=duration)
    step, period = (
        "self.become(phase=self.phase + 1)",
        source.choice([Bounds(1, 1), Bounds(2, 2), Bounds(1, 2)]),
    )
    yield HandlerSpec("A", "tick", "timeout", step, "self.phase < 2", bounds=period, awaiting="['A']")
    yield HandlerSpec("B", "boot", "restart", "None")
    match source.randrange(5):
        case 0:  # a detector that stays enabled after its report
            count = "self.become(alarms=self.alarms + 1)"
            guard = "peer == 'B' and self.alarms < 2"
            yield HandlerSpec("A", "alert", "suspect", count, guard, bounds=source.choice([*DURATIONS, ANY]))
        case 1:  # a message enables the detector again
            yield HandlerSpec("A", "forget", "Beat", "self.become(expired=frozenset())")
            greet = "self.become(count=1).send('A', Beat())"
            yield HandlerSpec("B", "greet", "choice", greet, "not self.count")
    if source.random() < 0.5:
        own = source.choice([duration, duration, ANY, source.choice(DURATIONS)])
        yield HandlerSpec("C", "miss", "suspect", remember, "peer == 'B' and not self.expired", bounds=own)
    else:
        yield HandlerSpec("C", "boot", "restart", "None")
