"""Late timeouts against the timed engine, with timeouts far longer than delays. The two share no rule on timeouts.

They must reach the same node states, apart from the limits in ``docs/how-to/timeouts.md``.
"""

from functools import cache

import pytest
from attrs import evolve, frozen
from testkit.random_cases import CAMPAIGN
from waiting_systems import NAMES, Wait, Waiter, Waiters

from everyway import Kind, Observer, System, Timing, timeout
from everyway.explorer import Exploration
from everyway.explorer.engines.timed.search import TimedSearch


@frozen
class Burst(Observer):
    """Watches the steps between two moments with nothing in flight, and notes the first limit that a run exceeds."""

    in_flight: int = 0
    timeouts: int = 0
    receivers: frozenset[str] = frozenset()
    exceeded: str = ""

    def observe(self, event):
        if self.exceeded:
            return self
        if event.kind is Kind.DELIVERY:
            receivers = self.receivers | {event.node}
            return (
                evolve(self, in_flight=self.in_flight - 1, receivers=receivers)
                if self.in_flight > 1
                else Burst()
            )
        if self.timeouts == 2:
            return Burst(exceeded="a third timeout")
        if event.node in self.receivers:
            return Burst(exceeded="a timeout after a delivery to its node")
        return evolve(self, in_flight=self.in_flight + len(event.action.sent), timeouts=self.timeouts + 1)


class Peers(Waiters):
    """Nobody awaits a certain node, and all timeouts have the same bounds."""

    def draw_awaited(self, rng, name, others):
        return ()


class Supervised(Waiters):
    """C awaits the others, and waits longer than all their phases together."""

    def draw_awaited(self, rng, name, others):
        return tuple(others) if name == "C" else ()


class PhasedWaiter(Waiter):
    """Its timer starts anew in each phase, also if it awaits no sender."""

    @timeout(awaiting=lambda self: self.wait and self.wait.awaited, since="history")
    def expire(self):
        return super().expire()


class WithTtls(Waiters):
    """Some timers expire whatever messages arrive."""

    def draw_awaited(self, rng, name, others):
        return rng.choice([(), (name,)])

    def draw_node(self, rng, name):
        node = super().draw_node(rng, name)
        return PhasedWaiter(node.waits, node.heeded)


class WithRetry(Supervised):
    """Everybody also awaits R, which awaits them, and keeps sending a note that is ignored."""

    def draw_awaited(self, rng, name, others):
        return (*super().draw_awaited(rng, name, others), "R")

    def nodes(self):
        return {**super().nodes(), "R": Waiter((Wait(tuple(NAMES), ("A",), is_retry=True),), frozenset())}


TIMEOUTS = {
    Peers: {"waiter": "10..80ms"},
    WithTtls: {"waiter": "10..80ms"},
    Supervised: {"A": "10..40ms", "B": "10..40ms", "C": "170..210ms"},
    WithRetry: {"A": "10..40ms", "B": "10..40ms", "C": "170..210ms", "R": "10..300ms"},
}


def histories(world):
    return tuple(node.history for node in world)


def reached_without_clocks(model, timeouts="late"):
    return set(map(histories, Exploration(System(model, timeouts=timeouts), []).run().states))


@cache
def reached_with_clocks(model):
    """Return the node states of the timed runs within the limits, and those of all timed runs."""
    system = System(model, timeouts="early", observers={"burst": Burst()})
    search = TimedSearch(system, Timing("0..1ms", timeouts=TIMEOUTS[type(model)]), simulates=True).run()
    assert search.is_complete
    within = {histories(world) for world in search.worlds if not world.observer("burst").exceeded}
    return within, set(map(histories, search.worlds))


SEEDS = [pytest.param(seed, marks=pytest.mark.slow if seed < 1 else CAMPAIGN) for seed in range(40)]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", [Peers, WithTtls, Supervised])
def test_late_timeouts_reach_what_long_timeouts_reach(kind, seed):
    within_limits, _ = reached_with_clocks(kind(seed))
    assert reached_without_clocks(kind(seed)) == within_limits


@pytest.mark.parametrize("seed", SEEDS)
def test_a_retry_that_awaits_everybody_adds_no_run_that_clocks_exclude(seed):
    _, with_clocks = reached_with_clocks(WithRetry(seed))
    assert reached_without_clocks(WithRetry(seed)) <= with_clocks


@pytest.mark.slow
def test_staggered_timeouts_reach_less():
    within_limits, _ = reached_with_clocks(Peers(0))
    assert reached_without_clocks(Peers(0), "staggered") < within_limits
