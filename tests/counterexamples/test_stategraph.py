"""State graphs: the whole space of a small system, and the folded states of a long run."""

import html
import re
import shutil

import pytest
from attrs import evolve, frozen
from testkit.one_search import one_search

from everyway import (
    UsageError,
    always,
    eventually,
    recoverable,
)
from everyway.answer.state_space import whole_space
from everyway.counterexamples.drawing.converters import graphviz_svg
from everyway.counterexamples.drawing.frame import Frame
from everyway.counterexamples.drawing.run_graph import as_state_graph, select_columns
from everyway.counterexamples.drawing.run_graph_svg import run_graph_svg, save_run_graph
from everyway.counterexamples.drawing.stategraph import (
    GraphEdge,
    GraphState,
    NotDrawable,
    StateGraph,
    Status,
    save_graph,
    to_graphviz,
)
from everyway.explorer import Check

DOOR = {
    "open": [("close", "closed")],
    "closed": [("open", "open"), ("lock", "locked")],
    "locked": [("unlock", "closed"), ("lose the key", "keyless"), ("look", "locked")],
    "keyless": [("wait", "rusty"), ("rain", "rusty")],
    "rusty": [],
}
NO_RUST = always(lambda door: door != "rusty", name="no rust")


class Door:
    def initial(self):
        yield "open"

    def steps(self, state):
        return DOOR[state]


def door_graph(promise=NO_RUST):
    report = one_search(Door(), promise)
    verdict = report.shown()
    return whole_space(report.check, None if verdict is None else report.trace(verdict))


def texts_of(svg):
    return [html.unescape(text).strip() for text in re.findall(r"<text[^>]*>(.*?)</text>", svg)]


@pytest.mark.parametrize(
    ("promise", "coloured"),
    [
        (NO_RUST, {"rusty": Status.BAD}),
        (
            recoverable(lambda door: door == "open", name="opens"),
            {"keyless": Status.BAD, "rusty": Status.BAD},
        ),
        (always(lambda door: door in DOOR, name="holds"), {}),
    ],
)
def test_all_states_are_drawn_and_the_bad_ones_coloured(promise, coloured):
    statuses = {state.lines[-1]: state.status for state in door_graph(promise).states}
    assert statuses == dict.fromkeys(DOOR, Status.ORDINARY) | coloured


class Fork:
    """One of two roads passes the goal."""

    def initial(self):
        yield "start"

    def steps(self, place):
        roads = {"start": ["goal", "astray"], "goal": ["beyond"], "beyond": ["home"], "astray": ["lost"]}
        return [(f"go {to}", to) for to in roads.get(place, [])]


def at_goal(place):
    return place == "goal"


def test_the_states_of_a_loop_are_coloured():
    report = one_search(Fork(), eventually(at_goal))
    graph = whole_space(report.check, report.trace(report.shown()))
    coloured = {
        state.lines[-1]: state.status for state in graph.states if state.status is not Status.ORDINARY
    }
    assert coloured == {"lost": Status.BAD}


def test_the_graph_of_a_run_goes_on_into_its_trap():
    report = one_search(Door(), recoverable(lambda door: door == "open", name="opens"))
    assert as_state_graph(report.trace(report.shown())).states[-3:] == (
        GraphState(("state = locked",)),
        GraphState(("state = keyless",), Status.BAD),
        GraphState(("state = rusty",), Status.BAD),
    )


def test_the_counterexample_is_highlighted_among_all_steps():
    assert [(edge.source, edge.target, *edge.lines, edge.is_on_run) for edge in door_graph().edges] == [
        (0, 1, "1. Close", True),
        (1, 2, "2. Lock", True),
        (2, 3, "3. Lose the key", True),
        (3, 4, "4. Wait", True),
        (1, 0, "Open", False),
        (2, 1, "Unlock", False),
        (3, 4, "Rain", False),
    ]


def test_steps_between_the_same_states_share_an_arrow():
    assert whole_space(Check(Door()), None).edges[-1] == GraphEdge(3, 4, ("Wait", "or Rain"))


def test_a_graph_that_is_too_large_is_not_saved(tmp_path):
    with pytest.raises(NotDrawable, match="more than 100 states"):
        whole_space(Check(Clock(1)), None)
    with pytest.raises(NotDrawable, match="exceeds 200 pixels"):
        save_graph(door_graph(), tmp_path / "door.svg", max_pixels=200)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(
    ("theme", "ground"), [("light", "#ffffff"), ("dark", "#0d1117"), ("auto", "#ffffff")]
)
def test_the_theme_sets_the_background(theme, ground):
    assert f'bgcolor="{ground}"' in to_graphviz(door_graph(), theme).source


