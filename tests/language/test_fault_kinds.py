"""Everything that lists the kinds of fault agrees with ``FAULTS``."""

import attrs
import pytest

from everyway import Action, Kind
from everyway.api.schedules import spell
from everyway.cli.options import FaultOptions
from everyway.explorer.check import SystemOptions
from everyway.explorer.engines.simulation.rng import step_kind
from everyway.language.faults import FAULT_KINDS, FAULTS


def step_of(kind):
    return Action(Kind(kind.step), is_false=kind.is_false_alarm)


def test_every_budget_has_a_record_a_keyword_and_an_option():
    keywords = SystemOptions.__annotations__.keys() - {
        "faults",
        "timeouts",
        "network",
        "fairness",
        "copies",
        "outage_effects",
        "variant",
    }
    assert set(FAULT_KINDS) == FAULTS.keys() == keywords == attrs.fields_dict(FaultOptions).keys()


@pytest.mark.parametrize("kind", FAULTS.values(), ids=FAULTS)
def test_a_step_spends_one_budget_and_is_a_fault_or_a_repair(kind):
    step = step_of(kind)
    assert [other for other in FAULTS.values() if other.is_spent_by(step)] == [kind]
    assert (step.is_fault, step.is_repair) == (bool(kind.walk_number), not kind.walk_number)


def test_the_numbers_in_random_walks_are_distinct_and_never_change():
    numbers = {name: step_kind(step_of(kind)) for name, kind in FAULTS.items() if kind.walk_number}
    released = {"crashes": 1, "losses": 2, "duplicates": 3, "partitions": 4, "suspicions": 5, "premature": 7}
    assert released.items() <= numbers.items()
    assert len({6, *numbers.values()}) == len(numbers) + 1  # 6 is for plain transition systems


def test_a_step_of_an_unknown_kind_is_not_stored():
    with pytest.raises(AssertionError, match="flood"):
        spell(Action("flood"))
