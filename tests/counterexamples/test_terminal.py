"""Complete terminal drawings, for various widths, labels and terminals."""

import io
import re

import pytest
from rich.cells import cell_len
from rich.console import Console
from rich.panel import Panel
from sample_traces import SAMPLES, crash_while_sending, crowd, election, jugs, lone_node, three_phase_commit
from script import Script
from testkit.terminal_text import to_text

from everyway.counterexamples.terminal import TerminalDiagram


def far_east():
    """Names, states and messages in wide characters, accents, control codes."""
    script = Script({"東京": "領導", "Zoë": "leader"}, {"東京": "待機", "Zoë": "idle"})
    accent = "e\N{COMBINING ACUTE ACCENT}lan \x1b[31mred\x1b[0m\nnext"
    script.choose("東京", "候補者", ("a", "Zoë", "投票してください"), ("b", "Zoë", accent))
    script.deliver("a", "賛成", ("c", "東京", "票"))
    script.deliver("b", note="無視")
    script.deliver("c", "指導者" * 3)
    return script.trace(
        "安全性 violated", "東京", "二人の指導者。", "安全性。", guilty=("東京",), tones={"候補者": "wait"}
    )


def segments(trace):
    """Return the pieces of text that rich would print, with their styles."""
    console = Console(width=80, file=io.StringIO(), force_terminal=True, color_system="standard")
    return list(console.render(TerminalDiagram(trace)))


TRACES = {"far_east": far_east, **{f"crowd of {n}": lambda n=n: crowd(n, 30, n) for n in range(2, 9)}}


@pytest.mark.slow
@pytest.mark.parametrize("name", TRACES)
def test_no_width_is_exceeded(name):
    trace = TRACES[name]()
    for width in (60, 73, 80, 121):
        for ascii_only in (False, True):
            text = to_text(trace, width, ascii_only)
            assert max(map(cell_len, text.splitlines())) <= width
            assert not [line for line in text.splitlines() if line.rstrip() != line]
            assert text.isascii() or not ascii_only
            assert "\x1b" not in text


@pytest.mark.parametrize("width", [20, 30, 45])
def test_a_narrow_window_has_a_list(width):
    text = to_text(three_phase_commit(), width)
    assert max(map(cell_len, text.splitlines())) <= width
    assert "┃" not in text


def test_an_ascii_terminal_shows_the_same():
    assert to_text(crash_while_sending(), ascii_only=True) == CRASH_WHILE_SENDING


CRASH_WHILE_SENDING = """\
x C committed although P1 and P2 aborted.
  Agreement: no two nodes decide differently. First broken by step 13.
  3PC with a failure detector, 2 participants - 13 steps - 1 crash, 1 restart -
  1 duplicate - shortest under crashes <= 1

     C     P1   P2
  1  o     |    |  C acts   [Wait]
  2  |:`-->o    |  P1 receives can-commit? from C   [Ready]
  3  |`-------->o  P2 receives can-commit? from C   [Ready]
  4  o<---'|   :|  C receives yes from P1
  5  x<--------'|  C receives yes from P2   [Precommit]
  6  .`--->o    |  P1 receives pre-commit from C   [Precommit]
  7  .x~~~'|    |  ack arrives at a node that is down
  8  .     |    o  P2 suspects C   [Aborted]
  9  .     |  : |  abort is copied
 10  .     o<-':|  P1 receives abort from P2   [Aborted]
 11  .     o<--'|  P1 receives abort from P2 (duplicate)
 12  o     |    |  C restarts
 13  o     |    |  C's timer fires   [Committed]
"""


def test_wide_characters_take_two_columns_and_control_codes_are_written_out():
    assert to_text(far_east(), 60) == FAR_EAST


FAR_EAST = """\
✗ 二人の指導者。
  安全性。
  東京 · 4 steps

     東京  Zoë
  1  ●     ┃  東京 acts   [候補者]
  2  ┃│╰──▶●  Zoë receives 投票してください from 東京
     ┃│   │┃      [賛成]
  3  ┃╰───▶●  Zoë receives élan \\x1b[31mred\\x1b[0m next from
     ┃    │┃    東京
  4  ●◀───╯┃  東京 receives 票 from Zoë
     ┃     ┃      [指導者指導者指導者]
"""


