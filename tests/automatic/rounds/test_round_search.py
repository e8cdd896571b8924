"""Rounds take only steps of the reference semantics, and report only real violations."""

import random
from itertools import pairwise

import pytest
from attrs import evolve, frozen
from testkit.automata import automata, in_phase
from testkit.generated_systems import cases
from testkit.random_cases import tried

from everyway import Faults, Node, Protocol, always, choice, durable, recoverable
from everyway.explorer.automatic.rounds.run import LazyRun
from everyway.explorer.automatic.rounds.scheduler import RoundScheduler
from everyway.explorer.automatic.rounds.search import RoundSearch
from everyway.explorer.automatic.rounds.shapes import Relation, ShapeArchive, compare
from everyway.explorer.automatic.rounds.traps import TrapFinder
from everyway.explorer.check import Check
from everyway.explorer.control.limits import Limits
from everyway.explorer.verdict import Visit
from everyway.language import ModelError, System


@tried(10, 400, case=cases())
def test_every_step_is_one_of_the_reference(case):
    many = Faults(losses="any", duplicates=2, crashes=2, restarts=1, suspicions=2)
    many = evolve(many, premature=3 if case.timeouts.is_late else 0)
    for seed, faults in enumerate((case.faults, many, many)):
        system, rng = evolve(case, faults=faults).system(), random.Random(seed)
        run = LazyRun(system, [Visit(None, next(system.initial()))], rng, lambda _: None)
        for _ in range(8):
            if len(run.path) < 40:
                RoundScheduler(run, rng).play_round()
        for before, visit in pairwise(run.path):
            assert (visit.action, visit.state) in system.steps_without_lookahead(before.state)


@pytest.mark.parametrize(
    ("one", "other", "relation"),
    [
        (0, 0, Relation.BOTH_EMPTY),
        (2, 2, Relation.EQUAL),
        (None, 1, Relation.BEHIND),
        ((1, 2), (1,), Relation.AHEAD),
        ((1, 2), (1, 3), Relation.DIVERGED),
        ((2,), (1, 3), Relation.DIVERGED_SHORTER),
        ({1}, {1, 2}, Relation.BEHIND),
        ({1, 2}, {3}, Relation.DIVERGED_LONGER),
        (1, (1,), Relation.DIVERGED),
    ],
)
def test_values_are_compared_by_order_prefix_or_inclusion(one, other, relation):
    assert compare(one, other) is relation


@frozen
class Counter(Node):
    top: int | None = None
    fails_at: int | None = None
    term: int = durable(0)

    @choice
    def rise(self):
        assert self.term != self.fails_at
        return None if self.term == self.top else self.become(term=self.term + 1)


def pair(first, second):
    class Pair(Protocol):
        def nodes(self):
            return {"A": first, "B": second}

    return Pair()


def test_neither_names_nor_higher_terms_make_a_new_shape():
    def shape(first, second):
        return ShapeArchive().shape_of(
            next(System(pair(Counter(term=first), Counter(term=second))).initial())
        )

    assert shape(1, 2) == shape(7, 3) != shape(2, 2)


def search(prop, first=None, limits=None, **options):
    check = Check.of(pair(first or Counter(), Counter()), [prop], **options)
    return RoundSearch(check.system, check.properties, 0, base_work=0.01, max_work=100, limits=limits).run()


LOW = always(lambda world: world["A"].term < 6, name="low")


@pytest.mark.parametrize(("limit", "is_found"), [(4, False), (5, True)])
def test_no_step_is_taken_beyond_the_users_bound(limit, is_found):
    assert (search(LOW, bound={"A.term": limit}).sample is not None) == is_found


def test_a_model_with_few_shapes_takes_little_work_and_always_the_same():
    assert search(LOW, Counter(top=2)).work == search(LOW, Counter(top=2)).work < 0.2


def test_an_error_of_the_model_is_raised_with_its_run_unless_there_is_a_violation():
    with pytest.raises(ModelError) as raised:
        search(LOW, Counter(fails_at=2))
    assert sum(step.startswith("A") for step in raised.value.run) == 2
    other = always(lambda world: world["B"].term < 6, name="other")
    assert search(other, Counter(fails_at=2)).sample.property_name == "other"


def test_the_search_stops_at_its_time_limit():
    assert search(LOW, Counter(top=2), Limits(max_seconds=1e-9)).stopped_by == "max_seconds"


@pytest.mark.parametrize(
    ("top", "goal", "bound", "is_trapped"),
    [(3, 9, None, True), (9, 9, None, False), (9, 9, {"A.term": 3}, False), (None, -1, None, False)],
    ids=["closed", "goal", "boundary", "endless"],
)
def test_only_a_complete_search_shows_a_trap(top, goal, bound, is_trapped):
    promise = recoverable(lambda world: world["A"].term == goal, name="goal")
    check = Check.of(pair(Counter(top), Counter(0)), [promise], bound=bound)
    finder = TrapFinder(check.system, check.properties, random.Random(0))
    assert finder.is_trapped(check.properties[0], next(check.system.initial())) == is_trapped


@pytest.mark.parametrize("repairs", [True, False])
def test_a_restart_leads_out_of_a_trap_if_the_promise_may_use_it(repairs):
    moved = recoverable(in_phase("A", 1), name="moved", repairs=repairs)
    check = Check.of(automata([(0, "choice", 1)]).protocol, [moved], crashes=1, restarts=1)
    steps = check.system.steps(next(check.system.initial()))
    down = next(after for _, after in steps if not after.is_up("A") and after["A"].phase == 0)
    finder = TrapFinder(check.system, check.properties, random.Random(0))
    assert finder.is_trapped(check.properties[0], down) is not repairs
