"""The kernel keeps long links: its operators, its memory, and what Python is still asked."""

import random

import numpy as np
import pytest
from testkit.traffic import Data, Traffic, has_long_link, set_link_limits

from everyway import Envelope, Faults, Limits, Network, System, always, check
from everyway.explorer.automatic.frontier.checks.shared_tables import SharedTableSearch
from everyway.explorer.control.memory import MemoryBudget
from everyway.explorer.control.stop_reason import StopReason
from everyway.explorer.engines.tables.links import arrays as link_arrays
from everyway.explorer.engines.tables.links import values as link_values
from everyway.explorer.engines.tables.links.arrays import Operator
from everyway.explorer.engines.tables.links.values import LinkValues, distinct_messages, lengths_of
from everyway.explorer.engines.tables.search import TableSearch
from everyway.explorer.growth.probe import PROBE_AFTER_WORK
from everyway.explorer.portfolio.adapters.tables import _WorkEstimate
from everyway.models.two_phase_commit import TwoPhaseCommit

KEPT_NETWORKS = [network for network in Network if network is not Network.SET]


def numbered(count):
    """Return a protocol that sends some different messages, one at a time."""
    return Traffic(bursts=tuple((-number,) for number in range(count)))


@pytest.mark.parametrize("kinds", [2, 40])
@pytest.mark.parametrize("network", KEPT_NETWORKS, ids=lambda network: network.value)
def test_the_operators_agree_with_the_containers(monkeypatch, network, kinds):
    set_link_limits(monkeypatch, 0)
    rng, memory = random.Random(f"{network} {kinds}"), MemoryBudget()
    link = network.empty_link
    values = LinkValues(link)
    is_connection = network is Network.CONNECTION

    def apply(operator, envelope, index=0):
        value = values.number(link, memory)
        return values.arrays.apply(value, operator, values.arrays.message_number(envelope), index, memory)

    link = link.put(Envelope("A", "sink", Data(0)))
    for _ in range(80):
        sent = Envelope("A", "sink", Data(rng.randrange(kinds)))
        assert values[apply(Operator.PUT, sent)] == link.put(sent)
        link = link.put(sent)
        struck = rng.choice(link.content())
        assert apply(Operator.COUNT_COPIES, struck) == link.content().count(struck)
        indices = range(apply(Operator.COUNT_COPIES if is_connection else Operator.COUNT_RUNS, struck))
        lost = [apply(Operator.BREAK if is_connection else Operator.TAKE, struck, index) for index in indices]
        assert [values[number].content() for number in lost] == [one.content() for one in link.lost(struck)]
        assert lost == [values.number(one, memory) for one in link.lost(struck)]
        assert lengths_of(values, np.array(lost)).tolist() == [one.count for one in link.lost(struck)]
        if not is_connection:
            assert tuple(values[apply(Operator.REPEAT, struck, index)] for index in indices) == link.repeated(
                struck
            )
        assert distinct_messages(values, values.number(link, memory)) == list(dict.fromkeys(link.content()))
    assert len(set(values)) == len(values)


def test_python_is_asked_about_short_values_and_messages_only():
    search = TableSearch(System(numbered(13))).run()
    [values] = search.model.links.values()
    assert (search.statistics.states, len(values)) == (2**14 - 1, 2**13)
    assert sum(link.count > link_values.MAX_SHORT_LENGTH for link in values.built.values()) < 10
    assert len(search.model.journal) < 1_000
    assert search.statistics.bottleneck is None


def test_short_links_get_the_same_entries_as_without_the_kernel(monkeypatch):
    def search():
        return TableSearch(System(TwoPhaseCommit(2), Faults(losses=1, duplicates=1))).run()

    def counts(search):
        return len(search.model.journal), np.count_nonzero(search.tally.moves)

    first = search()
    monkeypatch.setattr("everyway.explorer.engines.tables.parts.CONTAINERS", ())
    assert not has_long_link(first.tables)
    assert counts(first) == counts(search())


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_the_number_of_moves_does_not_depend_on_earlier_searches(network):
    protocol = Traffic(bursts=((1,), (2,), (1,), (3,), (2,)), retried=(1,))
    system = System(protocol, Faults(losses=1, duplicates=1), network=network, timeouts="early")
    earlier = TableSearch(system, limits=Limits(max_states=2_000), search="dfs").run()
    fresh, later = (
        TableSearch(system, limits=Limits(max_states=500), known=known).run()
        for known in (None, earlier.worker)
    )
    assert has_long_link(fresh.tables)
    assert np.count_nonzero(fresh.tally.moves) == np.count_nonzero(later.tally.moves)


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_copies_that_pile_up_take_no_further_room(network):
    search = TableSearch(System(Traffic(waiting=(0,) * 500), network=network)).run()
    [values] = search.model.links.values()
    assert [len(values.arrays.runs_of(number)) for number in range(len(values))] == [0] + [1] * 500


@pytest.mark.parametrize("cost", ["BYTES_PER_VALUE", "BYTES_PER_RUN"])
def test_the_arrays_are_claimed_from_the_memory_budget(monkeypatch, cost):
    monkeypatch.setattr(link_arrays, cost, 1 << 40)
    system = System(numbered(12))
    stopped = TableSearch(system).run()
    assert stopped.stopped_by == StopReason.MAX_MEMORY
    monkeypatch.undo()
    assert TableSearch(system, known=stopped.worker).run().statistics.states == 2**13 - 1


def test_the_audit_notices_a_wrong_operation(monkeypatch):
    monkeypatch.setattr("everyway.explorer.engines.tables.protocol._fault_operator", lambda *_: Operator.TAKE)
    promise = always(lambda world: world["sink"].highest < 9, name="low")
    assert check(Traffic(waiting=(1, 2, 3, 4)), promise, duplicates=1).stopped_by == StopReason.AUDIT


def test_a_link_that_fills_up_soon_has_the_work_for_a_probe_of_growth():
    search = TableSearch(System(numbered(20)), limits=Limits(max_states=30_000)).run()
    assert _WorkEstimate()(search) > PROBE_AFTER_WORK[0]


@pytest.mark.parametrize("network", ["bag", "fifo"])
def test_reports_of_growth_are_those_without_the_kernel(monkeypatch, network):
    def growth():
        protocol = Traffic(retried=(0, -1), waiting=(0,))
        system = System(protocol, Faults(duplicates=50), network=network, timeouts="early")
        search = SharedTableSearch(system.faults, system, width=8, limits=Limits(max_states=400)).run()
        return search.growth(), search.steady_growth()

    found = growth()
    monkeypatch.setattr("everyway.explorer.engines.tables.parts.CONTAINERS", ())
    assert found == growth()
    assert {one.component for one in found} == {"messages from A to sink"}


def test_a_search_with_long_links_resumes_from_a_checkpoint(tmp_path):
    protocol, folder = numbered(7), tmp_path / "kept"
    assert not check(protocol, [], max_states=150, checkpoints=folder).is_complete
    assert check(protocol, [], checkpoints=folder, resumes=True).statistics.states == 2**8 - 1
