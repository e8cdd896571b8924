from roll_out import InSteps, RollOut, WithCopy

from everyway.testing import assert_holds, assert_violated


def test_a_rename_needs_three_deployments_and_a_copy():
    assert_violated(RollOut())
    assert_violated(InSteps())
    assert_holds(WithCopy())
