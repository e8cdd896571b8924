"""Which faults and repairs are enabled, and what each of them spends and changes."""

import pytest
from testkit.automata import automata, enabled_after, world_after

from everyway.language.faults import FAULT_KINDS

SENDER = [(0, "choice", 1, "B!x"), (1, "suspicion", 2), (1, "timeout", 2)]


@pytest.mark.parametrize(
    ("budgets", "run", "enabled"),
    [
        ({"crashes": 2}, "A crash", ["B crash"]),
        ({"crashes": 1, "restarts": 2}, "A crash", ["A restart"]),
        ({"crashes": 2, "restarts": "1:B"}, "A crash, B crash", ["B restart"]),
        ({"crashes": 2, "restarts": 1}, "A crash, B crash, A restart", []),
        ({"partitions": 2}, "partition", ["heal"]),
        ({"partitions": 1, "heals": 0}, "partition", []),
        ({"cuts": 2}, "cut AB", ["heal AB", "cut BA"]),
        ({"cuts": 2, "heals": 1}, "cut AB, cut BA, heal AB", []),
        ({"wipes": "1:B"}, "", ["B wipe"]),
        ({"wipes": 1, "crashes": 1}, "A crash", ["B wipe"]),
        ({"wipes": 1, "crashes": 1, "restarts": "1:B"}, "A crash", ["B wipe"]),
        ({"wipes": 1, "crashes": 1, "restarts": 1}, "A crash", ["A restart", "A wipe", "B wipe"]),
        ({"wipes": "1:A", "crashes": 2, "restarts": 1}, "A crash, A restart, A crash", []),
    ],
)
def test_a_fault_or_repair_needs_a_budget_and_a_target(budgets, run, enabled):
    assert enabled_after(automata([], [], **budgets), run) == enabled


@pytest.mark.parametrize(("spent", "other"), [("loss x", "duplication x"), ("duplication x", "loss x")])
def test_losses_and_duplicates_have_separate_budgets(spent, other):
    system = automata([(0, "choice", 1, "B!x", "B!x")], [], losses=1, duplicates=1)
    assert enabled_after(system, f"A choice, {spent}") == ["B x", other]


def test_a_message_fault_strikes_only_the_named_class():
    system = automata([(0, "choice", 1, "B!x", "B!y")], [], losses="1:X", duplicates="1:Y")
    assert enabled_after(system, "A choice") == ["B x", "B y", "loss x", "duplication y"]


@pytest.mark.parametrize(
    ("run", "spent"),
    [
        ("loss x", {"losses"}),
        ("duplication x", {"duplicates"}),
        ("A false suspicion", {"suspicions"}),
        ("A false timeout", {"premature"}),
        ("B crash, A suspicion, drop x", {"crashes"}),
        ("B crash, B restart", {"crashes", "restarts"}),
        ("B wipe", {"wipes"}),
        ("B crash, B wipe", {"crashes", "wipes", "restarts"}),
        ("partition, heal", {"partitions", "heals"}),
        ("cut AB, heal AB", {"cuts", "heals"}),
    ],
)
def test_a_step_spends_only_its_own_budget(run, spent):
    world = world_after(automata(SENDER, [], **dict.fromkeys(FAULT_KINDS, 1)), f"A choice, {run}")
    assert {kind for kind in FAULT_KINDS if world.faults_left(kind) != 1} == spent


@pytest.mark.parametrize(
    ("heal", "cut_links", "is_partitioned"),
    [
        ("heal AB", {("B", "A")}, True),
        ("heal BA", {("A", "B")}, True),
        ("heal", {("A", "B"), ("B", "A")}, False),
    ],
)
def test_a_heal_repairs_only_its_own_link_or_partition(heal, cut_links, is_partitioned):
    world = world_after(automata([], [], cuts=2, partitions=1), f"cut AB, cut BA, partition, {heal}")
    assert (world.cut_links, world.is_partitioned) == (cut_links, is_partitioned)


@pytest.mark.parametrize(("step", "phase"), [("A restart", 1), ("A wipe", 0)])
def test_a_restart_keeps_durable_fields_and_a_wipe_does_not(step, phase):
    world = world_after(automata(SENDER, [], crashes=1, restarts=1, wipes=1), f"A choice, A crash, {step}")
    assert (world["A"].phase, world.is_up("A")) == (phase, True)


def test_a_wipe_withholds_no_message_of_the_restart_handler():
    system = automata([(0, "restart", 0, "B!x")], [], wipes=2)
    assert len(world_after(system, "A wipe, A wipe").in_flight()) == 2


def test_a_crash_may_interrupt_the_restart_handler_of_a_wipe():
    system = automata([(0, "restart", 1, "B!x")], [], wipes="1:A", crashes="1:A")
    assert enabled_after(system) == ["A crash", "A wipe", "A wipe interrupted"]
