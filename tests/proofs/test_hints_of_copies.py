"""A user's copy of Paxos gets the library's hints, or is told that they are missing."""

from pathlib import Path

import pytest

from everyway import ModelError
from everyway.models import paxos
from everyway.proofs import api
from everyway.proofs.hints import hints_for_copy, supplied_hints
from everyway.proofs.protocols import prover
from everyway.proofs.protocols.attempt import Attempt
from everyway.proofs.reports.protocol_proof import headline
from everyway.testing import assert_proved, load_module


def copy_of_paxos(folder, old="", new=""):
    source = Path(paxos.__file__).read_text(encoding="utf-8")
    (folder / "my_paxos.py").write_text(source.replace(old, new), encoding="utf-8")
    return load_module(folder / "my_paxos.py")


def test_the_hints_of_a_copy_use_its_classes_and_leave_those_of_the_library(tmp_path):
    copy = copy_of_paxos(tmp_path)
    adapted = hints_for_copy(copy.Paxos(), copy.agreement)
    supplied = supplied_hints(paxos.Paxos(), paxos.agreement)
    assert [hint.name for hint in adapted] == [hint.name for hint in supplied]
    assert {hint.predicate.__globals__["Acceptor"] for hint in adapted} == {copy.Acceptor}
    assert {hint.predicate.__globals__["Acceptor"] for hint in supplied} == {paxos.Acceptor}


def test_a_copy_that_lacks_a_class_gets_no_hints(tmp_path):
    copy = copy_of_paxos(tmp_path, "Acceptor", "Voter")
    assert hints_for_copy(copy.Paxos(), copy.agreement) == []


@pytest.mark.parametrize("hint_raises", [False, True])
def test_hints_that_do_not_fit_are_dropped_and_named(tmp_path, monkeypatch, hint_raises):
    had_hints = []

    def failing_attempt(protocol, promises, *_):
        had_hints.append(len(promises) > 1)
        if hint_raises and len(promises) > 1:
            raise ModelError("no such field")
        return Attempt("unreadable")

    monkeypatch.setattr(api, "attempt", failing_attempt)
    protocol = copy_of_paxos(tmp_path).Paxos()
    (result,) = api.prove_protocol(protocol, ["agreement"], checks_first=False).promises
    assert had_hints == [True, False]
    assert result.hints == ()


@pytest.mark.slow
@pytest.mark.campaign
def test_a_copy_is_proved(tmp_path, monkeypatch):
    monkeypatch.setattr(prover, "STAGES", ())
    (result,) = assert_proved(copy_of_paxos(tmp_path).Paxos(), "agreement").promises
    assert headline(result).endswith("supplied hints")
