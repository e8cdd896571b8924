"""Why a run broke its promise, as a value that every report shows: the terminal, pytest, JSON and the page."""

from __future__ import annotations

from collections.abc import Iterator

from attrs import frozen

from everyway.language.naming import enumerated

from .story import describe_write
from .trace import Trace

MAX_CAUSES = 6
"""Of more steps that broke a promise, the last ones are listed."""


@frozen
class Need:
    """One thing that happened in the run, and whether the promise can break without it."""

    what: str
    """E.g. "a crash"."""
    without: str
    """E.g. "without one"."""
    outcome: str
    """What the promise does without it: "holds", "violated", or "unknown" if there was no time to decide it."""
    states: int
    """How many states that check visited."""
    length: int | None = None
    """If the promise breaks without it as well: in how many steps."""

    def __str__(self) -> str:
        if self.outcome == "holds":
            return f"{self.what}: {self.without} the promise holds in all {self.states:,} states"
        if self.outcome == "violated":
            return f"not {self.what}: {self.without} the promise breaks too, in {self.length} steps"
        return f"{self.what}: whether the promise breaks {self.without} was not worked out"


@frozen
class Explanation:
    """Why a run broke its promise."""

    mistake: str = ""
    """What the variant that was checked does otherwise than its protocol; empty if it is none."""
    is_wrong: bool = False
    """Whether the variant is known to be wrong."""
    needs: tuple[Need, ...] = ()
    ways_out: tuple[tuple[str, ...], ...] | None = None
    """Before each step the other steps after which the promise could never have been broken, under the bounds of the
    check; None if that was not worked out. Faults do not count: they would save it only by being spent."""

    @property
    def last_way_out(self) -> tuple[int, str] | None:
        """The last step before which there was a way out, by its number, and that way."""
        found = [(number, ways[0]) for number, ways in enumerate(self.ways_out or (), 1) if ways]
        return found[-1] if found else None

    def facts(self, trace: Trace) -> Iterator[tuple[str, list[str]]]:
        """Yield everything as lines of text, each list below a heading."""
        if trace.blame:
            told = [
                f"step {number}: {words}" if number else f"at the start: {words}"
                for number, words in blamed_steps(trace)
            ]
            yield "what broke it", told
        if self.mistake:
            yield "the mistake" if self.is_wrong else "the variant", [self.mistake]
        if self.needs:
            yield "what it took", [str(need) for need in self.needs]
        if self.last_way_out is not None:
            number, way = self.last_way_out
            yield "last way out", [f"before step {number}: {way}"]
        elif trace.is_violation and trace.loop is None and trace.steps:
            none = "none: after every other step the promise could still have been broken later"
            yield "last way out", ["not worked out" if self.ways_out is None else none]


def blamed_steps(trace: Trace) -> Iterator[tuple[int, str]]:
    """Yield the steps that broke a run's promise, each with what it wrote or did; 0 is the start."""
    steps = sorted({cause.step for cause in trace.blame})
    for number in steps[-MAX_CAUSES:]:
        wrote = [describe_write(cause) for cause in trace.blame if cause.step == number and cause.value]
        story = (trace.steps[number - 1].story or trace.steps[number - 1].text) if number else ""
        yield number, enumerated(wrote) if wrote else story
