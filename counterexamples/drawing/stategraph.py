"""Draws the state graph around a counterexample.

Graphviz does the layout. It puts the label of an edge beside the edge, where it may be nearer to another one. So each
step is a node of its own, and its arrow runs through its text.

The WebAssembly build does not support HTML-like labels, so labels are plain text, and a changed component is marked
with a dot instead of bold type.
"""

from __future__ import annotations

import re
import textwrap
from collections import Counter, defaultdict
from collections.abc import Callable, Container, Hashable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import attrs
from attrs import define, field, frozen

from everyway.counterexamples.expressions import inherits_str
from everyway.counterexamples.labels import message_label
from everyway.counterexamples.parts import Parts, parts_of, values_of
from everyway.counterexamples.render import checked_suffix
from everyway.language.action import is_fault
from everyway.language.network import Network
from everyway.language.node import Node
from everyway.language.transition_system import TransitionSystem
from everyway.language.world import World
from everyway.support.naming import counted
from everyway.support.output_files import write_file
from everyway.support.printable import printable

from .converters import graphviz_svg, svg_to_pdf, svg_to_png
from .theme import THEMES, Theme, ThemeName

if TYPE_CHECKING:
    import graphviz

_MAX_HORIZONTAL_STATES = 4
"""A path of up to this many states runs from left to right, a longer one from top to bottom."""
_LABEL_CHARS, _PART_CHARS, _TITLE_CHARS = 28, 36, 80
"""Maximum characters per line of an edge label, a state's component, and the title."""

_MAX_PART_LINES = 5
_MAX_PARTS_OFF_PATH = 4
"""An off-path state with more components shows only those that its step has changed."""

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
    loop: int | None = None
    """For a liveness property, the number of steps before the loop; all steps if the run stops instead."""


def parts_with_network(state: Any) -> Parts:
    """Return the components of a state, and what else tells worlds apart: the messages in flight and a partition."""
    if not isinstance(state, World):
        return parts_of(state)
    parts = list(parts_of(state))
    for position, node in enumerate(state):
        if (
            inherits_str(node, Node) and str(node) == "-"
        ):  # that label lists the fields that differ from their defaults
            words = "(default values)" if values_of(node) else ""
            parts[position] = (node.id, parts[position][1].replace("-", words, 1).strip())
    if state.is_partitioned:
        parts.append(("partition:", " | ".join(", ".join(side) for side in state.sides)))
    if state.cut_links:
        parts.append(("cut:", ", ".join(f"{sender} to {to}" for sender, to in sorted(state.cut_links))))
    receivers: dict[str, Counter[str]] = defaultdict(Counter)
    for envelope in state.in_flight():
        receivers[message_label(envelope.message).partition(" ")[0]][envelope.to] += 1
    if receivers and state.network is Network.SET:  # it keeps every message
        parts.append(("sent:", counted(len(state.in_flight()), "message")))
    elif receivers:
        messages = "; ".join(f"{name} to {_list_receivers(nodes)}" for name, nodes in receivers.items())
        parts.append(("in flight:", messages))
    return tuple(parts)


def _list_receivers(counts: Counter[str]) -> str:
    return ", ".join(node if count == 1 else f"{node}×{count}" for node, count in counts.items())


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
    loop: int | None = None,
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
        loop: as in ``StateGraph``.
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
    return StateGraph(title, tuple(drawing.states), tuple(drawing.edges), drawing.more, is_violation, loop)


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
        changed = frozenset(name for name, _ in {*parts} ^ {*old})
        self.states.append(GraphState(key, parts, changed, position, is_broken, self._is_trapped(state)))

    def add_edge(self, before: Any, action: Any, after: Any, step: int | None = None) -> None:
        self.edges.append(GraphEdge(self.keys[before], self.keys[after], self.label(action), step))

    def omit_steps(self, state: Any, steps: int) -> None:
        """Record the number of steps from a state that are not drawn."""
        if steps > 0:
            self.more[self.keys[state]] = steps

    def _is_trapped(self, state: Any) -> bool:
        if self.trapped is None:
            return False
        return self.trapped(state) if callable(self.trapped) else state in self.trapped


