"""Rasterizes SVG with resvg and the bundled font, and detects text that would be drawn as boxes."""

from __future__ import annotations

import html
import logging
import re
import struct
import zlib
from collections.abc import Sequence
from pathlib import Path

FONT_FOLDER = Path(__file__).parent / "fonts"
_FAMILY = "Everyway Sans"
_NO_CHARACTER = "\U0010fffd"
"""A private-use code point, which is drawn as the box for missing characters."""
_PROBE_PIXELS = 48
_MAX_LISTED_CHARACTERS = 10


def _unpin_mixed_texts(svg: str) -> str:
    """Remove the fixed width of texts with a ``tspan``: resvg stretches one part to the width of the whole.

    The bundled fonts have Helvetica's metrics, so these texts fit anyway.
    """
    return re.sub(r' textLength="[^"]*" lengthAdjust="[^"]*"(?=><tspan)', "", svg)


def in_bundled_font(svg: str) -> str:
    """Return a picture with all its text set in the bundled font."""
    return re.sub(r'font-family="[^"]*"', f'font-family="{_FAMILY}"', _unpin_mixed_texts(svg))


def needs_system_fonts(svg: str) -> bool:
    """Return whether the bundled font lacks a character of a picture. Warn if boxes remain with the system's fonts."""
    text = html.unescape("".join(re.findall(r"<text\b.*?</text>", svg)))
    characters = [character for character in dict.fromkeys(text) if not character.isascii()]
    foreign = _missing_characters(characters, system_fonts=False)
    if missing := _missing_characters(foreign, system_fonts=True):
        logging.getLogger("everyway").warning(
            "warning: no installed font has %s, so the picture shows boxes.\n"
            "Install a font for this script, such as Noto Sans, or save as .svg.",
            " ".join(missing[:_MAX_LISTED_CHARACTERS]) + (" …" if missing[_MAX_LISTED_CHARACTERS:] else ""),
        )
    return bool(foreign)


def _missing_characters(characters: Sequence[str], *, system_fonts: bool) -> list[str]:
    """Return the characters that no font has.

    resvg does not report them, so this draws all in a column of cells, below one that is known to be missing. PNG
    encodes a row relative to the row above, and cells have blank margins, so cells that look alike have equal bytes.
    """
    if not characters:
        return []
    column = [" ", _NO_CHARACTER, *characters]  # the first cell has no row above it
    texts = "".join(
        f'<text x="16" y="{row * _PROBE_PIXELS + 30}">{character}</text>'
        for row, character in enumerate(column)
    )
    size = f'width="{_PROBE_PIXELS}" height="{_PROBE_PIXELS * len(column)}"'
    svg = f'<svg xmlns="http://www.w3.org/2000/svg" {size}>{texts}</svg>'
    rows = _scanlines(rasterize(svg, 1, system_fonts=system_fonts))
    length = len(rows) // len(column)
    _, box, *cells = (rows[start : start + length] for start in range(0, len(rows), length))
    return [character for character, cell in zip(characters, cells, strict=True) if cell == box]


def _scanlines(png: bytes) -> bytes:
    """Return the decompressed image data of a PNG."""
    data, position = b"", 8  # after the signature
    while position < len(png):
        length, kind = struct.unpack_from(">I4s", png, position)
        if kind == b"IDAT":
            data += png[position + 8 : position + 8 + length]
        position += length + 12  # with the length, the kind and the checksum
    return zlib.decompress(data)


def rasterize(svg: str, scale: float, *, system_fonts: bool) -> bytes:
    """Return an SVG document as PNG."""
    import resvg_py

    png = resvg_py.svg_to_bytes(
        svg_string=svg,
        zoom=scale,
        dpi=96,
        skip_system_fonts=not system_fonts,
        font_dirs=[str(FONT_FOLDER)],
        font_family=_FAMILY,
        sans_serif_family=_FAMILY,
        serif_family=_FAMILY,
        monospace_family=_FAMILY,
    )
    return bytes(png)
