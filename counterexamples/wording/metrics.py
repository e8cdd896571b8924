"""Measures, wraps and shortens text.

Pictures ask for Helvetica. A Linux machine without it substitutes DejaVu Sans, which is about 15 % wider, and librsvg
ignores the ``textLength`` that would narrow it. So layouts leave room for both fonts.
"""

import itertools
import re
from collections.abc import Callable, Mapping, Sequence

from everyway.support.duration import SPACE_BEFORE_UNIT
from everyway.support.printable import printable, printable_lines

PAD = 24.0
"""The margin around a picture, in pixels."""
MIN_WIDTH = 560.0
"""The minimum width of a picture in pixels, which leaves room for its headline."""

# Advance widths of the characters 32 to 126 in thousandths of the font size (Adobe's published metrics).
_WIDTHS = (
    278, 278, 355, 556, 556, 889, 667, 191, 333, 333, 389, 584, 278, 333, 278, 278, 556, 556, 556, 556, 556, 556,
    556, 556, 556, 556, 278, 278, 584, 584, 584, 556, 1015, 667, 667, 722, 722, 667, 611, 778, 722, 278, 500, 667,
    556, 833, 722, 778, 667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 278, 278, 278, 469, 556, 333, 556,
    556, 500, 556, 556, 278, 556, 556, 222, 222, 500, 222, 833, 556, 556, 556, 556, 333, 500, 278, 556, 500, 722,
    500, 500, 500, 334, 260, 334, 584,
)  # fmt: skip
_BOLD_WIDTHS = (
    278, 333, 474, 556, 556, 889, 722, 238, 333, 333, 389, 584, 278, 333, 278, 278, 556, 556, 556, 556, 556, 556,
    556, 556, 556, 556, 333, 333, 584, 584, 584, 611, 975, 722, 722, 722, 722, 667, 611, 778, 722, 278, 556, 722,
    611, 833, 722, 778, 667, 778, 722, 667, 611, 722, 667, 944, 667, 667, 611, 333, 278, 333, 584, 556, 333, 556,
    611, 556, 611, 556, 333, 611, 611, 278, 278, 556, 278, 889, 611, 611, 611, 611, 389, 556, 333, 611, 556, 778,
    556, 556, 500, 389, 280, 389, 584,
)  # fmt: skip
_SYMBOL_WIDTHS = {"…": 1000, "→": 1000, "·": 278, "’": 222, "\N{NO-BREAK SPACE}": 278}
_DEFAULT_WIDTH = 600
# The same for DejaVu Sans. Its default is the width of its mathematical signs.
_DEJAVU_WIDTHS = (
    318, 401, 460, 838, 636, 950, 780, 275, 390, 390, 500, 838, 318, 361, 318, 337, 636, 636, 636, 636, 636, 636,
    636, 636, 636, 636, 337, 337, 838, 838, 838, 531, 1000, 684, 686, 698, 770, 632, 575, 775, 752, 295, 295, 656,
    557, 863, 748, 787, 603, 787, 695, 635, 611, 732, 684, 989, 685, 611, 685, 390, 337, 390, 838, 500, 500, 613,
    635, 550, 635, 615, 352, 635, 634, 278, 278, 579, 278, 974, 634, 612, 635, 635, 411, 521, 392, 634, 592, 818,
    592, 592, 525, 636, 337, 636, 838,
)  # fmt: skip
_DEJAVU_BOLD_WIDTHS = (
    348, 456, 521, 838, 696, 1002, 872, 306, 457, 457, 523, 838, 380, 415, 380, 365, 696, 696, 696, 696, 696, 696,
    696, 696, 696, 696, 400, 400, 838, 838, 838, 580, 1000, 774, 762, 734, 830, 683, 683, 821, 837, 372, 372, 775,
    637, 995, 837, 850, 733, 850, 770, 720, 682, 812, 774, 1103, 771, 724, 725, 457, 365, 457, 838, 500, 500, 675,
    716, 593, 716, 678, 435, 716, 712, 343, 343, 665, 343, 1042, 712, 687, 716, 716, 493, 595, 478, 712, 652, 924,
    645, 652, 582, 712, 365, 712, 838,
)  # fmt: skip
_DEJAVU_SYMBOL_WIDTHS = {
    "…": 1000,
    "—": 1000,
    "·": 380,
    "’": 380,
    "“": 657,
    "”": 657,
    "\N{NO-BREAK SPACE}": 348,
}
_DEJAVU_DEFAULT_WIDTH = 838
_EAST_ASIAN_WIDTH = 1000
MAX_WORD_LINES = 3
_MAX_LINE_CHARS = 600


