"""Widths of text as a picture shows it, close enough for every renderer tried: those of Helvetica."""

from __future__ import annotations

import itertools
from collections.abc import Callable

from everyway.language.printable import printable, printable_lines

# Advance widths of the characters 32 to 126 in thousandths of the font size (Adobe's published metrics).
_WIDTHS = (
    278, 278, 355, 556, 556, 889, 667, 191, 333, 333, 389, 584, 278, 333, 278, 278, 556, 556, 556, 556, 556, 556,
    556, 556, 556, 556, 278, 278, 584, 584, 584, 556, 1015, 667, 667, 722, 722, 667, 611, 778, 722, 278, 500, 667,
    556, 833, 722, 778, 667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 278, 278, 278, 469, 556, 333, 556,
    556, 500, 556, 556, 278, 556, 556, 222, 222, 500, 222, 833, 556, 556, 556, 556, 333, 500, 278, 556, 500, 722,
    500, 500, 500, 334, 260, 334, 584,
)  # fmt: skip
_OTHER = 600
_WIDE = 1000
_BOLDER = 1.07


def text_width(text: str, size: float, *, bold: bool = False) -> float:
    """Return the width of a line of text in pixels at a font size in pixels."""
    total = 0
    for character in printable(text):
        code = ord(character)
        if 32 <= code < 127:
            total += _WIDTHS[code - 32]
        else:
            total += _WIDE if code >= 0x2E80 else _OTHER
    return total / 1000 * size * (_BOLDER if bold else 1.0)


def shorten(text: str, size: float, width: float, *, bold: bool = False, beside: str = "") -> str:
    """Return the text, cut with an ellipsis so that it fits into a width; see ``cut``."""
    return cut(printable(text), lambda words: text_width(words, size, bold=bold) <= width, printable(beside))


def cut(text: str, fits: Callable[[str], bool], beside: str = "", ellipsis: str = "…") -> str:
    """Return the text, cut so that it fits.

    Of what it has in common with the beginning of a text ``beside`` it more is cut, so that the difference stays, with
    the word before it if there is room: "append…term 2".
    """
    if fits(text):
        return text
    same = common_prefix(text, beside)
    is_seen = fits(text[: len(same) + 3] + ellipsis)
    for end in () if is_seen else (same.rstrip().rfind(" ") + 1, len(same)):
        for kept in range(end - 2, 1, -1):
            shorter = f"{text[:kept].rstrip()}{ellipsis}{text[end:]}"
            if fits(shorter):
                return shorter
    while text and not fits(text + ellipsis):
        text = text[:-1]
    return text.rstrip() + ellipsis


def common_prefix(text: str, other: str) -> str:
    """Return what two texts begin with."""
    pairs = itertools.takewhile(lambda pair: pair[0] == pair[1], zip(text, other, strict=False))
    return "".join(character for character, _ in pairs)


def wrapped(text: str, size: float, width: float, *, bold: bool = False) -> list[str]:
    """Return the text broken into lines that fit into a width."""
    lines: list[str] = [""]
    for word in printable_lines(text).split():
        longer = f"{lines[-1]} {word}".strip()
        if lines[-1] and text_width(longer, size, bold=bold) > width:
            lines.append(word)
        else:
            lines[-1] = longer
    return [shorten(line, size, width, bold=bold) for line in lines]
