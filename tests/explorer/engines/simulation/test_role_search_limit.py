"""The search for a role diagram keeps its limit even if one expansion does not end."""

import math

from testkit.dispatch import Dispatch

from everyway import Faults, Node, Protocol, System, choice
from everyway.explorer.engines.simulation import role_search


class Spinner(Node):
    @choice
    def spin(self):
        while True:
            pass


class Stuck(Protocol):
    def nodes(self):
        return {"a": Spinner()}


def test_an_endless_expansion_leaves_the_search_incomplete(monkeypatch):
    monkeypatch.setattr(role_search, "GRACE_CPU_SECONDS", 0.1)
    search = role_search.NodeStepSearch(System(Stuck()), {})
    search.run(max_steps=100, max_cpu_seconds=0.1)
    assert not search.is_complete


def test_an_endless_look_ahead_does_not_hide_the_later_steps():
    found = {}
    search = role_search.NodeStepSearch(System(Dispatch(), Faults(losses=1)), found)
    search.run(max_steps=200, max_cpu_seconds=math.inf)
    assert {action.handler for _, action, _ in found} == {"assign", "work", "finish", "give_up", "back_off"}
    assert not search.is_complete
