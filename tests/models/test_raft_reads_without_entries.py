"""No read is stale if nothing is ever committed, so such a check must not pass a wrong variant."""

import pytest

from everyway import Outcome, check


@pytest.mark.slow
@pytest.mark.parametrize(("entries", "expected"), [(0, Outcome.UNKNOWN), (1, Outcome.VIOLATED)])
def test_local_reads_never_pass(entries, expected):
    report = check("raft-reads", "reads are fresh", variant="local-reads", entries=entries, crashes=0)
    assert report.outcome is expected
