"""Every configuration of the table engine gives the reference's counts, verdicts and paths on random protocols."""

from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

import pytest
from hypothesis import assume, event
from hypothesis import strategies as st
from testkit.generated_systems import Case, cases
from testkit.questions import FEW, Question, properties_for, questions
from testkit.random_cases import tried

from everyway import Faults, Limits, Outcome
from everyway.explorer import Check, Exploration, explore
from everyway.explorer.engines.large import disk, store
from everyway.explorer.engines.tables import search as table_search
from everyway.explorer.engines.tables import transitions as table_model
from everyway.explorer.engines.tables import worker
from everyway.explorer.engines.tables.checkpoints import checkpoint
from everyway.explorer.engines.tables.checkpoints.checkpoint import Checkpoints
from everyway.explorer.engines.tables.search import TableSearch
from everyway.invariants import PropertyKind
from everyway.language.semantics.runs import needs_lookahead

WAYS = {
    "many at a time": {},
    "state by state": {"block": 1},
    "two at a time": {"block": 2},
    "seven at a time": {"block": 7},
}
"""The configurations of the table engine."""


# Comparisons.


def searched(case: Case, question: Question, limits: Limits) -> Exploration:
    """Search a case by the reference explorer."""
    return Exploration(case.system(), properties_for(case, question), limits=limits).run()


def tabled(case: Case, question: Question, limits: Limits, **options) -> TableSearch:
    """Search a case with the table engine, on a new system that shares no cache with the reference."""
    return TableSearch(case.system(), properties_for(case, question), limits=limits, **options).run()


def assert_same(reference: Exploration, tables: TableSearch) -> None:
    """Assert that two searches that hit no state limit have identical results."""
    reference.statistics.seconds = tables.statistics.seconds = 0
    assert tables.stopped_by == reference.stopped_by == ""
    assert tables.statistics == reference.statistics
    assert tables.is_complete == reference.is_complete
    assert tables.limit_description == reference.limit_description
    assert_same_paths(reference, tables)
    for expected, verdict in zip(reference.verdicts(), tables.verdicts(), strict=True):
        assert_same_verdict(expected, verdict, reference)
        assert verdict.is_shortest == expected.is_shortest


