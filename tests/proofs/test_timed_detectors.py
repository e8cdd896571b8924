"""A proof ignores durations, so it cannot cover the outages that trigger a detector with one."""

import pytest

from everyway import Node, Protocol, UsageError, assume, suspect
from everyway.proofs.protocols.trusted.faults import Coverage


class Watcher(Node):
    @suspect(after="4..5s")
    def notice(self):
        return self.stay()


class Watching(Protocol):
    assumes = assume(suspicions=0)

    def nodes(self):
        return {"A": Watcher(), "B": Watcher()}


def test_assuming_no_false_suspicions_is_refused_unless_outages_are_left_out():
    with pytest.raises(UsageError, match="add --without partitions --without cuts"):
        Coverage.of(Watching(), "safe")
    coverage = Coverage.of(Watching(), "safe", without=["partitions", "cuts"])
    assert (coverage.has("crashes"), coverage.has("partitions")) == (True, False)
