"""Which timers of failure detectors run in a world. ``detectors.py`` has their semantics."""

from collections.abc import Hashable, Iterator
from functools import partial
from itertools import product

from everyway.language.action import Action
from everyway.language.message import NodeId
from everyway.language.semantics.behaviour import query
from everyway.language.semantics.pauses import resumed
from everyway.language.system import System
from everyway.language.world import Timer, World

from .detectors import SilenceTimer, detector_of
from .timing import Bounds


class DetectorTimers:
    """The timers of the detectors with a duration.

    Args:
        system: a system under time bounds.
        bounds: these time bounds.
    """

    def __init__(self, system: System, bounds: Bounds) -> None:
        self._system = system
        self._watchers = sorted({node for node, _ in bounds.detectors})
        self._silences: dict[Timer, SilenceTimer] = {}
        """The timer for the minimum of each detector and peer, if that minimum is above zero."""
        # Each timer without a maximum doubles the locations at the instant of its minimum, so equal ones are merged.
        shared: dict[Hashable, SilenceTimer] = {}
        for (node, handler), peer in product(sorted(bounds.detectors), system.roster.names):
            rule = bounds.timer_rule(node, handler)
            if rule is not None and rule.takes.low and peer != node:
                duration = rule if rule in bounds.timing.timeouts else rule.takes  # a rule may be a parameter
                key = handler, duration, self._silent_together(node, peer)
                timer = shared.setdefault(key, SilenceTimer(node, handler, peer))
                self._silences[Timer(node, handler, peer)] = timer

    def _silent_together(self, node: NodeId, peer: NodeId) -> Hashable:
        """Return a key such that pairs with equal keys, if they are silent, have been so since the same step."""
        system = self._system
        if not system.has_outages and system.faults.pauses.count == 1 and not system.faults.crashes:
            return None
        if node in system.pausing:
            return node, peer
        if not system.has_outages:
            return peer
        may_crash = bool(system.faults.crashes) and system.may_strike("crashes", peer)
        may_stop = may_crash or peer in system.pausing
        return (node, peer) if may_stop or system.faults.cuts else None  # there is one partition at a time

    def silence_before(self, action: Action) -> SilenceTimer | None:
        """Return the timer that must have reached its minimum before a step, if the step is a suspicion."""
        detector = detector_of(action)
        return None if detector is None else self._silences.get(detector)

    def silences(self, world: World) -> set[SilenceTimer]:
        """Return the timers for the minima that run in a world. They also run while the detector's node is down."""
        return {
            silence
            for detector, silence in self._silences.items()
            if self._is_silent(world, detector.node, detector.callee or "")
            or world[detector.node].open_pause is not None
        }

    def pending(self, world: World) -> Iterator[Timer]:
        """Yield the timers for the maxima that run in a world: the handler returns a step for a silent peer."""
        suspect = partial(self._system.behaviour.on_suspicion, is_false=False)
        for node, peer in product(filter(world.is_up, self._watchers), world.roster.names):
            if peer != node and self._is_silent(world, node, peer):
                for outcome in query(world, suspect, resumed(world[node]), peer):
                    if (node, outcome.action.handler) in self._system.timed_detectors:
                        yield Timer(node, outcome.action.handler, peer)

    def _is_silent(self, world: World, node: NodeId, peer: NodeId) -> bool:
        return not (world.is_up(peer) and world.can_reach(peer, node)) or bool(world[peer].open_pause)
