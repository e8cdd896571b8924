"""Detects the characters of a picture that no font has. PNG and PDF show them as boxes."""

import html
import logging
import re
import struct
import zlib
from collections.abc import Sequence

from .raster import rasterize

_NO_CHARACTER = "\U0010fffd"  # a private-use code point, which is always drawn as the box
_CELL_PIXELS = 48
_MAX_LISTED_CHARACTERS = 10


def warn_of_missing_glyphs(svg: str) -> None:
    """Log a warning if neither the bundled font nor an installed one has some character of a picture."""
    text = html.unescape("".join(re.findall(r"<text\b.*?</text>", svg)))
    characters = [character for character in dict.fromkeys(text) if not character.isascii()]
    if characters and (missing := _missing_characters(characters)):
        logging.getLogger("everyway").warning(
            "warning: no installed font has %s, so the picture shows boxes.\n"
            "Install a font for this script, such as Noto Sans, or save as .svg.",
            " ".join(missing[:_MAX_LISTED_CHARACTERS]) + (" …" if missing[_MAX_LISTED_CHARACTERS:] else ""),
        )


def _missing_characters(characters: Sequence[str]) -> list[str]:
    """Return the characters that no font has.

    resvg does not report them, so this draws all in a column of cells, below one that is known to be missing. PNG
    encodes a row relative to the row above, and cells have blank margins, so cells that look alike have equal bytes.
    """
    column = [" ", _NO_CHARACTER, *characters]  # the first cell has no row above it
    texts = "".join(
        f'<text x="16" y="{row * _CELL_PIXELS + 30}">{character}</text>'
        for row, character in enumerate(column)
    )
    size = f'width="{_CELL_PIXELS}" height="{_CELL_PIXELS * len(column)}"'
    rows = _scanlines(rasterize(f'<svg xmlns="http://www.w3.org/2000/svg" {size}>{texts}</svg>', 1))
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
