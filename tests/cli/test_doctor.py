"""Missing dependencies are reported before they are needed."""

import shutil

from everyway.counterexamples.drawing import converters


def test_a_missing_package_is_reported_before_the_search(everyway, tmp_path, monkeypatch):
    monkeypatch.setattr(converters.importlib.util, "find_spec", lambda _: None)
    error = everyway.complaint("check", "2pc", "--crashes", "1", "--diagram", tmp_path / "x.pdf")
    assert "PDF needs the package typst" in error


def test_the_doctor_fits_the_terminal_where_dot_is_missing(everyway, monkeypatch):
    monkeypatch.setattr(shutil, "which", lambda _: None)
    text = everyway("doctor").stdout
    assert "missing  dot" in text
    assert max(map(len, text.splitlines())) <= 80
