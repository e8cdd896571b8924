"""Under which fault budgets a promise holds, given the budgets of the checks in which it held."""

import pytest
from testkit.automata import Automata, automata, in_phase

from everyway import Process, always, eventually, possible, recoverable
from everyway.explorer.automatic.frontier.space.axes import ANY
from everyway.explorer.automatic.frontier.space.budgets import CheckedBudget, Survival, only
from everyway.explorer.automatic.frontier.space.inference import free_faults, parts_read, restarts_repair
from everyway.invariants.machinery.promise_code import names_used
from everyway.language.recording import recorded


def checked(occurred=None, unlimited=(), **counts):
    """Return a check in which, by default, all allowed faults have occurred."""
    return CheckedBudget(counts, counts if occurred is None else occurred, frozenset(unlimited))


@pytest.mark.parametrize(
    ("budget", "wanted", "for_safety", "for_progress"),
    [
        (checked(), {}, True, True),
        (checked(), {"losses": 1}, False, False),
        (checked(losses=2), {"losses": 1}, True, True),
        (checked(losses=2), {"losses": 2}, True, True),
        (checked(losses=2), {"losses": 3}, False, False),
        (checked(losses=2), {"losses": ANY}, False, False),
        (checked(losses=ANY), {"losses": 9}, True, True),
        (checked(losses=1, unlimited=["losses"]), {"losses": ANY}, True, True),
        (checked(losses=1, unlimited=["losses"]), {"crashes": 1}, False, False),
        (checked(crashes=1), {"crashes": 1}, True, True),
        (checked(crashes=1), {"crashes": 1, "restarts": 1}, False, False),
        (checked(crashes=1, restarts=1), {}, True, True),
        (checked(crashes=1, restarts=1), {"crashes": 1}, True, False),
        (checked(crashes=1, restarts=1), {"crashes": 1, "restarts": 2}, True, True),
        (checked(crashes=2, restarts=2), {"crashes": 1, "restarts": 1}, True, True),
        (checked(crashes=2, restarts=2), {"crashes": 2, "restarts": 1}, True, False),
        (checked(crashes=2, restarts=1, unlimited=["restarts"]), {"crashes": 2, "restarts": 2}, True, True),
    ],
)
def test_a_pass_covers_smaller_budgets_unless_it_may_need_a_restart(budget, wanted, for_safety, for_progress):
    assert Survival((budget,)).holds(wanted) is for_safety
    assert Survival((budget,), restarts_repair=True).holds(wanted) is for_progress


def test_two_passes_do_not_cover_their_faults_together():
    assert not Survival((checked(losses=1), checked(crashes=1))).holds({"losses": 1, "crashes": 1})


def test_a_promise_that_reads_budgets_holds_only_under_the_checked_numbers():
    survival = Survival(tuple(checked(losses=count) for count in (1, 2, 4, ANY)), is_exact=True)
    counts = [count for count in (0, 1, 2, 3, 4, ANY) if survival.holds({"losses": count, "crashes": 0})]
    assert counts == [1, 2, 4]
    assert (survival.most("losses"), survival.most("crashes")) == (2, 0)


@pytest.mark.parametrize(
    ("restarts", "expected"), [([0, 1, 2], True), ([0, 1], False), ([0, 2], False), ([1, 2], False)]
)
def test_progress_with_any_restarts_needs_a_pass_for_each_number(restarts, expected):
    survival = Survival(tuple(checked(crashes=2, restarts=count) for count in restarts), restarts_repair=True)
    assert survival.holds_with_any_restarts({"crashes": 2}) is expected


@pytest.mark.parametrize(
    ("budget", "wanted", "expected"),
    [
        (checked(losses=2, occurred={"losses": 1}), {"losses": 1}, True),
        (checked(losses=2, occurred={"losses": 1}), {"losses": 2}, False),
        (checked(losses=2, occurred={}), {"losses": 1}, False),
        (checked(crashes=2), {"crashes": 2}, True),
        # The same node may have crashed twice.
        (checked(crashes=2, restarts=2), {"crashes": 1}, True),
        (checked(crashes=2, restarts=2), {"crashes": 2}, False),
        (checked(crashes=2, restarts=1), {"crashes": 2}, False),
        (checked(crashes=3, restarts=1), {"crashes": 2}, True),
    ],
)
def test_only_faults_that_occurred_are_survived(budget, wanted, expected):
    assert Survival((budget,)).survives(wanted) is expected


