"""What a search has learned against a model stays true, even if the exception that reported it was discarded."""

import time

import pytest
from attrs import frozen

from everyway import Faults, ModelError, Node, Protocol, always, check, choice, durable, eventually
from everyway.explorer import Check
from everyway.explorer.automatic.frontier.checks.cached_checker import CachedChecker
from everyway.explorer.engines.tables.search import TableSearch


@frozen
class Counter(Node):
    limit: int
    count: int = durable(0)

    @choice
    def step(self):
        if self.count == 300 and time.time() < 0:
            return None
        return self.become(count=min(self.count + 1, self.limit))


@frozen
class Counters(Protocol):
    limit: int
    names: str = "A"

    def nodes(self):
        return {name: Counter(self.limit) for name in self.names}


class Twins(Counters):
    def interchangeable(self):
        return [list(self.names)]


@always
def is_natural(world):
    return all(counter.count >= 0 for counter in world)


def test_a_handler_that_is_found_impure_while_states_are_predicted_is_refused():
    with pytest.raises(ModelError, match=r"calls time\.time"):
        check(Counters(2_000), is_natural)


def test_tables_that_test_a_symmetry_are_not_reused_without_it():
    stuck = eventually(lambda world: all(counter.count == 2 for counter in world), name="stuck")
    named = always(lambda world: world["A"].count <= world["B"].count, name="named")
    checker = CachedChecker(Check.of(Twins(1, "AB"), [stuck, named]))
    assert list(checker.run(Faults(), frozenset({"named"}), reduces=True, symmetry=True).broken) == ["stuck"]
    assert list(checker.run(Faults(), frozenset({"stuck"})).broken) == ["named"]


def test_an_audit_that_runs_out_of_memory_says_so(monkeypatch):
    def recall(*arguments):
        raise MemoryError

    monkeypatch.setattr(TableSearch, "recall", recall)
    assert [finding.code for finding in check(Counters(1), is_natural).assumptions] == ["not-audited"]
