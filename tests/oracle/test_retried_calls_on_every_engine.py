"""Random systems in which a process repeats a call, with and without ``copies=1``."""

import pytest
from attrs import evolve
from combinations import Combination, compare
from hypothesis import assume
from hypothesis import strategies as st
from testkit.generated_systems import CALL_TIMEOUT, Ping, Reply, Rule, Sending, cases
from testkit.naive_comparison import assert_same_steps
from testkit.random_cases import tried

from everyway import Faults, Timeouts

PROMISES = ("avoids", "bounded", "exceeds", "no deadlock", "recovers", "arrives")
DELAYS = [
    Faults(premature=1),
    Faults(premature="any"),
    Faults(partitions=1),
    Faults(crashes=1),
    Faults(crashes=1, restarts=1),
]


@st.composite
def retrying_cases(draw):
    """Draw a case in which A calls B, and can time out and call again while its request is in flight."""
    case = draw(
        cases(has_calls=st.just(True), timeouts=st.just(Timeouts.LATE), faults=st.sampled_from(DELAYS))
    )
    (_, caller), *others = case.protocol.scripts
    request = (Sending("B", Ping()),)
    begins = Rule("act", 0, replies=(Reply(1, calls=request),))
    retries = Rule(CALL_TIMEOUT, replies=(Reply(calls=request),))
    caller = evolve(caller, rules=(begins, retries, *caller.rules[1:]), without=frozenset())
    return evolve(case, protocol=evolve(case.protocol, scripts=(("A", caller), *others)))


@tried(2, 40, case=retrying_cases())
def test_the_steps_are_those_of_the_naive_semantics(case):
    for withholds in (False, True):
        assert_same_steps(evolve(case, withholds_requests=withholds), max_states=30)


@pytest.mark.slow
@tried(1, 20, parts=10, case=retrying_cases(), goal=st.integers(1, 5))
def test_all_engines_agree(case, goal):
    for withholds in (False, True):
        assume(compare(Combination(evolve(case, withholds_requests=withholds), (), "plain", goal, PROMISES)))