@pytest.mark.parametrize(
    ("budgets", "kind", "most"),
    [
        ([], "losses", 0),
        ([checked(losses=1), checked(losses=2), checked(crashes=3)], "losses", 2),
        ([checked(losses=2, occurred={})], "losses", 0),
        ([checked(losses=2, unlimited=["losses"])], "losses", ANY),
        ([checked(crashes=2, restarts=2)], "restarts", 2),
        ([checked(crashes=2, restarts=2)], "crashes", 0),
    ],
)
def test_the_most_faults_of_one_kind(budgets, kind, most):
    assert Survival(tuple(budgets), restarts_repair=True).most(kind) == most


def test_no_fault_has_occurred_without_a_check():
    assert Survival().most_occurred("losses") == 0


def test_only_restarts_come_with_crashes():
    assert [only(kind, 2) for kind in ("losses", "restarts", "wipes")] == [
        {"losses": 2},
        {"crashes": 2, "restarts": 2},
        {"wipes": 2},
    ]


@pytest.mark.parametrize(
    ("budgets", "expected"),
    [
        ([checked(losses=3)], []),
        ([checked(losses=ANY, occurred={})], []),
        ([checked(losses=ANY, cuts=1)], [("losses",)]),
        ([checked(losses=ANY, unlimited=["losses"])], [("losses",)]),
        ([checked(losses=ANY), checked(losses=ANY, cuts=1, unlimited=["cuts"])], [("losses", "cuts")]),
        ([checked(cuts=ANY), checked(crashes=ANY, restarts=ANY)], [("crashes", "restarts"), ("cuts",)]),
        ([checked(crashes=1, restarts=ANY)], []),
        ([checked(crashes=ANY, restarts=1)], []),
    ],
)
def test_unlimited_faults_are_survived_together_only_if_one_check_had_them_all(budgets, expected):
    assert Survival(tuple(budgets), restarts_repair=True).unlimited() == expected


def test_the_largest_budgets_have_only_the_faults_that_occurred():
    budgets = checked(losses=1), checked(losses=2), checked(losses=3, occurred={"losses": 2}), checked(cuts=1)
    assert Survival(budgets).largest() == [{"losses": 2}, {"cuts": 1}]


@pytest.mark.parametrize(
    ("budgets", "number", "kinds"),
    [
        ([checked()], 0, ()),
        ([checked(losses=1, occurred={})], 0, ()),
        ([checked(crashes=1)], 0, ()),
        ([checked(crashes=1, restarts=1)], 1, ("crashes",)),
        ([checked(losses=2), checked(wipes=2)], 1, ("losses", "wipes")),
        ([checked(losses=2), checked(wipes=2), checked(losses=1, wipes=1)], 2, ("losses", "wipes")),
        ([checked(losses=2, wipes=2)], 2, ("losses", "wipes")),
        ([checked(losses=3, occurred={"losses": 2})], 2, ("losses",)),
        ([checked(losses=3)], 3, ("losses",)),
        ([checked(losses=9)], 3, ("losses",)),
    ],
)
def test_any_n_faults_are_survived_only_if_every_combination_is(budgets, number, kinds):
    assert Survival(tuple(budgets)).any_of(["losses", "crashes", "restarts", "wipes"]) == (number, kinds)


def is_quiet(world):
    return not world.in_flight()


@pytest.mark.parametrize(
    ("promise", "expected"),
    [
        (always(in_phase("A", 0)), False),
        (possible(in_phase("A", 0)), False),
        (always(lambda world: is_quiet(world)), True),
        (always(in_phase("A", 0), when=is_quiet), True),
        (recoverable(in_phase("A", 0)), True),
        (eventually(in_phase("A", 0)), True),
    ],
)
def test_restarts_may_repair_progress_and_promises_that_read_messages(promise, expected):
    assert restarts_repair(promise, names_used([promise])) is expected


class BoundedByBudget(Automata):
    def within_boundary(self, world):
        return world.faults_left("losses") == 0


@pytest.mark.parametrize(
    ("protocol", "parts"), [(Automata, {"messages"}), (BoundedByBudget, {"messages", "left"})]
)
def test_a_promise_depends_on_what_the_boundary_reads(protocol, parts):
    system = automata([], protocol=protocol)

    def reads_of(atom):
        _, reads = recorded(list(system.initial()), atom.predicate)
        return reads

    assert parts_read(system, [eventually(is_quiet, name="rest")], reads_of) == {"rest": parts}


class Caller(Process): ...


@pytest.mark.parametrize(
    ("node", "network", "expected"),
    [([], "bag", True), ([], "set", True), ([], "fifo", False), (Caller(), "bag", False)],
)
def test_a_loss_is_like_a_delay_only_without_queues_and_calls(node, network, expected):
    assert ("losses" in free_faults(automata(node, [], network=network))) is expected
