"""Rasterizes SVG with resvg and the bundled font."""

import re
from pathlib import Path

FONT_FOLDER = Path(__file__).parent / "fonts"
_FAMILY = "Everyway Sans"


def _unpin_mixed_texts(svg: str) -> str:
    """Remove the fixed width of texts with a ``tspan``: resvg stretches one part to the width of the whole.

    The bundled fonts have Helvetica's metrics, so these texts fit anyway.
    """
    return re.sub(r' textLength="[^"]*" lengthAdjust="[^"]*"(?=><tspan)', "", svg)


def in_bundled_font(svg: str) -> str:
    """Return a picture with all its text set in the bundled font."""
    return re.sub(r'font-family="[^"]*"', f'font-family="{_FAMILY}"', _unpin_mixed_texts(svg))


def rasterize(svg: str, scale: float) -> bytes:
    """Return an SVG document as PNG. The system's fonts supply the characters that the bundled one lacks."""
    import resvg_py

    png = resvg_py.svg_to_bytes(
        svg_string=svg,
        zoom=scale,
        dpi=96,
        font_dirs=[str(FONT_FOLDER)],
        font_family=_FAMILY,
        sans_serif_family=_FAMILY,
        serif_family=_FAMILY,
        monospace_family=_FAMILY,
    )
    return bytes(png)
