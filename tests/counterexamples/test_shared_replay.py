"""A report replays each of its runs once."""

from testkit.causes import Bank
from testkit.one_search import one_search


def test_each_verdict_keeps_its_own_trace():
    report = one_search(Bank(), duplicates=1, deadlock=False)
    traces = [report.trace(verdict) for verdict in report.verdicts]
    assert [trace.property for trace in traces] == ["once", "empty"]
    assert report.trace(report["once"]) is traces[0]
