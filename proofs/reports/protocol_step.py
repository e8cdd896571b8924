"""Draws the step that a proof could not exclude: the state before it, and what it changes."""

from pathlib import Path

import graphviz

from everyway.counterexamples.drawing.converters import graphviz_svg, svg_to_png
from everyway.counterexamples.drawing.digraph import escaped
from everyway.counterexamples.drawing.theme import Theme
from everyway.proofs.protocols.attempt import Attempt
from everyway.proofs.reports.picture import validate_suffix
from everyway.support.output_files import write_file


def save_step(attempt: Attempt, promise: str, path: Path, colours: Theme) -> None:
    """Save an attempt's step as SVG or PNG."""
    graph, font = graphviz.Digraph(), {"fontname": "Helvetica", "fontcolor": colours.ink, "fontsize": "12"}
    title = escaped(f"'{promise}' is not proved. The state below may be unreachable.")
    graph.attr(label=title, labelloc="t", rankdir="LR", bgcolor=colours.background, pad="0.2", **font)
    graph.attr("node", shape="box", style="rounded", color=colours.soft, margin="0.15", **font)

    def box(heading: str, lines: list[str]) -> None:
        graph.node(heading, "".join(escaped(one) + r"\l" for one in (heading, " ", *lines)))

    box("State", [f"{name}: {old}" for name, old, _ in attempt.step if old != "-"])
    if attempt.action:
        changes = {name: "gone" if new == "-" else new for name, old, new in attempt.step if old != new}
        box("Changes", [f"{name}: {new}" for name, new in changes.items()])
        graph.edge("State", "Changes", escaped(attempt.action), color=colours.fault, **font)
    svg = graphviz_svg(graph.source)
    write_file(path, svg if validate_suffix(path) == ".svg" else svg_to_png(svg))
