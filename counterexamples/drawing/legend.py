"""The legend below a space-time diagram: one entry for each kind of mark that the picture has."""

from __future__ import annotations

from collections.abc import Container, Iterator
from typing import Literal

from attrs import frozen

from everyway.counterexamples.explanation import describe_marked, innocent_writers
from everyway.counterexamples.trace import Trace


@frozen
class LegendEntry:
    """A symbol and its meaning."""

    symbol: Literal["red ring", "amber", "green ring"]
    text: str


def legend_entries(trace: Trace, hidden: Container[int], *, has_ringed_start: bool) -> Iterator[LegendEntry]:
    """Yield the entries for the steps that are not ``hidden`` in a fold."""
    ringed = sorted({number for number, _ in trace.rings if number and number not in hidden})
    subjects = [describe_marked(ringed)] if ringed else []
    if has_ringed_start:
        subjects.append("the state that never changed")
    if subjects:
        yield LegendEntry("red ring", f"Look here first: {', and '.join(subjects)}")
    if any(trace.blamed_edits(number) or trace.blamed_writes(number) for number in innocent_writers(trace)):
        yield LegendEntry("amber", "Another write that is named above")
    if trace.way_out is not None and trace.way_out[0] not in hidden:
        yield LegendEntry("green ring", "The last step with a safe alternative")
