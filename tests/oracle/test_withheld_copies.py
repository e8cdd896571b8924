"""Random pipelines against an interpreter that sends every copy. A search may differ only if its report says so."""

import random
from collections import Counter

import pytest
from attrs import frozen
from reducible_systems import compare
from testkit.one_search import one_search
from testkit.random_cases import CAMPAIGN
from testkit.stages import NAMES, Stage

from everyway import Faults, Protocol, System, possible
from everyway.explorer.mistakes.vacuity import assumptions

MAX_STATES = 400


CLASSES = {name: type(f"Stage{name}", (Stage,), {"__module__": __name__}) for name in NAMES}


@frozen
class Pipeline(Protocol):
    rules: tuple

    def nodes(self):
        return {name: CLASSES[name](rules) for name, rules in zip(NAMES, self.rules, strict=True)}


def random_pipeline(seed):
    """A sends requests, B and C mostly relay them, and D counts. A retry in phase 9 can never happen."""
    rng = random.Random(seed)

    def sends(receivers):
        return ((rng.choice(receivers), rng.choice([0, 0, 1])),)

    def relay(receivers):
        return tuple(
            (phase, value, max(phase, int(rng.random() < 0.2)), sends(receivers))
            for phase in (0, 1)
            for value in (0, 1)
        )

    retry = rng.choice([2, 3, 9, 9])
    source = (
        *((phase, None, phase + 1, sends("BBC")) for phase in range(3)),
        (retry, None, retry, sends("B")),
    )
    sink = tuple((phase, value, phase + 1 + value, ()) for phase in range(5) for value in (0, 1))
    return Pipeline((source, relay("CD"), relay("D"), sink))


def successors(protocol, state, is_fifo):
    phases, flight = state
    events = [(name, None, flight) for name in NAMES]
    for place, (sender, to, value) in enumerate(flight):
        if not is_fifo or all(earlier[:2] != (sender, to) for earlier in flight[:place]):
            events.append((to, value, flight[:place] + flight[place + 1 :]))
    for name, received, rest in events:
        node = NAMES.index(name)
        reactions = [rule[2:] for rule in protocol.rules[node] if rule[:2] == (phases[node], received)]
        for phase, sends in reactions or [(phases[node], ())]:
            messages = [*rest, *((name, *send) for send in sends)]
            messages.sort(key=lambda message: message[:2] if is_fifo else message)
            yield (*phases[:node], phase, *phases[node + 1 :]), tuple(messages)


def states_without_the_rule(protocol, is_fifo):
    """Return the reachable states; None if there are too many."""
    reached = layer = {((0,) * len(NAMES), ())}
    while layer and len(reached) <= MAX_STATES:
        layer = {after for state in layer for after in successors(protocol, state, is_fifo)} - reached
        reached = reached | layer
    return None if layer else reached


GOALS = [possible(lambda world, n=n: world["D"].phase == n, name=f"counts {n}") for n in range(7)]


@pytest.mark.parametrize("network", ["bag", "fifo"])
@pytest.mark.parametrize("seed", [*range(5), *(pytest.param(seed, marks=CAMPAIGN) for seed in range(5, 10))])
def test_a_finite_pipeline_loses_nothing_and_an_infinite_one_states_the_rule(seed, network):
    protocol = random_pipeline(seed)
    expected = states_without_the_rule(protocol, network == "fifo")
    if expected is None:
        report = one_search(protocol, GOALS, network=network)
        assert report.is_complete
        assert [finding.code for finding in assumptions(report.findings)] == ["copy-withheld"]
        return
    for options in ({"engine": "reference"}, {}, {"reduce": True}):
        report = one_search(protocol, GOALS, network=network, **options)
        reached = {n for n, goal in enumerate(GOALS) if report[goal.name].outcome.value == "holds"}
        assert (reached, assumptions(report.findings)) == ({phases[-1] for phases, _ in expected}, ())
        assert "reduce" in options or report.statistics.states == len(expected)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("network", "faults"), [("bag", Faults(duplicates=1)), ("fifo", Faults())])
def test_the_reduced_search_keeps_to_the_limits_on_copies(network, faults):
    systems = [System(random_pipeline(seed), faults, network=network) for seed in range(4)]
    assert sum((compare(system, 1_500) for system in systems), Counter())["compared"] >= 1
