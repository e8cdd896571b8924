"""``everyway prove``: the list of theorems, proofs, counterexamples to induction, and unknown results."""

import json
import os
import re
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from everyway.proofs.catalogue import THEOREMS, Theorem

ENDLESS = (Path(__file__).parent / "endless.py").read_text(encoding="utf-8")

LONG_TIMEOUT = ("--timeout", "60")
"""z3's timeout uses wall-clock time, so even a short query needs a generous one on a loaded machine."""


@pytest.fixture
def endless(tmp_path):
    path = tmp_path / "endless.py"
    path.write_text(ENDLESS)
    return path


def squeezed(words: str) -> str:
    return " ".join(words.split())


def test_all_theorems_are_listed(everyway):
    result = everyway("prove")
    assert result.exit_code == 0
    for name, theorem in THEOREMS.items():
        assert f"{name} " in result.stdout
        assert theorem.sentence in squeezed(result.stdout)
    assert "variants: abort-after-yes, commit-after-yes, commit-on-some," in result.stdout
    listed = json.loads(everyway("prove", "--json").stdout)
    assert [one["name"] for one in listed] == list(THEOREMS)


@pytest.mark.slow
def test_a_proof_says_exactly_what_was_proved(everyway):
    result = everyway("prove", "paxos", *LONG_TIMEOUT, "--no-bridge")
    assert result.exit_code == 0
    description = squeezed(result.stdout)
    assert " ✓ agreement  proved for any number of acceptors, ballots and values\n" in result.stdout
    assert (
        "In every reachable state, for any number of acceptors, ballots and values: agreement." in description
    )
    assert (
        "5 lemmas, true initially and preserved by each of the 5 actions; together they imply the goal."
        in description
    )
    assert "assumed Any two majorities have an acceptor in common." in description
    assert "initiation 5 5 - -" in description
    assert "consecution 25 25 - -" in description
    assert "safety 1 1 - -" in description
    assert max(map(len, result.stdout.splitlines())) <= 80


@pytest.mark.slow
def test_a_counterexample_to_induction_is_printed_as_two_states_and_a_step(everyway):
    result = everyway("prove", "paxos", *LONG_TIMEOUT, "--variant", "ignore-highest")
    assert result.exit_code == 1
    lines = result.stdout.splitlines()
    assert " ✗ agreement  not proved: 1 of 31 obligations fails" in lines
    start = lines.index("✗ consecution of nothing-else-can-be-chosen-below under propose")
    assert lines[start + 2 :] == [
        "  with    acceptor a1; majority q1 = {a1}; ballots b1 < b2; values v1, v2",
        "  before  all lemmas hold",
        "          acceptor  promised  left  voted",
        "          a1        b2        b1    b1 v2",
        "          ballot  proposed",
        "          b1      v2",
        "          b2      ·",
        "          empty: started, chosen",
        "  step    propose(b = b2, q = q1, v = v1)",
        "  after   + marks what the step adds; the rest is unchanged",
        "          ballot  proposed",
        "          b1      v2",
        "          b2      +v1",
        "",
        "  broken  nothing-else-can-be-chosen-below: No other value can be chosen in a",
        "          lower ballot: some member of every majority left it without that vote.",
        "          False after the step: proposed(b2, v1) ∧ b1 < b2 ∧ v1 ≠ v2 ⇒ (∃",
        "          acceptor a: member(a, q1) ∧ left(a, b1) ∧ ¬voted(a, b1, v2))",
        "",
        "Such a state may be unreachable. If it is reachable, the protocol is wrong; if",
        "not, a lemma is missing.",
        "To find out which, check a model of the protocol:",
        "  everyway check paxos --variant ignore-highest",
    ]


@pytest.mark.slow
def test_removed_and_added_tuples_are_marked(everyway):
    description = everyway("prove", "2pc", *LONG_TIMEOUT, "--variant", "abort-after-yes", "--ascii").stdout
    assert description.isascii()
    assert "before  all lemmas hold; - marks what the step removes" in description
    assert "r1                -yes      .        yes" in description
    assert "r1                .         +yes     yes" in description


