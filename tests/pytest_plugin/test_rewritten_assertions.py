"""A model in a test file is checked like any other, although pytest has rewritten its assertions."""

import pytest
from attrs import frozen

from everyway import ModelError, Node, Outcome, Protocol, always, check, choice


@frozen
class Collector(Node):
    missing: frozenset = frozenset("abc")

    @choice
    def collect(self):
        assert len(self.missing) <= 3
        if self.missing:
            return self.become(missing=self.missing - {min(self.missing)})


@frozen
class ArbitraryCollector(Collector):
    def collect(self):
        assert len(self.missing) <= 3
        if self.missing:
            return self.become(missing=self.missing - {next(iter(self.missing))})


class Collection(Protocol):
    def nodes(self):
        return {"collector": Collector()}


class ArbitraryCollection(Protocol):
    def nodes(self):
        return {"collector": ArbitraryCollector()}


@always
def nothing_is_collected(world):
    missing = world["collector"].missing
    assert missing == frozenset("abc")
    return True


def test_assertions_in_handlers_and_promises_need_no_assumption():
    report = check(Collection(), nothing_is_collected)
    assert (report.outcome, report.assumptions) == (Outcome.VIOLATED, ())


def test_a_handler_with_an_assertion_is_tested_for_set_order():
    with pytest.raises(ModelError, match="returned something else for the same arguments"):
        check(ArbitraryCollection(), always(lambda world: True))
