"""Exports a trace in the DOT language, with a node for each step and an edge for each direct happened-before relation.

Nodes have the positions of the SVG picture, which ``neato -n2`` keeps. Other Graphviz engines choose their own layout.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from everyway.counterexamples.trace import Trace
from everyway.support.naming import truncate
from everyway.support.printable import printable, with_ordered_arrows

from .annotations import step_notes
from .layout import PAD, STORY_WIDTH, lay_out
from .theme import THEMES, ThemeName

if TYPE_CHECKING:
    import graphviz

MAX_LABEL_CHARS = 1_000
"""Graphviz 2.43 rejects a string of more than 16,384 bytes, and an escaped character takes several."""


def to_graphviz(trace: Trace, theme: ThemeName = "light") -> graphviz.Digraph:
    """Return a trace as a graph with fixed node positions."""
    import graphviz

    layout, colours = lay_out(trace, is_folded=False), THEMES[theme]
    graph = graphviz.Digraph(name="counterexample", engine="neato")
    graph.attr(label=escaped(trace.with_faults(trace.sentence)), labelloc="t", splines="line")
    graph.attr(bgcolor=colours.background, fontcolor=colours.ink, fontname="Helvetica")
    graph.attr("node", shape="box", style="rounded,filled", fontname="Helvetica", fontsize="11")
    graph.attr("edge", fontname="Helvetica", fontsize="10", color=colours.arrow, fontcolor=colours.ink)

    def node(name: str, words: str, x: float, row: float, tone: str, edge: str = "") -> None:
        shade = next(shade for known, shade in colours.tones.items() if known == tone)
        place = f"{x:.0f},{layout.end - layout.y(row):.0f}!"
        colour = {"fillcolor": shade.fill, "fontcolor": shade.ink, "color": edge or shade.edge}
        graph.node(name, escaped(words), pos=place, **colour)

    for number, lifeline in enumerate(trace.lifelines, 1):
        words = f"{lifeline.node}, {lifeline.role}: {trace.initial[lifeline.node]}"
        node(f"start {number}", words, layout.columns[lifeline.node], -0.2, "idle")
    blamed = step_notes(trace)
    for step in trace.steps:
        words = f"{step.number}. {step.label or step.note or step.description}"
        words += f" ({', '.join(step.writes)})" if step.writes else ""
        x = layout.columns.get(step.node or "", PAD + STORY_WIDTH / 2)
        tone = trace.tones.get(step.label, "idle")
        node(f"step {step.number}", words, x, step.number, tone, colours.fault * (step.number in blamed))
        message = trace.messages[step.message] if step.message is not None else None
        for cause in step.causes:
            label = message.label if message is not None and message.sent_by == cause else ""
            graph.edge(f"step {cause}", f"step {step.number}", label=escaped(label))
    return graph


def escaped(text: str) -> str:
    """Shorten text, and escape it so that Graphviz interprets no HTML-like labels, backslashes or entities in it."""
    import graphviz

    text = truncate(printable(text), MAX_LABEL_CHARS)
    # The result is a str subclass that keeps "<idle>" from being parsed as an HTML-like label; str() would lose that.
    found: str = graphviz.escape(with_ordered_arrows(text).replace("&", "&amp;"))
    return found
