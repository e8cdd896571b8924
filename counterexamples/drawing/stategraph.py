"""Draws the state graph around a counterexample.

Graphviz does the layout. Its WebAssembly build does not support HTML-like labels, so labels are plain text, and a
changed component is marked with a dot instead of bold type.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Callable, Container, Hashable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import attrs
from attrs import define, field, frozen

from everyway.counterexamples.parts import Parts, parts_of
from everyway.counterexamples.render import checked_suffix
from everyway.language.action import is_fault
from everyway.language.transition_system import TransitionSystem
from everyway.support.naming import counted, truncate
from everyway.support.output_files import write_file
from everyway.support.printable import printable

from .converters import graphviz_svg, svg_to_pdf, svg_to_png
from .theme import THEMES, Theme, ThemeName

if TYPE_CHECKING:
    import graphviz

_MAX_HORIZONTAL_STATES = 8
"""A path of up to this many states runs from left to right, a longer one from top to bottom."""
_LABEL_CHARS, _PART_CHARS, _TITLE_CHARS = 32, 40, 90
"""Maximum characters per line of an edge label, a state's component, and the title."""

_ENTITY = re.compile(r"&(?=#?\w+;)")
"""Matches an ampersand that Graphviz would parse as the start of an HTML entity."""

Trapped = Container[Hashable] | Callable[[Any], bool] | None
"""The states from which the goal is unreachable, as a container or a predicate; None if there is no goal."""


@frozen
class GraphState:
    """One state of the picture."""

    key: int
    parts: Parts
    changed: frozenset[str] = frozenset()
    """Names of the components that differ from the state before."""
    position: int | None = None
    """Its index on the path; None if it is off the path."""
    is_broken: bool = False
    """Whether the counterexample ends here."""
    is_trapped: bool = False
    """Whether the goal is unreachable from here."""


@frozen
class GraphEdge:
    """One step of the picture."""

    source: int
    target: int
    label: str
    step: int | None = None
    """Its step number on the path; None if it is off the path."""


@frozen
class StateGraph:
    """A part of a system's state graph, ready to be painted."""

    title: str
    states: tuple[GraphState, ...]
    edges: tuple[GraphEdge, ...]
    more: Mapping[int, int]
    """For each state, the number of its outgoing steps that are not drawn."""
    is_violation: bool = True


def around(
    system: TransitionSystem,
    path: Sequence[tuple[Any, Any]],
    parts: Callable[[Any], Parts] = parts_of,
    label: Callable[[Any], str] = str,
    trapped: Trapped = None,
    *,
    title: str = "",
    neighbours: int = 3,
    is_violation: bool = True,
) -> StateGraph:
    """Return the path of a counterexample, with a few successors of each of its states.

    Args:
        system: any object with ``steps(state)``, which yields pairs of an action and the state it leads to.
        path: pairs of an action and the state it led to; the first action is None.
        parts: returns the components of a state that the picture shows.
        label: returns the text for an action.
        trapped: the states from which the goal is unreachable, as a container or a predicate.
        title: the picture's title.
        neighbours: the number of off-path successors drawn for each state; faults are chosen last.
        is_violation: whether the last state of the path violates a property.
    """
    drawing = _GraphBuilder(parts, label, trapped)
    for position, (action, state) in enumerate(path):
        before = path[position - 1][1] if position else None
        drawing.add_state(state, before, position, is_broken=is_violation and position == len(path) - 1)
        if position:
            drawing.add_edge(before, action, state, position)
    spine = frozenset(state for _, state in path)
    for state in dict.fromkeys(state for _, state in path):  # the path may visit a state several times
        onwards = [path[i + 1] for i in range(len(path) - 1) if path[i][1] == state]
        beside = [step for step in system.steps(state) if step not in onwards and step[1] != state]
        beside.sort(key=lambda step: is_fault(step[0]))
        for action, after in beside[:neighbours]:
            drawing.add_state(after, state)
            drawing.add_edge(state, action, after)
        drawing.omit_steps(state, len(beside) - neighbours)
    for state in list(drawing.keys):
        if state not in spine:
            drawing.omit_steps(state, sum(after != state for _, after in system.steps(state)))
    return drawing.graph(title, is_violation)


