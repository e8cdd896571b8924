"""Every statement of a frontier agrees with explicit checks of all fault budgets that it covers."""

import math
import random
from functools import partial

import pytest
from attrs import frozen
from testkit.frontier_oracle import (
    Locking,
    single_check,
    verify,
    with_any_restarts,
)
from testkit.planning import bare_climb
from testkit.random_cases import CAMPAIGN

from everyway import (
    Faults,
    Message,
    Node,
    Outcome,
    Protocol,
    Timeouts,
    always,
    choice,
    climb,
    durable,
    eventually,
    on,
    recoverable,
    restart,
    timeout,
    volatile,
)
from everyway.api.frontier import survival
from everyway.explorer.automatic.frontier.results.progress import stop_after

PHASES = 3
OCCASIONS = ("choice", "message", "timeout", "restart")


class Ping(Message): ...


@frozen
class Machine(Node):
    """Follows a table of (occasion, phase, next phase, whether it sends); it sends at most once."""

    peer: str
    rules: tuple[tuple[str, int, int, bool], ...]
    phase: int = durable(0)
    has_sent: bool = durable(False)
    has_chosen: bool = volatile(False)

    def follow(self, occasion, **changes):
        for when, phase, after, sends in self.rules:
            if (when, phase) == (occasion, self.phase):
                if sends and not self.has_sent:
                    return self.become(phase=after, has_sent=True, **changes).send(self.peer, Ping())
                return self.become(phase=after, **changes)
        return None

    @choice
    def choose(self):
        return None if self.has_chosen else self.follow("choice", has_chosen=True)

    @on(Ping)
    def receive(self):
        return self.follow("message")

    @timeout
    def expire(self):
        return self.follow("timeout")

    @restart
    def recover(self):
        return self.follow("restart")


@frozen
class Generated(Protocol):
    seed: str

    def nodes(self):
        draw = random.Random(self.seed)
        talkative = draw.choice([0, 0.5, 0.8])

        def rules():
            return tuple(
                (occasion, phase, after, draw.random() < talkative)
                for occasion in OCCASIONS
                for phase in range(PHASES)
                for after in [draw.randrange(PHASES)]
                # Timeouts only go forward, so that there is no livelock.
                if draw.random() < 0.5 and (occasion != "timeout" or after > phase)
            )

        return {"A": Machine("B", rules()), "B": Machine("A", rules())}

    def promises(self):
        draw = random.Random(f"promises {self.seed}")
        first, second, third = ((draw.randrange(PHASES), draw.randrange(1, PHASES)) for _ in range(3))

        def phases(world):
            return world["A"].phase, world["B"].phase

        return [
            always(lambda world: phases(world) != first, name="safe"),
            recoverable(lambda world: phases(world) != second, name="recovers"),
            recoverable(lambda world: world["B"].phase != third[1], name="leaves"),
            eventually(lambda world: world["A"].phase == third[0] or world["B"].phase == 0, name="arrives"),
        ]


class Asynchronous(Generated):
    timeouts = Timeouts.EARLY


SEEDS = [2, *(pytest.param(seed, marks=CAMPAIGN) for seed in (1, 3, 4, 5))]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", [Generated, Asynchronous])
def test_single_checks_confirm_the_frontier_of_a_generated_system(seed, kind):
    model = kind(str(seed))
    # With late timeouts, ``climb`` also reports the runs with slow choices, which the oracle does not search.
    search = partial(climb, within=math.inf, workers=1) if kind is Asynchronous else bare_climb
    verify(model, search(model, on_progress=stop_after(60, 30_000)))


@pytest.mark.parametrize("seed", SEEDS)
def test_survival_agrees_with_single_checks_of_the_largest_budgets(seed):
    model, most = Generated(str(seed)), {"losses": 3, "crashes": 2, "restarts": 2}
    for name in ("safe", "leaves"):
        found, _ = survival(model, name, Faults(**most), math.inf)
        corners = [single_check(model, faults)[0][name] for faults in with_any_restarts(most)]
        holds = set(corners) == {Outcome.HOLDS}
        assert (found.is_done, bool(found[name].breaks)) == (holds, not holds)


def test_any_two_crashes_include_those_of_which_only_one_restarts():
    found = climb(Locking(), within=math.inf, workers=1)
    assert [one.combination.describe() for one in found.mistakes] == ["1 crash + 1 crash with restart"]
    assert found["not stuck"].any_of == (1, ("crashes",))
    verify(Locking(), found)
