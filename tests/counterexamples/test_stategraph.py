"""State graphs of small systems: their states, edges and labels, with both builds of Graphviz."""

import html
import re
import shutil

import pytest
from attrs import evolve

from everyway.counterexamples.drawing.stategraph import (
    GraphEdge,
    GraphState,
    StateGraph,
    around,
    save_graph,
    to_graphviz,
)

DOOR = {
    "open": [("close", "closed")],
    "closed": [("open", "open"), ("lock", "locked")],
    "locked": [("unlock", "closed"), ("lose the key", "key lost"), ("look", "locked")],
    "key lost": [("wait", "rusty"), ("rain", "rusty")],
    "rusty": [],
}
"""A door that can be opened again until its key is lost."""


class Door:
    def initial(self):
        yield "open"

    def steps(self, state):
        return DOOR[state]


TRAPS = {"key lost", "rusty"}
PATH = [(None, "open"), ("close", "closed"), ("lock", "locked"), ("lose the key", "key lost")]


def parts(state):
    return (("door", state), ("key", "lost" if state in TRAPS else "here"))


def door(**options):
    return around(Door(), PATH, parts, str.upper, TRAPS, title="A door", **options)


def state(key, name, changed=(), **more):
    return GraphState(key, parts(name), frozenset(changed), **more)


def test_the_surroundings_of_a_path():
    assert door() == StateGraph(
        title="A door",
        states=(
            state(0, "open", position=0),
            state(1, "closed", {"door"}, position=1),
            state(2, "locked", {"door"}, position=2),
            state(3, "key lost", {"door", "key"}, position=3, is_broken=True, is_trapped=True),
            state(4, "rusty", {"door"}, is_trapped=True),
        ),
        edges=(
            GraphEdge(0, 1, "CLOSE", 1),
            GraphEdge(1, 2, "LOCK", 2),
            GraphEdge(2, 3, "LOSE THE KEY", 3),
            GraphEdge(1, 0, "OPEN"),
            GraphEdge(2, 1, "UNLOCK"),
            GraphEdge(3, 4, "WAIT"),
            GraphEdge(3, 4, "RAIN"),
        ),
        more={},
    )


def test_trapped_states_can_be_given_as_a_predicate():
    asked = around(Door(), PATH, parts, str.upper, lambda state: state in TRAPS, title="A door")
    assert asked == door()


def test_without_a_goal_nothing_is_a_trap():
    drawn = around(Door(), PATH)
    assert not any(state.is_trapped for state in drawn.states)
    assert [state.is_broken for state in drawn.states] == [False, False, False, True, False]


def test_steps_that_are_not_drawn_are_counted_on_the_path_and_beside_it():
    assert door(neighbours=0).more == {1: 1, 2: 1, 3: 2}
    shorter = around(Door(), PATH[:3], parts, neighbours=1)
    assert shorter.more == {2: 1}  # at "locked", besides "unlock"
    beside = around(Door(), PATH[:1], parts)
    assert beside.more == {1: 2}  # at "closed", where the path does not lead


def test_a_path_that_comes_back_passes_the_same_box():
    lap = [(None, "open"), ("close", "closed"), ("open", "open")]
    drawn = around(Door(), lap, parts)
    assert [(state.position, state.is_broken) for state in drawn.states[:2]] == [(0, True), (1, False)]
    assert drawn.edges[:2] == (GraphEdge(0, 1, "close", 1), GraphEdge(1, 0, "open", 2))


def test_the_end_of_a_witness_is_not_broken():
    drawn = door(is_violation=False)
    assert not any(state.is_broken for state in drawn.states)


def test_the_path_has_thick_numbered_edges():
    source = to_graphviz(door()).source
    assert "rankdir=LR" in source
    assert source.count("group=path") == 4 + 3
    assert re.findall(r'label="(\d\. [A-Z ]+?)"', source) == ["1. CLOSE", "2. LOCK", "3. LOSE THE KEY"]
    assert source.count("weight=50") == 2 * 3


def test_another_way_to_a_state_of_the_path_refers_to_its_number():
    assert re.findall(r'label="(\w+)\\nleads to \((\d)\)"', to_graphviz(door()).source) == [
        ("OPEN", "0"),
        ("UNLOCK", "1"),
    ]


