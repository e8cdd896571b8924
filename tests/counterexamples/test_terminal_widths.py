"""A terminal diagram shows every step, and never exceeds the terminal's width."""

import io

import pytest
from rich.cells import cell_len
from rich.console import Console
from sample_traces import SAMPLES, crash_while_sending, election, jugs, three_phase_commit
from script import Script
from testkit.terminal_text import to_text

from everyway.counterexamples.terminal import TerminalDiagram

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

     C      P1  P2  P3
  1  ●      ┃   ┃   ┃  C acts   [Wait]
  2  ┃││╰──▶●   ┃   ┃  P1 receives can-commit? from C   [Ready]
  3  ┃│╰───────▶●   ┃  P2 receives can-commit? from C   [Ready]
  4  ┃╰────────────▶●  P3 receives can-commit? from C   [Ready]
  5  ●◀────╯┃  │┃  │┃  C receives yes from P1
  6  ●◀────────╯┃  │┃  C receives yes from P2
  7  ●◀────────────╯┃  C receives yes from P3   [Precommit]
  8  ┃││╰──▶●   ┃   ┃  P1 receives pre-commit from C   [Precommit]
  9  ┃│╰───────▶●   ┃  P2 receives pre-commit from C   [Precommit]
 10  ┃╰────────────▶●  P3 receives pre-commit from C   [Precommit]
 11  ┃   ✗╌╌╌╌╌╌╌╌╌╯┃  ack is lost
 12  ●◀────╯┃  │┃   ┃  C receives ack from P1
 13  ●◀────────╯┃   ┃  C receives ack from P2
 14  ●      ┃   ┃   ┃  C's timer fires   [Aborted]
 15  ┃││╰╌╌╌╌╌╌╌╌✗  ┃  abort is lost
 16  ┃│╰───▶●   ┃   ┃  P1 receives abort from C   [Aborted]
 17  ┃╰────────▶●   ┃  P2 receives abort from C   [Aborted]
 18  ┃      ┃   ┃   ●  P3's timer fires   [Committed]
"""


def test_an_election_in_80_columns():
    assert to_text(election()) == ELECTION


ELECTION = """\
✗ A and C are both LEADER in term 1: B forgot its vote when it crashed.
  Election safety: at most one leader in a term. First broken by step 11.
  Raft election, votes kept in memory only · 11 steps · 1 crash, 1 restart · 1
  duplicate · 1 partition · early timeouts

     A     B    C
  1  ●     ┃    ┃  A's timer fires   [Candidate t1]
  2  ┃│╰──▶●    ┃  B receives request-vote t1 from A   [voted A t1]
  3  ┃╰───▶●    ┃  B receives request-vote t1 from A (duplicate)
  4  ●◀───╯┃    ┃  A receives vote t1 from B   [Leader t1]
  5  ┃  ║  ┃    ┃  the network parts
     ┃╰✗║  ┃    ┃  heartbeat t1 to C is cut off
  6  ┃  ║  ✗    ┃  B crashes
  7  ┃  ║  ●    ┃  B restarts
  8  ┃  ║  ┃    ●  C's timer fires   [Candidate t1]
  9  ┃  ║  ●◀──╯┃  B receives request-vote t1 from C   [voted C t1]
 10  ┃     ┃│   ┃  the network heals
 11  ┃     ┃╰──▶●  C receives vote t1 from B   [Leader t1]

in flight  request-vote t1 from A to C (step 1)
cut off    request-vote t1 from C to A (step 8)
"""


def test_a_wide_terminal_has_the_same_layout():
    narrow, wide = (to_text(crash_while_sending(), width).split("\n\n")[1] for width in (80, 160))
    assert wide == narrow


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
    console.print(TerminalDiagram(three_phase_commit()))
    out = console.file.getvalue()
    assert "\x1b[" in out