@pytest.fixture(params=["dot", "WebAssembly"])
def each_graphviz(request, tmp_path, monkeypatch):
    if request.param == "WebAssembly":
        monkeypatch.setenv("PATH", str(tmp_path))
    elif not shutil.which("dot"):
        pytest.skip("dot is not installed")


ODD = ["<b>bold</b>", "<only angles>", 'say "hi"', "back\\slash", "a & b", "&lt;", "x|{y}", "\\N", "ünïcödé"]


def test_special_characters_are_drawn_literally(each_graphviz, tmp_path):
    states = tuple(GraphState((word,)) for word in ODD)
    edges = tuple(GraphEdge(index, index + 1, (word,)) for index, word in enumerate(ODD[1:]))
    saved = save_graph(StateGraph(Frame("A <title> & more"), states, edges), tmp_path / "odd.svg")
    drawn = texts_of(saved.read_text(encoding="utf-8"))
    assert sorted(filter(None, drawn)) == sorted(["A <title> & more", *ODD, *ODD[1:]])


@pytest.mark.parametrize("text", ["", "x" * 20_000, "word " * 4_000], ids=["empty", "word", "words"])
def test_empty_and_very_long_texts_are_drawn(each_graphviz, tmp_path, text):
    graph = StateGraph(Frame(text, text), (GraphState((text,)),), (GraphEdge(0, 0, (text,)),))
    saved = save_graph(graph, tmp_path / "long.svg", max_pixels=1500)
    assert saved.read_text(encoding="utf-8").count("…") == (4 if text else 0)


def test_a_failure_of_graphviz_is_a_clean_error(each_graphviz):
    with pytest.raises(UsageError, match="Graphviz could not draw the graph"):
        graphviz_svg("digraph { a -> }")


@frozen
class Time:
    ticks: int = 0
    hours: int = 0
    deadline: int = 2


@frozen
class Clock:
    ticks_per_hour: int
    deadline: int = 2

    def initial(self):
        yield Time(deadline=self.deadline)

    def steps(self, time):
        yield "tick", evolve(time, ticks=time.ticks + 1, hours=(time.ticks + 1) // self.ticks_per_hour)


@always
def in_time(time):
    return time.hours < time.deadline


def late_run(clock):
    report = one_search(clock, in_time, stop_when_decided=True)
    return report.trace(report.shown())


def test_a_run_shows_the_fields_that_the_promise_reads_and_folds_other_steps():
    trace = late_run(Clock(20))
    assert [column.title for column in select_columns(trace)] == ["hours"]
    assert [state.lines[0] for state in as_state_graph(trace).states] == [
        "hours = 0",
        "hours = 1",
        "hours = 2",
    ]
    assert texts_of(run_graph_svg(trace)).count("… 8 more steps") == 2


def test_a_long_eventful_run_stays_within_4000_pixels(tmp_path):
    trace = late_run(Clock(5, deadline=50))
    png = save_run_graph(trace, tmp_path / "run.png").read_bytes()
    assert int.from_bytes(png[20:24]) <= 4000  # its height
    svg = run_graph_svg(trace)
    assert int(re.search(r'height="(\d+)"', svg)[1]) <= 4000
    assert "The violation occurs here." in texts_of(svg)


def test_a_run_branches_at_its_last_safe_alternative():
    trace = evolve(late_run(Clock(2)), way_out=(2, "stop"))
    assert [edge for edge in as_state_graph(trace).edges if not edge.is_on_run] == [
        GraphEdge(1, 4, ("instead: stop",))
    ]
    assert "Instead of step 2: stop." in texts_of(run_graph_svg(trace))


@pytest.mark.parametrize(
    ("suffix", "start"), [("svg", b"<"), ("png", b"\x89PNG"), ("pdf", b"%PDF"), ("gv", b"digraph")]
)
def test_both_graphs_are_saved_without_any_program(tmp_path, monkeypatch, suffix, start):
    monkeypatch.setenv("PATH", str(tmp_path))
    path = tmp_path / "deep" / f"states.{suffix}"
    assert save_graph(door_graph(), path).read_bytes().startswith(start)
    assert save_run_graph(late_run(Clock(1)), path).read_bytes().startswith(start)
