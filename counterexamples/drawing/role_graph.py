"""The boxes and arrows of a role's state machine, and their layout by Graphviz.

As in ``stategraph.py``, the text of an arrow is a node, so that it cannot be mistaken for that of another arrow. Steps
that stay in a state are listed inside its box. One point of Graphviz is one pixel.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Literal
from xml.etree import ElementTree

from attrs import frozen

from everyway.counterexamples.roles.machines import RoleMachine, Transition
from everyway.counterexamples.wording.metrics import text_width, wrapped

from .canvas import size_of
from .converters import graphviz_svg
from .digraph import escaped
from .theme import Theme

if TYPE_CHECKING:
    import graphviz

NAME_SIZE, TEXT_SIZE, LINE_HEIGHT, NAME_HEIGHT = 13.0, 11.5, 15.0, 28.0
_START_DIAMETER, _POINTS_PER_INCH = 10.0, 72
_MAX_GUARD_WIDTH = 190.0


def lines_of(transition: Transition) -> list[str]:
    """Return the text of an arrow: its label, and below that its guard in brackets."""
    guard = wrapped(f"[{transition.guard}]", TEXT_SIZE, _MAX_GUARD_WIDTH) if transition.guard else []
    return [transition.label, *guard]


def describe_omitted(machine: RoleMachine) -> str:
    """Return the line that names the handlers without a transition; empty if there are none."""
    return f"Not drawn: {', '.join(machine.omitted)}" if machine.omitted else ""


@frozen
class Box:
    """A node of the graph."""

    kind: Literal["start", "state", "unreached", "label"]
    name: str = ""
    transitions: tuple[Transition, ...] = ()

    @property
    def size(self) -> tuple[float, float]:
        """The width and the height."""
        if self.kind == "start":
            return _START_DIAMETER, _START_DIAMETER
        lines = [line for transition in self.transitions for line in lines_of(transition)]
        width = max((text_width(line, TEXT_SIZE) for line in lines), default=0)
        height = LINE_HEIGHT * len(lines)
        if self.kind == "label":
            return width + 4, height + 2
        width = max(width, text_width(self.name, NAME_SIZE, bold=True))
        return width + 22, NAME_HEIGHT + (height + 8 if height else 0)


@frozen
class Link:
    """An edge from a box to one further down, by their indices."""

    upper: int
    lower: int
    head: Literal["forward", "back", "none"]
    needs_fault: bool = False


@frozen
class Placement:
    """What Graphviz has computed. Its y coordinates run from ``-height`` to 0."""

    width: float
    height: float
    centres: Sequence[tuple[float, float]]
    """For each box."""
    curves: Sequence[tuple[str, str]]
    """For each link, its SVG path and the points of its arrowhead, if it has one."""


class RoleGraph:
    """The graph of one machine."""

    def __init__(self, machine: RoleMachine) -> None:
        self.machine = machine
        self.boxes: list[Box] = []
        self.links: list[Link] = []
        states = _top_down(machine)
        for state in states:
            loops = (step for step in machine.transitions if step.source == step.target == state)
            self.boxes.append(Box("state", state, tuple(loops)))
        for state in machine.initial if machine.fields else ():
            self.links.append(Link(len(self.boxes), states.index(state), "forward"))
            self.boxes.append(Box("start"))
        arrows: dict[tuple[int, int, bool], list[Transition]] = defaultdict(list)
        for step in machine.transitions:
            if step.source != step.target:
                arrows[states.index(step.source), states.index(step.target), step.needs_fault].append(step)
        for (source, target, _), transitions in sorted(arrows.items()):
            self._add_arrow(source, target, transitions)
        self.boxes += [Box("unreached", state) for state in machine.unreached]

    def _add_arrow(self, source: int, target: int, transitions: Sequence[Transition]) -> None:
        label, needs_fault = len(self.boxes), all(step.needs_fault for step in transitions)
        self.boxes.append(Box("label", transitions=tuple(transitions)))
        if source < target:
            self.links += [
                Link(source, label, "none", needs_fault),
                Link(label, target, "forward", needs_fault),
            ]
        else:
            self.links += [Link(target, label, "back", needs_fault), Link(label, source, "none", needs_fault)]

    def place(self) -> Placement:
        """Let Graphviz position empty boxes of the right sizes, and route the links."""
        import graphviz

        graph = graphviz.Digraph(graph_attr={"nodesep": "0.4", "ranksep": "0.3", "pad": "0"})
        graph.attr("node", shape="box", fixedsize="true", label=" ", fontsize="1", margin="0")
        for index, box in enumerate(self.boxes):
            width, height = (f"{pixels / _POINTS_PER_INCH:.3f}" for pixels in box.size)
            graph.node(str(index), id=f"box{index}", width=width, height=height)
        for index, link in enumerate(self.links):
            port = {"tailport": "s"} if self.boxes[link.upper].kind != "state" else {"headport": "n"}
            weight = "1" if link.needs_fault else "4"
            ends = str(link.upper), str(link.lower)
            graph.edge(*ends, id=f"link{index}", dir=link.head, arrowsize="0.8", weight=weight, **port)
        svg = graphviz_svg(graph.source)
        groups = {group.get("id"): group for group in ElementTree.fromstring(svg).iterfind(".//{*}g")}

        def read(group: str, element: str, attribute: str) -> str:
            return " ".join(part.attrib[attribute] for part in groups[group].iterfind(f"{{*}}{element}"))

        centres = [_centre(read(f"box{index}", "polygon", "points")) for index in range(len(self.boxes))]
        links = (f"link{index}" for index in range(len(self.links)))
        curves = [(read(link, "path", "d"), read(link, "polygon", "points")) for link in links]
        return Placement(*size_of(svg), centres, curves)

    def as_cluster(self, name: str, colours: Theme) -> graphviz.Digraph:
        """Return the graph with its texts, for other programs to draw."""
        import graphviz

        cluster = graphviz.Digraph(f"cluster_{name}")
        title = " · ".join(filter(None, [self.machine.role, describe_omitted(self.machine)]))
        cluster.attr(label=escaped(title), color=colours.line, labelloc="t")
        styles = {
            "start": {"shape": "point"},
            "state": {"shape": "box", "style": "rounded"},
            "unreached": {"shape": "box", "style": "rounded,dotted"},
            "label": {"shape": "plain"},
        }
        for index, box in enumerate(self.boxes):
            lines = filter(None, [box.name, *map(self._describe, box.transitions)])
            cluster.node(
                f"{name}_{index}", "".join(f"{escaped(line)}\\n" for line in lines), **styles[box.kind]
            )
        for link in self.links:
            style = (
                {"style": "dashed", "color": colours.fault} if link.needs_fault else {"color": colours.arrow}
            )
            cluster.edge(f"{name}_{link.upper}", f"{name}_{link.lower}", dir=link.head, **style)
        return cluster

    def _describe(self, step: Transition) -> str:
        text = f"{step.label} [{step.guard}]" if step.guard else step.label
        if step.changes and not self.machine.fields:
            text += f"; changes {', '.join(step.changes)}"
        return f"{text} (fault)" if step.needs_fault else text


def _centre(points: str) -> tuple[float, float]:
    numbers = [float(number) for number in re.split("[ ,]", points)]
    xs, ys = numbers[0::2], numbers[1::2]
    return (min(xs) + max(xs)) / 2, (min(ys) + max(ys)) / 2


def _top_down(machine: RoleMachine) -> list[str]:
    """Return the states in reverse postorder, in which only the steps that close a cycle lead backwards."""
    steps = sorted(machine.transitions, key=lambda step: step.needs_fault)
    seen: set[str] = set()
    finished: list[str] = []

    def visit(states: Iterable[str]) -> None:
        for state in states:
            if state not in seen:
                seen.add(state)
                visit(step.target for step in steps if step.source == state)
                finished.append(state)

    visit(machine.states)
    return finished[::-1]