@pytest.mark.slow
def test_a_state_alone_can_be_the_counterexample(everyway):
    description = squeezed(everyway("prove", "raft", *LONG_TIMEOUT, "--variant", "half-quorum").stdout)
    assert "✗ safety of election-safety" in description
    assert "majorities q1 = {s2}, q2 = {s1}" in description
    assert "False in this state: leader(s1, t1) ∧ leader(s2, t1) ⇒ s1 = s2" in description


def test_the_theory_can_be_read_as_formulas(everyway):
    description = squeezed(everyway("prove", "fencing", *LONG_TIMEOUT, "--verbose").stdout)
    assert "∀ token j, k: accepted_after(k, j) ⇒ j ≤ k" in description
    assert (
        "action write(c, k) if granted(c, k) ∧ ¬refuses(k) adds accepted_after(i, j) where i = k ∧ accepted(j); "
        "adds accepted(k); adds refuses(j) where j < k" in description
    )
    assert "decidable yes" in description
    assert re.search(r"✓ [\d.]+ s consecution of writes-never-go-back under write", description)


def test_an_initiation_counterexample_is_reported_as_reachable(everyway, tmp_path):
    path = tmp_path / "endless.py"
    theory = ENDLESS.replace("exists(Moment, lambda u: t < u)", "TRUE").replace("empty(self.marked)", "TRUE")
    path.write_text(f"from everyway.proofs.language import TRUE\n{theory}")
    result = everyway("prove", path)
    assert result.exit_code == 1
    description = squeezed(result.stdout)
    assert "✗ initiation of nothing-gets-marked with moment m1 state an initial state" in description
    assert "This is an initial state, so nothing-gets-marked does not hold in the protocol." in description


def test_json_contains_the_counterexample_states(everyway):
    result = everyway("prove", "2pc", *LONG_TIMEOUT, "--variant", "abort-after-yes", "--json")
    assert result.exit_code == 1
    values = json.loads(result.stdout)
    assert (values["schema"], values["outcome"], values["exit_code"]) == ("everyway-prove/1", "refuted", 1)
    assert values["covers"] == "for any number of resource managers"
    (failed,) = [one for one in values["obligations"] if one["outcome"] != "proved"]
    found = failed["counterexample"]
    assert found["before"]["elements"] == {"resource manager": ["r1"]}
    assert found["before"]["relations"]["prepared"] == [["r1"]]
    assert found["action"] == "choose-to-abort"
    assert found["parameters"] == {"r": "r1"}
    assert found["after"]["relations"]["aborted"] == [["r1"]]
    assert found["broken"] == "prepared-is-binding"
    assert found["fails_for"] == {"r": "r1"}


def test_an_unknown_result_exits_with_3_and_is_not_called_proved(everyway, endless):
    result = everyway("prove", endless, "--timeout", "0.2")
    assert result.exit_code == 3
    description = squeezed(result.stdout)
    assert "? nothing-gets-marked undecided: z3 could not decide" in description
    assert "undecided consecution of nothing-gets-marked under mark: timeout after 0.2 s" in description
    assert "Nothing is proved." in description
    assert "moment -> moment, in the initiation of nothing-gets-marked" in description
    assert "proved for any number" not in description
    assert "✓" not in description


@pytest.mark.slow
def test_a_theory_in_a_file_can_be_named(everyway, endless):
    assert everyway("prove", f"{endless}:Endless", "--timeout", "0.1").exit_code == 3
    assert everyway("prove", endless, "--variant", "other", "--timeout", "0.1").exit_code == 3


def test_queries_are_saved_for_other_solvers(everyway, tmp_path):
    folder = tmp_path / "queries"
    assert everyway("prove", "fencing", *LONG_TIMEOUT, "--save-queries", folder).exit_code == 0
    names = sorted(path.name for path in folder.iterdir())
    assert len(names) == 11 + 2 + 1  # the obligations, one query per action, and the initial state
    assert "consecution-of-writes-never-go-back-under-write.smt2" in names
    text = (folder / "safety-of-one-client-a-token.smt2").read_text()
    assert text.startswith("; Fencing: safety of one-client-a-token\n; z3 answered unsat\n")
    assert "(check-sat)" in text


