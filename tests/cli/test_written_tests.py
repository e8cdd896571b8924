"""A test from ``--as-test`` reaches its assertion, wherever the model is and whatever the promise is called."""

import runpy
import sys

import pytest

from everyway.testing import CounterexampleFound


def test_a_test_in_another_folder_loads_the_model_by_its_path(everyway, counting, monkeypatch):
    counting.write_text(counting.read_text().replace("@always", '@always(name="at most n²")'), "utf-8")
    test, path = counting.parent / "tests" / "test_found.py", list(sys.path)
    options = ["--start=-1", "--crashes=0", "-p", "at most n²", "--as-test", test]
    assert everyway("check", counting, *options).exit_code == 1
    monkeypatch.setattr(sys, "path", path)
    monkeypatch.delitem(sys.modules, "counting", raising=False)
    with pytest.raises(CounterexampleFound, match="at most n²"):
        runpy.run_path(str(test))["test_at_most_n"]()


def test_tests_beside_models_of_the_same_name_each_get_their_own(everyway, counting, monkeypatch):
    folders = [counting.parent / name for name in ("first", "second")]
    for folder in folders:
        folder.mkdir()
        (folder / counting.name).write_text(counting.read_text())
        everyway(
            "check",
            folder / counting.name,
            "--start=-1",
            "--max-depth=1",
            "--as-test",
            folder / "test_found.py",
        )
    for folder in folders:
        monkeypatch.syspath_prepend(folder)  # as pytest does
        model = runpy.run_path(str(folder / "test_found.py"))["Counting"]
        assert sys.modules[model.__module__].__file__ == str(folder / counting.name)
