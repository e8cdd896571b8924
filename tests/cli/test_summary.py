"""The terminal report is complete, and never wider than the terminal."""

from __future__ import annotations

import re

import pytest

CHECKS = [
    ["2pc", "--crashes", "1"],
    ["2pc", "--variant", "commit-on-majority", "--participants", "3", "--losses", "1:abort"],
    ["3pc", "--timeouts", "early", "--max-states", "300", "--verbose"],
    ["3pc", "--search", "dfs", "--verbose"],
    ["gray-lamport", "--managers", "2"],
]


@pytest.mark.parametrize("words", CHECKS, ids=" ".join)
@pytest.mark.parametrize("how", [[], ["--quiet"], ["--ascii"]], ids=["drawn", "quiet", "ascii"])
def test_no_line_is_wider_than_the_terminal(everyway, words, how):
    text = everyway("check", *words, *how).stdout
    assert max(map(len, text.splitlines())) <= 80
    if how == ["--ascii"]:
        assert text.isascii()


def test_the_full_report_of_two_phase_commit(everyway):
    text = everyway("check", "2pc", "--crashes", "1", "--quiet").stdout
    assert re.sub(r"in \d+\.\d\d s(,\s+[\d,]+\s+(transitions|states)/s)?", "in 0.05 s", text) == (
        "2pc, 2 participants\n"
        "crashes ≤ 1; messages may be reordered\n"
        "timeouts fire only when nothing else can happen\n"
        "\n"
        " ✓ agreement           holds in all 190 states (crashes ≤ 1, no early timeouts)\n"
        " ✓ commit validity     holds in all 190 states (crashes ≤ 1, no early timeouts)\n"
        " ✓ decision stability  holds in all 190 states (crashes ≤ 1, no early timeouts)\n"
        " ✗ non-blocking        violated in 2 steps: P1 waits for ever while C is down\n"
        " ✓ commit is possible  possible: reached in 7 steps\n"
        "\n"
        "assumes   an unchanged node does not resend a message that is still in flight\n"
        "\n"
        "visited   190 states, 377 transitions, depth 8\n"
        "          1 initial state, 45 states where a run ends, in 0.05 s\n"
        "          states that differ only in the names of P1 and P2 count as one\n"
        "covered   the whole space under these bounds\n"
        "          crashes ≤ 1: used up in 151 of 190 states\n"
        "unused    message inquire was sent, but never received\n"
        "          coordinator: handler answer never did anything\n"
    )


def test_violations_are_drawn_shortest_first(everyway):
    text = everyway("check", "2pc", "--variant", "commit-on-majority", "--participants", "3").stdout
    drawn = re.findall(r"^  ([A-Z][a-z ]+): .*\n", text.partition("─" * 80)[2], re.MULTILINE)
    assert drawn == ["Commit validity", "Agreement"]


TWINS = '''
class Walk:
    """Counts to five."""

    def initial(self):
        return [0]

    def steps(self, state):
        return [("walk", state + 1)] if state < 5 else []

    def promises(self):
        from everyway import always, possible

        return [
            always(lambda state: state < 3, name="below three"),
            always(lambda state: not state == 3, name="never three"),
            always(lambda state: state >= 0, name="[bold]a name that is far too long for anybody's terminal, really"),
            always(lambda state: state < 9, name="n"),
            possible(lambda state: state == 9, name="nine"),
            possible(lambda state: state == 0, name="zero"),
        ]
'''


@pytest.fixture
def twins(tmp_path):
    path = tmp_path / "walk.py"
    path.write_text(TWINS)
    return path


def test_one_schedule_that_breaks_two_promises_is_drawn_once(everyway, twins):
    text = everyway("check", twins).stdout
    assert text.count("─" * 80) == 1
    assert "The same schedule breaks: below three, never three." in text


