"""What the results of some checks imply for other configurations. The results are given, so nothing is searched."""

import pytest
from testkit.search_space import AXES, Cluster, at, fault_axis

from everyway import Faults, ModelError, Outcome, always, assume, possible, recoverable
from everyway.explorer.automatic.frontier.checks.coverage import Coverage
from everyway.explorer.automatic.frontier.checks.handler_errors import NO_HANDLER_FAILS
from everyway.explorer.automatic.frontier.checks.result import CheckResult
from everyway.explorer.automatic.frontier.checks.tasks import CheckTemplate, TaskFailure
from everyway.explorer.automatic.frontier.knowledge.bugs import (
    has_confirmed_bug,
    has_confirmed_run,
    has_found_bug,
    may_need_fault,
    needed_by_run,
)
from everyway.explorer.automatic.frontier.knowledge.doubted import (
    open_doubts,
    rests_on_boundary,
    undoubted_passes,
)
from everyway.explorer.automatic.frontier.knowledge.evidence import Evidence
from everyway.explorer.automatic.frontier.knowledge.extent import Extent
from everyway.explorer.automatic.frontier.knowledge.implications import (
    MANY_STATES,
    adds_only_impossible_fault,
    has_many_states,
    is_broken,
    is_held,
    is_implied,
    may_withhold,
    open_promises,
    raise_had_no_effect,
    stated_level,
    used_by_witness,
)
from everyway.explorer.automatic.frontier.knowledge.recording import (
    add_failure,
    add_result,
    add_violation,
    lacks_implicit,
)
from everyway.explorer.automatic.frontier.results.standings import _doubts
from everyway.explorer.automatic.frontier.results.undecided import weakest_at_boundary
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.storage.stored_results import from_stored, to_stored
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.growth.parts import GrowingPart
from everyway.explorer.mistakes.vacuity import SEARCH_BOUNDED, SEARCH_PRUNED
from everyway.explorer.resolvers.implicit import ImplicitPromise
from everyway.explorer.verdict import (
    EarlyHeal,
    Stall,
    Unconfirmed,
    UndecidedBy,
    Verdict,
    Visit,
    Waits,
)
from everyway.language.finding import COPY_WITHHELD, Finding
from everyway.language.semantics.bound import Bound

SAFE = always(lambda world: True, name="safe")
LIVE = recoverable(lambda world: True, name="live")
UNAIDED = recoverable(lambda world: True, name="unaided", repairs=False)
GOAL = possible(lambda world: True, name="goal")
FAIR_RESTARTS = (("fairness", "restarts=weak"),)
NO_FAULTS = Faults()


class Lossless(Cluster):
    assumes = (assume(losses=0),)


def evidence_of(model=Cluster, faults=NO_FAULTS, axes=AXES, options=(), **settings):
    return Evidence(model(), CheckTemplate((SAFE, LIVE, UNAIDED, GOAL), options, **settings), faults, axes)


@pytest.fixture
def evidence():
    return evidence_of()


def holds(promise, **details):
    return Verdict(promise, Outcome.HOLDS, **details)


def violated(promise, length=1, **details):
    path = None if promise is GOAL else (Visit(None, None),) * (length + 1)
    return Verdict(promise, Outcome.VIOLATED, path, **details)


def doubted(promise):
    return Verdict(promise, Outcome.UNKNOWN, unconfirmed=Unconfirmed(violated(promise), 1))


def add(
    evidence, config, *verdicts, states=10, is_cut=False, struck=(), exhausted=(), findings=(), **details
):
    coverage = Coverage(struck, exhausted, (), (), (), (), findings, ())
    return add_result(
        evidence, config, CheckResult(states, not is_cut, is_cut, "", verdicts, coverage, **details)
    )


# Passes.


@pytest.mark.parametrize(
    ("checked", "asked", "for_safety", "for_progress"),
    [
        (at(losses=2), at(losses=2), True, True),
        (at(losses=2), at(losses=1), True, True),
        (at(losses=2), at(losses=3), False, False),
        (at(losses=2), at(crashes=1), False, False),
        (at(losses=ANY), at(losses=3), True, True),
        (at(crashes=1, restarts=1), at(crashes=1), True, False),
        (at(crashes=2, restarts=2), at(crashes=1, restarts=1), True, True),
        (at(crashes=2, restarts=2), at(crashes=1, restarts=2), True, True),
        (at(size=3), at(), False, False),
        (at(strict=True), at(), False, False),
        (at(copies=2), at(), True, True),
        (at(), at(copies=2), False, False),
    ],
)
def test_a_pass_carries_over_to_fewer_faults_of_the_same_model(
    evidence, checked, asked, for_safety, for_progress
):
    assert not add(evidence, checked, holds(SAFE), holds(LIVE))
    for name, expected in (("safe", for_safety), ("live", for_progress)):
        assert is_held(evidence, name, asked) is expected
        assert (name not in open_promises(evidence, asked)) is expected


