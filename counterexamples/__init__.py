"""From the schedule that an engine found to the picture that a user sees. ``README.md`` has the map."""

from .trace import Trace


def _draw_for_notebook(trace: Trace) -> str:
    from .drawing.svg import to_svg

    return to_svg(trace, "auto")


Trace._repr_html_ = _draw_for_notebook
