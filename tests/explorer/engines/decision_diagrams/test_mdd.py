"""Operations on decision diagrams agree with those on Python's sets."""

import itertools
import random

import pytest

from everyway.explorer.engines.decision_diagrams import mdd
from everyway.explorer.engines.decision_diagrams.counting import count
from everyway.explorer.engines.decision_diagrams.mdd import ANY, Change, Manager, WorkLimitError, rows_of

DEPTH, VALUES = 4, 3
ALL = list(itertools.product(range(VALUES), repeat=DEPTH))


def as_set(states):
    return set(map(tuple, rows_of(states.edges()).tolist()))


def random_event(rng, manager):
    """Return a chain, and for each level that it touches the successors of each value."""
    entries, tables = [], {}
    for level in rng.sample(range(DEPTH), rng.randint(1, 3)):
        if rng.random() < 0.5:
            before, after = rng.randrange(VALUES), rng.randrange(VALUES)
            tables[level] = [[after] if value == before else [] for value in range(VALUES)]
            entries.append((level, before, after))
        else:
            tables[level] = [rng.sample(range(VALUES), rng.randint(0, 2)) for _ in range(VALUES)]
            entries.append((level, ANY, manager.operation(tables[level].__getitem__)))
    return manager.chain(entries), tables


def closure(states, neighbours):
    found = set(states)
    while more := {other for state in found for other in neighbours(state)} - found:
        found |= more
    return found


@pytest.mark.parametrize("seed", range(40))
def test_operations_agree_with_sets(seed, monkeypatch):
    monkeypatch.setattr(mdd, "WORK_PER_POLL", 3)
    rng, manager = random.Random(seed), Manager(DEPTH)
    manager.poll = manager.collect_garbage
    chains, events = zip(*(random_event(rng, manager) for _ in range(rng.choice([2, 5, 70]))), strict=True)
    relation = manager.merge(chains)
    for chain in chains:
        manager.learn_event(chain)
    steps = {
        state: {
            after
            for tables in events
            for after in itertools.product(
                *(tables[k][v] if k in tables else [v] for k, v in enumerate(state))
            )
        }
        for state in ALL
    }
    few, many = set(rng.sample(ALL, 3)), set(rng.sample(ALL, 50))
    a, b = manager.set_of(list(few)), manager.set_of(list(many))

    assert (as_set(a | b), as_set(a & b), as_set(b - a)) == (few | many, few & many, many - few)
    assert (count(b), b.first()) == (50, min(many))
    assert as_set(a.image(relation)) == set().union(*map(steps.get, few))
    assert as_set(b.preimage(a, relation)) == {state for state in many if steps[state] & few}
    assert as_set(manager.saturate(a)[0]) == closure(few, steps.get)
    assert as_set(b.reaching(a, relation)) == closure(
        few & many, lambda after: [state for state in many if after in steps[state]]
    )
    assert as_set(b.enabling(relation)) == {state for state in many if steps[state]}
    changes = [Change.IGNORED, Change.COUNTS, Change.IGNORED, Change.COUNTS]
    assert as_set(b.enabling(relation, changes)) == {
        state for state in many if any(one[1::2] != state[1::2] for one in steps[state])
    }
    assert manager.collections > 0


def counters(depth, top):
    manager = Manager(depth)
    step = manager.operation(lambda value: [value + 1] if value < top else [])
    for level in range(depth):
        manager.learn_event(manager.chain([(level, ANY, step)]))
    return manager, manager.set_of([[0] * depth])


def test_counts_are_exact_beyond_64_bits():
    manager, start = counters(100, 2)
    assert count(manager.saturate(start)[0] - start) == 3**100 - 1


def test_a_stopped_saturation_returns_a_part_that_can_be_continued(monkeypatch):
    monkeypatch.setattr(mdd, "WORK_PER_POLL", 10)
    manager, start = counters(6, 9)
    with manager.work_limit(1_200):
        part, error = manager.saturate(start)
    assert isinstance(error, WorkLimitError)
    assert 1 < count(part) < 10**6
    assert count(manager.saturate(part)[0]) == 10**6


def test_an_exception_in_an_operation_is_raised_and_its_result_not_cached():
    manager, results = Manager(1), iter([None, [5]])
    relation = manager.chain([(0, ANY, manager.operation(lambda _: list(next(results))))])
    with pytest.raises(TypeError):
        manager.set_of([[0]]).image(relation)
    assert as_set(manager.set_of([[0]]).image(relation)) == {(5,)}


def test_garbage_collection_frees_only_sets_that_are_not_referenced():
    manager = Manager(DEPTH)
    kept = manager.set_of(ALL[::7])
    manager.collect_garbage()
    alone = manager._node_bytes
    manager.set_of(ALL[::5])
    assert manager._node_bytes > alone
    manager.collect_garbage()
    assert (manager._node_bytes, as_set(kept)) == (alone, set(ALL[::7]))