def test_an_unreachable_state_violates_a_possible_promise(everyway, twins):
    text = everyway("check", twins).stdout
    assert re.search(r"✗ nine +never reached in all 6 states$", text, re.MULTILINE)
    assert re.search(r"✓ zero +possible: true from the start$", text, re.MULTILINE)


def test_names_of_any_length_and_kind_fit(everyway, twins):
    text = everyway("check", twins).stdout
    assert "[bold]a name that is far too long" in text
    assert max(map(len, text.splitlines())) <= 80


def test_a_name_of_one_letter_fits_too(everyway, twins):
    text = everyway("check", twins, "--property", "n").stdout
    assert text.splitlines()[2] == " ✓ n  holds in all 6 states"


def test_a_plain_system_is_called_by_its_class(everyway, twins):
    text = everyway("check", twins).stdout
    assert text.startswith("Walk\n")
    assert "object at 0x" not in text


def test_depth_first_says_that_a_shorter_schedule_may_exist(everyway):
    words = " ".join(everyway("check", "2pc", "--crashes", "1", "--search", "dfs", "-q").stdout.split())
    assert "a shorter schedule may exist; --search bfs finds the shortest" in words
    assert "longest path" in words


def test_nothing_is_called_shorter_where_no_schedule_is_shown(everyway):
    text = everyway("check", "2pc", "--property", "agreement", "--search", "dfs").stdout
    assert "shorter" not in text


def test_an_incomplete_search_reports_no_notices(everyway):
    whole = everyway("check", "2pc", "--crashes", "0").stdout
    assert "\nunused    " in whole
    part = everyway("check", "2pc", "--max-states", "5").stdout
    assert "\nso far    " in part
    assert "\nnotice    " not in part


def test_a_model_without_promises_says_so(everyway, switches_without_promises):
    result = everyway("check", switches_without_promises)
    assert result.exit_code == 0
    assert "The model promises nothing" in result.stdout


@pytest.fixture
def switches_without_promises(tmp_path):
    path = tmp_path / "still.py"
    path.write_text(
        "class Still:\n"
        "    def initial(self):\n        return [0]\n"
        "    def steps(self, state):\n        return [('stay', 0)]\n"
    )
    return path


def test_verbose_lists_each_kind_of_step(everyway):
    text = everyway("check", "2pc", "--crashes", "1", "--losses", "1:abort", "-q", "-v").stdout
    lines = {" ".join(line.split()[1:]) for line in text.splitlines()}
    assert {
        "loss: abort",
        "C crash",
        "P1 on abort: ignored",
        "P1 timeout: stop waiting",
        "C on no: give up (crashes mid-step)",
        "C choice: ask for votes",
    } <= lines
    assert "handlers ran on" in text


@pytest.mark.slow
def test_an_ascii_terminal_gets_ascii(start, environment):
    environment["PYTHONIOENCODING"] = "ascii"
    process = start("check", "2pc", "--crashes", "1")
    stdout, stderr = process.communicate(timeout=50)
    assert (process.returncode, stderr) == (1, "")
    assert stdout.isascii()
    assert "crashes <= 1" in stdout


def test_a_state_constraint_that_was_meant_to_prune_gets_advice(everyway, counting):
    constraint = "\n    def state_constraint(self, world):\n        return world['N'].count < 3\n"
    counting.write_text(counting.read_text() + constraint)
    text = everyway("check", counting, "--max-states", "9").stdout
    assert "define within_boundary" in " ".join(text.split())
    assert "within_boundary" not in everyway("check", "2pc", "--max-states", "9").stdout


@pytest.mark.parametrize("words", ["--crashes 1", "--crashes 1 --max-work 0.2 --on 1"])
def test_a_counterexample_names_its_cause_and_how_to_save_it(everyway, words):
    text = everyway("check", "2pc", *words.split()).stdout
    assert re.search(r"caused by +step 1: C .*crashes", text)
    assert text.count("save it with --diagram run.png, or explore it with --report run.html") == 1
