"""A terminal diagram shows every step, and never exceeds the terminal's width."""

import io

import pytest
from rich.cells import cell_len
from rich.console import Console
from sample_traces import SAMPLES, crash_while_sending, election, jugs, three_phase_commit
from script import Script

from everyway.counterexamples.terminal import to_terminal, to_text

EVERY_SAMPLE = pytest.mark.parametrize("name", SAMPLES)


@EVERY_SAMPLE
@pytest.mark.parametrize("ascii_only", [False, True])
def test_no_line_is_wider_than_the_terminal(name, ascii_only):
    trace = SAMPLES[name]()
    for width in (60, 61, 79, 80, 97, 140):
        for line in to_text(trace, width, ascii_only).splitlines():
            assert cell_len(line) <= width, (width, line)


def test_characters_two_columns_wide_are_counted_as_two():
    script = Script({"東京": "参加者", "大阪": "調整者"}, {"東京": "初期状態", "大阪": "初期状態"})
    script.choose("東京", "待機中です", ("q", "大阪", "準備はいいですか、皆さん"))
    script.deliver("q", "準備完了", note="もう投票しました")
    trace = script.trace(
        "合意 violated", "二相コミット", "東京と大阪は一致しません。" * 9, "合意。", guilty=("東京",)
    )
    for width in range(60, 141, 9):
        text = to_text(trace, width)
        assert all(cell_len(line) <= width for line in text.splitlines()), width
        assert "[待機中です]" in text
        bars = [cell_len(line[: line.rindex("┃")]) for line in text.splitlines() if line.endswith("┃")]
        assert len(set(bars)) <= 1, width
    assert to_text(trace, 80, ascii_only=True).isascii()


@EVERY_SAMPLE
def test_ascii_is_ascii(name):
    assert to_text(SAMPLES[name](), 80, ascii_only=True).isascii()


@EVERY_SAMPLE
def test_plain_text_has_no_colours(name):
    assert "\x1b" not in to_text(SAMPLES[name]())


@EVERY_SAMPLE
def test_every_step_is_there(name):
    trace = SAMPLES[name]()
    numbers = [line[:4].strip() for line in to_text(trace).splitlines()]
    for step in trace.steps:
        assert str(step.number) in numbers


def test_three_phase_commit_in_80_columns():
    assert to_text(three_phase_commit()) == THREE_PHASE_COMMIT


THREE_PHASE_COMMIT = """\
✗ P3 committed although C, P1 and P2 aborted.
  Agreement: no two nodes decide differently. First broken by step 18.
  3PC, 3 participants · 18 steps · 2 messages lost · 2 timeouts · shortest under
  losses ≤ 2, late timeouts

           C                    P1                 P2                 P3
      coordinator           participant        participant        participant
  1     [Wait] acts              ┃                  ┃                  ┃
  2        ┃││╰ can-commit? ─▶[Ready]               ┃                  ┃
  3        ┃│╰──────────────────── can-commit? ─▶[Ready]               ┃
  4        ┃╰──────────────────────────────────────── can-commit? ─▶[Ready]
  5        ●◀─ yes ─────────────╯┃                 │┃                 │┃
  6        ●◀─ yes ────────────────────────────────╯┃                 │┃
  7   [Precommit]◀─ yes ──────────────────────────────────────────────╯┃
  8        ┃││╰ pre-commit ▶[Precommit]             ┃                  ┃
  9        ┃│╰─────────────────── pre-commit ─▶[Precommit]             ┃
 10        ┃╰─────────────────────────────────────── pre-commit ─▶[Precommit]
 11        ┃    ✗╌ ack lost ╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╯┃
 12        ●◀─ ack ─────────────╯┃                 │┃                  ┃
 13        ●◀─ ack ────────────────────────────────╯┃                  ┃
 14    [Aborted] C's timer fires ┃                  ┃                  ┃
 15        ┃││╰╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌╌ abort lost ╌✗    ┃
 16        ┃│╰────── abort ─▶[Aborted]              ┃                  ┃
 17        ┃╰────────────────────────── abort ─▶[Aborted]              ┃
 18        ┃                     ┃               P3's timer fires [Committed]
"""


def test_an_election_in_80_columns():
    assert to_text(election()) == ELECTION


ELECTION = """\
✗ A and C are both LEADER in term 1: B forgot its vote when it crashed.
  Election safety: at most one leader in a term. First broken by step 11.
  Raft election, votes kept in memory only · 11 steps · 1 crash, 1 restart · 1
  duplicate · 1 partition · early timeouts

             A                             B                           C
          server                        server                      server
  1   [Candidate t1] A's timer fires       ┃                           ┃
  2          ┃│╰── request-vote t1 ─▶[voted A t1]                      ┃
  3          ┃╰─ request-vote t1 (again) ─▶● already voted             ┃
  4     [Leader t1]◀─ vote t1 ────────────╯┃                           ┃
  5  ══ the network parts ══════════════════════════════════════════════════════
             ┃╰╌✗ heartbeat t1 to C is cut off                         ┃
  6          ┃              ║         [✗ crashed] crashes              ┃
  7          ┃              ║         [Follower] restarts              ┃
  8          ┃              ║              ┃    C's timer fires [Candidate t1]
  9          ┃              ║        [voted C t1]◀─ request-vote t1 ──╯┃
 10  ══ the network heals ══════════════════════════════════════════════════════
 11          ┃                             ┃╰────────── vote t1 ─▶[Leader t1]

     Still in flight: request-vote t1 from A to C. Cut off by the partition:
     request-vote t1 from C to A.
"""


def test_a_note_that_does_not_fit_beside_its_mark_goes_below():
    lines = to_text(crash_while_sending()).splitlines()
    (crash,) = (number for number, line in enumerate(lines) if "crashed]" in line)
    assert lines[crash + 1].split("  ")[3] == "before sending pre-commit to P2"


def test_a_wide_terminal_shows_descriptions_beside_the_diagram():
    lines = to_text(crash_while_sending(), 120).splitlines()
    assert [line[:32].strip() for line in lines if line.startswith(("  8 ", "  9 "))] == [
        "8  P2 suspects C",
        "9  abort is copied",
    ]


def test_many_nodes_become_a_list():
    text = to_text(SAMPLES["crowd_of_8"]())
    assert "N1 receives" in text or "N1: " in text
    assert "┃" not in text
    assert "┃" in to_text(SAMPLES["crowd_of_8"](), 140)


def test_a_system_without_nodes_is_a_list_of_changes():
    trace = jugs()
    text = to_text(trace)
    for step in trace.steps:
        assert step.text in text


def test_colours_where_the_terminal_has_them():
    console = Console(width=80, file=io.StringIO(), force_terminal=True, color_system="standard")
    console.print(to_terminal(three_phase_commit()))
    out = console.file.getvalue()
    assert "\x1b[" in out
