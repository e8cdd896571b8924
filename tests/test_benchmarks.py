"""What the benchmarks compare is the same: everyway and SPIN count the same states and transitions."""

import importlib
import sys
import types
from collections.abc import Iterator
from pathlib import Path

import pytest

BENCHMARKS = Path(__file__).resolve().parent.parent / "benchmarks"
MODULES = ("known", "paxos", "rivals", "run")

GRAY_LAMPORT = [(1, 12, 19), (2, 56, 153), (3, 288, 1_145), (4, 1_568, 8_257)]
PAXOS = [(1, 1, 9, 14), (2, 2, 585, 2_572), (3, 1, 237, 1_207)]


@pytest.fixture(scope="module")
def benchmarks() -> Iterator[types.SimpleNamespace]:
    """The modules of the benchmarks, by name; their folder is no package."""
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(str(BENCHMARKS))
        for name in MODULES:
            patch.delitem(sys.modules, name, raising=False)
        yield types.SimpleNamespace(**{name: importlib.import_module(name) for name in MODULES})
        for name in MODULES:
            sys.modules.pop(name, None)


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Where the rivals build."""
    return tmp_path_factory.mktemp("rivals")


@pytest.mark.slow
@pytest.mark.parametrize(("managers", "states", "transitions"), GRAY_LAMPORT)
def test_everyway_counts_two_phase_commit(benchmarks, managers, states, transitions):
    found = benchmarks.run.search(benchmarks.run.two_phase_case(managers))
    assert (
        (found.states, found.transitions) == (states, transitions) == benchmarks.known.GRAY_LAMPORT[managers]
    )


@pytest.mark.parametrize(("acceptors", "proposers", "states", "transitions"), PAXOS)
def test_everyway_counts_paxos(benchmarks, acceptors, proposers, states, transitions):
    found = benchmarks.run.search(benchmarks.run.paxos_case(acceptors, proposers))
    assert (
        (found.states, found.transitions)
        == (states, transitions)
        == benchmarks.known.PAXOS[acceptors, proposers]
    )


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("managers", "states", "transitions"), GRAY_LAMPORT)
def test_spin_counts_two_phase_commit(benchmarks, folder, managers, states, transitions):
    assert counted_by_spin(benchmarks, "gray_lamport.pml", {"N": managers}, folder) == (states, transitions)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize(("acceptors", "proposers", "states", "transitions"), PAXOS)
def test_spin_counts_paxos(benchmarks, folder, acceptors, proposers, states, transitions):
    macros = {"A": acceptors, "P": proposers}
    assert counted_by_spin(benchmarks, "paxos.pml", macros, folder) == (states, transitions)


@pytest.mark.sampled(1)
@pytest.mark.slow
@pytest.mark.parametrize("name", ["orders", "river", "token_ring"])
def test_both_tools_count_the_same_for_a_draft(benchmarks, folder, name):
    case = benchmarks.run.draft_case(name, 3)
    found = benchmarks.run.search(case)
    assert (found.states, found.transitions) == case.counts
    model = folder / f"{name}.pml"
    model.write_text(case.promela)
    assert counted_by_spin(benchmarks, str(model), {}, folder) == case.counts


def counted_by_spin(
    benchmarks: types.SimpleNamespace, model: str, macros: dict[str, int], folder: Path
) -> tuple[int, int]:
    try:
        found = benchmarks.rivals.run_spin(BENCHMARKS / model, macros, hash_bits=12, folder=folder)
    except benchmarks.rivals.RivalMissing as reason:
        pytest.skip(str(reason))
    return found.states, found.transitions


@pytest.mark.parametrize("managers", [1, 2, 3, 4, 5, 7, 9])
def test_the_number_of_states_of_two_phase_commit_is_known_in_advance(benchmarks, managers):
    assert benchmarks.known.GRAY_LAMPORT[managers][0] == 4**managers + 2**managers + 6**managers


@pytest.mark.parametrize("counts", [(13, 19), (12, 20)])
def test_a_wrong_count_is_an_error(benchmarks, counts):
    right = benchmarks.rivals.Measurement("everyway", 12, 19, 1.0, 20.0)
    wrong = benchmarks.rivals.Measurement("SPIN", *counts, 1.0, 20.0)
    with pytest.raises(benchmarks.run.BenchmarkFailed, match=r"SPIN counted .* not \(12, 19\)"):
        benchmarks.run.table_row(benchmarks.run.two_phase_case(1), [right], [wrong])


def test_a_row_has_the_medians(benchmarks):
    ours = [benchmarks.rivals.Measurement("everyway", 56, 153, seconds, 20.0) for seconds in (1, 2, 9)]
    spins = [benchmarks.rivals.Measurement("SPIN", 56, 153, seconds, 45.0) for seconds in (12, 8, 9)]
    row = benchmarks.run.table_row(benchmarks.run.two_phase_case(2), ours, spins)
    assert row == "| two-phase commit, 2 managers | 56 | 2.0 | 9.0 | 20 | 45 |"


@pytest.mark.slow
def test_a_search_runs_in_a_process_of_its_own(benchmarks):
    found = benchmarks.run.run_everyway(benchmarks.run.two_phase_case(2))
    assert (found.states, found.transitions) == (56, 153)
