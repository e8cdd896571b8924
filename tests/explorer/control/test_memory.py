"""A search that reaches its memory limit says so, and names the part of the state that kept growing."""

import gc
import subprocess
import sys
import weakref

import pytest
from attrs import frozen
from testkit.one_search import one_search

from everyway import Limits, Message, Node, Outcome, Protocol, always, check, choice, on, volatile
from everyway.explorer import Check, explore
from everyway.explorer.control import memory
from everyway.explorer.engines.tables import verdicts as deciding
from everyway.explorer.engines.tables.arrays import GrowingArray
from everyway.explorer.engines.tables.states import MemoryStore
from everyway.language.handler import Handler
from everyway.models.duel import Duel
from everyway.models.raft import Raft
from everyway.models.two_phase_commit import TwoPhaseCommit


@frozen
class Told(Message):
    count: int


@frozen
class Teller(Node):
    """Counts and sends forever, so that both its state and the mailboxes grow without bound."""

    other: str
    count: int = volatile(0)

    @choice
    def tell(self):
        return self.become(count=self.count + 1).send(self.other, Told(self.count))

    @on(Told)
    def take(self, message):
        return self.become(count=self.count + message.count)


@always
def counts(world):
    """Counts are not negative."""
    return all(node.count >= 0 for node in world)


@always
def counts_nothing(world):
    """There is nothing to count."""
    return True


class Tellers(Protocol):
    """Two nodes that send to each other."""

    def nodes(self):
        return {"A": Teller("B"), "B": Teller("A")}


@pytest.fixture
def full(monkeypatch):
    """Limit a search's memory to a few states."""

    def add(store, successors, add=MemoryStore.add):
        if store.count > 500:
            monkeypatch.setattr(memory, "in_use", lambda: 1 << 60)
        add(store, successors)

    monkeypatch.setattr(MemoryStore, "add", add)


@pytest.mark.usefixtures("full")
def test_tables_that_outgrow_the_memory_end_the_search_and_not_the_program():
    report = check(Tellers(), counts, limits=Limits(max_states=100_000, max_memory=1 << 50))
    assert report.outcome is Outcome.UNKNOWN
    assert report.stopped_by == "max_memory"
    assert 0 < report.statistics.states < 100_000


@pytest.mark.usefixtures("full")
def test_violations_found_before_the_limit_are_reported():
    @always
    def below_three(world):
        """Nobody counts to three."""
        return all(node.count < 3 for node in world)

    report = check(Tellers(), [below_three, counts], limits=Limits(max_states=100_000, max_memory=1 << 50))
    assert [verdict.outcome for verdict in report.verdicts] == [Outcome.VIOLATED, Outcome.UNKNOWN]
    assert "counts to three" in report.trace(report.verdicts[0]).promise


@pytest.mark.usefixtures("full")
def test_counterexamples_get_real_node_names_at_the_memory_limit():
    report = check(Raft(), limits=Limits(max_memory=1 << 50))
    assert report.stopped_by == "max_memory"
    assert len(report.search.path_to(report.statistics.states - 1)) == report.statistics.depth + 1


def test_a_liveness_property_that_does_not_fit_is_unknown_and_the_rest_is_decided(monkeypatch):
    monkeypatch.setattr(deciding, "BYTES_PER_STEP", (1 << 60) // 98)
    monkeypatch.setattr(memory, "in_use", lambda: 0)
    report = check(Duel(), [counts_nothing, *Duel().promises()])
    text = [(verdict.outcome.value, verdict.why.split(";")[0]) for verdict in report.verdicts]
    needed = "to decide it, 1,073,741,824 GiB of memory or more would be needed for 98 transitions"
    assert text == [
        ("holds", ""),
        ("unknown", needed),
        ("unknown", needed),
        ("holds", ""),
        ("holds", ""),
        ("holds", ""),
    ]
    assert report.outcome is Outcome.UNKNOWN
    assert report.is_complete


def test_trapped_states_are_found_without_storing_the_edges(monkeypatch):
    def trapped():
        return [
            set(verdict.trapped) for verdict in one_search(TwoPhaseCommit(), crashes=1, losses=1).verdicts
        ]

    expected = trapped()
    monkeypatch.setattr(deciding, "MAX_READ_BLOCK", 7)
    monkeypatch.setattr(memory.MemoryBudget, "allows", lambda allowance, more: False)
    monkeypatch.setattr(memory.MemoryBudget, "claim", lambda allowance, more: None)
    assert any(expected)
    assert trapped() == expected


UNTIL_FULL = """
import re
from attrs import frozen
from everyway import Limits, Node, Protocol, check, choice, volatile
from everyway.explorer.control.memory import in_use
from everyway.invariants import eventually_always
from everyway.models.raft import Raft

@frozen
class Switch(Node):
    is_on: bool = volatile(False)

    @choice
    def flip(self):
        return self.become(is_on=not self.is_on)

class Switches(Protocol):
    def nodes(self):
        return dict.fromkeys("ABCDEFGHIJKLMNOP", Switch())

    def promises(self):
        return [eventually_always(lambda world: world["A"].is_on, name="stays on")]

check(Raft(), limits=Limits(max_states=10))
limit = in_use() + ({mebibytes} << 20)
report = check({model}, symmetry=False, limits=Limits(max_memory=limit))
peak = int(re.search(r"VmHWM:\\s*(\\d+)", open("/proc/self/status").read())[1]) << 10
print(report.stopped_by or "complete", peak <= limit)
"""


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="reads the peak memory from /proc")
@pytest.mark.parametrize(
    ("model", "mebibytes", "end"), [("Raft(entries=2)", 24, "max_memory"), ("Switches()", 64, "complete")]
)
def test_the_process_stays_within_its_limit(model, mebibytes, end):
    program = UNTIL_FULL.format(model=model, mebibytes=mebibytes)
    assert subprocess.check_output([sys.executable, "-c", program], text=True) == f"{end} True\n"


