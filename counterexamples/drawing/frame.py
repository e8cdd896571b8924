"""The text around a picture: the headline and the promise above it, and the conclusion and the scope below."""

from __future__ import annotations

from collections.abc import Sequence

from attrs import frozen

from everyway.counterexamples.trace import Trace

from .canvas import Canvas
from .metrics import clipped, wrapped

PAD = 24.0
"""The margin around a picture, in pixels."""
_HEADLINE_SIZE, _TEXT_SIZE, _SCOPE_SIZE = 19, 12.5, 10.5
_HEADLINE_SPACING, _TEXT_SPACING, _SCOPE_SPACING = 24, 17, 14
_GAP = 10
_MAX_LINES = 8


@frozen
class Frame:
    """The texts, in lines."""

    headline: Sequence[str] = ()
    promise: Sequence[str] = ()
    ending: Sequence[str] = ()
    evidence: Sequence[str] = ()
    scope: Sequence[str] = ()
    is_violation: bool = True

    @classmethod
    def of(cls, trace: Trace, width: float, ending: str) -> Frame:
        """Return the frame for a picture of a trace that is ``width`` pixels wide."""
        room = width - 2 * PAD
        # A sentence that only lists values belongs below the step that wrote them.
        lists_values = trace.is_violation and bool(trace.lead)
        evidence = (trace.sentence, *trace.notes) if lists_values else trace.notes
        if lists_values and trace.loop is not None:  # the sentence includes the ending
            ending, evidence = trace.sentence, trace.notes
        return cls(
            wrapped(trace.lead if lists_values else trace.title, _HEADLINE_SIZE, room - 30, bold=True),
            wrapped(trace.promise, _TEXT_SIZE, room),
            wrapped(ending, _TEXT_SIZE, room, bold=True) if ending else (),
            [line for note in evidence for line in clipped(note, _TEXT_SIZE, room, _MAX_LINES)],
            wrapped(f"{trace.subject} · {trace.summary}", _SCOPE_SIZE, room),
            trace.is_violation,
        )

    @property
    def top(self) -> float:
        """The y coordinate at which the picture begins."""
        return PAD + _HEADLINE_SPACING * len(self.headline) + _TEXT_SPACING * len(self.promise) + _GAP

    @property
    def footer_height(self) -> float:
        """The height of everything below the picture."""
        conclusion = _TEXT_SPACING * (len(self.ending) + len(self.evidence))
        return 2 * _GAP + conclusion + _SCOPE_SPACING * len(self.scope) + PAD

    def paint(self, canvas: Canvas, bottom: float) -> None:
        """Paint the texts around a picture that ends at the y coordinate ``bottom``."""
        theme = canvas.theme
        if self.is_violation:
            canvas.cross(PAD + 8, PAD + 9, 6, theme.fault, 3.4)
        else:
            canvas.tick(PAD + 8, PAD + 9, 7, theme.success, 3.4)
        y = PAD + 16
        for line in self.headline:
            canvas.text(PAD + 28, y, line, _HEADLINE_SIZE, theme.ink, "start", bold=True)
            y += _HEADLINE_SPACING
        for line in self.promise:
            canvas.text(PAD, y - 3, line, _TEXT_SIZE, theme.soft, "start")
            y += _TEXT_SPACING

        y = bottom + _GAP
        for line in self.ending:
            y += _TEXT_SPACING
            canvas.text(PAD, y, line, _TEXT_SIZE, theme.fault, "start", bold=True)
        for line in self.evidence:
            y += _TEXT_SPACING
            canvas.text(PAD, y, line, _TEXT_SIZE, theme.ink, "start")
        for line in self.scope:
            y += _SCOPE_SPACING
            canvas.text(PAD, y + _GAP, line, _SCOPE_SIZE, theme.soft, "start")