@pytest.mark.parametrize(
    ("part", "expected"),
    [("node", [True, True, True]), ("messages", [True, True, False]), ("left", [True, False, False])],
)
def test_what_a_promise_has_read_limits_what_follows_from_its_pass(evidence, part, expected):
    checked = at(crashes=1, restarts=1)
    add(evidence, checked, holds(SAFE), parts_read={"safe": frozenset({part})})
    assert [is_held(evidence, "safe", config) for config in (checked, at(), at(crashes=1))] == expected
    assert is_implied(evidence, "safe", at(losses=ANY)) is (part == "left")
    assert not is_implied(evidence, "safe", at(losses=1))


def test_a_failed_audit_withdraws_all_results_without_a_run_also_later_ones(evidence):
    add(evidence, at(), holds(SAFE), violated(LIVE), violated(GOAL))
    add(evidence, at(losses=1), difference="a state is missing")
    add(evidence, at(losses=2), holds(SAFE))
    assert not is_held(evidence, "safe", at())
    assert (is_broken(evidence, "live", at()), is_broken(evidence, "goal", at())) == (True, False)
    assert evidence.complete == {}


@pytest.mark.parametrize("is_bug_first", [False, True])
def test_a_bug_beyond_the_bound_withdraws_the_passes_within_it(evidence, is_bug_first):
    pruned = Finding(SEARCH_BOUNDED, "", is_assumption=True)
    coverage = Coverage((), (), (), (), (), (), (pruned,), ())
    if is_bug_first:
        add(evidence, at(losses=1), violated(SAFE))
    for config in (at(), at(losses=1), at(losses=2), at(crashes=1)):
        add_result(evidence, config, CheckResult(10, True, False, "", (holds(SAFE),), coverage), rises=2)
    if not is_bug_first:
        assert add_violation(evidence, "safe", at(losses=1), violated(SAFE))
    assert evidence.held["safe"] == {at(), at(crashes=1)}


def test_a_promise_of_a_larger_instance_is_registered_with_its_result():
    class Growing(Cluster):
        def promises(self):
            return [SAFE, LIVE] if self.size > 2 else [SAFE]

    evidence = Evidence(Growing(), CheckTemplate(None, ()), NO_FAULTS, AXES)
    add(evidence, at(), holds(SAFE))
    add(evidence, at(size=3), holds(LIVE))
    assert (evidence.held["safe"], evidence.held["live"]) == ({at()}, {at(size=3)})


# Violations.


@pytest.mark.parametrize(
    ("checked", "asked", "for_safety", "for_progress"),
    [
        (at(losses=1), at(losses=1), True, True),
        (at(losses=1), at(losses=2), True, True),
        (at(losses=1), at(), False, False),
        (at(crashes=1), at(crashes=1, restarts=1), True, False),
        (at(crashes=1, restarts=1), at(crashes=2, restarts=1), True, True),
        (at(retries=1), at(), False, False),
        (at(strict=True), at(), True, False),
        (at(strict=True), at(strict=True, losses=1), True, True),
        (at(losses=ANY), at(losses=ANY), False, False),
    ],
)
def test_a_violation_persists_unless_more_steps_may_repair_it(
    evidence, checked, asked, for_safety, for_progress
):
    assert add(evidence, checked, violated(SAFE), violated(LIVE)) is (ANY not in checked)
    for name, expected in (("safe", for_safety), ("live", for_progress)):
        assert (is_broken(evidence, name, asked), is_implied(evidence, name, asked)) == (expected, expected)


def test_fewer_nodes_do_not_violate_progress(evidence):
    assert [add(evidence, at(size=1), violated(promise)) for promise in (SAFE, LIVE)] == [True, False]
    assert is_implied(evidence, "safe", at(size=1, losses=1))