def test_a_loop_and_a_final_state_are_marked():
    lap = [*PATH[:3], ("unlock", "closed")]
    source = to_graphviz(around(Door(), lap, parts, is_violation=False, loop=1)).source
    assert re.findall(r"\d\. \w+ \(loop\)", source) == ["2. lock (loop)", "3. unlock (loop)"]
    assert 's1 [label="(1)\\n● door closed\\nkey here\\nthe loop begins here"' in source
    source = to_graphviz(around(Door(), PATH, parts, is_violation=False, loop=3)).source
    assert ("(loop)" in source, "● key lost\\nmay stay here forever" in source) == (False, True)


def test_a_long_path_runs_down():
    class Count:
        def steps(self, number):
            yield "up", number + 1

    path = [(None if number == 0 else "up", number) for number in range(5)]
    assert "rankdir=LR" in to_graphviz(around(Count(), path[:4])).source
    assert "rankdir=TB" in to_graphviz(around(Count(), path)).source


def test_steps_from_one_state_to_another_one_share_an_arrow():
    source = to_graphviz(door()).source
    assert ('[label="WAIT\\nor RAIN"' in source, source.count("-> s4")) == (True, 1)


def test_changes_and_trapped_states_are_marked_in_the_labels():
    source = to_graphviz(door()).source
    assert 's3 [label="(3)\\n● door key lost\\n● key lost\\ngoal unreachable"' in source
    assert 's4 [label="● door rusty\\nkey lost\\ngoal unreachable"' in source
    assert 's0 [label="(0)\\ndoor open\\nkey here"' in source
    assert "violated here" in to_graphviz(around(Door(), PATH, parts)).source


def test_the_step_that_breaks_the_promise_is_red():
    lines = to_graphviz(around(Door(), PATH, parts)).source.splitlines()
    red = [line.strip().partition(" [")[0] for line in lines if "->" in line and "#c4001a" in line]
    assert red == ["s2 -> a2", "a2 -> s3"]


ODD = ["<b>bold</b>", "<only angles>", 'say "hi"', "back\\slash", "a & b", "&lt;", "x|{y}", "\\N", "ünïcödé"]


@pytest.mark.parametrize("engine", ["dot", "WebAssembly"])
def test_special_characters_are_drawn_literally(engine, tmp_path, monkeypatch):
    if engine == "dot" and not shutil.which("dot"):
        pytest.skip("there is no dot on this machine")
    if engine == "WebAssembly":
        monkeypatch.setenv("PATH", str(tmp_path))
    states = tuple(GraphState(key, (("", word),)) for key, word in enumerate(ODD))
    edges = tuple(GraphEdge(key, key + 1, word) for key, word in enumerate(ODD[1:]))
    graph = StateGraph("A <title> & more", states, edges, {})
    svg = save_graph(graph, tmp_path / "odd.svg").read_text()
    drawn = [
        html.unescape(words).replace("\N{NO-BREAK SPACE}", " ").strip()
        for words in re.findall(r"<text[^>]*>(.*?)</text>", svg)
    ]
    assert sorted(filter(None, drawn)) == sorted(["A <title> & more", *ODD, *ODD[1:]])


def test_long_values_are_cut_and_long_labels_wrapped():
    graph = StateGraph(
        "a title that is told " * 9,
        (GraphState(0, (("field", "value " * 40),)),),
        (GraphEdge(0, 0, "a step that takes rather a lot of words to be told"),),
        {},
    )
    source = to_graphviz(graph).source
    lines = ["field" + " value" * 5, *["value" + " value" * 5] * 3, "…"]
    assert 's0 [label="{}"'.format("\\n".join(lines)) in source
    assert '"a step that takes rather\\na lot of words to be told"' in source
    assert len(re.findall("a( | +.{2})title", source)) == 9
    assert source.count("\\l") == 4


@pytest.mark.parametrize(
    ("theme", "ground"), [("light", "#ffffff"), ("dark", "#0d1117"), ("auto", "#ffffff")]
)
def test_the_theme_sets_the_background(theme, ground):
    assert f'bgcolor="{ground}"' in to_graphviz(door(), theme).source


def test_a_state_counts_its_omitted_steps_in_its_label():
    source = to_graphviz(around(Door(), PATH[:1], parts)).source
    assert 's1 [label="● door closed\\nkey here\\n… 2 more steps"' in source
    assert (
        's1 [label="(1)\\n● door closed\\nkey here\\n… 1 more step"' in to_graphviz(door(neighbours=0)).source
    )


def test_a_graph_without_a_title_has_no_room_for_one():
    source = to_graphviz(evolve(door(), title="")).source
    assert "\\l" not in source
