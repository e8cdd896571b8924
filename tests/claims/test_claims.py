"""``everyway claims``: the table, the page and JSON."""

import json

import attrs
import pytest

from everyway import always
from everyway.claims import claims_of
from everyway.claims.claim import holds
from everyway.claims.deciding import judge
from everyway.models.two_phase_commit import TwoPhaseCommit


@always
def nothing(world):
    """Always false."""
    return False


def test_a_system_is_reported_case_by_case(everyway):
    result = everyway("claims", "2pc.blocking", "--on", "1")
    assert result.exit_code == 0
    assert "can happen     If the coordinator crashes, participants are blocked." in result.stdout
    assert "2PC breaks “non-blocking” under 1 crash of C" in result.stdout
    assert "P1 waits forever while C is down." in result.stdout
    assert "2PC keeps “non-blocking” under 1 crash of a participant" in result.stdout
    assert "all as expected" in result.stdout


def test_a_false_claim_does_not_read_as_if_the_protocol_was_wrong(everyway):
    text = everyway("claims", "2pc.agreement", "--on", "1").stdout
    assert "false          Some participants may commit while others abort." in text
    assert "2PC satisfies agreement despite crashes" in text
    assert "2PC keeps agreement under 1 loss, 1 crash of C and 1 restart" in text


def test_a_page_is_saved(everyway, tmp_path):
    page = tmp_path / "claims.html"
    result = everyway("claims", "2pc.blocking", "--on", "1", "--report", str(page))
    assert result.exit_code == 0
    assert "P1 waits forever while C is down." in page.read_text(encoding="utf-8")


@pytest.mark.parametrize(
    ("claim", "caption"),
    [("2pc.commit-phase-crash", "C has committed"), ("2pc.blocking", "P1 waits forever")],
)
def test_a_claim_prints_the_command_that_draws_its_runs(everyway, claim, caption, tmp_path):
    printed = everyway("claims", claim, "--on", "1").stdout
    *words, file = printed.partition("draw: everyway ")[2].splitlines()[0].split()
    assert "draw:" not in everyway(*words, str(tmp_path / file), "--on", "1").stdout
    assert caption in (tmp_path / file).read_text(encoding="utf-8")


def test_json_is_the_only_output(everyway):
    result = everyway("claims", "2pc.blocking", "--on", "1", "--json")
    values = json.loads(result.stdout)
    assert values["is_as_expected"] is True
    (claim,) = values["claims"]
    assert claim["ruling"] == "can happen"
    assert [case["found"] for case in claim["cases"]] == ["violated", "violated", "violated", "holds"]
    assert claim["cases"][0]["statement"] == "2PC breaks “non-blocking” under 1 crash of C"


def test_ascii_is_ascii(everyway):
    assert everyway("claims", "2pc.blocking", "--on", "1", "--ascii").stdout.isascii()


def test_an_unexpected_result_is_reported_with_exit_code_1(everyway, monkeypatch):
    claim = claims_of("2pc.blocking")[0]
    wrong = attrs.evolve(claim, cases=(holds(TwoPhaseCommit(2), nothing),))
    monkeypatch.setattr("everyway.claims.CLAIMS", (wrong,))
    result = everyway("claims", "2pc.blocking", "--on", "1")
    assert result.exit_code == 1
    assert "✗ 2PC breaks “nothing”" in result.stdout
    assert "expected: holds" in result.stdout
    assert "1 of 1 case had an unexpected result" in result.stdout
    assert "not as expected: 2pc.blocking" in result.stdout


def test_ctrl_c_keeps_what_was_decided(everyway, monkeypatch):
    def interrupted(claims, **options):
        yield from judge(claims[:1], workers=1)
        raise KeyboardInterrupt

    monkeypatch.setattr("everyway.claims.commands.claims.judge", interrupted)
    result = everyway("claims", "2pc.blocking", "2pc.stable")
    assert result.exit_code == 130
    assert "[2pc.blocking]" in result.stdout
    assert "1 claim not checked" in result.stdout


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["paxo"], "unknown system or claim 'paxo'. Did you mean 'paxos'?"),
        (["2pc", "--diagram", "run.svg"], "--diagram draws one claim"),
        (["2pc.messages", "--diagram", "run.svg"], "2pc.messages has no counterexample or witness to draw."),
        (["2pc.blocking", "--diagram", "run.doc"], "'.doc' is not a picture format."),
        (["2pc", "--on", "0"], "unknown cluster address '0': use dask://host:port or mpi."),
        (
            ["2pc", "--report", "claims.pdf"],
            "the report is an HTML page: name it like claims.html, not claims.pdf.",
        ),
        (["2pc", "--report", "nowhere/claims.html"], "there is no folder nowhere to save the report in."),
    ],
)
def test_bad_input_is_explained(everyway, words, complaint):
    assert complaint in everyway.complaint("claims", *words)
