"""A model of the library gets the same verdicts and notices as a user's copy of its file."""

import inspect

import pytest

from everyway import Protocol, check
from everyway.models.catalogue import PLACES, model
from everyway.testing import load_module

MAX_STATES = 2_000


def result(kind, **faults):
    report = check(kind, max_states=MAX_STATES, **faults)
    verdicts = [(verdict.property.name, verdict.outcome, verdict.length) for verdict in report.verdicts]
    return verdicts, sorted((notice.code, notice.subject) for notice in report.notices)


def test_no_model_has_a_relative_import_which_would_fail_in_a_copy():
    assert [name for name in PLACES if "\nfrom ." in inspect.getsource(inspect.getmodule(model(name)))] == []


@pytest.mark.sampled(2)
@pytest.mark.slow
@pytest.mark.parametrize("name", PLACES)
def test_a_copy_gets_the_same_verdicts_and_notices(name, tmp_path):
    original = model(name)
    source = inspect.getsource(inspect.getmodule(original))
    (tmp_path / "my_model.py").write_text(source, encoding="utf-8")
    copy = getattr(load_module(tmp_path / "my_model.py"), original.__name__)
    assert result(copy) == result(original)
    if issubclass(original, Protocol):
        assert result(copy, crashes=1, restarts=1) == result(original, crashes=1, restarts=1)
