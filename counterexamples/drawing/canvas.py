"""Builds SVG documents. Symbols are drawn as paths, because many fonts lack those characters."""

import html
import re
from collections.abc import Sequence
from typing import Literal

from everyway.counterexamples.wording.metrics import helvetica_width, pinned_width, text_width
from everyway.support.printable import printable, with_ordered_arrows

from .theme import AUTO_CLASS, Theme, ThemeName, style_sheet

MAX_PIXELS = 4000
"""The width and height within which a picture is readable."""

FONTS = "Helvetica, Arial, 'Liberation Sans', sans-serif"
Anchor = Literal["start", "middle", "end"]


def escaped(text: str) -> str:
    """Escape text for use in SVG or HTML, as element content or as an attribute value."""
    return html.escape(with_ordered_arrows(printable(text)))


def size_of(svg: str) -> tuple[float, float]:
    """Return the width and the height of an SVG document, in its own units."""
    *_, width, height = re.findall(r'viewBox="([^"]+)"', svg)[0].split()
    return float(width), float(height)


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
            helvetica_width(lead, size, bold=True)
            + helvetica_width(" ".join(f".{rest}".split())[1:], size, bold=bold)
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

    def arrowhead(self, x: float, y: float, direction: int, colour: str) -> None:
        """Draw the head of a horizontal arrow with its tip at a point; ``direction`` is 1 for right, -1 for left."""
        self.add(f'<path d="M{x:.1f} {y:.1f}l{-direction * 9} -4.5v9z" fill="{colour}"/>')

    def arrow(self, left: float, right: float, y: float, colour: str, width: float = 1.6) -> None:
        """Draw an arrow to the right."""
        self.line(left, y, right - 8, y, colour, width)
        self.arrowhead(right, y, 1, colour)

    def fade(self, top: float, bottom: float) -> None:
        """Make everything between two y coordinates paler."""
        self.add(
            f'<rect y="{top:.1f}" width="100%" height="{bottom - top:.1f}" '
            f'fill="{self.theme.background}" opacity=".3"/>'
        )

    def page(
        self, title: str, sentence: str, summary: str, width: float, height: float, theme: ThemeName
    ) -> str:
        """Return the SVG document. ``title``, ``sentence`` and ``summary`` are for screen readers."""
        background = f'<rect width="{width:.0f}" height="{height:.0f}" fill="{self.theme.background}"/>'
        elements = "\n".join([background, *self.elements])
        sheet = f"<style>{style_sheet(elements)}</style>" if theme == "auto" else ""
        scope = f' class="{AUTO_CLASS}"' if theme == "auto" else ""
        return "\n".join(
            [
                f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width:.0f} {height:.0f}" '
                f'width="{width:.0f}" height="{height:.0f}" font-family="{FONTS}" role="img" '
                f'aria-label="{escaped(sentence)}"{scope}>',
                f"<title>{escaped(title)}</title>",
                f"<desc>{escaped(f'{sentence} {summary}')}</desc>",
                sheet,
                elements,
                "</svg>\n",
            ]
        )
