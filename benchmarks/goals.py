"""Performance targets, and whether the measurements reach them."""

from __future__ import annotations

from statistics import median

from attrs import define, field, frozen
from measured import Run


@frozen
class Goal:
    """A measured figure with its target."""

    of: str
    """The benchmark or model to which the figure belongs."""
    what: str
    text: str
    target: str = ""
    is_reached: bool | None = None
    """None if this run cannot decide it."""

    @property
    def verdict(self) -> str:
        """Whether the target is reached, as text."""
        if not self.target:
            return ""
        return {True: "reached", False: "not reached", None: "not judged"}[self.is_reached]


@define
class Goals:
    """The figures of one comparison. Ratios are of medians, with the range over single rounds in brackets.

    Contestants that did not run are omitted.
    """

    title: str
    runs: dict[str, list[Run]]
    is_judged: bool
    """Whether the models have the sizes for which the targets are defined."""
    all: list[Goal] = field(factory=list)

    def faster(self, one: str, other: str, at_least: float | None = None) -> None:
        """Add the speedup of one contestant over another."""
        if one not in self.runs or other not in self.runs:
            return
        numerators, denominators = ([run.seconds for run in self.runs[name]] for name in (other, one))
        value = median(numerators) / median(denominators)
        each = [ours / theirs for ours, theirs in zip(numerators, denominators, strict=True)]
        reached = value >= at_least if at_least and self.is_judged else None
        text, target = f"{value:.2f} ({min(each):.2f}–{max(each):.2f})", f"≥ {at_least:g}" if at_least else ""
        self.all.append(Goal(self.title, f"{one}: times as fast as {other}", text, target, reached))

    def small(self, name: str, at_most: float | None = None) -> None:
        """Add a contestant's memory use per state."""
        if name not in self.runs:
            return
        value = median(run.bytes_per_state or 0 for run in self.runs[name])
        target = f"≤ {at_most:g}" if at_most else ""
        reached = value <= at_most if at_most and self.is_judged else None
        self.all.append(Goal(self.title, f"{name}: bytes per state", f"{value:.1f}", target, reached))
