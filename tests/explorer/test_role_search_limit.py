"""The search for a role diagram keeps its limit even if one expansion does not end."""

from everyway import Node, Protocol, System, choice
from everyway.explorer.simulation import role_search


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