@pytest.mark.parametrize("is_cut", [False, True])
def test_a_run_from_a_sample_is_searched_again_for_a_shorter_one(evidence, is_cut):
    add(evidence, at(), violated(SAFE, is_shortest=False), violated(LIVE), is_cut=is_cut)
    assert is_implied(evidence, "safe", at()) is not is_cut
    assert is_implied(evidence, "safe", at(losses=1))
    assert is_implied(evidence, "live", at())


@pytest.mark.parametrize(
    ("later", "kept"), [((4, False), (3, False)), ((2, False), (2, False)), ((3, True), (3, True))]
)
def test_the_shortest_run_is_kept(evidence, later, kept):
    for length, is_shortest in ((3, False), later):
        add(evidence, at(), violated(SAFE, length, is_shortest=is_shortest), is_cut=True)
    _, run = needed_by_run(evidence, "safe", at())
    assert (run.length, run.is_shortest) == kept


@pytest.mark.parametrize(
    ("config", "verdict", "is_bug", "is_final", "has_run"),
    [
        (at(), holds(SAFE), False, False, False),
        (at(crashes=1), violated(SAFE), True, True, True),
        (at(losses=1), violated(SAFE), False, False, True),
        (at(retries=1), violated(SAFE), False, False, False),
        (at(), violated(GOAL), True, False, False),
    ],
)
def test_a_bug_is_a_violation_within_the_assumptions(config, verdict, is_bug, is_final, has_run):
    evidence = evidence_of(Lossless)
    add(evidence, config, verdict)
    assert has_found_bug(evidence) is is_bug
    assert has_confirmed_bug(evidence, are_faults_tried=True) is is_bug
    assert has_confirmed_bug(evidence, are_faults_tried=False) is is_final
    assert has_confirmed_run(evidence) is has_run


@pytest.mark.parametrize(("verdicts", "expected"), [([], True), ([holds(SAFE)], False)])
def test_a_violation_with_a_lowered_parameter_is_a_bug_unless_the_default_holds(evidence, verdicts, expected):
    add(evidence, at(retries=1), violated(SAFE))
    add(evidence, at(), *verdicts, is_cut=not verdicts)
    assert has_found_bug(evidence) is expected


# Goals.


def test_a_goal_that_needs_a_fault_is_not_violated(evidence):
    assert add(evidence, at(), violated(GOAL))
    assert is_implied(evidence, "goal", at())
    assert add(evidence, at(losses=1), holds(GOAL))
    assert not has_found_bug(evidence)
    assert [is_held(evidence, "goal", config) for config in (at(), at(losses=1))] == [False, True]


def test_a_goal_that_was_reached_is_searched_only_with_fewer_faults(evidence):
    add(evidence, at(losses=2), holds(GOAL))
    configs = at(), at(losses=1), at(losses=2), at(losses=3), at(crashes=1), at(size=1)
    assert [config for config in configs if not is_implied(evidence, "goal", config)] == [at(), at(losses=1)]
    assert not add(evidence, at(), violated(GOAL))
    assert not add(evidence, at(), holds(GOAL))
    assert is_implied(evidence, "goal", at(losses=1))


def test_an_unreached_goal_is_tried_under_each_single_fault(evidence):
    for config in (at(losses=1), at(crashes=1), at(crashes=1, restarts=1)):
        assert may_need_fault(evidence, "goal")
        assert not add(evidence, config, violated(GOAL))
    assert not may_need_fault(evidence, "goal")
    assert is_implied(evidence, "goal", at(size=3))


def test_a_goal_is_not_tried_under_crashes_that_the_model_cannot_have(evidence):
    add(evidence, at(losses=2), violated(GOAL))
    add_failure(evidence, at(crashes=1), TaskFailure(ModelError("undeclared"), is_undeclared=True))
    assert not may_need_fault(evidence, "goal")


def test_a_goal_that_more_copies_do_not_reach_is_violated(evidence):
    add(evidence, at(copies=2), violated(GOAL))
    assert list(evidence.violations["goal"]) == [at()]


def test_a_goal_needs_the_faults_of_its_witness_unless_these_are_known_not_to_suffice(evidence):
    config = at(crashes=2, restarts=1)
    assert used_by_witness(evidence, "goal", config) == config
    add(evidence, config, holds(GOAL), witness_faults={"goal": {"crashes": 1}})
    assert used_by_witness(evidence, "goal", config) == at(crashes=1)
    add(evidence, at(crashes=1), violated(GOAL))
    assert used_by_witness(evidence, "goal", config) == config


# Doubts and the boundary.


