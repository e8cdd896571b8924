"""The reduced search against the unreduced one, on random programs over a toy memory."""

import random

import pytest

from everyway.live.search import dpor
from everyway.live.search.footprint import Access, Mode
from everyway.live.search.schedule import FollowBranch, Move, Option, Taken


def run(program, crashes, policy):
    """Return the steps, the options left at the end, and the final state. `L` is a semaphore."""
    memory, position, seen = dict.fromkeys("xyzL", 0), dict.fromkeys(program, 0), dict.fromkeys(program, ())
    steps = []

    def waits(actor):
        return [kind for kind, _ in program[actor][position[actor] :][:1]] == ["take"]

    while True:
        ready = [
            one for one in program if position[one] < len(program[one]) and (memory["L"] or not waits(one))
        ]
        options = [Option(one, Move.STEP) for one in ready]
        options = (*options, *(Option(one, Move.CRASH) for one in ready if position[one] and crashes))
        if (choice := policy.choose(steps, options)) is None:
            return steps, options, (*memory.values(), *seen.values(), *position.values())
        actor = choice.actor
        kind, key = program[actor][position[actor]]
        position[actor] += 1
        if choice.move is Move.CRASH:
            position[actor], seen[actor], crashes = 0, (), crashes - 1
            accessed = {("budget", Mode.EXCLUSIVE)}
        elif kind in ("give", "take"):
            memory["L"] += 1 if kind == "give" else -1
            accessed = {("L", Mode.EXCLUSIVE)}
        elif kind == "write":
            memory[key], accessed = (actor, seen[actor]), {(key, Mode.EXCLUSIVE)}
        else:
            seen[actor] += (memory[key],)
            position[actor] += kind == "skip" and bool(memory[key])
            accessed = {(key, Mode.READ)}
        if kind == "take" or waits(actor):
            accessed.add(("L", Mode.READ))
        steps.append(Taken(options, choice, frozenset(Access("memory", *one) for one in accessed)))


def explore(program, crashes, *, reduce, workers=1):
    """Return the final states and the number of schedules; `workers` branches are out at a time."""
    search, found, count, out = dpor.Search(reduce=reduce), set(), 0, []
    while True:
        while len(out) < workers and (ticket := search.next()):
            out.append(ticket)
        if not out:
            return found, count
        ticket = out.pop(count % len(out))
        steps, left, state = run(program, crashes, FollowBranch(ticket.branch))
        search.report(ticket, steps, left)
        count += 1
        if not left:
            found.add(state)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("seeds", [range(40), pytest.param(range(40, 240), marks=pytest.mark.slow)])
def test_the_reduction_loses_no_final_state(seeds, monkeypatch):
    monkeypatch.setattr(dpor, "MAX_OPEN_NODES", 5)  # so that both orders of the search are used
    reduced = unreduced = 0
    for seed in seeds:
        rng, kinds = random.Random(seed), ["read", "skip", "write", "write", "give", "take"]
        program = {
            name: [(rng.choice(kinds), rng.choice("xyz")) for _ in range(rng.randint(1, 3))] for name in "abc"
        }
        crashes = int(seed % 3 == 0 and sum(map(len, program.values())) < 7)
        expected, count = explore(program, crashes, reduce=False)
        unreduced += count
        for workers in (4, 1):
            found, count = explore(program, crashes, reduce=True, workers=workers)
            assert found == expected, seed
        reduced += count
    assert reduced * 5 < unreduced


def test_the_unreduced_search_runs_each_interleaving_once():
    program = {name: [("write", "x")] * 2 for name in "abc"}
    assert explore(program, 0, reduce=False)[1] == explore(program, 0, reduce=True)[1] == 90


def test_independent_actors_need_one_schedule():
    assert explore({key: [("write", key)] * 3 for key in "xyz"}, 0, reduce=True)[1] == 1


def test_an_early_preemption_is_tried_before_the_late_ones_are_exhausted():
    program = {name: [("read", "x"), ("write", "x"), *[("write", "y")] * 8] for name in "ab"}
    search = dpor.Search()
    for _ in range(100):  # of more than 10,000
        ticket = search.next()
        steps, left, state = run(program, 0, FollowBranch(ticket.branch))
        if state[4:6] == ((0,), (0,)):  # both read before either wrote
            return
        search.report(ticket, steps, left)
    pytest.fail("the lost update was not found")
