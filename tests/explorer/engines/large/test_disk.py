"""Searches that keep their states on disk. tests/oracle compares their results with the reference explorer."""

import errno
import gc
import itertools
import weakref
from functools import cache
from types import SimpleNamespace

import numpy as np
import pytest
from testkit.one_search import one_search

from everyway import Limits, UsageError, check
from everyway.explorer.engines.large import disk
from everyway.explorer.engines.tables.checkpoints.checkpoint import checkpoints_in
from everyway.models.two_phase_commit import TwoPhaseCommit


def told(report):
    return report.outcome, report.statistics.states, report.statistics.transitions, report.statistics.depth


@cache
def told_in_memory():
    return told(one_search(TwoPhaseCommit(), crashes=1, symmetry=False))


def test_a_search_on_disk_resumes_from_its_checkpoint(tmp_path):
    how = {"crashes": 1, "symmetry": False, "spill": tmp_path / "states", "checkpoints": tmp_path / "kept"}
    cut = check(TwoPhaseCommit(), limits=Limits(max_states=100), **how)
    assert cut.stopped_by == "max_states"
    assert told(check(TwoPhaseCommit(), resumes=True, **how)) == told_in_memory()
    assert not list((tmp_path / "states").iterdir())


@pytest.mark.parametrize("is_foreseen", [True, False], ids=["free space runs out", "a quota"])
def test_a_full_disk_ends_the_search_and_leaves_its_checkpoint(tmp_path, monkeypatch, is_foreseen):
    how = {"crashes": 1, "symmetry": False, "spill": tmp_path / "states", "checkpoints": tmp_path / "kept"}
    looks = itertools.count()

    def usage(folder):
        is_full = next(looks) > 13
        if is_full and not is_foreseen:
            raise OSError(errno.EDQUOT, "Disk quota exceeded")
        return SimpleNamespace(free=0 if is_full else 1 << 40)

    with monkeypatch.context() as full:
        full.setattr(disk.shutil, "disk_usage", usage)
        stopped = check(TwoPhaseCommit(), **how)
    assert (
        checkpoints_in(tmp_path / "kept")[0][0].contents["values"]["states"] == stopped.statistics.states > 1
    )
    assert stopped.stopped_by == "max_disk"
    assert stopped.outcome.value != "holds"
    assert "the disk was full" in stopped.stopped
    assert told(check(TwoPhaseCommit(), resumes=True, **how)) == told_in_memory()


@pytest.mark.parametrize("other", [{"search": "dfs"}, {"engine": "reference"}])
def test_only_a_breadth_first_search_on_tables_keeps_states_on_disk(tmp_path, other):
    with pytest.raises(UsageError, match="breadth-first searches"):
        one_search(TwoPhaseCommit(), spill=tmp_path, **other)


def test_a_folder_that_cannot_be_written_is_refused(tmp_path):
    (tmp_path / "file").write_text("")
    with pytest.raises(UsageError, match="cannot keep states in"):
        one_search(TwoPhaseCommit(), spill=tmp_path / "file")


@pytest.mark.parametrize("width", [0, 3])
def test_an_array_on_disk_maps_one_window_at_a_time_and_keeps_none(tmp_path, monkeypatch, width):
    windows, sizes = weakref.WeakSet(), []

    class Window(disk.mmap.mmap):
        def __init__(self, *_, **__):
            assert not windows
            windows.add(self)
            sizes.append(len(self))

    monkeypatch.setattr(disk.mmap, "mmap", Window)
    monkeypatch.setattr(disk, "WINDOW_BYTES", 1 << 12)
    expected = np.arange(50_000 * max(1, width)).reshape((-1, width) if width else -1)
    array = disk.FileArray(disk.Disk(tmp_path), np.int64, width)
    for part in np.split(expected, 500):
        array.add(part)
    places = np.random.default_rng(0).permutation(50_000)[:1_000]
    array.write(places, -expected[places])
    expected[places] *= -1
    assert np.array_equal(array.read(places), expected[places])
    assert max(sizes) <= disk.WINDOW_BYTES + disk.mmap.ALLOCATIONGRANULARITY
    assert np.array_equal(array.read(slice(7, None)), expected[7:])
    assert not windows


def test_the_files_are_closed_with_the_report_and_need_no_garbage_collection(tmp_path):
    gc.disable()
    try:
        report = check(TwoPhaseCommit(), crashes=1, spill=tmp_path)
        assert all(state in report["non-blocking"].trapped for state in report["non-blocking"].trapped)
        store = weakref.ref(report.search.store)
        del report
        assert store() is None
    finally:
        gc.enable()
