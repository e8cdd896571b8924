"""A search that a limit stopped never claims more than it saw."""

import pytest
from attrs import frozen
from hypothesis import strategies as st
from testkit.plain_systems import Counting, Graph, fault
from testkit.random_cases import tried

from everyway import (
    Faults,
    Limits,
    Message,
    Node,
    NodeId,
    Outcome,
    Protocol,
    System,
    always,
    check,
    choice,
    eventually,
    on,
    possible,
    recoverable,
    volatile,
)
from everyway.explorer import Exploration, Statistics
from everyway.explorer.control.statistics import describe_limit
from everyway.explorer.control.stop_reason import StopReason
from everyway.invariants import no_deadlock

never_seven = always(lambda state: state != 7, name="never seven")
can_be_seven = possible(lambda state: state == 7, name="can be seven")
can_be_minus_one = possible(lambda state: state == -1, name="can be minus one")
comes_to_seven = recoverable(lambda state: state == 7, name="comes to seven")
LINE = Graph({number: [number + 1] for number in range(9)})
"""Ten states in a row."""


def outcomes(report):
    return [verdict.outcome for verdict in report.verdicts]


# The depth limit.


@pytest.mark.parametrize("search", ["bfs", "dfs"])
@pytest.mark.parametrize(
    ("max_depth", "states", "cut"), [(0, 1, 1), (3, 4, 1), (8, 9, 1), (9, 10, 0), (50, 10, 0)]
)
def test_a_depth_limit_visits_exactly_what_lies_within(search, max_depth, states, cut):
    report = check(LINE, [], search=search, limits=Limits(max_depth=max_depth))
    assert (report.statistics.states, report.statistics.cut) == (states, cut)
    assert report.is_complete == (not cut)


@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_nothing_is_cut_if_all_successors_are_known(search):
    # Two states at the limit, each of which leads only to states that are known.
    ring = Graph({0: [1, 2], 1: [0], 2: [1]})
    report = check(ring, [never_seven], search=search, limits=Limits(max_depth=1))
    assert (report.statistics.states, report.statistics.transitions, report.statistics.cut) == (3, 4, 0)
    assert report.is_complete
    assert outcomes(report) == [Outcome.HOLDS]


@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_a_cut_reports_its_depth_and_number_of_states(search):
    report = check(LINE, [never_seven], search=search, limits=Limits(max_depth=5))
    assert outcomes(report) == [Outcome.UNKNOWN]
    assert report.verdicts[0].why == "cut at depth 5: 1 state has unexplored successors"
    assert report.stopped == report.verdicts[0].why


def test_depth_first_search_revisits_states_first_reached_too_deep():
    # By way of 1 and 2, 3 is met three steps from the start, where a limit of 3 leaves no room for 5; by way of 4,
    # which is tried later, it is two steps away.
    graph = Graph({0: [1, 4], 1: [2], 2: [3], 4: [3], 3: [5], 5: [6]})
    exploration = Exploration(graph, search="dfs", limits=Limits(max_depth=3)).run()
    assert set(exploration.states) == {0, 1, 2, 3, 4, 5}
    assert (exploration.statistics.transitions, exploration.statistics.cut) == (6, 1)


@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_successors_of_a_revisited_state_are_expanded_again(search):
    # 3, 4 and 5 are all first met a step too deep; a violation lies exactly at the limit.
    graph = Graph({0: [1, 8], 1: [2], 2: [3], 8: [3], 3: [4], 4: [5], 5: [7]})
    report = check(graph, [never_seven], search=search, limits=Limits(max_depth=5))
    assert outcomes(report) == [Outcome.VIOLATED]
    assert report.verdicts[0].length == 5
    assert report.statistics.transitions == 8  # re-expanded states are counted once


states = st.integers(0, 9)


@tried(
    25,
    100,
    edges=st.dictionaries(states, st.lists(states, max_size=3), min_size=4),
    max_depth=st.integers(0, 6),
)
def test_any_graph_is_searched_to_the_same_depth_either_way(edges, max_depth):
    within = {0}
    for _ in range(max_depth):
        within |= {after for state in within for after in edges.get(state, ())}
    known = [state for state in within if set(edges.get(state, ())) <= within]
    for search in ("bfs", "dfs"):
        exploration = Exploration(Graph(edges), search=search, limits=Limits(max_depth=max_depth)).run()
        assert set(exploration.states) == within
        assert exploration.statistics.cut == len(within) - len(known)
        assert exploration.statistics.transitions == sum(len(edges.get(state, ())) for state in known)