@pytest.mark.parametrize(
    ("config", "findings", "is_open"),
    [
        (at(losses=1, copies=2), [], False),
        (at(losses=2, copies=2), [], False),
        (at(losses=2), [], True),
        (at(copies=2), [], True),
        (at(losses=1, copies=2), [Finding(SEARCH_PRUNED, "")], True),
    ],
)
def test_only_an_unpruned_pass_with_the_faults_and_more_copies_removes_a_doubt(
    evidence, config, findings, is_open
):
    add(evidence, at(losses=1), doubted(SAFE), doubted(GOAL))
    add(evidence, config, holds(SAFE), findings=findings)
    assert list(open_doubts(evidence, "safe")) == ([at(losses=1)] if is_open else [])
    assert open_doubts(evidence, "goal") == {}


def test_a_doubt_with_more_copies_discounts_the_passes_that_allow_its_faults(evidence):
    for losses in range(3):
        add(evidence, at(losses=losses), holds(SAFE))
    add(evidence, at(losses=1, copies=2), doubted(SAFE))
    assert undoubted_passes(evidence, "safe") == {at()}


def test_the_table_claims_no_faults_under_which_a_violation_is_unconfirmed(evidence):
    add(evidence, at(), holds(SAFE))
    add(evidence, at(losses=1), holds(SAFE), struck=["losses"], exhausted=["losses"])
    add(evidence, at(losses=1, copies=2), doubted(SAFE), struck=["losses"], exhausted=["losses"])
    extent = Extent(evidence, ())
    assert (extent.holds("safe", at()), extent.holds("safe", at(losses=1))) == (True, False)


@pytest.mark.parametrize(("config", "expected"), [(at(losses=1), True), (at(copies=2), False)])
def test_a_promise_rests_on_the_boundary_unless_another_pass_covers_those_faults(evidence, config, expected):
    add(evidence, at(), holds(LIVE))
    add(evidence, config, holds(LIVE, rests_on_boundary=True))
    assert rests_on_boundary(evidence, "live") is expected


def test_a_search_that_the_boundary_leaves_undecided_is_not_repeated(evidence):
    add(evidence, at(), Verdict(LIVE, Outcome.UNKNOWN, rests_on_boundary=True))
    assert (is_implied(evidence, "live", at()), is_held(evidence, "live", at())) == (True, False)


def test_a_withheld_copy_counts_for_all_faults_of_its_instance(evidence):
    add(evidence, at(losses=1), findings=[COPY_WITHHELD])
    add(evidence, at(size=3))
    assert [may_withhold(evidence, config) for config in (at(), at(size=3), at(copies=2))] == [
        True,
        False,
        False,
    ]


# Levels of the bound on growing parts.


def add_within_bound(evidence, config, verdict, rises):
    coverage = Coverage((), (), (), (), (), (), (Finding(SEARCH_BOUNDED, ""),), ())
    add_result(evidence, config, CheckResult(10, True, False, "", (verdict,), coverage), rises)


def test_a_pass_within_a_bound_is_valid_only_up_to_its_level(evidence):
    add_within_bound(evidence, at(), holds(SAFE), 3)
    assert [is_held(evidence, "safe", at(), rises) for rises in (2, 3, 4)] == [True, True, False]


@pytest.mark.parametrize(("rises", "is_open"), [(2, True), (4, False), (8, False)])
def test_a_pass_with_more_copies_outweighs_no_stall_beyond_its_bound(evidence, rises, is_open):
    stalled = Verdict(LIVE, Outcome.UNKNOWN, unconfirmed=Unconfirmed(violated(LIVE, stall=Stall()), 1))
    add_within_bound(evidence, at(copies=2), holds(LIVE), rises)
    add_within_bound(evidence, at(), stalled, 4)
    assert list(open_doubts(evidence, "live")) == ([at()] if is_open else [])


# The extent of the search.


def test_a_promise_that_only_a_larger_instance_makes_must_be_decided_there():
    class Growing(Cluster):
        def promises(self):
            return [SAFE, LIVE] if self.size > 2 else [SAFE]

    evidence = Evidence(Growing(), CheckTemplate(None, ()), NO_FAULTS, AXES)
    passes = [holds(promise) for promise in evidence.properties.values()]
    add(evidence, at(), *passes)
    add(evidence, at(size=3), *passes, holds(LIVE))
    add(evidence, at(size=3, losses=1), *passes, struck=["losses"], exhausted=["losses"])
    extent = Extent(evidence, ())
    assert [extent.is_decided(config) for config in (at(), at(size=3), at(size=3, losses=1))] == [
        True,
        True,
        False,
    ]


