"""The table engine agrees with the reference explorer on the library's models."""

import pytest
from testkit.agreement import assert_agree

from everyway import System
from everyway.models.gray_lamport import TwoPhase


@pytest.mark.slow
@pytest.mark.parametrize(("managers", "states", "transitions"), [(2, 56, 153), (3, 288, 1_145)])
def test_two_phase_commit_has_the_published_number_of_states(managers, states, transitions):
    protocol = TwoPhase(managers)
    reference = assert_agree(lambda: System(protocol), list(protocol.promises()))
    assert (reference.statistics.states, reference.statistics.transitions) == (states, transitions)
