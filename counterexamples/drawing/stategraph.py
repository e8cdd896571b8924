"""Draws a state graph with Graphviz.

Graphviz puts the label of an edge beside the edge, where it may be nearer to another one. So each step is a node of its
own, and its arrow runs through its text. The WebAssembly build has no HTML-like labels and only estimates the width of
text, so labels are plain text, and nodes get their widths from ``metrics.py``.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING

from attrs import evolve, frozen

from everyway.counterexamples.drawing.render import save_picture
from everyway.counterexamples.wording.metrics import clipped, text_width, wrapped

from .canvas import MAX_PIXELS, Canvas, size_of
from .converters import graphviz_svg
from .digraph import escaped
from .frame import Frame
from .theme import THEMES, Theme, ThemeName

if TYPE_CHECKING:
    import graphviz

_FONT_POINTS = 10
_STATE_POINTS, _STEP_POINTS, _NOTE_POINTS = 200, 115, 240
"""The maximum widths of texts."""
_NARROW_SHARE, _MIN_NARROW_POINTS = 0.52, 70
"""The share of these widths to which a narrow graph wraps its texts, and the minimum of the result."""
_PAGE_PIXELS = 900
"""A document scales a wider picture down, and its text with it."""
_SLIDE_WIDTH_PIXELS, _SLIDE_HEIGHT_PIXELS = 1920, 1080
_MAX_LINES = 6
"""The maximum number of lines into which one text is wrapped."""
_POINTS_PER_INCH, _PIXELS_PER_POINT = 72, 4 / 3


class NotDrawable(Exception):
    """A whole state space cannot be drawn. The message says why, as a clause."""


class Status(Enum):
    """What a state means for the promise."""

    ORDINARY = "ordinary"
    BAD = "bad"
    SAFE = "safe"
    """No violation is reachable from here."""


@frozen
class GraphState:
    """A box with lines of text."""

    lines: tuple[str, ...]
    status: Status = Status.ORDINARY


@frozen
class GraphEdge:
    """An arrow between two states, which are given by their indices."""

    source: int
    target: int
    lines: tuple[str, ...]
    is_on_run: bool = False
    note: str = ""
    """The note of a marked step."""


@frozen
class StateGraph:
    """States and steps, ready to be drawn. An edge to an earlier state points upwards."""

    frame: Frame
    states: tuple[GraphState, ...]
    edges: tuple[GraphEdge, ...]
    is_sideways: bool = False
    """Whether steps lead from left to right, which suits a broad and shallow graph."""
    is_narrow: bool = False
    """Whether texts are wrapped into more and shorter lines."""


def to_graphviz(graph: StateGraph, theme: ThemeName = "light") -> graphviz.Digraph:
    """Return a state graph as a ``graphviz.Digraph``, with its run in thick lines."""
    import graphviz

    colours = THEMES[theme]
    drawing = graphviz.Digraph(name="states")
    drawing.attr(
        bgcolor=colours.background, nodesep="0.18" if graph.is_narrow else "0.25", ranksep="0.36", pad="0.25"
    )
    if graph.is_sideways:
        drawing.attr(rankdir="LR")
    drawing.attr("node", fontname="Helvetica", fontsize=str(_FONT_POINTS), shape="box", height="0")
    drawing.attr("edge", arrowsize="0.7")
    # Graphviz packs the nodes of a cluster more tightly.
    body = graphviz.Digraph(name="cluster_states", graph_attr={"peripheries": "0"})
    on_run = {end for edge in graph.edges if edge.is_on_run for end in (edge.source, edge.target)}
    for index, state in enumerate(graph.states):
        style = _state_style(state.status, colours, is_on_run=index in on_run)
        body.node(f"s{index}", **_text(state.lines, _STATE_POINTS, "\\l", is_narrow=graph.is_narrow), **style)
    for index, edge in enumerate(graph.edges):
        _add_step(body, f"a{index}", edge, colours, graph)
    drawing.subgraph(body)
    return drawing


def _add_step(
    drawing: graphviz.Digraph, name: str, edge: GraphEdge, colours: Theme, graph: StateGraph
) -> None:
    """Add a step as a text between two edges. All edges lead forwards, so that Graphviz makes room for them."""
    line = {"color": colours.tones["idle"].edge}
    before, after = f"s{edge.source}", f"s{edge.target}"
    box = {"fontcolor": colours.soft, "fillcolor": colours.background, "color": colours.background}
    if edge.is_on_run:
        line = {"color": colours.tones["wait"].edge, "penwidth": "2.6", "weight": "20"}
        box["fontcolor"] = colours.ink
    if edge.note:
        box["fillcolor"] = colours.glow
    text = _text(
        [*edge.lines, edge.note],
        _NOTE_POINTS if edge.is_on_run and not graph.is_sideways else _STEP_POINTS,
        "\\n",
        is_narrow=graph.is_narrow,
    )
    drawing.node(name, style="filled", margin="0.03,0.05", **text, **box)
    inlet, outlet = ("w", "e") if graph.is_sideways else ("n", "s")
    if edge.source == edge.target:
        drawing.edge(before, name, dir="none", **line)
        drawing.edge(after, name, dir="back", **line)
    elif edge.target < edge.source:
        drawing.edge(after, name, dir="back", headport=inlet, **line)
        drawing.edge(name, before, dir="none", tailport=outlet, **line)
    else:
        drawing.edge(before, name, dir="none", headport=inlet, **line)
        drawing.edge(name, after, tailport=outlet, **line)


def _state_style(status: Status, colours: Theme, *, is_on_run: bool) -> dict[str, str]:
    plain = colours.tones["wait" if is_on_run else "idle"]
    fill, edge = {
        Status.ORDINARY: (plain.fill if is_on_run else colours.card, plain.edge),
        Status.BAD: (colours.glow, colours.fault),
        Status.SAFE: (colours.success_glow, colours.success),
    }[status]
    return {
        "style": "rounded,filled",
        "fillcolor": fill,
        "color": edge,
        "fontcolor": colours.ink,
        "penwidth": "2.6" if is_on_run else "1",
    }


def _text(texts: Sequence[str], max_points: float, line_end: str, *, is_narrow: bool) -> dict[str, str]:
    """Return the label and the width of a node."""
    paragraphs = [clipped(text, _FONT_POINTS, max_points, _MAX_LINES) for text in texts if text]
    if is_narrow:  # no further word is split or left out
        joined = [" ".join(paragraph) for paragraph in paragraphs]
        word_widths = [text_width(word, _FONT_POINTS) for text in joined for word in text.split()]
        room = max([_NARROW_SHARE * max_points, _MIN_NARROW_POINTS, *word_widths])
        paragraphs = [wrapped(text, _FONT_POINTS, room) for text in joined]
    lines = [line for paragraph in paragraphs for line in paragraph]
    points = max((text_width(line, _FONT_POINTS) for line in lines), default=0) + 16
    # An empty line crashes the WebAssembly build.
    label = "".join(escaped(line) + line_end for line in lines if line) or " "
    return {"label": label, "width": f"{points / _POINTS_PER_INCH:.2f}"}


def to_dot(graph: StateGraph, theme: ThemeName) -> str:
    """Return a state graph in the DOT language, with its headline."""
    drawing = to_graphviz(graph, theme)
    drawing.attr(labelloc="t", fontname="Helvetica-Bold", fontcolor=THEMES[theme].ink)
    drawing.attr(label=escaped(graph.frame.headline))
    return str(drawing.source)


def _graph_svg(graph: StateGraph, theme: ThemeName) -> str:
    svg = graphviz_svg(to_graphviz(graph, theme).source)
    content = svg[svg.index("<g ") : svg.rindex("</svg>")]
    canvas = Canvas(THEMES[theme])
    canvas.add(f'<g transform="scale({_PIXELS_PER_POINT:.4f})">{content}</g>')
    width, height = (points * _PIXELS_PER_POINT for points in size_of(svg))
    return graph.frame.around(canvas, width, height, theme)


def save_graph(
    graph: StateGraph, path: Path, theme: ThemeName = "light", *, max_pixels: float = MAX_PIXELS
) -> Path:
    """Save a state graph as ``render.save`` saves a trace.

    If it exceeds ``max_pixels`` and has a counterexample, this raises ``NotDrawable``, because the graph of the run is
    clearer. Any other graph is then turned sideways if that makes it smaller.
    """

    def as_svg(theme: ThemeName) -> str:
        upright = _graph_svg(graph, theme)
        if _PAGE_PIXELS < size_of(upright)[0] <= 2 * _PAGE_PIXELS:  # a wider one needs zooming in any case
            narrow = _graph_svg(evolve(graph, is_narrow=True), theme)
            if theme != "auto" and size_of(narrow)[1] > _SLIDE_HEIGHT_PIXELS:  # "auto" is for web pages
                turned = _graph_svg(evolve(graph, is_narrow=True, is_sideways=True), theme)
                narrow = turned if size_of(turned)[0] <= _SLIDE_WIDTH_PIXELS else narrow
            if max(size_of(narrow)) <= max_pixels:
                return narrow
        if max(size_of(upright)) <= max_pixels:
            return upright
        if graph.frame.is_violation:
            raise NotDrawable(f"the whole space exceeds {max_pixels:,} pixels")
        sideways = _graph_svg(evolve(graph, is_sideways=True), theme)
        return min(upright, sideways, key=lambda svg: max(size_of(svg)))

    return save_picture(path, theme, as_svg, lambda theme: to_dot(graph, theme))