# The limit on states.


@pytest.mark.parametrize("search", ["bfs", "dfs"])
@pytest.mark.parametrize("max_states", [0, 1, 5, 9])
def test_a_limit_on_states_stops_the_search(search, max_states):
    report = check(LINE, [can_be_minus_one], search=search, limits=Limits(max_states=max_states))
    assert report.statistics.states == max_states
    assert not report.is_complete
    assert outcomes(report) == [Outcome.UNKNOWN]
    noun = "state" if max_states == 1 else "states"
    assert report.verdicts[0].why == f"stopped at the limit of {max_states} {noun}"


def test_a_limit_of_exactly_the_number_of_states_stops_nothing():
    report = check(LINE, [can_be_minus_one], limits=Limits(max_states=10))
    assert report.is_complete
    assert outcomes(report) == [Outcome.VIOLATED]
    assert report.verdicts[0].broken.reason == "no reachable state satisfies it"


# Time and interrupts.


def test_a_limit_on_time_stops_the_search():
    report = check(Counting(), [never_seven], limits=Limits(max_seconds=0, max_states=None))
    assert not report.is_complete
    assert report.verdicts[0].why.startswith("stopped after 0 s, at ")


@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_an_interrupt_ends_the_search_and_keeps_what_was_found(search):
    report = check(Counting(interrupt_at=20), [never_seven, can_be_minus_one, comes_to_seven], search=search)
    assert report.statistics.states == 21
    assert not report.is_complete
    assert outcomes(report) == [Outcome.VIOLATED, Outcome.UNKNOWN, Outcome.UNKNOWN]
    assert report["can be minus one"].why.startswith("interrupted after ")
    assert report["never seven"].length == 7


def test_an_interrupt_while_expanding_the_depth_limit_is_reported():
    class Late(Graph):
        looks = 0

        def steps(self, state):
            if state == 3:
                self.looks += 1
                if self.looks > 1:
                    raise KeyboardInterrupt
            return super().steps(state)

    report = check(Late(LINE.edges), [never_seven], limits=Limits(max_depth=3))
    assert not report.is_complete
    assert outcomes(report) == [Outcome.UNKNOWN]


# Verdicts for each kind of property.


def test_a_possibility_is_certain_once_it_was_seen_and_otherwise_unknown():
    report = check(Counting(), [can_be_seven, can_be_minus_one], limits=Limits(max_states=100))
    assert outcomes(report) == [Outcome.HOLDS, Outcome.UNKNOWN]
    assert report["can be seven"].length == 7


def test_a_deadlock_is_certain_once_it_was_seen_and_otherwise_unknown():
    ends_badly = Graph({0: [1, 2], 2: [3], 3: [4]})
    fine = no_deadlock(lambda state: state != 1)
    assert outcomes(check(ends_badly, [fine], limits=Limits(max_depth=2))) == [Outcome.VIOLATED]
    fine = no_deadlock(lambda state: state != 4)
    # 3 is at the depth limit, so it is not known whether it is a deadlock.
    assert outcomes(check(ends_badly, [fine], limits=Limits(max_depth=2))) == [Outcome.UNKNOWN]


@pytest.mark.parametrize("search", ["bfs", "dfs"])
def test_recoverability_across_a_cut_is_unknown_unless_a_state_is_certainly_trapped(search):
    # 1 and 2 are a trap; beyond 3 lies something unknown.
    graph = Graph({0: [1, 3], 1: [2], 2: [1], 3: [4], 4: [7], 7: []})
    cut = check(graph, [comes_to_seven], search=search, limits=Limits(max_depth=2))
    assert outcomes(cut) == [Outcome.VIOLATED]
    assert cut.verdicts[0].trapped == {1, 2}
    hopeful = Graph({0: [1, 3], 1: [2], 2: [1, 0], 3: [4], 4: [5], 5: [6], 6: [6]})
    cut = check(hopeful, [comes_to_seven], search=search, limits=Limits(max_depth=2))
    assert outcomes(cut) == [Outcome.UNKNOWN]
    assert outcomes(check(hopeful, [comes_to_seven], search=search)) == [Outcome.VIOLATED]