@define
class _GraphBuilder:
    """Builds a state graph, numbering the states in the order in which they are added."""

    parts: Callable[[Any], Parts]
    label: Callable[[Any], str]
    trapped: Trapped
    keys: dict[Hashable, int] = field(factory=dict)
    states: list[GraphState] = field(factory=list)
    edges: list[GraphEdge] = field(factory=list)
    more: dict[int, int] = field(factory=dict)

    def add_state(
        self,
        state: Any,
        before: Any = None,
        position: int | None = None,
        *,
        is_broken: bool = False,
    ) -> None:
        """Add a state if it is new."""
        if state in self.keys:
            if is_broken:  # the path ends in a state that it visited before
                known = self.keys[state]
                self.states[known] = attrs.evolve(self.states[known], is_broken=True)
            return
        key = self.keys[state] = len(self.keys)
        parts = self.parts(state)
        old = parts if before is None else self.parts(before)
        changed = frozenset(name for name, value in parts if dict(old).get(name) != value)
        self.states.append(GraphState(key, parts, changed, position, is_broken, self._is_trapped(state)))

    def add_edge(self, before: Any, action: Any, after: Any, step: int | None = None) -> None:
        self.edges.append(GraphEdge(self.keys[before], self.keys[after], self.label(action), step))

    def omit_steps(self, state: Any, steps: int) -> None:
        """Record the number of steps from a state that are not drawn."""
        if steps > 0:
            self.more[self.keys[state]] = steps

    def graph(self, title: str, is_violation: bool) -> StateGraph:
        return StateGraph(title, tuple(self.states), tuple(self.edges), self.more, is_violation)

    def _is_trapped(self, state: Any) -> bool:
        if self.trapped is None:
            return False
        return self.trapped(state) if callable(self.trapped) else state in self.trapped


def to_graphviz(graph: StateGraph, theme: ThemeName = "light") -> graphviz.Digraph:
    """Return a state graph as a ``graphviz.Digraph``, with the path in thick lines and other states pale."""
    import graphviz

    colours = THEMES["light" if theme == "auto" else theme]
    length = sum(state.position is not None for state in graph.states)
    runs_right = length <= _MAX_HORIZONTAL_STATES
    drawing = graphviz.Digraph(name="states")
    drawing.attr(rankdir="LR" if runs_right else "TB", bgcolor=colours.background)
    drawing.attr(nodesep="0.25", ranksep="0.55", pad="0.25", splines="spline")
    drawing.attr(label=_title(graph.title), labelloc="t", labeljust="l")
    title = colours.fault if graph.is_violation else colours.ink
    drawing.attr(fontname="Helvetica-Bold", fontsize="15", fontcolor=title)
    drawing.attr(
        "node", fontname="Helvetica", fontsize="11", shape="box", style="rounded,filled", margin="0.13,0.08"
    )
    drawing.attr("edge", fontname="Helvetica", fontsize="10.5", arrowsize="0.7")
    for state in graph.states:
        drawing.node(f"s{state.key}", _label(state, graph.more), **_node_style(state, colours))
    for key, number in graph.more.items():
        if graph.states[key].position is None:
            continue  # an off-path state has the count in its label, to keep the graph small
        style = {"shape": "plaintext", "style": "", "fontsize": "9", "margin": "0.03,0.01", "height": "0.2"}
        drawing.node(f"more{key}", f"… {number} more", fontcolor=colours.soft, **style)
        drawing.edge(f"s{key}", f"more{key}", color=colours.line, style="dotted", arrowhead="none")
    arrows: dict[tuple[int, int, int | None], list[str]] = {}
    for edge in graph.edges:
        # Off-path steps between the same two states share an arrow.
        arrows.setdefault((edge.source, edge.target, edge.step), []).append(edge.label)
    introduced = {state.key for state in graph.states if state.position is not None}
    for (source, target, step), labels in arrows.items():
        style = _edge_style(graph, colours, source, target, step)
        if step is None and target in introduced:
            # Only the path and the first arrow to each off-path state affect the layout.
            style["constraint"] = "false"
        introduced.add(target)
        drawing.edge(f"s{source}", f"s{target}", label=_edge_label(labels, step, runs_right), **style)
    return drawing


def _literal_label(lines: Iterable[str], end: str = "") -> str:
    """Return lines as a Graphviz label, with all special characters escaped."""
    import graphviz

    # Escape each line separately, because backslashes separate and align lines. nohtml keeps "<...>" from being parsed
    # as an HTML-like label.
    written = [graphviz.escape(_ENTITY.sub("&amp;", printable(line))) for line in lines]
    label: str = graphviz.nohtml((end or "\\n").join(written) + end)
    return label


