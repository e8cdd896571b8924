"""Builds SVG documents. Symbols are drawn as paths, because many fonts lack those characters."""

from __future__ import annotations

import html
from collections.abc import Sequence
from typing import Literal

from everyway.support.printable import printable

from .metrics import pinned_width, text_width
from .theme import Theme, ThemeName, style_sheet

PAD = 28.0
"""The margin around a picture, in pixels."""

FONTS = "Helvetica, Arial, 'Liberation Sans', sans-serif"
Anchor = Literal["start", "middle", "end"]


def escaped(text: str) -> str:
    """Escape text for use in SVG or HTML, as element content or as an attribute value."""
    return html.escape(printable(text))


class Canvas:
    """The elements of an SVG document, in the order in which they are painted."""

    def __init__(self, theme: Theme) -> None:
        self.theme = theme
        self.elements: list[str] = []

    def add(self, element: str) -> None:
        """Add an element on top of the existing ones."""
        self.elements.append(element)

    def text(
        self,
        x: float,
        y: float,
        words: str,
        size: float = 12.0,
        colour: str | None = None,
        anchor: Anchor = "middle",
        *,
        bold: bool = False,
        italic: bool = False,
        plate: str | None = None,
        lead: str = "",
    ) -> None:
        """Write a line of text with its baseline at ``y``.

        ``plate`` is the colour of a background rectangle, and ``lead`` a prefix of the text that is set in bold.
        """
        if plate:
            width = text_width(words, size, bold=bold) + 4
            left = {"middle": x - width / 2, "start": x - 2, "end": x - width + 2}[anchor]
            self.add(
                f'<rect x="{left:.1f}" y="{y - size * 0.82:.1f}" width="{width:.1f}" height="{size * 1.12:.1f}" '
                f'rx="3" fill="{plate}" opacity=".92"/>'
            )
        style = (' font-weight="bold"' if bold else "") + (' font-style="italic"' if italic else "")
        rest = words[len(lead) :]
        style += pinned_width(
            text_width(lead, size, bold=True) + text_width(" ".join(f".{rest}".split())[1:], size, bold=bold)
        )
        bold_lead = f'<tspan font-weight="bold">{escaped(lead)}</tspan>' if lead else ""
        self.add(
            f'<text x="{x:.1f}" y="{y:.1f}" font-size="{size}" fill="{colour or self.theme.ink}" '
            f'text-anchor="{anchor}"{style}>{bold_lead}{escaped(rest)}</text>'
        )

    def line(
        self, x0: float, y0: float, x1: float, y1: float, colour: str, width: float = 1.6, more: str = ""
    ) -> None:
        """Draw a straight line."""
        self.add(
            f'<line x1="{x0:.1f}" y1="{y0:.1f}" x2="{x1:.1f}" y2="{y1:.1f}" stroke="{colour}" '
            f'stroke-width="{width}"{more}/>'
        )

    def rounded_box(
        self,
        x: float,
        y: float,
        half_width: float,
        half_height: float,
        radius: float,
        fill: str,
        edge: str,
        pen: float,
    ) -> None:
        """Draw a rounded box around a point."""
        self.add(
            f'<rect x="{x - half_width:.1f}" y="{y - half_height:.1f}" width="{2 * half_width:.1f}" '
            f'height="{2 * half_height:.1f}" rx="{radius}" fill="{fill}" stroke="{edge}" stroke-width="{pen}"/>'
        )

    def note(self, left: float, top: float, lines: Sequence[str], size: float) -> None:
        """Write the note of a marked step, on a red background."""
        spacing = size + 2.5
        half_width = max(text_width(line, size) for line in lines) / 2 + 7
        half_height = spacing * len(lines) / 2 + 4
        self.rounded_box(
            left + half_width, top + half_height, half_width, half_height, 5, self.theme.glow, "none", 0
        )
        for number, line in enumerate(lines, 1):
            self.text(left + 7, top + 1 + spacing * number, line, size, self.theme.ink, "start")

    def cross(self, x: float, y: float, radius: float, colour: str, width: float = 2.6) -> None:
        """Draw a cross, the symbol for faults and violations."""
        r = radius
        self.add(
            f'<path d="M{x - r:.1f} {y - r:.1f}l{2 * r} {2 * r}M{x + r:.1f} {y - r:.1f}l{-2 * r} {2 * r}" '
            f'stroke="{colour}" stroke-width="{width}" stroke-linecap="round" fill="none"/>'
        )

    def tick(self, x: float, y: float, radius: float, colour: str, width: float = 3) -> None:
        """Draw a check mark, the symbol for a goal that was reached."""
        r = radius
        self.add(
            f'<path d="M{x - r:.1f} {y:.1f}l{r * 0.7:.1f} {r * 0.8:.1f}l{r * 1.3:.1f} {-r * 1.7:.1f}" '
            f'stroke="{colour}" stroke-width="{width}" stroke-linecap="round" stroke-linejoin="round" fill="none"/>'
        )

    def title(self, headline: str, subject: str, summary: tuple[str, ...], *, is_violation: bool) -> None:
        """Write a headline with its symbol, its subject beside it, and the summary lines below."""
        colour = self.theme.fault if is_violation else self.theme.success
        if is_violation:
            self.cross(PAD + 6, 29, 5, colour, 3)
        else:
            self.tick(PAD + 6, 29, 6, colour)
        self.text(PAD + 22, 35, headline, 18, colour, "start", bold=True)
        after = PAD + 22 + text_width(headline, 18, bold=True) + 14
        self.text(after, 35, subject, 14, self.theme.soft, "start")
        for number, line in enumerate(summary):
            self.text(PAD, 57 + 16 * number, line, 12.5, self.theme.soft, "start")

    def box(
        self,
        left: float,
        top: float,
        right: float,
        bottom: float,
        sentence: tuple[str, ...],
        below: tuple[str, ...],
        *,
        is_violation: bool,
    ) -> None:
        """Draw a box with a symbol, the bold lines of ``sentence``, and the lines ``below``."""
        colour, ground = (
            (self.theme.fault, self.theme.glow)
            if is_violation
            else (self.theme.success, self.theme.success_glow)
        )
        self.add(
            f'<rect x="{left:.1f}" y="{top:.1f}" width="{right - left:.1f}" height="{bottom - top:.1f}" rx="8" '
            f'fill="{ground}" stroke="{colour}" stroke-width="1.4"/>'
        )
        middle = (top + bottom) / 2
        if is_violation:
            self.cross(PAD + 8, middle, 6, colour, 3)
        else:
            self.tick(PAD + 8, middle, 7, colour)
        y = top + 23
        for line in sentence:
            self.text(PAD + 28, y, line, 14, self.theme.ink, "start", bold=True)
            y += 18
        for line in below:
            self.text(PAD + 28, y, line, 12, self.theme.soft, "start")
            y += 16

    def page(
        self, title: str, sentence: str, summary: str, width: float, height: float, theme: ThemeName
    ) -> str:
        """Return the SVG document. ``title``, ``sentence`` and ``summary`` are for screen readers."""
        sheet = f"<style>{style_sheet()}</style>" if theme == "auto" else ""
        heads = "".join(
            f'<marker id="{name}" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="7" markerHeight="7" '
            f'orient="auto-start-reverse"><path d="M0 .8L10 5L0 9.2z" fill="{colour}"/></marker>'
            for name, colour in (("head", self.theme.arrow), ("soft-head", self.theme.soft))
        )
        return "\n".join(
            [
                f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width:.0f} {height:.0f}" '
                f'width="{width:.0f}" height="{height:.0f}" font-family="{FONTS}" role="img" '
                f'aria-label="{escaped(sentence)}">',
                f"<title>{escaped(title)}</title>",
                f"<desc>{escaped(f'{sentence} {summary}')}</desc>",
                sheet,
                f"<defs>{heads}</defs>",
                f'<rect width="{width:.0f}" height="{height:.0f}" fill="{self.theme.background}"/>',
                *self.elements,
                "</svg>\n",
            ]
        )
