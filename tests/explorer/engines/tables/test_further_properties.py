"""A finished search proves a further safety property only if it has stored each reachable state."""

import pytest

from everyway.explorer.control.limits import Limits
from everyway.explorer.engines.dead_messages.search import DeadMessageSearch
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants.machinery.property import Property, PropertyKind
from everyway.language import Faults, System
from everyway.models.two_phase_commit import TwoPhaseCommit

ONE_CRASH = Property("one crash", PropertyKind.ALWAYS, lambda world: len(world.live()) >= 2)


def new_system():
    return System(TwoPhaseCommit(participants=2), Faults(crashes=1))


@pytest.mark.parametrize(
    ("kind", "predicate", "is_proved"),
    [
        (PropertyKind.ALWAYS, lambda world: len(world.live()) >= 2, True),
        (PropertyKind.ALWAYS, lambda world: len(world.live()) == 3, False),
        (PropertyKind.NEVER, lambda world: len(world.live()) == 1, True),
        (PropertyKind.NEVER, lambda world: len(world.live()) == 2, False),
        (PropertyKind.EVERY_STEP, lambda before, _, after: len(after.live()) <= len(before.live()), True),
        (PropertyKind.EVERY_STEP, lambda before, _, after: len(after.live()) == len(before.live()), False),
        (PropertyKind.POSSIBLE, lambda world: not world.live(), False),
    ],
)
def test_a_complete_search_proves_the_safety_properties_that_hold(kind, predicate, is_proved):
    search = TableSearch(new_system()).run()

    assert search.also_proves(Property("further", kind, predicate)) is is_proved


@pytest.mark.parametrize(
    ("kind", "options"),
    [
        (TableSearch, {"limits": Limits(max_states=5)}),
        (TableSearch, {"limits": Limits(max_depth=2)}),
        (TableSearch, {"symmetry": True}),
        (DeadMessageSearch, {}),
    ],
)
def test_a_search_that_left_out_states_proves_nothing(kind, options):
    assert not kind(new_system(), (), **options).run().also_proves(ONE_CRASH)
