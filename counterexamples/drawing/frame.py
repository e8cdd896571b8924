"""The text around a picture: the headline and the promise above it, and the conclusion and the scope below."""

from collections.abc import Iterable

from attrs import frozen

from everyway.counterexamples.wording.metrics import MIN_WIDTH, PAD, clipped

from .canvas import Canvas
from .theme import ThemeName

_MAX_TEXT_WIDTH = 1260
_HEADLINE_SIZE, _TEXT_SIZE, _SCOPE_SIZE = 19, 12.5, 10.5
_LEADING, _GAP, _SYMBOL_WIDTH = 4.5, 10, 28
_MAX_LINES = 8


@frozen
class Frame:
    """The texts, from top to bottom. Empty ones take no room."""

    headline: str
    promise: str = ""
    ending: str = ""
    """The red sentence below the picture."""
    notes: tuple[str, ...] = ()
    scope: str = ""
    is_violation: bool | None = True
    """Selects the symbol beside the headline: a cross, a tick, or for None no symbol."""
    remark: str = ""
    """Small print above the scope."""
    mark: str = ""
    """A character that replaces that symbol: "!" for a warning, or "?" if the promise is undecided."""

    def around(self, picture: Canvas, width: float, height: float, theme: ThemeName) -> str:
        """Return the SVG document of a picture of this size in its frame."""
        colours = picture.theme
        canvas, width = Canvas(colours), max(width, MIN_WIDTH)
        y = PAD - 8

        def write(
            texts: Iterable[str], size: float, colour: str, *, bold: bool = False, x: float = PAD
        ) -> None:
            nonlocal y
            room = min(width - PAD - x, _MAX_TEXT_WIDTH)
            for text in filter(None, texts):
                for line in clipped(text, size, room, _MAX_LINES, bold=bold):
                    y += size + _LEADING
                    canvas.text(x, y, line, size, colour, "start", bold=bold)

        if self.mark:
            canvas.text(PAD + 8, PAD + 16, self.mark, _HEADLINE_SIZE, colours.fault, "middle", bold=True)
        elif self.is_violation:
            canvas.cross(PAD + 8, PAD + 9, 6, colours.fault, 3.4)
        elif self.is_violation is not None:
            canvas.tick(PAD + 8, PAD + 9, 7, colours.success, 3.4)
        indent = 0 if self.is_violation is None else _SYMBOL_WIDTH
        write([self.headline], _HEADLINE_SIZE, colours.ink, bold=True, x=PAD + indent)
        y += _LEADING
        write([self.promise], _TEXT_SIZE, colours.soft)
        y = round(y + _LEADING + _GAP)
        canvas.add("\n".join([f'<g transform="translate(0 {y})">', *picture.elements, "</g>"]))
        y += height + _GAP
        write([self.ending], _TEXT_SIZE, colours.fault, bold=True)
        write(self.notes, _TEXT_SIZE, colours.ink)
        y += _GAP
        write([self.remark, self.scope], _SCOPE_SIZE, colours.soft)
        sentence = " ".join(filter(None, (self.headline, self.ending, *self.notes)))
        return canvas.page(self.headline, sentence, self.scope, width, y + PAD, theme)
