"""Depth-first search has narrow batches while it gets deeper, and wide ones otherwise."""

from unittest import mock

from attrs import frozen

from everyway import Limits, Shared, action, always, each
from everyway.explorer.engines.tables import order
from everyway.explorer.engines.tables.search import TableSearch


@frozen
class Coins(Shared):
    """A binary tree."""

    tosses: int

    def variables(self):
        return {"count": 0, "coin": each(range(self.tosses), 0)}

    @action(side=[0, 1])
    def toss(self, now, side):
        if now.count < self.tosses:
            now.coin[now.count] = side
            now.count += 1


class Dials(Shared):
    """A graph with long cycles."""

    def variables(self):
        return {"dial": each(range(5), 0)}

    @action(at=range(5))
    def turn(self, now, at):
        now.dial[at] = (now.dial[at] + 1) % 9


def states_and_batches(model):
    done = order.DepthFirst.done
    with mock.patch.object(order.DepthFirst, "done", autospec=True, side_effect=done) as counted:
        return TableSearch(model, search="dfs").run().statistics.states, counted.call_count


def test_a_deep_bug_costs_one_narrow_batch_for_each_level(monkeypatch):
    monkeypatch.setattr(order, "SHALLOW_DEPTH", 20)
    shallow = always(lambda state: state.count < 150, name="shallow")
    search = TableSearch(Coins(150), [shallow], search="dfs", stop_when_decided=True).run()
    assert search.verdicts()[0].length == 150
    assert search.order.passed <= 150 * order.DEEP_BLOCK


def test_batches_grow_when_the_depth_does_not():
    states, batches = states_and_batches(Coins(16))
    assert states == 2**17 - 1
    assert batches < 250


def test_batches_grow_on_long_cycles():
    states, batches = states_and_batches(Dials())
    assert states == 9**5
    assert batches < 500


def test_a_restored_order_continues_with_the_same_batch():
    search = TableSearch(Coins(16), search="dfs", limits=Limits(max_states=5_000)).run()
    restored = order.DepthFirst(search.model.parts)
    restored.restore(search.order.arrays())
    assert restored.next(1_000).tolist() == search.order.next(1_000).tolist()