def _title(title: str) -> str:
    # Lines that end in \l are left-aligned whatever the font metrics. The WebAssembly build underestimates the width of
    # bold type, so pad with spaces.
    lines = [f"{line}      " for line in textwrap.wrap(title, _TITLE_CHARS)]
    return _literal_label([*lines, " "], end="\\l") if lines else ""


def _label(state: GraphState, more: Mapping[int, int]) -> str:
    """Return a state's label: its index on the path, its components, its status, and the number of omitted steps."""
    number = [] if state.position is None else [f"({state.position})"]
    # Do not mark changes if there is only one component.
    changed = state.changed if len(state.parts) > 1 else frozenset()
    lines = [f"{'● ' if name in changed else ''}{name} {value}".strip() for name, value in state.parts]
    if state.is_trapped:
        lines.append("goal unreachable")
    elif state.is_broken:
        lines.append("violated here")
    if state.position is None and state.key in more:
        steps = counted(more[state.key], "more step")
        lines.append(f"… {steps}")
    return _literal_label([*number, *map(_cut, lines)])


def _cut(line: str) -> str:
    return truncate(printable(line), _PART_CHARS)


def _edge_label(labels: Sequence[str], step: int | None, runs_right: bool) -> str:
    words = labels if step is None else [f"{step}. {labels[0]}"]
    lines = [line for label in words for line in _wrap_evenly(label)]
    # Add padding, because Graphviz puts labels too close to thick arrows.
    return _literal_label(
        [*lines, " "] if runs_right and step is not None else [f"  {line}" for line in lines]
    )


def _wrap_evenly(label: str) -> list[str]:
    """Wrap a label into the fewest lines, of about equal length."""
    lines = textwrap.wrap(label, _LABEL_CHARS, break_on_hyphens=False)
    for width in range(_LABEL_CHARS - 1, 0, -1):
        narrower = textwrap.wrap(label, width, break_long_words=False, break_on_hyphens=False)
        if len(narrower) > len(lines) or max(map(len, narrower), default=0) > width:
            break
        lines = narrower
    return lines


def _node_style(state: GraphState, colours: Theme) -> dict[str, str]:
    if state.position is None:
        return {
            "fillcolor": colours.background,
            "color": colours.fault if state.is_trapped else colours.line,
            "fontcolor": colours.soft,
            "fontsize": "9.5",
            "style": "rounded,filled,dashed" if state.is_trapped else "rounded,filled",
        }
    style = {"fontcolor": colours.ink, "penwidth": "2.4" if state.is_broken else "1.6", "group": "path"}
    if state.is_broken or state.is_trapped:
        return style | {"fillcolor": colours.glow, "color": colours.fault}
    shade = colours.tones["wait" if state.position else "idle"]
    return style | {"fillcolor": shade.fill, "color": shade.edge}


def _edge_style(
    graph: StateGraph, colours: Theme, source: int, target: int, step: int | None
) -> dict[str, str]:
    end, start = graph.states[target], graph.states[source]
    if step is not None:
        breaks = not start.is_trapped if end.is_trapped else end.is_broken
        colour = colours.fault if breaks else colours.tones["wait"].edge
        return {"color": colour, "fontcolor": colours.ink, "penwidth": "2.4", "weight": "50"}
    if end.is_trapped:
        return {"color": colours.fault, "fontcolor": colours.soft, "style": "dashed"}
    return {"color": colours.line, "fontcolor": colours.soft}


def save_graph(graph: StateGraph, path: str | Path, theme: ThemeName = "light") -> Path:
    """Save a state graph in the format that the suffix selects, as ``render.save`` does.

    Raises:
        UsageError: for another format, or one that needs a program that is missing.
        OSError: if the file cannot be written.
    """
    path = Path(path)
    suffix = checked_suffix(path)
    source = to_graphviz(graph, theme).source
    make: Mapping[str, Callable[[], bytes]] = {
        ".svg": lambda: graphviz_svg(source).encode(),
        ".png": lambda: svg_to_png(graphviz_svg(source), scale=1.5),
        ".pdf": lambda: svg_to_pdf(graphviz_svg(source)),
    }
    content = make[suffix]() if suffix in make else source.encode()
    write_file(path, content)
    return path