def to_graphviz(graph: StateGraph, theme: ThemeName = "light") -> graphviz.Digraph:
    """Return a state graph as a ``graphviz.Digraph``, with the path in thick lines and other states pale."""
    import graphviz

    colours = THEMES["light" if theme == "auto" else theme]
    length = sum(state.position is not None for state in graph.states)
    drawing = graphviz.Digraph(name="states")
    runs_right = length <= _MAX_HORIZONTAL_STATES
    drawing.attr(rankdir="LR" if runs_right else "TB", bgcolor=colours.background)
    drawing.attr(nodesep="0.25", ranksep="0.36", pad="0.25", splines="spline")
    drawing.attr(label=_title(graph.title), labelloc="t", labeljust="l")
    title = colours.fault if graph.is_violation or graph.loop is not None else colours.ink
    drawing.attr(fontname="Helvetica-Bold", fontsize="15", fontcolor=title)
    drawing.attr(
        "node", fontname="Helvetica", fontsize="11", shape="box", style="rounded,filled", margin="0.13,0.08"
    )
    drawing.attr("edge", arrowsize="0.7")
    labels = [_label(state, graph) for state in graph.states]
    for state, label in zip(graph.states, labels, strict=True):
        drawing.node(f"s{state.key}", label, **_node_style(state, graph, colours))
    _add_steps(drawing, graph, colours, runs_right=runs_right)
    if any("● " in label for label in labels):
        legend = _literal_label(["● marks what the step", "into a state has changed"])
        drawing.node("legend", legend, style="rounded", color=colours.background, fontcolor=colours.soft)
    return drawing


