"""The caches and reductions of the engines keep the verdicts of the reference. The audit is not involved."""

import pytest
from attrs import frozen
from shortcut_models import Inboxes, Stream, Tank, is_above_floor

from everyway import Outcome, Shared, action, always, every_step
from everyway.explorer import Check, explore
from everyway.explorer.provenance.corrections import corrections_since
from everyway.models.two_phase_commit import TwoPhaseCommit


def result(model, properties=None, **options):
    (verdict,) = explore(Check.of(model, properties, **options)).verdicts()
    return verdict.outcome, verdict.length


@pytest.mark.parametrize("engine", ["reference", "auto", "diagrams"])
@pytest.mark.parametrize(
    "promise",
    [
        None,
        always(lambda state: False, name="premise", when=lambda state: not is_above_floor(state)),
        every_step(lambda before, _, after: is_above_floor(after), name="steps"),
    ],
)
def test_a_cached_helper_tells_states_with_equal_hashes_apart(engine, promise):
    is_above_floor.cache_clear()
    for _ in range(2):  # the second search meets the states of the first in the cache
        assert result(Tank(), promise, engine=engine) == (Outcome.VIOLATED, 2)


@pytest.mark.parametrize("losses", [0, 1])
def test_a_message_is_not_dead_if_a_later_class_of_an_observer_notices_it(losses):
    assert result(Stream(), reduce=True, losses=losses) == (Outcome.VIOLATED, 4)


def test_the_entries_of_a_split_map_of_sets_are_pairs():
    search = explore(Check.of(Inboxes()))
    assert search.tables.variables.elements
    assert [verdict.length for verdict in search.verdicts()] == [8]


@frozen
class Log(Shared):
    """Has a parameter that is named like the attribute of a ``Map``."""

    entries: int = 2

    def variables(self):
        return {"length": 0}

    @action
    def append(self, state):
        if state.length < self.entries:
            state.length += 1


@pytest.mark.parametrize(
    ("model", "reasons"),
    [
        (Tank(), ["a cached helper of a promise could confuse states"]),
        (Inboxes(), ["the entries of a split Map were wrong if its values were sets"]),
        (Stream(), ["an observer that changed its class could miss dead messages"]),
        (TwoPhaseCommit(), []),
        (Log(), []),
    ],
)
def test_results_that_an_earlier_version_stored_are_corrected(model, reasons):
    asked = Check.of(model)
    assert [one.reason for one in corrections_since(2, asked.system, asked.properties)] == reasons