def test_a_pass_under_any_number_of_faults_covers_the_most_that_are_known_to_occur():
    evidence = Evidence(Cluster(), CheckTemplate((SAFE,), ()), NO_FAULTS, AXES)
    passes = [holds(promise) for promise in evidence.properties.values()]
    add(evidence, at(losses=2), is_cut=True, struck=["losses"], exhausted=["losses"])
    add(evidence, at(losses=ANY, crashes=ANY), *passes, struck=["losses", "crashes"])
    add(evidence, at(crashes=1), is_cut=True, struck=["crashes"], exhausted=["crashes"])
    assert Extent(evidence, ()).covered() == [at(losses=2), at(crashes=1), at(losses=2, crashes=1)]


# Fair restarts.


def test_with_fair_restarts_a_node_stays_down_only_for_promises_that_use_no_restart():
    evidence = evidence_of(options=FAIR_RESTARTS)
    assert evidence.properties.keys() - open_promises(evidence, at(crashes=1)) == {"live"}
    add(evidence, at(crashes=1, restarts=1), violated(LIVE))
    assert is_broken(evidence, "live", at(crashes=1))


@pytest.mark.parametrize(
    ("faults", "settings", "restarts", "relies"),
    [
        (Faults(crashes=2), {}, 2, True),
        (Faults(crashes=2, restarts=2), {}, 2, True),
        (Faults(crashes=2, restarts=3), {}, 3, True),
        (Faults(crashes=2, restarts=1), {}, 1, False),
        (Faults(crashes=2), {"has_given_restarts": True}, 0, False),
        (Faults(crashes=2), {"options": ()}, 0, False),
        (NO_FAULTS, {"axes": [fault_axis("crashes")]}, 0, False),
    ],
)
def test_fair_restarts_give_each_crash_a_restart_unless_the_caller_allows_fewer(
    faults, settings, restarts, relies
):
    evidence = evidence_of(faults=faults, **{"options": FAIR_RESTARTS, **settings})
    assert (evidence.check.system.faults.restarts.count, evidence.relies_on_restarts("live")) == (
        restarts,
        relies,
    )


# Errors and implicit promises.


@pytest.mark.parametrize(
    ("config", "is_during_search"), [(at(), False), (at(), True), (at(size=3, losses=1), True)]
)
def test_an_error_of_the_model_is_raised(evidence, config, is_during_search):
    with pytest.raises(ModelError, match="wrong"):
        add_failure(evidence, config, TaskFailure(ModelError("wrong"), is_during_search=is_during_search))


def test_an_error_outside_what_the_model_was_written_for_is_only_recorded(evidence):
    failing, refused = [at(size=1), at(losses=ANY)], [at(size=0), at(size=3)]
    for config in failing + refused:
        add_failure(evidence, config, TaskFailure(ModelError("wrong"), is_during_search=config in failing))
    assert (list(evidence.failures), list(evidence.refusals)) == (failing, refused)


@pytest.mark.parametrize(
    ("axes", "losses", "is_checked"), [(None, 0, True), (None, 1, False), (AXES, 1, True)]
)
def test_an_assert_may_rely_on_the_assumptions_unless_the_caller_asks_for_more_faults(
    axes, losses, is_checked
):
    evidence = Evidence(Lossless(), CheckTemplate((SAFE, NO_HANDLER_FAILS), ()), NO_FAULTS, axes)
    names = open_promises(evidence, evidence.space.alone(fault_axis("losses"), losses))
    assert names == ({"safe", NO_HANDLER_FAILS.name} if is_checked else {"safe"})


def test_a_check_that_ends_early_leaves_the_unbroken_implicit_promises_open():
    implicit = ImplicitPromise("implicit", SAFE.kind, lambda world: True)
    evidence = Evidence(Cluster(), CheckTemplate((SAFE, implicit), ()), NO_FAULTS, AXES)
    everything = [violated(promise) for promise in evidence.properties.values()]
    assert lacks_implicit(evidence, CheckResult(1, False, False, StopReason.DECIDED, [violated(SAFE)]))
    assert not lacks_implicit(evidence, CheckResult(1, False, False, StopReason.DECIDED, everything))
    assert not lacks_implicit(evidence, CheckResult(1, True, False, ""))