def _add_steps(drawing: graphviz.Digraph, graph: StateGraph, colours: Theme, *, runs_right: bool) -> None:
    """Add each step as a text between two edges. All edges lead forwards, so that Graphviz makes room for them."""
    arrows: dict[tuple[int, int, int | None], list[str]] = {}
    for edge in graph.edges:
        # Off-path steps between the same two states share an arrow.
        arrows.setdefault((edge.source, edge.target, edge.step), []).append(edge.label)
    enters, leaves = ("w", "e") if runs_right else ("n", "s")
    for number, ((source, target, step), labels) in enumerate(arrows.items()):
        name, before, after = f"a{number}", f"s{source}", f"s{target}"
        style, text_style = _edge_style(graph, colours, source, target, step), _step_style(colours, step)
        start, end = graph.states[source].position, graph.states[target].position
        if step is None and end is not None:
            # An arrow to another place of the path would cross the whole picture, so it ends in a reference.
            drawing.node(name, _step_label(graph, labels, step, f"leads to ({end})"), **text_style)
            drawing.edge(before, name, headport=enters, **style)
            continue
        is_straight = step is not None and end == step
        if is_straight:
            style["weight"], text_style["group"] = "50", "path"
        drawing.node(name, _step_label(graph, labels, step), **text_style)
        if source == target:
            drawing.edge(before, name, dir="none", **style)
            drawing.edge(after, name, dir="back", **style)
        elif start is not None and end is not None and end < start:
            drawing.edge(after, name, dir="back", headport=enters, **style)
            drawing.edge(name, before, dir="none", tailport=leaves, **style)
        else:
            drawing.edge(before, name, dir="none", headport=enters, **style)
            drawing.edge(name, after, tailport=leaves, **style)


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
    # bold type by up to a fifth, so pad with spaces, which are half as wide as letters.
    lines = [line + " " * (len(line) // 2) for line in textwrap.wrap(title, _TITLE_CHARS)]
    return _literal_label([*lines, " "], end="\\l") if lines else ""


def _label(state: GraphState, graph: StateGraph) -> str:
    """Return a state's label: its index on the path, its components, its status, and the number of omitted steps."""
    lines = [] if state.position is None else [f"({state.position})"]
    parts = state.parts
    if state.position is None and len({*dict(parts), *state.changed}) > _MAX_PARTS_OFF_PATH:
        parts = tuple(part for part in parts if part[0] in state.changed)
    for name, value in parts:
        mark = "● " if name in state.changed and len(state.parts) > 1 else ""
        lines += _wrap_part(f"{mark}{name} {value}".strip())
    lines += [f"● {name} none" for name in sorted(state.changed - dict(state.parts).keys())]
    if len(parts) < len(state.parts):
        lines.append("the rest as before" if state.changed else "the same labels as before")
    if state.is_trapped:
        lines.append("goal unreachable")
    elif state.is_broken:
        lines.append("violated here")
    if _is_final(state, graph):
        lines.append("may stay here forever")
    elif graph.loop is not None and state.key == _key_after(graph, graph.loop):
        lines.append("the loop begins here")
    if state.key in graph.more:
        lines.append(f"… {counted(graph.more[state.key], 'more step')}")
    return _literal_label(lines)


def _is_final(state: GraphState, graph: StateGraph) -> bool:
    """Return whether the counterexample of a liveness property stops in a state, instead of looping."""
    if graph.loop is None or _key_after(graph, graph.loop + 1) is not None:
        return False
    return state.key == _key_after(graph, graph.loop)


def _key_after(graph: StateGraph, steps: int) -> int | None:
    """Return the key of the state after some steps of the path; None beyond its end."""
    return next((edge.target for edge in graph.edges if edge.step == steps), None if steps else 0)


def _wrap_part(text: str) -> list[str]:
    """Wrap a component, if possible only after its semicolons."""
    items = re.split("(?<=;) ", printable(text)) if len(text) > _PART_CHARS else [printable(text)]
    lines = [line for item in items for line in textwrap.wrap(item, _PART_CHARS, break_on_hyphens=False)]
    return lines if len(lines) <= _MAX_PART_LINES else [*lines[: _MAX_PART_LINES - 1], "…"]


def _step_label(graph: StateGraph, labels: Sequence[str], step: int | None, *more: str) -> str:
    if step is None:
        texts = [labels[0], *(f"or {label}" for label in labels[1:])]
    else:
        texts = [f"{step}. {labels[0]}" + (" (loop)" if _is_in_loop(graph, step) else "")]
    return _literal_label(line for text in (*texts, *more) for line in _wrap_evenly(text))


def _is_in_loop(graph: StateGraph, step: int) -> bool:
    return graph.loop is not None and step > graph.loop


def _wrap_evenly(label: str) -> list[str]:
    """Wrap a label into the fewest lines, of about equal length."""
    lines = textwrap.wrap(label, _LABEL_CHARS, break_on_hyphens=False)
    for width in range(_LABEL_CHARS - 1, 0, -1):
        narrower = textwrap.wrap(label, width, break_long_words=False, break_on_hyphens=False)
        if len(narrower) > len(lines) or max(map(len, narrower), default=0) > width:
            break
        lines = narrower
    return lines


def _node_style(state: GraphState, graph: StateGraph, colours: Theme) -> dict[str, str]:
    if state.position is None:
        return {
            "fillcolor": colours.background,
            "color": colours.fault if state.is_trapped else colours.tones["idle"].edge,
            "fontcolor": colours.soft,
            "fontsize": "9.5",
            "style": "rounded,filled,dashed" if state.is_trapped else "rounded,filled",
        }
    style = {"fontcolor": colours.ink, "penwidth": "2.4" if state.is_broken else "1.6", "group": "path"}
    if state.is_broken or state.is_trapped or _is_final(state, graph):
        return style | {"fillcolor": colours.glow, "color": colours.fault}
    shade = colours.tones["wait" if state.position else "idle"]
    return style | {"fillcolor": shade.fill, "color": shade.edge}


def _step_style(colours: Theme, step: int | None) -> dict[str, str]:
    """Return the attributes of the node that carries the text of a step. Its arrow ends close to the text."""
    ink, size = (colours.soft, "9.5") if step is None else (colours.ink, "11")
    frame = {"style": "filled", "fillcolor": colours.card, "color": colours.line, "penwidth": "0.6"}
    return frame | {"fontcolor": ink, "fontsize": size, "margin": "0.08,0.04", "height": "0", "width": "0"}


def _edge_style(
    graph: StateGraph, colours: Theme, source: int, target: int, step: int | None
) -> dict[str, str]:
    end, start = graph.states[target], graph.states[source]
    if step is not None:
        breaks = not start.is_trapped if end.is_trapped else end.is_broken
        colour = colours.fault if breaks or _is_in_loop(graph, step) else colours.tones["wait"].edge
        return {"color": colour, "penwidth": "2.4"}
    if end.is_trapped:
        return {"color": colours.fault, "style": "dashed"}
    return {"color": colours.tones["idle"].edge}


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
