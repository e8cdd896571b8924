"""A search builds its state graph once, for all temporal promises and for their caveats at the boundary."""

from unittest import mock

from testkit.one_search import one_search

from everyway import Outcome, Shared, action, eventually
from everyway.explorer.engines.tables import verdicts


class Retrying(Shared):
    def variables(self):
        return {"tries": 0, "is_done": False}

    @action
    def attempt(self, now):
        if not now.is_done:
            now.tries += 1
            now.is_done = now.pick([False, True])

    def within_boundary(self, state):
        return state.tries < 4


def test_promises_at_a_boundary_share_one_graph():
    promises = [
        eventually(lambda state: state.tries > 0, name="begins"),
        eventually(lambda state: state.is_done, name="ends"),
    ]
    with mock.patch.object(verdicts, "_graph", wraps=verdicts._graph) as built:
        report = one_search(Retrying(), promises)
    found = [(verdict.outcome, verdict.rests_on_boundary) for verdict in report.verdicts]
    assert found == [(Outcome.HOLDS, False), (Outcome.UNKNOWN, True)]
    assert built.call_count == 1
