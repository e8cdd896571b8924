"""A proof that leaves open whether some lines raise: the search for such a run, the mark, and ``--strict``."""

import json

import pytest

from everyway import ModelError
from everyway.cli.target import find_target
from everyway.proofs import api
from everyway.proofs.protocols import prover
from everyway.proofs.protocols.trusted.translation import translation

MODEL = """
from attrs import frozen
from everyway import *

SEGMENTS = tuple(range({segments}))

@frozen
class Writer(Node):
    entries: int
    log: tuple = durable(())

    @choice
    def write(self):
        if len(self.log) < self.entries:
            log = (*self.log, 1)
            first = log[0]
            last = log[-1]
            segment = SEGMENTS[{index}]
            return self.become(log=log)

@always
def positive(world):
    return world["writer"].entries > 0

@frozen
class Log(Protocol):
    entries: int = parameter(2, at_least=1)
    {more}

    def nodes(self):
        return dict(writer=Writer(self.entries))

    def promises(self):
        return [positive]
"""


@pytest.fixture
def model(tmp_path, monkeypatch):
    monkeypatch.setattr(translation, "_WORK_PER_STEP", 0)  # so that the log is too complex to follow

    def write(index="first - last", segments=1, more=""):
        path = tmp_path / "log.py"
        path.write_text(MODEL.format(index=index, segments=segments, more=more))
        return path

    return write


@pytest.mark.parametrize(("segments", "divisor"), [(4, 2), (2, 75)])
def test_an_open_line_that_raises_at_a_larger_size_is_an_error(everyway, model, segments, divisor):
    result = everyway("prove", model(f"len(log) // {divisor}", segments))
    output = " ".join(result.output.split())
    assert result.exit_code == 2
    assert "IndexError" in output
    assert f"in a check of log, {segments * divisor} entries." in output


@pytest.mark.parametrize("work", [1, 450_000], ids=["unreadable", "undecided"])
def test_an_exception_that_prevents_a_proof_is_shown_with_its_run(tmp_path, monkeypatch, work):
    monkeypatch.setattr(prover.LemmaSearch, "run", lambda *_: {})
    monkeypatch.setattr(
        api, "find_violation", lambda *_: None
    )  # as in a model that is too large for small checks
    monkeypatch.setattr(api, "_check", lambda *_: None)
    path = tmp_path / "log.py"
    path.write_text(MODEL.format(index="len(self.log) // 35", segments=1, more=""))
    with pytest.raises(
        ModelError, match=r"(?s)IndexError.* in a check of log, 36 entries.*\n 35\. writer: write"
    ):
        api.prove_protocol(find_target(str(path))(), settings=prover.Settings(work=work))


def test_a_conditional_proof_has_its_own_mark_and_lists_all_lines(everyway, model):
    result = everyway("prove", model())
    assert result.exit_code == 0
    assert (
        "~ positive proved for entries ≥ 1, without lemmas, unless line 14, 15, 16, 17, 18 or 19 raises (log.py)"
        in " ".join(result.output.split())
    )


def test_strict_fails_on_a_conditional_proof(everyway, model):
    result = everyway("prove", model(), "--strict", "--json")
    report = json.loads(result.stdout)
    assert (result.exit_code, report["exit_code"], report["outcome"], report["conditional"]) == (
        1,
        1,
        "proved",
        True,
    )
