"""Answers that are taken from a table search after it has ended agree with the reference, on random protocols."""

from itertools import islice
from unittest import mock

from hypothesis import assume
from testkit.generated_systems import cases
from testkit.questions import FEW, properties_for, questions
from testkit.random_cases import tried

from everyway import Outcome
from everyway.explorer import Exploration
from everyway.explorer.engines.simulation import table_walks
from everyway.explorer.engines.simulation.engine import walk
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants import PropertyKind

SAFETY = (PropertyKind.ALWAYS, PropertyKind.NEVER, PropertyKind.EVERY_STEP)


@tried(7, 100, case=cases(), question=questions)
def test_stored_states_prove_exactly_the_safety_properties_that_hold(case, question):
    properties = [prop for prop in properties_for(case, question) if prop.kind in SAFETY]
    reference = Exploration(case.system(), properties, limits=FEW).run()
    assume(properties and reference.is_complete)
    search = TableSearch(case.system()).run()
    expected = [verdict.outcome is Outcome.HOLDS for verdict in reference.verdicts()]
    assert [search.also_proves(prop) for prop in properties] == expected


@tried(7, 100, case=cases())
def test_a_replay_without_lookahead_has_the_steps_of_the_reference(case):
    system = case.system()
    reference = Exploration(system, [], limits=FEW).run()
    assume(reference.is_complete)
    walks = walk(case.system(), [], engine="auto", walks=2, steps=5, fault_rate=0)
    assert isinstance(walks, table_walks.TableWalks)
    with mock.patch.object(table_walks, "REPLAY_LOOKAHEAD_STATES", 0):
        for state in islice(reference.states, 50):
            assert walks._steps_to_replay(state) == list(system.steps(state))