# Sizes, and faults that cannot occur.


def test_only_a_complete_search_without_reduction_gives_the_size_of_a_configuration(evidence):
    add(evidence, at(), states=5, is_cut=True)
    add(evidence, at(), states=12)
    add(evidence, at(), states=5, is_cut=True)
    add(evidence, at(losses=1), states=7, is_cut=True)
    add(evidence, at(losses=2), holds(SAFE), states=3, is_from_reduced_search=True)
    assert evidence.sizes == {at(): 12, at(losses=1): 14}
    assert (set(evidence.complete), evidence.cut, set(evidence.reduced)) == (
        {at()},
        {at(losses=1)},
        {at(losses=2)},
    )
    assert (evidence.checks, evidence.states) == (5, 32)


@pytest.mark.parametrize(("excess", "expected"), [(-1, False), (0, True), (1, True)])
def test_a_large_default_makes_every_configuration_large(evidence, excess, expected):
    add(evidence, at(), states=MANY_STATES + excess)
    assert has_many_states(evidence, at(losses=1)) is expected


@pytest.mark.parametrize(
    ("config", "struck", "exhausted", "expected"),
    [
        (at(losses=3), [], [], {}),
        (at(losses=3), ["losses"], [], {"losses": 1}),
        (at(losses=3), ["losses"], ["losses"], {"losses": 3}),
        (at(losses=3, crashes=1), ["losses"], ["losses"], {}),
        (at(crashes=2, restarts=2), ["crashes", "restarts"], ["restarts"], {"crashes": 1, "restarts": 2}),
    ],
)
def test_a_number_of_faults_is_known_to_occur_only_if_a_run_has_spent_them(
    evidence, config, struck, exhausted, expected
):
    add(evidence, config, struck=struck, exhausted=exhausted)
    assert evidence.occurred_alone == expected


@pytest.mark.parametrize(
    ("details", "asked", "promises", "expected"),
    [
        ({}, at(crashes=1, losses=2), [SAFE], True),
        ({}, at(crashes=1, losses=2), [SAFE, LIVE], False),
        ({}, at(crashes=2, losses=2), [SAFE], False),
        ({}, at(crashes=1, losses=ANY), [SAFE], False),
        ({}, at(crashes=1, restarts=1), [SAFE], False),
        ({}, at(crashes=1), [SAFE], False),
        ({"struck": ["losses"]}, at(crashes=1, losses=2), [SAFE], False),
        ({"is_cut": True}, at(crashes=1, losses=2), [SAFE], False),
        ({"parts_read": {"safe": frozenset({"left"})}}, at(crashes=1, losses=2), [SAFE], False),
    ],
)
def test_a_fault_that_can_strike_no_message_needs_no_check(evidence, details, asked, promises, expected):
    add(evidence, at(losses=1), **details)
    add(evidence, at(crashes=1), holds(SAFE))
    assert adds_only_impossible_fault(evidence, asked, promises, 0) is expected


@pytest.mark.parametrize(
    ("lower", "raised", "details", "expected"),
    [
        (at(), at(losses=1), {"states": 11}, True),
        (at(), at(losses=1), {"states": 11, "struck": ["losses"]}, False),
        (at(), at(losses=1), {"is_cut": True}, False),
        (at(), at(size=3), {}, True),
        (at(), at(size=3), {"states": 9}, False),
        (at(retries=1), at(), {}, True),
        (at(size=1), at(), {}, False),
    ],
)
def test_a_raise_has_no_effect_if_it_adds_no_state_or_its_fault_never_occurs(
    evidence, lower, raised, details, expected
):
    add(evidence, lower)
    add(evidence, raised, **details)
    assert raise_had_no_effect(evidence, raised) is expected


def test_an_aborted_check_decides_nothing_and_has_a_positive_size(evidence):
    add_result(evidence, at(), CheckResult.aborted(StopReason.MAX_MEMORY))
    assert open_promises(evidence, at()) == evidence.properties.keys()
    assert (evidence.sizes, evidence.cut) == ({at(): 1}, {at()})


# Bounds, and the waits beyond them.


def add_within(evidence, config, rises, verdict):
    evidence.bounding.parts = (GrowingPart("n", (0, 1, 2, 3, 4)),)
    coverage = Coverage((), (), (), (), (), (), [Finding(SEARCH_PRUNED, "")], ())
    add_result(evidence, config, CheckResult(9, True, False, "", [verdict], coverage), rises)


