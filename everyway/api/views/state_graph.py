"""Saves the state graph of a check, for ``--graph`` and ``Report.draw_graph``."""

from pathlib import Path

from everyway.answer.state_space import whole_space
from everyway.counterexamples.drawing.run_graph_svg import save_run_graph
from everyway.counterexamples.drawing.stategraph import NotDrawable, save_graph
from everyway.counterexamples.drawing.theme import ThemeName
from everyway.counterexamples.trace import Trace
from everyway.explorer import Check
from everyway.support.naming import all_of


def save_state_graph(check: Check, trace: Trace | None, path: Path, theme: ThemeName) -> str:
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
    return f"{all_of(len(graph.states), 'state')}, without symmetry and reductions"
