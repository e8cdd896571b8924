"""Saves the state graph of a check, for ``--graph`` and ``Report.draw_graph``."""

from __future__ import annotations

from pathlib import Path

from everyway.answer.state_space import whole_space
from everyway.counterexamples.drawing.run_graph_svg import save_run_graph
from everyway.counterexamples.drawing.stategraph import NotDrawable, save_graph
from everyway.counterexamples.drawing.theme import ThemeName
from everyway.counterexamples.trace import Trace
from everyway.explorer import Check, Statistics
from everyway.support.naming import counted


def save_state_graph(
    check: Check, trace: Trace | None, path: Path, theme: ThemeName, statistics: Statistics | None = None
) -> str:
    """Save the whole state space if it is small, and otherwise the states of the run. Return what was drawn.

    Raises ``NotDrawable`` if the space is too large and there is no run.
    """
    try:
        graph = whole_space(check, trace)
        save_graph(graph, path, theme)
    except NotDrawable as reason:
        if trace is None:
            raise
        save_run_graph(trace, path, theme)
        advice = "" if check.time_mode.is_timed else "; to draw it all, check a smaller model"
        return f"only the states of this run, because {reason}{advice}"
    return f"all {counted(len(graph.states), 'state')}{_explain_count(len(graph.states), statistics)}"


def _explain_count(drawn: int, statistics: Statistics | None) -> str:
    """Return why a search has counted fewer states than its graph has, as a clause; empty if it has not."""
    if statistics is None or statistics.states >= drawn:
        return ""
    if statistics.alike:
        return f", without the check's symmetry of {statistics.alike}"
    if statistics.is_reduced or statistics.engine == "reduced":
        return ", without the check's reductions"
    return f", of which the check visited {statistics.states}"