def test_eight_nodes_are_a_list_of_steps():
    assert to_text(crowd(nodes=8, steps=9, seed=8)) == CROWD_OF_8


CROWD_OF_8 = """\
✗ N1 and N2 disagree.
  Leader completeness: a leader has every entry. First broken by step 9.
  a crowd of 8 · 9 steps

  1  N7 acts
  2  N1 receives append from N7   [Voted]
  3  N8 acts   [Voted]
  4  N4 receives ok from N8   [Candidate]
  5  N7 receives append from N8
  6  N7 receives ok from N4   [Voted]
  7  N4 receives append from N4   [Voted]
  8  N5 receives append from N7   [Candidate]
  9  N6 receives ok from N5

in flight  append from N7 to N7 (step 5); request-vote from N7 to N1 (step 5);
           vote from N7 to N4 (step 6); ok from N4 to N3 (step 7); and 3 more
"""


@pytest.mark.parametrize(("nodes", "is_diagram"), [(2, True), (4, True), (6, True), (7, True), (8, False)])
def test_up_to_seven_nodes_fit_in_80_columns(nodes, is_diagram):
    assert ("┃" in to_text(crowd(nodes, 12, 3))) is is_diagram
    assert "┃" in to_text(crowd(nodes, 12, 3), 140)


def test_a_system_without_nodes_is_a_list_of_changed_fields():
    assert to_text(jugs()) == JUGS


JUGS = """\
✗ This must never be: big 4, small 3.
  Never four: no jug ever holds four gallons. First broken by step 6.
  Jugs of 5 and 3 gallons · 6 steps · shortest

     start                big 0, small 0
  1  fill big             big 0 → 5
  2  pour big into small  big 5 → 2, small 0 → 3
  3  empty small          small 3 → 0
  4  pour big into small  big 2 → 0, small 0 → 2
  5  fill big             big 0 → 5
  6  pour big into small  big 5 → 4, small 2 → 3
"""


def test_messages_to_oneself_stay_beside_the_column():
    lines = to_text(lone_node(), 60).splitlines()
    assert [line.split()[1] for line in lines[5:9]] == ["●─╮╮╮", "●◀──╯", "●◀─╯", "┃✗╯"]


def test_only_blamed_states_are_in_reverse_video():
    reversed_text = [piece.text for piece in segments(election()) if piece.style and piece.style.reverse]
    assert reversed_text == ["●", "●"]


def test_red_is_for_faults_and_the_violation():
    red = [
        piece.text for piece in segments(three_phase_commit()) if piece.style and "red" in str(piece.style)
    ]
    assert red[0] == "✗ P3 committed although C, P1 and P2 aborted."
    assert red[1:] == ["✗╌╌╌╌╌╌╌╌╌╯", "ack is lost", "╰╌╌╌╌╌╌╌╌✗", "abort is lost"]


def test_a_witness_is_green():
    pieces = segments(SAMPLES["witness"]())
    assert (pieces[0].text, str(pieces[0].style)) == ("✓ Everyone commits", "bold green")
    assert not [piece for piece in pieces if piece.style and piece.style.reverse]


@pytest.mark.parametrize("is_asked", [False, True])
def test_colours_are_left_out_where_the_user_asks_for_none(monkeypatch, is_asked):
    monkeypatch.delenv("NO_COLOR", raising=False)
    if is_asked:
        monkeypatch.setenv("NO_COLOR", "1")
    console = Console(width=80, file=io.StringIO(), force_terminal=True, color_system="standard")
    console.print(TerminalDiagram(three_phase_commit()))
    codes = re.findall(r"\x1b\[([\d;]*)m", console.file.getvalue())
    colours = {code for codes_of_one in codes for code in codes_of_one.split(";") if code[:1] in ("3", "9")}
    assert (colours - {"3"} == set()) is is_asked  # 3 is italic


def test_a_frame_around_it_leaves_it_less_room():
    console = Console(width=90, file=io.StringIO(), legacy_windows=False)
    console.print(Panel(TerminalDiagram(three_phase_commit())))
    lines = console.file.getvalue().splitlines()
    assert {cell_len(line) for line in lines} == {90}
    inside = [line[2:-2].rstrip() for line in lines[1:-1]]
    assert inside == to_text(three_phase_commit(), 86).splitlines()