VERSION_1 = {"limit_in_bytes": "1000", "usage_in_bytes": "700", "stat": "active_file 1\ntotal_active_file 50"}
VERSION_2 = {"max": "1000", "current": "700", "stat": "anon 650\nactive_file 20\ninactive_file 30"}


@pytest.mark.parametrize(
    ("member_of", "groups"),
    [
        pytest.param("0::/", {"": VERSION_2}, id="container"),
        pytest.param("0::/job/task", {"job": VERSION_2, "job/task": VERSION_2 | {"max": "max"}}, id="job"),
        pytest.param("0::/", {"": VERSION_2 | {"max": "max", "high": "1000"}}, id="throttled"),
        pytest.param("0::/", {"": VERSION_2 | {"max": "2000", "high": "1000"}}, id="throttled first"),
        pytest.param("0::/", {"": VERSION_2 | {"high": "max"}}, id="not throttled"),
        pytest.param("4:memory:/docker/1\n0::/", {"memory": VERSION_1}, id="container of version 1"),
    ],
)
def test_available_memory_respects_cgroup_limits(tmp_path, member_of, groups):
    assert memory.available_memory(tmp_path) > 1000
    files = {"proc/self/cgroup": member_of}
    for group, content in groups.items():
        files |= {f"sys/fs/cgroup/{group}/memory.{name}": text for name, text in content.items()}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{text}\n")
    assert memory.available_memory(tmp_path) == 350


def test_an_array_that_may_be_copied_to_grow_needs_room_for_the_copy(monkeypatch):
    monkeypatch.setattr(memory, "in_use", lambda: 0)
    array = GrowingArray("uint8")
    array.make_room(1_000_000)
    with pytest.raises(MemoryError):
        array.make_room(1_000_001, memory.MemoryBudget(memory.RESERVE_BYTES + 500_000))
    array.make_room(1_000_001, memory.MemoryBudget(memory.RESERVE_BYTES + 1_500_000))


@pytest.mark.parametrize("has_view", [False, True])
def test_an_array_grows_in_place_unless_a_view_of_it_is_alive(has_view):
    array = GrowingArray("uint8")
    array.add_uninitialized(3)[:] = 7
    view = array.items if has_view else None
    room = id(array._room)
    array.make_room(1_000_000)
    assert (id(array._room) != room) == has_view
    assert (view if has_view else array.items).tolist() == [7, 7, 7]


def test_a_search_first_frees_the_cyclic_garbage_of_earlier_ones(monkeypatch):
    class Tables:
        def __init__(self):
            self.owner = self

    before = gc.get_threshold()
    with memory.reduced_gc():
        monkeypatch.setattr(memory, "GC_THRESHOLD_BETWEEN_SEARCHES", gc.get_count()[0] + 1_000)
        earlier = [weakref.ref(Tables()) for _ in range(2_000)]
        assert all(tables() is not None for tables in earlier)
        with memory.reduced_gc():
            assert all(tables() is None for tables in earlier)
    assert gc.get_threshold() == before


def test_the_limit_is_noticed_within_a_batch_of_calls_to_the_model(monkeypatch):
    expanded = set()

    def call(handler, node, *arguments, call=Handler.call):
        expanded.add(node.number)
        return call(handler, node, *arguments)

    @frozen
    class Tree(Node):
        number: int = 0

        @choice
        def branch(self):
            return [self.become(number=2 * self.number + side) for side in (1, 2)]

    class Forest(Protocol):
        def nodes(self):
            return {"A": Tree()}

    monkeypatch.setattr(Handler, "call", call)
    monkeypatch.setattr(memory, "MEASURE_SECONDS", 0)
    monkeypatch.setattr(memory, "in_use", lambda: len(expanded) << 30)
    search = explore(Check.of(Forest(), [counts_nothing], limits=Limits(max_memory=100 << 30)))
    assert (search.stopped_by, len(expanded)) == ("max_memory", 101)  # the level ends at 127
