"""Laws of late timeouts that follow from real clocks, and so do not depend on the rule. No audit runs here.

The states are those of the reference semantics. Every other engine must count as many, and give the same verdicts.
"""

import random
from itertools import permutations

import pytest
from testkit.automata import REPLY, automata, awaiting
from testkit.random_cases import SkippedCaseError, seeded
from timer_systems import Actors, Note, Phase, Query, Timer, draw_design, with_phases, with_timers

from everyway import Faults, Kind, Limits, Outcome, System, eventually
from everyway.explorer import Check, Exploration, explore
from everyway.explorer.decide import AuditExtent, decide
from everyway.explorer.portfolio import PORTFOLIO

MAX_STATES = 800
ENGINES = [{}, {"search": "dfs"}, {"engine": "diagrams"}, {"engine": "reference"}]

pytestmark = pytest.mark.slow
on_random_designs = seeded(4, 79, batch=25)


def system_of(design, seed, **settings):
    return System(Actors(tuple(design.items())), Faults(losses=int(seed % 4 == 3)), **settings)


def search(system, engines=ENGINES[:-1]):
    """Return the states of the reference semantics, after comparing their number with other engines."""
    expected = Exploration(system, [], limits=Limits(max_states=MAX_STATES)).run()
    if not expected.is_complete:
        raise SkippedCaseError
    for options in engines:
        counts = explore(Check(system, [], **options)).statistics
        assert (counts.states, counts.transitions) == (
            expected.statistics.states,
            expected.statistics.transitions,
        )
    return expected.states


def histories(design, seed, names=None):
    return {
        tuple(world[name].history for name in names or design) for world in search(system_of(design, seed))
    }


def verdicts(design, seed):
    """Return for each node the verdict on "it leaves its first phase"."""
    system = system_of(design, seed)
    search(system, engines=())
    promises = [eventually(lambda world, name=name: bool(world[name].history), name=name) for name in design]
    found = [
        decide(Check(system, promises, **options), PORTFOLIO, audit_extent=AuditExtent.NONE).verdicts
        for options in ENGINES
        if options.get("engine") != "diagrams"
    ]
    assert len({tuple(verdict.outcome for verdict in own) for own in found}) == 1
    return dict(zip(design, found[0], strict=True))


def connected(seed):
    rng = random.Random(seed)
    return draw_design(rng, rng.choice(["AB", "ABC", "ABC", "ABCD"]))


def unrelated_halves(seed):
    rng = random.Random(seed)
    return draw_design(rng, rng.choice(["AB", "AB", "ABC"])), draw_design(rng, "XY")


@on_random_designs
def test_unrelated_nodes_change_no_state(seed):
    left, right = unrelated_halves(seed)
    for half in (left, right):
        assert histories(left | right, seed, half) == histories(half, seed)


@on_random_designs
def test_unrelated_nodes_hide_no_bug_and_break_no_promise(seed):
    left, right = unrelated_halves(seed)
    together = verdicts(left | right, seed)
    alone = verdicts(left, seed) | verdicts(right, seed)
    assert {name: one.outcome for name, one in together.items()} == {
        name: one.outcome for name, one in alone.items()
    }


@on_random_designs
def test_awaiting_itself_is_a_plain_timer_at_a_node_that_receives_nothing(seed):
    def avoid_a(timer):
        to = timer.to.replace("A", "")
        return timer._replace(to=to, is_retry=timer.is_retry and bool(to))

    def ignore_a(phase):
        return phase._replace(
            polls=phase.polls.replace("A", ""), replies_to=phase.replies_to.replace("A", "")
        )

    design = with_phases(with_timers(connected(seed), avoid_a), ignore_a)
    own, plain = (
        with_timers(design, lambda timer, n=names: timer._replace(awaits=n), "A") for names in ("A", "")
    )
    assert histories(own, seed) == histories(plain, seed)


