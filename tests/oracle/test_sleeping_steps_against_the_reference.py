"""With sleep sets, every state has the same predecessor and step as in the reference search.

The cases have no properties and no observers, which would disable sleep sets, and few faults, because steps that faults
affect are never put to sleep.
"""

from attrs import evolve
from hypothesis import event, reject
from hypothesis import strategies as st
from testkit.generated_systems import cases
from testkit.random_cases import tried

from everyway import Limits
from everyway.explorer import Exploration
from everyway.explorer.engines.tables.search import TableSearch
from everyway.language import Faults, at_most

FEW = Limits(max_states=1_500)

WAYS = [
    {},
    {"block": 1},
    {"block": 2},
    {"block": 5},
]
"""The configurations of the engine."""

faults = st.sampled_from(
    [
        *[Faults()] * 5,
        Faults(losses=at_most(1)),
        Faults(duplicates=at_most(1)),
        Faults(crashes=at_most(1)),
        Faults(crashes=at_most(1), restarts=at_most(1)),
        Faults(partitions=at_most(1)),
        Faults(cuts=1),
        Faults(wipes=1),
    ]
)


some = st.sampled_from([False, False, False, True])


@tried(14, 48, case=cases(faults=faults, has_calls=some), way=st.sampled_from(WAYS))
def test_every_state_is_found_in_the_same_way(case, way):
    case = evolve(case, protocol=evolve(case.protocol, is_observed=False))
    reference = Exploration(case.system(), limits=FEW).run()
    if not reference.is_complete:
        reject()
    tables = TableSearch(case.system(), limits=FEW, **way).run()
    event("small" if len(reference.states) < 20 else "large")
    reference.statistics.seconds = tables.statistics.seconds = 0
    assert tables.statistics == reference.statistics
    for number in range(0, len(reference.states), 1 + len(reference.states) // 40):
        assert tables.path_to(number) == reference.path_to(number)