def assert_same_paths(reference: Exploration, tables: TableSearch) -> None:
    """Assert that states have the same numbers, and are first reached by the same steps."""
    last = len(reference.states) - 1
    for number in sorted({0, 1, last // 3, last // 2, last - 1, last}):
        if 0 <= number <= last:
            expected, path = reference.path_to(number), tables.path_to(number)
            assert path[-1].state == expected[-1].state
            assert_same_path(reference.system, expected, path)


def assert_same_path(system, expected, path) -> None:
    """Assert that two paths are equal, except where the reference takes a timeout that only a look-ahead finds.

    The tables try such steps last, because the look-ahead can take minutes. So they may name another step to the same
    state, or end with another step that violates the property.
    """
    assert (len(path), path[0]) == (len(expected), expected[0])
    for before, wanted, visit in zip(expected, expected[1:], path[1:], strict=False):
        if visit != wanted:
            assert needs_lookahead(system, [(None, before.state), (wanted.action, wanted.state)])
            assert (visit.action, visit.state) in system.steps(before.state)
    assert [visit.state for visit in path[:-1]] == [visit.state for visit in expected[:-1]]


def assert_same_verdict(expected, verdict, reference) -> None:
    name, states = expected.property.name, reference.states
    assert verdict.property.name == name
    assert (name, verdict.outcome, verdict.why) == (name, expected.outcome, expected.why)
    assert (name, verdict.length) == (name, expected.length)
    if expected.path is not None:
        assert_same_path(reference.system, expected.path, verdict.path)
    if expected.length and expected.property.kind is PropertyKind.EVERY_STEP:
        before, last = verdict.path[-2:]
        assert verdict.broken is not None
        assert verdict.broken == expected.property.judge(before.state, last.action, last.state)
    else:
        assert (name, verdict.broken) == (name, expected.broken)
        assert expected.path is None or verdict.path[-1].state == expected.path[-1].state
    # After an early stop, the table engine may not know whether a late timeout gives a shorter path.
    assert verdict.is_shortest <= expected.is_shortest
    assert len(verdict.trapped) == len(expected.trapped)
    assert set(verdict.trapped) == set(expected.trapped)
    assert [state in verdict.trapped for state in states] == [state in expected.trapped for state in states]


rooms = st.sampled_from([table_model.MAX_DENSE_ENTRIES, 20])


@tried(
    10,
    48,
    way=st.sampled_from([*WAYS]),
    case=cases(),
    question=questions,
    most_room=rooms,
    skips=st.booleans(),
)
def test_a_search_is_the_same_in_every_respect(way, case, question, most_room, skips):
    reference = searched(case, question, FEW)
    assume(reference.is_complete)
    event("trapped" if any(verdict.trapped for verdict in reference.verdicts()) else "free")
    with (
        mock.patch.object(table_model, "MAX_DENSE_ENTRIES", most_room),
        mock.patch.object(worker, "SKIPS", skips),
    ):
        assert_same(reference, tabled(case, question, FEW, **WAYS[way]))


OUTAGES = [{"partitions": 1}, {"cuts": 1}, {"partitions": 1, "cuts": 1}, {"cuts": 1, "duplicates": 1}]
BLOCKED_LOSSES = [Faults(losses=losses, **outage) for losses in (0, 1, "any:blocked") for outage in OUTAGES]


@tried(
    4, 100, parts=4, max_skipped=0.8, case=cases(faults=st.sampled_from(BLOCKED_LOSSES)), question=questions
)
def test_the_same_blocked_messages_are_lost(case, question):
    reference = searched(case, question, FEW)
    assume(reference.is_complete)
    assert_same(reference, tabled(case, question, FEW))


@tried(
    6,
    24,
    case=cases(),
    question=questions,
    max_depth=st.sampled_from([None, None, 3]),
    batch=st.sampled_from([1, 10, store.MAX_BATCH]),
)
def test_a_search_on_disk_is_the_same_in_every_respect(case, question, max_depth, batch):
    limits = Limits(max_depth=max_depth, max_states=FEW.max_states)
    reference = searched(case, question, limits)
    assume(not reference.stopped_by)
    with (
        TemporaryDirectory() as folder,
        mock.patch.object(store, "MAX_BATCH", batch),
        mock.patch.object(disk, "WINDOW_BYTES", 100),
    ):
        on_disk = partial(store.LargeStore, disk=disk.Disk(Path(folder)))
        assert_same(reference, tabled(case, question, limits, store=on_disk, block=3))


@tried(
    5,
    30,
    way=st.sampled_from([*WAYS]),
    case=cases(),
    question=questions,
    max_depth=st.integers(0, 6),
)
def test_a_depth_limit_cuts_the_same(way, case, question, max_depth):
    limits = Limits(max_depth=max_depth, max_states=FEW.max_states)
    reference = searched(case, question, limits)
    assume(not reference.stopped_by)
    event("cut" if reference.statistics.cut else "complete")
    assert_same(reference, tabled(case, question, limits, **WAYS[way]))


SEEN_BEFORE_THE_STOP = (
    PropertyKind.ALWAYS,
    PropertyKind.NEVER,
    PropertyKind.POSSIBLE,
    PropertyKind.RECOVERABLE,
)
"""The properties that depend only on visited and fully expanded states.

Step properties and deadlocks also depend on how many states are expanded at once.
"""


@tried(
    8,
    30,
    way=st.sampled_from([*WAYS]),
    case=cases(),
    question=questions,
    max_states=st.integers(0, 60),
)
def test_a_limit_on_states_stops_at_the_same_state(way, case, question, max_states):
    limits = Limits(max_states=max_states)
    reference, tables = searched(case, question, limits), tabled(case, question, limits, **WAYS[way])
    assert tables.stopped_by == reference.stopped_by
    if not reference.stopped_by:
        assert_same(reference, tables)
        return
    event("stopped")
    assert tables.statistics.states == reference.statistics.states == max_states
    assert tables.statistics.starts == reference.statistics.starts
    assert tables.statistics.depth == reference.statistics.depth
    assert tables.statistics.spent == reference.statistics.spent
    assert tables.limit_description == reference.limit_description
    assert_same_paths(reference, tables)
    for expected, verdict in zip(reference.verdicts(), tables.verdicts(), strict=True):
        if expected.property.kind in SEEN_BEFORE_THE_STOP or expected.path is not None:
            assert_same_verdict(expected, verdict, reference)
        else:
            assert verdict.outcome in (Outcome.UNKNOWN, Outcome.VIOLATED)


@pytest.fixture
def _kept_before_each_batch():
    """Write a checkpoint before every batch, cheaply."""
    with (
        mock.patch.object(table_search, "FIRST_BLOCK", 2),
        mock.patch.object(Checkpoints, "is_due", True),
        mock.patch.object(checkpoint.os, "fsync"),
    ):
        yield


@pytest.mark.usefixtures("_kept_before_each_batch")
@tried(
    2,
    12,
    case=cases(),
    question=questions,
    most=st.integers(1, 60),
    max_depth=st.sampled_from([None, None, 3]),
)
def test_a_search_resumed_after_each_limit_gives_the_same_results(case, question, most, max_depth):
    reference = searched(case, question, Limits(max_depth=max_depth, max_states=FEW.max_states))
    assume(not reference.stopped_by)
    with TemporaryDirectory() as folder:
        kept, runs, is_done = Path(folder, "kept"), 0, False
        while not is_done:
            limits = Limits(max_depth=max_depth, max_states=most)
            properties = properties_for(case, question)
            keeping = {"checkpoints": kept, "resumes": runs > 0}
            tables = explore(Check(case.system(), properties, limits=limits, symmetry=False), **keeping)
            is_done, runs, most = not tables.stopped_by, runs + 1, 2 * most
    event(f"{runs} runs")
    assert_same(reference, tables)


@tried(5, 10, case=cases(), question=questions)
def test_stopping_early_gives_correct_verdicts(case, question):
    properties = [
        prop for prop in properties_for(case, question) if prop.kind is not PropertyKind.RECOVERABLE
    ]
    reference = Exploration(case.system(), properties, limits=FEW, stop_when_decided=True).run()
    tables = TableSearch(case.system(), properties, limits=FEW, stop_when_decided=True, block=1).run()
    assert tables.stopped_by == reference.stopped_by
    for expected, verdict in zip(reference.verdicts(), tables.verdicts(), strict=True):
        if expected.path is not None or tables.stopped_by == "decided":
            assert_same_verdict(expected, verdict, reference)
