"""A budget without a limit agrees with the naive semantics, and with the numbered budgets that it stands for."""

from attrs import evolve
from hypothesis import strategies as st
from testkit.generated_systems import SMALL, cases
from testkit.naive_comparison import assert_same_counts, assert_same_steps
from testkit.random_cases import tried
from testkit.temporal_promises import promises

from everyway import Faults, Outcome, Timeouts
from everyway.explorer.engines.tables.search import TableSearch
from everyway.language.faults import FAULTS

BUDGETS = [
    Faults(crashes="any", restarts="any"),
    Faults(crashes="any:A", restarts=1, losses="any"),
    Faults(partitions="any", suspicions="any"),
    Faults(cuts="any:A", heals=1),
    Faults(wipes="any:B"),
    Faults(duplicates="any:A"),
]


@tried(3, 15, case=cases(faults=st.sampled_from(BUDGETS)))
def test_all_engines_have_the_states_and_steps_of_the_naive_semantics(case):
    assert_same_steps(case, max_states=30)
    assert_same_counts(case)


@tried(
    4,
    25,
    case=cases(timeouts=st.just(Timeouts.LATE), faults=st.just(Faults())),
    kind=st.sampled_from(["losses", "partitions", "cuts", "suspicions", "premature", "wipes"]),
    goal=st.integers(0, 4),
)
def test_a_liveness_property_is_violated_exactly_if_some_number_of_faults_violates_it(case, kind, goal):
    def verdicts(count):
        system = evolve(case, faults=Faults(**{kind: count})).system()
        return TableSearch(system, promises(goal), limits=SMALL).run().verdicts()

    for number, (unlimited, one) in enumerate(zip(verdicts("any"), verdicts(1), strict=True)):
        if unlimited.outcome is Outcome.HOLDS:
            assert one.outcome is not Outcome.VIOLATED
        elif unlimited.outcome is Outcome.VIOLATED and one.outcome is Outcome.HOLDS:
            used = sum(FAULTS[kind].is_spent_by(visit.action) for visit in unlimited.path[1:])
            assert verdicts(used)[number].outcome is not Outcome.HOLDS