@pytest.mark.slow
def test_a_picture_is_saved(everyway, tmp_path):
    for name in ("broken.svg", "broken.png"):
        result = everyway(
            "prove", "raft", *LONG_TIMEOUT, "--variant", "half-quorum", "--diagram", tmp_path / name
        )
        assert result.exit_code == 1
        assert squeezed(result.stdout).endswith(f"{name}: safety of election-safety")
    assert (tmp_path / "broken.png").read_bytes().startswith(b"\x89PNG")
    svg = (tmp_path / "broken.svg").read_text(encoding="utf-8")
    assert "a goal is violated" in svg


def test_a_successful_proof_has_no_picture(everyway, tmp_path):
    result = everyway("prove", "fencing", *LONG_TIMEOUT, "--diagram", tmp_path / "none.svg")
    assert result.exit_code == 0
    assert "nothing to draw" in result.stderr
    assert not (tmp_path / "none.svg").exists()


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["paxso"], "unknown theorem 'paxso'. Did you mean 'paxos'?"),
        (["paxos", "--variant", "ignore-higest"], "Did you mean 'ignore-highest'? Variants: ignore-highest,"),
        (["paxos", "--timeout", "0"], "--timeout must be more than 0 seconds, not 0."),
        (["paxos", "--timout", "3"], "there is no option '--timout' for paxos. Did you mean '--timeout'?"),
        (["paxos", "--theme", "drak"], "--theme is one of light, dark, auto, not 'drak'."),
        (["paxos", "--diagram", "broken.pdf"], "Use .svg or .png."),
        (["--variant", "x"], "no theorem is named"),
        (["no_such_file.py"], "there is no file no_such_file.py."),
    ],
)
def test_bad_input_is_explained(everyway, words, complaint):
    assert complaint in squeezed(everyway.complaint("prove", *words))


def test_a_file_without_a_theory_is_explained(everyway, tmp_path):
    path = tmp_path / "neither.py"
    path.write_text("class Counting: ...\n")
    assert "must have one theory" in squeezed(everyway.complaint("prove", path))
    assert "has no theory 'Counting'. It has: none." in squeezed(
        everyway.complaint("prove", f"{path}:Counting")
    )


@pytest.mark.slow
def test_ctrl_c_interrupts_a_query_that_does_not_terminate(everyway, endless):
    presses = threading.Timer(1.0, os.kill, (os.getpid(), signal.SIGINT))
    presses.start()
    result = everyway("prove", endless, "--timeout", "600")
    assert result.exit_code == 130
    assert result.stdout == ""
    assert result.stderr == "interrupted: nothing is proved.\n"


@pytest.mark.parametrize(
    ("theorem", "work"), [("cap", "prove_cap.decide_cap"), ("2pc", "prove.prove_by_induction")]
)
def test_ctrl_c_is_reported_even_if_it_becomes_another_exception(everyway, monkeypatch, theorem, work):
    def interrupt(*_, **__):
        try:
            signal.raise_signal(signal.SIGINT)
        except KeyboardInterrupt:
            raise TypeError("as from ctypes") from None

    monkeypatch.setattr(f"everyway.proofs.commands.{work}", interrupt)
    result = everyway("prove", theorem)
    assert (result.exit_code, result.output) == (130, "interrupted: nothing is proved.\n")


def test_a_theorem_of_another_kind_is_delegated_to_its_command(everyway, monkeypatch):
    other = Theorem("construction", "everyway:check", "Something is found.", command="list")
    monkeypatch.setitem(THEOREMS, "other", other)
    assert "other         Something is found." in everyway("prove").stdout.splitlines()
    assert everyway("prove", "other").stdout == everyway("list").stdout
    assert "Usage: everyway prove other [OPTIONS]" in everyway("prove", "other", "--help").stdout
    assert everyway("prove", "other", "--timeout", "3").exit_code == 2


@pytest.mark.slow
@pytest.mark.parametrize("command", ["prove", "list"])
def test_listing_does_not_import_z3(command):
    words = [sys.executable, "-P", "-X", "importtime", "-m", "everyway", command]
    done = subprocess.run(words, capture_output=True, text=True, check=True)
    imported = {line.rpartition("|")[2].strip() for line in done.stderr.splitlines()}
    assert "everyway" in imported
    assert "z3" not in imported
