"""Which states the search for a timing region may skip."""

from attrs import frozen

from everyway import Node, Protocol, System, always, durable, timeout
from everyway.proofs.timing.relevant_states import relevant_states


def ringing(duration):
    @frozen
    class Alarm(Node):
        has_rung: bool = durable(False)

        @timeout(after=duration)
        def ring(self):
            return self.become(has_rung=True)

    class Ringing(Protocol):
        def nodes(self):
            return {"alarm": Alarm()}

    return Ringing()


@always
def never_fails(world):
    return world["alarm"].has_rung in (False, True)


def is_start_relevant(system):
    [start] = system.initial()
    return relevant_states(system, never_fails)(start)


def test_a_state_from_which_no_untimed_run_fails_is_skipped():
    assert not is_start_relevant(System(ringing(None), timeouts="early"))


def test_a_design_with_durations_gets_no_untimed_search():
    """Without its durations it may have infinitely many states, so that search would only use up the time."""
    assert is_start_relevant(System(ringing("1s")))
