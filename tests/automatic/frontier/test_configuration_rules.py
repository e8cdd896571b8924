"""What a configuration stands for, and how it relates to others."""

import pytest
from attrs import evolve
from testkit.search_space import AXES, COPIES_AXIS, Cluster, at, fault_axis

from everyway import Faults, assume
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.configurations import ConfigurationSpace, is_below, joined

SPACE = ConfigurationSpace(Cluster(), (*AXES, COPIES_AXIS), Faults())


def assuming(*assumptions):
    class Assuming(Cluster):
        assumes = assumptions

    return evolve(SPACE, model=Assuming())


def test_a_configuration_stands_for_parameters_budgets_and_copies():
    config = at(size=3, strict=True, losses=ANY, crashes=2, copies=4)
    assert SPACE.subject(config) == ({"size": 3, "strict": True}, Faults(losses="any", crashes=2))
    assert SPACE.parameters_of(config) == (3, 2, 0, 2)
    assert (SPACE.copies(config), SPACE.copies(at())) == (4, None)
    assert (SPACE.level("crashes", config), SPACE.level("wipes", config)) == (2, 0)


@pytest.mark.parametrize(
    ("config", "true"),
    [
        (at(), {"has_default_parameters", "is_in_table"}),
        (at(losses=2), {"has_default_parameters", "is_in_table"}),
        (at(crashes=2, restarts=2), {"has_default_parameters", "is_in_table"}),
        (at(crashes=2, restarts=1), {"has_default_parameters"}),
        (at(crashes=1, restarts=2), {"has_default_parameters", "has_spare_restarts"}),
        (at(losses=1, crashes=1), {"has_default_parameters"}),
        (at(copies=2), {"has_default_parameters"}),
        (at(size=3), set()),
        (at(size=1), {"is_lowered", "has_fewer_nodes"}),
        (at(retries=1), {"is_lowered"}),
        (at(strict=True), {"is_narrowed"}),
    ],
)
def test_how_a_configuration_differs_from_the_default(config, true):
    predicates = [
        SPACE.has_default_parameters,
        SPACE.is_in_table,
        SPACE.has_spare_restarts,
        SPACE.is_lowered,
        SPACE.has_fewer_nodes,
        SPACE.is_narrowed,
    ]
    assert {predicate.__name__ for predicate in predicates if predicate(config)} == true


@pytest.mark.parametrize(
    ("method", "arguments", "expected"),
    [
        (SPACE.with_more_copies, [at(losses=1, copies=2)], at(losses=1, copies=4)),
        (SPACE.with_more_copies, [at(copies=8)], at(copies=8)),
        (SPACE.with_default_copies, [at(losses=1, copies=4)], at(losses=1)),
        (SPACE.extended, [(3, 1)], at(size=3, retries=1)),
        (SPACE.alone, [AXES[0], 3], at(size=3)),
        (SPACE.alone, [fault_axis("restarts"), 2], at(crashes=2, restarts=2)),
        (SPACE.combined, [at(size=3, losses=1), at(losses=2)], at(size=3, losses=3)),
        (SPACE.with_any, [["losses", "size"]], at(losses=ANY)),
        (SPACE.with_any, [["losses"], at(crashes=1)], at(losses=ANY, crashes=1)),
        (SPACE.restored, [at(size=1, retries=1, strict=True, losses=1)], at(strict=True, losses=1)),
        (SPACE.with_all_restarts, [at(crashes=3, restarts=1)], at(crashes=3, restarts=3)),
        (joined, [at(size=1, losses=2), at(losses=1, crashes=1)], at(losses=2, crashes=1)),
    ],
)
def test_a_derived_configuration_keeps_its_other_levels(method, arguments, expected):
    assert method(*arguments) == expected


def test_a_configuration_is_below_another_only_on_all_axes():
    others = at(losses=1), at(losses=2), at(size=3)
    assert [is_below(at(losses=1), other) for other in others] == [True, True, False]


def test_restarts_are_no_raise_and_narrowing_is_no_lowering():
    assert SPACE.raises(at(size=5, retries=1, crashes=2, restarts=2)) == 5
    assert SPACE.lowerings(at(size=1, retries=0, strict=True, losses=1)) == pytest.approx(1.4)
    assert SPACE.smallest == at(retries=0)


@pytest.mark.parametrize(
    ("most", "expected"),
    [
        ({}, False),
        ({"crashes": 1}, False),
        ({"restarts": 1}, False),
        ({"crashes": 2, "restarts": 1}, False),
        ({"crashes": 1, "restarts": 1}, True),
        ({"crashes": 1, "restarts": 2}, True),
    ],
)
def test_the_axes_may_rule_out_a_restart_for_each_crash(most, expected):
    axes = tuple(fault_axis(kind, count) for kind, count in most.items())
    assert evolve(SPACE, axes=axes).allows_all_restarts is expected


def test_a_successor_raises_one_axis_within_its_values():
    spent = {"retries": 3, "crashes": 3, "restarts": 3, "strict": True}
    assert set(SPACE.successors(at(**spent), is_cut=False)) == {at(size=3, **spent), at(losses=1, **spent)}
    assert set(SPACE.larger_parameters(at(size=3, strict=True))) == {
        at(size=3, retries=3, strict=True),
        at(size=3),
    }


@pytest.mark.parametrize(
    ("config", "smaller"),
    [
        (at(), {at(strict=True)}),
        (at(strict=True), {at(strict=True, size=1)}),
        (at(strict=True, size=1), {at(strict=True, size=0)}),
        (at(strict=True, size=0), set()),
        (at(strict=True, size=3), set()),
    ],
)
def test_a_configuration_that_is_too_large_is_narrowed_before_it_loses_a_node(config, smaller):
    assert {other for other in SPACE.successors(config, is_cut=True) if is_below(other, config)} == smaller


@pytest.mark.parametrize(
    ("config", "simpler"),
    [
        (at(), []),
        (at(size=1, retries=0), [at(size=1)]),
        (at(losses=3), [at(losses=2)]),
        (at(size=9), [at(size=6), at(size=8)]),
        (at(crashes=2, restarts=2), [at(crashes=1, restarts=1), at(crashes=2, restarts=1)]),
    ],
)
def test_a_violation_is_tried_with_less_of_each_raised_axis(config, simpler):
    assert list(SPACE.simplifications(config)) == simpler


def test_an_assumption_bounds_the_faults_of_its_own_promises():
    space = assuming(assume("safe", losses=1), assume(crashes=0))
    configs = at(losses=1), at(losses=2), at(crashes=1)
    assert [space.is_within_assumptions("safe", config) for config in configs] == [True, False, False]
    assert [space.is_within_assumptions("live", config) for config in configs] == [True, True, False]


@pytest.mark.parametrize(
    ("limits", "expected"),
    [
        ({"losses": 2}, {at(losses=2)}),
        ({"restarts": 1}, {at(crashes=1), at(crashes=1, restarts=1)}),
        ({"crashes": 2, "restarts": 1}, {at(crashes=2), at(crashes=2, restarts=1)}),
        (
            {"losses": 1, "crashes": 2},
            {at(losses=1), at(crashes=2), at(losses=1, crashes=2), at(losses=1, crashes=2, restarts=2)},
        ),
    ],
)
def test_assumed_faults_are_checked_alone_together_and_with_restarts(limits, expected):
    assert set(assuming(assume(**limits)).assumed()) == expected


def test_a_fault_on_request_is_checked_with_its_given_budget():
    space = ConfigurationSpace(Cluster(), (fault_axis("cuts"), fault_axis("wipes")), Faults(wipes=2))
    assert set(space.assumed()) == {(0, 2)}