def level(limit):
    return holds(LIVE, rests_on_boundary=True, waits=Waits.LEVEL, followed_to=Bound.parse({"n": limit}))


PARTIAL = holds(LIVE, rests_on_boundary=True)


def test_a_fault_that_is_unused_within_the_bound_is_not_unlimited_if_it_harms_beyond_it(evidence):
    add_within(evidence, at(losses=1), 2, holds(SAFE))
    add_violation(evidence, "safe", at(losses=3), violated(SAFE))
    assert not Extent(evidence, ()).holds("safe", at(losses=3))


def test_the_report_states_the_lowest_bound_of_its_passes(evidence):
    add_within(evidence, at(), 4, holds(SAFE))
    add_within(evidence, at(losses=1), 2, holds(SAFE))
    assert stated_level(evidence) == 2


@pytest.mark.parametrize(
    ("better", "worse"), [(holds(LIVE), level(64)), (level(64), level(16)), (level(8), PARTIAL)]
)
def test_the_weakest_pass_stands_for_a_promise(evidence, better, worse):
    for config, verdict in [(at(), better), (at(losses=1), worse), (at(crashes=1), better)]:
        add_within(evidence, config, 2, verdict)
    weakest = weakest_at_boundary(evidence, "live")
    assert (weakest.waits, weakest.followed_to) == (worse.waits, worse.followed_to)


def test_a_partial_pass_does_not_raise_the_bound_of_a_full_one(evidence):
    add_within(evidence, at(), 2, level(64))
    add_within(evidence, at(), 4, PARTIAL)
    assert (stated_level(evidence), weakest_at_boundary(evidence, "live").waits) == (2, Waits.LEVEL)


@pytest.mark.parametrize(("count", "counts"), [(1, True), (2, False)])
def test_a_partial_pass_counts_only_for_a_single_fault(count, counts):
    evidence = evidence_of(axes=None)
    config = evidence.space.alone(next(axis for axis in evidence.axes if axis.name == "crashes"), count)
    add_within(evidence, config, 2, PARTIAL)
    assert is_held(evidence, "live", config) is counts


@pytest.mark.parametrize(
    ("obstacle", "is_doubt"),
    [
        (UndecidedBy.TOO_MANY_WAITS, False),
        (UndecidedBy.LIMIT_BEYOND_BOUND, False),
        (UndecidedBy.ERROR_BEYOND_BOUND, True),
        (None, True),
    ],
)
def test_a_limit_in_a_check_beyond_the_table_is_no_doubt(evidence, obstacle, is_doubt):
    why = "some reason"
    undecided = Verdict(LIVE, Outcome.UNKNOWN, why=why, rests_on_boundary=True, undecided_by=obstacle)
    add_within(evidence, at(losses=2), 2, undecided)
    assert [reason for _, reason in _doubts(evidence, LIVE)] == ([why] if is_doubt else [])


@pytest.mark.parametrize("heal", [EarlyHeal(Bound()), EarlyHeal(Bound.parse("n=2"), is_narrowed=True)])
def test_a_journal_keeps_the_early_heal_and_the_obstacle(heal):
    verdict = holds(LIVE, rests_on_boundary=True, early_heal=heal, undecided_by=UndecidedBy.TOO_MANY_WAITS)
    [stored] = from_stored(to_stored(CheckResult(9, True, False, "", [verdict]))).verdicts
    assert (stored.early_heal, stored.undecided_by) == (heal, UndecidedBy.TOO_MANY_WAITS)


def test_the_run_of_a_starved_timer_is_no_doubt(evidence):
    run = Unconfirmed(violated(SAFE, stall=Stall()), 1)
    add(evidence, at(), Verdict(SAFE, Outcome.UNKNOWN, unconfirmed=run, waits=Waits.STARVED))
    assert open_doubts(evidence, "safe") == {}


@pytest.mark.parametrize("verdict", [holds(LIVE), level(64), PARTIAL])
def test_a_journal_keeps_what_is_known_of_the_waits(verdict):
    result = CheckResult(9, True, False, "", [verdict])
    assert from_stored(to_stored(result)).verdicts == result.verdicts


def test_a_line_of_an_earlier_format_has_no_full_pass_that_rests_on_the_boundary():
    stored = to_stored(CheckResult(9, True, False, "", [level(64)]))
    del stored["waits"]
    assert from_stored(stored).verdicts[0].is_partial