def text_width(text: str, size: float, *, bold: bool = False) -> float:
    """Return the room that a line of text needs in either font, in pixels, at a font size in pixels."""
    widths = _DEJAVU_BOLD_WIDTHS if bold else _DEJAVU_WIDTHS
    in_dejavu = size * _width_in_ems(text, widths, _DEJAVU_SYMBOL_WIDTHS, _DEJAVU_DEFAULT_WIDTH)
    return max(in_dejavu, helvetica_width(text, size, bold=bold))


def helvetica_width(text: str, size: float, *, bold: bool = False) -> float:
    """Return the width of a line of text in pixels, as browsers, PNG and PDF show it."""
    return size * _width_in_ems(text, _BOLD_WIDTHS if bold else _WIDTHS, _SYMBOL_WIDTHS, _DEFAULT_WIDTH)


def _width_in_ems(
    text: str, ascii_widths: Sequence[int], symbol_widths: Mapping[str, int], default: int
) -> float:
    total = 0
    for character in printable(text):
        code = ord(character)
        if 32 <= code < 127:
            total += ascii_widths[code - 32]
        else:
            total += symbol_widths.get(character, _EAST_ASIAN_WIDTH if code >= 0x2E80 else default)
    return total / 1000


def pinned_width(width: float) -> str:
    """Return the attributes that make an SVG text element ``width`` pixels wide in any font.

    A viewer without Helvetica or Arial substitutes a font that may be much wider, such as DejaVu Sans.
    """
    return f' textLength="{width:.1f}" lengthAdjust="spacingAndGlyphs"' if width else ""


def shorten(text: str, size: float, width: float, *, bold: bool = False, beside: str = "") -> str:
    """Shorten text with an ellipsis to fit a width in pixels; see ``cut``."""
    return cut(printable(text), lambda words: text_width(words, size, bold=bold) <= width, printable(beside))


def cut(text: str, fits: Callable[[str], bool], beside: str = "", ellipsis: str = "…") -> str:
    """Shorten text with an ellipsis until ``fits`` accepts it.

    The prefix that it shares with ``beside`` is cut first, so that the difference stays visible, with the preceding
    word if there is room: "append…term 2".
    """
    if fits(text):
        return text
    text = text[:_MAX_LINE_CHARS]  # the loops below take quadratic time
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


def without_fields(label: str, fits: Callable[[str], bool], beside: str = "") -> str:
    """Drop whole fields from a message's label until it fits: first those that are in ``beside``, then the last ones.

    >>> without_fields("put key=a value=1", lambda text: len(text) < 16, "put key=a value=")
    'put value=1 …'
    """
    name, *fields = re.split(r" (?=\w+=)", label)
    while fields and not fits(label):
        fields.remove(next((one for one in fields if f" {one} " in beside), fields[-1]))
        label = " ".join([name, *fields, "…"])
    return label


def common_prefix(text: str, other: str) -> str:
    """Return the longest common prefix of two texts."""
    pairs = itertools.takewhile(lambda pair: pair[0] == pair[1], zip(text, other, strict=False))
    return "".join(character for character, _ in pairs)


def wrapped(text: str, size: float, width: float, *, bold: bool = False) -> list[str]:
    """Return the text broken into lines that fit into a width."""

    def fits(line: str) -> bool:
        return text_width(line, size, bold=bold) <= width

    lines: list[str] = [""]
    words = re.split(f"(?!{SPACE_BEFORE_UNIT.pattern}) ", " ".join(printable_lines(text).split()))
    for word in (piece for whole in words for piece in pieces(whole, fits)):
        longer = f"{lines[-1]} {word}".strip()
        if lines[-1] and not fits(longer):
            lines.append(word)
        else:
            lines[-1] = longer
    return [shorten(line, size, width, bold=bold) for line in lines]


def clipped(text: str, size: float, width: float, max_lines: int, *, bold: bool = False) -> list[str]:
    """Return the text broken into at most ``max_lines`` lines; an ellipsis replaces the rest."""
    lines = wrapped(text, size, width, bold=bold)
    if len(lines) <= max_lines:
        return lines
    rest = " ".join(lines[max_lines - 1 : max_lines + 1])
    return [*lines[: max_lines - 1], shorten(rest, size, width, bold=bold)]


def pieces(word: str, fits: Callable[[str], bool]) -> list[str]:
    """Split a word that is too long for a line, if possible at punctuation, or else after an underscore.

    The last of ``MAX_WORD_LINES`` pieces may still be too long.
    """
    found: list[str] = []
    while not fits(word) and len(found) < MAX_WORD_LINES - 1:
        end = max(next(size for size in itertools.count(1) if not fits(word[:size])) - 1, 1)
        joints = [one.end() for one in re.finditer(r"[\[(,=.]|_(?=\w)", word[:end]) if one.end() > end // 3]
        end = max((at for at in joints if word[at - 1] != "_"), default=max(joints, default=end))
        found.append(word[:end])
        word = word[end:]
    return [*found, word]
