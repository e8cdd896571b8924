"""Saves the picture of a trace in the format that the file's suffix selects."""

from collections.abc import Callable, Sequence
from pathlib import Path

from everyway.counterexamples.trace import Trace
from everyway.support.errors import UsageError
from everyway.support.output_files import write_file

from .canvas import MAX_PIXELS, size_of
from .converters import svg_to_pdf, svg_to_png
from .digraph import to_graphviz
from .mermaid import to_mermaid
from .svg import to_svg
from .theme import ThemeName

FORMATS = (".svg", ".png", ".pdf", ".gv", ".dot")
RUN_FORMATS = (*FORMATS, ".mmd")
"""The sequence diagram of a run can also be saved for Mermaid."""


class UnknownFormat(UsageError, ValueError):
    """A file's suffix is not a supported picture format."""


def save(trace: Trace, path: str | Path, theme: ThemeName = "light") -> Path:
    """Save a trace's space-time diagram; create the folder if needed, and return the path.

    Args:
        trace: the run to draw.
        path: the file to write. Its suffix selects the format: ``.svg``, ``.png``, ``.pdf``, ``.gv`` or ``.dot``
            for Graphviz, or ``.mmd`` for Mermaid, whose viewer chooses the theme.
        theme: ``"light"``, ``"dark"``, or for SVG ``"auto"`` to follow the reader's browser.

    Raises:
        UnknownFormat: for another format; a ``ValueError``.
        MissingProgram: for PDF where typst is not installed; a ``ValueError``.
        OSError: if the file cannot be written.
    """
    path = Path(path)
    if checked_suffix(path, RUN_FORMATS) == ".mmd":
        write_file(path, to_mermaid(trace))
        return path
    return save_picture(
        path, theme, lambda theme: to_svg(trace, theme), lambda theme: to_graphviz(trace, theme).source
    )


def save_picture(
    path: Path, theme: ThemeName, as_svg: Callable[[ThemeName], str], as_dot: Callable[[ThemeName], str]
) -> Path:
    """Save any picture as ``save`` does, given the functions that return it as SVG and in the DOT language."""
    suffix = checked_suffix(path)
    if suffix == ".svg":
        content = as_svg(theme).encode()
    elif suffix == ".png":
        svg = as_svg(theme)
        # Twice the resolution is sharper, but viewers struggle with a very large image.
        content = svg_to_png(svg, scale=2 if 2 * max(size_of(svg)) <= MAX_PIXELS else 1)
    elif suffix == ".pdf":
        content = svg_to_pdf(as_svg(theme))
    else:
        content = as_dot(theme).encode()
    write_file(path, content)
    return path


def checked_suffix(path: Path, formats: Sequence[str] = FORMATS) -> str:
    """Return a path's suffix in lower case. Raises ``UnknownFormat`` if it is not supported."""
    suffix = path.suffix.lower()
    if suffix == ".mmd" and suffix not in formats:
        raise UnknownFormat(
            f"cannot draw {path.name}: only the sequence diagram of a run can be saved for Mermaid, as with "
            f"`everyway check --diagram`. For this picture, use one of {', '.join(formats)}."
        )
    if suffix not in formats:
        asked = f"'{path.suffix}'" if path.suffix else "a name without a suffix"
        page = (
            f" For a page, use `everyway check` with --report {path.name}."
            if suffix in (".html", ".htm")
            else ""
        )
        raise UnknownFormat(
            f"cannot draw {path.name}: {asked} is not a picture format. Use one of {', '.join(formats)}.{page}"
        )
    return suffix
