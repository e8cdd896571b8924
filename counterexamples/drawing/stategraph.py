"""Draws a state graph with Graphviz.

Graphviz puts the label of an edge beside the edge, where it may be nearer to another one. So each step is a node of its
own, and its arrow runs through its text. The WebAssembly build has no HTML-like labels and only estimates the width of
text, so labels are plain text, and nodes get their widths from ``metrics.py``.
"""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Sequence
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING

from attrs import frozen

from everyway.counterexamples.render import save_picture

from .converters import graphviz_svg
from .digraph import escaped
from .metrics import clipped, text_width
from .theme import THEMES, Theme, ThemeName

if TYPE_CHECKING:
    import graphviz

MAX_PIXELS = 4000
"""The maximum width and height of the state graph of a counterexample."""
_FONT_POINTS, _TITLE_POINTS = 10, 15
_STATE_POINTS, _STEP_POINTS, _NOTE_POINTS, _CAPTION_POINTS = 170, 100, 210, 560
"""The maximum widths of texts."""
_MAX_LINES = 6
"""The maximum number of lines into which one text is wrapped."""
_POINTS_PER_INCH, _PIXELS_PER_POINT = 72, 4 / 3


class NotDrawable(Exception):
    """A whole state space cannot be drawn. The message says why, as a clause."""


class Status(Enum):
    """What a state means for the promise."""

    ORDINARY = "ordinary"
    DOOMED = "doomed"
    """Every run from here leads to a violation."""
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

    title: str
    caption: tuple[str, ...]
    states: tuple[GraphState, ...]
    edges: tuple[GraphEdge, ...]


def to_graphviz(graph: StateGraph, theme: ThemeName = "light") -> graphviz.Digraph:
    """Return a state graph as a ``graphviz.Digraph``, with its run in thick lines."""
    import graphviz

    colours = THEMES["light" if theme == "auto" else theme]
    drawing = graphviz.Digraph(name="states")
    drawing.attr(bgcolor=colours.background, nodesep="0.25", ranksep="0.36", pad="0.25")
    drawing.attr(label=_caption(graph.caption, _FONT_POINTS), labelloc="b", labeljust="l")
    drawing.attr(fontname="Helvetica", fontsize=str(_FONT_POINTS), fontcolor=colours.soft)
    drawing.attr("node", fontname="Helvetica", fontsize=str(_FONT_POINTS), shape="box", height="0")
    drawing.attr("edge", arrowsize="0.7")
    # A graph has only one label, so the title is that of an invisible cluster.
    body = graphviz.Digraph(name="cluster_states")
    body.attr(label=_caption([graph.title], _TITLE_POINTS), labelloc="t", peripheries="0")
    body.attr(fontname="Helvetica-Bold", fontsize=str(_TITLE_POINTS), fontcolor=colours.ink)
    on_run = {end for edge in graph.edges if edge.is_on_run for end in (edge.source, edge.target)}
    for index, state in enumerate(graph.states):
        style = _state_style(state.status, colours, is_on_run=index in on_run)
        body.node(f"s{index}", **_text(state.lines, _STATE_POINTS, "\\l"), **style)
    for index, edge in enumerate(graph.edges):
        _add_step(body, f"a{index}", edge, colours)
    drawing.subgraph(body)
    return drawing


def _add_step(drawing: graphviz.Digraph, name: str, edge: GraphEdge, colours: Theme) -> None:
    """Add a step as a text between two edges. All edges lead forwards, so that Graphviz makes room for them."""
    line = {"color": colours.tones["idle"].edge}
    box = {"fontcolor": colours.soft, "fillcolor": colours.background, "color": colours.background}
    if edge.is_on_run:
        line = {"color": colours.tones["wait"].edge, "penwidth": "2.6", "weight": "20"}
        box["fontcolor"] = colours.ink
    if edge.note:
        box["fillcolor"] = colours.glow
    text = _text([*edge.lines, edge.note], _NOTE_POINTS if edge.is_on_run else _STEP_POINTS, "\\n")
    drawing.node(name, style="filled", margin="0.03,0.05", **text, **box)
    before, after = f"s{edge.source}", f"s{edge.target}"
    if edge.source == edge.target:
        drawing.edge(before, name, dir="none", **line)
        drawing.edge(after, name, dir="back", **line)
    elif edge.target < edge.source:
        drawing.edge(after, name, dir="back", headport="n", **line)
        drawing.edge(name, before, dir="none", tailport="s", **line)
    else:
        drawing.edge(before, name, dir="none", headport="n", **line)
        drawing.edge(name, after, tailport="s", **line)


def _state_style(status: Status, colours: Theme, *, is_on_run: bool) -> dict[str, str]:
    plain, amber = colours.tones["wait" if is_on_run else "idle"], colours.tones["near"]
    fill, edge = {
        Status.ORDINARY: (plain.fill if is_on_run else colours.card, plain.edge),
        Status.DOOMED: (amber.fill, amber.edge),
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


def _text(texts: Sequence[str], max_points: float, line_end: str) -> dict[str, str]:
    """Return the label and the width of a node."""
    lines = [line for text in texts if text for line in clipped(text, _FONT_POINTS, max_points, _MAX_LINES)]
    points = max((text_width(line, _FONT_POINTS) for line in lines), default=0) + 16
    return {"label": _label(lines, line_end), "width": f"{points / _POINTS_PER_INCH:.2f}"}


def _caption(texts: Sequence[str], size: float) -> str:
    # The WebAssembly build underestimates the width of bold type by up to a fifth, so pad with spaces.
    lines = [line for text in texts for line in clipped(text, size, _CAPTION_POINTS, _MAX_LINES)]
    return _label([*(line + " " * (len(line) // 2) for line in lines), " "], "\\l")


def _label(lines: Iterable[str], line_end: str) -> str:
    # An empty line crashes the WebAssembly build.
    return "".join(escaped(line) + line_end for line in lines if line) or " "


def save_graph(
    graph: StateGraph, path: Path, theme: ThemeName = "light", *, max_pixels: float = math.inf
) -> Path:
    """Save a state graph as ``render.save`` saves a trace. Raises ``NotDrawable`` if it exceeds ``max_pixels``."""

    def as_dot(theme: ThemeName) -> str:
        return str(to_graphviz(graph, theme).source)

    def as_svg(theme: ThemeName) -> str:
        svg = graphviz_svg(as_dot(theme))
        points = max(map(float, re.findall(r' (?:width|height)="([\d.]+)pt"', svg)))
        if points * _PIXELS_PER_POINT > max_pixels:
            raise NotDrawable(f"the whole space exceeds {max_pixels:,} pixels")
        return svg

    return save_picture(path, theme, as_svg, as_dot)
