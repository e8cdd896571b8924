"""`--diagram` saves a run for Mermaid. Pictures that are not runs refuse that format before any search."""

import pytest


@pytest.mark.parametrize(
    "command", ["check 2pc --crashes 1", "simulate 2pc --walks 20", "claims 2pc.blocking"]
)
def test_a_run_is_saved(everyway, tmp_path, command):
    everyway(*command.split(), "--diagram", tmp_path / "run.mmd")
    assert (tmp_path / "run.mmd").read_text(encoding="utf-8").startswith("sequenceDiagram\n")


@pytest.mark.parametrize("command", ["check 2pc --crashes 1 --graph", "show 2pc --diagram"])
def test_other_pictures_are_refused(everyway, tmp_path, command):
    error = everyway.complaint(*command.split(), tmp_path / "states.mmd")
    assert "only the sequence diagram of a run can be saved for Mermaid" in error
    assert not (tmp_path / "states.mmd").exists()
