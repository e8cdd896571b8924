"""``--as-test`` writes a test that runs, whatever the model's file is called."""

import runpy
import sys

import pytest

from everyway.testing import CounterexampleFound


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "name",
    ["Up.PY", "my-model.py", "2pc.py", "my model.py", "model.v2.py", "async.py", "queue.py", "__init__.py"],
)
def test_the_test_loads_a_file_that_import_cannot_name(everyway, counting, tmp_path, monkeypatch, name):
    monkeypatch.setattr(sys, "path", list(sys.path))
    project = tmp_path / "project"
    project.mkdir()
    model = counting.rename(project / name)
    test = project / "tests" / "test_found.py"
    result = everyway("check", model, "--start=-1", "--max-states", 5, "--as-test", test)
    assert result.exit_code == 1, result.output
    moved = project.rename(tmp_path / "moved")
    defined = runpy.run_path(str(moved / "tests" / "test_found.py"))
    with pytest.raises(CounterexampleFound, match="violated by this schedule"):
        defined["test_counts_from_zero"]()