@on_random_designs
def test_a_mere_reply_is_as_good_as_no_reply(seed):
    def polled_by_p(phase):
        first = phase.first or Timer("", "", is_retry=False)
        return phase._replace(
            first=first._replace(awaits=first.awaits + "P"), replies_to=phase.replies_to + "P"
        )

    rng = random.Random(seed)
    design = with_phases(draw_design(rng, rng.choice(["AB", "ABC"])), polled_by_p, "A")
    design["P"] = (Phase(Timer("", "A", is_retry=True)),)
    silent = with_phases(design, lambda phase: phase._replace(replies_to=""))
    assert histories(design, seed) == histories(silent, seed)


@on_random_designs
def test_the_order_of_a_choices_alternatives_changes_no_verdict(seed):
    def kept_alive_by_p(phase):
        first = phase.first or Timer("", "", is_retry=False)
        return phase._replace(first=first._replace(awaits=first.awaits + "P"), alive_on=phase.alive_on + "P")

    rng = random.Random(seed)
    design = with_phases(draw_design(rng, rng.choice(["AB", "AB", "ABC"])), kept_alive_by_p, "A")
    client = Phase(polls="A", may_leave=rng.random() < 0.5)
    outcomes = []
    for requests in ((Query(), Note()), (Note(), Query())):
        found = verdicts(design | {"P": (client._replace(requests=requests),)}, seed)
        outcomes.append({name: verdict.outcome for name, verdict in found.items()})
    assert outcomes[0] == outcomes[1]
    assert Outcome.UNKNOWN not in outcomes[0].values()


@on_random_designs
def test_the_order_of_requests_that_stop_and_restart_a_timer_changes_no_verdict(seed):
    rng = random.Random(seed)
    phases, done = range(rng.choice([2, 3])), 3
    server = [(phase, name, rng.choice([REPLY, REPLY, *phases]), "A!z") for phase in phases for name in "xy"]
    server += [
        (phase, "timeout", rng.choice([done, done, *phases])) for phase in phases if rng.random() < 0.7
    ]
    server = awaiting(rng.choice(["", "A", "B"]), *server)
    requests = [(0, "choice", 1, "B!x"), (0, "choice", 1, "B!y"), *rng.choice([[], [(0, "choice", 2)]])]
    promise = eventually(lambda world: world["B"].phase == done or world["A"].phase == 2, name="it ends")
    outcomes = set()
    for alternatives in permutations(requests):
        system = automata([*alternatives, (1, "z", 0)], server)
        [verdict] = decide(Check(system, [promise]), PORTFOLIO, audit_extent=AuditExtent.NONE).verdicts
        outcomes.add(verdict.outcome)
    assert len(outcomes) == 1


def is_in_flight(sender, to, loop):
    """Return whether a loop has a state in which a retry fires unseen, because an equal note is still in flight."""
    return any((one.sender, one.to) == (sender, to) for visit in loop for one in visit.state.in_flight(Note))


@on_random_designs
def test_no_timer_starves_in_the_loop_of_a_violation(seed):
    design = connected(seed)
    for verdict in verdicts(design, seed).values():
        assert verdict.outcome is not Outcome.UNKNOWN
        loop = verdict.path[verdict.loop :] if verdict.outcome is Outcome.VIOLATED else ()
        for name in design if loop else ():
            own = [visit.action for visit in loop[1:] if visit.action.node == name]
            fired = {action.handler for action in own if action.kind is Kind.TIMEOUT}
            heard = {action.envelope.sender for action in own if action.is_sign_of_life}
            phase = loop[0].state[name].phase  # histories only grow, so a loop stays in one phase
            for handler, timer in (("first", phase.first), ("second", phase.second)):
                if timer and not (timer.is_retry and is_in_flight(name, timer.to, loop)):
                    assert handler in fired or heard & set(timer.awaits or design), (name, handler)


@on_random_designs
def test_the_tables_find_the_overdue_timers_of_the_reference(seed):
    design = with_phases(connected(seed), lambda phase: phase._replace(polls="B", may_leave=True), "A")
    plain = search(system_of(design, seed), engines=())
    assert set(plain) <= set(search(system_of(design, seed, fires_overdue_timers=True), ENGINES[:2]))
