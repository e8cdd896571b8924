"""The faults that random cases draw rarely, in every case: each engine agrees with the naive semantics."""

from hypothesis import strategies as st
from testkit.generated_systems import cases
from testkit.naive_comparison import assert_same_counts, assert_same_steps
from testkit.random_cases import tried

from everyway import Faults

BUDGETS = [
    Faults(cuts=1),
    Faults(cuts=2, heals=0),
    Faults(cuts="1:A", partitions=1, heals=1),
    Faults(cuts="1:B", crashes="1:B", restarts=1),
    Faults(wipes=1),
    Faults(wipes="2:A"),
    Faults(wipes="1:B", crashes="1:B", restarts=1),
    Faults(wipes="1:A", crashes=1, restarts="1:B"),
]


@tried(5, 30, case=cases(faults=st.sampled_from(BUDGETS)))
def test_all_engines_have_the_states_and_steps_of_the_naive_semantics(case):
    assert_same_steps(case, max_states=40)
    assert_same_counts(case)