def test_a_state_that_was_only_half_expanded_is_no_trap():
    graph = Graph({0: [1, 2, 7]})
    report = check(graph, [comes_to_seven], limits=Limits(max_states=3))
    assert outcomes(report) == [Outcome.UNKNOWN]


def test_a_liveness_property_is_unknown_if_no_state_was_visited():
    gets_to_seven = eventually(lambda state: state == 7, name="gets to seven")
    assert outcomes(check(LINE, [gets_to_seven], limits=Limits(max_states=0))) == [Outcome.UNKNOWN]


def test_stopping_when_all_is_decided_says_so():
    report = check(Counting(), [never_seven, can_be_seven], stop_when_decided=True)
    assert outcomes(report) == [Outcome.VIOLATED, Outcome.HOLDS]
    assert report.statistics.states == 8
    assert report.stopped == "stopped at 8 states, as soon as every property was decided"


def test_a_search_without_properties_is_unknown():
    assert check(Counting(), [], limits=Limits(max_states=5)).outcome is Outcome.UNKNOWN
    assert check(LINE, []).outcome is Outcome.UNKNOWN  # nothing was promised


@pytest.mark.slow
def test_the_progress_callback_sees_the_counts_grow():
    seen = []

    class Slow(Counting):
        def steps(self, state):
            if state < 3:
                import time

                time.sleep(0.11)
                yield "count", state + 1

    check(Slow(), [], on_progress=lambda statistics, frontier: seen.append((statistics.states, frontier)))
    assert seen[0] == (2, 1)


# Which part of the state kept growing.


class Note(Message):
    pass


@frozen
class Counter(Node):
    peer: NodeId = "B"
    tally: int = volatile(0)
    mood: bool = volatile(False)

    @choice
    def count(self):
        return self.become(tally=self.tally + 1, mood=not self.mood)


@frozen
class Flooding(Counter):
    @choice
    def count(self):
        """Keeps sending a message although copies of it are still in flight."""
        return self.become(tally=1 - self.tally).send(self.peer, Note())

    @on(Note)
    def hear(self):
        return self.stay()


@frozen
class Pair(Protocol):
    kind: type = Counter

    def nodes(self):
        return {"A": self.kind("B"), "B": self.kind("A")}


def test_the_field_that_kept_growing_is_named():
    growth = check(Pair(), [], limits=Limits(max_states=200)).growth
    assert growth.component in ("node A, field tally", "node B, field tally")
    assert "kept growing" in str(growth)


def test_the_mailbox_that_kept_growing_is_named():
    growth = check(Pair(Flooding), [], limits=Limits(max_states=200)).growth
    assert growth.component in ("messages from B to A", "messages from A to B")
    assert growth.latest.endswith("messages")


def test_the_growing_part_of_a_plain_system_is_named():
    class Pairs:
        def initial(self):
            return [(0, "x")]

        def steps(self, state):
            yield "count", (state[0] + 1, state[1])

    growth = check(Pairs(), [], limits=Limits(max_states=100)).growth
    assert (growth.component, growth.values) == ("position 0", 100)


def test_a_complete_search_reports_no_growth():
    assert check(LINE, []).growth is None
    assert check(LINE, [], limits=Limits(max_depth=3)).growth is None


def test_limits_read_as_a_sentence():
    assert str(Limits()) == "states ≤ 20,000,000"
    assert str(Limits(max_depth=12, max_states=None, max_seconds=2.5)) == "depth ≤ 12, time ≤ 2.5 s"
    assert str(Limits(max_states=None)) == "no limits"


def test_the_report_states_all_its_bounds():
    report = check(System(Pair(), Faults(crashes=1)), [], limits=Limits(max_states=10))
    assert report.check.bounds == "crashes ≤ 1, late timeouts, bag network; states ≤ 10"
    assert check(Graph({0: [(fault(), 1)]}), []).check.bounds == "states ≤ 20,000,000"


@pytest.mark.parametrize(
    ("reason", "words"),
    [
        (StopReason.MAX_STATES, "stopped at the limit of 1 state"),
        (StopReason.MAX_SECONDS, "stopped after 2 s, at 1 state"),
        (StopReason.DECIDED, "stopped at 1 state, as soon as every property was decided"),
    ],
)
def test_one_state_is_singular(reason, words):
    assert describe_limit(reason, Limits(max_states=1, max_seconds=2), Statistics(states=1)) == words
