"""A walk starts with a fault if nothing else can happen in the initial state."""

import pytest
from attrs import frozen

from everyway import Faults, Node, Protocol, System, durable, suspect
from everyway.explorer.engines.simulation.table_walks import TableWalks
from everyway.explorer.engines.simulation.walks import ReferenceWalks


@frozen
class Standby(Node):
    leads: bool = durable(False)

    @suspect
    def take_over(self):
        return self.become(leads=True)


class Failover(Protocol):
    def nodes(self):
        return {"A": Standby(), "B": Standby()}


@pytest.mark.parametrize("engine", [ReferenceWalks, TableWalks])
@pytest.mark.parametrize(
    ("crashes", "fault_rate", "steps", "states"), [(1, 0.1, 40, 5), (1, 0, 0, 1), (0, 0.1, 0, 1)]
)
def test_an_idle_system_starts_with_a_fault_if_one_is_allowed(engine, crashes, fault_rate, steps, states):
    system = System(Failover(), Faults(crashes=crashes))
    walks = engine(system, walks=20, steps=10, fault_rate=fault_rate).run()
    assert (walks.taken, walks.distinct, walks.statistics.ends) == (steps, states, 20)
